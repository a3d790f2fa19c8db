"""The windows of the event log that the page draws."""

import pytest

import sim
from sim.core.errors import DsimError
from sim.engine import simulate
from sim.engine.observed.traces import Tracing
from sim.model import Model
from sim.ui.page.content.inside import LogWindow, event_log_json
from sim.ui.page.content.moments import moments, network_faults
from sim.ui.page.content.request_path import animated_messages
from sim.ui.page.content.structure import build_structure
from sim.ui.page.controls.injected_faults import scenario_of_state
from tests.ui.page.traced_requests import request_trace

DEAD_HOST = """
run: {duration: 6s, warmup: 0s, drain: 2s}
services: {lb: {steps: [{call: api}]}, api: {instances: 2, cpu: 5ms}}
traffic: {users: {to: lb, arrivals: poisson(20/s), timeout: 1s}}
failures: {dies: {at: 2s, crash: api-host-1}}
"""


def model_of(name: str) -> Model:
    scenario = sim.load(name)
    return scenario.resolve(scenario.baseline)


@pytest.mark.parametrize("name", ["watch-raft", "watch-gossip", "watch-registry", "watch-lease", "watch-commit"])
def test_a_window_has_the_messages_of_the_whole_log_and_the_waits_of_the_measured_run(name: str) -> None:
    model = model_of(name)
    whole, part = (event_log_json(model, 0, LogWindow(9, length_s, 30_000))["events"] for length_s in (60, 5))
    first, second = ([row for row in rows if row[1] == "message" and 8 <= row[0] < 13] for rows in (whole, part))
    assert first == second != []
    requests = simulate(model, 0, tracing=Tracing()).traced.request_columns
    waited_s = [row[5] - row[0] for row in whole if row[3] == "user" and row[0] < 11]
    assert waited_s == pytest.approx(requests["latency_s"][requests["intended_s"] < 11].tolist(), abs=1e-8)


def test_a_crowded_window_is_shortened_around_its_time() -> None:
    log = event_log_json(model_of("watch-raft"), 0, LogWindow(15, 60, 400))
    assert 10 < log["from_s"] < 15 < log["until_s"] < 20 and 100 < len(log["events"]) <= 410
    with pytest.raises(DsimError, match="too many messages"):
        event_log_json(model_of("watch-raft"), 0, LogWindow(15, 60, 2))


def test_both_databases_are_asked_to_prepare() -> None:
    rows = event_log_json(model_of("watch-commit"), 0, LogWindow(4, 2, 1000))["events"]
    assert [row[4] for row in rows if row[3] == "prepare T3"] == ["stock-1", "ledger-1"]


@pytest.mark.parametrize("name", ["watch-lease", "saga"])
def test_the_first_violation_is_a_moment(name: str) -> None:
    model = model_of(name)
    [violation] = [moment for moment in moments(simulate(model, 0)) if moment["kind"] == "violation"]
    assert model.run.warmup_s < violation["at_s"] < 12


def test_a_cut_link_separates_only_its_two_ends() -> None:
    cut = {"do": "cut", "target": "etcd-1 ↔ etcd-3", "at_s": 1.0, "for_s": 2.0}
    model = scenario_of_state(sim.load("watch-raft"), {"variant": "no_majority", "acts": [cut]}).resolve("no_majority")
    directions = [(["etcd-1"], ["etcd-3"]), (["etcd-3"], ["etcd-1"])]
    assert network_faults(simulate(model, 0), model) == [
        {"condition": "cut", "periods": [(1, 3)], "directions": directions}
    ]


def test_calls_into_a_dead_host_are_not_drawn_as_answered() -> None:
    model = sim.load_text(DEAD_HOST, "dead").resolve("baseline")
    sample = simulate(model, 0, tracing=Tracing()).traced.fewer()
    fates = animated_messages(sample, build_structure(model))["messages"]["fate"]
    is_doomed = (sample.instance == "api-1") & (sample.sent_s > 2)
    assert {fate for fate, doomed in zip(fates, is_doomed, strict=True) if doomed} == {3}


def test_waiting_for_replicas_is_not_called_processing() -> None:
    model = model_of("watch-quorum")
    trace = request_trace(simulate(model, 0, tracing=Tracing()).traced, 2, 1, False, model)
    assert "waiting for a commit or replicas" in trace["sentence"] and trace["spans"][0]["in_store"]
