"""The time-series plot: request outcomes and latency over simulated time, with faults shaded."""

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import compress
from textwrap import shorten
from typing import Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.ticker import MaxNLocator, NullLocator

from sim.core.names import fault_of_episode
from sim.core.numbers import format_configured_duration, format_quantity, format_share_estimate
from sim.engine.measures import MEASURES
from sim.engine.measures.instance_hours import instance_lifetimes
from sim.engine.observed.control_plane import merge_spans
from sim.experiment import Results
from sim.experiment.selection.curves import class_curves
from sim.experiment.selection.window_curves import FAILURE_RATE
from sim.ui.report import style
from sim.ui.report.drawing.groups import PlotGroup, chosen_sources, plot_groups
from sim.ui.report.terminal.faults import Episode, episodes, has_random_faults

QUANTILES: dict[str, dict[str, Any]] = {
    "p99": {"color": style.SLOW, "linewidth": 3.6},
    "p50": {"color": style.QUICK, "linewidth": 2.0},
}
"""The line styles of the quantiles. The one on top is thinner, so that both are visible where they coincide."""
_MEAN_LOOK: dict[str, Any] = {"color": style.BLACK, "linestyle": "none", "marker": "o", "markersize": 5}
ROW_IN, AROUND_IN = 1.55, 1.3
LINE_POINTS = 1.2 * style.FONT
FAILURE_HEIGHT = 4.0
"""Height at which failed requests are drawn in the latency plot, as a multiple of the longest latency."""
PERMANENT_SHARE, TOP_BAND = 0.9, (0.975, 0.025)
"""The share of the time from which a fault is drawn as a band, and the bottom and height of that band in its axes."""


@dataclass(frozen=True, slots=True)
class GroupSeries:
    """The time series of a group of replications, up to the end of the longest run."""

    group: PlotGroup
    faults: Sequence[Episode]
    at_s: np.ndarray
    """The centre of each window, in seconds; shape (windows,)."""
    rates: np.ndarray
    """Mean rates of in-time, late and failed requests per second; shape (3, windows)."""
    latency_s: np.ndarray
    """Each quantile in seconds, inf if it falls among failures; shape (quantiles, windows)."""
    mean_s: np.ndarray | None = field(default=None, kw_only=True)
    """The mean latency in seconds, if no window has enough requests for a quantile; shape (windows,)."""

    @property
    def drawn_s(self) -> np.ndarray:
        """All latencies that are drawn, in seconds."""
        return np.concatenate([self.latency_s.ravel(), [] if self.mean_s is None else self.mean_s])


@style.styled
def time_series(results: Results, source: str | None = None) -> style.Picture:
    """Plot request outcomes (left) and p50 and p99 latency (right) over time, with one row per variant.

    If instances start and stop, a third column shows their number. A bimodal variant gets one row per group. The
    warm-up and faults are shaded. Requests that are too rare for a percentile, such as a backup, show their mean.
    """
    names = chosen_sources(results, source)
    all_series = [(name, group_series(group, name, results)) for name in names for group in plot_groups(results, name)]
    figure = style.new_figure(figsize=(style.WIDTH_IN, AROUND_IN + ROW_IN * len(all_series)), layout="constrained")
    has_hours = MEASURES["instance_hours"] in results.extra_measures()
    grid = figure.subplots(len(all_series), 3 if has_hours else 2, squeeze=False, sharex=True, sharey="col")
    longest_s = max(float(entry.drawn_s[np.isfinite(entry.drawn_s)].max(initial=1e-6)) for _, entry in all_series)
    until_s = max(run.duration_s for _, series in all_series for run in series.group.runs)
    # Limits come first. Matplotlib otherwise rescales all shared axes for each one that is drawn, in cubic time.
    grid[0][0].set_xlim(0, until_s)
    grid[0][0].set_ylim(
        0, 1.2 * max(float(np.nansum(series.rates, axis=0).max(initial=1.0)) for _, series in all_series)
    )
    _latency_axis(grid[0][1], [series for _, series in all_series], longest_s)
    named: set[str] = set()
    for (rates, latencies, *more), (source, series) in zip(grid, all_series, strict=True):
        label = series.group.label if len(names) == 1 else f"{series.group.label}, {source}"
        available = series.group.own_results(results)._estimates(series.group.variant, source)["availability"]
        rates.set_title(f"{label}: {format_share_estimate(available)} in time")
        _draw_rates(rates, series)
        _draw_latencies(latencies, series, longest_s)
        for instances in more:
            hours = results._measured(series.group.variant)["instance_hours"]
            instances.set_title(f"{format_quantity(hours.value)} instance-hours")
            _draw_instances(instances, series.group, results)
        for axes in (rates, latencies, *more):
            shade_warmup_and_faults(axes, results.runs[0].warmup_s, until_s, series.faults)
        new = {
            fault_of_episode(episode.name): episode.start_s
            for episode in reversed(series.faults)
            if fault_of_episode(episode.name) not in named
        }
        label_faults(latencies, until_s, new, 0.72 * style.WIDTH_IN / grid.shape[1])
        named |= new.keys()
    for axes in grid[0][2:]:
        axes.set_ylim(bottom=0)
    for axes in grid[-1]:
        style.set_time_axis(axes, until_s)
    drawn = ~np.isnan(np.hstack([series.latency_s for _, series in all_series])).all(axis=1)
    lines = [Line2D([], [], label=name, **look) for name, look in compress(QUANTILES.items(), drawn)]
    if any(series.mean_s is not None for _, series in all_series):
        lines.append(Line2D([], [], label="mean latency", **_MEAN_LOOK))
    warmup = style.legend_patches({"warm-up": style.PALE} if results.runs[0].warmup_s else {})
    style.draw_legend(figure, results.title, [*style.legend_patches(style.OUTCOME_COLOURS), *reversed(lines), *warmup])
    if has_random_faults(results):
        style.footnote(figure, "Faults occur at different times in each run, so one run of each variant is shown.")
    return figure


