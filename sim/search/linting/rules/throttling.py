"""Lint rule: a CPU limit throttles a container for the rest of each period in which it has used up its quota."""

from collections.abc import Iterator

from sim.accounting.mechanisms.machines import without_cpu_limit
from sim.core.names import Endpoint
from sim.core.units import plain_number
from sim.search.linting.causes import lint_fix
from sim.search.linting.figures import P99
from sim.search.linting.rule import LintSuspicion, rule
from sim.search.linting.trials import unmodified_scenario_trial
from sim.search.system import LintedSystem


@rule
def throttling(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag services where a few concurrent requests, or the mean load, come close to the quota."""
    cores = {node.name: node.cores for node in system.model.nodes}
    longest_s: dict[str, float] = {}
    for endpoint in system.loads.endpoints:
        name = Endpoint.parse(endpoint.name).service
        longest_s[name] = max(longest_s.get(name, 0.0), endpoint.cpu_s)
    for service in system.active_services:
        name, cgroup = service.name, service.instances[0].cgroup
        if cgroup is None or cgroup.limit is None or cgroup.limit >= cores[service.instances[0].node]:
            continue
        if 10.0 * longest_s[name] > cgroup.limit * cgroup.period_s or system.utilization(name) > 0.5:
            key = f"services.{name}.cores"
            yield LintSuspicion(
                name,
                f"The CPU limit of {plain_number(cgroup.limit)} cores throttles {name}",
                "When an instance has used its CPU quota, all its requests stall until the next period.",
                system.source_location(key),
                (unmodified_scenario_trial(system, P99),),
                (lint_fix(without_cpu_limit(name, cgroup.requested_cores)),),
                0.1 * system.dependent_request_share(name),
            )
