"""A sweep takes listed points, reports any measure, and shows what its numbers leave out."""

import json
import math
import re

import pandas as pd
import pytest
from matplotlib.colors import to_hex
from matplotlib.text import Text
from pandas.testing import assert_frame_equal

import sim
from sim.ui.report import style
from sim.ui.report.charts.breakdown import colour_numbers
from tests.ui.cli.command import Command

FARM = """
run: {duration: 10s, replications: 3}
services: {api: {instances: 4, cpu: exponential(20ms)}}
traffic: {users: {to: api, arrivals: poisson(120/s), timeout: 1s}}
failures: {hot: {slow: api-1, factor: 0.25, at: 0s}}
variants:
  round_robin: {traffic.users.balance: round_robin}
  random: {traffic.users.balance: random}
  least_outstanding: {traffic.users.balance: least_outstanding}
"""
DISCOVERY = """
run: {duration: 45s, replications: 2}
registry: {etcd: {lease: 10s}}
nodes: {app: {count: 3}}
services:
  api: {nodes: app, instances: 3, cpu: 5ms}
  web: {steps: [{call: api, timeout: 500ms}]}
traffic: {users: {to: web, arrivals: poisson(10/s)}}
failures: {a node dies: {crash: app-3, at: 20s}}
"""
POINTS = [{"run.load": "50%", "services.api.instances": 2}, {"run.load": "100%", "services.api.instances": 8}]
SHARES = [f"{share:%}" for share in (2 / 3, 0.8, 1.0)]


def farm() -> sim.Scenario:
    return sim.load_text(FARM, "farm.yaml")


@pytest.fixture(scope="module")
def sweep():
    return sim.sweep(farm(), {"run.load": SHARES}, workers=1)


def text_of(figure) -> str:
    figure.canvas.draw()
    return " ".join(" ".join(item.get_text() for item in figure.findobj(Text)).split())


def test_each_infinite_point_has_a_mark(sweep) -> None:
    infinite = sum(map(math.isinf, sweep.to_frame().latency_p99_s))
    assert 0 < infinite < len(sweep.points)
    for figure in (sweep.plot(), sweep.plot("p99"), sweep.select().plot("p99")):
        assert sum(len(line.get_xdata()) for line in figure.axes[0].lines if line.get_marker() == "^") == infinite
        assert "No reply: p99 is among the failures" in text_of(figure)
    assert "no reply" not in text_of(sweep.plot("p50")).lower()


@pytest.mark.parametrize("measure, is_of_successes", [("mean", True), ("p90_ok", True), ("p50", False)])
def test_a_latency_says_whether_it_leaves_out_failures(sweep, measure: str, is_of_successes: bool) -> None:
    given = style.Picture().subplots()
    assert ("of successes" in sweep.plot(measure, ax=given).get_ylabel().replace("\n", " ")) == is_of_successes
    assert ("leaves out failures" in text_of(sweep.plot(measure))) == is_of_successes


def test_shares_are_shown_without_needless_digits(sweep) -> None:
    for text in (text_of(sweep.plot("throughput")), str(sweep), sweep._repr_html_()):
        assert "66.67%" in text and "80%" in text and not re.search(r"\.\d{6}%", text)
    assert list(sweep.to_frame()["run.load"].unique()) == SHARES


def test_a_sweep_reports_the_detection_time_of_a_registry(tmp_path) -> None:
    (file := tmp_path / "discovery.yaml").write_text(DISCOVERY, encoding="utf-8")
    table = sim.sweep(file, {"registry.etcd.lease": ["2s", "10s"]}, workers=1).select().table("detect_s")
    assert 0.0 < table.value[0] < 3.0 < table.value[1] < 11.0

    dsim = Command("sweep")
    arguments = (
        str(file),
        "--over",
        "registry.etcd.lease=[2s, 10s]",
        "--measure",
        "detect_s",
        "--measure",
        "api.utilization",
    )
    rows = json.loads(dsim(*arguments, "--json", "--out", str(tmp_path / "out")).stdout)["measures"]
    assert [row["value"] for row in rows if row["measure"] == "detect_s"] == list(table.value)
    assert {"detect_s.png", "api.utilization.png", "measures.csv"} <= {one.name for one in (tmp_path / "out").iterdir()}
    assert "whole system: detection time may rise from" in dsim(*arguments).stdout


@pytest.mark.parametrize("form", [list, iter, pd.DataFrame])
def test_listed_points_are_run_saved_and_reopened(form, tmp_path) -> None:
    listed = sim.sweep(farm(), form(POINTS), variants=["random"], workers=1)
    assert [point.values for point in listed.points] == [("50%", "2"), ("100%", "8")]
    alone = sim.run(farm().changed(POINTS[1]), variants=["random"], workers=1)
    assert listed.select().table("mean").value[1] == alone.select().table("mean").value.item()
    assert [label.get_text() for label in listed.plot("mean").axes[0].get_xticklabels()] == ["50%, 2", "100%, 8"]
    assert "2 points of run.load and services.api.instances" in str(listed)

    listed.save(tmp_path / "sweep")
    reopened = sim.load_sweep(tmp_path / "sweep")
    assert_frame_equal(reopened.to_frame(), listed.to_frame())
    assert str(reopened) == str(listed)


@pytest.mark.parametrize(
    "over, message",
    [
        ([], "at least one point"),
        (5, "got 5"),
        ([POINTS[0], "run.load=1..2"], "must be ranges by key"),
        ([POINTS[0], POINTS[0]], r"over\[1\]: repeats over\[0\]"),
        ([POINTS[0], {"run.load": "10%"}], r"over\[1\]: has no value for services.api.instances"),
        (pd.DataFrame([{"run.load": "10%"}, POINTS[0]]), r"over\[0\]: has no value for services.api.instances"),
        (pd.DataFrame([[1, 2]]), "got the key 0"),
        (pd.DataFrame([[1, 2]], columns=["a", "a"]), "two columns with the same name"),
        ([{"services.api.instances": -1}], "over: services.api.instances"),
    ],
)
def test_wrong_points_are_explained_in_the_terms_of_python(over, message: str) -> None:
    with pytest.raises(sim.DsimError, match=message) as raised:
        sim.sweep(farm(), over, workers=1)
    assert "--over" not in str(raised.value)


def test_a_variant_has_one_colour_whichever_others_are_shown(sweep, tmp_path) -> None:
    last = "least_outstanding"
    results, alone = sim.run(farm(), workers=1), sim.run(farm(), variants=[last], workers=1)
    alone.save(tmp_path / "alone")
    figures = [
        results.select().plot("mean"),
        results.select(variant=last).plot("mean"),
        results.select(variant=[last, "random"]).plot("mean"),
        results.only([last]).plot.latency_ccdf(),
        sim.load_results(tmp_path / "alone").select().plot("mean"),
        sweep.plot("mean"),
        sim.sweep(farm(), {"run.load": SHARES}, variants=[last, "random"], workers=1).plot("mean"),
    ]
    colours = [to_hex(line.get_color()) for one in figures for line in one.axes[0].lines if line.get_label() == last]
    bars = results.select(variant=last).plot("window_availability"), alone.select().breakdown().plot()
    colours += [to_hex(figure.axes[0].patches[0].get_facecolor()) for figure in bars]
    assert colours == [style.GREEN.lower()] * (len(figures) + len(bars))


def test_shown_variants_differ_in_colour_where_the_palette_repeats() -> None:
    assert colour_numbers(["h", "a", "c"], "abcdefgh") == {"h": 1, "a": 0, "c": 2}
