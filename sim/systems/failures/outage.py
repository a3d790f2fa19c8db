"""`outage`: all hosts of a zone, a rack or a region die at once.

As when an availability zone loses power (AWS, Summary of the AWS Service Event in the US East Region, 2 July 2012) or a
rack its top switch (Gill, Jain & Nagappan, Understanding Network Failures in Data Centers, SIGCOMM 2011). Every host
crashes; at the end all are back. Clients located there keep sending.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from sim.core.stored_names import MODEL_FIELDS, stored_names
from sim.model import Fault, TargetKind, Undo, all_of
from sim.model.forms import inside
from sim.model.forms.fields import require
from sim.systems.failures.form import TargetsForm
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.system import FaultTargetIndex, GroupName
from sim.systems.failures.targets import AreasField

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True, slots=True)
class Outage(Fault):
    """A fault that takes down all hosts of a zone, a rack or a region."""

    hosts: tuple[str, ...]

    condition = "down"
    kills = True

    @property
    def nodes(self) -> tuple[str, ...]:
        return self.hosts

    @property
    def takes_down(self) -> tuple[tuple[TargetKind, str], ...]:
        return tuple(("node", host) for host in self.hosts)

    def start(self, cluster: Cluster) -> Undo:
        return all_of(cluster.crash("node", host) for host in self.hosts)


class OutageForm(TargetsForm):
    kind = "outage"
    example = "{at: 40s, outage: {zone: a}, for: 20s}"

    outage: AreasField = require("the zones, racks or regions in which all hosts go down together", "{zone: a}")

    @classmethod
    def drawn(cls, dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        return {"outage": dice.choice(places.areas)} if places.areas else None

    def fault(self, target: GroupName, system: FaultTargetIndex, cause: str) -> Outage:
        kind: TargetKind = target.kind  # type: ignore[assignment]  # areas are both
        with inside(kind):
            hosts = system.nodes_in(kind, target.name)
        return Outage(cause, cause, kind, target.name, self.when, hosts)


MODEL_FIELDS[Outage] = stored_names("hosts")
