"""Searches, sweeps and checks of systems whose faults are too rare for their runs.

A server is down for 4 h in every 30 days, so it is up for 720 / 724 = 99.45 % of the time. Two independent ones are
both down for (4 / 724)² = 0.003 % of the time.
"""

import json
import math
import re
import time
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

import sim
from sim.experiment import Progress
from sim.experiment.checking import check_scenario
from sim.experiment.long_run import estimates, summary
from sim.experiment.long_run.budget import LongRun
from sim.experiment.running.budget import Budget
from sim.experiment.running.side_by_side import Runner
from sim.model import Model
from sim.search.budget import LONG_RUN_COST, BudgetSpentError, RunBudget
from sim.ui.cli import app
from sim.ui.report.commands.capacity import capacity_caveats, curve_grid
from sim.ui.report.commands.sweep import sweep_sentences

HOW_MANY = """
scenario: how-many
run: {duration: 1min}
prices: {currency: EUR, core: 25/month}
services: {api: {instances: 3, cores: 1, cpu: exponential(5ms)}}
traffic: {users: {to: api, arrivals: poisson(50/s), timeout: 1s, retry: {attempts: 2, server: another}}}
failures:
  dies: {crash: api-1, mtbf: exponential(30d), mttr: exponential(4h)}
"""
ONE_OR_TWO = """
scenario: one-or-two
run: {duration: 1min}
nodes: {app: {count: 2}}
services: {api: {nodes: app, instances: 2, cpu: exponential(5ms)}}
traffic: {users: {to: api, arrivals: poisson(50/s), timeout: 1s, retry: {attempts: 2, server: another}}}
failures:
  hosts: {crash: [app-1, app-2], mtbf: exponential(30d), mttr: exponential(4h)}
variants:
  one: {services.api.instances: 1}
  two: {}
expect: [availability >= 99.99%]
"""
ONE_SERVER = 720 / 724
TOLERANCE = 0.2 * (1.0 - ONE_SERVER)
"""The precision that a long run aims at."""
FOUR_NINES, INSTANCES = "availability >= 99.99%", "services.api.instances=1..3"
SINGLE = {"services.api.instances": "1"}
SCHEDULED = {
    "failures.dies": "{crash: api, at: 30s, for: 10s}",
    "traffic.users.slo": "{availability: 99.9%, per: 30d}",
}


def how_many(changes: dict[str, str] | None = None, expect: str = "") -> sim.Scenario:
    return sim.load_text(HOW_MANY + (f"expect: [{expect}]" if expect else ""), "how-many.yaml", changes or {})


_known: list[tuple[Model, LongRun]] = []


@pytest.fixture(autouse=True)
def long_runs(monkeypatch: pytest.MonkeyPatch) -> list[Model]:
    """Return the list of the models that get a long run. Tests share the estimates, but each counts its own."""
    models: list[Model] = []
    estimate = summary.estimate_long_run

    def counted(model: Model, runner: Runner) -> LongRun:
        models.append(model)
        if known := [long_run for other, long_run in _known if (other, other._claims) == (model, model._claims)]:
            runner.report("long run of baseline")
            return known[0]
        _known.append((model, estimate(model, runner)))
        return _known[-1][1]

    monkeypatch.setattr(summary, "estimate_long_run", counted)
    monkeypatch.setattr(estimates, "_remembered", {})
    return models


def instance_counts(models: list[Model]) -> list[int]:
    return sorted(len(model.services[0].instances) for model in models)


def straddled_claim() -> str:
    """Return a claim whose limit is the long-run estimate of one instance, and so lies inside its interval."""
    scenario = how_many(SINGLE, FOUR_NINES)
    return f"availability >= {100 * sim.check(scenario, workers=1).judged[0].value.value:.8f}%"


# advise


@pytest.mark.slow
@pytest.mark.parametrize("target", ["api-1", "api-*", "api"])
def test_advise_keeps_a_second_instance_with_one_long_run_for_each_design(target: str, long_runs: list[Model]) -> None:
    advice = sim.advise(how_many({"failures.dies.crash": target}), FOUR_NINES, INSTANCES, replications=4, workers=1)
    assert advice.best is not None and advice.best.changes == {"services.api.instances": "2"}
    assert instance_counts(long_runs) == [1, 2, 3]
    (single,) = (design for design in advice.designs if design.changes == SINGLE)
    assert single.status == "fails" and single.runs == 1
    assert single.long_run[0].value.value == pytest.approx(ONE_SERVER, abs=TOLERANCE)
    assert advice.sentences[0].endswith(f"{FOUR_NINES} holds in the long run")
    assert "too few faults to confirm" in advice.sentences[1] and "Confirmed" not in " ".join(advice.sentences)


