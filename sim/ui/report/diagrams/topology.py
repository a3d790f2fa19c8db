"""The architecture plot: traffic classes on the left, services in layers by call depth, and the machines below.

Rates, utilizations and the bottleneck come from `sim.scenario.analysis.explain`; nothing is simulated.
"""

import math
import textwrap
from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Any

import networkx as nx
from matplotlib.font_manager import FontProperties
from matplotlib.patches import FancyArrowPatch
from matplotlib.path import Path
from matplotlib.textpath import text_to_path

from sim.model import Model
from sim.scenario.analysis import Explanation, explain, words
from sim.scenario.description import describe_model
from sim.ui.report import style
from sim.ui.report.diagrams.boxes import (
    DiagramBox,
    call_graph,
    collapse_groups,
    dedicated_hosts,
    diagram_boxes,
    source_key,
    stack_shards,
)
from sim.ui.report.diagrams.machines import PIXELS_PER_INCH, MachineDrawing, NoteList
from sim.ui.report.drawing.layers import layered_layout
from sim.ui.report.drawing.sheet import LABELS, LARGE, LINES, NORMAL, SMALL, DrawingCanvas
from sim.ui.report.picture.build import machine_picture
from sim.ui.report.picture.notes import declared_notes
from sim.ui.report.picture.parts import MachinePicture, Subject
from sim.ui.report.picture.readings import StillReadings

Point = tuple[float, float]

BOX_IN, SOURCE_IN = 1.75, 1.4
COLUMN_GAP_IN, ROW_GAP_IN = 1.0, 0.3
LINE_IN, PADDING_IN, MARGIN_IN = 0.165, 0.085, 0.3
HEADER_IN = 0.75
FOOTER_LINE_IN, FOOTER_LINES = 0.17, 3
BAR_IN, BAR_LINES = 0.055, 1.3
LEAST_WIDTH_IN = 7.5
MOST_UNFOLDED = 3
"""Maximum number of bottleneck services that the architecture plot keeps out of collapsed groups, if many saturate at
the same load."""
LINE = "#9AA0A6"
LABEL_PLACES = (0.5, 0.38, 0.62, 0.28, 0.72)
"""Candidate positions for a label on the last segment of an arrow, the preferred one first."""


def box_height_in(box: DiagramBox) -> float:
    rows = 1 + len(box.lines) + len(box.broken) + bool(box.blame) + (BAR_LINES if box.bar is not None else 0.0)
    return rows * LINE_IN + 2.0 * PADDING_IN


@style.styled
def topology(model: Model) -> style.Picture:
    """Plot a model's services and calls, and below them its machines and links, at the declared load.

    The resource that saturates first is vermillion, and targets of faults are marked with a cross. In a large system,
    groups are collapsed except for the path to the bottleneck.
    """
    found = explain(model)
    boxes, graph = stack_shards(model, diagram_boxes(model, found), call_graph(model, found))
    full = [key for key, box in boxes.items() if box.is_saturated][:MOST_UNFOLDED]
    machines, readings = _declared_machines(model, found)
    width_in, height_in = machines.width / PIXELS_PER_INCH, machines.height / PIXELS_PER_INCH
    notes = NoteList(readings, machines.captions, max(width_in, LEAST_WIDTH_IN - 2.0 * MARGIN_IN))
    room_in = width_in, height_in + (notes.height_in + PADDING_IN) * bool(machines.parts)
    drawing = ArchitectureDiagram(*collapse_groups(boxes, graph, full), room_below_in=room_in)
    drawing.draw()
    MachineDrawing(drawing.sheet, MARGIN_IN, drawing.foot + room_in[1], readings).draw(machines)
    notes.draw(drawing.sheet, MARGIN_IN, drawing.foot + notes.height_in)
    below = f"{model.scenario}, variant {model.variant}; attempts a second and utilizations at the declared load"
    drawing.draw_title(model.title or model.scenario, below)
    drawing.draw_footnote(" ".join(found.verdict[:2]))
    return drawing.sheet.figure


def _declared_machines(model: Model, found: Explanation) -> tuple[MachinePicture, StillReadings]:
    """Return the machines and links at the declared load; none if each instance has its own host, and no link has a
    bandwidth or joins two zones."""
    has_links = any(a != b or link.bandwidth_bps for (a, b), link in model.network.links.items())
    if not has_links and len(dedicated_hosts(model)) == len(model.nodes):
        return MachinePicture((), 0.0, 0.0), StillReadings({}, {}, (), ())
    plain = describe_model(model)
    utilizations = {Subject(station.kind, station.name): station.utilization for station in found.stations}
    notes = declared_notes(plain)
    return machine_picture(plain, utilizations), StillReadings(utilizations, {}, notes, [note.text for note in notes])


