"""Arrange the answer picture: the title, an optional chart, and timelines and bars with one row per variant."""

import math
from typing import Any

import matplotlib as mpl
import numpy as np
from matplotlib.axes import Axes
from matplotlib.figure import SubFigure

from sim.answer import runs_sentence
from sim.core.words import capitalized
from sim.experiment import Results
from sim.model.reporting.billing import cost_caveats
from sim.ui.report import style
from sim.ui.report.charts.time_panels import SPIKE
from sim.ui.report.finding import charts
from sim.ui.report.finding.bars import draw_bars
from sim.ui.report.finding.selection import PicturePlan
from sim.ui.report.finding.timelines import draw_timeline

PANEL_FONT = 11.0
CHART_IN, TITLE_LINE_IN, FOOTNOTE_IN = 3.3, 0.27, 0.6
TIMELINE_ROW_IN, BAR_ROW_IN, SINGLE_ROW_IN, CROWDED_ROW_IN = 0.5, 0.33, 2.0, 0.26
TIMELINE_MARGINS_IN, BAR_MARGINS_IN = 1.25, 0.5
"""The height of the titles and axis labels around the rows, with and without a timeline."""
BAR_PANEL_IN = 1.45
"""The width of a bar panel beside a timeline."""
VALUE_TICKS_IN = 0.55
"""The width of the tick labels between the variants' names and a timeline."""
NAME_CHARS, CROWDED_ROWS = 22, 12
"""Characters per line of a variant's name, and the number of rows beyond which rows are one line high."""


