"""Layered layout of a directed graph, from left to right.

It follows Sugiyama, Tagawa & Toda (IEEE Transactions on Systems, Man and Cybernetics 11(2), 1981): longest-path
layering, lanes for edges that span a layer, an order within each layer with few crossings, and then heights close to
the neighbours'.
"""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass
from itertools import pairwise
from typing import Any

import networkx as nx
import numpy as np

SWEEPS = 8
LANE_HEIGHT = 0.28
"""Height reserved for an edge that passes between two boxes, in the units of the node heights."""


@dataclass(frozen=True)
class LayeredLayout:
    """The `layer` and height `y` (upwards, 0 in the middle) of every node.

    `lanes` holds the heights at which each edge crosses intermediate layers, and `back` the edges that point left or
    stay in their layer.
    """

    layer: dict[Any, int]
    y: dict[Any, float]
    lanes: dict[tuple[Any, Any], list[float]]
    back: frozenset[tuple[Any, Any]]


def layered_layout(
    graph: nx.DiGraph, heights: Mapping[Hashable, float], gap: float, roots: frozenset[Any]
) -> LayeredLayout:
    """Lay out a graph whose nodes have the given heights, at least `gap` apart. Only `roots` are in layer 0."""
    back = _back_edges(graph, roots)
    forward = nx.DiGraph(graph)
    forward.remove_edges_from(back)
    layer: dict[Any, int] = {}
    for node in nx.topological_sort(forward):
        before = [layer[other] + 1 for other in forward.predecessors(node)]
        layer[node] = 0 if node in roots else max([1 if roots else 0, *before])
    chains, height = _with_dummy_nodes(forward, layer, heights)
    order = _order_layers(chains, layer)
    y = _assign_heights(chains, order, height, gap)
    lanes = {(a, b): [y[_dummy_node_key(a, b, i)] for i in range(layer[a] + 1, layer[b])] for a, b in forward.edges}
    return LayeredLayout({n: layer[n] for n in graph}, {n: y[n] for n in graph}, lanes, back)


def _back_edges(graph: nx.DiGraph, roots: frozenset[Any]) -> frozenset[tuple[Any, Any]]:
    """Return the edges inside cycles that do not lead away from the roots; removing them makes the graph acyclic."""
    depth: dict[Any, int] = {}
    for level, nodes in enumerate(nx.bfs_layers(graph, [node for node in graph if node in roots])):
        depth |= dict.fromkeys(nodes, level)
    found = set()
    for cycle in nx.strongly_connected_components(graph):
        rank = {node: (depth.get(node, 0), number) for number, node in enumerate(n for n in graph if n in cycle)}
        found |= {(a, b) for a, b in graph.subgraph(cycle).edges if rank[b] <= rank[a]}
    return frozenset(found)


def _dummy_node_key(a: Any, b: Any, layer: int) -> tuple[str, Any, Any, int]:
    return ("lane", a, b, layer)


def _with_dummy_nodes(
    forward: nx.DiGraph, layer: dict[Any, int], heights: Mapping[Hashable, float]
) -> tuple[nx.DiGraph, dict[Any, float]]:
    """Return the graph with a dummy node wherever an edge crosses a layer, and all heights. `layer` is extended."""
    chains, height = nx.DiGraph(), dict(heights)
    chains.add_nodes_from(forward)
    for a, b in forward.edges:
        passed = [_dummy_node_key(a, b, i) for i in range(layer[a] + 1, layer[b])]
        layer |= {lane: lane[3] for lane in passed}
        height |= dict.fromkeys(passed, LANE_HEIGHT)
        nx.add_path(chains, [a, *passed, b])
    return chains, height


def _order_layers(chains: nx.DiGraph, layer: Mapping[Any, int]) -> list[list[Any]]:
    """Order each layer from top to bottom by the barycentre heuristic, sweeping right and left alternately."""
    order: list[list[Any]] = [[] for _ in range(max(layer.values(), default=0) + 1)]
    for node in chains:
        order[layer[node]].append(node)
    best, fewest = order, _count_crossings(chains, order)
    for sweep in range(SWEEPS):
        leftwards = sweep % 2 == 1
        order = [list(nodes) for nodes in order]
        for nodes in reversed(order[:-1]) if leftwards else order[1:]:
            neighbours = chains.successors if leftwards else chains.predecessors
            place = {node: i / max(len(row) - 1, 1) for row in order for i, node in enumerate(row)}
            own = {node: place[node] for node in nodes}
            means = {n: float(np.mean([place[o] for o in neighbours(n)] or [own[n]])) for n in nodes}
            nodes.sort(key=means.__getitem__)
        crossings = _count_crossings(chains, order)
        if crossings < fewest:
            best, fewest = order, crossings
    return best


def _count_crossings(chains: nx.DiGraph, order: list[list[Any]]) -> int:
    place = {node: i for row in order for i, node in enumerate(row)}
    total = 0
    for row in order:
        ends = [(place[a], place[b]) for a in row for b in chains.successors(a)]
        total += sum((a - c) * (b - d) < 0 for i, (a, b) in enumerate(ends) for c, d in ends[:i])
    return total


def _assign_heights(
    chains: nx.DiGraph, order: list[list[Any]], height: Mapping[Any, float], gap: float
) -> dict[Any, float]:
    """Return heights that keep each layer's order and spacing, and are close to those of the neighbours."""
    y: dict[Any, float] = {}
    for nodes in order:
        offsets = _minimum_offsets(nodes, height, gap)
        y |= {node: -offset + offsets[-1] / 2.0 for node, offset in zip(nodes, offsets, strict=True)}
    for sweep in range(SWEEPS):
        for nodes in order if sweep % 2 == 0 else reversed(order):
            wish = [float(np.mean([y[o] for o in nx.all_neighbors(chains, n)] or [y[n]])) for n in nodes]
            y |= dict(zip(nodes, _closest_spaced_heights(wish, _minimum_offsets(nodes, height, gap)), strict=True))
    middle = (max(y.values()) + min(y.values())) / 2.0 if y else 0.0
    return {node: value - middle for node, value in y.items()}


def _minimum_offsets(nodes: list[Any], height: Mapping[Any, float], gap: float) -> np.ndarray:
    """Return each node's minimum distance below the first."""
    steps = [(height[a] + height[b]) / 2.0 + gap for a, b in pairwise(nodes)]
    return np.concatenate([[0.0], np.cumsum(steps)])


def _closest_spaced_heights(wish: list[float], offsets: np.ndarray) -> list[float]:
    """Return the heights closest to `wish` (least squares) that keep the minimum spacing given by `offsets`."""
    from scipy.optimize import isotonic_regression

    shifted = isotonic_regression(np.asarray(wish) + offsets, increasing=False).x
    return [float(value) for value in shifted - offsets]