class ArchitectureDiagram:
    """A call graph of boxes. Coordinates are in inches from the lower left corner.

    Edges have the attribute `rate_per_s`, and `is_chain` if they are on the path to a culprit. `cells` are further
    boxes without calls. `room_below_in` is a width and a height that stay free between the graph and the footnote.
    """

    def __init__(
        self,
        boxes: Mapping[str, DiagramBox],
        graph: nx.DiGraph,
        cells: Sequence[DiagramBox] = (),
        *,
        room_below_in: Point = (0.0, 0.0),
    ) -> None:
        if others := {f"node {cell.name}": cell for cell in cells}:
            boxes, graph = {**boxes, **others}, nx.compose(graph, nx.empty_graph(others, nx.DiGraph))
        roots = frozenset(key for key, box in boxes.items() if key == source_key(box.name))
        layout = layered_layout(graph, {key: box_height_in(box) for key, box in boxes.items()}, ROW_GAP_IN, roots)
        self.boxes, self.graph, self.layout = boxes, graph, layout
        columns = max(layout.layer.values(), default=0)
        right = max(self._layer_left_x(columns + 1) - COLUMN_GAP_IN, MARGIN_IN + room_below_in[0])
        self.width = max(LEAST_WIDTH_IN, right + MARGIN_IN)
        tops = [y + box_height_in(boxes[key]) / 2.0 for key, y in layout.y.items()]
        bottoms = [y - box_height_in(boxes[key]) / 2.0 for key, y in layout.y.items()]
        lanes = [y for lane in layout.lanes.values() for y in lane]
        self.graph_height = max([*tops, *lanes]) - min([*bottoms, *lanes]) + (ROW_GAP_IN if layout.back else 0.0)
        self.foot = FOOTER_LINE_IN * FOOTER_LINES + 0.1
        self.height = HEADER_IN + self.graph_height + 0.3 + room_below_in[1] + self.foot
        self.middle = self.height - HEADER_IN - max([*tops, *lanes])
        self.sheet = DrawingCanvas(0.0, 0.0, self.width, self.height)
        self.taken: list[tuple[float, float, float]] = []
        """The centres and widths of the labels drawn so far."""

    def draw(self) -> None:
        ports = self._arrow_ports()
        for edge in self.graph.edges:
            if edge in self.layout.back:
                self._draw_back_arrow(edge[0], edge[1])
            else:
                self._draw_arrow(edge[0], edge[1], ports[edge])
        for key, box in self.boxes.items():
            width = SOURCE_IN if self.layout.layer[key] == 0 else BOX_IN
            self._draw_box(
                box,
                self._layer_left_x(self.layout.layer[key]),
                self._box_centre_y(key),
                width,
                round_=self.layout.layer[key] == 0,
            )

    def draw_title(self, text: str, below: str) -> None:
        room = self.width - 2.0 * MARGIN_IN
        title = _truncate(text, room, LARGE, "bold")
        self.sheet.draw_text(MARGIN_IN, self.height - 0.24, title, LARGE, weight="bold", color="black")
        self.sheet.draw_text(MARGIN_IN, self.height - 0.45, below)

    def draw_footnote(self, text: str) -> None:
        chars = int((self.width - 2.0 * MARGIN_IN) * len(text) / max(_width_in(text, NORMAL), 1e-9))
        for number, line in enumerate(textwrap.wrap(text, max(chars - 3, 20))[:FOOTER_LINES]):
            self.sheet.draw_text(MARGIN_IN, self.foot - 0.12 - number * FOOTER_LINE_IN, line, NORMAL, color=style.BLACK)

    # Boxes

    def _draw_box(self, box: DiagramBox, left: float, y: float, width: float, *, round_: bool = False) -> None:
        """Draw a box, vertically centred on y."""
        height = box_height_in(box)
        look = {"edgecolor": style.VERMILLION, "linewidth": 1.8} if box.is_saturated else {"edgecolor": LINE}
        if box.blame:
            look = {"edgecolor": style.VERMILLION, "linewidth": 3.0}
        if box.count > 1 and not box.zone:
            self.sheet.draw_box(left + 0.05, y - 0.05, width, height, 0.05, **look)
        self.sheet.draw_box(left, y, width, height, 0.16 if round_ else 0.05, **look)
        at, line = y + height / 2.0 - PADDING_IN - LINE_IN / 2.0, left + 0.1
        name = _truncate(box.name, width - 0.2, NORMAL, "bold")
        self.sheet.draw_text(line, at, name, NORMAL, weight="bold", color=style.BLACK)
        broken = [(f"✕ {text}", style.VERMILLION) for text in box.broken]
        for text, colour in (*((text, style.GREY) for text in box.lines), *broken):
            at -= LINE_IN
            self.sheet.draw_text(line, at, _truncate(text, width - 0.2), color=colour)
        if box.blame:
            self.sheet.draw_text(line, at - LINE_IN, box.blame, NORMAL, weight="bold", color=style.VERMILLION)
        if box.bar is not None:
            self._draw_bar(box, line, at - LINE_IN, width - 0.2)

    def _draw_bar(self, box: DiagramBox, left: float, y: float, width: float) -> None:
        assert box.bar is not None
        busy = box.bar.utilization
        colour = style.VERMILLION if box.is_saturated else style.BLUE
        resource = words.capacity(box.bar.kind, box.bar.name, box.bar.worker_noun)
        text = f"{resource} {words.format_percentage(busy)}"
        if box.is_saturated:  # the colour says it too, so the word gives way if the box is too narrow
            text = next(
                (one for one in (f"{text}, bottleneck", f"{text}, limit") if _truncate(one, width) == one), text
            )
        self.sheet.draw_text(left, y, _truncate(text, width), color=colour)
        low = y - LINE_IN / 2.0 - BAR_IN / 2.0
        self.sheet.draw_band(left, low, width, BAR_IN, style.PALE, LABELS)
        share = min(busy, 1.0) if math.isfinite(busy) else 1.0
        self.sheet.draw_band(left, low, width * share, BAR_IN, colour, LABELS)

    # Arrows

    def _draw_arrow(self, a: str, b: str, ports: Point) -> None:
        """Draw a smooth arrow through the gaps reserved for it in the intermediate layers."""
        layer_a, layer_b = self.layout.layer[a], self.layout.layer[b]
        out = self._layer_left_x(layer_a) + (SOURCE_IN if layer_a == 0 else BOX_IN)
        start, corners = (out, ports[0]), []
        for number, lane in enumerate(self.layout.lanes[a, b], layer_a + 1):
            y = self.middle + lane
            corners += [(self._layer_left_x(number), y), (self._layer_left_x(number) + BOX_IN, y)]
        points = [start, *corners, (self._layer_left_x(layer_b), ports[1])]
        vertices, codes = [start], [Path.MOVETO]
        for number, (before, after) in enumerate(pairwise(points)):
            if number % 2 == 1:
                vertices, codes = [*vertices, after], [*codes, Path.LINETO]
            else:
                half = (before[0] + after[0]) / 2.0
                vertices = [*vertices, (half, before[1]), (half, after[1]), after]
                codes = [*codes, *[Path.CURVE4] * 3]
        rate = self.graph.edges[a, b]["rate_per_s"]
        self._draw_line(Path(vertices, codes), rate, **self._arrow_style(a, b))
        self._draw_rate_label(points[-2], points[-1], rate)

    def _draw_back_arrow(self, a: str, b: str) -> None:
        """Draw a dashed arrow from below a box back to below an earlier one."""
        (x0, y0), (x1, y1) = (self._point_below_box(key, share) for key, share in ((a, 0.6), (b, 0.4)))
        low = min(y0, y1) - ROW_GAP_IN * 1.1
        path = Path([(x0, y0), (x0, low), (x1, low), (x1, y1)], [Path.MOVETO, *[Path.CURVE4] * 3])
        rate = self.graph.edges[a, b]["rate_per_s"]
        self._draw_line(path, rate, linestyle=(0, (4, 2)), **self._arrow_style(a, b))
        middle = (x0 + x1) / 2.0
        self._draw_rate_label((middle - 0.1, low + 0.07), (middle + 0.1, low + 0.07), rate)

    def _arrow_style(self, a: str, b: str) -> dict[str, Any]:
        return {"color": style.VERMILLION, "linewidth": 3.2} if self.graph.edges[a, b].get("is_chain") else {}

    def _draw_line(self, path: Path, rate: float, **look: Any) -> None:
        most = max((r for *_, r in self.graph.edges(data="rate_per_s") if r > 0.0), default=1.0)
        width = 0.8 + (1.4 * math.sqrt(rate / most) if rate > 0.0 else 0.0)
        unknown = {"linestyle": (0, (1, 2))} if math.isnan(rate) else {}
        look = {"color": style.GREY, "linewidth": width, "zorder": LINES, **unknown, **look}
        arrow = FancyArrowPatch(path=path, arrowstyle="-|>", mutation_scale=9, joinstyle="miter", **look)
        self.sheet.axes.add_patch(arrow)

    def _draw_rate_label(self, before: Point, after: Point, rate: float) -> None:
        """Draw the rate on an arrow, at a position that overlaps no other label."""
        text = "?" if math.isnan(rate) else words.format_rate(rate)
        width = _width_in(text, SMALL) + 0.06
        spots = [_point_on_curve(before, after, share) for share in LABEL_PLACES]
        free = [spot for spot in spots if not any(_labels_overlap(spot, width, *other) for other in self.taken)]
        x, y = (free or spots)[0]
        self.taken.append((x, y, width))
        self.sheet.draw_text(x, y, text, ha="center", bbox={"facecolor": "white", "edgecolor": "none", "pad": 0.8})

    def _arrow_ports(self) -> dict[tuple[str, str], Point]:
        """Return the heights at which each arrow leaves and arrives, spread over its boxes' sides without crossings."""
        leaving: dict[tuple[str, str], float] = {}
        arriving: dict[tuple[str, str], float] = {}
        forward = [edge for edge in self.graph.edges if edge not in self.layout.back]
        for key in self.boxes:
            out, into = [e for e in forward if e[0] == key], [e for e in forward if e[1] == key]
            leaving |= self._spread_ports(key, out, [[*self.layout.lanes[e], self.layout.y[e[1]]][0] for e in out])
            arriving |= self._spread_ports(key, into, [[self.layout.y[e[0]], *self.layout.lanes[e]][-1] for e in into])
        return {edge: (leaving[edge], arriving[edge]) for edge in forward}

    def _spread_ports(
        self, key: str, edges: list[tuple[str, str]], towards: list[float]
    ) -> dict[tuple[str, str], float]:
        room = box_height_in(self.boxes[key]) * 0.55
        ordered = [edge for _, edge in sorted(zip(towards, edges, strict=True), key=lambda pair: pair[0])]
        step = room / max(len(ordered), 2)
        return {
            edge: self._box_centre_y(key) + (number - (len(ordered) - 1) / 2.0) * step
            for number, edge in enumerate(ordered)
        }

    # Places and text

    def _layer_left_x(self, layer: int) -> float:
        return (
            MARGIN_IN if layer == 0 else MARGIN_IN + SOURCE_IN + COLUMN_GAP_IN + (layer - 1) * (BOX_IN + COLUMN_GAP_IN)
        )

    def _box_centre_y(self, key: str) -> float:
        return self.middle + self.layout.y[key]

    def _point_below_box(self, key: str, share: float) -> Point:
        return self._layer_left_x(self.layout.layer[key]) + BOX_IN * share, self._box_centre_y(key) - box_height_in(
            self.boxes[key]
        ) / 2.0


