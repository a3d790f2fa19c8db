"""Results as a user of pandas, matplotlib, networkx and IPython expects them."""

import math
from base64 import b64decode
from html import unescape
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from matplotlib.figure import Figure

import sim
from sim.core.ipython import in_python_terms
from sim.experiment.selection.swept_values import with_numeric_keys
from tests.raw_tables import window_table

SHOP = {
    "scenario": "shop",
    "run": {"duration": "42s", "warmup": "2s", "replications": 2},
    "services": {"api": {"steps": [{"call": "db"}, {"call": "db"}]}, "db": {"instances": 2, "cpu": "1ms"}},
    "traffic": {"users": {"to": "api", "arrivals": "constant(100/s)"}},
}


@pytest.fixture(scope="module")
def results() -> sim.Results:
    variants = {"baseline": {}, "slow": {"services": {"db": {"cpu": "3ms"}}}}
    return sim.run(SHOP | {"variants": variants}, workers=1)


def test_a_scenario_is_shown_as_a_diagram_and_one_line() -> None:
    scenario = sim.load("quickstart")
    assert repr(scenario) == "<Scenario quickstart: monolith, microservices>"
    assert b64decode(scenario._repr_mimebundle_()[0]["image/png"]).startswith(b"\x89PNG")


def test_tables_mark_the_warmup() -> None:
    results = sim.run(sim.load(SHOP, {"run.record": "all"}), replications=1)
    series, requests = window_table(results).query("kind == 'source'"), results.requests()
    measured = results.runs[0].scope("source", "users").cohort.offered
    assert series.query("not warmup").offered.sum() == (~requests.warmup).sum() == measured < series.offered.sum()


@pytest.mark.parametrize(
    "ascending, column, amounts",
    [
        (["2", "10", "1k"], "key_value", [2, 10, 1000]),
        (["500ms", "1s", "none"], "key_s", [0.5, 1, math.nan]),
        (["60/min", "20/s"], "key_per_s", [1, 20]),
        (["50%", "1", "120%"], "key_share", [0.5, 1, 1.2]),
        (["2KiB", "1MB"], "key_bytes", [2048, 1e6]),
        (["poisson(50/s)", "poisson(100/s)"], "key_per_s", [50, 100]),
    ],
)
def test_swept_values_sort_by_amount(ascending: list[str], column: str, amounts: list[float]) -> None:
    table = with_numeric_keys(pd.DataFrame({"key": ascending[::-1]}), ["key"]).sort_values(column)
    assert list(table.key) == ascending
    np.testing.assert_allclose(table[column], amounts)


def test_a_line_follows_the_amounts_and_takes_the_metric_names_of_claims() -> None:
    sweep = sim.sweep(SHOP, {"services.db.cpu": ["2ms", "500us", "1ms"]}, workers=1)
    x, y = sweep.plot("p99").axes[0].lines[0].get_data()
    assert list(x) == [0.0005, 0.001, 0.002] and list(y) == sorted(y)
    with pytest.raises(sim.DsimError, match="unknown measure pp98"):
        sweep.plot("pp98")
    with pytest.raises(sim.DsimError, match="exactly two keys"):
        sweep.plot(kind="heatmap")


def test_an_empty_plot_says_why() -> None:
    sweep = sim.sweep(SHOP, {"run.duration": ["3s", "4s"]}, workers=1)
    (text,) = sweep.plot("detect_s").axes[0].texts
    assert text.get_text() == "there was none"
    assert "too little data for an interval" in sweep.plot("p99").get_supxlabel()


@pytest.mark.slow
def test_two_keys_give_a_heat_map_of_the_table() -> None:
    sweep = sim.sweep(SHOP, {"services.db.instances": [10, 0, 2], "services.db.cpu": ["2ms", "1ms"]}, workers=1)
    table = sweep.to_frame().pivot(index="services.db.cpu", columns="services.db.instances", values="latency_p99_s")
    assert list(table.count()) == [0, 2, 2]
    for axes in (sweep.plot().axes[0], sweep.plot(ax=Figure().subplots())):
        assert [label.get_text() for label in axes.get_xticklabels()] == ["0", "2", "10"]
        np.testing.assert_allclose(axes.images[0].get_array().filled(np.nan), 1000 * table.to_numpy())
    assert len(sweep.plot(kind="lines").axes[0].lines) == 2


