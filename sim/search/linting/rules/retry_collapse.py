"""Lint rule: a timeout with a retry turns a temporary overload into a permanent one (a metastable failure).

Once the queueing delay exceeds the timeout, every call is sent again while the server still works on the abandoned
attempts. If that exceeds its capacity, the queue never drains (Bronson et al., "Metastable Failures in Distributed
Systems", HotOS 2021).
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace

from sim.core.names import Endpoint
from sim.core.numbers import format_configured_duration, format_quantity
from sim.core.words import listed
from sim.search.disturbances import Disturbance
from sim.search.linting.rule import Changes, LintFix, LintSuspicion, LintTrial, Urgency, rule
from sim.search.linting.trials import (
    BUSY_DAY_FACTOR,
    baseline_changes,
    describe_load,
    disturbance_trial,
    load_factor_overrides,
    scenario_events_trial,
)
from sim.search.system import LintedCall, LintedSystem

NEARLY_FULL, BUSY = 0.93, 0.8
"""Two utilization thresholds: from the first, random variation alone may fill the queue; from the second, lint tests
whether a short stall triggers a retry storm."""
MAX_RATE_PER_S = 20_000.0
"""Highest request rate that a trial may use."""
RANDOM_COLLAPSE_RUNS = 8


@rule
def retry_collapse(system: LintedSystem) -> Iterator[LintSuspicion]:
    by_bottleneck: dict[str, list[LintedCall]] = defaultdict(list)
    behind: dict[Endpoint, str] = {}
    for edge in system.edges:
        if system.attempts_after_timeouts(edge) > 1:
            if edge.to not in behind:
                behind[edge.to] = max(reversed(_awaited_services(system, edge)), key=system.utilization)
            by_bottleneck[behind[edge.to]].append(edge)
    for service, edges in by_bottleneck.items():
        if system.utilization(service) > 0.0 and (trials := tuple(_collapse_trials(system, service, edges))):
            yield _build_suspicion(system, service, edges, trials)


def _awaited_services(system: LintedSystem, call: LintedCall) -> list[str]:
    """Return the services for which a call waits. Consumers behind a queue cannot make it time out."""
    reached = [call.to]
    for to in (to for to in reached if to.service in system.form.services):
        reached += [edge.to for edge in system.calls_of(to) if edge.to not in reached]
    return [name for name in system.services_behind(call) if any(to.service == name for to in reached)]


def _build_suspicion(
    system: LintedSystem, service: str, edges: list[LintedCall], trials: tuple[LintTrial, ...]
) -> LintSuspicion:
    edge = max(edges, key=lambda call: (call.callee == service, system.attempts_after_timeouts(call)))
    others = sorted({call.caller for call in edges} - {edge.caller})
    verb = "retries" if len(others) == 1 else "retry"
    also = f" {listed(others) if len(others) <= 3 else f'{len(others)} more callers'} {verb} too." if others else ""
    limit = format_quantity(system.rate_per_s / system.utilization(service), "rate", 2)
    waits = format_configured_duration(edge.policy.attempt_limit_s or 0.0)
    no_retry = system.call_policy_overrides(edges, "retry", "none")
    return LintSuspicion(
        f"{edge.caller} → {edge.callee}",
        f"The retry of {edge.caller} after its timeout of {waits} towards {edge.callee} can make the system collapse",
        f"{service} saturates when users send {limit}. Once its queue is longer than {waits}, "
        f"{edge.caller} makes up to "
        f"{system.attempts_after_timeouts(edge)} attempts for each call. "
        f"That work keeps the queue long, even below this load.{also}",
        system.call_policy_location(edge, "retry"),
        trials,
        (
            LintFix("no retry", no_retry),
            LintFix(
                "no retry, and calls that are cancelled",
                no_retry | system.call_policy_overrides(edges, "on_timeout", "cancel"),
            ),
        ),
        system.dependent_request_share(service),
    )


def _collapse_trials(system: LintedSystem, service: str, edges: list[LintedCall]) -> Iterator[LintTrial]:
    """Yield stress tests that may trigger a retry storm at the service, from the mildest to the most severe."""
    yield from scenario_events_trial(system, lasting=True)
    used, busiest = (
        system.utilization(service),
        max(station.utilization for station in system.first_saturating_resources.values()),
    )
    attempts = max(map(system.attempts_after_timeouts, edges))
    if busiest >= 1.0:
        return
    if used * attempts > 1.0:
        yield _stall_trial(system, service, edges, "", {}, Urgency.BUSY)
    for level in (NEARLY_FULL, BUSY):
        factor = level / busiest
        if factor <= 1.0 or factor * used * attempts <= 1.0 or factor * system.rate_per_s > MAX_RATE_PER_S:
            continue
        load, when = load_factor_overrides(system, factor), Urgency.BUSY if factor <= BUSY_DAY_FACTOR else Urgency.FAR
        users = describe_load(system, factor)
        if level == NEARLY_FULL:
            yield LintTrial(users, baseline_changes(system) | load, when, runs=RANDOM_COLLAPSE_RUNS, lasting=True)
        else:
            yield _stall_trial(system, service, edges, f"{users} and ", load, when)


def _stall_trial(
    system: LintedSystem, service: str, edges: list[LintedCall], users: str, load: Changes, when: Urgency
) -> LintTrial:
    for_s = min(max(5.0, 3.0 * min(edge.policy.attempt_limit_s or 0.0 for edge in edges)), 45.0)
    stall = disturbance_trial(system, Disturbance("stall", service, for_s), when)
    return replace(stall, text=users + stall.text, changes={**stall.changes, **load}, lasting=True)
