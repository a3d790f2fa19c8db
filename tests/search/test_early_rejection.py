"""A search simulates no run twice, and none for a candidate that is already rejected."""

from dataclasses import replace

import pytest

import sim
from sim.engine.observed.collapse import has_collapsed
from sim.experiment.running import jobs
from sim.scenario.sections.expectations import parse_claims
from sim.search.budget import RunBudget
from sim.search.confirmation import ClaimTrials, JudgedTrial
from sim.search.trials import trial_model
from sim.ui.report.commands.capacity import capacity_caveats
from tests.search.test_confirmation import LUCKY

POOL = """
run: {duration: 20s, warmup: 2s}
services: {db: {concurrency: {threads: {workers: 1}}, cpu: exponential(10ms)}}
traffic: {users: {to: db, arrivals: poisson(50/s)}}
"""
RUNS = 60


@pytest.fixture
def simulated(monkeypatch: pytest.MonkeyPatch) -> list[jobs.ReplicationJob]:
    started, simulate = [], jobs.simulate_job
    monkeypatch.setattr(jobs, "simulate_job", lambda job, report: started.append(job) or simulate(job, report))
    return started


def confirm(text: str, claim: str, changes: dict[str, str], workers: int = 1) -> tuple[JudgedTrial, RunBudget]:
    scenario, budget = sim.load_text(text, "pool.yaml"), RunBudget(workers=workers)
    model = trial_model(scenario, "baseline", changes)
    return ClaimTrials(scenario, parse_claims(claim), budget).confirm(model, RUNS), budget


def test_a_confirmation_ends_at_the_first_collapse_with_any_workers(simulated):
    trial, budget = confirm(LUCKY, "errors < 0.1%", {"services.db.instances": "2"})
    collapses = [has_collapsed(run, trial.results.models["baseline"]) for run in trial.results.runs]
    assert not trial.holds and collapses.index(True) + 1 == len(collapses) == len(simulated) == budget.spent < RUNS
    parallel, parallel_budget = confirm(LUCKY, "errors < 0.1%", {"services.db.instances": "2"}, workers=3)
    assert (parallel.confirmation, parallel_budget.spent) == (trial.confirmation, budget.spent)


@pytest.mark.parametrize("claim, rate", [("mean < 10ms", "50/s"), ("errors < 1%", "110/s")], ids=["claim", "backlog"])
def test_a_clear_failure_needs_few_runs(simulated, claim, rate):
    trial, _ = confirm(POOL, claim, {"traffic.users.arrivals": f"poisson({rate})"})
    assert not trial.holds and len(simulated) <= 8


def test_a_candidate_that_passes_gets_all_its_runs():
    trial, _ = confirm(POOL, "mean < 22ms", {})  # the mean is 20 ms, and single runs exceed the limit
    assert trial.confirmation.runs == RUNS


@pytest.mark.usefixtures("short_confirmations")
def test_a_capacity_search_repeats_no_run(simulated):
    (found,) = sim.capacity(sim.load_text(POOL, "pool.yaml"), "p99 < 200ms", workers=1)
    runs = [(job.model.sources[0].arrivals.rate_per_s, job.model.run.seed, job.replication) for job in simulated]
    assert found.replications > 5 and len(runs) == len(set(runs))
    assert found.curve[-1].replications == 1 and not found.curve[-1].holds


@pytest.mark.usefixtures("short_confirmations")
def test_a_collapse_in_the_first_run_is_a_reason_to_stay_below():
    found = sim.capacity(sim.load_text(LUCKY, "lucky.yaml"), "errors < 0.1%", workers=1)
    (capacity,) = found
    without_groups = replace(capacity, curve=tuple(replace(point, fates=()) for point in capacity.curve))
    assert capacity_caveats(replace(found, found=(without_groups,)))[-1].startswith("Stay well below: at ")
