"""Zones and regions in a row, with a lane below them for each link.

No two labels overlap: links that span the same columns get different lanes, and a label lies between two columns.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from sim.model import clients_site
from sim.scenario.sections.machines import DEFAULT_ZONE
from sim.ui.report.picture.links import LABEL_WIDTH, Direction, directions_of, link_part, meter_of
from sim.ui.report.picture.machines import Inventory, client_sites, grouped, site_of, stack
from sim.ui.report.picture.parts import (
    GAP,
    PADDING,
    Box,
    MachinePicture,
    Part,
    Plain,
    Subject,
    fit_on_screen,
    picture_of,
    shortened,
)

COLUMN_GAP, PORT_GAP = 40.0, 11.0
MOST_LANE_LINKS = 10
"""Further links are drawn as one. Those with a fault or a low bandwidth come first."""
MOST_CARD_COLUMNS, FLATTEST = 6, 3.0
"""No arrangement has more cards side by side in a zone, or follows one with a higher ratio of width to height."""
LARGE_ENOUGH = 1.6
"""Among the arrangements that fit at this zoom, the narrowest is taken."""


class Column(NamedTuple):
    """A region with its zones, or a zone on its own. `title` is the name that its links give it."""

    part: Part
    sites: frozenset[str | None]
    title: str


def zone_picture(model: Plain) -> MachinePicture:
    """Return the arrangement that fits a usual screen best, with the others as its alternatives."""
    by_height = grouped(_arrangements(Inventory(model), directions_of(model)), lambda picture: picture.height)
    pictures = [narrowest for narrowest, *_ in by_height]
    best = max(pictures, key=lambda picture: min(fit_on_screen(picture.width, picture.height), LARGE_ENOUGH))
    return replace(best, alternatives=tuple(picture for picture in pictures if picture is not best))


def _arrangements(inventory: Inventory, directions: Sequence[Direction]) -> Iterator[MachinePicture]:
    """Yield ever wider pictures of the same parts. In each, the highest columns have one more card side by side."""
    widenings: Counter[str] = Counter()
    while max(widenings.values(), default=0) < MOST_CARD_COLUMNS:
        columns = list(_columns(inventory, directions, widenings))
        heights = {column.title: _box(column.part).height for column in columns}
        yield (picture := _side_by_side(columns, inventory, directions))
        if not columns or picture.width > FLATTEST * picture.height:
            return
        widenings.update(title for title, height in heights.items() if height == max(heights.values()))


def _side_by_side(columns: Sequence[Column], inventory: Inventory, directions: Sequence[Direction]) -> MachinePicture:
    left = 0.0
    height = max((_box(column.part).height for column in columns), default=0.0)
    for part in (column.part for column in columns):
        part.move(left, 0.0)
        part.box = _box(part)._replace(height=height)
        left += _box(part).width + COLUMN_GAP
    unplaced = inventory.unplaced_clients(0.0, 0.0)
    return picture_of([*_lanes(columns, directions, height), *(column.part for column in columns), *unplaced])


def _box(part: Part) -> Box:
    assert part.box is not None
    return part.box


def _columns(inventory: Inventory, directions: Sequence[Direction], widenings: Counter[str]) -> Iterator[Column]:
    places = list(_places(inventory.model))
    has_regions = len({place.region for place in places if place.region}) > 1
    for group in grouped(places, lambda place: (has_regions and place.region) or (place.name,)):
        region = group[0].region if has_regions else ""
        title = region or group[0].name
        zones = [_zone(place, inventory, directions, 1 + widenings[title], is_only=len(places) <= 1) for place in group]
        sites = frozenset(site for place in group for site in place.sites)
        yield Column(_region(group, zones, directions) if region else zones[0], sites, title)


class Place(NamedTuple):
    """A zone, whose sites are its racks, or the site of a region's users."""

    name: str
    region: str
    sites: tuple[str, ...]


def _places(model: Plain) -> Iterator[Place]:
    known = {site_of(node) for node in model["nodes"]} | {node["zone"] for node in model["nodes"]}
    regions = [region for source in model["sources"] for region, _ in source.get("regions", ())]
    for site in dict.fromkeys(site for site, _ in client_sites(model) if site and site not in known):
        own = [region for region in regions if site.startswith(clients_site(region))]
        yield Place(site, max(own, key=len, default=""), (site,))
    for nodes in sorted(grouped(model["nodes"], lambda node: node["zone"]), key=_zone_order):
        sites = dict.fromkeys([nodes[0]["zone"], *map(site_of, nodes)])
        yield Place(nodes[0]["zone"], nodes[0].get("region") or "", tuple(sites))


def _zone_order(nodes: Sequence[Plain]) -> tuple[bool, str]:
    return nodes[0]["zone"] == DEFAULT_ZONE, nodes[0]["zone"]


def _zone(place: Place, inventory: Inventory, directions: Sequence[Direction], across: int, is_only: bool) -> Part:
    title = place.name if place.name.startswith(clients_site("")) else f"zone {place.name}"
    if place.name == DEFAULT_ZONE:
        title = "machines" if is_only else "no zone"
    elif place.region and title.startswith(clients_site(place.region)):
        title = f"users in {place.region}"
    cards = inventory.cards(place.sites)
    within = [one for one in directions if one.sender in place.sites and one.receiver in place.sites]
    if within := [one for one in within if one.resources or one.is_target]:
        cards.append(_inner_link(f"links within {title}", "inner links,", within, inventory.card_width))
    zone = Part("zone", title, title, subjects=(Subject("zone", place.name),), children=cards, zones=(place.name,))
    stack(zone, across, inventory.card_width)
    zone.title = shortened(title, _box(zone).width - 80.0)
    return zone


