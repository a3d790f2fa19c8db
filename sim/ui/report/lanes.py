"""Pictures with a lane for each instance, of one replication of one variant through simulated time."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from matplotlib.axes import Axes

from sim.engine.observed.control_plane import Journal, Span
from sim.experiment.coordination import outages
from sim.ui.report import style

TRUTHS = {"up": "#CFE6DC", "down": style.VERMILLION, "paused": style.ORANGE, "stopping": style.SKY}
UNWRITABLE = "#F3E9D2"
LANE_IN, AROUND_IN = 0.36, 1.5


def open_lanes(names: Sequence[str], journal: Journal, from_s: float, until_s: float) -> tuple[style.Picture, Axes]:
    """A picture with a row for each name, the first at the top; shaded where a registry could not commit."""
    figure = style.Picture(figsize=(style.WIDTH_IN, AROUND_IN + LANE_IN * len(names)), layout="constrained")
    axes = figure.subplots()
    name_rows(axes, names)
    axes.set_xlim(from_s, until_s)
    style.time_axis(axes, until_s - from_s)
    for outage in outages(journal):
        axes.axvspan(outage.start_s, outage.end_s, color=UNWRITABLE, zorder=0.5, linewidth=0)
    return figure, axes


def name_rows(axes: Axes, names: Sequence[str]) -> None:
    axes.set_yticks(range(len(names)), names)
    axes.tick_params(axis="y", length=0)
    axes.set_ylim(len(names) - 0.45, -0.6)
    axes.grid(visible=False, axis="y")


def draw_spans(axes: Axes, top: float, height: float, spans: Iterable[Span], colour: str) -> None:
    """`top` counts lanes from the middle of the first one, downwards."""
    lengths = [(start_s, end_s - start_s) for start_s, end_s in spans]
    axes.broken_barh(lengths, (top, height), color=colour, linewidth=0)


def truths_seen(journal: Journal, names: Iterable[str]) -> dict[str, str]:
    """For the legend: what instances were besides up, with its colour."""
    fates = [journal.fate(name) for name in names]
    return {kind: colour for kind, colour in TRUTHS.items() if any(getattr(fate, kind, ()) for fate in fates)}
