"""`stress`: another program takes cores from the node's instances.

This models `stress-ng --cpu` running next to a service, or another tenant's load (Leitner & Cito, Patterns in the
Chaos, ACM Transactions on Internet Technology 16(3), 2016). The node divides its cores fairly among its instances and
the other program, which always demands the configured number of cores.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from sim.core.parameters import required_setting
from sim.model import Fault, Undo
from sim.systems.failures.cpu_users import no_work_reason
from sim.systems.failures.form import fault
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.system import FaultTargetIndex
from sim.systems.failures.targets import NodesForm

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@fault("stress", NodesForm, "a neighbour takes CPU time", "app-2")
@dataclass(frozen=True, slots=True)
class Stress(Fault):
    """A noisy neighbour that constantly demands `cores` of a node. Overlapping faults add up."""

    cores: float = required_setting("cores", "how many cores it wants", above=0.0, example="2")

    @property
    def condition(self) -> str:
        return f"shared with a neighbour that wants {self.cores:g} core{'s' if self.cores != 1.0 else ''}"

    def start(self, cluster: Cluster) -> Undo:
        return cluster.stress_node(self.target, self.cores)

    def idle(self, system: FaultTargetIndex) -> str:
        return no_work_reason(self, system)

    @staticmethod
    def drawn(dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        if not places.nodes:
            return None
        node = dice.choice(places.nodes)
        return {"stress": node.name, "cores": node.cores}
