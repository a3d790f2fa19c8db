"""The charts of the answer picture: a trade-off plot, the latency distribution, and latency against load."""

import math
from collections.abc import Mapping, Sequence
from itertools import pairwise
from textwrap import fill

from matplotlib.axes import Axes
from matplotlib.ticker import FuncFormatter, MaxNLocator

from sim.core.numbers import Kind, format_configured_duration, format_number, format_percentage
from sim.engine.measures.latency import NO_REPLY
from sim.experiment import Results
from sim.ui.report import style
from sim.ui.report.charts.latency import draw_ccdf_panel, pooled_latency_ccdf
from sim.ui.report.drawing.groups import PlotGroup
from sim.ui.report.finding.indicators import Indicator
from sim.ui.report.tables.latency_by_load import draw_load_curve, round_load

Point = tuple[float, float]
Box = tuple[float, float, float, float]
"""The left, bottom, right and top of a label, as fractions of the axes."""
SAME_PLACE = 0.015
"""Points closer than this fraction of the axes share one label."""
CHAR_WIDTH, LINE_HEIGHT, GAP = 0.0115, 0.075, 0.015
"""The size of a label's characters and its distance from its point, as fractions of the axes."""
LABEL_CHARS = 34


def draw_trade_off(axes: Axes, across: Indicator, upwards: Indicator) -> None:
    """Draw each variant as a labelled point with its 95 % intervals, with one indicator on each axis."""
    limits = [_axis_limits(indicator) for indicator in (across, upwards)]
    axes.set(xlim=limits[0], ylim=limits[1])
    places: dict[Point, list[str]] = {}
    for variant, x in across.values.items():
        y = upwards.values[variant]
        axes.plot([x.low, x.high], [y.value] * 2, [x.value] * 2, [y.low, y.high], color=style.SKY, linewidth=1.6)
        axes.plot(x.value, y.value, "o", color=style.BLUE, markersize=9)
        left, up = ((one.value - low) / (high - low) for one, (low, high) in zip((x, y), limits, strict=True))
        near = (place for place in places if math.dist(place, (left, up)) < SAME_PLACE)
        places.setdefault(next(near, (left, up)), []).append(variant)
    _label_points(axes, {place: _point_label(names, across, upwards) for place, names in places.items()})
    for axis, indicator in ((axes.xaxis, across), (axes.yaxis, upwards)):
        axis.set_major_locator(MaxNLocator(5, steps=[1, 2, 5, 10]))
        axis.set_major_formatter(_tick_formatter(indicator.unit))
        hint = "higher" if indicator.better == "more" else "lower"
        label = indicator.label
        axis.set_label_text(
            f"{fill(label, 30)}\n{hint} is better" if axis is axes.yaxis else f"{label}; {hint} is better"
        )


def _axis_limits(indicator: Indicator) -> tuple[float, float]:
    """Return an axis range from just below 0 to beyond the largest value."""
    top = max(indicator.finite_values) or 1.0
    return -0.06 * top, 1.15 * top


def _tick_formatter(unit: Kind) -> FuncFormatter:
    def format_tick(value: float, _: object) -> str:
        if value < 0.0 or (unit == "share" and value > 1.0):
            return ""
        if value == 0.0 or unit not in ("time", "share"):
            return format_number(value)
        return format_configured_duration(value) if unit == "time" else format_percentage(value)

    return FuncFormatter(format_tick)


def _point_label(variants: Sequence[str], across: Indicator, upwards: Indicator) -> str:
    """Return the names and values of the variants at one point; those with the same values share their lines."""
    names_by_values: dict[str, list[str]] = {}
    for variant in variants:
        values = ", ".join(indicator.format_value(indicator.values[variant]) for indicator in (across, upwards))
        names_by_values.setdefault(values, []).append(variant)
    return "\n".join(f"{fill(', '.join(names), LABEL_CHARS)}: {values}" for values, names in names_by_values.items())


