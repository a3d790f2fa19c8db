"""`slow_disk`: a node's disk works at a fraction of its speed.

Disk operations take longer, while CPU work and messages are unaffected. This models fail-slow storage (Gunawi et al.,
Fail-Slow at Scale, FAST 2018, section 3: disks that retry, firmware that collects garbage; Hao et al., The Tail at
Store, FAST 2016).
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from sim.model import Undo
from sim.systems.failures.form import fault
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.slowness import Slowness, random_slowdown_factor
from sim.systems.failures.system import FaultTargetIndex
from sim.systems.failures.targets import NodesForm

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@fault("slow_disk", NodesForm, "its disk is slow", "db-1")
@dataclass(frozen=True, slots=True)
class SlowDisk(Slowness):
    """A node's disk runs at `factor` times its speed, in (0, 1); factors of faults that overlap multiply."""

    @property
    def condition(self) -> str:
        return f"left with {self.factor:g} of its disk's speed"

    def start(self, cluster: Cluster) -> Undo:
        return cluster.slow_disk(self.target, self.factor)

    @staticmethod
    def drawn(dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        disks = [node.name for node in places.nodes if node.disk is not None]
        return {"slow_disk": dice.choice(disks), "factor": random_slowdown_factor(dice)} if disks else None

    def unfelt(self, system: FaultTargetIndex) -> str:
        if all(system.nodes[node].disk is not None for node in self.nodes):
            return ""
        return f"{self.target} has no disk; give its nodes disk: {{access: 5ms}}, or remove it"
