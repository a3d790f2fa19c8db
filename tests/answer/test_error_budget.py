"""The error budget in the output of `run` and `compare`, and objectives that are judged over their period."""

import json
import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import sim
from sim.answer.findings.remarks import remarks_on
from sim.answer.judgements.outcome import has_harm_in_runs, outcome_sentence
from sim.core.statistics import Estimate
from sim.experiment.long_run import estimates
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.running import side_by_side
from sim.experiment.selection.budgets import objective_status
from sim.scenario import load_text
from sim.ui.cli import app
from sim.ui.report import comparison_document, document
from sim.ui.report.commands.comments import comparison_comment
from tests.answer.budgets import HOST_S, SINGLE, run, shop
from tests.ui.cli.command import CachingRunner

MONTH = """\
scenario: month
run: {duration: 30d, warmup: 1min, replications: 3}
services: {api: {io: 5ms}}
traffic: {users: {to: api, arrivals: poisson(0.03/s), slo: {availability: 99.9%}}}
failures: {one outage: {at: 10d, crash: api-1, for: 10min}}
"""
TWO_CLASSES = """\
scenario: two-classes
run: {duration: 1min, warmup: 5s, replications: 2}
services: {api: {io: 5ms}, feed: {io: 5ms}}
traffic:
  bots: {to: feed, arrivals: poisson(10/s), timeout: 1s}
  users: {to: api, arrivals: poisson(10/s), timeout: 1s, slo: {availability: 99.9%, per: 30d}}
failures:
  api dies: {crash: api-1, mtbf: exponential(30d), mttr: 4h}
  feed dies: {crash: feed-1, mtbf: exponential(30d), mttr: 1h}
variants: {quick: {}, slow: {failures.api dies.mttr: 12h, failures.feed dies.mttr: 20h}}
"""


def words(shown: object) -> str:
    return " ".join(str(shown).split())


def test_one_variant_has_its_budget_before_the_figures_of_its_runs() -> None:
    text = words(shop().only("two"))
    assert re.search(r"users 99\.9\d+ ±[\d.]+ % holds on average [\d.]+ % 1\d min in total 1\d min psp is out", text)
    assert "availability 99.9 %" in text, "the header names the objective"
    assert text.index("Error budget") < text.index("years of faults") < text.index("In the simulated runs")
    assert "never occurred" not in text
    assert re.search(
        r"Outcome availability 99\.9\d+ % in the long run, 1\d min of downtime per 30 d; .*psp is out", text
    )


def test_only_a_flow_that_is_worse_than_its_class_gets_a_row() -> None:
    text = str(shop().only("two"))
    assert "users → web.pay" in text and "web.browse" not in text


@pytest.mark.slow
def test_jobs_that_fail_more_than_the_requests_have_their_own_causes() -> None:
    changes = (
        "stores={q: {rabbitmq: {queues: {mail: {}}}}}",
        "services={api: {steps: [{publish: q.mail}]}, mailer: {steps: [{call: smtp}], consume: {q.mail: {}}}}",
        "services.smtp={io: 5ms}",
        "failures.smtp out={errors: smtp, mtbf: exponential(30d), mttr: exponential(20h)}",
    )
    assert re.search(r"q\.mail → mailer\.main [^a-z]+ min smtp out", words(run(SINGLE, *changes)))


def test_the_outcome_is_that_of_the_long_run() -> None:
    sentence = outcome_sentence(shop(), "one")
    assert re.fullmatch(r"the long-run unavailability is 0\.5\d %; it misses users\.availability >= 99\.9%", sentence)
    assert not has_harm_in_runs(shop(), "one")


def test_a_comparison_names_the_causes_that_differ() -> None:
    comparison = shop().only(["one", "two"]).compare()
    text = words(comparison)
    assert re.search(r"Causes two has 2\d\d min less downtime from “hosts” In the simulated runs", text)
    assert "objective 99.9 % misses holds" in text
    assert "long-run" not in text.partition("In the simulated runs")[2] and "spends its time" not in text
    assert "Error budget" in comparison._repr_html_()
    assert "| · psp is out |" in comparison_comment(shop().only(["one", "two"]), comparison)


def test_the_verdict_quotes_the_class_and_not_its_endpoint() -> None:
    verdict = shop().only(["one", "two"]).compare().overall["two"]
    assert verdict.text.startswith("long-run availability for “users” rises")
    slight = tuple(replace(cell, is_large=False) if cell.flow == "users" else cell for cell in verdict.cells)
    assert replace(verdict, cells=slight).text == verdict.text
    same = tuple(replace(cell, state="same") if cell.flow == "users" else cell for cell in verdict.cells)
    assert "“users → web.browse”" in replace(verdict, cells=same).text


@pytest.mark.slow
def test_the_verdict_prefers_the_class_with_an_objective() -> None:
    assert "for “users” falls" in run(TWO_CLASSES).compare().overall["slow"].text


def test_a_variant_without_faults_has_the_figures_of_its_runs() -> None:
    assert "calm: from the simulated runs" in words(shop())
    assert re.search(r"rises from 99\.\d+ % to over 99\.\d+ %", words(shop().only(["one", "calm"]).compare()))


@pytest.mark.parametrize(
    "low, high, status", [(0.999, 1.0, "holds"), (0.99, 0.9989, "misses"), (0.9989, 0.9999, "undecided")]
)
def test_the_interval_decides_an_objective(low: float, high: float, status: str) -> None:
    budget = next(iter(shop()._long_runs.known["one"].budgets.values()))  # type: ignore[union-attr]
    assert objective_status(replace(budget, availability=Estimate((low + high) / 2, low, high))) == status


