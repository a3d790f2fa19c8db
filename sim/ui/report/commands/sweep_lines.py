"""The sweep plot: a metric along a range, with a line and a confidence band for each variant and other setting."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from textwrap import fill
from typing import Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.patches import Rectangle
from matplotlib.ticker import NullLocator
from matplotlib.transforms import offset_copy

from sim.engine.measures import Measure
from sim.experiment.selection.swept_values import in_numeric_order
from sim.experiment.sweeps.sweep import Sweep
from sim.scenario.variants.ranges import KeyRange
from sim.ui.report import style
from sim.ui.report.charts.totals import infinity_note
from sim.ui.report.commands.sweep import SweepSeries, series_label, sweep_series

MOST_TICKS = 12
BESIDE = 0.08
"""Horizontal offset between points at the same categorical value."""
TALL = 20.0
"""A time axis becomes logarithmic when the ratio of its largest to its smallest value exceeds this number."""
FINITE_HEIGHT, INFINITE_HEIGHT = 0.88, 0.94
"""The shares of the axes' height at which finite values end, and at which infinite ones are marked."""
MARKERS, MARKER_PT = "osDvPX*", 9.0
LABEL_CHARS = 36


@style.styled
def plot_sweep(sweep: Sweep, measure: Measure) -> style.Picture:
    """Plot a measure along the swept range. Points without an interval have no band."""
    sweep = replace(sweep, ranges=tuple(map(in_numeric_order, sweep.ranges)))
    lines = {series_label(sweep, line): line for line in sweep_series(sweep)}
    values = [one.value for line in lines.values() for one in line.estimates_by_value(measure.name).values()]
    unit = measure.unit_of(values)
    figure, (axes,) = style.make_panels(1, columns=1)
    looks = _looks(sweep, lines)
    offsets = {name: number - (len(lines) - 1) / 2 for number, name in enumerate(lines)}
    for name, line in lines.items():
        _draw_series(axes, line, measure.name, unit.scale, looks[name] | {"label": name}, BESIDE * offsets[name])
    if not values:
        reason = next(iter(lines.values())).estimates[0][measure.name].reason
        axes.text(0.5, 0.5, fill(reason, 50), transform=axes.transAxes, ha="center", color=style.GREY)
    positive = [value for value in values if np.isfinite(value) and value > 0]
    if measure.unit == "time" and positive and max(positive) > TALL * min(positive):
        axes.set_yscale("log")
    _label_x_axis(axes, next(iter(lines.values())).along)
    if np.inf in values:
        _reserve_top(axes, measure.infinite_word, has_scale=bool(np.isfinite(values).any()))
        for name, line in lines.items():
            _mark_infinite(axes, line, measure.name, looks[name], offsets[name])
    axes.set_ylabel(fill(style.axis_label(measure.title, unit), LABEL_CHARS))
    style.draw_heading(figure, f"{measure.title}: {sweep.title}", looks)
    notes = list(reading_aids(measure, has_infinite=np.inf in values))
    estimates = (one for line in lines.values() for one in line.estimates_by_value(measure.name).values())
    if any(np.isfinite(one.value) and not one.has_interval for one in estimates):
        notes.append("A point without a band or a bar has too little data for an interval.")
    if notes:
        style.footnote(figure, *notes)
    return figure


def reading_aids(measure: Measure, *, has_infinite: bool) -> Iterator[str]:
    if has_infinite:
        yield infinity_note(measure)
    if measure._leaves_out_failures:
        yield "This latency leaves out failures, so compare errors too."


def _looks(sweep: Sweep, lines: Mapping[str, SweepSeries]) -> dict[str, dict[str, Any]]:
    """Give each line the colour of its variant. Colours tell other settings apart only if there are no variants."""
    variants = list(dict.fromkeys(line.variant for line in lines.values()))
    if len(lines) > len(variants) == 1:
        return style.line_styles(lines)
    of_variant = style.line_styles(variants, sweep._variant_order or sweep.variants)
    others = list(dict.fromkeys((line.held, line.source) for line in lines.values()))
    looks = {name: dict(of_variant[line.variant]) for name, line in lines.items()}
    for name, line in lines.items() if len(lines) > len(variants) else ():
        number = others.index((line.held, line.source))
        looks[name] |= {"linestyle": style.line_look(number)["linestyle"], "marker": MARKERS[number % len(MARKERS)]}
    return looks


def _reserve_top(axes: Axes, word: str, *, has_scale: bool) -> None:
    """Keep the top of the axes free of finite values, and name it."""
    to_linear = axes.yaxis.get_transform()
    low, high = to_linear.transform(np.array(axes.get_ylim()))
    ticks = [tick for tick in axes.get_yticks() if has_scale and axes.get_ylim()[0] <= tick <= axes.get_ylim()[1]]
    axes.set_yticks(ticks)
    axes.set_ylim(*to_linear.inverted().transform(np.array([low, low + (high - low) / FINITE_HEIGHT])))
    axes.add_patch(Rectangle((0, FINITE_HEIGHT), 1, 1 - FINITE_HEIGHT, transform=axes.transAxes, color=style.PALE))
    axes.text(-0.012, INFINITE_HEIGHT, word, transform=axes.transAxes, ha="right", va="center", color=style.GREY)


def _mark_infinite(axes: Axes, line: SweepSeries, metric: str, look: Mapping[str, Any], offset: float) -> None:
    """Draw a marker for each infinite point. Those of different lines stand side by side."""
    infinite = [value for value, one in line.estimates_by_value(metric).items() if one.value == np.inf]
    beside = offset_copy(axes.get_xaxis_transform(), axes.get_figure(root=True), offset * MARKER_PT, units="points")
    x = _positions(line.along, infinite)
    axes.update_datalim(np.column_stack([x, x]), updatey=False)
    marker = {"marker": look.get("marker", "^"), "markersize": MARKER_PT, "color": look["color"], "linestyle": "none"}
    axes.plot(x, [INFINITE_HEIGHT] * len(x), transform=beside, clip_on=False, in_layout=False, **marker)


def _positions(axis: KeyRange, values: Iterable[str]) -> np.ndarray:
    return np.array([(axis.numbers or range(len(axis.values)))[axis.values.index(value)] for value in values])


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
    x = _positions(axis, found)
    value, low, high = (
        np.array([getattr(e, field) for e in found.values()]) / scale for field in ("value", "low", "high")
    )
    value, low, high = (np.where(np.isfinite(one), one, np.nan) for one in (value, low, high))
    marker = look.get("marker", "o")
    if axis.numbers:
        axes.plot(x, value, markersize=5, **look | {"marker": marker})
        axes.fill_between(x, low, high, color=look["color"], alpha=0.18, linewidth=0)
    else:
        axes.errorbar(x + beside, value, _error_bars(value, low, high), fmt=marker, color=look["color"], capsize=3)


def _error_bars(value: np.ndarray, low: np.ndarray, high: np.ndarray) -> Sequence[np.ndarray]:
    """Return the lower and upper lengths of error bars; 0 where an interval is missing."""
    return np.nan_to_num(value - low), np.nan_to_num(high - value)
