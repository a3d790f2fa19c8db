"""Faults that target the current leader of a cluster: `crash: {leader: registry}`.

One scenario can then inject the same fault under every kind of registry, without guessing which member will lead. A
peer-to-peer or serverless registry has no leader, nor does a cluster during an election: then no fault is injected, and
the results say so.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from sim.model import Fault, Undo
from sim.systems.failures.system import REGISTRY

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


def _leader_description(cluster: str) -> str:
    return f"the leader of {cluster}"


@dataclass(frozen=True, slots=True)
class AtLeader(Fault):
    """Injects `part` into the current leader of `component`.

    The target of `part` is a placeholder member. `part` is None if the component has no members.
    """

    component: str
    part: Fault | None

    @property
    def subject(self) -> str:
        return self.target

    @property
    def _services(self) -> tuple[str, ...]:
        """`{leader: registry}` names no service. Callers go on with their last view while the registry elects another
        leader, so in `Why` that election would only displace the fault that harmed them."""
        return () if self.target == _leader_description(REGISTRY) else (self.component,)

    @property
    def kills(self) -> bool:
        return self.part is not None and self.part.kills

    @property
    def condition(self) -> str:
        return "nobody, so that nothing is struck," if self.part is None else self.part.condition

    def has_target(self, cluster: Cluster) -> bool:
        return self.part is not None and cluster.component(self.component).leader() is not None

    def start(self, cluster: Cluster) -> Undo:
        assert self.part is not None
        leader = cluster.component(self.component).leader()
        name = cluster.node_of(leader) if self.part.target_kind == "node" else leader
        return replace(self.part, name=self.name, target=name).start(cluster)
