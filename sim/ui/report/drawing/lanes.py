"""Helpers for timeline plots that have one row (a swim lane) per instance, and show one replication over simulated
time."""

from collections.abc import Iterable, Sequence

from matplotlib.axes import Axes

from sim.engine.observed.control_plane import Journal, Span
from sim.engine.observed.coordination import write_outages
from sim.ui.report import style

STATE_COLOURS = {"up": "#CFE6DC", "down": style.VERMILLION, "paused": style.ORANGE, "stopping": style.SKY}
UNWRITABLE = "#F3E9D2"
LANE_IN, AROUND_IN = 0.36, 1.5


def make_timeline_figure(
    names: Sequence[str], journal: Journal, from_s: float, until_s: float
) -> tuple[style.Picture, Axes]:
    """Return a figure with one row per name, the first at the top, shaded where a registry could not commit."""
    figure = style.new_figure(figsize=(style.WIDTH_IN, AROUND_IN + LANE_IN * len(names)), layout="constrained")
    axes = figure.subplots()
    name_rows(axes, names)
    axes.set_xlim(from_s, until_s)
    style.set_time_axis(axes, until_s - from_s)
    for outage in write_outages(journal):
        axes.axvspan(outage.start_s, outage.end_s, color=UNWRITABLE, zorder=0.5, linewidth=0)
    return figure, axes


def name_rows(axes: Axes, names: Sequence[str]) -> None:
    axes.set_yticks(range(len(names)), names)
    axes.tick_params(axis="y", length=0)
    axes.set_ylim(len(names) - 0.45, -0.6)
    axes.grid(visible=False, axis="y")


def draw_spans(axes: Axes, top: float, height: float, spans: Iterable[Span], colour: str) -> None:
    """Draw time spans as bars. `top` is in rows, measured downwards from the middle of the first row."""
    lengths = [(start_s, end_s - start_s) for start_s, end_s in spans]
    axes.broken_barh(lengths, (top, height), color=colour, linewidth=0)


def state_legend(journal: Journal, names: Iterable[str]) -> dict[str, str]:
    """Return the states other than `up` that these instances were in, with their colours."""
    histories = [journal.history(name) for name in names]
    return {
        kind: colour
        for kind, colour in STATE_COLOURS.items()
        if any(getattr(history, kind, ()) for history in histories)
    }
