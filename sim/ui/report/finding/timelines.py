"""Time series for the answer picture: one row per variant on a common scale, with the faults marked."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Literal

import numpy as np
from matplotlib.axes import Axes

from sim.core.names import fault_of_episode
from sim.core.numbers import Kind, format_number, format_percentage, format_quantity
from sim.engine.measures.instance_hours import instance_lifetimes
from sim.engine.observed.backlog_growth import backlog_by_window
from sim.engine.observed.control_plane import merge_spans
from sim.engine.observed.run import Run
from sim.experiment import Results
from sim.experiment.selection.curves import class_curves
from sim.experiment.selection.window_curves import average_windows, open_requests, step_edges_s
from sim.ui.report import style
from sim.ui.report.charts.lag import queues_in
from sim.ui.report.charts.time_panels import MOST_FAULT_LABELS, SPIKE
from sim.ui.report.charts.time_series import label_faults
from sim.ui.report.drawing.groups import PlotGroup
from sim.ui.report.finding.indicators import Indicator
from sim.ui.report.terminal.faults import episodes, has_random_faults

FLOOR, HEIGHT = 0.4, 0.72
"""A row's zero line lies `FLOOR` rows below its centre, and its full scale is `HEIGHT` rows high."""
MOST_RANDOM_EPISODES = 6
"""The number of random episodes up to which one run is worth showing."""
LEAST_OUTAGE_SHARE = 0.02
"""The share of unsuccessful requests must change by this much during a run to be worth a timeline."""
LEAST_BACKLOG, LEAST_FACTOR = 20.0, 2.0
"""A backlog needs this many messages, and a latency must change by this factor, to be worth a timeline."""
SHARE_SCALES = (0.05, 0.1, 0.2, 0.3, 0.5, 1.0)

Event = tuple[str, float, float]
"""The name, start and end in seconds of a fault, rollout or load spike."""
Layers = Callable[[Results], np.ndarray]
"""Returns the stacked values of a single variant's runs; shape (layers, steps)."""


@dataclass(frozen=True, slots=True)
class TimelineRow:
    at_s: np.ndarray
    """The centre of each window in seconds, and finally the end of the run; shape (windows,)."""
    layers: np.ndarray
    """The stacked values, the lowest first; shape (layers, windows). Windows without a value are nan, and
    a latency is inf where it falls among failed requests."""
    events: Sequence[Event]

    @property
    def totals(self) -> np.ndarray:
        """The finite sums of the layers."""
        totals = self.layers.sum(axis=0)
        return np.asarray(totals[np.isfinite(totals)])


@dataclass(frozen=True, slots=True)
class Timeline:
    """One quantity over time, for each row of the picture."""

    label: str
    unit: Kind
    colours: dict[str, str]
    """The colour of each layer, by its name in the legend."""
    rows: Sequence[TimelineRow]
    until_s: float
    note: str = ""

    @property
    def full_scale(self) -> float:
        """The value at the top of every row."""
        peak = max(float(row.totals.max(initial=0.0)) for row in self.rows)
        return next(top for top in SHARE_SCALES if top >= min(peak, 1.0)) if self.unit == "share" else peak or 1.0


def choose_timeline(
    results: Results, rows: Sequence[PlotGroup], source: str, indicators: Sequence[Indicator]
) -> Timeline | None:
    """Return the time series that explains the leading indicators, or None if the runs are steady."""
    if not all(len(run.windows) > 2 for run in results.runs):
        return None
    is_random = has_random_faults(results)
    if is_random and max(len(row.runs[0].faults) for row in rows) > MOST_RANDOM_EPISODES:
        return None
    return next(_candidate_timelines(results, rows, source, indicators), None)


