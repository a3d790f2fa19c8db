"""Resolve a network that is a graph: assign vertices to nodes, and check that every caller can reach its callees."""

from collections.abc import Iterable, Iterator
from itertools import cycle, islice

import numpy as np

from sim.core.words import listed
from sim.model import Network, Node, Service, Source
from sim.model.forms import MistakeError, MistakesError, inside, unknown
from sim.model.steps.process import declared_calls_in
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.sites import NodePosition, Sites, node_zones
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.machines import PoolForm
from sim.scenario.sections.topologies import GraphForm, Topology
from sim.scenario.sections.traffic import FromForm

TOPOLOGY_PATH = ("network", "topology")


class GraphSites(Sites):
    """The sites of a topology graph.

    Nodes without `at` are assigned round robin to the graph's hosts, preferring those that no group names. A vertex may
    have several nodes.
    """

    def __init__(self, form: ScenarioForm, findings: Findings) -> None:
        super().__init__(form, findings)
        assert form.network.topology is not None
        self.topology = Topology()
        try:
            given, places = form.network.topology, form.network.locations
            self.topology = (
                given.topology(places, form.network.estimator) if isinstance(given, GraphForm) else given.topology()
            )
        except (MistakeError, MistakesError) as error:
            [name] = form.network.given["topology"]
            findings.add_error(form.network, error, "topology", name)
        named = {vertex for pool in form.nodes.values() for vertex in pool.at or ()}
        free = [host for host in self.topology.hosts if host not in named]
        self.hosts: Iterator[str] = cycle(free or self.topology.hosts or ("nowhere",))

    def pool_positions(self, name: str, pool: PoolForm) -> list[NodePosition]:
        if pool.racks is not None:
            text = "the topology defines the racks of its vertices; remove it"
            self.findings.record_setting_effect(self.form, ("nodes", name, "racks"), False, text)
        known = [vertex for vertex in pool.at or () if self._check_vertex(name, pool, vertex)]
        sites = islice(cycle(known) if known else self.hosts, pool.max_nodes)
        return [self._node_position(name, pool, zone, site) for zone, site in zip(node_zones(pool), sites, strict=True)]

    def host_position(self, zone: str) -> NodePosition:
        return self._node_position(None, None, zone, next(self.hosts))

    def _node_position(self, name: str | None, pool: PoolForm | None, zone: str, site: str) -> NodePosition:
        vertex = self.topology.vertices.get(site)
        if vertex is None:
            return NodePosition(zone, site)
        if pool is not None and vertex.zone not in (None, zone) and "zones" in pool.given:
            text = f"got zone {zone} for a node at {site}, which is in zone {vertex.zone} in the graph; remove zones"
            self.findings.add(self.form, ("nodes", str(name), "zones"), text, ("network",))
        zone = vertex.zone or zone
        return NodePosition(zone, site, vertex.rack, self.region_of.get(zone), vertex.host_bandwidth_bps)

    def _check_vertex(self, pool: str, form: PoolForm, vertex: str) -> bool:
        if vertex in self.topology.vertices:
            return True
        assert form.at is not None
        location = ("nodes", pool, "at", form.at.index(vertex))
        if self.topology.vertices:
            self.findings.add(self.form, location, unknown("vertex", vertex, self.topology.vertices), TOPOLOGY_PATH)
        return False

    def client_site(self, where: FromForm) -> str:
        if where.vertex is None:
            with inside("zone"):
                host = next(iter(self.topology.hosts), "host-1")
                raise MistakeError(f"got a zone, but the network is a graph; write e.g. vertex: {host}")
        can_judge = bool(self.topology.vertices) and self.findings.can_judge(TOPOLOGY_PATH)
        if can_judge and where.vertex not in self.topology.vertices:
            with inside("vertex"):
                raise MistakeError(unknown("vertex", where.vertex, self.topology.vertices))
        return where.vertex

    def regions_of_clients(self, where: FromForm) -> tuple[tuple[str, float], ...]:
        with inside("region"):
            host = next(iter(self.topology.hosts), "host-1")
            raise MistakeError(f"got a region, but the network is a graph; write e.g. vertex: {host}")

    def network(self) -> Network:
        same_node, sites = self.form.network.same_node, self.topology.sites(self.form.network.locations)
        convergence_s = self.form.network.convergence or 0.0
        latency = same_node.latency if same_node else None
        return Network(self.topology.links, latency, True, convergence_s, sites, self.form.network.subnet)

    def check(self, nodes: Iterable[Node], services: Iterable[Service], sources: Iterable[Source]) -> None:
        for sender, receiver in self.topology.links:
            if not np.isfinite(self.topology.links[sender, receiver].latency.mean()):
                text = f"the latency from {sender} to {receiver} has an infinite mean, so no shortest path can be found"
                self.findings.add(self.form, TOPOLOGY_PATH, f"{text}; give it a distribution with a finite mean")
                break
        self._check_reachability(nodes, services, sources)
        self._check_locations()
        self._check_client_bandwidths()
        for attribute, text in self.topology.ignored.items():
            self.findings.record_setting_effect(self.form, (*TOPOLOGY_PATH, "graph"), False, text, part=attribute)
        for name, pool in self.form.nodes.items():
            for i in range(len(pool.at or ())):
                number = f"{pool.max_nodes} node{'s' if pool.count > 1 else ''}"
                text = f"{name} has only {number}; write count: {len(pool.at or ())}"
                self.findings.record_setting_effect(
                    self.form, ("nodes", name, "at", i), i < pool.max_nodes, f"{text}, or remove it"
                )

    def _check_client_bandwidths(self) -> None:
        """Note the clients at a vertex with a `host_bandwidth`. They run on no node, so it does not limit them."""
        for name, source in self.form.traffic.items():
            site = source.from_.vertex if source.from_ else None
            vertex = self.topology.vertices.get(site or "")
            if vertex and vertex.host_bandwidth_bps and source.bandwidth is None:
                text = f"the host_bandwidth of the vertex {site} limits only nodes, and not the clients of {name}"
                advice = f"write bandwidth in traffic.{name}"
                self.findings.record_setting_effect(
                    self.form, (*TOPOLOGY_PATH, "graph"), False, f"{text}; {advice}", part=f"clients.{name}"
                )

    def _check_locations(self) -> None:
        estimated = {end for pair, link in self.topology.links.items() if link.estimated_range_s for end in pair}
        for name in self.form.network.locations if self.topology.vertices else ():
            location = ("network", "locations", name)
            if name not in self.topology.vertices:
                self.findings.add(self.form, location, unknown("vertex", name, self.topology.vertices))
            text = "each of its links has a latency, or no location at the other end; remove it"
            self.findings.record_setting_effect(self.form, location, name in estimated, text)

    def _check_reachability(
        self, nodes: Iterable[Node], services: Iterable[Service], sources: Iterable[Source]
    ) -> None:
        """Check that there is a path in both directions between every caller and its callees."""
        import networkx as nx

        graph = nx.DiGraph(list(self.topology.links))
        if not graph or nx.is_strongly_connected(graph):
            return
        site_of = {node.name: node.site for node in nodes}
        sites = {
            service.name: {site_of[i.node]: i.name for i in service.instances if i.node in site_of}
            for service in services
        }
        reached: dict[str, set[str]] = {}
        apart = []
        for caller, caller_sites, callees in _callers_with_sites(services, sources, sites):
            for a, b in ((x, y) for callee in callees for x in caller_sites for y in sites[callee]):
                for sender, receiver in ((a, b), (b, a)):
                    if sender in graph and sender not in reached:
                        reached[sender] = {sender, *nx.descendants(graph, sender)}
                    if sender != receiver and receiver not in reached.get(sender, {receiver}):
                        apart.append(f"{sender} to {receiver}, but {caller} calls {listed(callees)}")
        missing = list(dict.fromkeys(apart))
        if missing:
            more = f" ({len(missing) - 1} more paths are missing)" if len(missing) > 1 else ""
            text = f"the graph has no path from {missing[0]}{more}; add a link, or put them elsewhere with at:"
            self.findings.add(self.form, TOPOLOGY_PATH, text, ("nodes",), ("services",), ("traffic",))


def _callers_with_sites(
    services: Iterable[Service], sources: Iterable[Source], sites: dict[str, dict[str, str]]
) -> Iterator[tuple[str, Iterable[str], list[str]]]:
    """Yield each caller's name, its sites, and the services that it calls."""
    for source in sources:
        if source.zone is not None:
            yield source.name, [source.zone], sorted({target.service for target in source.targets})
    for service in services:
        calls = declared_calls_in(service.steps)
        callees = {callee for call in calls for callee, _ in (call.callee, *call.policy.mirrored_to)}
        yield service.name, sites[service.name], sorted(callees)
