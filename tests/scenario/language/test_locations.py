"""Latencies from cities, coordinates, maps and measured matrices."""

from pathlib import Path

import networkx as nx
import pytest

import sim
from sim.core.errors import DsimError
from sim.engine import simulate
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.sections.geography import read_place
from sim.ui.page.serving.session import _page_notes
from sim.ui.report.networks.content import link_label

REGIONS = """\
run: {duration: 5s, warmup: 1s}
network: {regions: {eu: [a], east-us: [b]}, %s}
nodes: {app: {count: 2, zones: [a, b]}}
services: {api: {nodes: app, instances: 2, io: 1ms}}
traffic: {users: {to: api, from: {region: eu}, arrivals: poisson(20/s)}}
"""
GRAPH = """\
network: {%s}
nodes: {app: {at: [south]}}
services: {api: {nodes: app, io: 1ms}}
traffic: {users: {to: api, from: {vertex: north}, arrivals: poisson(20/s)}}
"""
LOCATED = "locations: {eu: [60, 10], east-us: [42, 10]}"
"""2,000 km, or 10 ms of fibre."""
MATRIX = "matrix: {file: ping.csv, values: round_trip}"


def load(folder: Path, network: str, table: str = "", text: str = REGIONS):
    (folder / "ping.csv").write_text(table, encoding="utf-8")
    (folder / "s.yaml").write_text(text % network, encoding="utf-8")
    return sim.load(folder / "s.yaml")


def link(scenario, *ends: str):
    return scenario.resolve("baseline").network.links[ends or ("a", "b")]


def test_an_estimate_is_labelled_and_its_range_is_an_unknown(tmp_path: Path) -> None:
    scenario, label = load(tmp_path, LOCATED), "17.5 ms (estimate: 13.5 ms to 32.5 ms)"
    assert link_label(link(scenario)) == label and label in str(scenario_notes(scenario)[0])
    assert label in str(_page_notes(scenario)[0])
    assert link(scenario.corner("pessimistic")).latency.mean() == 0.0325
    assert not load(tmp_path, f"{LOCATED}, route_factor: 2").unknowns


def test_given_and_measured_latencies_replace_estimates(tmp_path: Path) -> None:
    keys = (
        f"{LOCATED}, {MATRIX}, between: [{{from: b, to: a, latency: 7ms}}], across_regions: {{latency: 1s, loss: 1%}}"
    )
    scenario = load(tmp_path, keys, "from,to,rtt_ms\neu,east-us,80\n")
    assert [link_label(link(scenario, *ends)) for ends in ("ab", "ba")] == ["40 ms, 1 % lost", "7 ms, 1 % lost"]
    assert not scenario.unknowns and len(scenario.notes) == 2


def test_users_of_a_region_without_servers_enter_at_the_nearest(tmp_path: Path) -> None:
    scenario = load(
        tmp_path, LOCATED.replace("{", "{far: [24, 10], "), text=REGIONS.replace("region: eu", "region: far")
    )
    assert simulate(scenario.resolve("baseline")).scope("source", "users").latency.mean_s == pytest.approx(0.036)


@pytest.mark.parametrize(
    "name, city",
    [
        ("sao-paulo", "São Paulo, BR"),
        ("New York", "New York City, NY, US"),
        ("London", "London, GB"),
        ("london, ca", "London, CA"),
    ],
)
def test_cities_are_found(name: str, city: str) -> None:
    assert read_place(name).city == city


@pytest.mark.parametrize(
    "table",
    [
        "Source (ms),EU,East US,Qatar\nEU,,81,0\nEast US,90,0.3,0\n",
        ",eu,east-us\neu,-,81ms\neast-us,0.09s,-\n",
        "\ufeffRTT (ms);To;From\r\n81,0;eu;east-us\r\n",
        "from,to,rtt_ms\neu,east-us,200\na,b,81\n",
        "from,to,samples,latency_ms,remarks\neu,east-us,500,81,checked\n",
        "east-us,source,remarks\n81ms,eu,checked\n",
    ],
)
def test_layouts_of_a_matrix(tmp_path: Path, table: str) -> None:
    assert link(load(tmp_path, MATRIX, table)).latency.mean() == pytest.approx(0.0405)


@pytest.mark.parametrize(
    "network, table, message",
    [
        ("locations: {eu: Oslo, east-us: San Jose}", "", "names several cities"),
        ("locations: {eu: Frankfort, east-us: Lima}", "", "frankfurt"),
        ("locations: {eu: [139, 35], east-us: Lima}", "", "latitude from -90 to 90"),
        ("locations: {eu: Oslo}", "", "no latency between eu and east-us"),
        (MATRIX, "from,to,rtt\neu,east-us,8\n", "has no unit"),
        (MATRIX, "from,to,rtt_s\neu,east-us,80\n", "check the unit"),
        (MATRIX, "from,to,rtt_ms\neu,east-us,-8\n", "at least 0"),
        (MATRIX, "from,to,rtt_ms\neu,asia,8\neu,east-us,0\n", "no latency between"),
    ],
)
def test_errors_name_their_cause(tmp_path: Path, network: str, table: str, message: str) -> None:
    with pytest.raises(DsimError, match=message):
        load(tmp_path, network, table)


def test_a_matrix_outside_the_allowed_folder_is_not_read(tmp_path: Path) -> None:
    (inner := tmp_path / "inner").mkdir()
    (tmp_path / "ping.csv").write_text("from,to,rtt_ms\neu,east-us,8\n")
    with sim.confined(inner), pytest.raises(DsimError, match="outside the allowed folder"):
        load(inner, MATRIX.replace("ping", "../ping"))


def test_stored_runs_depend_on_the_content_of_the_matrix(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DSIM_STORE", str(tmp_path / "store"))
    for rtt_ms in (80, 90):
        text = REGIONS.replace("nodes: app, instances: 2", "zone: b")
        results = sim.run(
            load(tmp_path, MATRIX, f"from,to,rtt_ms\neu,east-us,{rtt_ms}\n", text), workers=1, replications=2
        )
        assert results._measured("baseline")["latency_mean_s"].value == pytest.approx((rtt_ms + 1) / 1000)


def test_a_map_gives_names_latencies_and_bandwidths(tmp_path: Path) -> None:
    graph = nx.MultiGraph([(0, 1, {"LinkSpeedRaw": 1e9})] * 2)
    graph.add_node(0, label="north", Latitude=60.0, Longitude=10.0)
    graph.add_node(1, label="south", Latitude=42.0, Longitude=10.0)
    nx.write_graphml(graph, tmp_path / "net.graphml")
    cable = link(load(tmp_path, "topology: {graph: net.graphml}", text=GRAPH), "north", "south")
    assert (cable.latency.mean(), cable.bandwidth_bps) == (0.01, 2e9)
    graph.add_edge(1, 2)
    nx.write_graphml(graph, tmp_path / "net.graphml")
    with pytest.raises(DsimError, match="geographic: true"):
        load(tmp_path, "topology: {graph: net.graphml}", text=GRAPH)
    scenario = load(tmp_path, "topology: {graph: {file: net.graphml, geographic: true, latency: 3ms}}", text=GRAPH)
    assert link(scenario, "north", "south") == cable and link(scenario, "south", "2").latency.mean() == 0.003


def test_locations_place_the_vertices_of_any_graph(tmp_path: Path) -> None:
    network = "topology: {graph: {links: [{between: [north, south]}]}}, locations: {north: [0, 171], south: [0, -171]}"
    assert link(load(tmp_path, network, text=GRAPH), "south", "north").latency.mean() == 0.01
