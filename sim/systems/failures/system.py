"""Resolves the targets of faults: nodes, instances, groups, and the message flows between them."""

from collections.abc import Collection, Iterable, Mapping
from typing import Literal, NamedTuple, get_args

from sim.core.names import ShardName
from sim.core.words import listed
from sim.model import Instance, Network, Node, Service, Source, TargetKind
from sim.model.forms import MistakeError, inside
from sim.model.forms.base import unknown
from sim.model.steps.leads import Leads
from sim.model.steps.step import walk_steps
from sim.systems.failures.roles import RoleKind

GroupKind = Literal["zone", "rack", "region", "vertex", "node", "nodes", "source", "service", "instance"]
GROUP_KINDS: tuple[GroupKind, ...] = get_args(GroupKind)
AREAS: tuple[TargetKind, ...] = ("zone", "rack", "region")
"""Kinds of failure domains: groups that share power, cooling or a control plane."""

REGISTRY = "registry"
"""The name by which a fault refers to the registry, whatever its kind."""
AREA_HINTS = {
    "zone": "write zones: [a, b] in nodes",
    "rack": "write racks: 2 in nodes",
    "region": "write regions: {eu: [a, b]} in network",
    "vertex": "the network is not a graph",
}


class TargetName(NamedTuple):
    """The name of a fault's target. If `kind` is None, it may be a node, an instance, a group or a service."""

    kind: TargetKind | None
    name: str


class LeaderName(NamedTuple):
    """Refers to the leader or the followers of `registry`, a kind of registry, a store, or a service that elects a
    leader. With `is_node`, it refers to their nodes."""

    cluster: str
    role: RoleKind = "leader"
    is_node: bool = False

    def __str__(self) -> str:
        members = {"leader": "the leader", "follower": "a follower", "followers": "every follower"}[self.role]
        return f"{'the node of ' if self.is_node else ''}{members} of {self.cluster}"


class GroupName(NamedTuple):
    """Refers to a set of network endpoints, such as a zone's nodes and clients, one node, or a node group."""

    kind: GroupKind
    name: str

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"


Group = tuple[GroupName | LeaderName, ...]
"""A group of nodes and clients in a network fault: the union of several named sets, such as zones."""


