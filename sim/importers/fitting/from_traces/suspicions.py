"""The likeliest reason why a traced endpoint may differ from its simulation."""

import numpy as np

from sim.importers.fitting.cpu.cpu_plan import CpuPlan
from sim.importers.fitting.from_traces.handlers import HandlerFitter
from sim.importers.fitting.from_traces.outages import MIN_FAILURES, deepest_outages
from sim.importers.fitting.spans.recording import group_rows
from sim.importers.fitting.spans.traffic import TracedTraffic

FEW_REQUESTS = 100
"""Number of requests below which an endpoint's statistics are imprecise."""


def likely_mismatch_cause(handlers: HandlerFitter, traffic: TracedTraffic, plan: CpuPlan, number: int) -> str:
    """Return the most likely cause of a mismatch in this endpoint, as a sentence. `plan` is its service's CPU model."""
    service, rows = handlers.recording.endpoints[number].service, handlers.visits_of[number]
    capacity = handlers.waiting.capacities.get(service)
    if traffic.tail:
        return "Tail sampling has kept too many slow traces."
    if capacity and capacity.workers and not handlers.recording.visits.waited_s[rows].any():
        return f"The simulation counts the wait for a thread of {service}, which no span shows."
    if failing := _service_with_failing_instance(handlers, number):
        return f"One instance of {failing} failed much more often than the others; in the scenario all fail alike."
    if outages := deepest_outages(handlers.outages, handlers.called, below=number):
        return f"Perhaps because of the outage of {handlers.recording.endpoints[outages[0]]}."
    if callee := _partly_optional_callee(handlers, number):
        return f"Only some failed calls to {callee} failed the request; the scenario treats them all alike."
    if traffic.swing:
        return f"Perhaps because {traffic.swing}."
    if len(rows) < FEW_REQUESTS:
        return "Few requests were recorded; record for longer."
    if plan.utilization > 0.15 and plan.share:
        return f"The CPU demand of {service} is only assumed, and so is the wait for its CPU."
    if plan.utilization > 0.15:
        return f"Requests compete for the CPU of {service}, and the real scheduler may differ from the simulated one."
    if handlers.called.get(number):
        return (
            "Its calls may be slow together (large requests, stalls), or their latency may depend on the caller; the "
            "simulation draws each independently."
        )
    return "Its requests may come in bursts, or have been slow for a part of the recording only."


def _service_with_failing_instance(handlers: HandlerFitter, number: int) -> str:
    """Return the service of this endpoint, or of one that it calls, if one instance had most of its failures."""
    visits = handlers.recording.visits
    for endpoint in (number, *sorted(handlers.called.get(number, ()))):
        rows = handlers.visits_of.get(endpoint, np.zeros(0, np.int64))
        failed_rows = rows[visits.failed[rows]]
        at, failures = np.unique(visits.instance[failed_rows], return_counts=True)
        is_one = failures.sum() >= 20 and failures.max() > 0.85 * failures.sum() and at[failures.argmax()] >= 0
        if is_one and np.mean(visits.instance[rows] == at[failures.argmax()]) < 0.6:
            return handlers.recording.endpoints[endpoint].service
    return ""


def _partly_optional_callee(handlers: HandlerFitter, number: int) -> str:
    """Return an endpoint whose failure neither always fails this one's requests, nor leaves them unaffected."""
    visits, requests = handlers.recording.visits, handlers.visits_of[number]
    is_failed_call = handlers.call_failed & (visits.endpoint[handlers.owner] == number)
    for (callee,), calls in group_rows(handlers.callee, among=is_failed_call):
        affected = np.unique(handlers.owner[calls])
        others = np.setdiff1d(requests, affected)
        usual = visits.failed[others].mean() if len(others) else 1.0
        if len(affected) >= MIN_FAILURES and usual + 0.2 < visits.failed[affected].mean() < 0.8:
            return str(handlers.recording.endpoints[callee])
    return ""
