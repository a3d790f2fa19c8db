"""Find the backlogs of services and queues that keep growing while nothing disturbs the system."""

from collections.abc import Iterator, Sequence

import numpy as np

from sim.core.names import CallName, FlowName
from sim.engine.observed.collapse import split_windows
from sim.engine.observed.impacts import consumed_backlogs
from sim.engine.observed.incidents import incidents_of
from sim.engine.observed.more_windows import Columns, recorded
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run

GROWTH = 1.5
"""A run counts as overloaded if its requests in flight grow steadily, to this multiple of their number in the first
part of the run."""
MIN_GROWTH = 20.0
"""Smallest increase in the number of requests in flight that counts as overload."""
_LONGER_STAY = 1.25
_LONG_ENOUGH = 0.25
"""The share of the measured time that shows a trend."""


def outbox_backlogs(run: Run) -> dict[FlowName, np.ndarray]:
    """Return, for the flow of each relay, the committed rows that it has not handled at the end of each window."""
    flows = (FlowName.parse(scope.name) for scope in run.scopes if scope.kind == "flow")
    relays = {flow.handlers[0]: flow for flow in flows if flow.origin == "outbox"}
    found = {flow: np.zeros(len(run.windows)) for flow in relays.values()}
    for name, columns in run.windows.columns_of_kind("call") if relays else ():
        if flow := relays.get(CallName.parse(name).to):
            found[flow] += np.cumsum(columns["offered"] - columns["ok"] - columns["failed"])
    return found


def undisturbed_span_s(run: Run, outline: Outline) -> tuple[float, float]:
    """Return the time in which growth is an overload: after the last change of a written incident, or if that is too
    short, before the first one. Random faults are part of the steady state."""
    written = [incident for incident in incidents_of(run, outline) if not incident.is_random]
    if not written:
        return run.warmup_s, run.end_s
    before_s, after_s = written[0].from_s - run.warmup_s, run.end_s - written[-1].last_change_s
    is_after = after_s >= min(before_s, _LONG_ENOUGH * run.measured_s)
    return (written[-1].last_change_s, run.end_s) if is_after else (run.warmup_s, written[0].from_s)


def growing_backlogs(runs: Sequence[Run], outline: Outline) -> dict[str, np.ndarray]:
    """Return the mean size in each quarter of `undisturbed_span_s` for each backlog that grows in every run."""
    found: dict[str, list[np.ndarray]] = {}
    for position, run in enumerate(runs):
        if position and not found:  # usually, the first run rules out every backlog
            break
        parts = split_windows(run, *undisturbed_span_s(run, outline))
        first_incident_s = min((one.from_s for one in incidents_of(run, outline) if not one.is_random), default=0.0)
        earlier = (run.windows.start_s >= run.warmup_s) & (run.windows.start_s < first_incident_s)
        earlier[parts[0][0] if parts else 0 :] = False
        for name, present, outcomes in _work_in_progress(run, outline) if parts else ():
            sizes = np.array([present[part].mean() for part in parts])
            has_only_returned = earlier.any() and sizes[-1] < GROWTH * present[earlier].mean()
            if (
                _grows_steadily(sizes)
                and not has_only_returned
                and not any(_follows_throughput(sizes, one, parts) for one in outcomes)
            ):
                found.setdefault(name, []).append(sizes)
    return {name: np.mean(sizes, axis=0) for name, sizes in found.items() if len(sizes) == len(runs)}


def _work_in_progress(run: Run, outline: Outline) -> Iterator[tuple[str, np.ndarray, list[Columns]]]:
    """Yield each service, queue and outbox, its items in each window, and the series of their outcomes, if any."""
    instances = dict(run.windows.columns_of_kind("instance"))
    for service in outline.services:
        if present := [instances[i.name]["in_system"] for i in service.instances if i.name in instances]:
            outcomes = [columns for _, columns in run.windows.columns_of_scopes("service", [service.name])]
            yield service.name, np.sum(present, axis=0), outcomes
    for queue, columns in consumed_backlogs(run).items():
        yield queue, columns["in_system"], recorded(run, "queue", [queue])
    for flow, rows in outbox_backlogs(run).items():
        yield str(flow), rows, []


def _follows_throughput(sizes: np.ndarray, outcomes: Columns, parts: Sequence[np.ndarray]) -> bool:
    """Return whether there are more items only because more pass through.

    Both the arrivals and the successes must have grown like the items. Retries raise only the first, and jobs that
    share a core and all end late raise only the second.
    """
    rates = (np.array([outcomes[column][part].mean() for part in parts]) for column in ("offered", "ok"))
    return all(_has_steady_stay(sizes, rate) for rate in rates)


def _has_steady_stay(sizes: np.ndarray, rates: np.ndarray) -> bool:
    """Return whether, by Little's law, an item stays no longer in the last quarter than in the earlier ones."""
    stays = sizes[rates > 0.0] / rates[rates > 0.0]
    return bool(rates[-1] > 0.0 and len(stays) > 1 and stays[-1] < _LONGER_STAY * stays[:-1].min())


def _grows_steadily(present: np.ndarray) -> bool:
    enough = present[-1] >= GROWTH * present[0] and present[-1] - present[0] >= MIN_GROWTH
    return bool(enough and (np.diff(present) > 0.0).all())


def backlog_by_window(run: Run, outline: Outline, name: str) -> np.ndarray:
    """Return the messages that waited in each window, at the broker or inside a consumer; shape (windows,)."""
    return np.asarray(
        dict(run.windows.columns_of_scopes("queue", [name]))[name]["queue"] + prefetched_messages(run, outline, name)
    )


def prefetched_messages(run: Run, outline: Outline, name: str) -> np.ndarray:
    """Return the number of messages per time window that were delivered to a consumer but waited for a worker. Other
    requests may wait there too, so the result is capped at the number of unacknowledged messages. A batch that is still
    filling is no backlog."""
    columns = dict(run.windows.columns_of_scopes("queue", [name]))[name]
    for_workers = sum(
        np.maximum(instance["queue"] - service.collected, 0.0)
        for service in outline.consumers_of(name)
        for _, instance in run.windows.columns_of_scopes("instance", service.all_instances)
    )
    return np.asarray(np.clip(for_workers, 0.0, np.maximum(columns["in_system"] - columns["queue"], 0.0)))
