"""The content of the plot of link loads: vertices or groups of them, their positions, and the loads between them."""

import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from textwrap import shorten

import networkx as nx
import numpy as np

from sim.experiment.selection.network_graph import INTERFACE
from sim.scenario.analysis.words import format_percentage
from sim.ui.report.networks.arrangement import Positions, circular_layout, graph_layout
from sim.ui.report.networks.groups import Groups, groups_by_position, groups_by_structure
from sim.ui.report.networks.map_layout import MapLayout, as_positions, fitted, map_layout, spread

MOST_VERTICES = 100
"""Maximum number of vertices that are drawn one by one."""
MAP_IN, LARGEST_IN = (11.0, 7.5), (15.0, 9.0)
NAME_CHARS = 28
LEAST_SHOWN = 0.005
"""The utilization from which the links and interfaces within a vertex get a line of text."""


@dataclass
class DrawnVertex:
    """A site or a group of sites. `inner` is the highest utilization of the links and interfaces in it, or nan."""

    lines: list[str]
    is_used: bool
    is_group: bool
    inner: float
    sites: list[str]


@dataclass
class LoadContent:
    """What is drawn. `loads` has the highest utilization from one vertex to another; nan if none is known."""

    vertices: dict[str, DrawnVertex]
    loads: dict[tuple[str, str], float]
    positions: Positions
    on_map: MapLayout | None
    notes: list[str]


def load_content(network: nx.DiGraph) -> LoadContent:
    """Return the content for a graph of `Results.network_graph`. An interface is shown as a part of its site."""
    site_of = {name: one["site"] if one["kind"] == INTERFACE else name for name, one in network.nodes(data=True)}
    sites = nx.Graph()
    sites.add_nodes_from((name, one) for name, one in network.nodes(data=True) if site_of[name] == name)
    sites.add_edges_from((a, b) for a, b in network.edges if site_of[a] != site_of[b])
    on_map = map_layout(sites, MAP_IN)
    groups = [[name] for name in sites]
    if len(sites) > MOST_VERTICES:
        groups = groups_by_position(on_map.positions) if on_map else groups_by_structure(sites)
    group_of = {name: group[0] for group in groups for name in group}
    loads: dict[tuple[str, str], float] = {}
    interfaces: dict[str, float] = {}
    for a, b, utilization in network.edges(data="utilization"):
        ends = group_of[site_of[a]], group_of[site_of[b]]
        if (site_of[a], site_of[b]) == (a, b):
            loads[ends] = _higher(loads.get(ends, math.nan), utilization)
        else:
            interfaces[ends[0]] = _higher(interfaces.get(ends[0], math.nan), utilization)
    vertices = {
        group[0]: _vertex(sites, group, loads.pop((group[0], group[0]), math.nan), interfaces.get(group[0], math.nan))
        for group in groups
    }
    positions = _positions(groups, loads, on_map, is_routed=network.graph["routed"])
    return LoadContent(vertices, loads, positions, on_map, list(_notes(len(sites), len(groups), on_map)))


def _higher(first: float, second: float) -> float:
    """Return the higher value; nan only if both are."""
    return second if math.isnan(first) or second > first else first


def _vertex(sites: nx.Graph, group: list[str], within: float, interface: float) -> DrawnVertex:
    nodes, sources = ([one for name in group for one in sites.nodes[name][key]] for key in ("nodes", "sources"))
    lines = [_group_name(group) if len(group) > 1 else group[0]]
    if nodes:
        lines.append(f"{len(nodes):,} nodes" if len(nodes) > 1 else nodes[0])
    if sources:
        lines.append(f"({shorten(', '.join(dict.fromkeys(sources)), NAME_CHARS, placeholder=' …')})")
    inner = {"within": within, "interface": interface}
    lines += [f"{label} {format_percentage(load)}" for label, load in inner.items() if load >= LEAST_SHOWN]
    return DrawnVertex(lines, bool(nodes or sources), len(group) > 1, _higher(within, interface), group)


def _group_name(group: list[str]) -> str:
    """Return `8 × pod-1-edge` for numbered names, or else the first name and the number of the others."""
    stems = {name.rstrip("0123456789").rstrip("-_ ") for name in group}
    if len(stems) == 1 and (stem := stems.pop()):
        return f"{len(group):,} × {stem}"
    return f"{group[0]} + {len(group) - 1:,} more"


def _positions(
    groups: Groups, links: Iterable[tuple[str, str]], on_map: MapLayout | None, *, is_routed: bool
) -> Positions:
    names = [group[0] for group in groups]
    if on_map:
        centres = np.array([np.mean([on_map.positions[name] for name in group], axis=0) for group in groups])
        return spread(as_positions(names, centres), apart_in(len(names)))
    if len(names) < 3:
        return {name: (4.0 * number, 0.0) for number, name in enumerate(names)}
    graph = nx.Graph()
    graph.add_nodes_from(names)
    graph.add_edges_from(links)
    positions = graph_layout(graph) if is_routed else circular_layout(sorted(names))
    points = np.array(list(positions.values()))
    points = fitted(points, (1.0, 1.0)) * np.ptp(points, axis=0).max()
    size_in = np.maximum(np.ptp(points, axis=0), 1e-9)
    return as_positions(positions, points * np.minimum(1.6, LARGEST_IN / size_in))


def apart_in(vertices: int) -> float:
    """Return the least distance between the vertices of a map."""
    return 1.2 if vertices <= 16 else 0.55


def _notes(sites: int, groups: int, on_map: MapLayout | None) -> Iterator[str]:
    if groups < sites:
        yield f"{sites:,} vertices in {groups} groups; arrows and markers show the busiest link between and in groups."
    if on_map and (count := len(on_map.unlocated)):
        subject = f"{on_map.unlocated[0]} has" if count == 1 else f"{on_map.unlocated[0]} and {count - 1:,} more have"
        yield f"{subject} no coordinates; such vertices are drawn among their neighbours."
