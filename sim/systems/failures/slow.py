"""`slow`: a node's CPU, or a whole service, is slow, without any error message.

This is a gray failure, as caused by thermal throttling, a noisy neighbour or a failing fan (Huang et al., Gray Failure:
The Achilles' Heel of Cloud-Scale Systems, HotOS 2017; Gunawi et al., Fail-Slow at Scale, FAST 2018). On a slow node,
only CPU work is slower; `io` waits and messages are unaffected. A slow service or instance does everything more slowly,
like an external provider that responds late.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from sim.model import Fault, Undo, all_of
from sim.systems.failures.cpu_users import no_work_reason
from sim.systems.failures.form import fault
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.slowness import Slowness, random_slowdown_factor
from sim.systems.failures.system import FaultTargetIndex, LeaderName, TargetName
from sim.systems.failures.targets import MachinesForm

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


def _is_node(name: str, system: FaultTargetIndex) -> bool:
    return name in system.nodes or len(system.pools.get(name, ())) == 1


class MachinesOrServicesForm(MachinesForm):
    """Form of a fault that targets nodes, instances or whole services."""

    def _parts(self, target: TargetName | LeaderName, system: FaultTargetIndex) -> list[Any]:
        """A service stays one target, but a shard stands for its instances."""
        if not isinstance(target, TargetName) or target.kind not in (None, "service"):
            return super()._parts(target, system)
        if target.kind is None and _is_node(target.name, system):
            return [target]
        if system.is_shard(target.name):
            return [TargetName("instance", name) for name in system.instances_of(target.name)]
        shards = system.shards_or_self(target.name)
        if shards[0] in system.instances:
            return [target._replace(name=name) for name in shards]
        return super()._parts(target, system)

    def fault(self, target: TargetName | LeaderName, system: FaultTargetIndex, cause: str) -> Fault:
        """Resolve a target. A bare name such as `db` means the only node of that group, or else the service."""
        if isinstance(target, TargetName) and target.kind in (None, "service"):
            if target.kind is None and _is_node(target.name, system):
                return super().fault(target._replace(kind="node"), system, cause)
            if target.name in system.instances:
                return self.made("service", target.name, system, cause)
        return super().fault(target, system, cause)


@fault("slow", MachinesOrServicesForm, "its cores are slow: a gray failure", "app-2")
@dataclass(frozen=True, slots=True)
class Slow(Slowness):
    """Slows a node, an instance or a whole service to `factor` times its speed, with `factor` in (0, 1). The factors of
    overlapping faults multiply."""

    @property
    def condition(self) -> str:
        return f"slowed to {self.factor:g} of its speed"

    def start(self, cluster: Cluster) -> Undo:
        if self.target_kind == "node":
            return cluster.slow_node(self.target, self.factor)
        names = cluster.instances_of(self.target) if self.target_kind == "service" else [self.target]
        return all_of([cluster.slow_instance(name, self.factor) for name in names])

    def idle(self, system: FaultTargetIndex) -> str:
        return no_work_reason(self, system)

    @staticmethod
    def drawn(dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        return (
            {"slow": dice.choice(places.nodes).name, "factor": random_slowdown_factor(dice)} if places.nodes else None
        )
