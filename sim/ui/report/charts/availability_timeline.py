"""The availability timeline plot: what was up when, below the share of good requests, with faults shaded."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np
from matplotlib.axes import Axes

from sim.core.units import format_duration
from sim.engine.observed.control_plane import Span, merge_spans
from sim.engine.observed.outline import FaultOutline, Outline
from sim.engine.observed.run import Run
from sim.engine.observed.windows import scope_outcome_windows
from sim.experiment import Results
from sim.experiment.metrics.availability import failure_lag_s
from sim.experiment.metrics.downtime import DOWN_BELOW, uptime_history
from sim.ui.report import style
from sim.ui.report.charts.time_series import shade_warmup_and_faults
from sim.ui.report.drawing.groups import PlotGroup, chosen_sources
from sim.ui.report.drawing.lanes import draw_spans, name_rows
from sim.ui.report.terminal.faults import episodes

UP, DOWN, STALLED, IMPAIRED = "#CFE6DC", style.VERMILLION, style.ORANGE, style.SKY
KINDS = {"down": DOWN, "paused": STALLED, "impaired": IMPAIRED}
"""The colour of each state in a bar; earlier ones are drawn over later ones."""
ROWS_SHOWN = 30
CLOSE = 5000
"""Resolution of the timeline: intervals are merged if the gap between them is less than the plot's time range divided
by this number."""
ROW_IN, SHARES_IN, AROUND_IN = 0.25, 2.2, 1.6


@dataclass(frozen=True, slots=True)
class TimelineRow:
    """One row of the timeline: its label, and the spans in which it was not fully up."""

    label: str
    spans: Mapping[str, Sequence[Span]]
    """The time intervals that this row spent in each state of `KINDS` (down, paused, impaired)."""

    @property
    def is_affected(self) -> bool:
        return any(self.spans.values())


@style.styled
def availability(
    results: Results, variant: str | None = None, source: str | None = None, replication: int = 0
) -> style.Picture:
    """Plot the availability timeline of one replication of one variant, by default the first of each.

    The upper panel shows the share of good requests per window, one line per traffic class. The lower panel has a row
    for each class, node and instance, coloured where it was not up. Faults are shaded.
    """
    variant = results.variants[0] if variant is None else variant
    run = results.run_of(variant, replication)
    model = results.models[variant]
    sources = [name for name in chosen_sources(results, source) if variant in results.variants_with(name)]
    bars, hidden = _select_rows(_timeline_rows(run, model, sources), len(sources))
    height_in = SHARES_IN + ROW_IN * len(bars)
    figure = style.new_figure(figsize=(style.WIDTH_IN, AROUND_IN + height_in), layout="constrained")
    shares, rows = figure.subplots(2, 1, sharex=True, height_ratios=[SHARES_IN, max(ROW_IN * len(bars), 0.4)])
    _draw_shares(shares, run, sources, run.end_s)
    faults = episodes(PlotGroup(variant, variant, [run]).own_results(results))
    shade_warmup_and_faults(shares, run.warmup_s, run.end_s, faults)
    _draw_rows(rows, bars, run.end_s)
    colours = {"up": UP} | {kind: KINDS[kind] for kind in KINDS if any(bar.spans.get(kind) for bar in bars)}
    title = style.plot_title(results, variant, "what was up, and who was served")
    lines = style.line_handles(sources) if len(sources) > 1 else []
    style.draw_legend(figure, title, [*lines, *style.legend_patches(colours)])
    style.footnote(figure, *_footnotes(results, run, model, hidden))
    return figure


def _timeline_rows(run: Run, model: Outline, sources: Sequence[str]) -> list[TimelineRow]:
    """Return the rows: the traffic classes, then each node followed by its instances."""
    lag_s = failure_lag_s(model)
    bars = []
    for name in sources:
        windows = scope_outcome_windows(run, "source", name)
        all_of_them = replace(windows, measured=np.ones(len(windows.measured), bool))
        seen = uptime_history(run, all_of_them, model.faults, lag_s, DOWN_BELOW)
        bars.append(TimelineRow(name, {"down": [(episode.start_s, episode.end_s) for episode in seen.episodes]}))
    states = _downtime_spans(run, {fault.name: fault for fault in model.faults})
    for node in model.nodes:
        bars.append(TimelineRow(node.name, states.get(("node", node.name), {})))
        for service in model.services:
            for instance in service.instances:
                if instance.node == node.name:
                    own = [states.get(place, {}) for place in (("instance", instance.name), ("node", node.name))]
                    spans = {kind: [span for by_kind in own for span in by_kind.get(kind, ())] for kind in KINDS}
                    bars.append(TimelineRow(f"    {instance.name}", spans))
    return bars


def _downtime_spans(run: Run, faults: Mapping[str, FaultOutline]) -> dict[tuple[str, str], dict[str, list[Span]]]:
    """Return the spans in which each node and instance was not fully up, by state."""
    states: dict[tuple[str, str], dict[str, list[Span]]] = {}
    until_s = run.end_s
    for name, start_s, end_s in run.faults:
        if name in faults and start_s < until_s:
            fault = faults[name]
            kind = "paused" if fault.condition.startswith("paused") else "down"
            for place in fault.takes_down or [fault.target]:
                by_kind = states.setdefault(place, {})
                by_kind.setdefault(kind if fault.takes_down else "impaired", []).append((start_s, min(end_s, until_s)))
    return states


def _select_rows(bars: list[TimelineRow], always: int) -> tuple[list[TimelineRow], int]:
    """Return the rows to draw and the number omitted. If there are many, only affected ones are drawn."""
    if len(bars) <= ROWS_SHOWN:
        return bars, 0
    chosen = [*bars[:always], *(bar for bar in bars[always:] if bar.is_affected)][:ROWS_SHOWN]
    return chosen, len(bars) - len(chosen)


def _draw_shares(axes: Axes, run: Run, sources: Sequence[str], until_s: float) -> None:
    looks = style.line_styles(sources)
    lowest = 1.0
    for name in sources:
        windows = scope_outcome_windows(run, "source", name)
        share = np.where(windows.had_requests, windows.good_share, np.nan)
        if len(share):
            axes.stairs(100 * share, np.append(windows.start_s, windows.end_s[-1]), baseline=None, **looks[name])
            lowest = min(lowest, float(np.nanmin(share)) if np.isfinite(share).any() else 1.0)
    axes.axhline(100 * DOWN_BELOW, color=style.GREY, linewidth=0.8, linestyle=(0, (4, 3)))
    margin = 3.0 + 0.04 * 100 * (1.0 - min(lowest, DOWN_BELOW))
    axes.set_ylim(max(100 * min(lowest, DOWN_BELOW) - margin, -margin), 100 + margin)
    axes.set_ylabel("in time, in %")
    axes.set_xlim(0, until_s)


def _draw_rows(axes: Axes, bars: Sequence[TimelineRow], until_s: float) -> None:
    for row, bar in enumerate(bars):
        draw_spans(axes, row - 0.36, 0.72, [(0.0, until_s)], UP)
        for kind in reversed(KINDS):
            spans = merge_spans(bar.spans.get(kind, ()), until_s / CLOSE)
            seen = [(start_s, max(end_s, start_s + until_s / 400)) for start_s, end_s in spans]
            draw_spans(axes, row - 0.36, 0.72, seen, KINDS[kind])
    name_rows(axes, [bar.label for bar in bars])
    style.set_time_axis(axes, until_s)
    for label, bar in zip(axes.get_yticklabels(), bars, strict=True):
        label.set_horizontalalignment("left")
        label.set_fontweight("normal" if bar.label.startswith(" ") else "bold")
    width_in = style.CHAR_WIDTH_IN * max((len(bar.label) for bar in bars), default=1)
    axes.tick_params(axis="y", pad=72 * width_in)
    axes.grid(visible=False)


def _footnotes(results: Results, run: Run, model: Outline, hidden: int) -> list[str]:
    window = format_duration(model.run.window_s)
    which = "The run" if len(results.of(run.variant)) == 1 else f"Replication {run.replication}"
    sentences = [
        f"{which}, in windows of {window}; a source is down where less than {100 * DOWN_BELOW:g} % of its "
        "requests are answered in time (dashed). Shaded: warm-up and faults."
    ]
    if hidden:
        sentences.append(f"{hidden} nodes and instances are omitted, because they were unaffected or did not fit.")
    return sentences
