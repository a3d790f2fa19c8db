"""An instance that ends at once on SIGTERM refuses the requests of clients that have not yet heard of its end."""

from __future__ import annotations

from collections.abc import Iterator

from sim.answer.linting.rule import Cure, Suspicion, Trial, When, rule
from sim.answer.linting.system import System
from sim.answer.linting.trials import STRIKES_AT_S, calm
from sim.core.units import ascii_duration

SLEEP = "5s"


@rule
def pre_stop(system: System) -> Iterator[Suspicion]:
    for service in system.own:
        if service.name in system.on_kubernetes and service.serves_on_s == 0.0 and len(service.instances) > 1:
            name, key = service.name, f"services.{service.name}.stop"
            release = {"rollouts": f"{{trial: {{at: {ascii_duration(STRIKES_AT_S)}, service: {name}}}}}"}
            yield Suspicion(
                name,
                f"{name} has no pre_stop, so a release may lose requests",
                "It stops at once, while clients still send to it.",
                system.line(key),
                (Trial(f"a new version of {name} is rolled out", calm(system) | release, When.ROUTINE),),
                (Cure(f"a pre_stop of {SLEEP}", {f"{key}.pre_stop": SLEEP}),),
                0.01 * system.share(name),
            )
