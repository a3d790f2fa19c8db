"""Resolve a network of zones and racks into sites and the links between them."""

__lazy_modules__ = ["sim.scenario.infrastructure.distances"]

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from itertools import product
from typing import NamedTuple

from sim.core.names import unique_name
from sim.model import Link, Network, Node, Service, Source, clients_site
from sim.model.forms.base import MistakeError, inside, unknown
from sim.model.network.sites import Site
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.distances import geographic_links
from sim.scenario.infrastructure.link_classes import (
    INSTANT,
    check_queue_keys,
    class_links,
    has_latency,
    overridden,
    with_distance_of,
)
from sim.scenario.infrastructure.regions import edge_zone, managed_zone
from sim.scenario.infrastructure.sites import NodePosition, Sites, node_zones
from sim.scenario.infrastructure.trunks import Pair, on_trunk, with_named_trunks
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.links import BetweenForm
from sim.scenario.sections.machines import DEFAULT_ZONE, PoolForm
from sim.scenario.sections.traffic import FromForm

ZONES_COME_FROM = {"nodes": {"zones"}, "services": {"zone"}, "traffic": {"from"}, "network": {"between"}}
"""For each section, the keys of its entries that name zones."""
_REGIONS_COME_FROM = {"services": {"region", "instances"}, "stores": {"region", "per", "leader_region", "replicas"}}
"""Likewise, the keys that can put a part into the zones of a region."""
MAX_SITES = 500
"""Maximum number of network locations, that is, racks plus zones with nodes or clients outside any rack. Every pair of
locations has a link."""


class _LinkEntry(NamedTuple):
    """One direction of an entry of `between`: the zones or regions that it names, and the pairs of their sites."""

    form: BetweenForm
    ends: Pair
    pairs: list[Pair]


def _links_like_named_ones(
    defaults: dict[Pair, Link], entries: Iterable[_LinkEntry], area_of: dict[str, str]
) -> dict[Pair, Link]:
    """Return the links between two areas whose distance only entries for some of their sites give.

    Their other sites, such as those of a region's users and providers, are as far apart as the nearest named ones.
    """
    named = {pair: entry.form for entry in entries if has_latency(entry.form) for pair in entry.pairs}
    nearest: dict[Pair, Link] = {}
    for (sender, receiver), between in named.items():
        if sender in area_of and receiver in area_of and area_of[sender] != area_of[receiver]:
            areas = area_of[sender], area_of[receiver]
            link = overridden(defaults.get((sender, receiver), INSTANT), between)
            nearest[areas] = min(nearest.get(areas, link), link, key=lambda one: one.latency.mean())
    links = {}
    sites = sorted(area_of) if nearest else []
    for pair in product(sites, sites):
        model, default = nearest.get((area_of[pair[0]], area_of[pair[1]])), defaults.get(pair, INSTANT)
        if model is not None and pair not in named and model.latency.mean() > default.latency.mean():
            links[pair] = with_distance_of(model, default)
    return links


