"""Lint rule: a service is saturated at the scenario's own load, even with all instances that autoscaling may start."""

import math
from collections import Counter
from collections.abc import Iterator

from sim.core.numbers import format_quantity
from sim.model import Service
from sim.search.linting.figures import P99
from sim.search.linting.rule import LintFix, LintSuspicion, rule
from sim.search.linting.trials import unmodified_scenario_trial
from sim.search.system import LintedSystem

FULL, TARGET_UTILIZATION = 0.95, 0.7


@rule
def overload(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag each saturated resource once. If several services share it, name the one that uses the most CPU."""
    reported: set[str] = set()
    work = Counter(
        {
            service.name: _cores_demanded(system, service)
            for service in system.active_services
            if service.name in system.first_saturating_resources
        }
    )
    for name, _ in work.most_common():
        station = system.first_saturating_resources[name]
        if FULL <= station.peak_utilization < math.inf and station.name not in reported:
            reported.add(station.name)
            yield _build_suspicion(system, system.services[name], station.peak_utilization)


def _cores_demanded(system: LintedSystem, service: Service) -> float:
    loads = (system.endpoints[f"{service.name}.{endpoint.name}"] for endpoint in service.endpoints)
    return sum(load.rate_per_s * load.cpu_s for load in loads)


def _build_suspicion(system: LintedSystem, service: Service, peak: float) -> LintSuspicion:
    name, form, key = service.name, system.form.services[service.name], f"services.{service.name}"
    count = math.ceil(service.most * peak / TARGET_UTILIZATION)
    changes = (
        system.component_overrides(f"{key}.autoscale", max=service.autoscaler_bound(count))
        if form.autoscale
        else {f"{key}.instances": str(count)}
    )
    cures = [LintFix(f"{'up to ' if form.autoscale else ''}{count:,} instances", changes)]
    if form.nodes:
        nodes = {
            f"nodes.{pool}.count": str(math.ceil(system.form.nodes[pool].count * peak / TARGET_UTILIZATION))
            for pool in form.nodes
        }
        cures.append(LintFix(f"{cures[0].text} on more nodes", changes | nodes))
    full = f"{name} is saturated" + (" at peak traffic" if system.utilization(name) < FULL else "")
    return LintSuspicion(
        name,
        f"The autoscaler of {name} stops at {service.most:,} instances, which is too few" if form.autoscale else full,
        f"At the scenario's peak load, demand is {format_quantity(peak, 'share', 2)} of its capacity.",
        system.source_location(f"{key}.autoscale" if form.autoscale else f"{key}.instances"),
        (unmodified_scenario_trial(system), unmodified_scenario_trial(system, P99)),
        tuple(cures),
        system.dependent_request_share(name),
        is_symptom=True,
    )
