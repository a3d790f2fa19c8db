"""The time series plot shows the rates and latencies of each window of a run."""

import math
from typing import Any

import numpy as np
import pandas as pd
import pytest
from matplotlib.colors import to_hex

from sim.engine.observed.series import series_from_frame
from sim.experiment import Results
from sim.experiment.selection.window_curves import POINTS, average_windows
from sim.ui.report import style
from sim.ui.report.charts.time_series import GroupSeries, group_series, time_series
from sim.ui.report.drawing.groups import plot_groups
from tests.experiment import fakes

STARTS = np.arange(0.0, 12.0, 2.5)


def run(variant: str, replication: int, windows: int = len(STARTS)) -> Any:
    """Windows of 2.5 s (the last one of 2 s) with 100, 101 … ok (20 of them late) and 5 failed requests a source."""
    result = fakes.run(variant, replication)
    frames = [
        {
            "window_start_s": start,
            "kind": "source",
            "name": name,
            "offered": 105,
            "ok": 100 + n + 10 * replication,
            "good": 80 + n + 10 * replication,
            "failed": 5,
            "cancelled": 0,
            "p50_s": 0.01 + 0.005 * replication,
            "p99_s": 0.1 + 0.05 * replication,
        }
        for n, start in enumerate(STARTS[:windows])
        for name in ("users", "robots")
    ]
    result.windows = series_from_frame(pd.DataFrame(frames))
    if windows < len(STARTS):
        result.stopped, result.stopped_at_s = "stopped", STARTS[windows] - 0.5
    return result


def results(**changes: int) -> Results:
    runs = [run("base", 0), run("base", 2), run("other", 0), run("other", 1, **changes)]
    return Results({v: fakes.outlined(v) for v in ("base", "other")}, runs, wall_s=0.1)


def only(found: Results, variant: str = "base") -> GroupSeries:
    (group,) = [group for group in plot_groups(found, "users") if group.variant == variant]
    return group_series(group, "users", found)


def test_rates_are_per_second_of_the_window() -> None:
    found = only(Results({"base": fakes.outlined()}, [run("base", 0)], wall_s=0.1))
    assert found.at_s.tolist() == [1.25, 3.75, 6.25, 8.75, 11.0]
    in_time, late, failed = found.rates
    assert in_time.tolist() == [32.0, 32.4, 32.8, 33.2, 42.0]
    assert late.tolist() == [8.0, 8.0, 8.0, 8.0, 10.0]
    assert failed.tolist() == [2.0, 2.0, 2.0, 2.0, 2.5]


def test_rates_are_means_and_latencies_medians_of_the_replications() -> None:
    found = only(results())
    assert found.rates[0, 0] == pytest.approx(90 / 2.5)
    assert found.latency_s[:, 0] == pytest.approx([0.15, 0.015])


def test_a_replication_that_stopped_counts_as_far_as_it_came() -> None:
    found = only(results(windows=3), "other")
    assert found.rates.shape == (3, 5)
    assert found.rates[2].tolist() == pytest.approx([2.0, 2.0, (5 / 2.5 + 5 / 2.0) / 2, 2.0, 2.5])


def test_many_windows_are_drawn_together() -> None:
    assert average_windows([np.arange(3.0 * POINTS)[None]], np.nanmean)[0, :2].tolist() == [1.0, 4.0]


def test_each_variant_has_a_row_with_its_numbers() -> None:
    figure = time_series(results(), "users")
    assert [axes.get_title("left") for axes in figure.axes[::2]] == ["base: 100 % in time", "other: 100 % in time"]
    slow, half = figure.axes[1].lines
    np.testing.assert_allclose([slow.get_ydata(), half.get_ydata()], only(results()).latency_s)
    assert figure.axes[0].get_xlim() == (0.0, 12.0)


def test_unanswered_requests_rank_as_slowest() -> None:
    found = results()
    for replication in found.of("other"):
        replication.series.loc[replication.series["window_start_s"] >= 7.5, "p99_s"] = math.inf
        replication.windows = series_from_frame(replication.series)
    figure = time_series(found, "users")
    slow = figure.axes[3].lines[0].get_ydata()
    assert slow[-1] > 2 * np.max(figure.axes[1].lines[0].get_ydata())
    ticks = dict(zip(figure.axes[3].get_yticks(), figure.axes[3].get_yticklabels(), strict=True))
    assert ticks[slow[-1]].get_text() == "no answer"


