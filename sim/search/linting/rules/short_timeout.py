"""Lint rule: a timeout below the callee's p99 latency discards healthy responses."""

import math
from collections import defaultdict
from collections.abc import Iterator

import numpy as np

from sim.core.names import Endpoint
from sim.core.numbers import format_configured_duration, format_quantity
from sim.core.units import ascii_duration
from sim.search.linting.rule import LintFix, LintSuspicion, rule
from sim.search.linting.trials import unmodified_scenario_trial
from sim.search.system import LintedCall, LintedSystem

DEVIATIONS = 3.6
"""Distance from the mean to the p99 of an exponential distribution, in standard deviations."""
MAX_UTILIZATION = 0.9


@rule
def short_timeout(system: LintedSystem) -> Iterator[LintSuspicion]:
    bounded = [
        edge for edge in system.edges if _limit_s(edge) < math.inf and system.dependent_request_share(edge.callee) > 0.0
    ]
    if not bounded:
        return
    p99s_s = _estimate_p99s_s(system, {edge.to for edge in bounded})
    pairs: dict[tuple[str, str], list[LintedCall]] = defaultdict(list)
    for edge in bounded:
        if _limit_s(edge) < p99s_s[edge.to] < math.inf:
            pairs[edge.caller, edge.callee].append(edge)
    for edges in pairs.values():
        yield _build_suspicion(system, edges, max(p99s_s[edge.to] for edge in edges))


def _limit_key(edge: LintedCall) -> str:
    limits_s = edge.policy.time_limits
    return min(limits_s, key=limits_s.__getitem__)


def _limit_s(edge: LintedCall) -> float:
    return edge.policy.shortest_limit_s or math.inf


def _estimate_p99s_s(system: LintedSystem, endpoints: set[Endpoint]) -> dict[Endpoint, float]:
    """Estimate each endpoint's p99 from two moments, the network delay and queueing. The trial checks the estimate."""
    attempt_s: dict[str, float] = defaultdict(float)
    for call in system.loads.calls:
        attempt_s[call.callee] = max(attempt_s[call.callee], call.attempt_s)
    found = {}
    with np.errstate(invalid="ignore", over="ignore"):
        times = system.loads.times.residence
        for to in (endpoint for endpoint in endpoints if endpoint in times):
            mean_s = max(float(times[to].mean.max()), attempt_s[str(to)])
            spread_s = math.sqrt(max(float(times[to].variance.max()), 0.0))
            found[to] = (mean_s + DEVIATIONS * min(spread_s, 3.0 * mean_s)) * _queueing_factor(system, to.service)
    return defaultdict(float, found)


def _queueing_factor(system: LintedSystem, service: str) -> float:
    """Return the factor by which queueing increases latency: 1 / (1 - ρ^√c), an approximation of M/M/c."""
    if service not in system.first_saturating_resources:
        return 1.0
    station = system.first_saturating_resources[service]
    return float(1.0 / (1.0 - min(station.utilization, MAX_UTILIZATION) ** max(station.capacity, 1.0) ** 0.5))


def _build_suspicion(system: LintedSystem, edges: list[LintedCall], p99_s: float) -> LintSuspicion:
    edge = min(edges, key=_limit_s)
    key, longer_s = _limit_key(edge), float(f"{max(2.0 * p99_s, 3.0 * _limit_s(edge)):.1g}")
    return LintSuspicion(
        f"{edge.caller} → {edge.callee}",
        f"The {key} of {format_configured_duration(_limit_s(edge))} from {edge.caller} to {edge.callee} cuts "
        f"off healthy responses",
        f"The slowest 1 % of the responses take roughly {format_quantity(p99_s, 'time', 1)} or more.",
        system.call_policy_location(edge, key),
        (unmodified_scenario_trial(system),),
        (
            LintFix(
                f"a {key} of {format_configured_duration(longer_s)}",
                system.call_policy_overrides(edges, key, ascii_duration(longer_s)),
            ),
        ),
        system.dependent_request_share(edge.callee) * (1.0 - _limit_s(edge) / p99_s),
    )