def draw_picture(results: Results, plan: PicturePlan, title: str) -> style.Picture:
    """Return the figure for a plan, under the given title."""
    names = _row_names(plan)
    heights_in = [CHART_IN] * bool(plan.chart) + [_table_height_in(plan, names)] * bool(plan.timeline or plan.bars)
    around_in = TITLE_LINE_IN * (2 + len(title) // style.TITLE_CHARS) + FOOTNOTE_IN
    figure = style.new_figure(figsize=(style.WIDTH_IN, around_in + sum(heights_in)), layout="constrained")
    sizes = ("font.size", "axes.titlesize", "axes.labelsize", "xtick.labelsize", "ytick.labelsize", "legend.fontsize")
    smaller: dict[Any, Any] = dict.fromkeys(sizes, PANEL_FONT)
    with mpl.rc_context(smaller):
        parts = figure.subfigures(len(heights_in), 1, squeeze=False, height_ratios=heights_in)[:, 0]
        if plan.chart:
            _draw_chart(parts[0].subplots(), results, plan)
        if plan.timeline or plan.bars:
            _draw_table(parts[-1], results, plan, names)
        style.draw_legend(figure, title, _legend_handles(results, plan))
    has_intervals = plan.bars and len(results.runs) > len(results.variants)
    runs = f"{runs_sentence(results)}{'; thin lines are 95 % intervals' if has_intervals else ''}."
    if any(_has_estimates(model.get("network")) for model in results.origin.models.values()):
        runs += " Network latencies are estimates."
    if any(indicator.metric == "monthly_cost" for indicator in plan.bars):
        runs += "".join(f" {text}." for text in cost_caveats(model.billing for model in results.models.values()))
    notes = filter(
        None,
        (runs, plan.timeline.note if plan.timeline else "", *_missing_value_notes(plan), capitalized(results.caveat)),
    )
    style.footnote(figure, results.title, " ".join(notes))
    return figure


def _row_names(plan: PicturePlan) -> list[str]:
    chars = NAME_CHARS if len(plan.rows) <= CROWDED_ROWS else 2 * NAME_CHARS
    return [style.wrap_name(row.label, chars) if len(plan.rows) > 1 else "" for row in plan.rows]


def _table_height_in(plan: PicturePlan, names: list[str]) -> float:
    row_in = CROWDED_ROW_IN if len(names) > CROWDED_ROWS else BAR_ROW_IN
    if plan.timeline:
        row_in = SINGLE_ROW_IN if len(names) == 1 else TIMELINE_ROW_IN * (1.4 if len(names) <= 3 else 1.0)
    row_in = max(row_in, 0.19 * max(len(name.splitlines()) for name in names))
    return row_in * len(names) + (TIMELINE_MARGINS_IN if plan.timeline else BAR_MARGINS_IN)


def _draw_chart(axes: Axes, results: Results, plan: PicturePlan) -> None:
    if plan.chart == "trade-off":
        charts.draw_trade_off(axes, plan.charted[1], plan.charted[0])
    elif plan.chart == "load":
        charts.draw_latency_against_load(axes, results, plan.charted)
    else:
        charts.draw_distribution(axes, plan.rows, plan.charted[0].source, results._variant_order)
        axes.set_title(plan.charted[0].source if len(results.sources) > 1 else "")


def _draw_table(part: SubFigure, results: Results, plan: PicturePlan, names: list[str]) -> None:
    """Draw the timeline and the bar panels side by side, with the variants' names at the left."""
    longest_name = max((len(line) for name in names for line in name.splitlines()), default=0)
    room_in = style.WIDTH_IN - 0.4 - 0.9 * style.CHAR_WIDTH_IN * longest_name
    widths_in = [BAR_PANEL_IN if plan.timeline else room_in / len(plan.bars) for _ in plan.bars]
    if plan.timeline:
        widths_in.insert(0, room_in - VALUE_TICKS_IN - sum(widths_in))
    panels = list(part.subplots(1, len(widths_in), squeeze=False, sharey=True, width_ratios=widths_in)[0])
    if plan.timeline:
        draw_timeline(panels[0], plan.timeline, widths_in[0])
    columns = [
        [
            indicator.values[row.variant]
            if row.label == row.variant
            else indicator.estimator(row.own_results(results), row.variant)
            for row in plan.rows
        ]
        for indicator in plan.bars
    ]
    scale = [estimate for estimates in columns for estimate in estimates] if plan.shares_scale else []
    for axes, indicator, estimates in zip(panels[bool(plan.timeline) :], plan.bars, columns, strict=True):
        draw_bars(axes, indicator, estimates, widths_in[-1], scale=scale)
    for axes in panels:
        axes.tick_params(axis="y", left=False, labelcolor=style.BLACK)
        axes.spines["left"].set_visible(False)
    panels[0].set_yticks(range(len(names)), names)
    panels[0].set_ylim(len(names) - 0.5, -0.5)


def _legend_handles(results: Results, plan: PicturePlan) -> list[Any]:
    """Return the legend entries of what is drawn: the curves of a distribution, or a timeline's layers and faults."""
    if plan.chart == "distribution":
        looks = style.line_styles([row.label for row in plan.rows], results._variant_order)
        return style.look_handles(looks) if len(looks) > 1 else []
    if plan.timeline is None:
        return []
    rows = plan.timeline.rows
    colours = {
        name: colour
        for layer, (name, colour) in enumerate(plan.timeline.colours.items())
        if name and any((row.layers[layer] > 0.0).any() for row in rows)
    }
    if any(np.isinf(row.layers).any() for row in rows):
        failed = "half" if plan.timeline.label.startswith("p50") else "1 %"
        colours[f"over {failed} failed"] = style.OUTCOME_COLOURS["failed"]
    kinds = {SPIKE if name == SPIKE else "fault or change" for row in rows for name, _, _ in row.events}
    if kinds:
        colours["fault or spike" if len(kinds) > 1 else kinds.pop()] = style.GREY
    return style.legend_patches(colours)


def _missing_value_notes(plan: PicturePlan) -> list[str]:
    """Return the reasons why bars have no value, for the first two of them."""
    notes = [
        f"{capitalized(indicator.label)} of {variant}: {estimate.reason}."
        for indicator in plan.bars
        for variant, estimate in indicator.values.items()
        if math.isnan(estimate.value) and estimate.reason
    ]
    return notes[:2]


def _has_estimates(part: Any) -> bool:
    """Return whether a part of a network, as plain data, has a latency that was estimated from a distance."""
    if isinstance(part, dict):
        return bool(part.get("estimated_range_s")) or any(map(_has_estimates, part.values()))
    return isinstance(part, list) and any(map(_has_estimates, part))
