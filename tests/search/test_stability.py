"""Searches reject a backlog that keeps growing in these runs, and no other."""

from pathlib import Path

import pytest

import sim
from sim.answer.findings.trends import find_backlog_growth
from sim.search.budget import RunBudget
from sim.search.confirmation import ClaimTrials
from sim.search.trials import trial_model
from sim.ui.report.commands.capacity import capacity_caveats

CASES = Path(__file__).parent / "cases"
HOT = CASES / "capacity-hot-partition.yaml"
FILLING = """
run: {duration: 10s, warmup: 1s}
services: {api: {instances: 4, cores: 1, cpu: exponential(20ms), io: 1100ms}}
traffic: {users: {to: api, arrivals: poisson(40/s)}}
"""


def trial(scenario, changes):
    return ClaimTrials(scenario, (), RunBudget(workers=1)).judge(trial_model(scenario, "baseline", changes))


def test_run_and_the_searches_see_the_lag_of_a_consumer_group():
    found = trial(sim.load(HOT), {"run.load": "160%"})
    assert found.instability == "the backlog of kafka.trips/receipts keeps growing in these runs"
    assert find_backlog_growth(found.results, "baseline").service == "kafka.trips/receipts"


@pytest.mark.parametrize(
    "changes, grows",
    [
        ({}, False),
        ({"traffic.payers.arrivals": "{ramp: {from: 1/s, to: 35/s, over: 60s}}"}, False),
        ({"traffic.payers.arrivals": "{ramp: {from: 15/s, to: 32/s, over: 5s}}"}, True),
        ({"failures": "{x: {at: 45s, pause: receipts-1, for: 12s}}"}, False),
        ({"traffic.payers.arrivals": "{spike: {base: 15/s, peak: 90/s, at: 50s, for: 5s}}"}, False),
        ({"failures": "{x: {at: 10s, crash: receipts-1}}", "run.duration": "200s"}, True),
        ({"traffic.payers.arrivals": "{closed: {users: 40, think: exponential(1s)}}"}, True),
        ({"run.load": "135%", "services.web": "{io: 1ms}", "traffic.x": "{to: web, arrivals: poisson(900/s)}"}, True),
    ],
)
def test_only_lasting_lag_counts(changes, grows):
    assert bool(trial(sim.load(HOT), changes | {"run.replications": "10"}).instability) == grows


def test_work_that_callers_gave_up_counts_under_a_permanent_fault():
    changes = {"services.db.instances": "2", "run.load": "300%", "failures.stall": "{at: 65s, crash: db-1}"}
    assert trial(sim.load(CASES / "late.yaml"), changes | {"run.replications": "1"}).instability


@pytest.mark.parametrize("wait", ["1100ms", "6s", "exponential(4s)"])
def test_requests_that_fill_the_system_are_no_backlog(wait):
    assert not trial(sim.load_text(FILLING, "slow.yaml"), {"services.api.io": wait}).instability


def test_advise_finds_a_design_despite_a_short_warmup():
    scenario = sim.load_text(FILLING, "slow.yaml")
    assert sim.advise(scenario, "p99 < 6s", "services.*.instances", replications=10, workers=1).best


@pytest.mark.slow
def test_capacity_ends_where_the_lag_of_a_long_run_begins_to_grow():
    found = sim.capacity(HOT, "p99 < 400ms", workers=1)
    assert "the backlog of kafka.trips/receipts" in " ".join(capacity_caveats(found))
    for percent, grows in ((100, False), (110, True)):
        changes = {"run.load": f"{percent * found.found[0].load.value:.1f}%", "run.duration": "30min"}
        assert bool(find_backlog_growth(trial(sim.load(HOT), changes).results, "baseline")) == grows


@pytest.mark.slow
def test_sizing_adds_consumers_until_the_hot_partition_keeps_up():
    scenario, key = sim.load(HOT).changed({"run.load": "133%"}), "services.receipts.instances"
    advised = sim.advise(scenario, "p99 < 400ms", f"{key}=2..6", workers=1).best.changes[key]
    for size in (advised, sim.least(scenario, "p99 < 400ms", f"{key}=2..6", workers=1).enough.value):
        assert not find_backlog_growth(trial(scenario, {key: size, "run.duration": "30min"}).results, "baseline")
