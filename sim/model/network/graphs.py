"""Convert networkx graphs and graph files to the topology syntax of scenarios.

Edge attributes are the keys of a link (`latency: 1ms`, `bandwidth: 10Gbps` …), and vertex attributes are `zone`,
`rack`, `host` and `host_bandwidth`. `maps` reads labels and coordinates, and `other_tools` the names of other tools.
"""

import os
import warnings
from collections.abc import Iterator, Mapping
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.model.network.attributes import (
    MAP_KEYS,
    first_of,
    host_flag,
    hosts_among,
    misspellings,
    number_pair,
    place_of,
)
from sim.model.network.edge_lists import read_edge_list
from sim.model.network.gml import read_gml
from sim.model.network.maps import COORDINATES, SPEED, location_attribute, with_parallel_cables_merged
from sim.model.network.other_tools import HOST_BANDWIDTH, SELF_LOOPS, Skipped, translated, unread_attributes

if TYPE_CHECKING:
    import networkx as nx

EDGE_KEYS = ("latency", "jitter", "loss", "bandwidth", "sharing", "buffer")
VERTEX_KEYS = ("zone", "rack", "host")
_COPIED_KEYS = ("zone", "rack", HOST_BANDWIDTH)
"""The attributes of a vertex that a scenario writes in the same way."""
SUFFIXES = (".graphml", ".gml", ".edgelist")


class GraphError(DsimError):
    """A graph that cannot be read, or that is not a valid network."""


def read_graph(path: Path) -> nx.Graph:
    """Read a graph or digraph from a GraphML, GML or edge list file, with string vertex names. Raise GraphError if
    invalid."""
    if not os.path.isfile(path):  # False for a name that is too long, too
        raise GraphError(f"{path}: there is no such file; give the path of a GraphML, GML or edge list file")
    suffix = path.suffix.lower()
    if suffix not in SUFFIXES:
        raise GraphError(f"{path}: got a name ending in {path.suffix!r}; must be .graphml, .gml or .edgelist")
    import networkx as nx

    try:
        graph = {".edgelist": read_edge_list, ".gml": read_gml, ".graphml": _read_graphml}[suffix](path)
    except RecursionError:
        raise GraphError(f"{path}: cannot be read as {suffix[1:]}: it is nested too deeply; must be flatter") from None
    except Exception as error:  # the readers raise whatever the parsers below them do
        reason = (str(error).splitlines() or [type(error).__name__])[0]
        raise GraphError(f"{path}: cannot be read as {suffix[1:]}: {reason}") from None
    if not isinstance(graph, nx.Graph):
        raise GraphError(f"{path}: has {len(graph)} graphs; must be one")
    return nx.relabel_nodes(graph, str)


def _read_graphml(path: Path) -> nx.Graph:
    """Read GraphML. networkx reads the `default` of an attribute, but does not give it to the edges or vertices."""
    import networkx as nx

    graph = nx.read_graphml(path)
    for kind, items in (("edge", graph.edges(data=True)), ("node", graph.nodes(data=True))):
        for *_, attributes in items:
            attributes.update(graph.graph.get(f"{kind}_default", {}) | attributes)
    return graph


def as_network(graph: nx.Graph) -> tuple[nx.Graph, Skipped]:
    """Return a graph with dsim's attributes and one edge for each link, and what was skipped. Raises: GraphError."""
    graph, skipped = translated(graph)
    graph = with_parallel_cables_merged(graph, EDGE_KEYS)
    check_simple(graph)
    return graph, skipped


