"""Divide a large network into groups of vertices that are few enough to draw."""

from collections.abc import Callable, Mapping, Sequence
from itertools import pairwise

import networkx as nx
import numpy as np

from sim.ui.report.networks.arrangement import Positions, heights_above_leaves

Groups = list[list[str]]

MOST_COLUMNS, MOST_AT_TOP, MOST_LAYERS, MOST_ZONES = 16, 8, 6, 24
MAP_SPLITS, GRAPH_SPLITS = 6, 4
"""How often a graph is halved: into 64 groups on a map, and otherwise into 16, which may all be linked."""


def groups_by_position(positions: Positions) -> Groups:
    """Return groups of nearby vertices: the leaves of a k-d tree."""

    def along_longer_side(names: list[str]) -> list[str]:
        axis = int(np.ptp([positions[name] for name in names], axis=0).argmax())
        return sorted(names, key=lambda name: positions[name][axis])

    return _halves(list(positions), along_longer_side, MAP_SPLITS)


def groups_by_structure(graph: nx.Graph) -> Groups:
    """Return the layers of each pod of a fabric, or else the zones, or else groups of vertices few hops apart."""
    heights = heights_above_leaves(graph, [name for name, degree in graph.degree if degree == 1])
    is_layered = heights and all(abs(heights[a] - heights[b]) == 1 for a, b in graph.edges)
    if is_layered and 0 < max(heights.values()) < MOST_LAYERS:
        return _layers_of_pods(graph, heights)
    zones: dict[str, list[str]] = {}
    for name, zone in graph.nodes(data="zone"):
        zones.setdefault(zone or name, []).append(name)
    return list(zones.values()) if 1 < len(zones) <= MOST_ZONES else _groups_by_hops(graph)


def _layers_of_pods(graph: nx.Graph, heights: Mapping[str, int]) -> Groups:
    """A pod is what stays connected without the top layer. Too many pods are joined with the next ones."""
    top = max(heights.values())
    below = graph.subgraph(name for name in graph if heights[name] < top)
    number_of = {name: number for number, name in enumerate(graph)}
    pods = [sorted(pod, key=number_of.__getitem__) for pod in nx.connected_components(below)]
    pods.sort(key=lambda pod: number_of[pod[0]])
    groups = _joined([[name] for name in graph if heights[name] == top], MOST_AT_TOP)
    for column in _joined(pods, MOST_COLUMNS):
        groups += filter(None, ([name for name in column if heights[name] == level] for level in range(top)))
    return groups


def _joined(groups: Sequence[list[str]], most: int) -> Groups:
    bounds = np.linspace(0, len(groups), min(most, len(groups)) + 1).round().astype(int)
    return [[name for group in groups[start:end] for name in group] for start, end in pairwise(bounds)]


def _groups_by_hops(graph: nx.Graph) -> Groups:
    from scipy.sparse.csgraph import reverse_cuthill_mckee

    number_of = {name: number for number, name in enumerate(graph)}
    adjacency = nx.to_scipy_sparse_array(graph, weight=None, format="csr")

    def breadth_first(names: list[str]) -> list[str]:
        rows = [number_of[name] for name in names]
        return [names[i] for i in reverse_cuthill_mckee(adjacency[rows][:, rows], symmetric_mode=True)]

    return [sorted(group, key=number_of.__getitem__) for group in _halves(list(graph), breadth_first, GRAPH_SPLITS)]


def _halves(names: list[str], order: Callable[[list[str]], list[str]], splits: int) -> Groups:
    if not splits or len(names) < 2:
        return [names]
    ordered, middle = order(names), len(names) // 2
    return _halves(ordered[:middle], order, splits - 1) + _halves(ordered[middle:], order, splits - 1)