def test_each_class_of_traffic_has_its_rows() -> None:
    titles = [axes.get_title("left") for axes in time_series(results()).axes[::2]]
    assert [title.partition(":")[0] for title in titles] == [
        "base, users", "other, users", "base, robots", "other, robots",
    ]  # fmt: skip


def shaded(axes: Any) -> list[tuple[float, float]]:
    """From when to when, the warm-up first."""
    return [
        (path.vertices[:, 0].min(), path.vertices[:, 0].max())
        for collection in axes.collections
        if to_hex(collection.get_facecolor()[0]).upper() in (style.PALE, style.FAULT)
        for path in collection.get_paths()
    ]


def test_warmup_and_faults_are_shaded_and_named_once() -> None:
    _, first, _, second = time_series(results(), "users").axes
    assert shaded(first) == shaded(second) == [(0.0, 2.0), (4.0, 6.0)]
    assert [[text.get_text() for text in axes.texts] for axes in (first, second)] == [["db dies"], []]


def test_a_fault_of_one_variant_stands_with_that_variant() -> None:
    found = results()
    for replication in found.of("other"):
        replication.faults = [("db dies", 4.0, math.inf)]
    for replication in found.of("base"):
        replication.faults = []
    _, base, _, other = time_series(found, "users").axes
    assert (shaded(base), shaded(other)) == ([(0.0, 2.0)], [(0.0, 2.0), (4.0, 12.0)])
    assert [text.get_text() for text in other.texts] == ["db dies"]


def test_a_permanent_fault_is_named_but_does_not_shade_the_whole_plot() -> None:
    found = results()
    for replication in found.runs:
        replication.faults = [("slow node", 0.0, math.inf), ("db dies", 4.0, 6.0)]
    axes = time_series(found, "users").axes[1]
    assert shaded(axes) == [(0.0, 2.0), (4.0, 6.0)]
    assert {text.get_text() for text in axes.texts} == {"slow node", "db dies"}
    (band,) = axes.collections[-1].get_paths()
    assert (*band.vertices.min(axis=0), *band.vertices.max(axis=0)) == pytest.approx((0.0, 0.975, 12.0, 1.0))


def test_random_faults_are_shown_with_the_run_they_affected() -> None:
    found = results()
    found.of("base")[1].faults = [("db dies", 8.0, 9.0)]
    assert only(found).rates[0, 0] == pytest.approx(80 / 2.5)
    assert only(found, "other").rates[0, 0] == pytest.approx(85 / 2.5)


def test_overlapping_names_go_on_two_lines() -> None:
    found = results()
    for replication in found.runs:
        replication.faults = [("a fault with a long name", 4.0, 5.0), ("and another one", 4.5, 5.5)]
    one, other = time_series(found).axes[1].texts
    assert other.xyann[1] > one.xyann[1]


def test_bimodal_outcomes_are_shown_not_averaged() -> None:
    found = Results({"base": fakes.outlined()}, [run("base", r) for r in range(6)], wall_s=0.1)
    for replication in found.runs[:3]:
        late = replication.series["window_start_s"] >= 7.5
        replication.series.loc[late, ["ok", "good", "failed"]] = [0, 0, 90]
        replication.windows = series_from_frame(replication.series)
        replication.scope("source", "users").cohort.good //= 2  # the totals agree with the time series
    worse, better = (group_series(group, "users", found) for group in plot_groups(found, "users"))
    assert (worse.group.label, better.group.label) == ("base, 3 of 6 runs",) * 2
    assert worse.rates[0, -1] == 0.0
    assert better.rates[0, -1] == pytest.approx((84 + 40) / 2.0)


def test_windows_with_too_few_requests_are_gaps_and_a_lone_value_is_a_dot() -> None:
    found = results()
    for replication in found.of("base"):
        replication.series.loc[replication.series["window_start_s"].isin(STARTS[1:3]), "p99_s"] = math.nan
        replication.windows = series_from_frame(replication.series)
    p99 = time_series(found, "users").axes[1].lines[0]
    assert np.isnan(p99.get_ydata()).tolist() == [False, True, True, False, False]
    assert list(p99.get_markevery()) == [True, False, False, False, False]
