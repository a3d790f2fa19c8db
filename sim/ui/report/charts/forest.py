"""The forest plot: each variant's difference from the baseline, with its confidence interval and verdict."""

import math
import textwrap
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.patheffects import withStroke
from matplotlib.ticker import FuncFormatter, MaxNLocator

from sim.answer.judgements.verdicts import not_compared
from sim.core.errors import DsimError
from sim.core.numbers import MINUS, MISSING, DisplayUnit, format_estimate, format_quantity
from sim.core.statistics import Estimate
from sim.core.words import quoted
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.differences import Difference, difference_of_cell
from sim.experiment.verdicts.scorecard.cells import Cell
from sim.experiment.verdicts.scorecard.verdict import Meaning
from sim.ui.report import style
from sim.ui.report.tables.scorecard import WHOLE_SYSTEM

ROW_HEIGHT_IN, AXIS_HEIGHT_IN = 0.62, 0.9
_MOST_COLUMNS = 3
_TITLE_CHARACTERS, _NAME_CHARACTERS = 60, 24
"""The width at which text is wrapped: that of the titles in one row of panels together, and that of a row's name."""
_MEDIAN = "latency_p50_s"
HALF_BAND = 0.2
"""Half the height, in rows, of the forest plot's shaded band within which a difference counts as equal."""
Row = tuple[str, str | None]
"""A traffic class and a variant, or a class alone for a heading row."""
TEXT: dict[str, Any] = {"ha": "center", "path_effects": [withStroke(linewidth=3, foreground="white")]}


@dataclass(frozen=True, slots=True)
class VerdictStyle:
    """The colour and marker of a verdict; either one identifies it."""

    label: str
    colour: str
    marker: str
    filled: bool = True


VERDICT_STYLES: dict[Meaning, VerdictStyle] = {
    "better": VerdictStyle("better", style.BLUE, "o"),
    "worse": VerdictStyle("worse", style.VERMILLION, "D"),
    "differs": VerdictStyle("differs", style.BLACK, "o"),
    "equal": VerdictStyle("equal", style.GREY, "s"),
    "undecided": VerdictStyle("undecided", style.GREY, "o", filled=False),
}