@pytest.mark.parametrize(
    "name", ["latency_ccdf", "answer", "availability", "forest", "overview", "system", "time_series"]
)
def test_a_plot_stays_in_the_place_of_its_axes(results: sim.Results, name: str) -> None:
    figure = Figure(figsize=(16, 5))
    other, given = figure.subplots(1, 2)
    assert getattr(results.plot, name)(ax=given) is given
    drawn = [axes for axes in figure.axes if axes.has_data()]
    assert drawn and all(axes.get_position().x0 > other.get_position().x1 for axes in drawn)
    assert (figure.legends, figure.texts, figure.get_figheight()) == ([], [], 5)


def test_two_results_share_one_axes(results: sim.Results) -> None:
    axes = results.only(["slow"]).plot.latency_ccdf(ax=Figure().subplots())
    results.only(["baseline"]).plot.latency_ccdf(ax=axes)
    assert len({line.get_color() for line in axes.lines}) == 2
    assert [text.get_text() for text in axes.get_legend().texts] == ["slow", "baseline"]
    assert axes.get_xlim()[0] < 0.002 and axes.get_xlim()[1] > 0.006


@pytest.mark.slow
def test_one_variant_without_a_chart_or_a_timeline_gets_bars() -> None:
    scenario = sim.load("conflicts")
    assert sim.run(scenario, variants=[scenario.baseline], replications=1).plot().axes[0].patches


@pytest.mark.slow
def test_panels_take_one_axes_each(results: sim.Results) -> None:
    assert all(axes.has_data() for axes in results.plot.time_series(ax=Figure().subplots(2, 2)).flat)
    with pytest.raises(sim.DsimError, match="give 4 axes"):
        results.plot.time_series(ax=Figure().subplots(3))
    with pytest.raises(sim.DsimError, match="ax: got Figure"):
        results.plot(ax=Figure())
    assert isinstance(results.plot.latency_ccdf(), Figure)


def test_the_graph_has_the_measured_rates(results: sim.Results) -> None:
    graph = results.to_networkx("slow")
    rates = {edge: data["offered_per_s"] for edge, data in graph.edges.items()}
    assert rates == pytest.approx({("users", "api"): 100, ("api", "db"): 200}, rel=2 / 4000)  # a request at each end
    assert graph.nodes["db"]["utilization"] == pytest.approx(200 * 0.003 / 2, rel=2 / 4000)
    assert graph.nodes["db"]["latency_mean_s"] == pytest.approx(0.003)


def test_traffic_with_the_name_of_a_service_stays_apart() -> None:
    results = sim.run(sim.load(SHOP, {"traffic.api": {"to": "api", "arrivals": "poisson(9/s)"}}), workers=1)
    assert set(results.to_networkx().predecessors("api")) == {"users", "traffic.api"}
    assert len(results.plot.latency_ccdf(ax=Figure().subplots()).lines) == 2


@pytest.mark.slow
def test_results_and_dicts_become_reports(tmp_path: Path) -> None:
    results = sim.run(SHOP, workers=1)  # not the shared ones: a report checks that loaded code has not changed since
    assert "<title>shop" in sim.report(results, tmp_path / "results.html").read_text("utf-8")
    assert "run.seed=7" in sim.report(SHOP, tmp_path / "shop.html", seed=7, workers=1).read_text("utf-8")


@pytest.mark.parametrize(
    "message, expected",
    [
        ("--set services.db.cpu: got x", "services.db.cpu: got x"),
        ("--budget: got x; write e.g. --budget 5x.", 'budget: got x; write e.g. budget="5x".'),
        ("write e.g. --over nodes.app.count=2..10", 'write e.g. over={"nodes.app.count": "2..10"}'),
        ("use fewer --workers or a shorter run", "use fewer `workers` or a shorter run"),
        ("--set a: try --set a=1 --set 'b={c: 2}'", 'a: try sim.load(scenario, {"a": "1", "b": "{c: 2}"})'),
        ("give it with --plugin mine.py", 'give it with sim.load(scenario, plugins=["mine.py"])'),
        ("dsim fit k8s/app.yaml converts it", 'sim.fit("k8s/app.yaml") converts it'),
        ("run k6 with --out json=FILE", "run k6 with --out json=FILE"),
    ],
)
def test_advice_is_given_in_python(message: str, expected: str) -> None:
    assert in_python_terms(message) == expected


@pytest.mark.slow
def test_the_fix_that_a_notebook_shows_runs_as_python() -> None:
    scenario = sim.load(SHOP, {"failures.down": {"crash": "db-1", "at": "3s"}})
    before = sim.run(scenario, workers=1)
    sim.why(before)
    fix = unescape(before._repr_html_()).partition("sim.load")[2].partition('"})')[0]
    after = sim.run(eval(f'sim.load{fix}"}})'), workers=1)
    assert after.summary().availability.item() > before.summary().availability.item()
