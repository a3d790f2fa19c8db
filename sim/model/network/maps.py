"""Graphs with coordinates, in the conventions of the Internet Topology Zoo: vertices have `label`, `Latitude` and
`Longitude`, and edges `LinkSpeedRaw` in bits per second."""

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


def distinct_names(labels: Mapping[Any, str]) -> dict[Any, str]:
    """Return a name for each vertex: its label, followed by its id if that is not unique, or else only its id."""
    counts = Counter(labels.values())
    names = {vertex: label for vertex, label in labels.items() if label.strip() and counts[label] == 1}
    taken = set(names.values())
    for vertex in (vertex for vertex in labels if vertex not in names):
        name = f"{labels[vertex]} {vertex}" if labels[vertex].strip() else str(vertex)
        while name in taken:
            name += f" {vertex}"
        names[vertex] = name
        taken.add(name)
    return names


def with_labels_as_names(graph: nx.Graph) -> nx.Graph:
    """Name the vertices by their labels."""
    import networkx as nx

    labels = {name: str(data.get("label", "")).strip() for name, data in graph.nodes(data=True)}
    return nx.relabel_nodes(graph, distinct_names(labels))


def with_parallel_cables_merged(graph: nx.Graph, link_keys: tuple[str, ...]) -> nx.Graph:
    """Merge the parallel edges of a map, and add up their speeds, unless edges have any `link_keys`."""
    import networkx as nx

    is_map = "GeoExtent" in graph.graph or any(location_attribute(data) for _, data in graph.nodes(data=True))
    if not is_map or any(set(data) & set(link_keys) for *_, data in graph.edges(data=True)):
        return graph
    if not graph.is_multigraph():
        return graph
    merged = nx.DiGraph(graph) if graph.is_directed() else nx.Graph(graph)
    for a, b, data in merged.edges(data=True):
        speeds = [cable[SPEED] for cable in graph[a][b].values() if SPEED in cable]
        if speeds and all(isinstance(speed, int | float) for speed in speeds):
            data[SPEED] = sum(speeds)
    return merged