def from_graph(graph: nx.Graph, *, geographic: bool | None = None, **defaults: Any) -> dict[str, Any]:
    """Return the value of `network.topology` for a networkx graph, which is read as a graph file would be.

    An edge of an undirected graph is a link in both directions. Attributes of edges are those of a link as a scenario
    writes them, with units: `latency="1ms"`, `bandwidth="10Gbps"`. Vertices may have `zone`, `rack`, `host`,
    `host_bandwidth`, `latitude` and `longitude` (or `city`), and `pos`. A warning names vertices without edges,
    misspelt attributes, unread attributes that look like properties of a network, and self-loops outside of maps.

    Args:
        geographic: whether to use the labels, coordinates and link speeds of a map from the Internet Topology Zoo; by
            default only if an edge would otherwise have no latency.
        defaults: link keys for the edges that lack them, such as `latency="1ms"`.

    Raises: GraphError for parallel edges, except in a map, and for a default that is not a link key.
    """
    if wrong := [key for key in defaults if key not in EDGE_KEYS]:
        raise GraphError(f"from_graph: got the keyword {wrong[0]}; must be {listed(['geographic', *EDGE_KEYS], 'or')}")
    graph, skipped = as_network(_without_results(graph))
    is_map = geographic
    if is_map is None:
        is_incomplete = "latency" not in defaults and any("latency" not in found for *_, found in edges_of(graph))
        is_map = is_incomplete and any(place_of(data) for _, data in graph.nodes(data=True))
    if any(place_of(data) for _, data in graph.nodes(data=True)):  # published maps often have them
        skipped.pop(SELF_LOOPS, None)
    for text in (*skipped.values(), *_ignored_parts(graph, is_map=is_map)):
        warnings.warn(f"from_graph: {text}", stacklevel=2)
    links = []
    for a, b, data in graph.edges(data=True):
        speed = {"bandwidth": f"{data[SPEED]}bps"} if is_map and data.get(SPEED) else {}
        links.append(_link_ends(graph, str(a), str(b)) | speed | _select_attributes(data, EDGE_KEYS))
    vertices = _written_vertices(graph, with_labels=is_map)
    has_map_keys = any("location" in keys or "label" in keys for keys in vertices.values())
    settings = defaults | ({"geographic": geographic} if geographic is not None and has_map_keys else {})
    return {"graph": settings | {"links": links} | ({"vertices": vertices} if vertices else {})}


def _without_results(graph: nx.Graph) -> nx.Graph:
    """Return the network that a graph from `Results.network_graph` describes, or any other graph as it is. Such a graph
    has the mean of each latency, and neither buffers nor modes of sharing."""
    if not {"scenario", "variant", "routed"} <= graph.graph.keys():
        return graph
    network = graph.__class__()
    for name, data in graph.nodes(data=True):
        if data.get("kind") != "interface":
            network.add_node(name, **_select_attributes(data, (*VERTEX_KEYS, "latitude", "longitude", "pos")))
    for a, b, data in graph.subgraph(network).edges(data=True):
        latency_s, bandwidth_bps = (
            data.get("latency_s", 0.0) + data.get("jitter_s", 0.0),
            data.get("bandwidth_bps", inf),
        )
        keys = {"latency": f"{latency_s!r}s"} | ({"bandwidth": f"{bandwidth_bps!r}bps"} if bandwidth_bps < inf else {})
        keys |= _select_attributes(data, EDGE_KEYS)  # what the user has added since
        if isinstance(keys.get("loss"), float):
            keys["loss"] = f"{100.0 * data['loss']!r}%"
        network.add_edge(a, b, **keys)
    return network


def _written_vertices(graph: nx.Graph, *, with_labels: bool) -> dict[str, dict[str, Any]]:
    """Return the entries of `vertices` in a scenario. A vertex without edges has none, since only links define one."""
    linked = {str(name): data for name, data in graph.nodes(data=True) if graph.degree[name]}
    flags = {name: host_flag(data) for name, data in linked.items()}
    hosts = set(hosts_among(flags) if set(flags.values()) != {None} else ())
    vertices = {}
    for name, data in linked.items():
        place, pos = place_of(data), number_pair(data.get("pos"))
        optional = {
            "host": name in hosts,
            "label": with_labels and str(data.get("label", "")).strip(),
            "location": place and [place.latitude, place.longitude],
            "pos": pos and list(pos),
        }
        if keys := _select_attributes(data, _COPIED_KEYS) | {key: one for key, one in optional.items() if one}:
            vertices[name] = keys
    return vertices


