"""When the runs of an experiment need the long run, and what their own figures say about rare faults."""

import json

import numpy as np
import pytest

import sim
from sim.core.traffic import Cron, Diurnal, Every, Ramp, Trace
from sim.engine.observed.random_outages import RandomOutages, unseen_share
from sim.experiment.long_run.load import load_curve
from sim.model import RunPlan

SERVERS = """
scenario: s
run: {duration: 10min, replications: 3}
services: {api: {instances: 2, io: 5ms}}
traffic: {users: {to: api, arrivals: poisson(5/s), timeout: 1s, retry: {attempts: 2, server: another, backoff: none}}}
failures: {dies: {crash: api-*, mtbf: 30d, mttr: exponential(4h)}}
"""
ONE = "services.api.instances=1"
FREQUENT = "failures.dies.mtbf=2s", "failures.dies.mttr=exponential(200ms)"


def run(*changes, **arguments):
    return sim.run(sim.load_text(SERVERS, "s.yaml", changes), workers=1, **arguments)


@pytest.mark.parametrize(
    "changes, is_needed",
    [
        ((), True),
        (("run.long_run=none",), False),
        ((ONE, *FREQUENT), False),
        ((ONE, *FREQUENT, "run.long_run=always"), True),
        (FREQUENT, True),  # each fault is frequent, but only their rarer overlaps do harm
        ((*FREQUENT, "services.api.fail=50%"), False),  # beside so many failures, the overlaps do not matter
        (("failures=null",), False),
        (("failures=null", "traffic.users.slo={availability: 99%, per: 30d}"), False),
        (("failures.dies={crash: api-1, at: 2min, for: 1min}",), False),
        (("failures.dies={crash: api-1, at: 2min, for: 1min}", "traffic.users.slo={availability: 99%, per: 1d}"), True),
    ],
)
def test_the_long_run_is_used_if_the_runs_see_too_few_faults_or_overlaps(changes, is_needed):
    results = run(*changes)
    assert results._long_runs.is_needed("baseline", results.runs) == is_needed


@pytest.mark.slow
def test_the_interval_of_the_runs_covers_overlaps_that_they_did_not_see():
    """Single faults occur in five runs of a week, but seldom two at once."""
    changes = "run={duration: 7d, replications: 5}", "traffic.users.arrivals=poisson(1/min)"
    changes += "failures.dies.mtbf=239h", "failures.dies.mttr=exponential(1h)"
    rows = [run(*changes, seed=seed).summary().iloc[0] for seed in range(1, 9)]
    assert all(row.availability_low < 1 - (1 / 240) ** 2 <= row.availability_high for row in rows)


def test_more_requests_do_not_narrow_the_interval_of_an_unseen_fault():
    few, many = (run(ONE, f"traffic.users.arrivals=poisson({rate}/s)").summary().iloc[0] for rate in (20, 200))
    assert few.availability == many.availability == 1.0
    assert [1 - few.availability_low, 1 - many.availability_low] == pytest.approx([4 / 724] * 2, rel=0.01)


def test_the_unseen_outages_are_three_of_the_longest_kinds():
    hourly, yearly = RandomOutages(1 / 3600, 1.0), RandomOutages(1 / 3e7, 3e4)
    assert unseen_share([hourly], 36_000.0) == pytest.approx(3 / 36_000)
    assert unseen_share([hourly, yearly], 36_000.0) == pytest.approx(1e-3 + (3 - 0.0012) / 36_000)


@pytest.mark.parametrize(
    "claim", ["availability >= 99.99%", "errors < 0.01%", "done >= 99.99%", "api.main.errors < 0.1%"]
)
def test_a_claim_rests_on_the_rare_fault_or_is_undecided(claim):
    scenario = sim.load_text(f"{SERVERS}expect: [{claim}]", "s.yaml", [ONE])
    assert sim.check(scenario, workers=1).status == "fails"
    assert sim.check(scenario.changed(["run.long_run=none"]), budget="10runs", workers=1).status == "undecided"


@pytest.mark.slow
def test_a_claim_compares_two_long_runs():
    variants = "variants: {one: {services.api.instances: 1}, two: {}}\n"
    claim = "expect: [{variant: two, that: errors < 2% of one}]"
    (judged,) = sim.check(sim.load_text(SERVERS + variants + claim, "s.yaml"), workers=1).judged
    assert (judged.status, judged.is_long_run) == ("holds", True)


@pytest.mark.parametrize("long_run, word", [("auto", "better"), ("none", "undecided")])
def test_a_verdict_rests_on_the_rare_fault_or_is_undecided(long_run, word):
    text = SERVERS + "variants: {one: {services.api.instances: 1}, two: {}}"
    comparison = sim.run(sim.load_text(text, "s.yaml", [f"run.long_run={long_run}"]), workers=1).compare()
    assert comparison.overall["two"].word == word
    assert "availability" in set(comparison.scorecard().metric), "the figure of the runs keeps its row"


@pytest.mark.slow
def test_a_folder_keeps_the_long_run(tmp_path):
    results = run("traffic.users.slo={availability: 99.9%, per: 30d}", directory=tmp_path / "saved")
    assert sim.load_results(tmp_path / "saved")._long_run("baseline") == results._long_run("baseline")
    assert json.loads((tmp_path / "saved" / "manifest.json").read_text("utf-8"))["long_runs"].keys() == {"baseline"}


@pytest.mark.quick
@pytest.mark.parametrize(
    "arrivals",
    [
        Diurnal(10.0, 0.9, 3600.0, 0.3),
        Ramp(1.0, 20.0, 200.0, 50.0),
        Every(70.0, 5, 20.0, 10.0),
        Cron("*/2 * * * *", 3, clock_s=30.0),
        Trace(np.random.default_rng(1).uniform(0.0, 17.0, 3000).cumsum() ** 0.5 * 1.8),
    ],
    ids=lambda arrivals: arrivals.name,
)
def test_an_excerpt_has_the_load_of_its_time(arrivals):
    curve = load_curve(arrivals, RunPlan(300.0, 30.0, 0.0, 1.0, 1, 1), 270.0)
    for clock_s, duration_s in ((100.0, 100.0), (123_456_789.0, 700.0), (-45.0, 333.0)):
        expected = curve.mean_per_s * curve.between(np.array([clock_s]), np.array([clock_s + duration_s]))[0]
        sent = curve.starting_at(clock_s, duration_s).mean_rate(duration_s) * duration_s
        assert sent == pytest.approx(expected, rel=0.005, abs=5 * (arrivals.name == "every"))
