"""Lint rule: when a server of long-lived connections dies, all its clients reconnect at once."""

from collections.abc import Iterator

from sim.accounting.mechanisms.clients import absorption_s, spread_reconnects
from sim.accounting.phrases import counted, duration
from sim.search.disturbances import Disturbance
from sim.search.linting.causes import lint_fix
from sim.search.linting.rule import LintSuspicion, Urgency, rule
from sim.search.linting.trials import disturbance_trial
from sim.search.system import LintedSystem

DOWN_S = 30.0
HEADROOM = 3.0
"""The factor on the spread of a fix: with locality, only some instances take the storm."""


@rule
def reconnect_storm(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag clients that reconnect faster than the services on their path can connect them."""
    for source in system.model.sources:
        server = system.services[source.targets[0].service]
        if source.long_lived is None or len(server.instances) < 2:
            continue
        clients = getattr(source.arrivals, "users", 0) / len(server.instances)
        if (needed_s := absorption_s(system.services, source, clients)) > 2.0 * source.long_lived.initial_s:
            yield LintSuspicion(
                source.name,
                f"The clients of {source.name} reconnect in a storm when an instance of {server.name} dies",
                f"{counted(clients, 'client')} return within {duration(source.long_lived.initial_s)}, but connecting "
                f"them takes half of a service's cores for {duration(needed_s)}.",
                system.source_location(f"traffic.{source.name}.long_lived"),
                (disturbance_trial(system, Disturbance("crash", server.name, DOWN_S), Urgency.ROUTINE),),
                (lint_fix(spread_reconnects(source, HEADROOM * needed_s)),),
                1.0,
            )
