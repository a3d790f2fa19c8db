"""`restart`: a process is killed and started again.

It is a crash of the process (callers are reset, then refused) that ends after `for`, or at once where the service says
how it starts (`start:`), which then decides how long it is unavailable. As `systemctl restart` of a service that
does not drain (systemd.service(5), Type=simple).

With `graceful` the process first gets SIGTERM: it deregisters and keeps serving for the service's `drain`,
then exits; requests still in flight are reset. As a Kubernetes pod with a preStop hook that
sleeps (Kubernetes documentation, Container Lifecycle Hooks), or lame duck mode (Beyer et al., Site Reliability
Engineering, 2016, chapter 20).
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.errors import InputProblem
from sim.model import Fault, Once, TargetKind, Undo, When
from sim.model.forms import MistakeError
from sim.model.forms.fields import Flag, declare_optional, require
from sim.model.forms.schemas import Rules
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.system import FaultTargetIndex
from sim.systems.failures.targets import InstancesField, MachinesForm

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True, slots=True)
class Restart(Fault):
    """Kills an instance and starts it again when the fault ends. With `drain_s`, it gets SIGTERM that long before."""

    drain_s: float | None = None

    kills = True

    @property
    def condition(self) -> str:
        return "restarted" if self.drain_s is None else "gracefully restarted"

    @property
    def takes_down(self) -> tuple[tuple[TargetKind, str], ...]:
        return (("instance", self.target),)

    def start(self, cluster: Cluster) -> Undo:
        if self.drain_s is not None and cluster.stops.has_stop_settings(self.target):
            cluster.stops.delete_pod(self.target, lambda: self._on_exit(cluster))
            return lambda: None
        if self.drain_s is not None:
            cluster.terminate_instance(self.target)
        if self.drain_s and isinstance(self.when, Once) and self.when.for_s == self.drain_s:
            # Without downtime, the end of the fault would precede the exit, and the new process would not boot.
            cluster.env.call_later(self.drain_s, self._on_exit, cluster)
            return lambda: None
        if self.drain_s:
            cluster.env.call_later(self.drain_s, cluster.crash_instance, self.target)
        else:
            cluster.crash_instance(self.target)
        return lambda: cluster.restore_instance(self.target)

    def _on_exit(self, cluster: Cluster) -> None:
        """Start the planned downtime now that the process has finished its own shutdown."""
        assert isinstance(self.when, Once)
        down_s = (self.when.for_s or 0.0) - (self.drain_s or 0.0)
        cluster.env.call_later(down_s, cluster.crash("instance", self.target))


def restart_downtime_s(for_s: float | None, service: str, system: FaultTargetIndex) -> float:
    """Return how long a restarted process is down, in seconds. Raises MistakeError if the scenario does not say."""
    if for_s is not None:
        return for_s
    if system.services[service].start is None:
        raise MistakeError(f"got {service}, but not how long a restart takes; add for: 5s, or give the service start:")
    return 0.0


class RestartForm(MachinesForm):
    kind = "restart"
    example = "{at: 40s, restart: api-1, for: 5s}"
    target_kinds = ("instance",)

    rules: ClassVar[Rules] = (
        *MachinesForm.rules,
        {"if": {"required": ["graceful"]}, "then": {"required": ["at"]}},
    )

    restart: InstancesField = require("the process is killed and started again", "api-1")
    graceful: Flag = declare_optional("each instance is told to stop first", "true", False)

    def problems(self) -> Iterator[InputProblem]:
        yield from super().problems()
        if self.graceful and self.at is None and (self.mtbf is not None or self.outages is not None):
            text = "got a graceful restart at random; must be on a schedule; write e.g. at: 40s and repeat: 1d"
            yield InputProblem(("graceful",), text)

    @classmethod
    def drawn(cls, dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        return {"restart": dice.choice(places.instances)} if places.instances else None

    def made(self, target_kind: TargetKind, target: str, system: FaultTargetIndex, cause: str) -> Restart:
        when: When = self.when
        drain_s = None
        if isinstance(when, Once):
            service = system.service_of[target]
            drain_s = system.services[service].serves_on_s if self.graceful else None
            when = Once(when.at_s, (drain_s or 0.0) + restart_downtime_s(when.for_s, service, system))
        return Restart(cause, cause, target_kind, target, when, drain_s)
