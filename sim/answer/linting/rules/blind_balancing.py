"""Lint rule: with low-concurrency instances and a load-unaware balancer, requests queue while other instances idle."""

from __future__ import annotations

from collections.abc import Iterator

from sim.answer.linting.figures import P99
from sim.answer.linting.rule import Fix, LintSuspicion, rule
from sim.answer.linting.system import LintedSystem
from sim.answer.linting.trials import as_written

BLIND, FEW_WORKERS, BUSY = ("random", "round_robin"), 2, 0.15


@rule
def blind_balancing(system: LintedSystem) -> Iterator[LintSuspicion]:
    for service in system.active_services:
        name, station = service.name, system.busiest.get(service.name)
        if station is None or station.kind != "workers" or station.capacity > FEW_WORKERS or len(service.instances) < 2:
            continue
        edges = [edge for edge in system.calls_to[name] if edge.policy.balance.policy in BLIND]
        edges = list(filter(system.is_written, edges))
        if edges and BUSY <= station.utilization < 1.0:
            yield LintSuspicion(
                name,
                f"Requests wait at a busy instance of {name} while others are idle",
                f"An instance serves {station.capacity:g} at once, and {edges[0].policy.balance.policy} ignores load.",
                system.line_of(edges[0], "balance"),
                (as_written(system, P99),),
                (Fix("least_outstanding", system.setting(edges, "balance", "least_outstanding")),),
                0.1 * system.share(name),
            )