def _width_in(text: str, size: float, weight: str = "normal") -> float:
    """Return the width of a line of text, in inches."""
    width, _, _ = text_to_path.get_text_width_height_descent(
        text, FontProperties(size=size, weight=weight), ismath=False
    )
    return float(width) / 72.0


def _truncate(text: str, width: float, size: float = SMALL, weight: str = "normal") -> str:
    """Return the text, truncated with an ellipsis if it is wider than `width` inches."""
    if _width_in(text, size, weight) <= width:
        return text
    fits = next(n for n in range(len(text) - 1, -1, -1) if _width_in(text[:n] + "…", size, weight) <= width)
    return text[:fits] + "…"


def _point_on_curve(before: Point, after: Point, t: float) -> Point:
    """Return the point at parameter t on a curve that starts and ends horizontally."""
    bend = 3.0 * t**2 - 2.0 * t**3
    half = (before[0] + after[0]) / 2.0
    x = (1 - t) ** 3 * before[0] + 3 * (1 - t) * t * half + t**3 * after[0]
    return x, before[1] + (after[1] - before[1]) * bend


def _labels_overlap(spot: Point, width: float, x: float, y: float, other: float) -> bool:
    return abs(spot[0] - x) < (width + other) / 2.0 and abs(spot[1] - y) < LINE_IN * 0.9
