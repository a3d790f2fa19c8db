"""Draw the rows of a breakdown as bars, with a panel for each subject."""

from collections.abc import Sequence

import numpy as np
from matplotlib.axes import Axes

from sim.answer.tables.breakdown_tables import heading, shown_rows
from sim.core.errors import DsimError
from sim.core.numbers import choose_display_unit
from sim.experiment.selection.breakdown.breakdown import Breakdown
from sim.experiment.selection.breakdown.rows import Grouping, Rows
from sim.ui.report import style

MOST_ROWS, MOST_PANELS = 8, 8
BAR_IN, GAP_IN, AXIS_IN = 0.17, 0.25, 1.2
NAME_CHARS = 36


@style.styled
def plot_breakdown(breakdown: Breakdown, by: Grouping | None) -> style.Picture:
    """Implement `Breakdown.plot`. Raises: DsimError."""
    panels = [(one, rows) for one in breakdown._subjects if (rows := one.times(breakdown._cohort, by)).labels]
    if not panels:
        raise DsimError(f"plot: there is no time to draw: {'; '.join(breakdown.notes) or 'the latency is 0'}")
    variants = list(dict.fromkeys(variant for _, rows in panels for variant in rows.values))
    if len(panels) > MOST_PANELS or len(variants) > len(style.COLOURS):
        allowed = f"select at most {MOST_PANELS} and {len(style.COLOURS)}, or use table()"
        raise DsimError(f"plot: got {len(panels)} subjects and {len(variants)} variants; {allowed}")
    colours = {
        name: style.COLOURS[number] for name, number in colour_numbers(variants, breakdown._variant_order).items()
    }
    most_rows = min(max(len(rows.labels) for _, rows in panels), MOST_ROWS + 1)
    height_in = AXIS_IN + most_rows * (GAP_IN + BAR_IN * len(variants))
    figure, all_axes = style.make_panels(len(panels), columns=1, height_in=height_in)
    for axes, (subject, rows) in zip(all_axes, panels, strict=True):
        _draw_bars(axes, rows, colours, subject.noun)
        axes.set_title(style.wrap_name(f"{subject.name} {breakdown._period}".strip(), style.TITLE_CHARS))
    title = heading(*panels[0]) if len(panels) == 1 else f"Where the time goes ({breakdown._cohort.description})"
    style.draw_legend(figure, title, style.legend_patches(colours) if len(variants) > 1 else [])
    notes = (f"{note[0].upper()}{note[1:]}." for note in breakdown.notes)
    style.footnote(figure, *notes, "The bars of a variant add up to its latency. Lines are 95 % intervals.")
    return figure


def colour_numbers(shown: Sequence[str], variants: Sequence[str]) -> dict[str, int]:
    """Return the position in the palette of each of at most `len(style.COLOURS)` names.

    One of a scenario's `variants` has the colour of its position there, as in `style.line_styles`. Any other name
    gets a free colour, and so does a variant whose colour is taken because the palette repeats.
    """
    owners: dict[int, str] = {}
    for position, variant in enumerate(variants):
        if variant in shown:
            owners.setdefault(position % len(style.COLOURS), variant)
    numbers = {variant: number for number, variant in owners.items()}
    free = (number for number in range(len(style.COLOURS)) if number not in owners)
    return {name: numbers[name] if name in numbers else next(free) for name in shown}


def _draw_bars(axes: Axes, rows: Rows, colours: dict[str, str], noun: str) -> None:
    parts, thickness = list(shown_rows(rows, MOST_ROWS)), 0.8 / len(rows.values)
    unit, unit_s = choose_display_unit("time", float(np.nanmax([own[0] for own in rows.values.values()])))
    for number, variant in enumerate(rows.values):
        estimates = [rows.value(variant, part if len(parts) > 1 else 0) for _, part in parts]
        value, low, high = np.array([(one.value, one.low, one.high) for one in estimates]).T / unit_s
        heights = np.arange(len(parts)) + (number + 0.5) * thickness - 0.4
        axes.barh(heights, value, thickness, color=colours[variant])
        axes.hlines(heights, low, high, color=style.BLACK, linewidth=1.0)
    axes.set_yticks(range(len(parts)), [style.wrap_name(name, NAME_CHARS) for name, _ in parts], size=style.SMALL)
    axes.set(ylim=(len(parts) - 0.5, -0.5), xlabel=f"{unit} per {noun}")
    axes.grid(axis="y", visible=False)
