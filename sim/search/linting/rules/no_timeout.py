"""Lint rule: without a timeout, callers of a hung service wait forever and hold their workers meanwhile."""

import math
from collections import defaultdict
from collections.abc import Iterator

from sim.core.names import Endpoint
from sim.core.numbers import format_configured_duration
from sim.core.units import ascii_duration
from sim.model import Threads
from sim.scenario.analysis.python_work import has_python_code
from sim.search.disturbances import Disturbance
from sim.search.linting.rule import LintFix, LintSuspicion, Urgency, rule
from sim.search.linting.trials import (
    LENGTH_S,
    disturbance_trial,
    has_timed_events,
    scenario_events_trial,
)
from sim.search.system import LintedCall, LintedSystem

MEAN_FACTOR, MIN_TIMEOUT_S = 10.0, 0.5
"""The proposed timeout is this multiple of the mean latency, and at least this many seconds."""


@rule
def no_timeout(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag calls without a timeout, but only where one could save requests: another instance could respond, or other
    requests need the blocked workers."""
    means_s: dict[str, float] = defaultdict(float)
    for call in system.loads.calls:
        name = Endpoint.parse(call.callee).service
        means_s[name] = max(means_s[name], call.attempt_s)
    for name, service in system.services.items():
        edges = [edge for edge in system.calls_to[name] if _waits_forever(system, edge)]
        if not edges or system.dependent_request_share(name) == 0.0 or not math.isfinite(means_s[name]):
            continue
        has_other = len(service.instances) > 1 and service.log is None
        holds = any(_holds_workers_of_others(system, edge) for edge in edges)
        if has_other or holds or has_timed_events(system):
            timeout_s = float(f"{max(MEAN_FACTOR * means_s[name], MIN_TIMEOUT_S):.1g}")
            yield _build_suspicion(system, edges, timeout_s, has_other=has_other, holds=holds)


def _waits_forever(system: LintedSystem, edge: LintedCall) -> bool:
    """Return whether a service's call has no timeout, and no user deadline that would bound it."""
    policy = edge.policy
    is_bounded = policy.time_limits or "hedge" in policy.filters
    return (
        not (edge.is_source or is_bounded or all(source.policy.deadline_s for source in system.model.sources))
        and edge.caller in system.form.services
    )


def _holds_workers_of_others(system: LintedSystem, edge: LintedCall) -> bool:
    has_workers = isinstance(system.services[edge.caller].concurrency, Threads)
    return has_workers and system.rates_per_s[edge.callee] < 0.99 * system.rates_per_s[edge.caller]


def _build_suspicion(
    system: LintedSystem, edges: list[LintedCall], timeout_s: float, *, has_other: bool, holds: bool
) -> LintSuspicion:
    name, callers = edges[0].callee, list(dict.fromkeys(edge.caller for edge in edges))
    subject = f"{callers[0]} waits" if len(callers) == 1 else f"{callers[0]} and other callers wait"
    if any(has_python_code(system.services[caller]) for caller in callers):  # the code may set its own, or not wait
        subject = f"{callers[0]} may wait" if len(callers) == 1 else f"{callers[0]} and other callers may wait"
    first = system.services[name].instances[0].name
    hang = Disturbance("hang", name, 2.0 * LENGTH_S)
    hangs = disturbance_trial(system, hang, Urgency.TROUBLE, f"{first} hangs")
    timeout, text = (
        system.call_policy_overrides(edges, "timeout", ascii_duration(timeout_s)),
        f"a timeout of {format_configured_duration(timeout_s)}",
    )
    again = system.call_policy_overrides(
        [edge for edge in edges if not edge.policy.retry], "retry", "{attempts: 2, server: another}"
    )
    return LintSuspicion(
        name,
        f"{subject} for {name} without a timeout",
        "A call to an instance that hangs never ends."
        + (" It holds a worker that other requests need." if holds else ""),
        system.call_policy_location(edges[0], "timeout"),
        (*scenario_events_trial(system), *([hangs] if has_other or holds else [])),
        (
            LintFix(text, timeout),
            *([LintFix(f"{text}, and a retry on another instance", timeout | again)] if has_other else []),
        ),
        system.dependent_request_share(name) * (1.0 if holds else 0.5 * has_other),
    )
