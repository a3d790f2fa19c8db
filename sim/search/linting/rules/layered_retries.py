"""Lint rule for retries in several layers of a call chain.

Such retries multiply: three layers of 3 attempts each send 27 requests to a service that is already in trouble.
Source: Beyer et al., Site Reliability Engineering, 2016, chapter 22 ("Addressing Cascading Failures").
"""

import math
from collections import defaultdict
from collections.abc import Iterator

from sim.core.names import Endpoint
from sim.core.units import ascii_duration
from sim.core.words import listed, truncate_names
from sim.model.steps.step import FailureRate, sequence_failure_rate
from sim.search.disturbances import instance_targets
from sim.search.linting.figures import AMPLIFICATION
from sim.search.linting.rule import LintFix, LintSuspicion, LintTrial, Urgency, rule
from sim.search.linting.trials import (
    WARMUP_S,
    baseline_changes,
    disturbance_trial,
    load_factor_overrides,
    overloading_slowdown,
)
from sim.search.system import LintedCall, LintedSystem

HARMLESS = 4
"""Number of attempts per request that is still considered normal."""
SLOW_S, DOWN_S, FEW_PER_S = 20.0, 30.0, 10.0
Chain = tuple[LintedCall, ...]


@rule
def layered_retries(system: LintedSystem) -> Iterator[LintSuspicion]:
    chains = _worst_chains(system)
    inner = {chain[:end] for chain in chains.values() for end in range(len(chain))}
    for service, chain in chains.items():
        is_last = bool(chain) and chain[-1].callee == service and chain not in inner
        if (
            is_last
            and len(chain) > 1
            and _total_attempts(chain) > HARMLESS
            and system.dependent_request_share(service) > 0.0
        ):
            yield _build_suspicion(system, service, chain)


def _total_attempts(chain: Chain) -> int:
    return math.prod(_attempts_by_layer(chain))


def _attempts_by_layer(chain: Chain) -> list[int]:
    """Return the attempts of each call. An outer call sees only an error or a timeout of the calls below it."""
    return [*(edge.policy.most_executions for edge in chain[:-1]), *(edge.attempts for edge in chain[-1:])]


def _worst_chains(system: LintedSystem) -> dict[str, Chain]:
    """Return, for each service, the acyclic chain of retrying calls to it that has the largest amplification."""
    chains: dict[Endpoint, Chain] = {}
    routes = [(edge, Chain(), frozenset[Endpoint]()) for edge in system.edges if edge.is_source]
    for edge, before, passed in routes:
        chain = (*before, edge) if edge.attempts > 1 else before
        is_worse = edge.to not in chains or _total_attempts(chain) > _total_attempts(chains[edge.to])
        if is_worse and edge.to not in passed:
            chains[edge.to] = chain
            routes += [
                (out, _repeating_layers(system, chain, out), passed | {edge.to}) for out in system.calls_of(edge.to)
            ]
    worst: dict[str, Chain] = {}
    for to, chain in chains.items():
        worst[to.service] = max(worst.get(to.service, chain), chain, key=_total_attempts)
    return worst


def _repeating_layers(system: LintedSystem, chain: Chain, call: LintedCall) -> Chain:
    """Return the outer layers that retry when this call fails. If its handler tolerates that, as for a cache or an
    optional call, they retry only from the innermost timeout that the call can outlast."""
    chain = tuple(edge for edge in chain if edge.policy.most_executions > 1)
    steps = next((one.steps for one in system.services[call.caller].endpoints if one.name == call.handler), ())
    usual, broken = (
        sequence_failure_rate(steps, defaultdict(FailureRate, {call.to: FailureRate(share, share)})) for share in (0, 1)
    )
    if not call.handler or broken.share > usual.share:
        return chain
    longest_s = call.attempts * (call.policy.attempt_limit_s or math.inf)
    outlasted = [end for end, edge in enumerate(chain, 1) if 0.0 < (edge.policy.attempt_limit_s or 0.0) <= longest_s]
    return chain[: max(outlasted, default=0)]


def _build_suspicion(system: LintedSystem, service: str, chain: Chain) -> LintSuspicion:
    outer = [call for call in system.calls_leading_to(service) if call.attempts > 1 and call.callee != service]
    outer += chain[:-1]  # a service may call itself
    inner = dict.fromkeys(call.caller for call in system.calls_to[service] if call.attempts > 1)
    fix = f"retries only in {listed(truncate_names(list(inner), 3))}"
    times = listed(
        [f"{edge.caller} {count} times" for edge, count in zip(chain, _attempts_by_layer(chain), strict=True)]
    )
    return LintSuspicion(
        service,
        f"Retries in {len(chain)} layers multiply to {_total_attempts(chain):,} attempts at {service}",
        f"Each layer's retry repeats all attempts of the layer below it: {times}.",
        system.call_policy_location(chain[0], "retry"),
        tuple(_retry_trials(system, service)),
        (LintFix(fix, system.call_policy_overrides(outer, "retry", "none")),),
        system.dependent_request_share(service),
    )


def _retry_trials(system: LintedSystem, service: str) -> Iterator[LintTrial]:
    """Yield stress tests for layered retries: one that measures the effect on users, then those that measure the retry
    amplification."""
    if 0.0 < system.utilization(service) < 1.0:
        text = f"{service} can serve only two thirds of its load for {SLOW_S:g} s"
        yield disturbance_trial(system, overloading_slowdown(system, service, 1.5, SLOW_S), Urgency.TROUBLE, text)
    few = load_factor_overrides(system, FEW_PER_S / system.rate_per_s) if system.rate_per_s > 10.0 * FEW_PER_S else {}
    everyone = instance_targets(instance.name for instance in system.services[service].instances)
    for kind, state in (("crash", "is down"), ("pause", "hangs")):
        broken = {"failures": f"{{trial: {{at: {ascii_duration(1.0)}, {kind}: {everyone}}}}}"}
        changes = baseline_changes(system, WARMUP_S + DOWN_S) | few | broken
        yield LintTrial(f"{service} {state}", changes, Urgency.TROUBLE, AMPLIFICATION)
