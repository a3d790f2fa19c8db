"""`crash`: a host or a process dies.

All state in memory is lost, as in the crash-stop model with recovery (Cachin, Guerraoui & Rodrigues, Reliable and
Secure Distributed Programming, 2011, section 2.2). A restarted process is ready and warm immediately, unless its
service specifies how it starts.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from sim.model import Fault, TargetKind, Undo
from sim.systems.failures.form import fault
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.targets import MachinesForm

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@fault("crash", MachinesForm, "the host, or the process, is dead", "app-2")
@dataclass(frozen=True, slots=True)
class Crash(Fault):
    """A crash of a node (host) or an instance (process)."""

    condition = "down"
    kills = True

    @property
    def takes_down(self) -> tuple[tuple[TargetKind, str], ...]:
        return ((self.target_kind, self.target),)

    def start(self, cluster: Cluster) -> Undo:
        return cluster.crash(self.target_kind, self.target)

    @staticmethod
    def drawn(dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        return {"crash": dice.choice(places.machines)} if places.machines else None
