"""Create the nodes of each group, and place the instances of services on them."""

__lazy_modules__ = ["sim.systems.stores.placement"]

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import combinations, islice

from sim.core.errors import Location
from sim.core.words import listed
from sim.model import EventLoop, Instance, Node, Threads
from sim.model.forms import MistakeError, MistakesError, inside
from sim.model.forms.base import read_each, unknown
from sim.model.machines import Cgroup
from sim.model.nodes.regional_counts import region_of_each
from sim.model.nodes.spreading import Candidate, room_for, spread
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.regions import (
    NO_REGIONS,
    check_region,
    edge_zone,
    managed_zone,
    user_regions,
    zone_of_each,
)
from sim.scenario.infrastructure.sites import Sites
from sim.scenario.infrastructure.start_slots import NodeRisks, StandbySlotPlanner
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.machines import DEFAULT_ZONE, PoolForm
from sim.scenario.sections.processors import cgroup_for_cores, core_limit, requested_cores
from sim.scenario.sections.services import ServiceForm
from sim.systems.base import System
from sim.systems.stores.placement import PlacedStore, ServerRegion
from sim.systems.stores.store import Store

NOWHERE = Node("nowhere", DEFAULT_ZONE, 1e9)
"""A placeholder for nodes that do not exist, so that validation can continue."""


class NodesByName(dict[str, Node]):
    """All nodes by name, including the placeholder node `NOWHERE`."""

    def __missing__(self, name: str) -> Node:
        if name != NOWHERE.name:
            raise KeyError(name)
        return NOWHERE


