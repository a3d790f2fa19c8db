"""The network plot: zones and regions, or the vertices of a graph, and the links between them.

Nothing is simulated: link utilization at the declared load comes from `sim.scenario.analysis.explain`.
"""

import math
from collections.abc import Mapping, Sequence
from textwrap import wrap
from typing import Any

import networkx as nx
from matplotlib.lines import Line2D
from matplotlib.patches import FancyArrowPatch, FancyBboxPatch

from sim.core.errors import DsimError
from sim.experiment.selection.network_graph import declared_network
from sim.model import Model, clients_site
from sim.scenario.analysis import Explanation, explain, words
from sim.scenario.description import describe_model
from sim.ui.report import style
from sim.ui.report.drawing.sheet import BOXES, LARGE, LINES, NORMAL, SMALL, DrawingCanvas
from sim.ui.report.networks.arrangement import Positions, graph_layout, zone_layout
from sim.ui.report.networks.content import DrawnLink, NetworkLocation, drawn_links, graph_locations, zone_locations
from sim.ui.report.networks.load_content import MAP_IN, MOST_VERTICES, apart_in
from sim.ui.report.networks.loads import draw_loads
from sim.ui.report.networks.map_layout import map_layout, spread

BOX_IN, LINE_IN, MARGIN_IN = 2.1, 0.17, 0.3
LEAST_WIDTH_IN, HEADER_IN = 6.5, 0.65
NAME_CHARS = 13
"""Characters per line of a vertex's name."""
MOST_LABELS, MAX_LINK_KINDS = 24, len(style.COLOURS) - 1
"""Maximum numbers of individually labelled links, and of link kinds with their own colour."""
MOST_NAMED = 90
"""Maximum number of vertices whose names are drawn."""
MOST_LINKS = 400
"""Maximum number of links that are drawn with their kinds. A larger network shows only its loads."""
LEAST_SHOWN = 0.005
"""A link's label omits its utilization if it is below this value."""
COLOURS = tuple(colour for colour in style.COLOURS if colour != style.VERMILLION)


@style.styled
def network(model: Model) -> style.Picture:
    """Plot a model's network. A link without an arrow goes both ways; thicker links have a higher utilization.

    The link that saturates first is vermillion. A graph with coordinates is drawn as a map, and a large one in groups.

    Raises: DsimError if the model has no network.
    """
    if not model.network.links:
        raise DsimError(f"{model.scenario}: has no network to draw; add network: {{across_zones: {{latency: 1ms}}}}")
    found = explain(model)
    drawn, graph = drawn_links(model, found), declared_network(describe_model(model))
    if len(drawn) > MOST_LINKS or len({end for wire in drawn for end in wire.ends}) > MOST_VERTICES:
        return _large_network(model, graph, found)
    on_map = map_layout(graph, MAP_IN) if model.network.routed else None
    if on_map and len(drawn) > MOST_LABELS and len({wire.look for wire in drawn}) > MAX_LINK_KINDS:
        return _large_network(model, graph, found)
    if model.network.routed:
        places = graph_locations(model)
        if on_map:
            positions = spread({name: on_map.positions[name] for name in places}, apart_in(len(places)))
        else:
            positions = graph_layout(nx.Graph([wire.ends for wire in drawn]))
        lowest = min(y for _, y in positions.values())
        below = max(len(place.lines) + 1 for name, place in places.items() if positions[name][1] == lowest)
        picture = _NetworkDrawing(positions, (1.0, 0.4), max(0.3 + 0.11 * below, 1.0), drawn, places)
        if on_map and on_map.projection:
            on_map.projection.draw_map(picture.sheet, *picture.corners)
        picture.draw_vertices(model)
    else:
        places = zone_locations(model)
        heights = {name: _height_in(place) for name, place in places.items()}
        positions = zone_layout({name: place.region for name, place in places.items()}, BOX_IN, heights)
        picture = _NetworkDrawing(positions, (BOX_IN + 0.4, max(heights.values()) + 0.6), 0.0, drawn, places)
        picture.draw_zones()
    picture.draw_links()
    picture.draw_title(model)
    return picture.sheet.figure


