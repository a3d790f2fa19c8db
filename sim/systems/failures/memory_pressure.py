"""`memory_pressure`: another program on the node, or a leak in the process, takes memory.

As `stress-ng --vm` beside a service, or an unbounded cache. A process that then exceeds a limit is killed, as by the
kernel's out-of-memory killer (Linux, Documentation/admin-guide/cgroup-v2, section Memory; docs/reference/semantics.md,
Memory). A process that dies takes its leak with it.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from sim.core.parameters import SIZE, required_setting
from sim.core.units import format_size
from sim.model import Fault, Undo
from sim.systems.failures.form import fault
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.system import FaultTargetIndex
from sim.systems.failures.targets import MachinesForm

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@fault("memory_pressure", MachinesForm, "another program or a leak takes memory", "app-2")
@dataclass(frozen=True, slots=True)
class MemoryPressure(Fault):
    """Takes `size_bytes` from a node's memory, or adds them to an instance's usage. Overlapping faults add up."""

    size_bytes: float = required_setting("size", "how much", key="bytes", example="2GB", **SIZE)

    @property
    def condition(self) -> str:
        return f"short of {format_size(self.size_bytes, 3)} of memory"

    def start(self, cluster: Cluster) -> Undo:
        return cluster.fill_memory("node" if self.target_kind == "node" else "instance", self.target, self.size_bytes)

    @staticmethod
    def drawn(dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        """Return the settings of a random fault for `chaos` that takes 50 to 90 % of a node's memory."""
        limited = [node for node in places.nodes if node.memory_bytes is not None]
        if not limited:
            return None
        node = dice.choice(limited)
        taken = (node.memory_bytes or 0.0) * dice.between(0.5, 0.9)
        return {"memory_pressure": {"node": node.name}, "bytes": format_size(taken, 2)}

    def unfelt(self, system: FaultTargetIndex) -> str:
        is_node = self.target_kind == "node"
        host = system.nodes[self.target if is_node else system.node_of[self.target]]
        own = None if is_node else system.services[system.service_of[self.target]].memory
        if host.memory_bytes is not None or (own is not None and own.limit_bytes is not None):
            return ""
        hint = "memory: 8GB in nodes" if is_node else "memory: {limit: 512MB, base: 200MB} in its service"
        return f"the memory of {self.target} is not limited; write e.g. {hint}"
