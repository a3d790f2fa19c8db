"""The heat map of a sweep over two keys, with one panel per variant and traffic class."""

import numpy as np
from matplotlib.axes import Axes
from matplotlib.colors import LogNorm, Normalize
from matplotlib.image import AxesImage

from sim.core.numbers import MISSING
from sim.engine.measures import Measure
from sim.experiment.selection.swept_values import in_numeric_order
from sim.experiment.sweeps.sweep import Sweep
from sim.scenario.variants.ranges import KeyRange
from sim.ui.report import style
from sim.ui.report.commands.sweep_lines import MOST_TICKS, TALL, reading_aids

MOST_LABELLED = 10
"""Cells show their values if there are at most this many across the figure, and down a panel."""


@style.styled
def heat_map(sweep: Sweep, measure: Measure) -> style.Picture:
    """Plot a metric's means, with the first key on the x axis. All panels have the same colour scale."""
    x, y = map(in_numeric_order, sweep.ranges)
    grids = _grids(sweep, measure.name, x, y)
    finite = np.concatenate([grid[np.isfinite(grid)] for grid in grids.values()])
    unit = measure.unit_of(list(finite))
    low, high = (finite.min() / unit.scale, finite.max() / unit.scale) if len(finite) else (0.0, 1.0)
    norm = (LogNorm if measure.unit == "time" and 0 < TALL * low < high else Normalize)(low, high)
    figure, panels = style.make_panels(len(grids), columns=2)
    for axes, (name, grid) in zip(panels, grids.items(), strict=True):
        image = axes.imshow(grid / unit.scale, norm=norm, cmap="viridis", origin="lower", aspect="auto")
        _label_axes(axes, x, y)
        axes.set_title(name)
        has_room = max(len(x.values) * min(len(grids), 2), len(y.values)) <= MOST_LABELLED
        _label_cells(image, grid / unit.scale, has_room, measure.infinite_word)
    panels[0].figure.colorbar(image, ax=panels, label=style.axis_label(measure.title, unit))
    style.draw_legend(figure, f"{measure.title}: {sweep.title}", [])
    notes = list(reading_aids(measure, has_infinite=any(np.isinf(grid).any() for grid in grids.values())))
    if any(np.isnan(grid).any() for grid in grids.values()):
        notes.append(f"{MISSING}: not run, or not estimated.")
    if notes:
        style.footnote(figure, *notes)
    return figure


def _grids(sweep: Sweep, metric: str, x: KeyRange, y: KeyRange) -> dict[str, np.ndarray]:
    """Return the values of each panel by its title, with shape (y, x); nan where there is none."""
    grids: dict[str, np.ndarray] = {}
    has_variants, has_sources = len(sweep.variants) > 1, len(sweep.sources) > 1
    for point in sweep.points:
        for source, estimates in point.estimates.items():
            name = ", ".join([*([point.variant] if has_variants else []), *([source] if has_sources else [])])
            grid = grids.setdefault(name, np.full((len(y.values), len(x.values)), np.nan))
            if metric in estimates:
                grid[y.values.index(point.values[1]), x.values.index(point.values[0])] = estimates[metric].value
    return grids


def _label_axes(axes: Axes, x: KeyRange, y: KeyRange) -> None:
    for axis, span in ((axes.xaxis, x), (axes.yaxis, y)):
        step = -(-len(span.values) // MOST_TICKS)
        axis.set_ticks(range(len(span.values))[::step], span.values[::step])
        axis.set_label_text(span.key)
    axes.grid(visible=False)
    axes.set_facecolor(style.PALE)


def _label_cells(image: AxesImage, grid: np.ndarray, has_room: bool, infinite_word: str) -> None:
    for (row, column), value in np.ndenumerate(grid):
        if not np.isfinite(value):
            text, is_dark = MISSING if np.isnan(value) else infinite_word.replace(" ", "\n"), False
        elif has_room:
            text, is_dark = f"{value:,.0f}" if value >= 1000 else f"{value:.4g}", bool(np.less(image.norm(value), 0.5))
        else:
            continue
        image.axes.text(
            column, row, text, ha="center", va="center", size=style.SMALL, color="white" if is_dark else "black"
        )
