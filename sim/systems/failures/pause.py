"""`pause`: a process or a host stops for a while, then continues where it was.

As after SIGSTOP and SIGCONT (POSIX.1-2017, section 2.4), in a stop-the-world garbage collection, or while a
hypervisor does not run a virtual machine: memory and connections stay, time goes by.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from sim.model import Fault, TargetKind, Undo
from sim.systems.failures.form import fault
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.targets import MachinesForm

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@fault("pause", MachinesForm, "it stands still, then continues", "api-1")
@dataclass(frozen=True, slots=True)
class Pause(Fault):
    """Suspends a node (host) or an instance (process)."""

    condition = "paused"

    @property
    def takes_down(self) -> tuple[tuple[TargetKind, str], ...]:
        return ((self.target_kind, self.target),)

    def start(self, cluster: Cluster) -> Undo:
        return cluster.pause(self.target_kind, self.target)

    @staticmethod
    def drawn(dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        return {"pause": dice.choice(places.machines)} if places.machines else None
