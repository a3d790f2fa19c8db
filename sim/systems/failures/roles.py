"""The roles by which a fault can name its target: the leader of a cluster, one follower, or all followers.

Who has a role is known only when the fault starts. The target stays the same until the fault ends.
"""

__lazy_modules__ = ["sim.systems.registries.election"]

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

from sim.systems.registries.election import Election

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

RoleKind = Literal["leader", "follower", "followers"]
ROLE_KINDS: tuple[RoleKind, ...] = ("leader", "follower", "followers")
TARGETED = "targeted"
"""The event that says which node had a role when a network fault started."""


@dataclass(frozen=True, slots=True)
class NetworkRole:
    """A role on one side of a network fault. `label` describes it, and `members` are the instances that may have it."""

    component: str
    kind: RoleKind
    label: str
    members: tuple[str, ...]

    def current_nodes(self, cluster: Cluster) -> list[str]:
        return nodes_of(cluster, instances_in_role(cluster, self.component, self.kind)) if self.members else []

    def overlaps(self, other: NetworkRole) -> bool:
        return self.component == other.component and (self.kind == "leader") == (other.kind == "leader")


def ends_with_roles(
    senders: Iterable[str], receivers: Iterable[str], sending: set[str], receiving: set[str], are_apart: bool
) -> tuple[frozenset[str], frozenset[str]]:
    """Return the two ends of a network fault, joined by the nodes that have its `sending` and `receiving` roles.

    With `are_apart`, a node that has a role leaves the other end.
    """
    taken = sending | receiving if are_apart else set()
    return (frozenset(senders) - taken) | sending, (frozenset(receivers) - taken) | receiving


def instances_in_role(cluster: Cluster, name: str, role: RoleKind) -> list[str]:
    """Return the instances of a registry, store or service that have a role now; none while it has no leader.

    The followers are the other members that are up, and `follower` is the first of them. A service that elects a leader
    in each region has these roles in each.
    """
    components = cluster.env.tables.model.components
    elections = [one.name for one in components if isinstance(one, Election) and one.service == name]
    return [member for component in elections or [name] for member in _members_in_role(cluster, component, role)]


def _members_in_role(cluster: Cluster, name: str, role: RoleKind) -> list[str]:
    group = cluster.component(name)
    if (leader := group.leader()) is None:
        return []
    if role == "leader":
        return [leader]
    members = group.replica_set() if hasattr(group, "replica_set") else cluster.instances_of(name)
    followers = [member for member in members if member != leader and cluster.is_up(member)]
    return followers if role == "followers" else followers[:1]


def nodes_of(cluster: Cluster, instances: list[str]) -> list[str]:
    return list(dict.fromkeys(map(cluster.node_of, instances)))


def missing_role_reason(component: str, role: RoleKind, members: tuple[str, ...]) -> str:
    """Return why no member can ever have a role, or an empty string."""
    if not members:
        return f"{component} has no leader; remove it, or use a registry that has one"
    if role != "leader" and len(members) == 1:
        return f"{component} has only one member, and so no follower; remove it, or add members"
    return ""