@pytest.mark.slow
def test_advise_finds_a_setting_that_matters_only_during_faults() -> None:
    """Two of three instances are down for 0.009 % of the time, and then a third attempt saves half the failures."""
    scenario = how_many({"failures.dies.crash": "api-*"})
    advice = sim.advise(scenario, "errors < 0.003%", "traffic.users.retry.attempts=2..3", replications=4, workers=1)
    assert advice.best is not None and advice.best.changes == {"traffic.users.retry.attempts": "3"}


def test_advise_never_recommends_an_undecided_design() -> None:
    advice = sim.advise(how_many(), straddled_claim(), INSTANCES, replications=4, workers=1)
    assert advice.best is not None and advice.best.changes == {"services.api.instances": "2"}
    assert any(text.startswith("Cheaper, but not proven: services.api.instances 3 → 1") for text in advice.sentences)


@pytest.mark.slow
def test_advise_exits_as_undecided_if_no_design_is_proven(tmp_path: Path) -> None:
    (file := tmp_path / "one.yaml").write_text(HOW_MANY.replace("instances: 3", "instances: 1"), encoding="utf-8")
    arguments = [str(file), straddled_claim(), "--vary", "services.api.cores=1..2", "--json", "--workers", "1"]
    result = CliRunner().invoke(app, ["advise", *arguments])
    assert result.exit_code == 4
    assert json.loads(result.stdout)["answer"][0].startswith("No design that was tried is proven to meet")


@pytest.mark.slow
def test_a_scheduled_fault_counts_over_the_period_of_the_objective() -> None:
    """Ten seconds are a sixth of a run, but only 0.0004 % of a month."""
    advice = sim.advise(how_many(SCHEDULED), FOUR_NINES, INSTANCES, replications=4, workers=1)
    assert advice.best is not None and advice.best.changes == SINGLE


def test_without_the_long_run_a_winner_is_not_called_confirmed(long_runs: list[Model]) -> None:
    advice = sim.advise(how_many({"run.long_run": "none"}), FOUR_NINES, INSTANCES, replications=4, workers=1)
    assert not long_runs and advice.sentences[2].startswith("Not proven, because the runs see too few faults")


def test_a_design_whose_long_run_exceeds_the_budget_is_not_listed() -> None:
    advice = sim.advise(how_many(), FOUR_NINES, INSTANCES, budget=26, replications=10, workers=1)
    assert advice.runs <= 26 and not advice.is_complete
    assert all(design.long_run for design in advice.designs)


# capacity


@pytest.mark.slow
def test_the_fewest_instances_hold_in_the_long_run(long_runs: list[Model]) -> None:
    lines: list[str] = []
    found = sim.least(how_many(), FOUR_NINES, INSTANCES, workers=1, progress=lines.append)
    assert found.enough is not None and found.enough.value == "2"
    assert instance_counts(long_runs) == [1, 2, 3]
    assert "long-run availability 99.4" in found.sentences[1]
    assert found.enough.confirmation and found.enough.confirmation.to_json_data()["long_run"][0]["low"] >= 0.9999
    assert any("long run of" in line for line in lines)


def test_an_undecided_value_is_not_proven_to_be_enough() -> None:
    found = sim.least(how_many(SINGLE), straddled_claim(), "services.api.cores=1..2", workers=1)
    assert found.enough is None and "is not proven to be enough" in found.sentences[0]


def test_a_value_that_fails_in_its_runs_gets_no_long_run(long_runs: list[Model]) -> None:
    found = sim.least(how_many(), f"{FOUR_NINES} and p99 < 1ms", INSTANCES, workers=1)
    assert found.enough is None and not long_runs
    assert [judged.status for judged in found.tried[0].judged] == ["undecided", "fails"]


@pytest.mark.slow
def test_the_capacity_is_a_load_that_the_survivor_of_a_crash_can_carry(long_runs: list[Model]) -> None:
    """Each of two instances serves 10/s. One is down for 0.55 % of the time, and then the excess load is shed.

    So 0.0055 · (1 - 10 / load) of the requests fail, which is 0.1 % at 12.2/s. Random arrivals lose a few more.
    """
    service = "{instances: 2, cores: 1, concurrency: {threads: {workers: 1, queue: 20}}, cpu: 100ms}"
    changes = {"services.api": service, "traffic.users.arrivals": "poisson(5/s)", "traffic.users.timeout": "10s"}
    found = sim.capacity(how_many(changes), "availability >= 99.9%", workers=1)
    capacity = found.of("baseline")
    assert 10.0 < capacity.rate_per_s.value < 13.0
    assert capacity.at.load == capacity.load.value and capacity.at.long_run[0].status == "holds"
    assert len(long_runs) == sum(bool(point.long_run) for point in capacity.curve)
    assert "long-run availability" in curve_grid(found).headers
    assert not any("Confirmed" in text for text in capacity_caveats(found))


