"""The data behind plots and behind the page."""

import math
from collections.abc import Iterator

import numpy as np

from sim.ui.page.content.flow_table import _flow_values
from sim.ui.page.html_report.stored_periods import stored_periods
from sim.ui.report.charts.time_series import group_series
from sim.ui.report.drawing.groups import PlotGroup
from sim.ui.report.finding.timelines import _named_timeline
from tests.validation.views.cells import Case, Check

STORED_DIGITS = 1e-4


def _by_window(case: Case, variant: str, source: str, measure: str) -> dict[float, float]:
    """Return a measure of the first run, by the middle of each window."""
    selection = case.results.select(variant=variant, source=source, replication=0)
    rows = selection._rows(measure, case.results.models[variant].run.window_s)
    return {round(sum(row.span) / 2, 6): row.estimate.value for row in rows}


def _plotted(cell: str, times_s: np.ndarray, values: np.ndarray, expected: dict[float, float]) -> Iterator[Check]:
    for time_s, value in zip(times_s.round(6).tolist(), values.tolist(), strict=True):
        if not math.isnan(value) and time_s in expected:
            yield Check(f"{cell} at {time_s:g} s", value, expected[time_s])


def plots(case: Case) -> Iterator[Check]:
    for variant, source in case.classes[:2]:
        group, cell = PlotGroup(variant, variant, case.results.of(variant)[:1]), f"{variant} {source}"
        series = group_series(group, source, case.results)
        yield from _plotted(
            f"{cell} goodput", series.at_s, series.rates[0], _by_window(case, variant, source, "goodput")
        )
        yield from _plotted(f"{cell} p50", series.at_s, series.latency_s[1], _by_window(case, variant, source, "p50"))
        (row,) = _named_timeline(case.results, [group], source, "failures").rows
        failed = np.where(row.layers[-1] == 1.0, np.nan, row.layers[0])  # no request began while others were waiting
        yield from _plotted(f"{cell} errors", row.at_s, failed, _by_window(case, variant, source, "errors"))


def page(case: Case) -> Iterator[Check]:
    """Check the table of flows, and the sums from which a stored report computes it."""
    for variant in dict(case.classes):
        results = case.results.only([variant])
        for flow, values in _flow_values(results, None).items():
            for name in ("errors", "mean", "p99"):
                yield Check(f"{variant} {flow} {name}", values[name], case.cell(variant, name, flow=flow).value)
        for sums in (stored_periods(results, is_brief=True) or {}).get("flows", ()):
            flow, ok, offered = sums["name"], sum(sums["ok"]), sum(sums["offered"])
            if ok and "disconnected" not in results.select(flow=flow).measures:
                errors, mean = (case.cell(variant, name, flow=flow).value for name in ("errors", "mean"))
                # Each period's requests that were never sent are rounded.
                slack = (
                    len(sums["ok"]) / offered if any(one.unasked for run in results.runs for one in run.scopes) else 0
                )
                yield Check(f"{variant} {flow} stored errors", 1.0 - ok / offered, errors, absolute=slack + 1e-9)
                yield Check(f"{variant} {flow} stored mean", sum(sums["latency_total_s"]) / ok, mean, STORED_DIGITS)
