"""Place the vertices of a network by their coordinates, in inches, and draw the map behind them."""

import math
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, NamedTuple

import networkx as nx
import numpy as np

from sim.model.network.geography import cities_by_name
from sim.ui.report.networks.arrangement import Positions

if TYPE_CHECKING:
    from sim.ui.report.drawing.sheet import DrawingCanvas

SPREAD_ROUNDS = 60
GOLDEN_ANGLE = math.pi * (3.0 - math.sqrt(5.0))
LEAST_SPAN_DEGREES = 0.01
LAND = "#DFE3E6"


class Projection(NamedTuple):
    """An equirectangular projection: the longitude and latitude at the origin, and the inches per degree of each."""

    centre: np.ndarray
    scale_in: np.ndarray

    def apply(self, degrees: np.ndarray) -> np.ndarray:
        """Project (longitude, latitude) pairs; shape (points, 2)."""
        return np.asarray(((degrees - self.centre + 180.0) % 360.0 - 180.0) * self.scale_in)

    def draw_map(self, sheet: DrawingCanvas, low: tuple[float, float], high: tuple[float, float]) -> None:
        """Draw meridians, parallels and the world's cities, which outline the land, between two corners."""
        from matplotlib.ticker import MaxNLocator  # the page needs the positions too, and may have no Matplotlib

        from sim.ui.report import style
        from sim.ui.report.drawing.sheet import BEHIND, SMALL

        cities = {(place.longitude, place.latitude) for named in cities_by_name().values() for _, place in named}
        points = self.apply(np.array(sorted(cities)))
        points = points[((points > low) & (points < high)).all(axis=1)]
        sheet.axes.scatter(points[:, 0], points[:, 1], s=14 * sheet.scale**2, color=LAND, linewidths=0, zorder=BEHIND)
        for axis, sides in enumerate(("EW", "NS")):
            first, last = (self.centre[axis] + corner[axis] / self.scale_in[axis] for corner in (low, high))
            for degrees in MaxNLocator(7, steps=[1, 2, 3, 5, 10]).tick_values(first, last):
                if not first < degrees < last or (axis and abs(degrees) > 90.0):
                    continue
                at = (degrees - self.centre[axis]) * self.scale_in[axis]
                xs, ys = ((low[0], high[0]), (at, at)) if axis else ((at, at), (low[1], high[1]))
                sheet.axes.plot(xs, ys, color=style.PALE, linewidth=0.8, zorder=BEHIND)
                wrapped = round((degrees + 180.0) % 360.0 - 180.0, 6)
                text = f"{abs(wrapped):g}°{sides[int(wrapped < 0)]}"
                sheet.draw_text(xs[0], ys[0], text, SMALL - 1.5, va="bottom", zorder=BEHIND)


class MapLayout(NamedTuple):
    """Positions around the origin. There is no `projection` if they come from `pos`, rather than from the Earth."""

    positions: Positions
    projection: Projection | None
    unlocated: list[str]
    """The vertices without coordinates, which are placed among their neighbours."""


def map_layout(graph: nx.Graph, size_in: tuple[float, float]) -> MapLayout | None:
    """Return a layout that fits a size; None unless at least half of the vertices have coordinates, not all equal."""
    on_earth = {name: (one["longitude"], one["latitude"]) for name, one in graph.nodes(data=True) if "latitude" in one}
    for given in (on_earth, nx.get_node_attributes(graph, "pos")):
        if 2 * len(given) < len(graph) or len(set(map(tuple, given.values()))) < 2:
            continue
        points = np.array(list(given.values()), float)
        projection = _projection(points, size_in) if given is on_earth else None
        positions = as_positions(given, projection.apply(points) if projection else fitted(points, size_in))
        unlocated = [name for name in graph if name not in given]
        return MapLayout(_with_unlocated(graph, positions), projection, unlocated)
    return None


def as_positions(names: Iterable[str], points: np.ndarray) -> Positions:
    return {name: (x, y) for name, (x, y) in zip(names, points.tolist(), strict=True)}


def fitted(points: np.ndarray, size_in: tuple[float, float]) -> np.ndarray:
    """Centre points of shape (points, 2), and scale both axes alike to fit a size."""
    low, high = points.min(axis=0), points.max(axis=0)
    return np.asarray((points - (low + high) / 2.0) / (((high - low) / size_in).max() or 1.0))


def _projection(degrees: np.ndarray, size_in: tuple[float, float]) -> Projection:
    """Return the projection that fits the points. It crosses the date line only if they then share a hemisphere."""
    eastward = np.column_stack([degrees[:, 0] % 360.0, degrees[:, 1]])
    if np.ptp(eastward[:, 0]) < min(np.ptp(degrees[:, 0]), 180.0):
        degrees = eastward
    low, high = degrees.min(axis=0), degrees.max(axis=0)
    centre = (low + high) / 2.0
    shape = np.array([max(math.cos(math.radians(centre[1])), 0.1), 1.0])
    return Projection(centre, shape / (np.maximum(high - low, LEAST_SPAN_DEGREES) * shape / size_in).max())


def _with_unlocated(graph: nx.Graph, located: Positions) -> Positions:
    positions, undirected = dict(located), graph.to_undirected(as_view=True)
    for layer in list(nx.bfs_layers(undirected, list(located)))[1:]:
        for name in layer:
            x, y = np.mean([positions[other] for other in undirected[name] if other in positions], axis=0)
            positions[name] = float(x), float(y)
    return {name: positions.get(name, (0.0, 0.0)) for name in graph}


def spread(positions: Mapping[str, tuple[float, float]], apart_in: float) -> Positions:
    """Push vertices away from each other until they are about `apart_in` apart, as the zones of one region must be."""
    points, angles = np.array(list(positions.values())), GOLDEN_ANGLE * np.arange(len(positions))
    points += 1e-4 * np.column_stack([np.cos(angles), np.sin(angles)])  # equal points need a direction
    for _ in range(SPREAD_ROUNDS):
        offsets = points[:, None] - points[None]
        distances = np.maximum(np.linalg.norm(offsets, axis=2, keepdims=True), 1e-9)
        points += 0.3 * (offsets / distances * np.maximum(apart_in - distances, 0.0)).sum(axis=1)
    return as_positions(positions, points)
