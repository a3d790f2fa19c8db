"""Give the parts that a file does not place a position that a real system could have.

A store that several regions call runs in the first of them. Any other part stays outside all zones, so that no outage
reaches it, but it is as near to everything as the parts that it exchanges messages with.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise

from sim.model import Node, Service, Source
from sim.scenario.infrastructure.network import ZoneSites
from sim.scenario.infrastructure.placement import Placement
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.machines import DEFAULT_ZONE
from sim.systems.base import System

_REGION_KEYS = ("per", "region", "primary", "leader_region", "_copy_region")
"""The settings by which a store can be in a region without having nodes there."""

type Peers = tuple[str, str]
"""Two services or stores that exchange messages."""


def unplaced_nodes(form: ScenarioForm, nodes: Iterable[Node]) -> set[str]:
    """Return the names of the nodes that are in the default zone only because the file names no other."""
    network = form.network
    linked = {zone for between in network.between for pair in between.pairs() for zone in pair}
    if DEFAULT_ZONE in linked or DEFAULT_ZONE in network.region_by_zone or network.has_place(DEFAULT_ZONE):
        return set()
    placed = {name for name, pool in form.nodes.items() if "zones" in pool.model_fields_set}
    placed |= {f"{name}-host" for name, service in form.services.items() if service.zone}
    return {node.name for node in nodes if node.zone == DEFAULT_ZONE and node.name.rpartition("-")[0] not in placed}


def place_in_first_region(
    form: ScenarioForm, placement: Placement, store: System, callers: Iterable[Service], sources: Iterable[Source]
) -> None:
    """Put an unplaced store that several regions call into the first of them. Its servers must not exist yet.

    Its groups of nodes move there too, unless services run on them.
    """
    if not form.network.regions or form.network.topology or any(getattr(store, key, None) for key in _REGION_KEYS):
        return
    regions = _calling_regions(form, placement, store.name, callers, sources)
    pools = [pool for pool in getattr(store, "nodes", None) or () if pool in placement.pools]
    nodes = [node for pool in pools for node in placement.pools[pool]]
    is_shared = any(pool in (service.nodes or ()) for service in form.services.values() for pool in pools)
    if len(regions) > 1 and not is_shared and len(_movable_nodes(form, nodes)) == len(nodes):
        placement.assumed_regions[store.name] = regions[0]
        for pool in pools:
            placement.move_pool(pool, regions[0])


def _movable_nodes(form: ScenarioForm, nodes: Collection[Node]) -> set[str]:
    return unplaced_nodes(form, nodes) - {node.name for node in nodes if node.rack}


def _calling_regions(
    form: ScenarioForm, placement: Placement, store: str, callers: Iterable[Service], sources: Iterable[Source]
) -> list[str]:
    """Return the regions from which `callers` and traffic use a store, in the order of `network.regions`."""
    regions = {placement.nodes[instance.node].region for caller in callers for instance in caller.all_instances}
    for source in sources:
        if any(target.service == store for target in source.targets):
            regions |= {placement.sites.region_of.get(source.zone or ""), *dict(source.regions)}
    return [region for region in form.network.regions if region in regions]


def move_near_peers(
    form: ScenarioForm,
    placement: Placement,
    sources: Sequence[Source],
    calls: Iterable[Peers],
    lookups: Iterable[Peers],
) -> None:
    """Give each unplaced part the distances of the zone or region that all its peers share.

    Unplaced parts that exchange messages or share nodes move together. `lookups` has each registry with its clients. A
    registry follows its clients, but does not draw them towards each other.
    """
    sites = placement.sites
    movable = _movable_nodes(form, placement.nodes.values())
    if not isinstance(sites, ZoneSites) or not movable or len(movable) == len(placement.nodes):
        return
    hosts = {
        part: {instance.node for instance in instances}
        for part, instances in placement.instances.items()
        if part not in placement.agents
    }
    calls = [pair for pair in calls if hosts.keys() >= set(pair)]
    peers = defaultdict[str, set[str]](set)
    for caller, callee in calls:
        peers[caller].add(callee)
        peers[callee].add(caller)
    registries = set[str]()
    for registry, client in lookups:
        if registry in hosts and client in hosts:
            registries.add(registry)
            peers[registry].add(client)
    together = [*hosts.values(), *({node.name for node in pool} for pool in placement.pools.values())]
    together += [hosts[caller] | hosts[callee] for caller, callee in calls]
    groups = [
        (nodes, {part for part, own in hosts.items() if not nodes.isdisjoint(own)})
        for nodes in _connected_groups(group & movable for group in together)
    ]
    for nodes, parts in sorted(groups, key=lambda group: not registries.isdisjoint(group[1])):
        others = {node for part in parts for peer in (part, *peers[part]) for node in hosts[peer]} - nodes
        users = [source for source in sources if any(target.service in parts for target in source.targets)]
        if area := _shared_area(sites, [placement.nodes[name] for name in others], users):
            site = sites.site_near(area)
            placement.replace_nodes(replace(placement.nodes[name], site=site, near=area) for name in nodes)
    if all(node.site != DEFAULT_ZONE for node in placement.nodes.values()):
        sites.vacate_default_zone()


def _shared_area(sites: ZoneSites, peers: Sequence[Node], users: Sequence[Source]) -> str | None:
    """Return the zone that all peers are in. Failing that, return their region if users call from another one.

    Users count as peers only where they are beside nodes. The edge is with the users.
    """
    areas = {node.near or node.zone for node in peers if not node.is_edge}
    areas |= {source.zone for source in users if source.zone and source.zone in sites.sites_with_nodes}
    if len(areas) == 1:
        return min(areas - {DEFAULT_ZONE}, default=None)
    regions = {area if area in sites.form.network.regions else sites.region_of.get(area) for area in areas}
    outer_regions = {region for source in users for region, _ in source.regions}
    outer_regions |= {node.region for node in peers if node.is_edge and node.region}
    return regions.pop() if len(regions) == 1 and outer_regions - regions else None


def _connected_groups(groups: Iterable[Collection[str]]) -> Iterator[set[str]]:
    """Yield the unions of the groups that overlap, directly or through others."""
    neighbours: dict[str, set[str]] = {}
    for group in groups:
        for name in sorted(group):
            neighbours.setdefault(name, set())
        for first, second in pairwise(group):
            neighbours[first].add(second)
            neighbours[second].add(first)
    while neighbours:
        pending, connected = [next(iter(neighbours))], set[str]()
        while pending:
            connected.add(name := pending.pop())
            pending += neighbours.pop(name, ())
        yield connected
