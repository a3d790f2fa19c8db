"""The content of the network plot: locations with their nodes and clients, and the links between them."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from sim.core.units import format_bit_rate
from sim.model import Link, Model, Node
from sim.model.network.links import latency_text
from sim.scenario.analysis import Explanation, words

NAMES_SHOWN = 4
"""Maximum number of nodes or traffic classes that are named at one location."""


@dataclass
class NetworkLocation:
    """A zone, or a vertex of a network graph. Only zones have a `region`."""

    name: str
    lines: list[str] = field(default_factory=list)
    region: str = ""


@dataclass(frozen=True)
class DrawnLink:
    """A link between two locations, or two equal links in both directions. `busy` is the higher utilization."""

    ends: tuple[str, str]
    look: str
    """The link's latency, bandwidth and loss as text."""
    one_way: bool = False
    busy: float = 0.0
    is_full: bool = False


def link_label(link: Link) -> str:
    """Return a link's label: `1 ms ± 0.1 ms, 10Gbps, 0.01 % lost`."""
    parts = [latency_text(link.latency.mean() + (link.jitter.mean() if link.jitter else 0.0), link.estimated_range_s)]
    if link.bandwidth_bps is not None:
        parts.append(format_bit_rate(link.bandwidth_bps, 3) + (", FIFO" if link.sharing == "first_come" else ""))
    return ", ".join([*parts, *([f"{words.format_percentage(link.loss)} lost"] if link.loss else [])])


def graph_locations(model: Model) -> dict[str, NetworkLocation]:
    """Return the vertices of a network graph, in its order."""
    places = {site: NetworkLocation(site) for pair in model.network.links for site in pair}
    _add_occupants(places, ((node.site, node.name) for node in model.nodes), _client_sites(model))
    return places


def zone_locations(model: Model) -> dict[str, NetworkLocation]:
    """Return the zones of nodes and clients, with a line for each rack and for the links inside the zone."""
    zone_of = {node.site: _drawn_zone(node) for node in model.nodes}
    regions = {_drawn_zone(node): node.region or "" for node in model.nodes}
    regions |= {site: region for source in model.sources for site, region in source.regions_by_site.items()}
    clients = [(zone_of.get(site, site), name) for site, name in _client_sites(model)]
    names = dict.fromkeys([*sorted(regions), *(zone for zone, _ in clients)])
    places = {name: NetworkLocation(name, region=regions.get(name, "")) for name in names}
    for zone, place in places.items():
        racks = sorted({node.rack for node in model.nodes if node.zone == zone and node.rack})
        for rack in racks:
            held = [node.name for node in model.nodes if node.rack == rack]
            place.lines.append(f"{rack.removeprefix(zone + '-')}: {_truncated_names(held)}")
        place.lines += _internal_links(model, zone, zone_of)
    _add_occupants(places, ((_drawn_zone(node), node.name) for node in model.nodes if not node.rack), clients)
    return places


def _drawn_zone(node: Node) -> str:
    """Return a node's zone. Unplaced nodes that are near a zone have links of their own, and so are drawn apart."""
    return node.site if node.near else node.zone


def drawn_links(model: Model, found: Explanation) -> list[DrawnLink]:
    """Return the links to draw: one for both directions if they are equal, and one for all racks of two zones."""
    zone_of = {} if model.network.routed else {node.site: _drawn_zone(node) for node in model.nodes}
    stations = {station.name: station for station in found.stations if station.kind == "link"}
    looks: dict[tuple[str, str], DrawnLink] = {}
    for (sender, receiver), link in model.network.links.items():
        ends = zone_of.get(sender, sender), zone_of.get(receiver, receiver)
        if ends[0] == ends[1]:
            continue
        # The last gauge is that of all traffic which shares the link's bandwidth.
        station = stations.get(link.gauge_names((sender, receiver))[-1])
        busy, full = (station.utilization, station.limits) if station else (0.0, False)
        known = looks.get(ends)
        if known is not None:
            busy, full = max(busy, known.busy), full or known.is_full
        looks[ends] = DrawnLink(ends, link_label(link), True, busy, full)
    return list(_merge_directions(looks))


def _merge_directions(looks: dict[tuple[str, str], DrawnLink]) -> Iterator[DrawnLink]:
    for (a, b), wire in looks.items():
        back = looks.get((b, a))
        if back is None or back.look != wire.look:
            yield wire
        elif a < b:
            yield DrawnLink((a, b), wire.look, False, max(wire.busy, back.busy), wire.is_full or back.is_full)


def _client_sites(model: Model) -> list[tuple[str, str]]:
    no_vertex = model.network.outside_site if model.network.routed else None
    return [(site, source.name) for source in model.sources for site in source.sites if site != no_vertex]


def _add_occupants(
    places: dict[str, NetworkLocation], nodes: Iterable[tuple[str, str]], clients: Iterable[tuple[str, str]]
) -> None:
    """Add to each location the names of its nodes, then those of its traffic classes in parentheses."""
    here: dict[str, list[str]] = {}
    for place, name in nodes:
        here.setdefault(place, []).append(name)
    for place, names in here.items():
        places[place].lines.insert(0, _truncated_names(names))
    for place, name in clients:
        places.setdefault(place, NetworkLocation(place)).lines.append(f"({name})")


def _internal_links(model: Model, zone: str, zone_of: dict[str, str]) -> Iterator[str]:
    sites, links = [site for site in zone_of if zone_of[site] == zone], model.network.links
    for label, pairs in (
        ("in a rack", [(site, site) for site in sites if site != zone]),
        ("within", [(a, b) for a in sites for b in sites if a != b or a == zone]),
    ):
        looks = dict.fromkeys(link_label(links[pair]) for pair in pairs if pair in links)
        yield from (f"{label} {look}" for look in looks)


def _truncated_names(names: list[str]) -> str:
    more = len(names) - NAMES_SHOWN
    return ", ".join([*names[: NAMES_SHOWN - 1], f"{more + 1} more"] if more > 0 else names)
