"""Convert networkx graphs and graph files to the topology syntax of scenarios.

Edge attributes are the keys of a link (`latency: 1ms`, `bandwidth: 10Gbps` …), and vertex attributes are `zone` and
`rack`. `_maps` reads labels and coordinates; other attributes are ignored.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sim.core.encodings import encoding_of
from sim.core.errors import DsimError
from sim.model.network._gml import read_gml

if TYPE_CHECKING:
    import networkx as nx

EDGE_KEYS = ("latency", "jitter", "loss", "bandwidth", "sharing")
VERTEX_KEYS = ("zone", "rack")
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


def from_graph(graph: nx.Graph) -> dict[str, Any]:
    """Return the value of `network.topology` for a networkx graph.

    An edge of an undirected graph is a link in both directions. Attributes of edges are those of a link as a scenario
    writes them, with units: `latency="1ms"`, `bandwidth="10Gbps"`; attributes of vertices `zone` and `rack`.
    Raises: GraphError for parallel edges.
    """
    check_simple(graph)
    links = [{**_link_ends(graph, a, b), **attributes} for a, b, attributes in edges_of(graph)]
    vertices = {
        str(name): found for name, data in graph.nodes(data=True) if (found := _select_attributes(data, VERTEX_KEYS))
    }
    return {"graph": {"links": links} | ({"vertices": vertices} if vertices else {})}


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