def group_series(group: PlotGroup, source: str, results: Results) -> GroupSeries:
    """Return the time series of one traffic class over a group of runs. If faults occur at random times, only the first
    run is used."""
    alone = group.own_results(results)
    runs = group.runs[:1] if has_random_faults(alone) else group.runs
    names = "goodput", "throughput", FAILURE_RATE, *QUANTILES
    edges_s, values = class_curves(replace(alone, runs=runs), group.variant, source, names)
    rates = values["goodput"], values["throughput"] - values["goodput"], values[FAILURE_RATE]
    latencies_s = np.array([values[name] for name in QUANTILES])
    mean_s = None
    if not np.isfinite(latencies_s).any() and np.nansum(values["throughput"]) > 0.0:
        mean_s = class_curves(replace(alone, runs=runs), group.variant, source, ["mean"]).values["mean"]
    at_s = (edges_s[:-1] + edges_s[1:]) / 2
    return GroupSeries(group, episodes(alone), at_s, np.array(rates), latencies_s, mean_s=mean_s)


def _draw_rates(axes: Axes, series: GroupSeries) -> None:
    axes.stackplot(series.at_s, series.rates, colors=list(style.OUTCOME_COLOURS.values()), linewidth=0)
    axes.set_ylabel("requests/s")


def _draw_latencies(axes: Axes, series: GroupSeries, longest_s: float) -> None:
    """Draw the latency quantiles, with failures above the longest latency. Windows with too few requests are gaps,
    and a value between two gaps is a dot."""
    for look, latency_s in zip(QUANTILES.values(), series.latency_s, strict=True):
        known = np.pad(~np.isnan(latency_s), 1)
        is_alone = known[1:-1] & ~known[:-2] & ~known[2:]
        dots = {"marker": "o", "markersize": look["linewidth"], "markevery": is_alone.tolist()}
        heights = np.minimum(latency_s, FAILURE_HEIGHT * longest_s)
        axes.plot(series.at_s, heights, solid_joinstyle="round", **look, **dots)
    if series.mean_s is not None:
        axes.plot(series.at_s, series.mean_s, **_MEAN_LOOK)


def _draw_instances(axes: Axes, group: PlotGroup, results: Results) -> None:
    """Draw the number of running instances in the group's first run."""
    run = group.runs[0]
    changes: Counter[float] = Counter({run.end_s: 0})
    for start_s, end_s in instance_lifetimes(run, results.models[group.variant].services):
        changes.update({start_s: 1, end_s: -(end_s < run.end_s)})
    times_s = sorted(changes)
    axes.step(times_s, np.cumsum([changes[at_s] for at_s in times_s]), where="post", color=style.BLACK, linewidth=1.6)
    axes.yaxis.set_major_locator(MaxNLocator(4, integer=True))
    axes.set_ylabel("instances")


