"""Lint rule: with low-concurrency instances and a load-unaware balancer, requests queue while other instances idle."""

from collections.abc import Iterator

from sim.search.linting.figures import P99
from sim.search.linting.rule import LintFix, LintSuspicion, rule
from sim.search.linting.trials import unmodified_scenario_trial
from sim.search.system import LintedSystem

BLIND, FEW_WORKERS, BUSY = ("random", "round_robin"), 2, 0.15


@rule
def blind_balancing(system: LintedSystem) -> Iterator[LintSuspicion]:
    for service in system.active_services:
        name, station = service.name, system.first_saturating_resources.get(service.name)
        if station is None or station.kind != "workers" or station.capacity > FEW_WORKERS or len(service.instances) < 2:
            continue
        edges = [edge for edge in system.calls_to[name] if edge.policy.balance.policy in BLIND]
        edges = list(filter(system.is_policy_configurable, edges))
        if edges and BUSY <= station.utilization < 1.0:
            yield LintSuspicion(
                name,
                f"Requests wait at a busy instance of {name} while others are idle",
                f"An instance serves {station.capacity:g} at once, and {edges[0].policy.balance.policy} ignores load.",
                system.call_policy_location(edges[0], "balance"),
                (unmodified_scenario_trial(system, P99),),
                (LintFix("least_outstanding", system.call_policy_overrides(edges, "balance", "least_outstanding")),),
                0.1 * system.dependent_request_share(name),
            )
