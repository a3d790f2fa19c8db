"""Faults that target the current leader of a cluster, or its followers: `crash: {leader: registry}`.

One scenario can then inject the same fault under every kind of registry, without guessing which member will lead. A
peer-to-peer or serverless registry has no leader, nor does a cluster during an election: then no fault is injected, and
the results say so.
"""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from sim.model import Fault, Undo, all_of
from sim.systems.failures.roles import RoleKind, instances_in_role, nodes_of
from sim.systems.failures.system import REGISTRY, LeaderName

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True, slots=True)
class AtLeader(Fault):
    """Injects `part` into the members of `component` that have `role` when the fault starts, or into their nodes.

    The target of `part` is a placeholder member. `part` is None if the component has no members.
    """

    component: str
    part: Fault | None
    role: RoleKind = "leader"

    @property
    def subject(self) -> str:
        return self.target

    @property
    def _services(self) -> tuple[str, ...]:
        """`{leader: registry}` names no service. Callers go on with their last view while the registry elects another
        leader, so in `Why` that election would only displace the fault that harmed them."""
        return () if self.target == str(LeaderName(REGISTRY, self.role)) else (self.component,)

    @property
    def kills(self) -> bool:
        return self.part is not None and self.part.kills

    @property
    def condition(self) -> str:
        return "nobody, so that nothing is struck," if self.part is None else self.part.condition

    def has_target(self, cluster: Cluster) -> bool:
        return self.part is not None and bool(instances_in_role(cluster, self.component, self.role))

    def start(self, cluster: Cluster) -> Undo:
        assert self.part is not None
        instances = instances_in_role(cluster, self.component, self.role)
        names = nodes_of(cluster, instances) if self.part.target_kind == "node" else instances
        return all_of(replace(self.part, name=self.name, target=name).start(cluster) for name in names)
