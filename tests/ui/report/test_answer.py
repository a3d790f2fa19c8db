"""The answer picture follows the scenario's question, and its title claims only what the verdicts support."""

import re
from collections.abc import Mapping
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import sim
from sim.answer import Overview
from sim.experiment import Results
from sim.experiment.running.origin import ResultProvenance
from sim.experiment.store import load_results
from sim.model.reporting.claims import Claim, Expectation
from sim.ui.report.answer import answer
from sim.ui.report.finding.selection import PicturePlan, plan_picture
from tests.experiment import fakes
from tests.ui.report.charts.test_overview import loads, title

OLD_FOLDERS = sorted((Path(__file__).parents[2] / "compatibility/results").iterdir())
SHOP = """
scenario: shop
title: A shop for $5 or $\\frac 9_
run: {duration: 30s, warmup: 2s, window: 1s, replications: 4}
services:
  api: {instances: 2, cpu: exponential(5ms), cores: 1}
traffic:
  users: {to: api, arrivals: poisson(60/s), timeout: 200ms}
"""
ADDITIONS = {
    "outage": """
failures:
  api dies: {at: 10s, crash: api-1, for: 10s}
variants:
  plain: {}
  retries: {traffic: {users: {retry: {attempts: 8, backoff: {initial: 1ms}}}}}
""",
    "queue": """
stores:
  jobs: {rabbitmq: {queues: {mail: {}}}}
failures:
  worker dies: {at: 10s, crash: worker-1, for: 5s}
variants:
  slow:
    services: &mailing
      api: {cpu: null, steps: [{publish: jobs.mail}]}
      worker: {cpu: 10ms, cores: 1, consume: {jobs.mail: {}}}
  fast: {services: {<<: *mailing, worker: {cpu: 1ms, cores: 1, consume: {jobs.mail: {}}}}}
""",
    "cost": """
nodes: {app: {count: 4, cores: 1}}
variants:
  large: {services: {api: {nodes: app, instances: 4, cpu: 8ms}}}
  small: {nodes: {app: {count: 1}}, services: {api: {nodes: app, instances: 1, cpu: 8ms}}}
""",
    "broken": """
variants:
  one: {services: {api: {fail: 100%}}}
  two: {services: {api: {fail: 100%, cores: 2}}}
""",
}


@cache
def simulated(name: str) -> Results:
    return sim.run(sim.load_text(SHOP + ADDITIONS[name], name), workers=1)


def with_latencies(means_s: Mapping[str, list[float]], failed: Mapping[str, int] | None = None) -> Results:
    """Return results in which each run of a variant has latencies around the given mean."""
    runs = []
    for variant, means in means_s.items():
        for replication, mean_s in enumerate(means):
            runs.append(fakes.run(variant, replication))
            latencies_s = np.random.default_rng(replication).exponential(mean_s, 20_000)
            runs[-1].scopes[0] = fakes.scope("source", "users", latencies_s, (failed or {}).get(variant, 0))
    return Results({variant: fakes.outlined(variant) for variant in means_s}, runs, wall_s=0.1)


def plan_and_title(results: Results) -> tuple[PicturePlan, str]:
    comparison = results.compare(corners=False) if len(results.variants) > 1 else None
    plan = plan_picture(results, comparison, ["users"])
    return plan, Overview(results, comparison).headline.text


def panel_titles(figure: Any) -> list[str]:
    return [axes.get_title("left") for axes in figure.axes]


def test_an_outage_is_a_timeline_with_its_fault() -> None:
    plan, text = plan_and_title(simulated("outage"))
    assert plan.timeline is not None
    plain, retries = plan.timeline.rows
    during = (plain.at_s > 11.0) & (plain.at_s < 19.0)
    assert plain.layers[0, during].mean() == pytest.approx(0.5, abs=0.05)  # one of two instances is dead
    assert plain.layers[0, plain.at_s > 22.0].max() == 0.0
    assert retries.layers[0, during].mean() < 0.05
    assert plain.events == [("api dies", 10.0, 20.0)]
    assert text.startswith("retries against plain. Better: availability rises from ")


@pytest.mark.slow
def test_a_backlog_is_a_timeline_of_lag() -> None:
    plan, _ = plan_and_title(simulated("queue"))
    assert plan.timeline is not None
    assert plan.timeline.label == "lag: waiting messages"
    slow = plan.timeline.rows[0]
    assert slow.layers[0, slow.at_s == 14.5] == pytest.approx(4.5 * 60, rel=0.12)  # no consumer since 10 s, at 60/s