def _ignored_parts(graph: nx.Graph, *, is_map: bool) -> Iterator[str]:
    """Yield one sentence for each kind of thing that seems meant for the network, but is not used."""
    edges = ((f"{a} – {b}", data) for a, b, data in graph.edges(data=True))
    yield from (text for _, text in misspellings("edge", edges, EDGE_KEYS))
    yield from (text for _, text in ignored_vertex_attributes(graph))
    yield from (text for _, text in _unread_attributes(graph, is_map=is_map, only_network=True))
    if isolated := [str(name) for name, degree in graph.degree if not degree]:
        verb = "are" if len(isolated) > 1 else "is"
        yield f"{first_of('vertex', isolated)} {verb} left out, since no edge leads there"


def _unread_attributes(graph: nx.Graph, *, is_map: bool, only_network: bool = False) -> Iterator[tuple[str, str]]:
    """Yield a sentence about the attributes that dsim does not know, for edges and for vertices.

    Misspelt attributes have sentences of their own.
    """
    edges, vertices = [data for *_, data in graph.edges(data=True)], [data for _, data in graph.nodes(data=True)]
    coordinates = [name for pair in COORDINATES for name in pair]
    for noun, items, keys, others in (
        ("edge", edges, EDGE_KEYS, [SPEED] if is_map else []),
        ("vertex", vertices, (*VERTEX_KEYS, *MAP_KEYS), [HOST_BANDWIDTH, *coordinates]),
    ):
        misspelt = dict(misspellings(noun, (("", data) for data in items), keys))
        yield from unread_attributes(noun, items, [*keys, *others, *misspelt], only_network=only_network)


def ignored_vertex_attributes(graph: nx.Graph) -> Iterator[tuple[str, str]]:
    """Yield each attribute of vertices that is misspelt or has an unusable value, with a sentence about it."""
    vertices = [(str(name), data) for name, data in graph.nodes(data=True)]
    yield from misspellings("vertex", vertices, (*VERTEX_KEYS, *MAP_KEYS))
    if names := [name for name, data in vertices if "host" in data and host_flag(data) is None]:
        yield "host", f"the attribute host of {first_of('vertex', names)} is not a flag; write true or false"
    if vertices and all(host_flag(data) is False for _, data in vertices):
        yield "host", "the attribute host is false at every vertex; set it to true where nodes may be placed"
    if names := [name for name, data in vertices if location_attribute(data) is not None and not place_of(data)]:
        advice = "give a latitude and a longitude in degrees"
        yield "location", f"the location of {first_of('vertex', names)} is not a known place; {advice}"


def check_simple(graph: nx.Graph) -> None:
    """Raise GraphError if the graph has parallel edges or a self-loop."""
    if graph.is_multigraph():
        for a, b, _ in graph.edges(keys=True):
            if graph.number_of_edges(a, b) > 1:
                raise GraphError(f"the edge from {a} to {b} appears {graph.number_of_edges(a, b)} times; keep one")
    loop = next((a for a, b in graph.edges() if a == b), None)
    if loop is not None:
        raise GraphError(f"an edge leads from {loop} to itself; remove it: messages within a vertex have no latency")


def edges_of(graph: nx.Graph) -> Iterator[tuple[str, str, dict[str, Any]]]:
    """Yield the two vertex names of each edge, with those of its attributes that are link keys."""
    for a, b, attributes in graph.edges(data=True):
        yield str(a), str(b), _select_attributes(attributes, EDGE_KEYS)


def _link_ends(graph: nx.Graph, a: str, b: str) -> dict[str, Any]:
    return {"from": a, "to": b} if graph.is_directed() else {"between": [a, b]}


def _select_attributes(attributes: Mapping[str, Any], keys: tuple[str, ...]) -> dict[str, Any]:
    return {key: attributes[key] for key in keys if key in attributes}
