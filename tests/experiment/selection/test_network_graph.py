"""The network of results as a graph with its simulated loads."""

import json
import math
from copy import deepcopy
from dataclasses import replace
from functools import cache
from pathlib import Path

import numpy as np
import pytest

import sim
from sim.core.errors import DsimError
from sim.engine.observed.series import Series, SeriesBlock
from sim.experiment import Results
from tests.experiment.test_store import change_manifest
from tests.raw_tables import gauge_table

LINE = """
run: {duration: 5s, warmup: 1s, window: 1s}
nodes: {app: {at: [c]}}
network:
  topology:
    graph:
      links:
        - {between: [a, b], latency: {uniform: {low: 1ms, high: 3ms}}, bandwidth: 100Mbps}
        - {between: [b, c], latency: 1ms}
      vertices: {a: {location: [60, 10]}, c: {zone: z, host: true, location: [42, 11]}}
services: {api: {nodes: app, cpu: 1us, response: 25kB}}
traffic: {users: {to: api, from: {vertex: a}, arrivals: constant(100/s)}}
variants:
  healthy: {}
  slowed: {failures: {narrow: {at: 3s, link_slow: {between: [a, b]}, bandwidth_factor: 0.5}}}
"""
ZONES = """
run: {duration: 2s, warmup: 1s}
nodes: {app: {count: 2, zones: [a, b], racks: 1}}
network:
  regions: {eu: [a], us: [b]}
  locations: {eu: [50, 9], us: [40, -80]}
  same_zone: {latency: 1ms}
  across_zones: {latency: 2ms, bandwidth: 100Mbps}
services: {api: {nodes: app, instances: 2, cpu: 1us, response: 25kB}}
traffic: {users: {to: api, from: {zone: a}, arrivals: constant(100/s)}}
"""
CARRIED_BPS = pytest.approx(100 * 25_000 * 8, rel=0.06)
"""The responses of `LINE`. Their headers add up to 6 %."""


@cache
def results_of(text: str) -> Results:
    return sim.run(sim.load_text(text, "s.yaml"), workers=1, replications=2)


def test_links_have_their_settings_and_loads() -> None:
    results = results_of(LINE)
    graph = results.network_graph()
    assert set(graph.edges) == {("a", "b"), ("b", "a"), ("b", "c"), ("c", "b")}
    link, unlimited = graph.edges["b", "a"], graph.edges["c", "b"]
    assert (link["latency_s"], link["bandwidth_bps"], link["carried_bps"]) == (0.002, 1e8, CARRIED_BPS)
    gauges = gauge_table(results).query("variant == 'healthy' and name == 'b → a'")
    for column in ("utilization", "queue_mean", "in_system_mean"):
        assert link[column] == pytest.approx(gauges[column].mean())
    assert graph.edges["a", "b"]["utilization"] < 0.01
    assert unlimited["bandwidth_bps"] == math.inf and math.isnan(unlimited["utilization"])


def test_vertices_have_their_nodes_and_coordinates() -> None:
    vertices = results_of(LINE).network_graph().nodes
    assert vertices["b"] == {"kind": "site", "host": False, "nodes": (), "sources": ()}
    assert vertices["a"]["sources"] == ("users",)
    place = {"latitude": 42, "longitude": 11, "pos": (11, 42)}
    assert vertices["c"] == vertices["b"] | place | {"host": True, "nodes": ("app-1",), "zone": "z"}


def test_a_selection_has_the_loads_of_its_period() -> None:
    results = results_of(LINE)
    before = results.select(before="narrow").network_graph("slowed")
    during = results.select(fault="narrow", variant="slowed").network_graph()
    assert (before.graph["from_s"], before.graph["to_s"], during.graph["from_s"]) == (1.0, 3.0, 3.0)
    assert before.edges["b", "a"]["carried_bps"] == CARRIED_BPS
    link = during.edges["b", "a"]
    table = results.select(fault="narrow", variant="slowed", resource="b -> a").table("utilization")
    assert link["utilization"] == pytest.approx(table["value"].item())
    assert link["utilization"] > 1.5 * before.edges["b", "a"]["utilization"]
    assert math.isnan(link["carried_bps"])
    with pytest.raises(DsimError, match="got a selection by source"):
        results.select(source="users").network_graph()