def _large_network(model: Model, graph: nx.DiGraph, found: Explanation) -> style.Picture:
    """Plot only the loads of a network whose links are too many to describe."""
    utilizations = {station.name: station.utilization for station in found.stations if station.kind == "link"}
    for a, b, link in graph.edges(data=True):
        if math.isfinite(link["bandwidth_bps"]):
            link["utilization"] = utilizations.get(" → ".join(link.get("shared_as", (a, b))), 0.0)
        if "trunk" in link:
            link["trunk_utilization"] = utilizations.get(" → ".join(link["trunk"]), 0.0)
    subtitle = f"{model.scenario}, variant {model.variant}; computed utilization at the declared load"
    return draw_loads(graph, model.title or model.scenario, subtitle)


class _NetworkDrawing:
    """A network plot being drawn. `room` is the size of each zone or vertex, and `below` is the space under the lowest
    one, both in inches."""

    def __init__(
        self,
        positions: Positions,
        room: tuple[float, float],
        below: float,
        drawn: Sequence[DrawnLink],
        places: Mapping[str, NetworkLocation],
    ) -> None:
        self.positions, self.drawn, self.places = positions, drawn, places
        self.boxes: dict[str, FancyBboxPatch] = {}
        xs, ys = zip(*positions.values(), strict=True)
        low = min(xs) - room[0] / 2.0 - MARGIN_IN, min(ys) - room[1] / 2.0 - MARGIN_IN - below
        high = max(xs) + room[0] / 2.0 + MARGIN_IN, max(ys) + room[1] / 2.0 + MARGIN_IN + HEADER_IN
        spare = max(LEAST_WIDTH_IN - (high[0] - low[0]), 0.0) / 2.0
        self.left, self.right = low[0] - spare, high[0] + spare
        self.bottom, self.top = low[1] - self._legend_height_in(), high[1]
        self.sheet = DrawingCanvas(self.left, self.bottom, self.right, self.top)
        self.corners = (self.left + 0.1, low[1] + 0.45), (self.right - 0.1, self.top - HEADER_IN)
        """The lower left and upper right corners of the area between the title and the legend."""

    @property
    def link_colours(self) -> dict[str, str]:
        """Return the colour of each kind of link; empty if there are too many kinds."""
        kinds = list(dict.fromkeys(wire.look for wire in self.drawn))
        return dict(zip(kinds, COLOURS, strict=False)) if len(kinds) <= MAX_LINK_KINDS else {}

    def draw_title(self, model: Model) -> None:
        title = model.title or model.scenario
        links = "thick lines are busy; " if any(w.busy for w in self.drawn) else ""
        below = f"{model.scenario}, variant {model.variant}; one-way latencies; {links}traffic in parentheses"
        self.sheet.draw_text(self.left + 0.3, self.top - 0.26, title, LARGE, weight="bold", color="black")
        self.sheet.draw_text(self.left + 0.3, self.top - 0.48, below)

    def draw_vertices(self, model: Model) -> None:
        many = len(self.positions) > MOST_NAMED
        inhabited = {node.site for node in model.nodes} | {site for source in model.sources for site in source.sites}
        hosts = [self.positions[v] for v in self.positions if v in inhabited]
        is_dense = len(hosts) > 12 and len({round(y, 3) for _, y in hosts}) == 1
        for name, (x, y) in self.positions.items():
            used = name in inhabited
            marker, colour = ("o", style.BLUE) if used else ("s", style.GREY)
            self.sheet.axes.plot(x, y, marker, markersize=5 if many else 9, color=colour, zorder=BOXES)
            if not many or (used and len(hosts) <= MOST_NAMED):
                self._draw_name(self.places[name], x, y, turned=is_dense and used)

    def _draw_name(self, place: NetworkLocation, x: float, y: float, *, turned: bool) -> None:
        look: dict[str, Any] = {"ha": "center", "va": "top", "color": style.BLACK}
        if turned:
            self.sheet.draw_text(x, y - 0.12, "  ".join([place.name, *place.lines]), rotation=90, **look)
            return
        box = {"facecolor": "white", "edgecolor": "none", "pad": 0.6, "alpha": 0.85}
        self.sheet.draw_text(x, y - 0.11, "\n".join([*wrap(place.name, NAME_CHARS), *place.lines]), bbox=box, **look)

    def draw_zones(self) -> None:
        self._draw_regions()
        for name, (x, y) in self.positions.items():
            place = self.places[name]
            height = _height_in(place)
            left, at = x - BOX_IN / 2.0, y + height / 2.0 - 0.16
            self.boxes[name] = self.sheet.draw_box(left, y, BOX_IN, height, 0.06)
            is_of_region = place.region and name.startswith(clients_site(place.region))
            title = "clients" + name.removeprefix(clients_site(place.region)) if is_of_region else f"zone {name}"
            self.sheet.draw_text(left + 0.1, at, title, NORMAL, weight="bold", color=style.BLACK)
            for number, line in enumerate(place.lines, 1):
                self.sheet.draw_text(left + 0.1, at - number * LINE_IN, line, color=style.BLACK)

    def _draw_regions(self) -> None:
        members: dict[str, list[str]] = {}
        for name in self.positions:
            if self.places[name].region:
                members.setdefault(self.places[name].region, []).append(name)
        for region, names in members.items() if len(members) > 1 else ():
            xs, ys = [self.positions[n][0] for n in names], [self.positions[n][1] for n in names]
            tall = max(_height_in(self.places[n]) for n in names)
            low = min(xs) - BOX_IN / 2.0 - 0.2, min(ys) - tall / 2.0 - 0.2
            size = max(xs) - min(xs) + BOX_IN + 0.4, max(ys) - min(ys) + tall + 0.6
            self.sheet.draw_band(*low, *size, style.PALE)
            self.sheet.draw_text(low[0] + 0.1, low[1] + size[1] - 0.15, f"region {region}", NORMAL)

    def draw_links(self) -> None:
        """Draw the links and the legend; the boxes must have been drawn first."""
        for wire in self.drawn:
            self._draw_link(wire)
        self._draw_legend()

    def _draw_link(self, wire: DrawnLink) -> None:
        (x0, y0), (x1, y1) = (self.positions[end] for end in wire.ends)
        colour = style.VERMILLION if wire.is_full else self.link_colours.get(wire.look, style.GREY)
        bend = 0.12 if wire.one_way else 0.0
        line = FancyArrowPatch(
            (x0, y0), (x1, y1), arrowstyle="-|>" if wire.one_way else "-", connectionstyle=f"arc3,rad={bend}",
            patchA=self.boxes.get(wire.ends[0]), patchB=self.boxes.get(wire.ends[1]), shrinkA=0 if self.boxes else 6,
            shrinkB=0 if self.boxes else 6, mutation_scale=10, linewidth=0.9 + 3.0 * min(wire.busy, 1.0), color=colour,
            zorder=LINES,
        )  # fmt: skip
        self.sheet.axes.add_patch(line)
        busy = (
            [words.format_percentage(wire.busy)]
            if wire.busy >= LEAST_SHOWN and len(self.drawn) <= 2 * MOST_LABELS
            else []
        )
        label = ", ".join([*([] if self.link_colours or len(self.drawn) > MOST_LABELS else [wire.look]), *busy])
        if label:
            x, y = (x0 + x1) / 2.0 + bend * (y1 - y0) / 2.0, (y0 + y1) / 2.0 - bend * (x1 - x0) / 2.0
            box = {"facecolor": "white", "edgecolor": "none", "pad": 0.7}
            self.sheet.draw_text(x, y, label, ha="center", color=colour, bbox=box)

    def _legend_height_in(self) -> float:
        return 0.2 * (len(self.link_colours) or 1)

    def _draw_legend(self) -> None:
        """Draw the legend of link colours, or only the number of links if there are too many kinds to label."""
        kinds = len({wire.look for wire in self.drawn})
        if self.link_colours:
            handles = [Line2D([], [], color=colour, label=look) for look, colour in self.link_colours.items()]
        elif len(self.drawn) > MOST_LABELS:
            handles = [Line2D([], [], color=style.GREY, label=f"{len(self.drawn)} links of {kinds} kinds")]
        else:
            return
        if any(wire.is_full for wire in self.drawn):
            handles.append(Line2D([], [], color=style.VERMILLION, label="saturates first"))
        self.sheet.axes.legend(handles=handles, loc="lower left", fontsize=SMALL, borderpad=0.8)


def _height_in(place: NetworkLocation) -> float:
    return 0.32 + LINE_IN * len(place.lines)
