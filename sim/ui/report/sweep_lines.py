"""The sweep plot: a metric along a range, with a line and a confidence band for each variant and other setting."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from textwrap import fill
from typing import Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.ticker import NullLocator

from sim.engine.measures import Measure
from sim.experiment._swept_values import in_numeric_order
from sim.experiment.sweep import Sweep
from sim.scenario._variants.ranges import KeyRange
from sim.ui.report import style
from sim.ui.report.sweep import SweepSeries, _judged_measure, series_label, sweep_series

MOST_TICKS = 12
BESIDE = 0.08
"""Horizontal offset between points at the same categorical value."""
TALL = 20.0
"""A time axis becomes logarithmic when the ratio of its largest to its smallest value exceeds this number."""


@style.styled
def plot_sweep(sweep: Sweep, metric: str = "latency_p99_s", *, _measure: Measure | None = None) -> style.Picture:
    """Plot a metric of `Results.estimates` along the swept range. Points without an interval have no band."""
    measure = _measure or _judged_measure(sweep, metric)
    metric = measure.name
    sweep = replace(sweep, ranges=tuple(map(in_numeric_order, sweep.ranges)))
    lines = {series_label(sweep, line): line for line in sweep_series(sweep)}
    values = [estimate.value for line in lines.values() for estimate in line.estimates_by_value(metric).values()]
    unit = measure.unit_of(values)
    figure, (axes,) = style.make_panels(1, columns=1)
    looks = style.line_styles(list(lines))
    for number, (name, line) in enumerate(lines.items()):
        beside = BESIDE * (number - (len(lines) - 1) / 2)
        _draw_series(axes, line, metric, unit.scale, looks[name] | {"label": name}, beside)
    if not values:
        reason = next(iter(lines.values())).estimates[0][metric].reason
        axes.text(0.5, 0.5, fill(reason, 50), transform=axes.transAxes, ha="center", color=style.GREY)
    finite = [value for value in values if np.isfinite(value) and value > 0]
    if measure.unit == "time" and finite and max(finite) > TALL * min(finite):
        axes.set_yscale("log")
    _label_x_axis(axes, next(iter(lines.values())).along)
    axes.set_ylabel(", ".join(filter(None, [measure.label, unit.symbol.replace("/s", "per second")])))
    style.draw_heading(figure, f"{measure.label}: {sweep.title}", list(lines))
    return figure


def _label_x_axis(axes: Axes, range_: KeyRange) -> None:
    """Label the x axis with the swept values as they were written, as many as fit."""
    if range_.logarithmic:
        axes.set_xscale("log")
        axes.xaxis.set_minor_locator(NullLocator())
    step = -(-len(range_.values) // MOST_TICKS)
    axes.set_xticks((range_.numbers or range(len(range_.values)))[::step], range_.values[::step])
    axes.set_xlabel(range_.key)
    if not range_.numbers:
        axes.set_xlim(-0.5, len(range_.values) - 0.5)


def _draw_series(axes: Axes, line: SweepSeries, metric: str, scale: float, look: dict[str, Any], beside: float) -> None:
    """Draw one series: as a line with a band for numeric values, and as error bars otherwise."""
    axis, estimates = line.along, line.estimates_by_value(metric)
    found = {value: estimates[value] for value in axis.values if value in estimates}
    x = np.array([axis.numbers[axis.values.index(v)] if axis.numbers else axis.values.index(v) for v in found])
    value, low, high = (
        np.array([getattr(e, field) for e in found.values()]) / scale for field in ("value", "low", "high")
    )
    if axis.numbers:
        axes.plot(x, value, marker="o", markersize=3, **look)
        axes.fill_between(x, low, high, color=look["color"], alpha=0.18, linewidth=0)
    else:
        axes.errorbar(x + beside, value, _error_bars(value, low, high), fmt="o", color=look["color"], capsize=3)


def _error_bars(value: np.ndarray, low: np.ndarray, high: np.ndarray) -> Sequence[np.ndarray]:
    """Return the lower and upper lengths of error bars; 0 where an interval is missing."""
    return np.nan_to_num(value - low), np.nan_to_num(high - value)
