"""The hosts, coordinates and misspelt attributes of a graph, from Python and from a file."""

from pathlib import Path
from typing import Any

import networkx as nx
import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.model import Model
from sim.network import GraphError, fat_tree, from_graph
from sim.scenario import Scenario
from tests.raw_tables import gauge_table

SCENARIO = """
run: {duration: 3s, warmup: 1s}
services: {api: {instances: 16, cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(200/s)}}
"""
pytestmark = pytest.mark.filterwarnings("error::UserWarning")


def load(topology: Any, folder: Path | None = None) -> Scenario:
    return sim.load_text(SCENARIO, "s.yaml", {"network.topology": topology}, folder=folder)


def model_of(topology: Any, folder: Path | None = None) -> Model:
    return load(topology, folder).resolve("baseline")


def zoo_map() -> nx.MultiGraph:
    """Two cables join north and south, which are 2,000 km or 10 ms of fibre apart."""
    graph = nx.MultiGraph([(0, 1), (0, 1), (1, 1)])
    graph.add_node(0, label="north", Latitude=60.0, Longitude=10.0, Country="Norway", Internal=1)
    graph.add_node(1, label="south", Latitude=42.0, Longitude=10.0, Country="Italy", Internal=1)
    nx.set_edge_attributes(graph, 1e9, "LinkSpeedRaw")
    return graph


def test_instances_run_on_the_hosts_of_a_generated_graph() -> None:
    graph = fat_tree(4)
    nx.set_edge_attributes(graph, "10us", "latency")
    nx.set_edge_attributes(graph, "1Gbps", "bandwidth")
    scenario = load(from_graph(graph)).changed({"traffic.users.from": {"vertex": "core-1"}})
    links = gauge_table(sim.run(scenario, workers=1, replications=1)).query("kind == 'link' and utilization > 0")
    assert links["name"].str.startswith("host-").sum() == 16
    generated = model_of({"fat_tree": {"k": 4, "latency": "10us", "bandwidth": "1Gbps"}})
    model = scenario.resolve("baseline")
    assert (model.nodes, model.network) == (generated.nodes, generated.network)


@pytest.mark.parametrize("name, write", [("g.gml", nx.write_gml), ("g.graphml", nx.write_graphml)])
def test_a_file_keeps_its_hosts(tmp_path: Path, name: str, write: Any) -> None:
    write(fat_tree(4), tmp_path / name)
    model = model_of({"graph": {"file": name, "latency": "1ms", "vertices": {"host-2": {"pos": [1, 2]}}}}, tmp_path)
    assert [node.site for node in model.nodes] == [f"host-{i}" for i in range(1, 17)]
    assert model.nodes[1].rack == "pod-1-edge-1"


def test_the_hosts_of_a_written_graph() -> None:
    def sites(**flags: bool) -> set[str]:
        vertices = {name: {"host": flag} for name, flag in flags.items()}
        links = [{"between": ["a", "b"]}, {"between": ["b", "c"]}]
        return {
            node.site for node in model_of({"graph": {"latency": "1ms", "links": links, "vertices": vertices}}).nodes
        }

    assert (sites(), sites(b=False), sites(b=True)) == ({"a", "b", "c"}, {"a", "c"}, {"b"})
    with pytest.raises(ScenarioErrors, match="every vertex has host: false"):
        sites(a=False, b=False, c=False)


@pytest.mark.parametrize("keys", [{}, {"latency": "3ms"}, {"latency": "3ms", "geographic": True}])
def test_a_map_gives_the_same_network_as_its_file(tmp_path: Path, keys: dict[str, Any]) -> None:
    graph = zoo_map()
    if "geographic" in keys:
        graph.add_edge(1, 2)
    nx.write_graphml(graph, tmp_path / "map.graphml")
    network = model_of(from_graph(graph, **keys)).network
    assert network == model_of({"graph": {"file": "map.graphml", **keys}}, tmp_path).network
    is_map = keys != {"latency": "3ms"}
    ends = ("north", "south") if is_map else ("0", "1")
    link = network.links[ends]
    assert (link.latency.mean(), link.bandwidth_bps) == ((0.01, 2e9) if is_map else (0.003, None))
    assert network.sites[ends[0]].latitude == 60.0