def _latency_axis(axes: Axes, all_series: Sequence[GroupSeries], longest_s: float) -> None:
    """Set up a logarithmic latency axis with powers of ten, and a tick for requests without a response."""
    latencies_s = np.concatenate([series.drawn_s for series in all_series])
    shortest_s = float(latencies_s[latencies_s > 0].min(initial=longest_s))
    decades = range(math.ceil(math.log10(shortest_s / 1.5)), math.floor(math.log10(longest_s * 1.5)) + 1)
    ticks = {10.0**decade: format_configured_duration(10.0**decade) for decade in decades[:: 1 + len(decades) // 4]}
    if not np.isfinite(latencies_s).any():
        ticks = {}
    elif len(ticks) < 2:  # a narrow range has at most one power of ten
        ticks = {tick_s: format_configured_duration(tick_s) for tick_s in _round_ticks_s(shortest_s, longest_s)}
    top_s = 1.5 * longest_s
    if np.isinf(latencies_s).any():
        top_s = FAILURE_HEIGHT * longest_s
        ticks[top_s] = "no answer"
    axes.set_yscale("log")
    axes.yaxis.set_minor_locator(NullLocator())
    axes.set_yticks(list(ticks), list(ticks.values()))
    axes.set_ylim(shortest_s / 1.5, 1.2 * top_s)


def _round_ticks_s(shortest_s: float, longest_s: float) -> list[float]:
    """Return the roundest two to four times around a narrow range of latencies."""
    decades = range(math.floor(math.log10(shortest_s / 1.5)), math.ceil(math.log10(longest_s * 1.5)) + 1)
    for digits in reversed(style.TICK_STEPS):
        round_s = (digit * 10.0**decade for decade in decades for digit in digits)
        ticks_s = [tick_s for tick_s in round_s if shortest_s / 1.5 <= tick_s <= longest_s * 1.5]
        if len(ticks_s) > 1:
            break
    return ticks_s[:: 1 + len(ticks_s) // 5]


def shade_warmup_and_faults(axes: Axes, warmup_s: float, until_s: float, fault_episodes: Sequence[Episode]) -> None:
    """Shade the warm-up and the faults behind the data. An instantaneous fault is a thin line. One that lasts for
    nearly all of the measured time is a band along the top, because its shading would hide those of the others."""
    least_s, permanent_s = until_s / 400, PERMANENT_SHARE * (until_s - warmup_s)
    faults = [(episode.start_s, max(episode.end_s, episode.start_s + least_s)) for episode in fault_episodes]
    permanent = [span for span in faults if min(span[1], until_s) - max(span[0], warmup_s) >= permanent_s]
    passing = [span for span in faults if span not in permanent]
    layers = (style.PALE, [(0.0, warmup_s)], (0, 1)), (style.FAULT, passing, (0, 1)), (style.GREY, permanent, TOP_BAND)
    for colour, spans, heights in layers:
        bars = [(start_s, end_s - start_s) for start_s, end_s in merge_spans(spans, least_s)]
        axes.broken_barh(bars, heights, color=colour, transform=axes.get_xaxis_transform(), zorder=0.5, linewidth=0)


def label_faults(
    axes: Axes, until_s: float, starts_s: Mapping[str, float], width_in: float, font: float = style.FONT
) -> int:
    """Label the first occurrence of each fault above the axes without overlaps, and return the number of lines."""
    char_in = style.CHAR_WIDTH_IN * font / style.FONT
    char_s = char_in * until_s / width_in
    line_points = LINE_POINTS * font / style.FONT
    ends: list[float] = []
    for name, start_s in sorted(starts_s.items(), key=lambda item: item[1]):
        text = shorten(name, int(width_in / char_in), placeholder=" …")
        at_s = max(0.0, min(start_s, until_s - len(text) * char_s))
        line = next((line for line, end in enumerate(ends) if end <= at_s), len(ends))
        ends[line : line + 1] = [at_s + (len(text) + 2) * char_s]
        axes.annotate(
            text, (at_s, 1.0), xycoords=axes.get_xaxis_transform(), xytext=(0, 4 + line_points * line),
            textcoords="offset points", color=style.GREY, annotation_clip=False, fontsize=font,
        )  # fmt: skip
    return len(ends)
