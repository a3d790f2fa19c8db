"""Lint rule: without a PodDisruptionBudget, a node upgrade evicts instances before their replacements are ready."""

import math
from collections.abc import Iterator

from sim.accounting.settings import unused_name
from sim.core.units import ascii_duration, plain_number
from sim.model import Service
from sim.search.linting.rule import LintFix, LintSuspicion, LintTrial, Urgency, rule
from sim.search.linting.trials import FAULT_AT_S, baseline_changes, unmodified_scenario_trial
from sim.search.system import LintedSystem
from sim.systems.failures.drain import Drain

POOL = "upgraded"
"""Name of the node pool that is added for a service without one."""
DOWN_S, LONGEST_S = 15.0, 900.0


@rule
def disruption_budget(system: LintedSystem) -> Iterator[LintSuspicion]:
    drained = {host for entry in system.model.faults if isinstance(entry, Drain) for host in entry.hosts}
    for service in system.active_services:
        is_drained = any(instance.node in drained for instance in service.instances)
        if (
            service.budget is None
            and len(service.instances) > 1
            and (is_drained or service.name in system.services_on_kubernetes)
        ):
            key = f"services.{service.name}"
            at_once = (1, 2) if _boot_s(service) > DOWN_S * (len(service.instances) - 1) else (2,)
            yield LintSuspicion(
                service.name,
                f"{service.name} has no disruption budget",
                "A node drain waits until the old instances are gone, not until the new ones are ready.",
                system.source_location(key),
                (
                    *([unmodified_scenario_trial(system)] if is_drained else []),
                    *(_upgrade_trial(system, service, count) for count in at_once),
                ),
                (LintFix("a budget of one missing instance", {f"{key}.disruption_budget": "{max_unavailable: 1}"}),),
                system.dependent_request_share(service.name) / len(service.instances),
            )


def _boot_s(service: Service) -> float:
    return service.start.shortest_boot_s(service.instances[0].cores) if service.start else 0.0


def _upgrade_trial(system: LintedSystem, service: Service, at_once: int) -> LintTrial:
    """Return a node-upgrade trial that is long enough for a drain that waits for each instance to start."""
    length_s = FAULT_AT_S + 60.0 + min(len(service.instances) * (_boot_s(service) + 2.0 * DOWN_S), LONGEST_S)
    changes = dict(baseline_changes(system, 10.0 * math.ceil(length_s / 10.0)))
    pools = system.form.services[service.name].nodes
    added = unused_name(system.form.given, POOL)
    if pools is None:
        changes |= _dedicated_node_changes(system, service, added)
    drain = f"drain: [{', '.join(pools or [added])}], at_once: {at_once}, for: {ascii_duration(DOWN_S)}"
    how = "one after the other" if at_once == 1 else f"{at_once} at a time"
    changes["failures"] = f"{{trial: {{at: {ascii_duration(FAULT_AT_S)}, {drain}}}}}"
    return LintTrial(f"the nodes of {service.name} are upgraded, {how}", changes, Urgency.ROUTINE)


def _dedicated_node_changes(system: LintedSystem, service: Service, pool: str) -> dict[str, str]:
    """Return overrides that give each instance its own node, with room for two more instances."""
    key, host = (
        f"services.{service.name}",
        next(node for node in system.model.nodes if node.name == service.instances[0].node),
    )
    form = system.form.services[service.name]
    zones = f", zones: [{form.zone}]" if form.zone else ""
    changes = {f"nodes.{pool}": f"{{count: {service.most}, cores: {plain_number(3.0 * host.cores)}{zones}}}"}
    changes |= {f"{key}.zone": "null"} if form.zone else {}
    changes |= {f"{key}.cores": plain_number(service.instances[0].cores)} if form.cores is None else {}
    return changes | {f"{key}.nodes": pool}