def test_a_default_latency_that_is_added_later_keeps_names_and_latencies() -> None:
    topology = from_graph(zoo_map())
    topology["graph"]["latency"] = "3ms"
    assert model_of(topology).network.links["0", "1"].latency.mean() == 0.003


def test_a_vertex_without_coordinates_is_named() -> None:
    graph = zoo_map()
    graph.add_edge(1, "far")
    with pytest.raises(ScenarioErrors, match=r"far has no location .* geographic: true"):
        load(from_graph(graph))


@pytest.mark.parametrize(
    "edge, vertex, expected",
    [
        ({"bandwith": "1Gbps"}, {}, r"bandwith of the edge 0 – 1 and 2 more is unknown \(did you mean bandwidth"),
        ({"latency_ms": 3}, {}, "did you mean latency"),
        ({}, {"zoen": "a"}, r"zoen of the vertex 0 and 3 more is unknown \(did you mean zone"),
        ({}, {"lattitude": 3}, "did you mean latitude"),
        ({}, {"host": "db.example.com"}, "is not a flag"),
        ({}, {"host": False}, "false at every vertex"),
        ({}, {"lat": 500, "lon": 0}, "is not a known place"),
    ],
)
def test_an_unusable_attribute_gives_one_warning(edge: dict[str, Any], vertex: dict[str, Any], expected: str) -> None:
    graph = nx.Graph()
    graph.add_nodes_from(range(4), **vertex)
    nx.add_path(graph, range(4), **edge)
    with pytest.warns(UserWarning, match=expected) as caught:
        topology = from_graph(graph, latency="1ms")
    assert [warning.filename for warning in caught] == [__file__]
    assert model_of(topology) == model_of(from_graph(nx.path_graph(4), latency="1ms"))


def test_attributes_for_other_purposes_give_no_warning() -> None:
    graph = nx.Graph()
    graph.add_edge("a", "b", weight=1, cost=2, length=3, capacity=4, latency="1ms", latency_ms=1)
    graph.add_node("a", cost=1, rank=2, name="x", hostname="y", pos=(1, 2, 3))
    assert from_graph(graph) == {"graph": {"links": [{"between": ["a", "b"], "latency": "1ms"}]}}
    with pytest.raises(GraphError, match="got the keyword bandwith; must be"):
        from_graph(graph, bandwith="1Gbps")


def test_a_vertex_without_edges_is_left_out() -> None:
    graph = nx.Graph([("a", "b")])
    graph.add_node("c", pos=(0, 1), host=True)
    with pytest.warns(UserWarning, match="the vertex c is left out"):
        assert list(model_of(from_graph(graph, latency="1ms")).network.sites) == ["a", "b"]


def test_a_misspelt_attribute_of_the_vertices_of_a_file_gives_one_note(tmp_path: Path) -> None:
    graph = nx.path_graph(3)
    nx.set_node_attributes(graph, "a", "zoen")
    nx.write_graphml(graph, tmp_path / "g.graphml")
    notes = load({"graph": {"file": "g.graphml", "latency": "1ms"}}, tmp_path).notes
    [note] = [note for note in notes if "zoen" in str(note)]
    assert "zoen of the vertex 0 and 2 more is unknown" in str(note) and "you mean zone?" in str(note)


def test_the_same_mistake_on_many_edges_is_one_error() -> None:
    graph = nx.path_graph(40)
    nx.set_edge_attributes(graph, {edge: 1.5 * sum(edge) for edge in graph.edges}, "latency")
    graph.edges[7, 8]["loss"] = "100%"
    with pytest.raises(ScenarioErrors) as caught:
        load(from_graph(graph))
    latency, loss = caught.value.messages
    assert "links[0].latency: got 1.5" in latency and latency.endswith("(38 more links have the same mistake)")
    assert "links[7].loss" in loss and "same mistake" not in loss