def test_a_saving_that_costs_latency_is_a_trade_off() -> None:
    plan, text = plan_and_title(simulated("cost"))
    assert plan.chart == "trade-off"
    assert {indicator.family for indicator in plan.charted} == {"cost", "latency"}
    assert text.startswith("small against large. Trade-off: node-hours fall from ")
    assert ", but p99 rises from " in text


def test_results_without_any_success_have_no_latency_panel() -> None:
    figure = simulated("broken").plot()
    assert title(figure) == "two against one. No difference found in 4 runs: 100 % of the requests fail"
    assert panel_titles(figure) == ["errors + late_share, 0 to 100 %"]
    figure.png()  # the dollar signs of the scenario's title are not read as a formula


def test_a_longer_tail_is_a_distribution_without_a_panel_of_zeros() -> None:
    figure = answer(with_latencies({"base": [0.01] * 4, "slow": [0.03] * 4}), "users")
    distribution, bars = figure.axes
    assert [line.get_label() for line in distribution.lines] == ["base", "slow"]
    assert [bar.get_width() for bar in bars.patches] == pytest.approx([0.046, 0.138], rel=0.03)
    assert title(figure) == "slow against base. Worse: p99 for “users” rises from 45.7 ms to 137 ms"


def test_variants_that_differ_only_in_load_are_a_curve() -> None:
    assert plan_and_title(loads())[0].chart == "load"
    assert plan_and_title(loads(checks=("raft",)))[0].chart != "load"


@pytest.mark.parametrize(
    "means_s, expected",
    [
        ([0.008, 0.2, 0.012, 0.009], "other against base. Undecided: p99 for “users” may rise from 45.7 ms to 645 ms."),
        ([0.03], "No verdict: one run shows no spread; run at least two."),
    ],
)
def test_the_title_claims_no_difference_without_a_verdict(means_s: list[float], expected: str) -> None:
    results = with_latencies({"base": [0.01] * len(means_s), "other": means_s})
    assert plan_and_title(results)[1] == expected


def test_the_title_names_what_a_gain_costs() -> None:
    results = with_latencies({"base": [0.03] * 4, "sheds": [0.01] * 4}, failed={"sheds": 100})
    text = plan_and_title(results)[1]
    assert "sheds" in text
    assert all(
        words in text.lower() for words in ("trade-off: availability for “users” falls", ", but p50 for “users” falls")
    )


def test_the_measure_that_the_scenario_claims_comes_first() -> None:
    results = with_latencies({"base": [0.01] * 4, "slow": [0.03] * 4})
    claim = Expectation((Claim("mean < 1s", "mean", "<", 1.0),))
    plan, text = plan_and_title(replace(results, origin=ResultProvenance(expectations=(claim,))))
    assert [indicator.metric for indicator in plan.bars] == ["latency_mean_s"]
    assert text == "slow against base. Worse: mean latency for “users” rises from 9.95 ms to 29.8 ms."


def test_a_single_variant_has_its_values_in_the_title_and_no_bars() -> None:
    plan, text = plan_and_title(with_latencies({"base": [0.01] * 4}))
    assert (plan.chart, plan.bars) == ("distribution", [])
    assert re.fullmatch(r"availability 100 %, p50 7.\d+ ms, p99 45.\d ms", text)


def test_many_variants_with_long_names_get_bars_only() -> None:
    names = {f"{'a_long_name_' * 5}{number}": [0.01 * (number + 1)] * 3 for number in range(9)}
    plan, text = plan_and_title(with_latencies(names))
    assert (plan.chart, plan.timeline) == ("", None)
    assert len(text) < 400 and " more" in text


@pytest.mark.parametrize(
    "folder", sorted((Path(__file__).parents[2] / "compatibility/results").iterdir()), ids=lambda folder: folder.name
)
def test_results_of_earlier_releases_can_be_drawn(folder: Path) -> None:
    assert panel_titles(load_results(folder).plot())[0].startswith("errors + late_share")


@pytest.mark.parametrize("name", ["nothing", "any", "and"])
def test_a_variant_name_is_never_read_as_part_of_the_title(name: str) -> None:
    results = with_latencies({"base": [0.01] * 4, name: [0.03] * 4})
    assert plan_and_title(results)[1].startswith(f"{name} against base. Worse: p99")
    results.of(name)[0].violations = ["two leaders"]
    assert f"Warning for {name}: Rule broken once" in plan_and_title(results)[1]


@pytest.mark.slow
def test_a_picture_names_only_compared_metrics_and_gives_a_fault_its_row() -> None:
    figure = answer(sim.run("watch-commit", workers=1))
    assert title(figure).startswith("after_the_decision against before_the_decision. No difference found in 3 runs")
    labels = {text.get_text() for axes in figure.axes for text in axes.texts}
    assert labels >= {"a coordinator crashes", "row 2: its decision is lost"}
