"""Convert networkx graphs and graph files to the topology syntax of scenarios.

Edge attributes are the keys of a link (`latency: 1ms`, `bandwidth: 10Gbps` …), and vertex attributes are `zone`,
`rack` and `host`. `_maps` reads labels and coordinates; other attributes are ignored, unless they look misspelt.
"""

from __future__ import annotations

import os
import warnings
from collections.abc import Iterator, Mapping
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sim.core.encodings import encoding_of
from sim.core.errors import DsimError
from sim.core.words import listed
from sim.model.network._attributes import (
    MAP_KEYS,
    first_of,
    host_flag,
    hosts_among,
    misspellings,
    number_pair,
    place_of,
)
from sim.model.network._gml import read_gml
from sim.model.network._maps import SPEED, location_attribute, with_parallel_cables_merged

if TYPE_CHECKING:
    import networkx as nx

EDGE_KEYS = ("latency", "jitter", "loss", "bandwidth", "sharing", "buffer")
VERTEX_KEYS = ("zone", "rack", "host")
SUFFIXES = (".graphml", ".gml", ".edgelist")
_ENDS = frozenset((("from", "to"), ("source", "target"), ("src", "dst"), ("source", "destination")))
"""Accepted pairs of names for the first two columns (the two ends of an edge) of an edge list."""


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
        graph = {".edgelist": _read_edges, ".gml": read_gml, ".graphml": nx.read_graphml}[suffix](path)
    except RecursionError:
        raise GraphError(f"{path}: cannot be read as {suffix[1:]}: it is nested too deeply; must be flatter") from None
    except Exception as error:  # the readers raise whatever the parsers below them do
        reason = (str(error).splitlines() or [type(error).__name__])[0]
        raise GraphError(f"{path}: cannot be read as {suffix[1:]}: {reason}") from None
    if not isinstance(graph, nx.Graph):
        raise GraphError(f"{path}: has {len(graph)} graphs; must be one")
    return nx.relabel_nodes(graph, str)


def _read_edges(path: Path) -> nx.Graph:
    """Read an edge list with lines `a b` or `a b {'latency': '1ms'}`, or a table of edges with an optional header."""
    import networkx as nx

    data = path.read_bytes()
    lines = [line.partition("#")[0].strip() for line in data.decode(encoding_of(data)).splitlines()]
    edges = [line for line in lines if line]
    separator = next((sign for sign in ",;|\t" if edges and all(_is_separator(sign, line) for line in edges)), None)
    for number, line in enumerate(lines, 1):
        if line and len(line.split(separator)) < 2:
            raise ValueError(f"line {number}: got {line}; must have the two ends of an edge")
    first, *others = [[cell.strip(" \"'") for cell in line.split(separator)] for line in edges] or [[]]
    ends = {name for cells in others for name in cells[:2]}
    has_header = bool(others) and tuple(name.lower() for name in first[:2]) in _ENDS and ends.isdisjoint(first[:2])
    columns = [(name.lower(), str.strip) for name in first[2:]] if has_header else []
    return nx.parse_edgelist(
        edges[1:] if has_header else edges,
        delimiter=separator,
        nodetype=lambda name: name.strip(" \"'"),
        data=columns or True,
    )


def _is_separator(sign: str, line: str) -> bool:
    """Return whether `sign` separates the two ends of an edge on this line, rather than being part of a name."""
    before = line.partition("{")[0]
    return sign in before and (len(before.split()) != 2 or f"{sign} " in before or sign == "\t")


def from_graph(graph: nx.Graph, *, geographic: bool | None = None, **defaults: Any) -> dict[str, Any]:
    """Return the value of `network.topology` for a networkx graph, which is read as a graph file would be.

    An edge of an undirected graph is a link in both directions. Attributes of edges are those of a link as a scenario
    writes them, with units: `latency="1ms"`, `bandwidth="10Gbps"`. Vertices may have `zone`, `rack`, `host`, `latitude`
    and `longitude` (or `city`), and `pos`. A misspelt attribute, or a vertex without edges, gives a warning.

    Args:
        geographic: whether to use the labels, coordinates and link speeds of a map from the Internet Topology Zoo; by
            default only if an edge would otherwise have no latency.
        defaults: link keys for the edges that lack them, such as `latency="1ms"`.

    Raises: GraphError for parallel edges and loops, except in a map, and for a default that is not a link key.
    """
    if wrong := [key for key in defaults if key not in EDGE_KEYS]:
        raise GraphError(f"from_graph: got the keyword {wrong[0]}; must be {listed(['geographic', *EDGE_KEYS], 'or')}")
    graph = with_parallel_cables_merged(_without_results(graph), EDGE_KEYS)
    check_simple(graph)
    for text in _ignored_parts(graph):
        warnings.warn(f"from_graph: {text}", stacklevel=2)
    is_map = geographic
    if is_map is None:
        is_incomplete = "latency" not in defaults and any("latency" not in found for *_, found in edges_of(graph))
        is_map = is_incomplete and any(place_of(data) for _, data in graph.nodes(data=True))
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
        if keys := _select_attributes(data, ("zone", "rack")) | {key: one for key, one in optional.items() if one}:
            vertices[name] = keys
    return vertices


def _ignored_parts(graph: nx.Graph) -> Iterator[str]:
    """Yield one sentence for each kind of thing that seems meant for the network, but is not used."""
    edges = ((f"{a} – {b}", data) for a, b, data in graph.edges(data=True))
    yield from (text for _, text in misspellings("edge", edges, EDGE_KEYS))
    yield from (text for _, text in _ignored_vertex_attributes(graph))
    if isolated := [str(name) for name, degree in graph.degree if not degree]:
        yield f"{first_of('vertex', isolated)} {'are' if isolated[1:] else 'is'} left out, since no edge leads there"


def _ignored_vertex_attributes(graph: nx.Graph) -> Iterator[tuple[str, str]]:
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