def _named_timeline(results: Results, rows: Sequence[PlotGroup], source: str, name: str) -> Timeline:
    """Return the timeline of a traffic class's `failures`, `open` requests, `p50` or `p99`, or that of the system's
    `lag` or `instances`."""
    of_source = f" ({source})" if len(results.sources) > 1 else ""
    quantities: dict[str, tuple[str, Kind, Layers]] = {
        "failures": (f"errors + late_share{of_source}", "share", partial(_outcome_shares, source)),
        "open": (f"open requests{of_source}", "count", _mean_of_runs(lambda run: open_requests(run, source))),
        "p50": (f"p50{of_source}", "time", partial(_latency_s, source, "p50")),
        "p99": (f"p99{of_source}", "time", partial(_latency_s, source, "p99")),
        "lag": ("lag: waiting messages", "count", _mean_of_runs(partial(_waiting_messages, results))),
        "instances": ("running instances", "count", _mean_of_runs(partial(_running_instances, results))),
    }
    label, unit, layers = quantities[name]
    colours, note = {"": style.SKY}, ""
    if name == "failures":
        colours = {"errors": style.OUTCOME_COLOURS["failed"], "late_share": style.OUTCOME_COLOURS["late"]}
        colours["waiting"] = style.SKY
    if has_random_faults(results):
        rows = [replace(row, runs=row.runs[:1]) for row in rows]
        note = "Fault times differ between runs, so the timeline shows one run."
    until_s = max(run.end_s for row in rows for run in row.runs)
    return Timeline(label, unit, colours, [_timeline_row(results, row, layers) for row in rows], until_s, note)


def _candidate_timelines(
    results: Results, rows: Sequence[PlotGroup], source: str, indicators: Sequence[Indicator]
) -> Iterator[Timeline]:
    """Yield the timelines in which something happens, the most relevant first."""
    build = partial(_named_timeline, results, rows, source)
    lead = indicators[0]
    is_elastic = any(service.is_elastic for model in results.models.values() for service in model.services)
    if is_elastic and any(one.family == "cost" and (one.is_asked or one is lead) for one in indicators):
        instances = build("instances")
        if any(np.ptp(row.totals) > 0.0 for row in instances.rows):
            yield instances
    outcomes = build("failures")
    is_disturbed = any(row.events for row in outcomes.rows) or any(
        outline.varies for model in results.models.values() for outline in model.sources
    )
    percentile = "p50" if lead.metric.startswith(("latency_p50", "latency_mean")) else "p99"
    latency = build(percentile)
    least_factor = LEAST_FACTOR if any(row.events for row in latency.rows) else 2 * LEAST_FACTOR
    is_dense = all(np.isnan(row.layers).mean() < 0.5 for row in latency.rows)  # a percentile needs enough requests
    latency_changes = is_disturbed and is_dense and any(_peak_factor(row) > least_factor for row in latency.rows)
    least_change = LEAST_OUTAGE_SHARE if is_disturbed else 0.5
    has_outage = any(len(row.totals) and np.ptp(row.totals) > least_change for row in outcomes.rows)
    asks_for_work = any(one.metric.startswith(("done", "recovery")) for one in indicators)
    if results.has_queues and (asks_for_work or not has_outage):
        lag = build("lag")
        if any(_peak_factor(row) > 2 * LEAST_FACTOR and row.totals.max() > LEAST_BACKLOG for row in lag.rows):
            yield lag
    asks_for_latency = any(one.family == "latency" and one.is_asked for one in indicators)
    if latency_changes and (not has_outage or (asks_for_latency and any(map(_stays_high, latency.rows)))):
        yield latency
    if has_outage or all(len(row.totals) and row.totals.min() > 0.5 for row in outcomes.rows):
        yield outcomes
    if len(rows) == 1 and latency.rows[0].events and is_dense:
        yield latency  # that a fault has no visible effect is the finding


def _peak_factor(row: TimelineRow) -> float:
    """Return the peak of a row divided by its quiet level, which is its 10th percentile."""
    if not len(row.totals) or row.totals.max() <= 0.0:
        return 1.0
    return float(row.totals.max() / max(np.quantile(row.totals, 0.1), 1e-9))


