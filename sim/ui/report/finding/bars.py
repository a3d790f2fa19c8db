"""A bar panel of the answer picture: one indicator, with one bar and its 95 % interval per row."""

import math
from collections.abc import Sequence
from textwrap import fill

from matplotlib.axes import Axes

from sim.core.statistics import Estimate
from sim.engine.measures.latency import NO_REPLY
from sim.ui.report import style
from sim.ui.report.finding.indicators import Indicator

BAR = 0.56
"""Height of a bar, as a fraction of the row height."""
LABEL_IN = 0.78
"""Room for the value to the right of the longest bar, in inches."""
_WIDEST = 2.7
"""A panel is widened for intervals up to this multiple of its longest bar."""
MOST_UNTRUNCATED = 8
"""With more rows than this, outliers are truncated so that the differences between the other rows stay visible."""


def draw_bars(
    axes: Axes, indicator: Indicator, estimates: Sequence[Estimate], width_in: float, *, scale: Sequence[Estimate] = ()
) -> None:
    """Draw one bar per estimate from 0, on axes whose y coordinate is the row number.

    The axis fits the estimates of `scale`, by default the drawn ones. Give several panels the same to compare them.
    """
    scale = scale or estimates
    values = [estimate.value for estimate in scale if math.isfinite(estimate.value)]
    longest = max(values, default=0.0)
    if len(estimates) > MOST_UNTRUNCATED and indicator.unit != "share":
        longest = style.longest_untruncated_length(values) or longest
    highs = [one.high for one in scale if one.value <= longest and one.has_interval and one.high <= _WIDEST * longest]
    full = max([longest, *highs]) * (1.15 if longest < max(values, default=0.0) else 1.0) or 1.0
    is_harm = indicator.family == "harm" or (indicator.unit == "share" and indicator.better == "less")
    colour = style.VERMILLION if is_harm else style.BLUE
    for number, estimate in enumerate(estimates):
        end = _draw_bar(axes, number, estimate, longest, full, colour)
        style.annotate_point(axes, _bar_label(indicator, estimate), (end, number), (4, 0), va="center")
    axes.set_xlim(0.0, full * width_in / max(width_in - LABEL_IN, 0.3 * width_in))
    axes.set_title(fill(indicator.label, max(int(width_in / (0.9 * style.CHAR_WIDTH_IN)), 12)))
    axes.set_xticks([])
    axes.grid(visible=False)
    axes.spines["bottom"].set_visible(False)


def _draw_bar(axes: Axes, number: int, estimate: Estimate, longest: float, full: float, colour: str) -> float:
    """Draw one bar, and return where it ends. A bar beyond `longest` is drawn broken, and an infinite one hatched."""
    if math.isnan(estimate.value):
        return 0.0
    if math.isinf(estimate.value):
        axes.barh(number, full, BAR, facecolor="white", edgecolor=colour, hatch="////", linewidth=0.8)
        return full
    if estimate.value > longest:
        axes.barh(number, full, BAR, color=colour)
        for place in (0.9, 0.95):
            slash = [full * (place - 0.01), full * (place + 0.01)], [number + BAR / 2, number - BAR / 2]
            axes.plot(*slash, color="white", linewidth=2.5)
        return full
    axes.barh(number, estimate.value, BAR, color=colour)
    if not estimate.has_interval or estimate.value == 0.0 or estimate.high - estimate.low < 0.02 * full:
        return estimate.value
    low, high = max(estimate.low, 0.0), min(estimate.high, full)
    axes.plot([low, high], [number, number], color=style.BLACK, linewidth=1.4, solid_capstyle="butt")
    if estimate.high > full:  # the interval goes on beyond the panel
        axes.plot(high, number, ">", color=style.BLACK, markersize=5)
    return high


def _bar_label(indicator: Indicator, estimate: Estimate) -> str:
    if math.isnan(estimate.value):
        return "no value" if estimate.reason else "–"
    if math.isinf(estimate.value):
        return NO_REPLY if indicator.family == "latency" else "never"
    return indicator.format_value(estimate)
