"""`rolling_restart`: a service's instances restart one after the other, as in a deployment.

As a Kubernetes rolling update with maxSurge 0 that waits `every` from one to the next (Kubernetes documentation,
Deployments, section Rolling Update Deployment), without a health check in between: slower restarts overlap.
"""

from dataclasses import dataclass

from sim.model import Once
from sim.model.forms import inside
from sim.model.forms.base import MistakeError, unknown
from sim.model.forms.fields import Duration, Flag, Identifier, declare_optional, require
from sim.systems.failures.form import FaultForm, ResolvedFault
from sim.systems.failures.restart import Restart, restart_downtime_s
from sim.systems.failures.system import FaultTargetIndex


@dataclass(frozen=True, slots=True)
class RollingRestart(Restart):
    """The restart of one instance within a rolling restart."""


class RollingRestartForm(FaultForm):
    kind = "rolling_restart"
    example = "{at: 40s, rolling_restart: api, every: 30s, for: 5s}"

    rolling_restart: Identifier = require("the service whose instances restart one after the other", "api")
    every: Duration = require("time from one to the next", "30s")
    graceful: Flag = declare_optional("each instance is told to stop first", "true", False)

    def strikes(self, cause: str, system: FaultTargetIndex) -> list[ResolvedFault]:
        """Return the restarts. As in a rollout, the shards of a service proceed side by side."""
        services = system.shards_or_self(self.rolling_restart)
        return [restart for service in services for restart in self._restarts(service, cause, system)]

    def _restarts(self, service: str, cause: str, system: FaultTargetIndex) -> list[ResolvedFault]:
        assert self.at is not None
        with inside(self.kind):
            if service not in system.instances:
                raise MistakeError(unknown("service", service, system.instances))
            drain_s = system.services[service].serves_on_s if self.graceful else None
            for_s = (drain_s or 0.0) + restart_downtime_s(self.for_, service, system)
        restarts = [
            (instance.name, Once(self.at + position * self.every, for_s))
            for position, instance in enumerate(system.services[service].instances)
        ]
        where = ("every",) if len(restarts) > 1 else ("at",)
        return [
            ResolvedFault(where, RollingRestart(f"{cause} ({name})", cause, "instance", name, once, drain_s))
            for name, once in restarts
        ]