def test_the_reason_for_a_wide_interval_is_printed() -> None:
    long_run = shop()._long_run("one")
    assert long_run
    doubtful = {
        subject: replace(budget, availability=replace(budget.availability, reason="requests still fail"))
        for subject, budget in long_run.budgets.items()
    }
    results = replace(shop().only("one"), _long_runs=LongRuns(known={"one": replace(long_run, budgets=doubtful)}))
    assert words(results).count("Uncertain requests still fail") == 1


def test_json_gains_the_budgets() -> None:
    data = json.loads(json.dumps(comparison_document(shop(), shop().compare()), allow_nan=False))
    users = next(one for one in data["variants"]["one"]["long_run"]["budgets"] if one["name"] == "users")
    assert users["status"] == "misses" and users["causes"][0]["cause"] == "hosts"
    assert users["causes"][0]["downtime_s"]["value"] == pytest.approx(HOST_S, rel=0.08)
    assert data["variants"]["one"]["sources"]["users"]["availability"]["value"] == 1.0
    assert "long_run" not in data["variants"]["calm"]
    assert {one["cause"] for one in data["comparison"]["differing_causes"]} == {"hosts"}


@pytest.mark.slow
def test_recorded_outages_are_shown_beside_independent_ones(tmp_path: Path) -> None:
    (tmp_path / "log.csv").write_text("start,end\n1000,4000\n90000,95000\n5000000,5000600\n", "utf-8")
    faults = "failures: {down: {errors: api, outages: {file: log.csv, start: start, end: end, unit: s, length: 90d}}}"
    (tmp_path / "log.yaml").write_text(SINGLE.partition("failures")[0] + faults, "utf-8")
    text = words(sim.run(tmp_path / "log.yaml", workers=1))
    assert "users, independent faults" in text and "from 90 d of faults" in text


@pytest.mark.slow
def test_a_scheduled_fault_counts_once_in_the_period() -> None:
    text = words(run(SINGLE, "failures.dies={at: 10s, crash: api-1, for: 30s}"))
    assert "of the requests fail in the simulated runs" in text and "misses" not in text
    assert "% holds" in text and "scheduled work without repeat counts once in 30 d" in text


def test_without_the_long_run_the_alert_stays() -> None:
    results = run(SINGLE, "run.long_run=none")
    assert "“dies” never occurred" in str(results) and "Error budget" not in str(results)
    assert "long_run" not in document(results)["variants"]["baseline"]


def test_explaining_runs_does_not_estimate_the_long_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(estimates, "long_runs_of_models", lambda *given: pytest.fail("it was estimated"))
    results = run(SINGLE)
    assert remarks_on(results, "baseline").alerts == ()
    assert str(results.select()) and str(results.select().breakdown(replay=True)) and str(sim.why(results))
    assert "Error budget" not in str(sim.start(load_text(SINGLE, "single.yaml")).finish())


def test_full_output_says_which_figures_are_those_of_the_runs(tmp_path: Path) -> None:
    (tmp_path / "single.yaml").write_text(SINGLE, "utf-8")
    text = words(CachingRunner().invoke(app, ["run", str(tmp_path / "single.yaml"), "--full"]).output)
    assert "In the simulated runs" in text and "Availability in the simulated runs: good requests" in text


def test_the_command_estimates_with_its_workers_before_it_saves(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    given: list[Any] = []

    def interrupted(study: object, models: object, workers: object, progress: Any) -> None:
        given.append(workers)
        raise KeyboardInterrupt

    monkeypatch.setattr(side_by_side, "run_side_by_side", interrupted)
    (tmp_path / "single.yaml").write_text(SINGLE.replace("4h", "5h"), "utf-8")
    arguments = ["run", str(tmp_path / "single.yaml"), "--workers", "1", "--out", str(tmp_path / "out")]
    assert CachingRunner().invoke(app, arguments).exit_code == 130
    assert given == [1] and [path.name for path in tmp_path.glob("*out*")] == []


@pytest.mark.quick
def test_a_month_is_judged_as_a_whole() -> None:
    text = words(run(MONTH))
    assert "Objective Holds: users has 99.97" in text and "Worst 2 h: 240:00 to 242:00" in text
    assert "Does not hold" not in text and "misses" not in text


@pytest.mark.quick
def test_shorter_periods_are_counted_in_the_runs() -> None:
    results = run(MONTH, "run.duration=12d", "traffic.users.slo.per=1d")
    sentence = remarks_on(results, "baseline").worst_period
    assert sentence.startswith("Holds on average") and "3 of 36 periods of 1 d miss it" in sentence
    assert results.select().table("missed_periods").value.item() == pytest.approx(3 / 36)


@pytest.mark.parametrize("changes, has_note", [((), False), (("run.long_run=none",), True), (("failures=null",), True)])
def test_a_job_that_only_the_long_run_reaches_has_an_effect(changes: tuple[str, ...], has_note: bool) -> None:
    job = 'traffic.nightly={to: api, arrivals: {cron: {schedule: "0 2 * * *"}}}'
    notes = load_text(SINGLE, "single.yaml", (job, *changes)).notes
    assert any("No effect: arrivals of nightly" in str(note) for note in notes) == has_note


def test_a_trivial_bound_is_not_printed() -> None:
    long_run = shop()._long_run("one")
    assert long_run
    unknown = {
        subject: replace(budget, availability=Estimate(1.0, 0.016, 1.0), causes={})
        for subject, budget in long_run.budgets.items()
    }
    text = words(replace(shop().only("one"), _long_runs=LongRuns(known={"one": replace(long_run, budgets=unknown)})))
    assert "users too few simulated undecided" in text and "> 1 %" not in text and "< 42," not in text
