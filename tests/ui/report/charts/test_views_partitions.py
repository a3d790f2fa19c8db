"""The plot of views shows faults, and treats an instance that a client cannot reach as down."""

from pathlib import Path

import pytest
from matplotlib.figure import Figure
from matplotlib.text import Text

import sim
from sim.experiment.metrics.cuts import NetworkCuts
from sim.experiment.metrics.registry import journal_of
from sim.ui.report.charts.views import MISSING, STALE
from tests.ui.report.tables.test_discovery import area

SCENARIO = """
run: {duration: 60s, warmup: 5s, replications: 1}
nodes: {app: {count: 3, zones: [a, b, c]}, control: {count: 3, zones: [a]}}
network: {across_zones: {latency: 1ms}}
registry: {etcd: {nodes: control}}
services:
  web: {zone: a, steps: [{call: api, timeout: 500ms}]}
  api: {nodes: app, instances: 3, cpu: 5ms}
traffic:
  users: {to: web, from: {zone: a}, arrivals: poisson(10/s)}
failures:
  zone c is cut off: {at: 20s, for: 25s, FAULT}
"""
PARTITION = "partition: [{zone: c}, {zone: [a, b]}]"
LANE_HEIGHT = 0.62
RING = """
run: {duration: 10s, warmup: 0s, replications: 1}
network: {topology: {graph: {links: [
  {between: [a, b], latency: 1ms}, {between: [b, c], latency: 1ms}, {between: [c, a], latency: 1ms}]}}}
nodes: {app: {count: 1, at: [c]}}
services: {api: {nodes: app, cpu: 1ms}}
traffic: {users: {to: api, from: {vertex: a}, arrivals: poisson(10/s), timeout: 1s}}
failures:
  direct: {at: 2s, for: 5s, link_down: {between: [a, c]}}
  detour: {at: 4s, for: 5s, link_down: {between: [b, c]}}
"""


def run(fault: str) -> sim.Results:
    return sim.run(sim.load_text(SCENARIO.replace("FAULT", fault), "views"), workers=1)


def texts(figure: Figure) -> set[str]:
    return {text.get_text() for text in figure.findobj(Text)}


@pytest.fixture(scope="module")
def partitioned() -> sim.Results:
    return run(PARTITION)


@pytest.mark.parametrize("is_loaded", [False, True])
def test_listing_is_harmful_and_removal_is_right(partitioned: sim.Results, is_loaded: bool, tmp_path: Path) -> None:
    results = partitioned
    if is_loaded:
        partitioned.save(tmp_path / "saved")
        results = sim.load_results(tmp_path / "saved")
    figure = results.plot.views()
    assert {"zone c is cut off", "unreachable", "listed, though unreachable"} <= texts(figure)
    (view,) = (view for view in journal_of(results, results.variants[0], 0).views if view.service == "api")
    ((removed_s, added_s),) = (span for span in view.absent["api-3"] if span[0] > 20.0)
    assert area(figure, STALE) == pytest.approx(LANE_HEIGHT * (removed_s - 20.0))
    assert area(figure, MISSING) == pytest.approx(LANE_HEIGHT * (added_s - 45.0))


def test_a_window_names_only_its_own_faults(partitioned: sim.Results) -> None:
    assert "zone c is cut off" in texts(partitioned.plot.views(from_s=30.0))
    assert "zone c is cut off" not in texts(partitioned.plot.views(until_s=15.0))


@pytest.mark.parametrize(
    "fault, unreachable",
    [
        (PARTITION, ["api-3"]),
        ("partition: {from: {zone: c}, to: {zone: a}}", ["api-3"]),
        ("partition: [{zone: b}, {zone: c}]", []),
        ("link_down: {from: a, to: b}", ["api-2"]),
        ("loss: 100%, between: [{zone: a}, {zone: c}]", ["api-3"]),
        ("loss: 20%, between: [{zone: a}, {zone: c}]", []),
        ("crash: api-3", []),
    ],
)
def test_which_faults_cut_a_caller(fault: str, unreachable: list[str]) -> None:
    results = run(fault)
    cuts, instances = NetworkCuts.of(results, results.runs[0]), ["api-1", "api-2", "api-3"]
    for caller in ("web-1", "source:users"):
        assert [cuts.unreachable(caller, instances, at_s) for at_s in (19.0, 20.0, 45.0)] == [[], unreachable, []]


def test_a_role_cuts_the_node_that_had_it() -> None:
    results = run("partition: {leader: registry}")
    cuts = NetworkCuts.of(results, results.runs[0])
    (leader,) = cuts.unreachable("web-1", ["etcd-1", "etcd-2", "etcd-3", "api-1"], 30.0)
    assert leader.startswith("etcd") and cuts.spans(leader, leader) == []


def test_links_of_a_graph_cut_only_when_no_path_remains() -> None:
    results = sim.run(sim.load_text(RING, "ring"), workers=1)
    assert NetworkCuts.of(results, results.runs[0]).spans("source:users", "api-1") == [(4.0, 7.0)]
