"""Panels that share a time axis, with the faults marked."""

from collections.abc import Sequence
from textwrap import fill

from matplotlib.axes import Axes

from sim.core.names import fault_of_episode
from sim.core.numbers import DisplayUnit
from sim.experiment import Results
from sim.ui.report import style
from sim.ui.report.charts.time_series import label_faults, shade_warmup_and_faults
from sim.ui.report.drawing.lanes import LANE_IN, draw_spans
from sim.ui.report.terminal.faults import Episode, episodes, variants_suffix_text

MOST_FAULT_LABELS = 6
"""The number of fault names that fit above a timeline."""
SPIKE = "load spike"
DEFAULT_PANELS, LABEL_CHARS = 2, 22
SINGLE_PANEL_IN, PANEL_IN = 3.4, 2.4
FAULT_BAR_ROWS, FAULT_LABEL_IN = 0.16, 0.2
"""The height of the faults' bars above lanes, in lanes, and that of a line of their names."""


def time_panels(count: int) -> tuple[style.Picture, list[Axes]]:
    return style.make_panels(count, columns=1, height_in=SINGLE_PANEL_IN if count == 1 else PANEL_IN, sharex=True)


def set_value_axis(axes: Axes, label: str, unit: DisplayUnit, top: float) -> None:
    """Make the y axis a linear one from 0 to `top`, which is in the display unit."""
    symbol = unit.symbol.replace("/s", "per second")
    axes.set_ylabel(fill(f"{label} ({symbol})" if symbol else label, LABEL_CHARS))
    axes.set_ylim(-0.02 * top, 1.08 * top)  # a line at 0 stays visible


def _load_spikes(results: Results) -> list[Episode]:
    variants: dict[tuple[float, float], list[str]] = {}
    for variant, model in results.models.items():
        for span_s in dict.fromkeys(spike for source in model.sources for spike in source.spikes):
            variants.setdefault(span_s, []).append(variant)
    return [Episode(SPIKE, *span_s, tuple(names), lasts=False, fault=SPIKE) for span_s, names in variants.items()]


def mark_faults(panels: Sequence[Axes], results: Results, span: tuple[float, float] | None = None) -> None:
    """Shade the faults and load spikes in panels that share their time axis, and name them above the first."""
    from_s, until_s = span or (min(run.warmup_s for run in results.runs), max(run.duration_s for run in results.runs))
    faults = [fault for fault in (*episodes(results), *_load_spikes(results)) if fault.start_s < until_s]
    for axes in panels:
        shade_warmup_and_faults(axes, from_s, until_s, faults)
        axes.set_xlim(from_s, until_s)
    starts_s = {
        fault_of_episode(fault.name) + variants_suffix_text(fault, results): max(fault.start_s, from_s)
        for fault in reversed(faults)
        if fault.end_s >= from_s
    }
    label_faults(panels[0], until_s, starts_s, 0.8 * style.WIDTH_IN * until_s / (until_s - from_s))
    style.set_time_axis(panels[-1], until_s)


def mark_faults_above_lanes(figure: style.Picture, axes: Axes, results: Results) -> None:
    """Draw the faults of one run as named bars above its lanes, which would hide a shading."""
    from_s, until_s = axes.get_xlim()
    faults = [fault for fault in episodes(results) if fault.start_s < until_s and fault.end_s >= from_s]
    if not faults:
        return
    starts_s = {fault_of_episode(fault.name): max(fault.start_s, from_s) for fault in reversed(faults)}
    has_few = len(starts_s) <= MOST_FAULT_LABELS
    names = sorted(starts_s, key=starts_s.__getitem__) if has_few else []
    bottom, top = axes.get_ylim()
    step = FAULT_BAR_ROWS + FAULT_LABEL_IN / LANE_IN + 0.1
    least_s = (until_s - from_s) / 400
    for level, name in enumerate(reversed(names or [f"{len(starts_s)} faults"])):
        own = [fault for fault in faults if not has_few or fault_of_episode(fault.name) == name]
        height = top - FAULT_BAR_ROWS - level * step
        spans = [(fault.start_s, max(fault.end_s, fault.start_s + least_s)) for fault in own]
        draw_spans(axes, height, FAULT_BAR_ROWS, spans, style.GREY)
        latest_s = until_s - len(name) * style.CHAR_WIDTH_IN * (until_s - from_s) / (0.8 * style.WIDTH_IN)
        corner = max(min(own[0].start_s, latest_s), from_s), height
        style.annotate_point(axes, name, corner, (0, 4), color=style.GREY)
    added_rows = max(len(names), 1) * step
    axes.set_ylim(bottom, top - added_rows)
    if isinstance(figure, style.Picture):
        figure.set_figheight(figure.get_figheight() + (added_rows + 1.0) * LANE_IN)  # one lane of slack for the names