def _label_points(axes: Axes, labels: Mapping[Point, str]) -> None:
    """Put each label at the nearest position where it stays inside the axes and covers no point or other label."""
    taken: list[Box] = []
    for (x, y), text in labels.items():
        width, height = CHAR_WIDTH * max(map(len, text.splitlines())), LINE_HEIGHT * len(text.splitlines())
        lefts = x + GAP, x - GAP - width, min(max(x - width / 2, 0.0), 1.0 - width)
        bottoms = [
            y - height / 2,
            *(b for n in range(6) for b in (y + 2 * GAP + n * 0.06, y - 2 * GAP - height - n * 0.06)),
        ]
        boxes = [(left, bottom, left + width, bottom + height) for bottom in bottoms for left in lefts]
        # A label keeps a larger distance from other points than from its own, or it could be read as theirs.
        others = [(u - 4 * GAP, v - GAP, u + 4 * GAP, v + GAP) for u, v in labels if (u, v) != (x, y)]
        obstacles = [*taken, *others, (x - GAP / 2, y - GAP, x + GAP / 2, y + GAP)]
        conflicts = [_label_conflicts(box, obstacles) for box in boxes]
        box = boxes[conflicts.index(min(conflicts))]
        taken.append(box)
        middle = box[0], (box[1] + box[3]) / 2
        style.annotate_point(axes, text, middle, (0, 0), xycoords="axes fraction", va="center", in_layout=False)
        nearest = min(max(x, box[0]), box[2]), min(max(y, box[1]), box[3])
        if math.dist(nearest, (x, y)) > 4 * GAP:
            axes.plot([x, nearest[0]], [y, nearest[1]], transform=axes.transAxes, color=style.GREY, linewidth=0.7)


def _label_conflicts(box: Box, taken: Sequence[Box]) -> int:
    """Return the number of boxes that a label would overlap, plus two if it would leave the axes."""
    left, bottom, right, top = box
    overlaps = sum(left < other[2] and other[0] < right and bottom < other[3] and other[1] < top for other in taken)
    return overlaps + 2 * (left < 0.0 or bottom < 0.0 or right > 1.0 or top > 1.03)


def draw_distribution(axes: Axes, rows: Sequence[PlotGroup], source: str, variants: Sequence[str]) -> None:
    """Draw the share of requests that are slower than each latency, with one curve per row."""
    having = [row for row in rows if ("source", source) in row.runs[0].scope_of]
    curves = {row.label: pooled_latency_ccdf([run.scope("source", source) for run in row.runs]) for row in having}
    curves = {label: curve for label, curve in curves.items() if len(curve.share)}
    looks = style.line_styles([row.label for row in rows], variants)
    style.set_quantile_axis(
        axes, 0.7 * max(min((c.smallest_reliable_share for c in curves.values()), default=0.01), 5e-4)
    )
    draw_ccdf_panel(axes, curves, looks, ticks=8)
    axes.set_ylabel("slower than this, or failed")


def draw_latency_against_load(axes: Axes, results: Results, indicators: Sequence[Indicator]) -> None:
    """Draw up to two latency indicators with their intervals against the load of each variant."""
    loads = {variant: results._measured(variant)["offered_per_s"].value for variant in results.variants}
    variants = sorted(loads, key=loads.__getitem__)
    rates = [loads[variant] for variant in variants]
    shown = sorted(indicators[:2], key=lambda indicator: -max(indicator.finite_values, default=0.0))
    for indicator, colour in zip(shown, (style.SLOW, style.QUICK), strict=False):
        estimates = [indicator.values[variant] for variant in variants]
        draw_load_curve(axes, rates, estimates, indicator.label, colour, above=indicator is shown[0])
    ticks = [format_number(round_load(rate)) for rate in rates]
    closest = min(high - low for low, high in pairwise(rates)) / (rates[-1] - rates[0])
    if CHAR_WIDTH * max(map(len, variants)) < closest:
        ticks = [f"{tick}\n{variant}" for tick, variant in zip(ticks, variants, strict=True)]
    axes.set_xticks(rates, ticks)
    axes.yaxis.set_major_formatter(_tick_formatter("time"))
    axes.set(xlabel="load in requests per second", ylabel="latency")
    axes.margins(y=0.14)
    room = 0.08 * (rates[-1] - rates[0])
    axes.set_xlim(rates[0] - room, rates[-1] + room)
    for rate, variant in zip(rates, variants, strict=True):
        if math.isinf(shown[0].values[variant].value):
            axes.text(rate, 0.95, NO_REPLY, transform=axes.get_xaxis_transform(), ha="center", va="top")
