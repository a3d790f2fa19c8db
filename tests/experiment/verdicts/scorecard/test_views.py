"""All views of a comparison give the same state and the same interval for the same cell."""

import math
from dataclasses import replace
from functools import cache
from itertools import islice

import pytest
from matplotlib.text import Text

import sim
from sim.core.statistics import Averages
from sim.engine.measures import Measure
from sim.experiment.verdicts.comparison import Comparison, compare_samples
from sim.ui.report import comparison_document
from sim.ui.report.charts.forest import _shown_differences, forest
from sim.ui.report.commands.comparison import comparison_html
from sim.ui.report.tables.scorecard import interval_grids
from tests.experiment.verdicts.scorecard.relations import DAMAGES, damaged, seeds_with_jobs
from tests.validation.ordinary.systems import system, text_of

MEANINGS = {
    "better": {"better"},
    "worse": {"worse"},
    "same": {"equal"},
    "open": {"undecided"},
    "not counted": {"differs", "undecided"},
}
SEEDS = list(islice((seed for seed in seeds_with_jobs() if system(seed).keys() & {"failures", "chaos"}), 100))
RETRIES = """
run: {duration: 2min, warmup: 20s, replications: 5}
services: {api: {instances: 2, concurrency: {threads: {workers: 1}}, cpu: exponential(8ms)}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
failures: {a server dies: {at: 60s, crash: api-2, for: 20s}}
variants: {one_try: {}, two_tries: {traffic: {users: {retry: {attempts: 2}}}}}
"""


def check_views(results: sim.Results, comparison: Comparison) -> None:
    ((variant, verdict),) = comparison.overall.items()
    cells = {(cell.flow, cell.metric): cell for cell in (*verdict.cells, *verdict.details)}
    assert verdict.cells and len(cells) == len(verdict.cells) + len(verdict.details)
    document = comparison_document(results, comparison)["comparison"]
    states = [cell.state for cell in verdict.cells]
    assert list(comparison.scorecard().state) == [row["state"] for row in document["scorecard"]] == states
    assert [row[-1] for grid in interval_grids(comparison) for row in grid.rows] == [s for s in states if s != "same"]

    looked_up = [comparison.of(variant, *key) for key in cells]
    for entry in (*looked_up, *comparison.differences, *comparison.endpoints, *_shown_differences(comparison)):
        interval = entry.difference
        if (cell := cells.get((entry.source, entry.metric))) is None:
            assert entry.verdict == "undecided" and math.isnan(interval.value) and interval.reason
            continue
        assert entry.meaning in MEANINGS[cell.state] and interval == cell.evidence.difference
        assert interval.value * (cell.after - cell.before) >= 0.0
        if entry.verdict == "differs":
            assert not interval.low < 0.0 < interval.high
        if entry.verdict == "equal" and entry.p_value < 1.0:  # the runs are not identical
            assert -entry.margin <= interval.low <= interval.high <= entry.margin

    words = [entry.verdict for entry in comparison.differences]
    assert list(comparison.to_frame().verdict) == [row["verdict"] for row in document["differences"]] == words
    for meaning, _, text in comparison.changes:
        assert any(entry.meaning == meaning for entry in looked_up), text


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_all_views_agree_on_generated_systems(seed: int) -> None:
    tree = system(seed)
    trees = {"plain": tree, "damaged": damaged(tree, DAMAGES[seed % len(DAMAGES)])}
    plain, worse = (
        sim.run(sim.load_text(text_of(own | {"variants": {name: {}}}), "s.yaml"), replications=3, workers=1)
        for name, own in trees.items()
    )
    results = replace(plain, models={**plain.models, **worse.models}, runs=[*plain.runs, *worse.runs], scenario=None)
    check_views(results, results.compare())


def test_the_tutorial_has_one_verdict_for_its_median() -> None:
    results = sim.run(sim.load_text(RETRIES, "shop.yaml"), workers=1)
    comparison = results.compare()
    state = comparison.scorecard().query("flow == 'users' and metric == 'latency_p50_s'").state.item()
    assert {comparison.of("two_tries", "users", "p50").meaning} == MEANINGS[state]
    check_views(results, comparison)


@cache
def saas() -> sim.Results:
    scenario = sim.load("saas", {"run.duration": "80s"})
    return sim.run(scenario, variants=["normal", "big_import", "replica_lags"], replications=3, workers=1)


def test_the_verdict_names_the_worker_whose_jobs_got_slower() -> None:
    comparison = saas().compare()
    assert comparison.decided("big_import") == "worse" and "slow_worker" in comparison.overall["big_import"].text
    assert comparison.of("big_import", "fast_worker", "delivery_p99").meaning == "equal"


def test_a_flow_is_named_as_in_a_claim() -> None:
    comparison = saas().compare()
    found = comparison.of("big_import", "slow_worker.thumbnail", "mean")
    assert (found.source, found.meaning) == ("celery.slow → slow_worker.thumbnail", "worse")
    with pytest.raises(sim.DsimError, match=r"unknown flow thumbs; must be one of .*slow_worker\.thumbnail"):
        comparison.of("big_import", "thumbs", "mean")


@pytest.mark.slow
def test_the_forest_plot_shows_the_deciding_measure_under_separate_titles() -> None:
    figure = saas().plot.forest()
    titles = {axes.get_title("left") for axes in figure.axes} - {""}
    assert "stale reads" in titles
    figure.draw_without_rendering()
    boxes = [text.get_window_extent() for text in figure.findobj(Text) if text.get_text() in titles]
    assert [box.count_overlaps(boxes) for box in boxes] == [1] * len(titles)


@pytest.mark.slow
@pytest.mark.parametrize("subject", [{}, {"flow": "slow_worker.thumbnail"}, {"flow": "web.search"}, {"service": "web"}])
def test_all_views_work_on_a_selection(subject: dict[str, str]) -> None:
    results = saas().only(["normal", "big_import"])
    comparison = results.select(time=("30s", "60s"), **subject).compare()
    check_views(results, comparison)
    assert "30 s" in comparison.part and forest(comparison).axes
    for text in (str(comparison), comparison_html(comparison)):
        assert comparison.part in text and "such as cost and lost writes, are not compared" in text


class Utilization(Measure):
    name = label = "utilization"
    unit, better = "share", "neither"


@pytest.mark.slow
def test_a_measure_without_a_better_direction_only_differs() -> None:
    shares = {"a": [0.30, 0.31, 0.29], "b": [0.60, 0.61, 0.59]}
    comparison = compare_samples({name: [("db", Utilization(), Averages(own))] for name, own in shares.items()})
    assert (comparison.of("b", "db", "utilization").meaning, comparison.decided("b")) == ("differs", "")
    assert comparison.overall["b"].text == "utilization rises from 30.0 % to 60.0 %, which is neither better nor worse"
