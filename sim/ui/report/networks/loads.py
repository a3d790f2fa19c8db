"""The plot of link loads, as a network weathermap: each direction of a link is an arrow to the link's middle."""

import math
from bisect import bisect_right
from collections.abc import Iterator
from textwrap import wrap

import networkx as nx
import numpy as np
from matplotlib.collections import PolyCollection
from matplotlib.lines import Line2D

from sim.core.units import format_bit_rate
from sim.experiment import Results
from sim.experiment.selection.periods import span_text
from sim.scenario.analysis.words import format_percentage
from sim.ui.report import style
from sim.ui.report.drawing.sheet import BOXES, LARGE, LINES, SMALL, DrawingCanvas
from sim.ui.report.networks.load_content import LoadContent, load_content

BOUNDS = (0.25, 0.5, 0.8)
BANDS = {"below 25 %": style.SKY, "25 to 50 %": style.BLUE, "50 to 80 %": style.ORANGE, "from 80 %": style.VERMILLION}
IDLE, UNMEASURED = "#C4C8CC", "#7E8489"
SIDE_IN, HEADER_IN, LEGEND_IN, LINE_IN, CHAR_IN = 0.9, 0.95, 0.4, 0.145, 0.072
LEAST_WIDTH_IN = 9.0
GAP_IN, THINNEST_IN, THICKEST_IN = 0.07, 0.011, 0.075
MOST_LABELS, NAME_CHARS, MOST_NAME_LINES = 24, 14, 2
LEAST_LABELLED = 0.05
"""The share of the highest utilization from which a link gets a label."""
Box = tuple[float, float, float, float]


@style.styled
def network(results: Results, variant: str | None = None) -> style.Picture:
    """Plot the network of a variant, by default the first, with the simulated utilization of each link's directions.

    Vertices with coordinates are drawn on a map, and fabrics in layers. More than 100 vertices are drawn in groups.

    Raises: DsimError if the variant has no network.
    """
    return simulated_loads(results.network_graph(variant), results.title)


@style.styled
def simulated_loads(graph: nx.DiGraph, title: str) -> style.Picture:
    """Plot a graph of `Results.network_graph`."""
    facts = graph.graph
    period = f" from {span_text((facts['from_s'], facts['to_s']))}" if "from_s" in facts else ""
    return draw_loads(graph, title, f"{facts['scenario']}, variant {facts['variant']}; simulated utilization{period}")


def draw_loads(graph: nx.DiGraph, title: str, subtitle: str) -> style.Picture:
    graph = _with_loads_of_trunks(graph)
    drawing = _LoadDrawing(load_content(graph))
    drawing.draw_heading(title, subtitle, _busiest_link(graph))
    drawing.draw_links()
    drawing.draw_vertices()
    drawing.draw_load_labels()
    drawing.draw_legend()
    return drawing.sheet.figure


def _with_loads_of_trunks(graph: nx.DiGraph) -> nx.DiGraph:
    """Return a copy in which each pair of zones that uses a trunk is as busy as that, since it waits there."""
    shown = graph.copy()
    for *_, link in shown.edges(data=True):
        if "trunk" in link and link["utilization"] > 0.0:
            link["utilization"] = link["trunk_utilization"]
    return shown


def _busiest_link(graph: nx.DiGraph) -> str:
    measured = [(a, b, link) for a, b, link in graph.edges(data=True) if link["utilization"] > 0.0]
    if not measured:
        return "No link with a bandwidth carries traffic."
    a, b, link = max(measured, key=lambda edge: edge[2]["utilization"])
    bandwidth = f" of {format_bit_rate(link['bandwidth_bps'], 3)}" if math.isfinite(link["bandwidth_bps"]) else ""
    name = " → ".join(link.get("trunk") or link.get("shared_as", (a, b)))
    sharing = ", which all arrows between these regions share" if "trunk" in link else ""
    return f"Busiest link: {name}, {format_percentage(link['utilization'])}{bandwidth}{sharing}"


def _colour(utilization: float) -> str:
    if utilization > 0.0:
        return list(BANDS.values())[bisect_right(BOUNDS, utilization)]
    return UNMEASURED if math.isnan(utilization) else IDLE


