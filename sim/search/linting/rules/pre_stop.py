"""Lint rule: an instance that exits at once on SIGTERM refuses requests from clients that still route to it."""

from collections.abc import Iterator

from sim.core.units import ascii_duration
from sim.search.linting.rule import LintFix, LintSuspicion, LintTrial, Urgency, rule
from sim.search.linting.trials import FAULT_AT_S, LENGTH_S, baseline_changes
from sim.search.system import LintedSystem

SLEEP = "5s"


@rule
def pre_stop(system: LintedSystem) -> Iterator[LintSuspicion]:
    for service in system.active_services:
        if service.name in system.services_on_kubernetes and service.serves_on_s == 0.0 and len(service.instances) > 1:
            name, key = service.name, f"services.{service.name}.stop"
            release = {
                "rollouts": f"{{trial: {{at: {ascii_duration(FAULT_AT_S)}, service: {name}}}}}",
                "run.duration": ascii_duration(LENGTH_S),
            }
            yield LintSuspicion(
                name,
                f"{name} has no pre_stop, so a release may lose requests",
                "An instance stops immediately, while clients still send requests to it.",
                system.source_location(key),
                (
                    LintTrial(
                        f"a new version of {name} is rolled out", baseline_changes(system) | release, Urgency.ROUTINE
                    ),
                ),
                (LintFix(f"a pre_stop of {SLEEP}", {f"{key}.pre_stop": SLEEP}),),
                0.01 * system.dependent_request_share(name),
            )