def test_loaded_results_give_the_same_graph(tmp_path: Path) -> None:
    results = results_of(LINE)
    results.save(tmp_path / "saved")
    loaded = sim.load_results(tmp_path / "saved")
    for old, new in ((results, loaded), (results.select(after="2s"), loaded.select(after="2s"))):
        assert dict(new.network_graph().nodes) == dict(old.network_graph().nodes)
        assert new.network_graph().edges["b", "a"] == old.network_graph().edges["b", "a"]


def test_a_folder_without_sites_and_means_gives_a_graph(tmp_path: Path) -> None:
    results_of(LINE).save(tmp_path / "saved")
    models = json.loads((tmp_path / "saved" / "manifest.json").read_bytes())["models"]
    del models["healthy"]["network"]["sites"]
    for link in models["healthy"]["network"]["links"]:
        link["latency"] = {"constant": {"value_s": link.pop("latency_mean_s")}}
        del link["jitter_mean_s"]
    change_manifest(tmp_path / "saved", format=8, models=models)
    graph = sim.load_results(tmp_path / "saved").network_graph()
    assert graph.edges["b", "c"]["latency_s"] == 0.001 and graph.edges["b", "a"]["carried_bps"] == CARRIED_BPS


def test_a_network_of_zones() -> None:
    graph = results_of(ZONES).network_graph()
    vertex = graph.nodes["b-rack-1"]
    assert [vertex[key] for key in ("zone", "region", "nodes", "host", "pos")] == [
        "b",
        "us",
        ("app-2",),
        True,
        (-80, 40),
    ]
    assert not graph.nodes["a"]["host"] and graph.edges["a", "a"]["latency_s"] == 0.001
    assert 2 * graph.edges["b-rack-1", "a"]["carried_bps"] == CARRIED_BPS


def test_interfaces_and_shared_links_are_found_by_the_names_of_their_gauges() -> None:
    results = results_of(ZONES)
    run, models = results.runs[0], deepcopy(results.origin.models)
    example = next(gauge for gauge in run.gauges if gauge.kind == "link")
    loads = {"b → a": 0.1, "node app-2 → network": 0.2, "network → instance api-1": 0.3}
    gauges = [replace(example, name=name) for name in loads]
    links = SeriesBlock("link", list(loads), {"utilization": np.tile(list(loads.values()), (len(run.windows), 1))})
    run = replace(run, gauges=gauges, windows=Series(run.windows.start_s, [links]))
    for link in models["baseline"]["network"]["links"]:
        link["shared_as"] = ["b", "a"] if link["from"] == "b-rack-1" != link["to"] else None
    changed = replace(results, runs=[run], origin=replace(results.origin, models=models))
    graph = changed.network_graph()
    assert {(a, b): round(load, 9) for a, b, load in graph.edges(data="utilization") if load > 0.0} == {
        ("b-rack-1", "a"): 0.1,
        ("b-rack-1", "a-rack-1"): 0.1,
        ("node app-2", "b-rack-1"): 0.2,
        ("a-rack-1", "instance api-1"): 0.3,
    }
    assert graph.nodes["node app-2"]["kind"] == "interface"
    assert "b-rack-1\napp-2\ninterface 20 %" in {text.get_text() for text in changed.plot.network().axes[0].texts}


def test_results_without_a_network_say_so() -> None:
    text = "run: {duration: 1s}\nservices: {a: {cpu: 1ms}}\ntraffic: {u: {to: a, arrivals: poisson(1/s)}}\n"
    with pytest.raises(DsimError, match="has no network; add network"):
        results_of(text).network_graph()


@pytest.mark.parametrize("name", ["b → a", "b -> a", "b->a", "link b -> a"])
def test_a_link_is_selected_with_either_arrow(name: str) -> None:
    assert results_of(LINE).select(resource=name).subjects == ["link b → a"]
