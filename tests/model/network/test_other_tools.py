"""The graphs of other tools are read as they are meant, or a note names what is not read."""

from pathlib import Path

import networkx as nx
import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.network import from_graph
from sim.scenario import Scenario

SCENARIO = """
nodes: {app: {count: 1, at: [b]}, own: {count: 1, at: [b], bandwidth: 1Gbps}}
services: {api: {nodes: [app, own], instances: 2, io: 1ms, response: 1MB}}
traffic: {users: {to: api, from: {vertex: a}, arrivals: poisson(1/s)}}
"""
WRITERS = {"g.gml": nx.write_gml, "g.graphml": nx.write_graphml, "g.edgelist": nx.write_edgelist}


def load(folder: Path, graph: object) -> Scenario:
    return sim.load_text(SCENARIO, "s.yaml", {"network.topology": {"graph": graph}}, folder=folder)


def saved(folder: Path, graph: nx.Graph, name: str = "g.gml") -> Scenario:
    WRITERS[name](graph, folder / name)
    return load(folder, name)


def notes(scenario: Scenario) -> str:
    return " ".join(map(str, scenario.notes))


def shadow_graph(up: str = "10 Mbit", **edge: object) -> nx.Graph:
    graph = nx.Graph()
    graph.add_edge("a", "b", latency="40 ms", packet_loss=0.2, **edge)
    graph.add_edges_from([("a", "a"), ("b", "b")], latency="2 ms", packet_loss=0.0)
    graph.add_node("b", host_bandwidth_up=up, host_bandwidth_down="10 Mbit")
    return graph


@pytest.mark.parametrize("name", WRITERS)
def test_loss_is_applied_and_the_rest_is_named(tmp_path: Path, name: str) -> None:
    scenario = saved(tmp_path, shadow_graph(weight=3, mtu=1500), name)
    links = scenario.resolve("baseline").network.links
    assert {pair: (link.latency.mean(), link.loss) for pair, link in links.items()} == {
        ("a", "b"): (0.04, 0.2),
        ("b", "a"): (0.04, 0.2),
    }
    assert "to itself is not read at the vertex a and 1 more" in notes(scenario)
    assert "attributes weight and mtu are not read" in notes(scenario) and "packet_loss" not in notes(scenario)


@pytest.mark.parametrize("up, expected_bps", [("10 Mbit", 1e7), ("1 Gbit", 1e7), ("512 Kibit", 2**19), ("2Mbps", 2e6)])
def test_the_nodes_of_a_vertex_have_its_host_bandwidth(tmp_path: Path, up: str, expected_bps: float) -> None:
    scenario = saved(tmp_path, shadow_graph(up))
    assert [node.bandwidth_bps for node in scenario.resolve("baseline").nodes] == [expected_bps, 1e9]
    assert ("the lower one in both directions" in notes(scenario)) == (up != "10 Mbit")


def test_bandwidths_that_cannot_be_applied_are_named(tmp_path: Path) -> None:
    graph = shadow_graph()
    graph.add_node("a", bandwidthup=1024, host_bandwidth="1Mbps")
    text = notes(saved(tmp_path, graph))
    assert "attribute bandwidthup is not read" in text and "not the clients of users" in text


def test_a_networkx_graph_is_read_like_its_file(tmp_path: Path) -> None:
    graph = shadow_graph(max_queue_size=100)
    with pytest.warns(UserWarning, match="not read") as caught:
        model = load(tmp_path, from_graph(graph)["graph"]).resolve("baseline")
    expected = saved(tmp_path, graph).resolve("baseline")
    assert (model.network, model.nodes) == (expected.network, expected.nodes)
    assert len(caught) == 2 and "max_queue_size" in str(caught[1].message)
    assert graph.has_edge("a", "a") and "packet_loss" in graph.edges["a", "b"]


def test_the_defaults_of_graphml_apply(tmp_path: Path) -> None:
    graph = nx.Graph([("a", "b", {"latency": "1ms"}), ("b", "c", {"latency": "1ms", "loss": "1%"})])
    graph.graph["edge_default"] = {"loss": "5%"}
    links = saved(tmp_path, graph, "g.graphml").resolve("baseline").network.links
    assert (links["a", "b"].loss, links["b", "c"].loss) == (0.05, 0.01)


@pytest.mark.parametrize(
    "text",
    [
        "a b 5ms",
        "a b 5 ms",
        "a,b,5 ms",
        "from,to,Latency (ms)\na,b,5",
        "from,to,delay,loss\na,b,5ms,",
        'src;dst;"latency"\n;;\na;b;"5ms"',
        "a b 5ms\nb a 5ms",
    ],
)
def test_an_edge_list_gives_a_latency(tmp_path: Path, text: str) -> None:
    (tmp_path / "g.edgelist").write_text(text, "utf-8")
    assert load(tmp_path, "g.edgelist").resolve("baseline").network.links["b", "a"].latency.mean() == 0.005


def test_the_weights_of_an_edge_list_are_named(tmp_path: Path) -> None:
    (tmp_path / "g.edgelist").write_text("a b 3.5\n", "utf-8")
    assert "attribute weight is not read" in notes(load(tmp_path, {"file": "g.edgelist", "latency": "1ms"}))


@pytest.mark.parametrize(
    "text, message",
    [
        ("a b 3.5", "latency of the edge a – b is missing.* weight is not read"),
        ("a b 5ms 1Gbps", "line 1: .* name other columns in a first line"),
        ("u,v,cost\na,b,3", "line 1: .* name other columns in a first line"),
        ("from,to,latency,packet_loss\na,b,5ms,#DIV/0!", "got #DIV/0!"),
        ("a b 5ms\nb a 9ms", "line 2: .* an earlier line gives this edge other values"),
        ("a b {'latency': 5ms}", "line 1: .* must be a mapping"),
    ],
)
def test_an_unclear_edge_list_is_refused(tmp_path: Path, text: str, message: str) -> None:
    (tmp_path / "g.edgelist").write_text(text, "utf-8")
    with pytest.raises(ScenarioErrors, match=message):
        load(tmp_path, "g.edgelist")
