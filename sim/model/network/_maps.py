"""Graphs with coordinates, in the conventions of the Internet Topology Zoo: vertices have `label`, `Latitude` and
`Longitude`, and edges `LinkSpeedRaw` in bits per second."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import networkx as nx

SPEED = "LinkSpeedRaw"
COORDINATES = (("latitude", "longitude"), ("lat", "lon"), ("lat", "lng"))


def location_attribute(attributes: Mapping[str, Any]) -> Any:
    """Return a vertex's coordinates or `city` as a scenario writes them, or None."""
    given = {str(key).lower(): value for key, value in attributes.items()}
    return next(([given[a], given[b]] for a, b in COORDINATES if a in given and b in given), given.get("city"))


def with_labels_as_names(graph: nx.Graph) -> nx.Graph:
    """Name the vertices by their labels. A label that is not unique is followed by the vertex's id."""
    import networkx as nx

    labels = {name: str(data.get("label", "")).strip() or name for name, data in graph.nodes(data=True)}
    counts = Counter(labels.values())
    return nx.relabel_nodes(graph, {name: f"{one} {name}" if counts[one] > 1 else one for name, one in labels.items()})


def with_parallel_cables_merged(graph: nx.Graph, link_keys: tuple[str, ...]) -> nx.Graph:
    """Merge the parallel edges of a map and add up their speeds, unless edges have any of the `link_keys`."""
    import networkx as nx

    is_map = any(location_attribute(data) for _, data in graph.nodes(data=True))
    if not (is_map and graph.is_multigraph()) or any(set(data) & set(link_keys) for *_, data in graph.edges(data=True)):
        return graph
    merged = nx.DiGraph(graph) if graph.is_directed() else nx.Graph(graph)
    for a, b, data in merged.edges(data=True):
        speeds = [cable[SPEED] for cable in graph[a][b].values() if SPEED in cable]
        if speeds and all(isinstance(speed, int | float) for speed in speeds):
            data[SPEED] = sum(speeds)
    return merged
