"""`break` finds thresholds that are known from queueing theory, and tells a collapse from a slow recovery."""

import json
import math
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace

import pytest

import sim
from sim.core.errors import DsimError
from sim.search.budget import RunBudget
from sim.search.decisions.fault_candidates import minimize_plan, single_disturbances
from sim.search.decisions.fault_trials import FaultTrials, Timeline, plan_overrides
from sim.search.disturbances import KINDS, Disturbance
from sim.search.objectives import read_upper_bounds
from sim.search.system import LintedSystem
from tests.ui.cli.command import Command

STORM = """\
services: {db: {concurrency: {threads: {workers: 1}}, cpu: 100ms}}
traffic: {users: {to: db, arrivals: poisson(4/s), timeout: 3s, retry: {attempts: 4}}}
"""
"""Retries make 16 requests a second for a server that can do 10. They begin once 30 requests wait, which takes a stall
of about 4 s: 3 s until the first timeouts, and a little more with the retries."""
CURED = STORM.replace("retry: {attempts: 4}", "retry: none")
SMALL = {"budget": 40, "replications": 4}

dsim = Command("break")


def search(text=STORM, claim="errors < 1%", **options):
    plan = SMALL | ({} if "executor" in options else {"workers": 1})
    return sim.break_(sim.load_text(text, "storm.yaml"), claim, **plan | options)


def trials_of(text, claim="errors < 1%"):
    scenario = sim.load_text(text, "s.yaml")
    system = LintedSystem(scenario, scenario.baseline, "s.yaml")
    return FaultTrials(system, read_upper_bounds(claim, system.model), Timeline.for_system(system), 1, RunBudget(9, 1))


def outcome(text, *plan, claim="errors < 1%"):
    trials = trials_of(text, claim)
    trial = trials.prepare_trial(plan)
    trials.simulate([trial], 1)
    return trial.outcomes[0]


@pytest.fixture(scope="module")
def storm():
    return search()


def test_it_finds_the_smallest_collapse(storm):
    first = storm.findings[0]
    assert storm.sentences[0].startswith("The system does not recover after db")
    assert first.collapsed_runs > 0 and first.observed_s >= 300 and 5 <= first.plan[0].for_s <= 10
    assert first.changes["run.seed"] != "1" and storm.runs <= SMALL["budget"]


def test_tables_and_plot(storm):
    assert len(storm.to_frame()) == len(storm.findings) and "never in" in storm._repr_html_()
    assert "harmless" in set(storm.screening_frame().outcome)
    assert storm.plot().axes[0].get_ylabel() == "good requests (%)"


def test_a_saved_finding_repeats_its_runs(storm, tmp_path):
    path = storm.save(tmp_path / "found")[0]
    again, confirmed = sim.run(path, workers=1), storm.findings[0].results
    assert [run.events for run in again.runs] == [run.events for run in confirmed.runs]
    assert Command("check")(str(path), "--replications", "4").exit_code == 1


def test_a_backlog_that_drains_is_no_collapse():
    """The server spares 1 request a second, so the 400 requests of the stall last far beyond the run."""
    slow = outcome(CURED.replace("poisson(4/s)", "constant(9/s)"), Disturbance("stall", "db", 45.0))
    assert slow.is_violated and not slow.is_collapsed and math.isinf(slow.recovery.time_s)
    assert outcome(STORM, Disturbance("stall", "db", 45.0)).is_collapsed


def test_a_permanent_fault_is_no_collapse():
    lost = outcome(CURED, Disturbance("node_crash", "db-host-1", math.inf))
    assert lost.is_violated and not lost.is_collapsed


def test_bisection_finds_the_threshold():
    trials = trials_of(STORM)
    minimizer, smallest = minimize_plan(trials.system, (Disturbance("slowdown", "db", 45, 5),), trials.timeline), None
    plan = next(minimizer)
    with suppress(StopIteration):
        while True:
            is_harmful = plan[0].for_s >= 7 and plan[0].level > 2
            smallest = plan if is_harmful else smallest
            plan = minimizer.send(is_harmful)
    assert smallest == (Disturbance("slowdown", "db", 10, 2.5),)


