"""Sweeps: each point is a run with other settings; a point that fails or stops does not end the sweep."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from sim.core.errors import DsimError, ScenarioErrors
from sim.experiment import run_scenario
from sim.experiment.running.jobs import RemoteJob, ReplicationJob, simulate_remote
from sim.experiment.sweeps.sweep import Sweep, run_sweep
from sim.scenario import Scenario, load_text
from tests.experiment import fakes

SCENARIO = """\
scenario: small
run: {duration: 2s, warmup: 0s, replications: 2, seed: 3, max_in_flight: 400}
nodes: {app: {count: 2, zones: [a], cores: 1}}
services: {api: {nodes: app, instances: 2, cpu: exponential(5ms)}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
failures: {dies: {at: 1s, crash: app-2, for: 100ms}}
variants: {plain: {}, fast: {services: {api: {cpu: exponential(1ms)}}}}
"""
OVER = {"nodes.app.count": "1..2", "run.load": ["100%", "1000%"]}


@pytest.fixture(scope="module")
def scenario() -> Scenario:
    return load_text(SCENARIO, "small.yaml")


@pytest.fixture(scope="module")
def sweep(scenario: Scenario) -> Sweep:
    return run_sweep(scenario, OVER)


def test_every_point_is_there_in_order(sweep: Sweep) -> None:
    values = [("1", "100%"), ("1", "1000%"), ("2", "100%"), ("2", "1000%")]
    assert [(p.variant, p.values) for p in sweep.points] == [(v, value) for v in ("plain", "fast") for value in values]


def test_a_point_is_a_run_with_these_settings(scenario: Scenario, sweep: Sweep) -> None:
    results = run_scenario(load_text(SCENARIO, "small.yaml", {"run.load": "100%"}), variants=["fast"])
    assert sweep.points[6].estimates["users"] == results._estimates("fast", "users")


def test_a_point_that_cannot_be_run_leaves_a_gap(sweep: Sweep) -> None:
    gaps = [point for point in sweep.points if point.invalid]
    assert [point.values[0] for point in gaps] == ["1"] * 4
    assert "failures.dies.crash: got the unknown node or instance app-2" in gaps[0].invalid
    table = sweep.to_frame()
    assert list(table["availability"].isna()) == [True, True, False, False] * 2


def test_a_point_that_stops_at_a_limit_does_not_end_the_sweep(sweep: Sweep) -> None:
    stopped = [(point.variant, point.values) for point in sweep.points if point.stopped]
    assert stopped == [("plain", ("2", "1000%"))]


def test_where_no_point_can_be_run_there_is_no_sweep(scenario: Scenario) -> None:
    with pytest.raises(ScenarioErrors, match="instanzes"):
        run_sweep(scenario, {"services.api.instanzes": "1..2"})


def test_the_executor_does_not_matter(scenario: Scenario, sweep: Sweep) -> None:
    with ThreadPoolExecutor(2) as executor:
        assert run_sweep(scenario, OVER, executor=executor).points == sweep.points


def test_another_engine_is_refused() -> None:
    with pytest.raises(DsimError, match="another version of dsim"):
        simulate_remote(RemoteJob(ReplicationJob(fakes.model(), 0), "another", ()), lambda simulated_s, events: None)


def test_an_executor_writes_no_requests(tmp_path: Path) -> None:
    recording = load_text(SCENARIO, "small.yaml", {"run.record": "all"})
    with ThreadPoolExecutor(1) as executor, pytest.raises(DsimError, match=r"run\.record"):
        run_scenario(recording, executor=executor)