class FaultTargetIndex:
    """The nodes, instances, sources and links of one variant, indexed by the names that a fault can use as its
    target."""

    def __init__(
        self,
        nodes: Mapping[str, Node],
        pools: Mapping[str, tuple[Node, ...]],
        instances: Mapping[str, tuple[Instance, ...]],
        services: Iterable[Service] = (),
        sources: Iterable[Source] = (),
        network: Network | None = None,
        calls: Iterable[tuple[str, str]] = (),
        clients_in: Mapping[str, Mapping[str, str | None]] | None = None,
        dialled: Iterable[str] = (),
        clusters: Mapping[str, tuple[str, ...]] | None = None,
        registry_kinds: Iterable[str] = (),
        wall_clocks: Iterable[str] = (),
        group_of: Mapping[str, str] | None = None,
    ) -> None:
        """Index the system.

        `calls` are (caller, callee) pairs of services. `clients_in` gives the zone, rack, region and vertex of each
        placed client group. `dialled` are the services that are called over tcp or looked up in DNS. `clusters` gives
        the members that can lead each registry or store, the registry first. `registry_kinds` are all known kinds of
        registries. `wall_clocks` are the registry services that read a wall clock. `group_of` gives the service or
        store of each shard.
        """
        self._group_of = dict(group_of or {})
        self.nodes, self.pools, self.instances = nodes, pools, instances
        self.services = {service.name: service for service in services}
        self.sources = {source.name: source for source in sources}
        self.network = network or Network()
        self.dialled = frozenset(dialled)
        self.clusters = dict(clusters or {})
        self._registry_kinds = frozenset(registry_kinds)
        self.wall_clocks = frozenset(wall_clocks)
        self._clients_in = dict(clients_in or {})
        self._names: dict[TargetKind, set[str]] = {
            "node": set(nodes),
            "instance": {instance.name for group in instances.values() for instance in group},
        }
        self._groups: dict[TargetKind, Mapping[str, tuple[Node, ...] | tuple[Instance, ...]]] = {
            "node": pools,
            "instance": instances,
        }
        self.node_of = {instance.name: instance.node for group in instances.values() for instance in group}
        self.standby = {one.name for service in self.services.values() for one in service.standby_instances}
        """The slots that exist only so that the scheduler has a choice. Their nodes are not those of their service."""
        self.occupied = set(self.node_of.values())
        self.service_of = {instance.name: name for name, group in instances.items() for instance in group}
        self._areas: dict[str, dict[str, frozenset[str]]] = {}
        self._flows = list(self._flows_of(calls))

    def find(self, target: TargetName, allowed: tuple[TargetKind, ...]) -> tuple[TargetKind, str]:
        """Resolve a target to the (kind, name) of one of the `allowed` kinds. Raises MistakeError or MistakesError.

        A pool with one node, or a service with one instance, resolves to that member.
        """
        kinds = allowed if target.kind is None else (target.kind,)
        if not set(kinds) <= set(allowed):
            raise MistakeError(f"got {{{target.kind}: {target.name}}}; must be a {' or '.join(allowed)}; remove it")
        found = self.matches(target.name, kinds)
        with inside(*([target.kind] if target.kind else [])):
            if len(found) > 1:
                choices = listed([f"{{{kind}: {name}}}" for kind, name in found], "or")
                raise MistakeError(f"got {target.name}, which is both a node and an instance; write {choices}")
            if not found:
                raise MistakeError(self._unknown_target_message(target, kinds))
        return found[0]

    def matches(self, name: str, kinds: tuple[TargetKind, ...]) -> list[tuple[TargetKind, str]]:
        """Return the nodes or instances that have a name, or else the only members of the groups that have it."""
        exact = [(kind, name) for kind in kinds if name in self._names[kind]]
        groups = ((kind, self._groups[kind].get(name, ())) for kind in kinds)
        return exact or [(kind, group[0].name) for kind, group in groups if len(group) == 1]

    def instances_of(self, name: str) -> list[str]:
        """Return the instances of a service, a store or the registry, including those that may be started later."""
        if name == REGISTRY and name not in self.instances:
            name = next(iter(self.clusters), name)
        return [instance.name for shard in self.shards_or_self(name) for instance in self.instances.get(shard, ())]

    def is_shard(self, name: str) -> bool:
        return self._group_of.get(name, name) != name

    def roles_by_shard(self, role: LeaderName) -> list[LeaderName]:
        """Return a role once for each shard of its cluster, because each shard has a leader."""
        return [role._replace(cluster=shard) for shard in self.shards_or_self(role.cluster)]

    def shards_or_self(self, name: str) -> list[str]:
        """Return the shards of a service or store, or its copies in the regions. Any other name stands for itself."""
        parts = [one for one in self.services if self.is_shard(one)]
        shards = [one for one in parts if name in (self._group_of[one], (ShardName.parse(one) or [one])[0])]
        return shards if shards and name not in self.services else [name]

    def cluster(self, leader: LeaderName) -> tuple[str, tuple[str, ...]]:
        """Return the name of a registry, store or service, and its members that can lead. Raises MistakesError."""
        if leader.cluster == REGISTRY:
            return next(iter(self.clusters.items()))
        if leader.cluster in self.clusters:
            return leader.cluster, self.clusters[leader.cluster]
        electing = [name for name, service in self.services.items() if _elects_leader(service)]
        if leader.cluster in electing:
            return leader.cluster, tuple(self.instances_of(leader.cluster))
        with inside(*(["node"] if leader.is_node else []), leader.role):
            if leader.cluster in self.services:
                advice = f"give it leader_elected, or name an instance such as {leader.cluster}-1"
                raise MistakeError(f"got {leader.cluster}, which elects no leader; {advice}")
            raise MistakeError(unknown("cluster", leader.cluster, [REGISTRY, *list(self.clusters)[1:], *electing]))

    def _unknown_target_message(self, target: TargetName, kinds: tuple[TargetKind, ...]) -> str:
        names = set().union(*(self._names[kind] for kind in kinds))
        cluster = target.name.partition("-")[0]
        if cluster in self._registry_kinds and (members := self.instances.get(cluster)):
            choices = " to ".join(dict.fromkeys((members[0].name, members[-1].name)))
            return f"got {target.name}, which is not a member of {cluster}; must be one of {choices}"
        if cluster in self._registry_kinds:
            return (
                f"got {target.name}, but this scenario, or this variant of it, has no such member; to target the "
                f"current leader of the registry, write {{leader: {REGISTRY}}}"
            )
        return unknown(" or ".join(kinds), target.name, names)

    def members(self, group: Group) -> frozenset[str]:
        """Return the names of a group's nodes, and of its clients as `source:NAME`. Raises MistakeError or
        MistakesError.

        Roles add nothing, because their nodes are known only when a fault starts.
        """
        return frozenset[str]().union(*(self._members(name) for name in group if isinstance(name, GroupName)))

    def _members(self, group: GroupName) -> frozenset[str]:
        with inside(group.kind):
            match group.kind:
                case "service":
                    return self._nodes_of(self._named_instances(group))
                case "instance":
                    return frozenset(self.node_of[instance] for instance in self._named_instances(group))
                case "node" if group.name in self.pools and group.name not in self.nodes:
                    return frozenset(node.name for node in self.pools[group.name])
                case "node":
                    return frozenset({self.find(TargetName(None, group.name), ("node",))[1]})
                case "nodes":
                    if group.name not in self.pools:
                        raise MistakeError(unknown("group of nodes", group.name, self.pools))
                    return frozenset(node.name for node in self.pools[group.name])
                case "source":
                    return self._client_group_names_of(group.name)
                case area:
                    return self._in_area(area, group.name)

    def _nodes_of(self, instances: Collection[str]) -> frozenset[str]:
        """Return the nodes of instances. Those of standby slots count only if no other service is placed there."""
        services = (service for service in self.services.values() if service.endpoints)
        taken = {one.node for service in services for one in service.instances}
        nodes = ((name, self.node_of[name]) for name in instances)
        return frozenset(node for name, node in nodes if name not in self.standby or node not in taken)

    def _named_instances(self, group: GroupName) -> list[str]:
        if group.kind == "instance" and group.name in self.node_of:
            return [group.name]
        if instances := self.instances_of(group.name):
            return instances
        raise MistakeError(unknown(group.kind, group.name, self.instances if group.kind == "service" else self.node_of))

    def _client_group_names_of(self, name: str) -> frozenset[str]:
        if name not in self.sources:
            raise MistakeError(unknown("source", name, self.sources))
        return frozenset(client_group.name for client_group in self.sources[name].client_groups)

    def _in_area(self, kind: str, name: str) -> frozenset[str]:
        areas = self._areas.get(kind) or self._areas.setdefault(kind, self._members_by_area(kind))
        if name not in areas:
            raise MistakeError(unknown(kind, name, areas, AREA_HINTS[kind] if not areas else ""))
        return areas[name]

    def _members_by_area(self, kind: str) -> dict[str, frozenset[str]]:
        """Return the nodes and clients in each zone, rack, region or vertex, depending on `kind`."""
        areas: dict[str, set[str]] = {}
        for node in self.nodes.values():
            areas.setdefault(self._area_of(node, kind), set()).add(node.name)
        for clients, places in self._clients_in.items():
            areas.setdefault(places.get(kind) or "", set()).add(clients)
        areas.pop("", None)
        return {area: frozenset(members) for area, members in areas.items()}

    def _area_of(self, node: Node, kind: str) -> str:
        if kind == "vertex":
            return node.site if self.network.routed else ""
        return {"zone": node.zone, "rack": node.rack, "region": node.region}[kind] or ""

    def nodes_in(self, kind: TargetKind, name: str) -> tuple[str, ...]:
        """Return the hosts of a zone, rack or region, in scenario order. Raises MistakeError."""
        assert kind in AREAS
        found = self._in_area(kind, name)
        is_region = kind == "region"
        hosts = tuple(
            node.name for node in self.nodes.values() if node.name in found and not (is_region and node.is_edge)
        )
        if not hosts:
            raise MistakeError(f"got {name}, which has clients but no nodes; must have nodes; remove it")
        return hosts

    def sites_of(self, name: str) -> list[str]:
        """Return the link endpoints that a name refers to: itself and, for a zone, its racks and its clients' sites."""
        racks = () if self.network.routed else (node.site for node in self.nodes.values() if node.zone == name)
        origins = ((site, site.removesuffix(one.site_suffix)) for one in self.sources.values() for site in one.sites)
        users = () if self.network.routed else (site for site, origin in origins if origin == name)
        return list(dict.fromkeys([name, *racks, *users]))

    def at_site(self, site: str) -> frozenset[str]:
        """Return the nodes and client groups located at a link endpoint."""
        clients = {
            client_group.name
            for source in self.sources.values()
            for client_group in source.client_groups
            if client_group.site == site
        }
        return frozenset({node.name for node in self.nodes.values() if node.site == site} | clients)

    @property
    def everywhere(self) -> frozenset[str]:
        """All nodes and client groups that send or receive messages."""
        clients = {
            client_group.name
            for source in self.sources.values()
            for client_group in source.client_groups
            if client_group.site
        }
        return frozenset(self.occupied | clients)

    def _flows_of(self, calls: Iterable[tuple[str, str]]) -> Iterable[tuple[frozenset[str], frozenset[str]]]:
        hosts = {name: frozenset(i.node for i in group) for name, group in self.instances.items()}
        nobody: frozenset[str] = frozenset()
        for caller, callee in calls:
            yield hosts.get(caller, nobody), hosts.get(callee, nobody)
        for source in self.sources.values():
            if source.sites:
                copied = (service for service, _ in source.policy.mirrored_to)
                for callee in (*(target.service for target in source.targets), *copied):
                    yield (
                        frozenset(client_group.name for client_group in source.client_groups),
                        hosts.get(callee, nobody),
                    )

    def exchange(self, senders: frozenset[str], receivers: frozenset[str]) -> bool:
        """Return whether any request or response crosses the network from one of `senders` to one of `receivers`."""
        choices = [flow for ends in self._flows for flow in (ends, ends[::-1])]
        return any(_crosses_network(start & senders, end & receivers) for start, end in choices)


def _elects_leader(service: Service) -> bool:
    return any(isinstance(step, Leads) for step in walk_steps(service.steps))


def _crosses_network(starts: frozenset[str], ends: frozenset[str]) -> bool:
    return bool(starts and ends) and not (len(starts) == 1 and starts == ends)