class Placement:
    """Nodes and instances of a scenario, placed service by service in the order of the file."""

    def __init__(self, form: ScenarioForm, sites: Sites, findings: Findings, risks: NodeRisks) -> None:
        self.findings = findings
        self.sites = sites
        self.pools = {name: pool_nodes(name, pool, sites) for name, pool in form.nodes.items()}
        self.nodes = NodesByName((node.name, node) for pool in self.pools.values() for node in pool)
        self._first_zones = {name: pool.first_zone for name, pool in form.nodes.items()}
        self.load: Counter[str] = Counter()
        """Number of instances that run on each node at time 0, by node name."""
        self._requested: defaultdict[str, float] = defaultdict(float)
        """The cores that they request there."""
        self._stores = form.stores
        self._zones_by_region, self._user_regions = form.network.regions, user_regions(form)
        self._is_graph = form.network.topology is not None
        self._sharded = {name for name, store in form.stores.items() if getattr(store, "sharding", None)}
        self._primaries: Counter[tuple[str, ...]] = Counter()
        """Number of shards whose first server is in each (zone,) and on each (zone, node)."""
        self.lent: set[str] = set()
        """The node groups that host registries and stores."""
        self.flushed: set[str] = set()
        """The node groups whose disks a registry or a store flushes to."""
        self.agents: set[str] = set()
        """The built-in services that have an instance on each node of other services."""
        self.assumed_regions: dict[str, str] = {}
        """The region of each unplaced store that several regions call."""
        self.start_slots = StandbySlotPlanner(form, self.pools, risks)
        self._services = form.services
        self.instances = {name: self._create_first_instances(name, service) for name, service in form.services.items()}
        self.standby: dict[str, int] = {}
        """For each service whose nodes the scheduler chooses, its number of slots beyond the most pods."""
        for name, service in form.services.items():
            if self.start_slots.nodes_of(service):
                self._add_spare_instances(name, service)

    def _create_first_instances(self, name: str, form: ServiceForm) -> tuple[Instance, ...]:
        """Create the instances that run at time 0 on a service's nodes, or all instances on hosts of their own."""
        if form.nodes is None:
            return self._create_own_instances(name, form, form.instance_bounds[1])
        request = requested_cores(form.cores)
        needed = request if self.start_slots.waits_for_room(name) else 0.0
        if form.counts_by_region:
            hosts = self._choose_regional_hosts(name, form, form.initial_instances, needed)
        else:
            nodes, first_zones = self._eligible_nodes(form), self._first_zones_of(form)
            hosts = self.choose_spread_nodes(form.initial_instances, nodes, first_zones, request=needed)
        for host in hosts:
            self._requested[host.name] += request
        return self._build_instances(name, form, hosts)

    def _create_own_instances(self, name: str, form: ServiceForm, count: int) -> tuple[Instance, ...]:
        choose = self._choose_regional_hosts if form.counts_by_region else self._choose_hosts
        return self._build_instances(name, form, choose(name, form, count))

    def _build_instances(self, name: str, form: ServiceForm, hosts: Iterable[Node]) -> tuple[Instance, ...]:
        return tuple(self._build_instance(f"{name}-{i}", form, host) for i, host in enumerate(hosts, 1))

    def _first_zones_of(self, form: ServiceForm) -> set[str | None]:
        return {self._first_zones.get(pool) for pool in form.nodes or ()}

    def _add_spare_instances(self, name: str, form: ServiceForm) -> None:
        """Add the instances of a service on nodes that are off at time 0: its spares, and the scheduler's slots."""
        first, most = [self.nodes[instance.node] for instance in self.instances[name]], form.instance_bounds[1]
        slots = self.start_slots.standby_slots(name, first)
        if slots is not None or most > len(first):
            more = self._slot_nodes(form, most, first, slots or Counter())
            self.instances[name] = self._build_instances(name, form, [*first, *more])
        if slots is not None:
            self.standby[name] = len(self.instances[name]) - most

    def _slot_nodes(self, form: ServiceForm, pods: int, first: Sequence[Node], slots: Counter[str]) -> list[Node]:
        """Return the node of each further instance. The first `pods` are spread as if all of them ran, because
        calculations and `start_instance` use those. The others fill up the `slots` of each node."""
        nodes, first_zones = self.start_slots.nodes_of(form), self._first_zones_of(form)
        regions: Sequence[str | None] = form.regions_of_instances(pods) if form.counts_by_region else [None] * pods
        choices = {
            region: spread(
                [Candidate(node, self.load[node.name]) for node in nodes if region in (None, node.region)],
                [node for node in first if region in (None, node.region)],
                first_zones,
            )
            for region in set(regions)
        }
        more = [next(choices[region], NOWHERE) for region in regions[len(first) :]]
        held = Counter(node.name for node in (*first, *more))
        turns = [(turn, node) for node in nodes for turn in range(held[node.name], slots[node.name])]
        return more + [node for _, node in sorted(turns, key=lambda slot: slot[0])]

    def plan_version(self, name: str, version: ServiceForm, pods: int) -> Sequence[Node | None]:
        """Return the node of each slot for the `pods` of a new version; None stands for a host of its own."""
        form = self._services[name]
        if not (pods and self.start_slots.nodes_of(form)):
            return [None] * pods
        slots = self.start_slots.slots(name, version, pods)
        if self.start_slots.is_stateful(name):  # each pod can take the place of its predecessor
            slots |= Counter(instance.node for instance in self.instances[name])
        return self._slot_nodes(form, pods, (), slots)

    def add_version(
        self, name: str, form: ServiceForm, roles: Mapping[str, Sequence[Node | None]]
    ) -> tuple[Instance, ...]:
        """Add the instances of a new version of a service. `roles` has the planned nodes of each role, which is part
        of their names."""
        added: tuple[Instance, ...] = ()
        for role, nodes in roles.items():
            if form.nodes is None:
                added += self._create_own_instances(f"{name}-{role}", form, len(nodes))
            else:
                added += self._build_instances(f"{name}-{role}", form, (node or NOWHERE for node in nodes))
        self.instances[name] += added
        return added

    def nodes_with_roles(self) -> tuple[Node, ...]:
        """Return all nodes, with the workers marked: the groups of the services in Kubernetes, or else those of all
        services, at time 0. Without any group, the workers are the services' own hosts in declared zones."""
        on_nodes = {name: form for name, form in self._services.items() if form.nodes}
        pods = [form for name, form in on_nodes.items() if name in self.start_slots.kubernetes] or on_nodes.values()
        workers = {node.name for form in pods for pool in form.nodes or () for node in self.pools.get(pool, ())}
        if not workers:
            hosts = (self.nodes[one.node] for name in self._services for one in self.instances[name])
            workers = {one.name for one in hosts if one.zone != DEFAULT_ZONE and not (one.is_edge or one.is_managed)}
        workers -= self.start_slots.later
        return tuple(replace(node, is_worker=True) if node.name in workers else node for node in self.nodes.values())

    def reconfigured(self, name: str, form: ServiceForm) -> tuple[Instance, ...]:
        """Return the instances of a service on their nodes, with the settings of a new version."""
        return tuple(self._build_instance(one.name, form, self.nodes[one.node]) for one in self.instances[name])

    def _choose_regional_hosts(self, name: str, form: ServiceForm, count: int, request: float = 0.0) -> list[Node]:
        """Choose the hosts of a service that has a `region`, or a number of instances for each region."""
        counts = form.counts_by_region

        def key_of(region: str) -> Location:
            return ("region",) if form.region else ("instances", region)

        wanted = [ServerRegion(region, key_of(region)) for region in form.regions_of_instances(count)]
        try:
            self._check_regions([ServerRegion(region, key_of(region)) for region in counts])
            if form.nodes is None:
                return self._create_regional_hosts(name, wanted, _host_cores(form), is_managed=bool(form.provider))
            return self._choose_regional_nodes(wanted, self._eligible_nodes(form), self._first_zones_of(form), request)
        except (MistakeError, MistakesError) as error:
            self.findings.add_error(form, error)
            return [NOWHERE] * count

    def _check_regions(self, wanted: Sequence[ServerRegion]) -> None:
        """Raise MistakesError unless the regions exist. It is empty if they could not be read."""
        self.sites.places_by_region = True
        if not self.findings.can_judge(("network", "regions")):
            raise MistakesError([])
        for region, key in dict.fromkeys(wanted):
            with inside(*key):
                check_region(region, self._zones_by_region)

    def _create_regional_hosts(
        self,
        name: str,
        wanted: Sequence[ServerRegion],
        cores: float,
        first_zone: str | None = None,
        *,
        is_managed: bool,
    ) -> list[Node]:
        if self._is_graph:
            with inside(*wanted[0].key):
                raise MistakeError("got a region, but in a graph only nodes have one; give it `nodes` too")
        if is_managed:
            return self._create_outer_hosts(name, [one.region for one in wanted], cores, is_edge=False)
        zones = {
            region: sorted(own, key=lambda zone: zone != first_zone) for region, own in self._zones_by_region.items()
        }
        return self._create_dedicated_hosts(name, zone_of_each([one.region for one in wanted], zones), cores)

    def _choose_regional_nodes(
        self,
        wanted: Sequence[ServerRegion],
        nodes: Sequence[Node],
        first_zones: Collection[str | None] = (),
        request: float = 0.0,
    ) -> list[Node]:
        """Choose a node in each wanted region, spread within that region. Raises: MistakesError."""
        if list(nodes) == [NOWHERE]:
            return [NOWHERE] * len(wanted)
        counts, chosen = Counter(one.region for one in wanted), {}
        for region, key in wanted:
            if region not in chosen:
                there = [node for node in nodes if node.region == region and node.name not in self.start_slots.later]
                if not there:
                    with inside(*key):
                        zone = self._zones_by_region[region][0]
                        raise MistakeError(f"none of its nodes is in {region}; add {zone} to the zones of its nodes")
                chosen[region] = iter(self.choose_spread_nodes(counts[region], there, first_zones, request=request))
        return [next(chosen[one.region]) for one in wanted]

    def _regions_of_servers(self, store: str, count: int, key: str, *, has_nodes: bool) -> list[ServerRegion]:
        """Return the region of each server of a store, or none. `key` is the one that would name their nodes."""
        settings = self._stores.get(store)
        if settings and settings.per and not self._zones_by_region:
            with inside("per"):
                raise MistakeError(f"got region, but there are no regions; {NO_REGIONS}")
        if settings and settings._copy_region:
            wanted = [ServerRegion(settings._copy_region, ("per",))] * count
        elif not isinstance(settings, PlacedStore):
            return []
        elif key != "nodes":
            wanted = [] if has_nodes else settings.auxiliary_regions(count)
        else:
            wanted = settings.server_regions(count, list(self._zones_by_region))
        if wanted:
            self._check_regions(wanted)
        return wanted

    def add_servers(
        self,
        name: str,
        count: int,
        pools: Sequence[str] | None,
        key: str,
        *,
        flushing: bool,
        shards: int = 1,
        store: str = "",
    ) -> tuple[Instance, ...]:
        """Add the instances of a built-in service of a `store`, on the given node groups or each on its own host.

        Raises: MistakesError, located at the key that names the groups or the regions.
        """
        wanted = self._regions_of_servers(store, count, key, has_nodes=pools is not None)
        if pools is None:
            assumed = [] if wanted else self._assumed_regions_of_servers(store, count)
            settings = self._stores.get(store) if key == "nodes" else None
            hosts = self._create_server_hosts(name, count, wanted or assumed, settings)
            if assumed:
                self.replace_nodes(replace(host, has_assumed_region=True) for host in hosts)
        else:
            with inside(key):
                read_each(pools, self._check_pool)
            self.lent.update(pools)
            self.flushed.update(pools if flushing else ())
            nodes = [node for pool in pools for node in self.pools.get(pool, ())] or [NOWHERE]
            hosts = self._choose_server_nodes(name, count, wanted, nodes, shards)
        self.instances[name] = tuple(Instance(f"{name}-{i}", host.name, host.cores) for i, host in enumerate(hosts, 1))
        return self.instances[name]

    def _assumed_regions_of_servers(self, store: str, count: int) -> list[ServerRegion]:
        region = self.assumed_regions.get(store)
        self.sites.places_by_region |= region is not None
        return [ServerRegion(region, ())] * count if region else []

    def move_pool(self, pool: str, region: str) -> None:
        """Spread a group of nodes over the zones of a region that dsim has chosen for it."""
        self.sites.places_by_region = True
        nodes = self.pools[pool]
        zones = zone_of_each([region] * len(nodes), self._zones_by_region)
        self.replace_nodes(
            replace(node, zone=zone, site=self.sites.host_position(zone).site, region=region, has_assumed_region=True)
            for node, zone in zip(nodes, zones, strict=True)
        )

    def replace_nodes(self, nodes: Iterable[Node]) -> None:
        """Put the nodes in the place of those with the same names."""
        self.nodes.update({node.name: node for node in nodes})
        self.pools.update({name: tuple(self.nodes[node.name] for node in pool) for name, pool in self.pools.items()})

    def _create_server_hosts(
        self, name: str, count: int, wanted: Sequence[ServerRegion], store: System | None
    ) -> list[Node]:
        """Create a host for each server, with the cores of its `store`. Auxiliary servers have none."""
        cores, is_managed = (store.cores or 1.0, store.is_managed) if isinstance(store, PlacedStore) else (1.0, False)
        if wanted:
            hosts = self._create_regional_hosts(name, wanted, cores, self._leader_zone(name), is_managed=is_managed)
        else:
            hosts = self._create_dedicated_hosts(name, [DEFAULT_ZONE] * count, cores)
        self._nodes_for_primaries(name, hosts)  # refuses a leader's zone or region that no host is in
        return hosts

    def _choose_server_nodes(
        self, name: str, count: int, wanted: Sequence[ServerRegion], nodes: Sequence[Node], shards: int
    ) -> list[Node]:
        """Choose the node of each server. Those of the primaries come first."""
        regions = {one.region for one in wanted}
        if len(regions) == 1 and any(node.region in regions for node in nodes):
            nodes, wanted = [node for node in nodes if node.region in regions], []
        allowed = self._nodes_for_primaries(name, nodes)
        if wanted:
            return self._choose_regional_nodes(wanted, nodes, [self._leader_zone(name)])
        primaries = [self._choose_primary(allowed) for _ in range(shards)] if allowed else []
        self.load.update(node.name for node in primaries)
        hosts = self.choose_spread_nodes(count, nodes, chosen=primaries)
        _separate_replicas(hosts, shards)
        if name in self._sharded and not allowed:
            hosts.sort(key=self._count_primaries)
            self._choose_primary(hosts[:1])
        return hosts

    def _leader_zone(self, store: str) -> str | None:
        return getattr(self._stores.get(store), "leader_zone", None)

    def _nodes_for_primaries(self, store: str, nodes: Sequence[Node]) -> list[Node]:
        """Return the nodes in a store's `leader_zone` and `leader_region`; none if it has neither key."""
        settings, allowed = self._stores.get(store), list[Node]()
        for level in ("region", "zone") if isinstance(settings, Store) and nodes != [NOWHERE] else ():
            if wanted := getattr(settings, f"leader_{level}", None):
                candidates = allowed or [node for node in nodes if node.name not in self.start_slots.later]
                if not (allowed := [node for node in candidates if getattr(node, level) == wanted]):
                    places = {place for node in candidates if (place := getattr(node, level))}
                    with inside(f"leader_{level}"):
                        raise MistakeError(unknown(f"{level} of its nodes", wanted, places, "give it `nodes` there"))
        return allowed

    def _count_primaries(self, node: Node) -> tuple[int, int]:
        return self._primaries[(node.zone,)], self._primaries[node.zone, node.name]

    def _choose_primary(self, nodes: Sequence[Node]) -> Node:
        node = min(nodes, key=lambda one: (*self._count_primaries(one), self.load[one.name]))
        self._primaries.update([(node.zone,), (node.zone, node.name)])
        return node

    def add_agents(self, name: str, nodes: Sequence[str], *, flushing: bool) -> tuple[Instance, ...]:
        """Add one agent instance on each of the given nodes, named after the node."""
        self.agents.add(name)
        if flushing:
            self.flushed.update(name for name, pool in self.pools.items() if any(node.name in nodes for node in pool))
        self.instances[name] = tuple(Instance(f"{name}-{node}", node, self.nodes[node].cores) for node in nodes)
        return self.instances[name]

    def duplicate_instance_name(self, service: str) -> str | None:
        """Return the first name of a service's instances that an instance of another service has too, or None."""
        names = [instance.name for instance in self.instances[service]]
        # The name of every instance starts with that of its service and a hyphen.
        owners = {name[:end] for name in names for end, letter in enumerate(name) if letter == "-"} - {service}
        taken = {instance.name for owner in owners for instance in self.instances.get(owner, ())}
        return next((name for name in names if name in taken), None)

    def _check_pool(self, pool: str) -> None:
        if pool not in self.pools and self.findings.can_judge(("nodes", pool)):
            raise MistakeError(self._unknown_pool_message(pool))

    def choose_spread_nodes(
        self,
        count: int,
        nodes: Sequence[Node],
        first_zones: Collection[str | None] = (),
        chosen: Sequence[Node] = (),
        request: float = 0.0,
    ) -> list[Node]:
        """Choose the node of each instance of one service at time 0. The first ones are already `chosen`. Nodes
        without room for the `request` are overbooked last."""
        candidates = [
            Candidate(node, self.load[node.name], room_for(request, node.cores - self._requested[node.name]))
            for node in nodes
            if node.name not in self.start_slots.later
        ]
        more = list(islice(spread(candidates, chosen, first_zones), count - len(chosen)))
        self.load.update(node.name for node in more)
        return [*chosen, *more]

    def _choose_hosts(self, name: str, form: ServiceForm, count: int) -> list[Node]:
        try:
            if form.edge:
                text = "no traffic comes from a region; write from: {region: eu} there, or remove it"
                self.findings.record_setting_effect(form, ("edge",), bool(self._user_regions), text)
            if form.edge and self._user_regions:
                regions = region_of_each(dict.fromkeys(self._user_regions, 1), count)
                return self._create_outer_hosts(name, regions, _host_cores(form), is_edge=True)
            return self._create_dedicated_hosts(name, [form.zone or DEFAULT_ZONE] * count, _host_cores(form))
        except MistakeError as error:
            self.findings.add(form, (), error.text, ("nodes",))
            return [NOWHERE] * count

    def _create_outer_hosts(self, name: str, regions: Sequence[str], cores: float, *, is_edge: bool) -> list[Node]:
        """Create a host in each of `regions` but in none of its declared zones: at the edge, or of a provider."""
        zones = list(map(edge_zone if is_edge else managed_zone, regions))
        self.sites.region_of |= dict(zip(zones, regions, strict=True))
        self.sites.places_by_region = True
        hosts = self._create_dedicated_hosts(name, zones, cores)
        self.nodes |= {host.name: replace(host, is_edge=is_edge, is_managed=not is_edge) for host in hosts}
        return [self.nodes[host.name] for host in hosts]

    def _create_dedicated_hosts(self, name: str, zones: Sequence[str], cores: float) -> list[Node]:
        """Create one host per instance: name-host-1, name-host-2 … Raises: MistakeError if a node has such a name."""
        positions = [self.sites.host_position(zone) for zone in zones]
        hosts = [
            Node(
                f"{name}-host-{i}",
                position.zone,
                cores,
                site=position.site,
                rack=position.rack,
                region=position.region,
                bandwidth_bps=position.bandwidth_bps,
            )
            for i, position in enumerate(positions, 1)
        ]
        taken = next((host.name for host in hosts if host.name in self.nodes), None)
        if taken:
            raise MistakeError(
                f"needs a host called {taken}, but a node has that name; rename the nodes or the service"
            )
        self.nodes |= {host.name: host for host in hosts}
        return hosts

    def _eligible_nodes(self, form: ServiceForm) -> list[Node]:
        found: list[Node] = []
        for position, pool in enumerate(form.nodes or ()):
            if pool in self.pools:
                found += self.pools[pool]
            else:
                self.findings.add(form, ("nodes", position), self._unknown_pool_message(pool), ("nodes", pool))
        return found or [NOWHERE]

    def _unknown_pool_message(self, pool: str) -> str:
        if not self.pools:
            return f"got {pool}, but the scenario has no nodes; remove it, or add nodes: {{{pool}: {{count: 3}}}}"
        if pool in self.nodes:
            return f"got {pool}, which is a single node; must be a whole group: {listed(self.pools, 'or')}"
        return unknown("nodes", pool, {*self.pools, *self.findings.unreadable_entries("nodes")})

    def _build_instance(self, name: str, form: ServiceForm, host: Node) -> Instance:
        most, cgroup, is_loop = (
            core_limit(form.cores),
            cgroup_for_cores(form.cores),
            isinstance(form.concurrency, EventLoop),
        )
        cores = min(1.0, host.cores) if is_loop else host.cores
        if most is not None:
            place = ("cores", "limit") if isinstance(form.cores, Cgroup) else ("cores",)
            text = f"{host.name} has only {host.cores:g}; remove it, or give the nodes more cores"
            self.findings.record_setting_effect(form, place, most <= host.cores, text)
            cores = min(most, host.cores)
        at_once = cores if cgroup is None else host.cores
        scheduler = None if form.scheduler is None or is_loop else form.scheduler.scheduler_for_cores(at_once, most)
        return Instance(name, host.name, cores, cgroup, scheduler)


