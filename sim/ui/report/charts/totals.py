"""Plot the measures that exist only for whole runs, such as cost, with a bar for each variant and subject."""

import math
from collections.abc import Mapping, Sequence

from matplotlib.axes import Axes

from sim.core.errors import DsimError
from sim.core.numbers import choose_display_unit
from sim.engine.measures import Measure
from sim.engine.measures.latency import LatencyQuantile
from sim.experiment.selection.readers import DOWNTIME
from sim.experiment.selection.selection import Row, Selection
from sim.ui.report import style

MOST_BARS = 60
BAR_IN, AXIS_IN = 0.36, 0.9
NAME_CHARS = 36
ROOM_FOR_TEXT = 1.3
"""The length of the axis, as a multiple of the longest bar."""


def plot_totals(selection: Selection, names: Sequence[str]) -> style.Picture:
    """Draw a panel for each measure. Raises: DsimError if there are too many bars."""
    panels: dict[str, dict[tuple[str, str], Row]] = {name: {} for name in names}
    for row in selection._rows(names, None):
        panels[row.name][row.reader.variant, row.owner] = row
    if (count := sum(map(len, panels.values()))) > MOST_BARS:
        raise DsimError(f"plot: got {count} values; must be at most {MOST_BARS}; select fewer, or use table()")
    panels = {name: rows for name, rows in panels.items() if rows}
    if not panels:
        raise DsimError("plot: these runs ended before anything was measured")
    height_in = AXIS_IN + BAR_IN * max(map(len, panels.values()))
    figure, all_axes = style.make_panels(len(panels), columns=1, height_in=height_in)
    looks = style.line_styles(selection._results.variants, selection._all_results._variant_order)
    for axes, rows in zip(all_axes, panels.values(), strict=True):
        _draw_bars(axes, list(rows.values()), {variant: look["color"] for variant, look in looks.items()})
    style.draw_legend(figure, selection._results.title, [])
    shown = [row for rows in panels.values() for row in rows.values()]
    notes = [infinity_note(row.measure) for row in shown if row.estimate.value == math.inf]
    notes += [f"{row.name}: {row.estimate.reason}." for row in shown if math.isnan(row.estimate.value)]
    notes += ["Downtime is that in each period of slo.per, or in 30 days."] if DOWNTIME in panels else []
    period = f"Measured {selection._period_text}. " if selection._period_text else ""
    style.footnote(figure, f"{period}Lines are 95 % intervals.", *dict.fromkeys(notes))
    return figure


def infinity_note(measure: Measure) -> str:
    """Return the footnote that explains a measure's `infinite_word`."""
    word, name = measure.infinite_word.capitalize(), measure.select_name
    if isinstance(measure, LatencyQuantile) and not measure._of_consumers:
        return f"{word}: {name} is among the failures, which {name}_ok leaves out."
    return f"{word}: {name} is {measure.infinite}."


def _draw_bars(axes: Axes, rows: Sequence[Row], colours: Mapping[str, str]) -> None:
    measure = rows[0].measure
    ends = [max(filter(math.isfinite, (0.0, row.estimate.value, row.estimate.high))) for row in rows]
    unit = choose_display_unit(measure.unit, max(ends))
    for position, (row, end) in enumerate(zip(rows, ends, strict=True)):
        found = row.estimate
        if math.isfinite(found.value):
            axes.barh(position, found.value / unit.scale, color=colours[row.reader.variant])
        if found.has_interval:
            axes.hlines(position, found.low / unit.scale, found.high / unit.scale, color=style.GREY, linewidth=2.0)
        text = row.measure.text(found, spread=False)
        style.annotate_point(axes, text, (end / unit.scale, position), (5, 0), va="center")
    has_subjects = len({row.owner for row in rows}) > 1
    labels = (f"{row.reader.variant}, {row.owner}" if has_subjects else row.reader.variant for row in rows)
    axes.set_yticks(range(len(rows)), [style.wrap_name(label, NAME_CHARS) for label in labels])
    axes.set(xlim=(0.0, ROOM_FOR_TEXT * (max(ends) / unit.scale or 1.0)), ylim=(len(rows) - 0.5, -0.5))
    axes.set_xlabel(style.axis_label(measure.title, unit))
    axes.grid(axis="y", visible=False)