@style.styled
def forest(comparison: Comparison) -> style.Picture:
    """Plot each variant's difference from the baseline with its interval, one panel per comparable primary metric.

    Further panels show the cells that the verdicts name, such as stale reads, and a p50 that is better or worse. There
    is one row per variant, grouped by flow if there are several. Differences are in the metric's unit, and also given
    in percent.
    """
    shown = _shown_differences(comparison)
    if not shown:
        raise DsimError("forest: the variants have no measure in common; must share a traffic class or a flow")
    known = [difference for difference in shown if math.isfinite(difference.difference.value)]
    decided = [entry for entry in shown if entry.verdict == "differs" and not entry.primary]
    titles = list(dict.fromkeys(map(_panel_title, [*known, *decided] or shown)))
    columns = math.ceil(len(titles) / math.ceil(len(titles) / _MOST_COLUMNS))
    bands = [titles[start : start + columns] for start in range(0, len(titles), columns)]
    has_headings = len({entry.source for entry in shown}) > 1
    band_rows = [_plot_rows([one for one in shown if _panel_title(one) in band], has_headings) for band in bands]
    heights = [len(rows) for rows in band_rows]
    height_in = AXIS_HEIGHT_IN + ROW_HEIGHT_IN * sum(heights) / len(bands)
    figure, grid = style.make_axes_grid(len(bands), columns, height_in=height_in, sharey="row", height_ratios=heights)
    for panels, band, rows in zip(grid, bands, band_rows, strict=True):
        for axes, title in zip(panels, band, strict=False):
            axes.set_title(textwrap.fill(title, _TITLE_CHARACTERS // columns))
            _draw_panel(axes, [entry for entry in shown if _panel_title(entry) == title], rows)
        for unused in panels[len(band) :]:
            unused.set_axis_off()
        _name_rows(panels[0], rows)
    signs = dict.fromkeys(VERDICT_STYLES[difference.meaning] for difference in known)
    style.draw_legend(
        figure,
        ", ".join(filter(None, [f"How each variant differs from {quoted(comparison.baseline)}", comparison.part])),
        [*map(_legend_handle, signs), Patch(color=style.PALE, label="counts as equal")],
    )
    lines = f"Lines: confidence intervals from {comparison.replications} pairs of runs."
    style.footnote(figure, lines, *not_compared(comparison))
    return figure


def _shown_differences(comparison: Comparison) -> list[Difference]:
    """Return the primary differences, the cells that the verdicts name, and the decided medians of traffic classes.

    A cell that is shown for one variant is shown for all that have it.
    """
    shown = [entry for entry in comparison.differences if entry.primary]
    present = {(entry.variant, entry.source, entry.metric, None) for entry in shown}
    sources = {entry.source for entry in shown}
    named: list[Cell | None] = []
    for verdict in comparison.overall.values():
        medians = (cell for cell in verdict.cells if cell.metric == _MEDIAN and cell.flow in sources and not cell.span)
        named += [*verdict.leading_cells, verdict.least_certain_cell]
        named += (cell for cell in medians if cell.state in ("better", "worse"))
    for identity in dict.fromkeys((cell.flow, cell.metric, cell.span) for cell in named if cell):
        for variant, verdict in comparison.overall.items():
            own = next((cell for cell in verdict.cells if (cell.flow, cell.metric, cell.span) == identity), None)
            if own and (variant, *identity) not in present:
                shown.append(difference_of_cell(variant, own, primary=False))
    return shown


def _panel_title(entry: Difference) -> str:
    return entry.measure.label if entry.primary else entry.label


def _plot_rows(differences: Sequence[Difference], has_headings: bool) -> list[Row]:
    """Return the plot's rows from top to bottom."""
    sources: dict[str, dict[Row, None]] = {}
    for difference in differences:
        sources.setdefault(difference.source, {})[difference.source, difference.variant] = None
    if not has_headings:
        return [row for rows in sources.values() for row in rows]
    return [row for source, rows in sources.items() for row in ((source, None), *rows)]


def _draw_panel(axes: Axes, differences: Sequence[Difference], rows: Sequence[Row]) -> None:
    unit = differences[0].measure.unit_of([value for d in differences for value in (d.base.value, d.other.value)])
    axes.axvline(0, color=style.GREY, linewidth=1.0, zorder=1)
    axes.grid(axis="y", visible=False)
    axes.tick_params(axis="y", length=0, labelcolor=style.BLACK)
    places = [len(rows) - 1 - rows.index((entry.source, entry.variant)) for entry in differences]
    for difference, y in zip(differences, places, strict=True):
        _draw_row(axes, difference, y, unit)
    _set_axis(axes, differences, unit)
    for difference, y in zip(differences, places, strict=True):
        _draw_overflow_arrows(axes, difference, y, unit)


def _draw_row(axes: Axes, change: Difference, y: int, unit: DisplayUnit) -> None:
    value, margin = change.difference.value / unit.scale, change.margin / unit.scale
    if math.isfinite(margin):
        axes.fill_betweenx([y - HALF_BAND, y + HALF_BAND], -margin, margin, color=style.PALE, linewidth=0, zorder=0)
    sign = VERDICT_STYLES[change.meaning]
    axes.text(
        0.5, y + HALF_BAND, difference_label(change), transform=axes.get_yaxis_transform(), color=sign.colour, **TEXT
    )
    if not math.isfinite(value):
        return
    if change.difference.has_interval:
        ends = [change.difference.low / unit.scale, change.difference.high / unit.scale]
        axes.plot(ends, [y, y], color=sign.colour, linewidth=2.0, solid_capstyle="butt", label=change.variant)
    axes.plot([value], [y], **_marker_style(sign))


def difference_label(change: Difference) -> str:
    """Return `−38 ms (−12 %)`, relative to the baseline, or `no reply → 538 ms` if the difference is not finite."""
    kind, value, base = change.measure.unit, change.difference.value, change.base.value
    if not math.isfinite(value):
        return (
            MISSING
            if math.isnan(base)
            else " → ".join(change.measure.text(Estimate(one.value)) for one in (change.base, change.other))
        )
    if change.verdict == "equal":
        return "about equal"
    if change.verdict == "undecided":
        return "may be negligible" if change.difference.low > 0.0 or change.difference.high < 0.0 else "may be noise"
    sign = "+" if value > 0.0 else ""
    text = sign + format_estimate(change.difference, kind, spread=False)
    if kind == "share":
        return text.replace("%", "points")
    return f"{text} ({sign}{format_quantity(value / base, 'share', 2)})" if base else text


def _set_axis(axes: Axes, differences: Sequence[Difference], unit: DisplayUnit) -> None:
    """Scale the axis to the intervals, the margins and zero, with room for labels. Far outliers are cut off."""
    ends = [end for d in differences for end in (d.difference.value, d.difference.low, d.difference.high)]
    longest = style.longest_untruncated_length([abs(end) for end in ends if math.isfinite(end)])
    ends = [min(max(end, -longest), longest) for end in ends]
    ends += [end for d in differences for end in (-d.margin, d.margin)]
    finite = [end / unit.scale for end in ends if math.isfinite(end)]
    if not finite or min(finite) == max(finite):
        axes.set_xticks([])
        return
    room = (max(finite) - min(finite)) * 0.1
    axes.set_xlim(min(finite) - room, max(finite) + room)
    axes.xaxis.set_major_locator(MaxNLocator(3))
    axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _: f"{value:g}".replace("-", MINUS)))
    axes.set_xlabel({"%": "percentage points", "/s": "per second"}.get(unit.symbol, unit.symbol))


def _draw_overflow_arrows(axes: Axes, change: Difference, y: int, unit: DisplayUnit) -> None:
    """Draw an arrow at the edge of the panel where an interval extends beyond it."""
    low, high = axes.get_xlim()
    look: dict[str, Any] = {
        "color": VERDICT_STYLES[change.meaning].colour,
        "markersize": 9,
        "linestyle": "none",
        "clip_on": False,
    }
    if change.difference.low / unit.scale < low:
        axes.plot([low], [y], marker="<", **look)
    if change.difference.high / unit.scale > high:
        axes.plot([high], [y], marker=">", **look)


def _name_rows(axes: Axes, rows: Sequence[Row]) -> None:
    names = [variant or textwrap.fill(source or WHOLE_SYSTEM, _NAME_CHARACTERS) for source, variant in reversed(rows)]
    axes.set_yticks(range(len(rows)), names)
    axes.set_ylim(-0.45, len(rows) - 0.3)
    for label, (_, variant) in zip(axes.get_yticklabels(), reversed(rows), strict=True):
        if variant is None:
            label.set_fontweight("bold")


def _marker_style(sign: VerdictStyle) -> dict[str, Any]:
    face = sign.colour if sign.filled else "white"
    return {"color": sign.colour, "marker": sign.marker, "markersize": 6, "markerfacecolor": face, "linestyle": "none"}


def _legend_handle(sign: VerdictStyle) -> Line2D:
    return Line2D([], [], label=sign.label, **_marker_style(sign))
