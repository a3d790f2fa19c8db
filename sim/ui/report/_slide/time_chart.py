"""The chart of a slide: one quantity over time, with a curve for each variant and a band for each fault."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from html import escape
from typing import NamedTuple

import numpy as np
from matplotlib.ticker import MaxNLocator

from sim.answer._overview.overview import Overview
from sim.core.numbers import Kind, format_configured_duration, format_number, format_percentage
from sim.core.words import truncate_names
from sim.experiment._verdicts.concerns import NOTABLE_SHARE
from sim.ui.report._slide.bars import legend_html
from sim.ui.report._slide.variants import colour_class
from sim.ui.report.finding.indicators import capitalized
from sim.ui.report.finding.selection import plan_picture
from sim.ui.report.finding.timelines import Timeline, TimelineRow, _named_timeline
from sim.ui.report.groups import PlotGroup

WIDTH, HEIGHT = 1000, 300
"""The coordinates of the curves. The browser stretches them to the room that it has, but not the labels."""
MOST_BANDS, MOST_NAMED = 30, 2
LOG_MARGIN = 1.3
WIDE_RANGE = 30.0
"""A latency gets a logarithmic axis if its peak is this multiple of its lowest value."""


class Axis(NamedTuple):
    low: float
    high: float
    ticks: Sequence[float]
    is_logarithmic: bool = False

    def position(self, value: float) -> float:
        """Return the place of a value, from 0 to 1. Values beyond the axis lie at its end."""
        value = min(max(value, self.low), self.high)
        if self.is_logarithmic:
            return math.log(value / self.low) / math.log(self.high / self.low)
        return (value - self.low) / (self.high - self.low)


def time_chart_html(overview: Overview, charted: Sequence[str]) -> str:
    """Return the chart for the charted variants, or "" if their runs have nothing to draw."""
    curves = _choose_curves(overview, charted)
    if curves is None:
        return ""
    timeline, variants = curves
    across, upwards = _time_axis(timeline), _value_axis(timeline)
    paths = (
        f'<path class="{colour_class(variant, charted)}" d="{_path_data(row, across, upwards)}"/>'
        for variant, row in zip(variants, timeline.rows, strict=True)
    )
    title = capitalized(timeline.label) + (" over time, log scale" if upwards.is_logarithmic else " over time")
    legend = legend_html([name for name in charted if name in variants], charted) if charted[1:] else ""
    notes = escape(" ".join(_notes(timeline, variants)))
    return (
        f'<div class="chart"><p><b>{escape(title)}</b> {legend}</p>'
        f'<div class="plot"><svg role="img" aria-label="{escape(title)}">{"".join(_bands(timeline, across))}'
        f"{''.join(_ticks(across, upwards, timeline.unit))}"
        f'<svg viewBox="0 0 {WIDTH} {HEIGHT}" preserveAspectRatio="none">{"".join(paths)}</svg></svg></div>'
        f'<p class="detail" title="{notes}">{notes}</p></div>'
    )


def _choose_curves(overview: Overview, charted: Sequence[str]) -> tuple[Timeline, list[str]] | None:
    """Return the time series of the answer picture, or else a latency, with the variant of each of its rows."""
    results = overview.results
    if not results.sources or not all(len(run.windows) > 2 for run in results.runs):
        return None
    sources, comparison = _sources_by_interest(overview), overview.comparison
    shared = [name for name in sources if len(results.variants_with(name)) == len(results.variants)]
    if not shared:
        first = next((name for name in sources if charted[0] in results.variants_with(name)), None)
        if first is None:
            return None
        results, comparison, shared = results.only(results.variants_with(first)), None, [first]
    plan = plan_picture(results, comparison, shared)
    timeline, groups = plan.timeline, plan.rows
    if timeline is None:
        source = plan.source if plan.source in shared else shared[0]
        groups = [PlotGroup(name, name, results.of(name)) for name in charted if name in results.variants]
        candidates = (_named_timeline(results, groups, source, name) for name in ("p99", "p50", "failures"))
        timeline = next(filter(_is_dense, candidates), None) or _named_timeline(results, groups, source, "open")
    kept = [(group.variant, row) for group, row in zip(groups, timeline.rows, strict=True) if group.variant in charted]
    return replace(timeline, rows=[row for _, row in kept]), [variant for variant, _ in kept]


def _sources_by_interest(overview: Overview) -> list[str]:
    """Return the traffic classes, beginning with those whose breakdown is shown."""
    source_of = {flow.label: flow.source for flow in overview.flow_rows.flows}
    explained = (source_of.get(section.flow, "") for section in overview.why_sections)
    return [name for name in dict.fromkeys([*explained, *overview.results.sources]) if name in overview.results.sources]


def _is_dense(timeline: Timeline) -> bool:
    """Return whether most steps have a value. A percentile needs enough requests, and few failures."""
    return all(np.isfinite(row.layers).mean() > 0.5 for row in timeline.rows)


def _time_axis(timeline: Timeline) -> Axis:
    """Return the axis from the end of the warm-up, with ticks at round numbers of its unit."""
    unit_s, _ = _time_unit(timeline.until_s)
    first_s = min(max(float(1.5 * row.at_s[0] - 0.5 * row.at_s[1]), 0.0) for row in timeline.rows)
    ticks = MaxNLocator(7, steps=[1, 2, 3, 5, 10]).tick_values(first_s / unit_s, timeline.until_s / unit_s)
    ticks_s = [tick * unit_s for tick in ticks if first_s <= tick * unit_s * (1.0 + 1e-9) + 1e-9]
    return Axis(first_s, timeline.until_s, [at_s for at_s in ticks_s if at_s <= timeline.until_s])


def _time_unit(until_s: float) -> tuple[float, str]:
    return (3600.0, "h") if until_s >= 5 * 3600.0 else (60.0, "min") if until_s >= 600.0 else (1.0, "s")


def _value_axis(timeline: Timeline) -> Axis:
    values = np.concatenate([row.totals for row in timeline.rows])
    peak, least = float(values.max(initial=0.0)), float(values[values > 0.0].min(initial=math.inf))
    if timeline.unit == "time" and peak > WIDE_RANGE * least:
        low, high = least / LOG_MARGIN, peak * LOG_MARGIN
        decades = range(math.floor(math.log10(low)), math.ceil(math.log10(high)))
        steps = (1.0, 3.0) if len(decades) <= 3 else (1.0,)
        ticks = [step * 10.0**power for power in decades for step in steps]
        return Axis(low, high, [tick for tick in ticks if low <= tick <= high], is_logarithmic=True)
    top = min(peak, 1.0) if timeline.unit == "share" else peak
    ticks = np.asarray(MaxNLocator(4, steps=[1, 2, 5, 10]).tick_values(0.0, top or 1.0)).tolist()
    return Axis(0.0, ticks[-1], ticks)


def _path_data(row: TimelineRow, across: Axis, upwards: Axis) -> str:
    """Return a curve that has gaps where steps have no value. Each part begins with a dot, so single steps show."""
    commands, is_joined = [], False
    for at_s, value in zip(row.at_s.tolist(), row.layers.sum(axis=0).tolist(), strict=True):
        if math.isfinite(value):
            point = f"{WIDTH * across.position(at_s):.0f} {HEIGHT * (1.0 - upwards.position(value)):.0f}"
            commands.append(f"L{point}" if is_joined else f"M{point}h0")
        is_joined = math.isfinite(value)
    return "".join(commands)


def _bands(timeline: Timeline, across: Axis) -> Iterator[str]:
    events = dict.fromkeys(event for row in timeline.rows for event in row.events)
    for name, start_s, end_s in list(events)[:MOST_BANDS]:
        left, right = across.position(start_s), across.position(end_s)
        width = max(right - left, 0.004)
        yield f'<rect x="{left:.1%}" width="{width:.1%}" height="100%"><title>{escape(name)}</title></rect>'


def _ticks(across: Axis, upwards: Axis, unit: Kind) -> Iterator[str]:
    for value in upwards.ticks:
        y = f"{1.0 - upwards.position(value):.1%}"
        yield f'<line x2="100%" y1="{y}" y2="{y}"/>'
        yield f'<text x="-6" y="{y}" dy=".35em" text-anchor="end">{_tick_text(value, unit)}</text>'
    unit_s, symbol = _time_unit(across.high)
    for at_s in across.ticks:
        x = f"{across.position(at_s):.1%}"
        yield f'<text x="{x}" y="100%" dy="1.3em" text-anchor="middle">{at_s / unit_s:g} {symbol}</text>'


def _tick_text(value: float, unit: Kind) -> str:
    if value == 0.0 or unit not in ("time", "share"):
        return format_number(value)
    return format_configured_duration(float(f"{value:.6g}")) if unit == "time" else format_percentage(value)


def _notes(timeline: Timeline, variants: Sequence[str]) -> Iterator[str]:
    owners: dict[str, list[str]] = {}
    for variant, row in zip(variants, timeline.rows, strict=True):
        for name, _, _ in row.events:
            owners.setdefault(name, []).append(variant)
    names = [
        name if set(own) == set(variants) else f"{name} (in {', '.join(dict.fromkeys(own))})"
        for name, own in owners.items()
    ]
    if names:
        yield f"Shaded: {'; '.join(truncate_names(names, MOST_NAMED, least_hidden=2))}."
    layers = (dict(zip(timeline.colours, row.layers, strict=True)) for row in timeline.rows)
    if any((own["late"] > NOTABLE_SHARE).any() for own in layers if "late" in own):
        yield "Late requests count as unsuccessful."
    if any(np.isinf(row.layers).any() for row in timeline.rows):
        yield "A curve has gaps where too many requests failed."
    if len(set(variants)) < len(variants):
        yield "A bimodal outcome has a curve for each group of runs."
    if timeline.note:
        yield timeline.note