def test_every_kind_of_disturbance_is_valid_where_it_has_a_target():
    trials = trials_of(
        "nodes: {app: {count: 3, zones: [a, b, c], disk: {fsync: 1ms}}}\n"
        "services: {api: {nodes: app, instances: 4, cpu: 1ms}}\n"
        "traffic: {users: {to: api, arrivals: {ramp: {from: 1/s, to: 9/s, over: 9s}}}}\n"
        "failures: {own: {at: 5s, crash: api-1}}"
    )
    plans = list({plan[0].kind: plan for plan in single_disturbances(trials.system, trials.timeline)}.values())
    assert {plan[0].kind for plan in plans} == set(KINDS)
    for plan in plans:
        assert "own" not in [fault.cause for fault in trials.prepare_trial(plan).model.faults]


def test_the_second_of_a_pair_may_follow_the_first():
    trials, stall = trials_of(STORM), Disturbance("stall", "db", 5.0)
    changes = plan_overrides(trials.system, (stall, replace(stall, kind="crash", follows=True)), trials.timeline)
    assert "at: 40s" in changes["failures.stall_1"] and "at: 45s" in changes["failures.crash_2"]


def test_ctrl_c_names_the_smallest_fault_so_far():
    def interrupt(text):
        if text.startswith("confirming"):
            raise KeyboardInterrupt

    found = search(progress=interrupt)
    assert found.is_interrupted and not found.findings and not found.is_complete
    assert found.sentences[0].startswith("Interrupted; one run failed when db")


def test_a_system_that_fails_without_faults_is_the_finding():
    found = search(STORM.replace("4/s", "12/s"))
    assert [finding.plan for finding in found.findings] == [()] and "Without any fault" in found.sentences[0]


@pytest.mark.slow
def test_the_cure_has_violations_but_no_collapse():
    found = search(CURED, budget=100)
    assert found.findings and not found.collapses and all(one.recovery_s < 60 for one in found.findings)


@pytest.mark.slow
def test_an_executor_gives_the_same_answer(storm):
    with ThreadPoolExecutor(2) as executor:
        assert search(executor=executor).sentences == storm.sentences


@pytest.mark.slow
def test_it_finds_a_pair_where_no_single_fault_causes_a_collapse():
    """The trial calls of a breaker must be lost for good. TCP would send them again when their host returns."""
    scenario = sim.load("stuck-breaker", {"services.shop.calls.price.transport": "udp"})
    found = sim.break_(scenario, replications=3, workers=1)
    assert len(found.collapses[0].plan) == 2 and found.collapses[0].plan[1].follows


@pytest.mark.slow
@pytest.mark.parametrize(
    "claim, budget, status", [("errors < 1%", 60, 1), ("errors < 99%", 200, 0), ("errors < 99%", 16, 4)]
)
def test_exit_statuses(tmp_path, claim, budget, status):
    (tmp_path / "s.yaml").write_text(
        "services: {a: {io: 1ms}, b: {steps: [{call: a}]}}\n" + CURED.splitlines()[1].replace("db", "b")
    )
    options = ["--budget", str(budget), "--replications", "2", "--json", "--plot", str(tmp_path / "p.png")]
    result = dsim(str(tmp_path / "s.yaml"), claim, *options, "--out", str(tmp_path / "out"))
    assert result.exit_code == status and bool(json.loads(result.stdout)["files"]) == (status == 1)


@pytest.mark.parametrize(
    "arguments, message",
    [({"claim": "p99 > 1s"}, "must limit"), ({"budget": 5}, "at least 22"), ({"variant": "other"}, "other")],
)
def test_invalid_input(arguments, message):
    with pytest.raises(DsimError, match=message):
        search(**arguments)


@pytest.mark.slow
def test_a_lasting_slowdown_is_reported_as_a_lasting_violation():
    found = sim.break_("failover-far-away", "p50 < 100ms", variant="quick", replications=2, workers=1)
    assert "were still violating p50 < 100ms" in found.sentences[0]


@pytest.mark.slow
def test_the_rest_of_the_budget_tests_the_cause():
    found = search(budget=150)
    cause = found.findings[0].results.causes["baseline"]
    assert cause["is_confirmed"] and "Rerun with" in cause["evidence"] and found.runs <= 150
