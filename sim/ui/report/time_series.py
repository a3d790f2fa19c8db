"""The picture of a run through time: what became of the requests and how long they took, with the faults behind."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from textwrap import shorten
from typing import Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.ticker import MaxNLocator, NullLocator

from sim.core.names import cause_of
from sim.core.numbers import declared_time, in_percent, write
from sim.engine.measures import MEASURES
from sim.engine.measures.instance_hours import lives
from sim.engine.observed.control_plane import merged
from sim.engine.observed.run import Run
from sim.engine.observed.windows import windows_of
from sim.experiment import Results
from sim.ui.report import style
from sim.ui.report.faults import Episode, at_random, episodes
from sim.ui.report.groups import Group, chosen_sources, groups_of

QUANTILES: dict[str, dict[str, Any]] = {
    "p99": {"color": style.SLOW, "linewidth": 3.6},
    "p50": {"color": style.QUICK, "linewidth": 2.0},
}
"""The upper one is thinner, so that both are seen where they coincide."""
ROW_IN, AROUND_IN = 1.55, 1.3
LINE_POINTS = 1.2 * style.FONT
POINTS = 240
"""Of a line, at most."""
NO_ANSWER = 4.0
"""Where failures are drawn: so many times above the longest latency."""


@dataclass(frozen=True, slots=True)
class Course:
    """Some replications of a variant together, window by window, as far as the longest of them came."""

    group: Group
    faults: Sequence[Episode]
    at_s: np.ndarray
    """Shape (windows,): the middles."""
    rates: np.ndarray
    """Shape (3, windows): requests a second that ended in time, late and failed; the mean of the replications."""
    latency_s: np.ndarray
    """Shape (QUANTILES, windows): the median of the replications; infinite where that falls among the failures."""


@style.styled
def time_series(results: Results, source: str | None = None) -> style.Picture:
    """A row a variant: on the left what became of the requests, on the right the median and the 99th percentile of
    their latencies; where instances start and stop, also how many ran. Replications with two fates have a row each.
    Shaded: the warm-up and the faults."""
    names = chosen_sources(results, source)
    courses = [(name, course_of(group, name, results)) for name in names for group in groups_of(results, name)]
    figure = style.Picture(figsize=(style.WIDTH_IN, AROUND_IN + ROW_IN * len(courses)), layout="constrained")
    has_hours = MEASURES["instance_hours"] in results.extra_measures()
    grid = figure.subplots(len(courses), 3 if has_hours else 2, squeeze=False, sharex=True, sharey="col")
    longest_s = max(float(of.latency_s[np.isfinite(of.latency_s)].max(initial=1e-6)) for _, of in courses)
    until_s = max(run.duration_s for _, course in courses for run in course.group.runs)
    named: set[str] = set()
    for (rates, latencies, *more), (source, course) in zip(grid, courses, strict=True):
        label = course.group.label if len(names) == 1 else f"{course.group.label}, {source}"
        available = course.group.alone(results).estimates(course.group.variant, source)["availability"]
        rates.set_title(f"{label}: {in_percent(available)} in time")
        _draw_rates(rates, course)
        _draw_latencies(latencies, course, longest_s)
        for instances in more:
            hours = results.measured(course.group.variant)["instance_hours"]
            instances.set_title(f"{write(hours.value)} instance-hours")
            _draw_instances(instances, course.group, results)
        for axes in (rates, latencies, *more):
            shade(axes, results.runs[0].warmup_s, until_s, course.faults)
        new = {cause_of(of.name): of.start_s for of in reversed(course.faults) if cause_of(of.name) not in named}
        _name_faults(latencies, until_s, new, 0.72 * style.WIDTH_IN / grid.shape[1])
        named |= new.keys()
    grid[0][0].set_xlim(0, until_s)
    grid[0][0].set_ylim(0, 1.2 * max(float(course.rates.sum(axis=0).max(initial=1.0)) for _, course in courses))
    for axes in grid[0][2:]:
        axes.set_ylim(bottom=0)
    _latency_axis(grid[0][1], [course for _, course in courses], longest_s)
    for axes in grid[-1]:
        style.time_axis(axes, until_s)
    lines = [Line2D([], [], label=name, **look) for name, look in QUANTILES.items()]
    warmup = style.patches({"warm-up": style.PALE} if results.runs[0].warmup_s else {})
    style.legend(figure, results.title, [*style.patches(style.FATES), *reversed(lines), *warmup])
    if at_random(results):
        style.footnote(figure, "Faults strike every run at other times: this is one run of each.")
    return figure


def course_of(group: Group, source: str, results: Results) -> Course:
    """What happened to one class of traffic in these runs; in the first of them where faults strike at random."""
    alone = group.alone(results)
    runs = group.runs[:1] if at_random(alone) else group.runs
    windows = [windows_of(run, "source", source) for run in runs]
    longest = max(windows, key=lambda of: len(of.start_s))
    rates = [np.array([of.good, of.ok - of.good, of.ended - of.ok]) / of.length_s for of in windows]
    return Course(
        group,
        episodes(alone),
        _together([(longest.start_s + longest.end_s)[None] / 2], np.nanmean)[0],
        _together(rates, np.nanmean),
        _together([_quantiles(run, source) for run in runs], np.nanmedian),
    )


def _quantiles(run: Run, source: str) -> np.ndarray:
    """Shape (QUANTILES, windows). Where requests came and none ended, nobody had an answer."""
    columns = next((columns for name, columns in run.windows.of("source") if name == source), {})
    hung = windows_of(run, "source", source).hung
    return np.array([np.where(hung, np.inf, columns.get(f"{name}_s", np.nan)) for name in QUANTILES])


def _together(runs: Sequence[np.ndarray], average: Callable[..., np.ndarray]) -> np.ndarray:
    """Of arrays whose last axis are windows: the average of each window over the runs that know a value there; over
    neighbours too where there are more than POINTS."""
    longest = max(of.shape[1] for of in runs)
    step = -(-longest // POINTS)
    width = -(-longest // step) * step
    found = np.array([np.pad(of, ((0, 0), (0, width - of.shape[1])), constant_values=np.nan) for of in runs])
    found = found.reshape(len(runs), -1, width // step, step)
    unknown = np.isnan(found).all(axis=(0, 3))
    found[:, unknown] = 0.0
    return np.where(unknown, np.nan, average(found, axis=(0, 3)))


def _draw_rates(axes: Axes, course: Course) -> None:
    axes.stackplot(course.at_s, course.rates, colors=list(style.FATES.values()), linewidth=0)
    axes.set_ylabel("requests/s")


def _draw_latencies(axes: Axes, course: Course, longest_s: float) -> None:
    """Failures are drawn above the longest latency. Lines go on over windows with too few requests."""
    for look, latency_s in zip(QUANTILES.values(), course.latency_s, strict=True):
        known = ~np.isnan(latency_s)
        heights = np.minimum(latency_s[known], NO_ANSWER * longest_s)
        axes.plot(course.at_s[known], heights, solid_joinstyle="round", **look)


def _draw_instances(axes: Axes, group: Group, results: Results) -> None:
    """How many ran, in the first of these runs."""
    run = group.runs[0]
    changes: Counter[float] = Counter({run.end_s: 0})
    for start_s, end_s in lives(run, results.models[group.variant].services):
        changes.update({start_s: 1, end_s: -(end_s < run.end_s)})
    times_s = sorted(changes)
    axes.step(times_s, np.cumsum([changes[at_s] for at_s in times_s]), where="post", color=style.BLACK, linewidth=1.6)
    axes.yaxis.set_major_locator(MaxNLocator(4, integer=True))
    axes.set_ylabel("instances")


def _latency_axis(axes: Axes, courses: Sequence[Course], longest_s: float) -> None:
    """Logarithmic, with powers of ten, and a place for requests without an answer."""
    latencies_s = np.concatenate([course.latency_s.ravel() for course in courses])
    shortest_s = float(latencies_s[latencies_s > 0].min(initial=longest_s))
    decades = range(math.ceil(math.log10(shortest_s / 1.5)), math.floor(math.log10(longest_s * 1.5)) + 1)
    ticks = {10.0**decade: declared_time(10.0**decade) for decade in decades[:: 1 + len(decades) // 4]}
    top_s = 1.5 * longest_s
    if np.isinf(latencies_s).any():
        top_s = NO_ANSWER * longest_s
        ticks[top_s] = "no answer"
    axes.set_yscale("log")
    axes.yaxis.set_minor_locator(NullLocator())
    axes.set_yticks(list(ticks), list(ticks.values()))
    axes.set_ylim(shortest_s / 1.5, 1.2 * top_s)


def shade(axes: Axes, warmup_s: float, until_s: float, struck: Sequence[Episode]) -> None:
    """Behind the data; a fault of a moment is a thin line."""
    least_s = until_s / 400
    faults = merged([(of.start_s, max(of.end_s, of.start_s + least_s)) for of in struck], least_s)
    for colour, spans in ((style.PALE, [(0.0, warmup_s)]), (style.FAULT, faults)):
        lengths = [(start_s, end_s - start_s) for start_s, end_s in spans]
        axes.broken_barh(lengths, (0, 1), color=colour, transform=axes.get_xaxis_transform(), zorder=0.5, linewidth=0)


def _name_faults(axes: Axes, until_s: float, starts_s: Mapping[str, float], width_in: float) -> None:
    """Above the axes where the first of each name begins, on so many lines that none covers another."""
    letter_s = style.LETTER_IN * until_s / width_in
    ends: list[float] = []
    for name, start_s in sorted(starts_s.items(), key=lambda of: of[1]):
        text = shorten(name, int(width_in / style.LETTER_IN), placeholder=" …")
        at_s = max(0.0, min(start_s, until_s - len(text) * letter_s))
        line = next((line for line, end in enumerate(ends) if end <= at_s), len(ends))
        ends[line : line + 1] = [at_s + (len(text) + 2) * letter_s]
        axes.annotate(
            text, (at_s, 1.0), xycoords=axes.get_xaxis_transform(), xytext=(0, 4 + LINE_POINTS * line),
            textcoords="offset points", color=style.GREY, annotation_clip=False,
        )  # fmt: skip