class ZoneSites(Sites):
    """The sites of a network of zones, including the zones that have only clients.

    A node's site is its rack, or its zone if it has no rack. A client's site is its zone.
    """

    def __init__(self, form: ScenarioForm, findings: Findings) -> None:
        super().__init__(form, findings)
        self.zone_of: dict[str, str] = {}
        """The zone of each site that has nodes."""
        self._near_sites: dict[str, str] = {}
        """For each zone or region, the site of the unplaced nodes that have its distances."""
        self.clients_in = {source.from_.zone for source in form.traffic.values() if source.from_ and source.from_.zone}
        naming_keys = [*ZONES_COME_FROM.items(), *(_REGIONS_COME_FROM.items() if form.network.regions else ())]
        self.can_judge = not any(
            gone[0] == section and (len(gone) < 3 or not keys.isdisjoint(gone))
            for gone in findings.removed
            for section, keys in naming_keys
        )
        """Whether all zone names could be read."""
        self.region_of |= {clients_site(region): region for region in self.clients_in_regions}
        self._region_names = form.network.regions.keys() - form.network.region_by_zone.keys()
        """The regions that share their name with no zone."""

    def pool_positions(self, name: str, pool: PoolForm) -> list[NodePosition]:
        if pool.at is not None:
            text = "the network has no topology; add network: {topology: …}, or remove it"
            self.findings.record_setting_effect(self.form, ("nodes", name, "at"), False, text)
        turns = ((i // len(pool.zones), zone) for i, zone in enumerate(node_zones(pool)))
        racks = [f"{zone}-rack-{turn % pool.racks + 1}" if pool.racks else None for turn, zone in turns]
        return [self._node_position(zone, rack) for zone, rack in zip(node_zones(pool), racks, strict=True)]

    def host_position(self, zone: str) -> NodePosition:
        return self._node_position(zone, None)

    def _node_position(self, zone: str, rack: str | None) -> NodePosition:
        site = rack or zone
        if self.zone_of.setdefault(site, zone) != zone:
            text = f"there is a zone {site} and a rack {site}; must be different names; rename the zone"
            self.findings.add(self.form, ("nodes",), text)
        return NodePosition(zone, site, rack, self.region_of.get(zone))

    def site_near(self, area: str) -> str:
        """Return the site of the nodes that are in no zone, but have the links of a zone or region."""
        if area not in self._near_sites:
            site = self._near_sites[area] = unique_name(f"near-{area}", {*self.zone_of, *self.all_sites})
            if area in self.sites_with_nodes:
                self.zone_of[site] = area
            else:
                self.zone_of[site], self.region_of[site] = site, area
        return self._near_sites[area]

    def vacate_default_zone(self) -> None:
        """Remove the site of the default zone, after all its nodes have moved."""
        self.zone_of.pop(DEFAULT_ZONE, None)

    @property
    def sites_with_nodes(self) -> set[str]:
        return set(self.zone_of.values())

    @property
    def all_sites(self) -> list[str]:
        return sorted(self.sites_with_nodes | (self.clients_in - self._region_names))

    def client_site(self, where: FromForm) -> str:
        """Return the network location of a traffic source's clients. Raises: MistakesError if they are placed at a
        graph vertex, or if their zone is the name of a region."""
        if where.zone is None:
            with inside("vertex"):
                raise MistakeError(
                    "got a vertex, but the network has no topology; write zone: a, or add network: {topology: …}"
                )
        if where.zone in self._region_names and where.zone not in self.sites_with_nodes:
            with inside("zone"):
                raise MistakeError(f"got {where.zone}, which is a region; write from: {{region: {where.zone}}}")
        return where.zone

    def network(self) -> Network:
        site_zones = self.zone_of | {zone: zone for zone in self.clients_in & set(self.all_sites)}
        site_zones |= {site: site for site in map(clients_site, self.clients_in_regions)}
        if len(site_zones) > MAX_SITES:
            text = f"makes {len(site_zones):,} racks and zones; must be at most {MAX_SITES:,}"
            self.findings.add(self.form, ("nodes",), text)
            return Network()
        network, links, entries = self.form.network, self._default_links(site_zones), self._link_entries(site_zones)
        if network.locations or network.matrix:
            areas = {site: (zone, *filter(None, [self.region_of.get(zone)])) for site, zone in site_zones.items()}
            with_latency = {pair for entry in entries if entry.form.latency is not None for pair in entry.pairs}
            links |= geographic_links(network, areas, links, with_latency, self.findings)
        else:
            for area_of in self._areas_without_a_latency(site_zones):
                links |= _links_like_named_ones(links, entries, area_of)
        links = self._with_entries(links, entries)
        with_queue = {pair for entry in entries if entry.form.has_own_queue for pair in entry.pairs}
        links = with_named_trunks(self._with_shared_bandwidths(links, site_zones, with_queue))
        same_node = network.same_node.latency if network.same_node else None
        return Network(links, same_node, sites=self._located_sites(site_zones), subnet=network.subnet)

    def _with_shared_bandwidths(
        self, links: dict[tuple[str, str], Link], site_zones: dict[str, str], explicit: Collection[tuple[str, str]]
    ) -> dict[tuple[str, str], Link]:
        """Let all racks share the link of their zones. Only `same_rack` gives each rack a link of its own."""

        def shared(sites: tuple[str, str], link: Link) -> Link:
            zones = site_zones[sites[0]], site_zones[sites[1]]
            is_within_rack = self.form.network.same_rack is not None and sites[0] == sites[1] and sites not in explicit
            is_within_rack &= sites[0] not in self._near_sites.values()
            is_shared = link.bandwidth_bps is not None and zones != sites and not is_within_rack
            return replace(link, shared_as=zones) if is_shared else link

        return {sites: shared(sites, link) for sites, link in links.items()}

    def _located_sites(self, site_zones: dict[str, str]) -> dict[str, Site]:
        """Return the sites whose zone, or else whose region, has a location."""
        locations, sites = self.form.network.locations, {}
        for site, zone in site_zones.items():
            if place := locations.get(zone) or locations.get(self.region_of.get(zone, "")):
                sites[site] = Site(host=site in self.zone_of, latitude=place.latitude, longitude=place.longitude)
        return sites

    def _default_links(self, site_zones: dict[str, str]) -> dict[tuple[str, str], Link]:
        """Return the links that `same_rack`, `same_zone` and the like define. `site_zones` has the zone of each
        site."""
        network = self.form.network
        has_racks = any(site != zone and site not in self._near_sites.values() for site, zone in site_zones.items())
        classes = class_links(network, self.findings, has_racks=has_racks)
        has_trunks = network.across_regions is not None and network.across_regions.bandwidth is not None
        links: dict[tuple[str, str], Link] = {}
        sites = sorted(site_zones) if classes else []
        for sender, receiver in product(sites, sites):
            kind = next((kind for kind in self._link_kinds(sender, receiver, site_zones) if kind in classes), None)
            if kind == "across_regions" and has_trunks:
                regions = self.region_of[site_zones[sender]], self.region_of[site_zones[receiver]]
                links[sender, receiver] = on_trunk(classes[kind], regions)
            elif kind is not None:
                links[sender, receiver] = classes[kind]
        return links

    def _link_entries(self, site_zones: dict[str, str]) -> list[_LinkEntry]:
        """Return the entries of `between`, the most general first: one for two zones overrides one for a region."""
        sites: dict[str, list[str]] = {}
        for site in sorted(site_zones):
            sites.setdefault(site_zones[site], []).append(site)
        regions = {self.region_of[zone] for zone in sites if zone in self.region_of} - sites.keys()
        for region in regions:
            sites[region] = [site for site in sorted(site_zones) if self.region_of.get(site_zones[site]) == region]
        for name in (sites.keys() - regions) & self.form.network.regions.keys():  # a zone named like its region
            others = edge_zone(name), managed_zone(name), clients_site(name)
            sites[name] += [site for zone in others for site in sites.get(zone, ())]
        given: set[tuple[str, str]] = set()
        for between in self.form.network.between:
            self._check_between(between, given, regions)
            given |= set(between.pairs())
        entries = [
            _LinkEntry(between, ends, list(product(sites.get(ends[0], ()), sites.get(ends[1], ()))))
            for between in self.form.network.between
            for ends in between.pairs()
        ]
        return sorted(entries, key=lambda entry: -len(regions.intersection(entry.ends)))

    def _with_entries(self, defaults: dict[Pair, Link], entries: Iterable[_LinkEntry]) -> dict[Pair, Link]:
        """Return the links after each entry of `between` has overridden the keys that it gives."""
        links = dict(defaults)
        for between, ends, pairs in entries:
            names_region = ends[0] != ends[1] and not self.form.network.regions.keys().isdisjoint(ends)
            for pair in pairs:
                link = overridden(links.get(pair, INSTANT), between)
                links[pair] = on_trunk(link, ends) if names_region and between.has_own_queue else link
            check_queue_keys(between, [links[pair] for pair in pairs], self.findings)
        return links

    def _areas_without_a_latency(self, site_zones: dict[str, str]) -> Iterator[dict[str, str]]:
        """Yield each division of the sites into areas between which no class of links is given a latency: the regions,
        and each zone that has only clients as opposed to all other sites."""
        if not has_latency(self.form.network.across_regions):
            yield {site: self.region_of[zone] for site, zone in site_zones.items() if zone in self.region_of}
        if not has_latency(self.form.network.across_zones):
            outside = self.clients_in - self.sites_with_nodes - self.region_of.keys()
            yield {site: zone if zone in outside else "" for site, zone in site_zones.items()}

    def _link_kinds(self, sender: str, receiver: str, site_zones: dict[str, str]) -> tuple[str, ...]:
        """Return the `network` keys that may apply between two sites, the most specific first."""
        a, b = site_zones[sender], site_zones[receiver]
        if a == b:
            is_one_rack = sender == receiver and sender != a and sender not in self._near_sites.values()
            return ("same_rack", "same_zone") if is_one_rack else ("same_zone",)
        regions = {self.region_of[zone] for zone in (a, b) if zone in self.region_of}
        return ("across_regions", "across_zones") if len(regions) > 1 else ("across_zones",)

    def _check_between(self, between: BetweenForm, given: set[tuple[str, str]], regions: Collection[str]) -> None:
        for zone in dict.fromkeys(zone for pair in between.pairs() for zone in pair):
            if zone not in self.all_sites and zone not in regions and self.can_judge:
                self.findings.add(between, between.location_of(zone), unknown("zone", zone, self.all_sites))
        twice = [pair for pair in between.pairs() if pair in given]
        if twice:
            text = f"the link from {twice[0][0]} to {twice[0][1]} was given before; remove one of the two"
            self.findings.add(between, (), text)

    def check(self, nodes: Iterable[Node], services: Iterable[Service], sources: Iterable[Source]) -> None:
        hosts = {instance.node for service in services for instance in service.all_instances}
        pools = {zone for pool in self.form.nodes.values() for zone in pool.zones}
        self._check_regions(pools | {node.zone for node in nodes if node.name in hosts})
        self._check_racks()

    def _check_regions(self, used: set[str]) -> None:
        """Validate the regions. `used` are the zones of the file's nodes and services; the default zone needs
        no region."""
        regions = self.form.network.regions
        declared = {zone for pool in self.form.nodes.values() for zone in pool.zones}
        for region, zones in regions.items() if self.can_judge and not self.places_by_region else ():
            has_only_users = region in self.clients_in_regions and declared.union(self.all_sites).isdisjoint(zones)
            for i, zone in enumerate(() if has_only_users else zones):
                if zone not in declared.union(self.all_sites):
                    self.findings.add(
                        self.form, ("network", "regions", region, i), unknown("zone", zone, self.all_sites)
                    )
        if regions:
            text = "no cross-region link or fault uses the regions; add across_regions: {latency: 40ms}, or"
            useful = self.form.network.across_regions is not None or bool(self.form.failures or self.clients_in_regions)
            useful |= any(regions.keys() & pair for between in self.form.network.between for pair in between.pairs())
            useful |= self.places_by_region or any(map(self.form.network.has_place, regions))
            self.findings.record_setting_effect(self.form, ("network", "regions"), useful, f"{text} remove them")
        for zone in sorted(used - set(self.region_of) - {DEFAULT_ZONE}) if regions else ():
            text = f"zone {zone} is in no region; add it to one of {', '.join(regions)}, or to a region of its own"
            self.findings.add(self.form, ("network", "regions"), text, ("nodes",), ("services",))

    def _check_racks(self) -> None:
        racked = False
        for name, pool in self.form.nodes.items():
            racked |= pool.racks is not None
            most = -(-pool.max_nodes // len(pool.zones))
            if pool.racks is not None:
                text = f"no zone has more than {most} of these nodes; write racks: {most}"
                self.findings.record_setting_effect(self.form, ("nodes", name, "racks"), pool.racks <= most, text)
        if self.form.network.same_rack is not None:
            text = "no node is in a rack; write racks: 2 in a group of nodes, or remove it"
            self.findings.record_setting_effect(self.form, ("network", "same_rack"), racked, text)