@pytest.mark.slow
def test_no_load_makes_a_single_server_available_enough() -> None:
    with pytest.raises(sim.DsimError, match=r"no load meets .* long-run availability 99\.4"):
        sim.capacity(how_many(SINGLE), FOUR_NINES, workers=1)


# Budgets


def test_a_long_run_is_counted_once_and_only_if_it_fits() -> None:
    one, three = (how_many(changes).resolve("baseline") for changes in (SINGLE, {}))
    budget = RunBudget(2 * LONG_RUN_COST - 1, workers=1)
    assert budget.long_run(one, ()) is budget.long_run(one, ()) and budget.spent == LONG_RUN_COST
    with pytest.raises(BudgetSpentError):
        budget.long_run(three, ())


def test_the_end_of_the_wall_time_stops_a_long_run() -> None:
    budget = RunBudget(workers=1, seconds=1e-9)
    budget.start_pacing()
    with pytest.raises(BudgetSpentError):
        budget.long_run(how_many().resolve("baseline"), ())


def test_the_wall_time_stops_the_first_long_run_of_a_capacity_search(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def slow(model: Model, runner: Runner) -> None:
        for _ in range(200):
            runner.report("long run of baseline")
            time.sleep(0.05)
        pytest.fail("the long run was not stopped")

    monkeypatch.setattr(summary, "estimate_long_run", slow)
    (tmp_path / "how-many.yaml").write_text(HOW_MANY, "utf-8")
    arguments = ["capacity", str(tmp_path / "how-many.yaml"), FOUR_NINES, "--budget", "1s", "--workers", "1"]
    result = CliRunner().invoke(app, arguments)
    assert re.search(r"the time ran out after \d+ runs, before any load was decided; raise --budget", result.output)
    assert result.exit_code == 4 and "nothing was decided" in result.output


def test_an_interrupt_during_a_long_run_ends_the_search_without_a_winner(long_runs: list[Model]) -> None:
    def interrupt(text: str) -> None:
        if len(long_runs) > 1 and "long run of" in text:
            raise KeyboardInterrupt

    advice = sim.advise(how_many(), FOUR_NINES, INSTANCES, workers=1, progress=interrupt)
    assert advice.is_interrupted and advice.best is None


# Work that needs no long run


def test_claims_without_a_long_run_value_get_no_long_run(long_runs: list[Model], tmp_path: Path) -> None:
    scenario = how_many({"run.duration": "20s"}, "amplification < 2")
    sim.check(scenario, workers=1)
    sim.advise(scenario, "amplification < 2", INSTANCES, replications=2, workers=1)
    sim.least(scenario, "amplification < 2", INSTANCES, budget=10, workers=1)
    sweep = sim.sweep(scenario, [INSTANCES], replications=2, workers=1)
    sweep.save(tmp_path / "sweep")
    assert not long_runs
    for one in (sweep, sim.load_sweep(tmp_path / "sweep")):
        assert "long_run_availability" not in one.to_frame()
        (sentence,) = (text for text in sweep_sentences(one) if "vailability" in text)
        assert sentence.startswith("Availability is not judged")


@pytest.mark.slow
def test_break_judges_its_own_faults_whatever_the_period_of_the_objective(long_runs: list[Model]) -> None:
    found = sim.break_(how_many(SINGLE | SCHEDULED), "availability >= 99%", budget=40, workers=1)
    (judged,) = found.findings[0].claims
    assert not judged.is_long_run and not long_runs
    assert found.findings[0].changes["run.long_run"] == "none"


def test_rank_says_that_its_runs_see_too_few_faults(long_runs: list[Model]) -> None:
    ranking = sim.rank(how_many({"run.duration": "10s"}), "availability", budget=12, workers=1)
    assert "see too few of the faults" in ranking.sentences[0] and not long_runs


# sweep


@pytest.mark.slow
@pytest.mark.parametrize(
    "changes, expect",
    [({"judge_by": "availability"}, ""), ({}, "errors < 0.01%"), ({"traffic.users.slo": "{availability: 99.9%}"}, "")],
    ids=["judge_by", "claim", "slo"],
)
def test_a_sweep_that_judges_availability_uses_the_long_run(
    changes: dict[str, str], expect: str, tmp_path: Path
) -> None:
    reports: list[Progress] = []
    scenario = how_many(changes | {"prices": "null"}, expect)
    sweep = sim.sweep(scenario, ["services.api.instances=1..2"], replications=2, workers=1, progress=reports.append)
    frame, text = sweep.to_frame(), "\n".join(sweep_sentences(sweep))
    assert frame["availability"].tolist() == [1.0, 1.0]
    assert frame["long_run_availability"].tolist() == pytest.approx([ONE_SERVER, 1.0], abs=TOLERANCE)
    assert "long-run availability rises from 99.4" in text and "Best: instances 1" not in text
    assert not sweep.objectives or re.search(r"long-run availability at least .* is met at 2, not met at 1", text)
    assert any("long run of" in report.activity for report in reports)
    sweep.save(tmp_path / "sweep")
    loaded = sim.load_sweep(tmp_path / "sweep")
    assert loaded.to_frame().equals(frame) and sweep_sentences(loaded) == sweep_sentences(sweep)


@pytest.mark.slow
def test_a_plot_of_availability_asks_for_the_long_run(long_runs: list[Model]) -> None:
    sweep = sim.sweep(how_many(), ["services.api.instances=1..2"], replications=2, workers=1)
    assert not long_runs
    (axes,) = sweep.plot("availability").axes
    assert axes.get_ylabel().startswith("long_run_availability") and instance_counts(long_runs) == [1, 2]
    assert axes.lines[0].get_ydata()[0] == pytest.approx(100 * ONE_SERVER, abs=100 * TOLERANCE)


def test_a_selection_estimates_the_long_run_only_on_request(
    long_runs: list[Model], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(estimates, "code_digest", lambda: None)  # as with a plugin, only the sweep keeps the estimates
    selection = sim.sweep(how_many(), ["services.api.instances=1..2"], replications=2, workers=1).select()
    selection.table()
    assert not long_runs
    values = selection.table("long_run_availability")["value"].tolist()
    assert values == pytest.approx([ONE_SERVER, 1.0], abs=TOLERANCE)
    assert selection.plot("long_run_availability") and instance_counts(long_runs) == [1, 2]


@pytest.mark.slow
def test_the_variants_at_a_point_are_compared_in_the_long_run() -> None:
    sweep = sim.sweep(sim.load_text(ONE_OR_TWO, "one-or-two.yaml"), ["run.load=[50%, 100%]"], replications=2, workers=1)
    comparison = sweep.select().compare("one")[("100%",)]
    assert "long-run availability" in comparison.overall["two"].text


# check


@pytest.mark.slow
def test_check_judges_one_and_two_instances(tmp_path: Path) -> None:
    (file := tmp_path / "one-or-two.yaml").write_text(ONE_OR_TWO, encoding="utf-8")
    result = CliRunner().invoke(app, ["check", str(file), "--junit", str(tmp_path / "claims.xml"), "--workers", "1"])
    assert result.exit_code == 1
    assert result.stdout.startswith("✗ one: long-run availability 99.4") and "✓ two: long-run" in result.stdout
    assert 'failures="1"' in (tmp_path / "claims.xml").read_text(encoding="utf-8")


@pytest.mark.slow
def test_a_claim_does_not_hold_without_its_faults() -> None:
    changes = SINGLE | {"failures.dies.crash": "api", "traffic.users.retry": "null"}
    assert sim.check(how_many(changes, FOUR_NINES), budget="10runs", workers=1).status == "fails"


def test_check_adds_no_runs_for_an_undecided_long_run_claim() -> None:
    scenario, looks = how_many(SINGLE, straddled_claim()), list[int]()

    def run(tested: sim.Scenario, variants: Any, replications: int) -> sim.Results:
        looks.append(replications)
        return sim.run(tested, variants=variants, replications=replications, workers=1)

    assert check_scenario(scenario, run, Budget(math.inf)).status == "undecided" and looks == [5]


def test_check_estimates_only_the_variants_that_a_claim_is_about(long_runs: list[Model]) -> None:
    text = ONE_OR_TWO.replace(f"[{FOUR_NINES}]", f"[amplification < 2, {{variant: one, that: {FOUR_NINES}}}]")
    sim.check(sim.load_text(text, "one-or-two.yaml"), workers=1)
    assert [model.variant for model in long_runs] == ["one"]
