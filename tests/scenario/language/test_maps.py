"""A map gives the same network in GML as in GraphML."""

from itertools import product
from pathlib import Path

import networkx as nx
import pytest

import sim

SCENARIO = """\
network: {topology: {graph: {file: %s, geographic: true}}}
nodes: {far: {at: [East]}}
services: {api: {nodes: far, cpu: 1us}}
traffic: {users: {to: api, from: {vertex: West}, arrivals: poisson(50/s)}}
"""
RELAYS = ("Relay", "Relay"), ("Relay", "Relay", "Relay 1"), (None, ""), ("2", None), ("Köln", "Köln"), ("A", "B")


def gml(graph: nx.Graph) -> str:
    """Write a graph as the Topology Zoo does: without declaring its parallel edges."""
    parts = [("node", {"id": vertex, **data}) for vertex, data in graph.nodes(data=True)]
    parts += [("edge", {"source": a, "target": b, **data}) for a, b, data in graph.edges(data=True)]
    lines = [f"{kind} [ {' '.join(f'{key} {value!r}' for key, value in data.items())} ]" for kind, data in parts]
    return "\n".join(["Creator 'a graph [tool]'", "graph", "[", *lines, "]"]).replace("'", '"')


@pytest.mark.parametrize("relays, extra", list(product(RELAYS, ([], [(1, 0)], [(1, 1)]))))
def test_repeated_labels_parallel_edges_and_loops(tmp_path: Path, relays: tuple, extra: list) -> None:
    labels = "West", *relays, "East"
    graph = nx.path_graph(len(labels), nx.MultiGraph)
    graph.add_edges_from(extra)
    nx.set_edge_attributes(graph, 1e9, "LinkSpeedRaw")
    for vertex, label in enumerate(labels):
        graph.add_node(vertex, Latitude=50.0, Longitude=9 * vertex / (len(labels) - 1))
        graph.nodes[vertex].update({} if label is None else {"label": label})
    nx.write_graphml(graph, tmp_path / "net.graphml")
    (tmp_path / "net.gml").write_text(gml(graph), "cp1252" if extra else "utf-8-sig")
    links, expected = (
        sim.load_text(SCENARIO % name, "s.yaml", folder=tmp_path).resolve("baseline").network.links
        for name in ("net.gml", "net.graphml")
    )
    assert links == expected and len(links) == 2 * (len(labels) - 1)
    assert sum(link.latency.mean() for link in links.values()) == pytest.approx(2 * 643 / 200_000, abs=2e-5)
    assert max(link.bandwidth_bps for link in links.values()) == (2e9 if (1, 0) in extra else 1e9)
