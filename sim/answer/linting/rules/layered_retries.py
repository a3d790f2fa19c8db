"""Retries in several layers multiply: three layers of 3 attempts send 27 to a service that is already in trouble.

Source: Beyer et al., Site Reliability Engineering, 2016, chapter 22 ("Addressing Cascading Failures").
"""

from __future__ import annotations

import math
from collections.abc import Iterator

from sim.answer.linting.figures import AMPLIFICATION
from sim.answer.linting.rule import Cure, Suspicion, Trial, When, rule
from sim.answer.linting.system import Edge, System
from sim.answer.linting.trials import WARMUP_S, at_load, calm, fault, instances, slowed
from sim.core.units import ascii_duration
from sim.core.words import listed

HARMLESS = 4
"""Attempts for one request that are still usual."""
SLOW_S, DOWN_S, FEW_PER_S = 20.0, 30.0, 10.0
Chain = tuple[Edge, ...]


@rule
def layered_retries(system: System) -> Iterator[Suspicion]:
    chains = _worst_chains(system)
    inner = {chain[:end] for chain in chains.values() for end in range(len(chain))}
    for service, chain in chains.items():
        is_last = bool(chain) and chain[-1].callee == service and chain not in inner
        if is_last and len(chain) > 1 and _product(chain) > HARMLESS and system.share(service) > 0.0:
            yield _suspicion(system, service, chain)


def _product(chain: Chain) -> int:
    return math.prod(edge.attempts for edge in chain)


def _worst_chains(system: System) -> dict[str, Chain]:
    """For each service, the calls with retries on the way to it that multiply most. No way goes in a circle."""
    chains: dict[str, Chain] = {}
    ways: list[tuple[Edge, Chain, tuple[str, ...]]] = [(edge, (), ()) for edge in system.edges if edge.is_source]
    for edge, before, passed in ways:
        chain = (*before, edge) if edge.policy.retry else before
        if edge.callee not in passed and (edge.callee not in chains or _product(chain) > _product(chains[edge.callee])):
            chains[edge.callee] = chain
            ways += [(out, chain, (*passed, edge.callee)) for out in system.calls_from[edge.callee]]
    return chains


def _suspicion(system: System, service: str, chain: Chain) -> Suspicion:
    layers = [(edge.caller, edge.callee) for edge in chain[:-1]]
    outer = [
        of for caller, callee in layers for of in system.calls_to[callee] if of.caller == caller and of.policy.retry
    ]
    outer += [edge for edge in system.calls_to[chain[0].callee] if edge.is_source and edge.policy.retry]
    times = listed([f"{edge.caller} {edge.attempts} times" for edge in chain])
    return Suspicion(
        service,
        f"Retries in {len(chain)} layers multiply to {_product(chain):,} attempts at {service}",
        f"Each layer repeats all that the next one does: {times}.",
        system.line_of(chain[0], "retry"),
        tuple(_trials(system, service)),
        (Cure(f"retries only in {chain[-1].caller}", system.setting(outer, "retry", "none")),),
        system.share(service),
    )


def _trials(system: System, service: str) -> Iterator[Trial]:
    """First what users feel. Then the attempts themselves, which are as many at any load."""
    if 0.0 < system.utilization(service) < 1.0:
        slow = fault(system, slowed(system, service, 1.5), SLOW_S)
        yield Trial(f"{service} can do only two thirds of its work for {SLOW_S:g} s", slow, When.TROUBLE)
    few = at_load(system, FEW_PER_S / system.rate_per_s) if system.rate_per_s > 10.0 * FEW_PER_S else {}
    everyone = instances(of.name for of in system.services[service].instances)
    for kind, state in (("crash", "is down"), ("pause", "hangs")):
        broken = {"failures": f"{{trial: {{at: {ascii_duration(1.0)}, {kind}: {everyone}}}}}"}
        changes = calm(system, WARMUP_S + DOWN_S) | few | broken
        yield Trial(f"{service} {state}", changes, When.TROUBLE, AMPLIFICATION)