def _separate_replicas(hosts: list[Node], shards: int) -> None:
    """Swap the nodes of replicas while that leaves fewer copies of a shard in one zone, or else on one rack or node.

    The first `shards` hosts are those of the primaries, and `hosts[n::shards]` are those of shard n.
    """

    def collisions(*positions: int) -> list[int]:
        pairs = [pair for position in positions for pair in combinations(hosts[position % shards :: shards], 2)]
        return [sum(getattr(a, level) == getattr(b, level) for a, b in pairs) for level in ("zone", "site", "name")]

    has_improved = shards > 1
    while has_improved:
        has_improved = False
        for first, second in combinations(range(shards, len(hosts)), 2):
            before = collisions(first, second)
            hosts[first], hosts[second] = hosts[second], hosts[first]
            if collisions(first, second) < before:
                has_improved = True
            else:
                hosts[first], hosts[second] = hosts[second], hosts[first]


def pool_nodes(name: str, pool: PoolForm, sites: Sites) -> tuple[Node, ...]:
    """Return the nodes of a group, named name-1, name-2 …"""
    own = pool.disk, pool.memory, pool.clock
    return tuple(
        Node(
            f"{name}-{i}",
            position.zone,
            pool.cores,
            pool.speed,
            position.site,
            position.rack,
            position.region,
            *own,
            pool.reserve,
            pool.bandwidth or position.bandwidth_bps,
        )
        for i, position in enumerate(sites.pool_positions(name, pool), 1)
    )


def _host_cores(form: ServiceForm) -> float:
    """Return the cores of a dedicated host: by default one per worker, so that workers never wait for each other."""
    if (most := core_limit(form.cores)) is not None:
        return float(math.ceil(most))
    usual = form.concurrency.workers if isinstance(form.concurrency, Threads) else 1
    return float(max(usual, math.ceil(form.cores.requested_cores) if isinstance(form.cores, Cgroup) else 1))
