"""`crash`: a host or a process dies.

All state in memory is lost, as in the crash-stop model with recovery (Cachin, Guerraoui & Rodrigues, Reliable and
Secure Distributed Programming, 2011, section 2.2). A restarted process is ready and warm immediately, unless its
service specifies how it starts.
"""

__lazy_modules__ = ["sim.systems.failures.messages"]

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from sim.core.parameters import setting
from sim.model import Fault, TargetKind, Undo
from sim.model.forms import MistakeError, inside
from sim.systems.failures.form import ResolvedFault, fault
from sim.systems.failures.messages import runs_process
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.system import FaultTargetIndex
from sim.systems.failures.targets import MachinesForm

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


class _CrashTargetsForm(MachinesForm):
    def strikes(self, cause: str, system: FaultTargetIndex) -> list[ResolvedFault]:
        if getattr(self, "keeps_unsynced", 0.0) and not any(map(runs_process, system.services.values())):
            with inside("keeps_unsynced"):
                raise MistakeError("applies only to the disk of a service with a `process`; remove it")
        return super().strikes(cause, system)


@fault("crash", _CrashTargetsForm, "the host, or the process, is dead", "app-2")
@dataclass(frozen=True, slots=True)
class Crash(Fault):
    """A crash of a node (host) or an instance (process)."""

    keeps_unsynced: float = setting(
        "percentage",
        "the share of a process's unsynced writes that survives, from the oldest on",
        0.0,
        at_least=0.0,
        at_most=1.0,
        example="50%",
    )

    condition = "down"
    kills = True
    _rare_keys = ("keeps_unsynced",)

    @property
    def takes_down(self) -> tuple[tuple[TargetKind, str], ...]:
        return ((self.target_kind, self.target),)

    def start(self, cluster: Cluster) -> Undo:
        runtime = cluster.components.get("processes") if self.keeps_unsynced else None
        for name, host in runtime.hosts.items() if runtime else ():
            if host.life and self.target == (cluster.node_of(name) if self.target_kind == "node" else name):
                host.life.disk.keep_unsynced(self.keeps_unsynced)
        return cluster.crash(self.target_kind, self.target)

    @staticmethod
    def drawn(dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        return {"crash": dice.choice(places.machines)} if places.machines else None
