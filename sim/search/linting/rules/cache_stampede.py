"""Lint rule: when a popular entry of a shared cache expires, all requests for it repeat the same expensive call."""

from collections.abc import Iterator

from sim.core.numbers import format_quantity
from sim.model.steps.cached import Cached
from sim.model.steps.protected_cache import ProtectedCached
from sim.search.linting.figures import AVAILABILITY, P99
from sim.search.linting.rule import LintFix, LintSuspicion, LintTrial, Urgency, rule
from sim.search.linting.steps import StepLoad, hottest_key_share, step_loads
from sim.search.linting.trials import WARMUP_S, baseline_changes, unmodified_scenario_trial
from sim.search.system import LintedSystem

STAMPEDE_CALLS = 3.0
"""The number of requests for one key during a miss from which the misses count as a stampede."""
MAX_TTL_S = 900.0
"""The longest time to live for which a trial is extended until the entries expire."""


@rule
def cache_stampede(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag each cached call whose hottest key is requested several times during one miss."""
    reported: set[tuple[str, str]] = set()
    longest_ttl_s = max(MAX_TTL_S, system.model.run.duration_s / 2.0)
    for use in sorted(step_loads(system, Cached), key=lambda use: -use.rate_per_s):
        step, pair = use.step, (use.service, use.step.call.service)
        if step.ttl_s is None or step.ttl_s > longest_ttl_s or _is_protected(step) or pair in reported:
            continue
        miss_s = system.loads.times.mean_steps_duration_s(use.service, [step.call])
        calls = use.rate_per_s * hottest_key_share(system, use.endpoint, without_keys=0.0) * miss_s
        if STAMPEDE_CALLS <= calls < float("inf"):
            reported.add(pair)
            yield from _build_suspicion(system, use, step.ttl_s, miss_s, calls)


def _is_protected(step: Cached) -> bool:
    """Return whether only one request refreshes an expired entry. Jitter does not help a single hot key."""
    if not isinstance(step, ProtectedCached):
        return False
    return step.protection.locks_expired_entries or step.protection.stale_while_revalidate_s > 0.0


def _build_suspicion(
    system: LintedSystem, use: StepLoad[Cached], ttl_s: float, miss_s: float, calls: float
) -> Iterator[LintSuspicion]:
    callee, store = use.step.call.service, use.step.ask.service
    edges = [edge for edge in system.calls_from[use.service] if edge.to == use.step.call.callee]
    keys = [key for edge in edges for key in system.defining_keys(edge, "cache")]
    if not (keys := [key for key in dict.fromkeys(keys) if system.value_in_file(f"{key}.shared") is not None]):
        return
    trials = [unmodified_scenario_trial(system, figure) for figure in (AVAILABILITY, P99)]
    if 2.0 * ttl_s > system.model.run.duration_s:  # the scenario ends before its entries have expired twice
        longer = baseline_changes(system, 2.5 * ttl_s + WARMUP_S)
        trials = [LintTrial("", longer, Urgency.NOW, figure) for figure in (AVAILABILITY, P99)]
    # Stale-while-revalidate is not tried: it also hides single misses, so its gain would not prove a stampede.
    yield LintSuspicion(
        f"{use.service} → {callee}",
        f"A hot key in {store} has no protection against a stampede on {callee}",
        f"A miss takes {format_quantity(miss_s, 'time', 2)}, so each expiry sends about "
        f"{format_quantity(calls, digits=2)} identical calls to {callee}.",
        system.source_location(keys[0]),
        tuple(trials),
        (LintFix("one call per key at a time", {f"{key}.shared.single_flight": "true" for key in keys}),),
        system.dependent_request_share(use.service),
    )