def _region(places: Sequence[Place], zones: Sequence[Part], directions: Sequence[Direction]) -> Part:
    """Return a region with its zones one below the other. The links between them are drawn as one."""
    name, width = f"region {places[0].region}", max(_box(zone).width for zone in zones)
    place_of = {site: place.name for place in places for site in place.sites}
    inner = [one for one in directions if one.sender in place_of and one.receiver in place_of]
    children = list(zones)
    for zone in zones:
        zone.box = _box(zone)._replace(width=width)
    if between := [one for one in inner if place_of[one.sender] != place_of[one.receiver]]:
        children.append(_inner_link(f"links within {name}", "inner links,", between, width))
    subjects = (Subject("region", places[0].region),)
    region = Part("region", name, shortened(name, width - 80.0), subjects=subjects, children=children)
    stack(region, 1, width)
    return region


def _inner_link(name: str, title: str, directions: Sequence[Direction], width: float) -> Part:
    link = link_part(name, title, directions, [meter_of(directions, "", "Utilization, busiest link")])
    link.box = Box(0.0, 0.0, width, link.content_top)
    return link


def _lanes(columns: Sequence[Column], directions: Sequence[Direction], top: float) -> Iterator[Part]:
    """Yield the links between the columns, the shortest in the highest lane. A machine without a zone is near all
    others, and shares the links of its peers' zone. Neither is worth a lane."""
    unzoned = {site for column in columns if DEFAULT_ZONE in column.sites for site in column.sites}
    of_zones = {gauge for one in directions if unzoned.isdisjoint(one[:2]) for gauge in one.resources}
    column_of = {site: number for number, column in enumerate(columns) for site in column.sites}
    by_ends: dict[tuple[int, int], list[Direction]] = {}
    for one in (one for one in directions if one.sender in column_of and one.receiver in column_of):
        left, right = sorted((column_of[one.sender], column_of[one.receiver]))
        if left != right and (set(one.resources) - of_zones or one.is_target or unzoned.isdisjoint(one[:2])):
            by_ends.setdefault((left, right), []).append(one)
    ranked = sorted(by_ends, key=lambda ends: _interest(by_ends[ends]))
    shown = sorted(ranked[:MOST_LANE_LINKS], key=lambda ends: (ends[1] - ends[0], ends))
    links = {ends: _lane_link(columns[ends[0]], columns[ends[1]], by_ends[ends]) for ends in shown}
    lanes: list[list[tuple[int, int]]] = []
    for left, right in shown:
        free = (lane for lane in lanes if all(right <= start or end <= left for start, end in lane))
        if (lane := next(free, None)) is None:
            lanes.append(lane := [])
        lane.append((left, right))
    bottom = top + PADDING
    for lane in lanes:
        height = max(links[ends].content_top for ends in lane)
        for ends in lane:
            _place_link(links[ends], [_port(columns, shown, *pair) for pair in (ends, ends[::-1])], top, bottom, height)
            middle = sum(_box(column.part).centre[0] for column in columns[ends[0] : ends[0] + 2]) / 2.0
            links[ends].box = _box(links[ends])._replace(x=middle - LABEL_WIDTH / 2.0)
        bottom += height + GAP
    yield from links.values()
    if others := [one for ends in ranked[MOST_LANE_LINKS:] for one in by_ends[ends]]:
        rest = _inner_link("other links", f"{len(ranked) - MOST_LANE_LINKS} more links,", others, 1.5 * LABEL_WIDTH)
        rest.move(0.0, bottom + GAP)
        yield rest


def _interest(directions: Sequence[Direction]) -> tuple[bool, float]:
    rates = (one.link.get("bandwidth_bps") or float("inf") for one in directions)
    return not any(one.is_target for one in directions), min(rates)


def _lane_link(left: Column, right: Column, directions: Sequence[Direction]) -> Part:
    meters = [
        meter_of([one for one in directions if one.sender in a.sites], arrow, f"Utilization, {a.title} → {b.title}")
        for arrow, a, b in (("→", left, right), ("←", right, left))
    ]
    link = link_part(f"link {left.title} ↔ {right.title}", "link,", directions, meters)
    link.zones = left.part.zones + right.part.zones if left.part.zones and right.part.zones else ()
    return link


def _port(columns: Sequence[Column], links: Sequence[tuple[int, int]], own: int, other: int) -> float:
    """Return where a link leaves a column. Shorter links leave on the side towards which they go."""
    others = [sum(ends) - own for ends in links if own in ends]
    others.sort(key=lambda end: (end > own, -end))
    return _box(columns[own].part).centre[0] + PORT_GAP * (others.index(other) - (len(others) - 1) / 2.0)


def _place_link(link: Part, ports: Sequence[float], top: float, lane_top: float, lane_height: float) -> None:
    y = lane_top + GAP + lane_height / 2.0
    link.path = (ports[0], top), (ports[0], y), (ports[1], y), (ports[1], top)
    link.box = Box(0.0, y - link.content_top / 2.0, LABEL_WIDTH, link.content_top)