def _stays_high(row: TimelineRow) -> bool:
    """Return whether a row ends at several times the level at which it began."""
    part = max(len(row.totals) // 10, 1)
    return len(row.totals) > 1 and bool(row.totals[-part:].min() > 2 * LEAST_FACTOR * row.totals[:part].max())


def _timeline_row(results: Results, row: PlotGroup, read_layers: Layers) -> TimelineRow:
    longest, own = max(row.runs, key=lambda run: len(run.windows)), row.own_results(results)
    edges_s, layers = step_edges_s(row.runs), read_layers(own)
    at_s = (edges_s[:-1] + edges_s[1:]) / 2
    events = [(fault_of_episode(e.name), e.start_s, e.end_s) for e in episodes(own)]
    spikes = (spike for outline in results.models[row.variant].sources for spike in outline.spikes)
    events += [(SPIKE, start_s, end_s) for start_s, end_s in dict.fromkeys(spikes)]
    after_warmup = at_s >= min(longest.warmup_s, at_s[-1], *(start_s for _, start_s, _ in events))
    at_s, layers = at_s[after_warmup], layers[:, after_warmup]
    return TimelineRow(np.append(at_s, longest.end_s), np.hstack([layers, layers[:, -1:]]), events)


def _mean_of_runs(series: Callable[[Run], np.ndarray]) -> Layers:
    return lambda results: average_windows(list(map(series, results.runs)), np.nanmean)


def _outcome_shares(source: str, results: Results) -> np.ndarray:
    """Return the shares of failed, late and waiting requests; shape (3, steps).

    A step shows as waiting if it has no requests of its own while earlier ones are still open.
    """
    _, values = class_curves(results, results.variants[0], source, ("errors", "availability"))
    failed, late = values["errors"], np.maximum(1.0 - values["errors"] - values["availability"], 0.0)
    (still_open,) = average_windows([open_requests(run, source) for run in results.runs], np.nanmean)
    return np.where(np.isnan(failed) & (still_open >= 1.0), [[0.0], [0.0], [1.0]], [failed, late, 0.0 * failed])


def _latency_s(source: str, percentile: str, results: Results) -> np.ndarray:
    return class_curves(results, results.variants[0], source, [percentile]).values[percentile][None]


def _waiting_messages(results: Results, run: Run) -> np.ndarray:
    """Return the messages that wait in all queues together, per window; shape (1, windows)."""
    backlogs = [backlog_by_window(run, results.models[run.variant], name) for name in queues_in(run)]
    return np.asarray(sum(backlogs, np.zeros(len(run.windows))))[None]


def _running_instances(results: Results, run: Run) -> np.ndarray:
    """Return the instances of all services that run at the start of each window; shape (1, windows)."""
    spans = np.array(instance_lifetimes(run, results.models[run.variant].services)).reshape(-1, 2)
    at_s = run.windows.start_s[:, None]
    return np.asarray(((spans[:, 0] <= at_s) & (at_s < spans[:, 1])).sum(axis=1), dtype=float)[None]


def draw_timeline(axes: Axes, timeline: Timeline, width_in: float) -> None:
    """Draw the rows of a timeline on axes whose y coordinate is the row number, counted downwards."""
    top = timeline.full_scale
    for number, row in enumerate(timeline.rows):
        _draw_row(axes, timeline, row, number + FLOOR)
    starts_s: dict[str, float] = {}
    for row in timeline.rows:  # a label stands where its fault begins in the highest row that has it
        for name, start_s, _ in sorted(row.events, key=lambda event: event[1]):
            starts_s.setdefault(name, start_s)
    from_s = min(float(row.at_s[0]) for row in timeline.rows)
    axes.set_xlim(0.0 if from_s < 0.02 * timeline.until_s else from_s, timeline.until_s)
    lines = 0
    if len(starts_s) <= MOST_FAULT_LABELS:
        labelled = {_fault_label(name, timeline.rows): start_s for name, start_s in starts_s.items()}
        lines = label_faults(axes, timeline.until_s, labelled, width_in, style.SMALL)
    label, scale = timeline.label, f"0 to {_format_level(top, timeline.unit)}"
    separator = " " if 0.9 * style.CHAR_WIDTH_IN * len(f"{label}, {scale}") <= width_in else "\n"
    axes.set_title(f"{label},{separator}{scale}", pad=6 + 1.2 * style.SMALL * lines)
    style.set_time_axis(axes, timeline.until_s)
    axes.grid(visible=False)
    _draw_value_ticks(axes, timeline)


def _draw_value_ticks(axes: Axes, timeline: Timeline) -> None:
    """Mark the zero line and the full scale of each row. The axes' own ticks name the rows, and move aside."""
    alignments: dict[float, Literal["bottom", "center", "top"]] = {0.0: "bottom", 1.0: "top"}
    if len(timeline.rows) == 1:
        alignments = dict.fromkeys((0.0, 0.5, 1.0), "center")
    ticks = [(number, level) for number in range(len(timeline.rows)) for level in alignments]
    labels = [_format_level(level * timeline.full_scale, timeline.unit) if level else "0" for _, level in ticks]
    scale = axes.secondary_yaxis("left")
    scale.set_yticks([number + FLOOR - HEIGHT * level for number, level in ticks], labels, fontsize=style.SMALL)
    for label, (_, level) in zip(scale.get_yticklabels(), ticks, strict=True):
        label.set_verticalalignment(alignments[level])
    scale.tick_params(pad=2)
    scale.spines["left"].set_visible(False)
    axes.tick_params(axis="y", pad=8 + 0.6 * style.SMALL * max(map(len, labels)))


def _fault_label(name: str, rows: Sequence[TimelineRow]) -> str:
    """Return a fault's label. It is drawn above the first row, so it names the fault's rows if they are others."""
    numbers = [number for number, row in enumerate(rows, 1) if any(event[0] == name for event in row.events)]
    if numbers[0] == 1:
        return name
    return f"{'rows' if len(numbers) > 1 else 'row'} {', '.join(map(str, numbers))}: {name}"


def _draw_row(axes: Axes, timeline: Timeline, row: TimelineRow, floor: float) -> None:
    """Draw one row upwards from its zero line at `floor`, with a dark band above it while a fault is active."""
    tops = floor - HEIGHT * np.minimum(np.cumsum(row.layers, axis=0) / timeline.full_scale, 1.0)
    axes.axhspan(floor, floor - HEIGHT, color=style.PALE, linewidth=0, zorder=0)
    for colour, lower, upper in zip(timeline.colours.values(), (floor, *tops), tops, strict=False):
        axes.fill_between(row.at_s, lower, upper, step="mid", color=colour, linewidth=0)
    if (failed := np.isinf(row.layers[0])).any():
        heights = np.where(failed, floor - HEIGHT, floor)
        axes.fill_between(row.at_s, floor, heights, step="mid", color=style.OUTCOME_COLOURS["failed"], linewidth=0)
    least_s = timeline.until_s / 200
    spans = merge_spans([(start_s, max(end_s, start_s + least_s)) for _, start_s, end_s in row.events], least_s / 2)
    lengths = [(start_s, min(end_s, timeline.until_s) - start_s) for start_s, end_s in spans]
    axes.broken_barh(lengths, (floor - HEIGHT - 0.11, 0.09), color=style.GREY, linewidth=0)
    if timeline.unit != "share" and len(row.totals):
        peak = f"peak {_format_level(float(row.totals.max()), timeline.unit)}"
        corner = timeline.until_s, floor - HEIGHT
        style.annotate_point(axes, peak, corner, (-3, -2), ha="right", va="top", fontsize=style.SMALL)


def _format_level(value: float, unit: Kind) -> str:
    if unit == "time":
        return format_quantity(value, unit, 2)
    return format_percentage(value) if unit == "share" else format_number(round(value, 1), 2)