class _LoadDrawing:
    """A plot being drawn. Coordinates are in inches."""

    def __init__(self, content: LoadContent) -> None:
        self.content = content
        self.points = {name: np.array(point) for name, point in content.positions.items()}
        self.highest = max((load for load in content.loads.values() if load > 0.0), default=1.0)
        self.taken: list[Box] = []
        """The left, bottom, right and top of each label so far."""
        self.turned = self._crowded_row()
        self.labels = {name: self._label(name) for name in content.vertices}
        corners = np.array(list(self.points.values()))
        (left, bottom), (right, top) = corners.min(axis=0), corners.max(axis=0)
        side = max(SIDE_IN, (LEAST_WIDTH_IN - (right - left)) / 2.0)
        bottom = min(bottom - 0.5, *(self._label_box(name, is_above=False)[1] - 0.2 for name in self.labels))
        self.left, self.top = left - side, top + 0.65 + HEADER_IN
        self.bottom = bottom - LEGEND_IN - LINE_IN * 1.3 * len(content.notes)
        self.sheet = DrawingCanvas(self.left, self.bottom, right + side, self.top)
        if content.on_map and content.on_map.projection:
            content.on_map.projection.draw_map(self.sheet, (self.left + 0.2, bottom), (right + side - 0.2, top + 0.6))

    def _crowded_row(self) -> set[str]:
        """Return the lowest layer of a fabric if its names fit only when they are turned."""
        lowest = min(y for _, y in self.points.values())
        row = {name: x for name, (x, y) in self.points.items() if y - lowest < 1e-6}
        is_crowded = len(row) > 2 and np.diff(sorted(row.values())).min() < 0.7
        return set(row) if is_crowded and not self.content.on_map else set()

    def _label(self, name: str) -> list[str]:
        title, *details = self.content.vertices[name].lines
        if name in self.turned:
            return ["  ".join([title, *details])]
        return [*wrap(title, NAME_CHARS, max_lines=MOST_NAME_LINES, placeholder="…"), *details]

    def _label_box(self, name: str, *, is_above: bool) -> Box:
        (x, y), lines = self.points[name], self.labels[name]
        width, height = CHAR_IN * max(map(len, lines), default=0), LINE_IN * len(lines)
        if name in self.turned:
            width, height = height, width
        bottom = y + 0.1 if is_above else y - 0.1 - height
        return x - width / 2.0, bottom, x + width / 2.0, bottom + height

    def _take(self, box: Box) -> bool:
        """Reserve the room for a label, and return whether it was free."""
        left, bottom, right, top = box
        if any(left < one[2] and one[0] < right and bottom < one[3] and one[1] < top for one in self.taken):
            return False
        self.taken.append(box)
        return True

    def draw_heading(self, title: str, subtitle: str, finding: str) -> None:
        left = self.left + 0.3
        self.sheet.draw_text(left, self.top - 0.26, title, LARGE, weight="bold", color=style.BLACK)
        self.sheet.draw_text(left, self.top - 0.5, subtitle)
        self.sheet.draw_text(left, self.top - 0.7, finding, color=style.BLACK)

    def _arrow_ends(self, a: str, b: str) -> tuple[np.ndarray, np.ndarray]:
        start, end = self.points[a], self.points[b]
        gap = (end - start) * min(GAP_IN / max(math.dist(start, end), 1e-9), 0.2)
        return start + gap, (start + end) / 2.0 if (b, a) in self.content.loads else end - 1.5 * gap

    def draw_links(self) -> None:
        """Draw all arrows as one collection, which is fast, with the busiest on top."""
        ordered = sorted(self.content.loads.items(), key=lambda item: item[1] if item[1] > 0.0 else 0.0)
        arrows = []
        for (a, b), load in ordered:
            width = THINNEST_IN + (THICKEST_IN - THINNEST_IN) * (math.sqrt(load / self.highest) if load > 0.0 else 0.0)
            arrows.append(
                _arrow(*self._arrow_ends(a, b), width, has_head=load > 0.0 or (b, a) not in self.content.loads)
            )
        colours = [_colour(load) for _, load in ordered]
        self.sheet.axes.add_collection(PolyCollection(arrows, facecolors=colours, linewidths=0, zorder=LINES))

    def draw_vertices(self) -> None:
        """Draw the markers, and as many names as fit: first those of the vertices that are in use."""
        vertices = self.content.vertices
        for name, (x, y) in self.points.items():
            vertex = vertices[name]
            edge = style.BLACK if vertex.is_used else style.GREY
            self.sheet.axes.plot(
                x, y, "o" if vertex.is_used else "s", markersize=(11 if vertex.is_group else 7) * self.sheet.scale,
                color=_colour(vertex.inner) if vertex.inner > 0.0 else "white", markeredgecolor=edge, zorder=BOXES,
            )  # fmt: skip
            self.taken.append((x - 0.06, y - 0.06, x + 0.06, y + 0.06))
        halo = {"facecolor": "white", "edgecolor": "none", "pad": 0.6, "alpha": 0.8}
        for name in sorted(vertices, key=lambda name: not vertices[name].is_used):
            if box := self._room_for_name(name):
                self.sheet.draw_text(
                    self.points[name][0], box[3], "\n".join(self.labels[name]), ha="center", va="top", bbox=halo,
                    rotation=90 if name in self.turned else 0, color=style.BLACK,
                )  # fmt: skip

    def _room_for_name(self, name: str) -> Box | None:
        """Reserve room below or above a vertex. If there is none, its label is shortened line by line."""
        sides = [False] if name in self.turned else [False, True]
        for _ in self.content.vertices[name].lines[: len(self.labels[name])]:
            if box := next(filter(self._take, (self._label_box(name, is_above=side) for side in sides)), None):
                return box
            self.labels[name].pop()
        return None

    def draw_load_labels(self) -> None:
        loads = [item for item in self.content.loads.items() if item[1] >= LEAST_LABELLED * self.highest]
        for (a, b), load in sorted(loads, key=lambda item: -item[1])[:MOST_LABELS]:
            (start, end), text = self._arrow_ends(a, b), format_percentage(load)
            half_width = CHAR_IN * len(text) / 2.0 + 0.03
            for x, y in (start + share * (end - start) for share in (0.55, 0.7, 0.4, 0.25)):
                if self._take((x - half_width, y - 0.08, x + half_width, y + 0.08)):
                    frame = {"facecolor": "white", "edgecolor": _colour(load), "linewidth": 0.7, "pad": 1.0}
                    self.sheet.draw_text(x, y, text, SMALL - 1.0, ha="center", color=style.BLACK, bbox=frame)
                    break

    def draw_legend(self) -> None:
        for number, note in enumerate(reversed(self.content.notes)):
            self.sheet.draw_text(self.left + 0.3, self.bottom + LEGEND_IN + (number + 0.4) * LINE_IN * 1.3, note)
        handles = list(self._legend_handles())
        self.sheet.axes.legend(
            handles=handles, loc="lower left", ncols=max(len(handles), 1), fontsize=SMALL * self.sheet.scale,
            borderpad=0.5, columnspacing=1.0, handlelength=1.3, handletextpad=0.5,
        )  # fmt: skip

    def _legend_handles(self) -> Iterator[Line2D]:
        inner = [vertex.inner for vertex in self.content.vertices.values() if vertex.inner > 0.0]
        colours = set(map(_colour, [*self.content.loads.values(), *inner]))
        for label, colour in {"no bandwidth": UNMEASURED, "idle": IDLE, **BANDS}.items():
            if colour in colours:
                yield Line2D([], [], color=colour, linewidth=3 if label in BANDS else 1, label=label)
        yield Line2D([], [], marker="o", linestyle="", color="white", mec=style.BLACK, label="has nodes or (traffic)")


def _arrow(start: np.ndarray, tip: np.ndarray, width: float, *, has_head: bool) -> np.ndarray:
    """Return the corners of an arrow; shape (7, 2)."""
    length = max(math.dist(start, tip), 1e-9)
    along = (tip - start) / length
    across = np.array([-along[1], along[0]])
    neck = tip - along * (min(0.06 + 1.2 * width, 0.6 * length) if has_head else 0.0)
    shaft, head = across * width / 2.0, across * (width / 2.0 + (0.02 + 0.3 * width if has_head else 0.0))
    return np.array([start + shaft, neck + shaft, neck + head, tip, neck - head, neck - shaft, start - shaft])
