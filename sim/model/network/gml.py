"""Read GML as maps are published: with repeated or missing labels, undeclared parallel edges, and in any encoding."""

import re
from pathlib import Path
from typing import TYPE_CHECKING

from sim.core.encodings import decode_text
from sim.model.network.maps import distinct_names

if TYPE_CHECKING:
    import networkx as nx

_GRAPH_START = re.compile(r'"[^"]*"|#.*|(\bgraph\s*\[)')
"""Strings and comments match too, so that their content is skipped."""


def read_gml(path: Path) -> nx.Graph:
    """Return the graph with its vertices named by their labels. Raises: NetworkXError."""
    import networkx as nx

    text = decode_text(path.read_bytes())
    try:
        graph = nx.parse_gml(text, label=None)
    except nx.NetworkXError as error:
        if "is duplicated" not in str(error):
            raise
        declared = _GRAPH_START.sub(lambda match: f"{match[0]} multigraph 1 " if match[1] else match[0], text)
        graph = nx.parse_gml(declared, label=None)
    labels = {vertex: str(data.pop("label", "")) for vertex, data in graph.nodes(data=True)}
    return nx.relabel_nodes(graph, distinct_names(labels))
