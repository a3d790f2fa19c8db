"""The one style of all pictures: colours that colour-blind people tell apart, quiet axes, legends beside the data."""

from __future__ import annotations

import io
import math
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import wraps
from textwrap import fill
from typing import Any, ParamSpec, TypeVar

import matplotlib as mpl
import numpy as np
from matplotlib.axes import Axes
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.patheffects import withStroke
from matplotlib.rcsetup import cycler
from matplotlib.ticker import FuncFormatter, LogLocator, MultipleLocator, NullLocator

from sim.core.numbers import declared_time
from sim.experiment import Results
from sim.scenario.analysis import words

BLUE, VERMILLION, GREEN, PURPLE, ORANGE, SKY, BLACK = (
    "#0072B2", "#D55E00", "#009E73", "#CC79A7", "#E69F00", "#56B4E9", "#000000",
)  # fmt: skip
COLOURS = (BLUE, VERMILLION, GREEN, PURPLE, ORANGE, SKY, BLACK)
"""Okabe & Ito, Color Universal Design, 2008; without their yellow, which is too pale for lines on white."""
DASHES = ("solid", (0, (6, 2)), (0, (3, 1.5)), (0, (7, 1.5, 1.5, 1.5)), (0, (1.5, 1.5)))
"""Line styles, one after the other: where curves coincide, the lower one shows through the gaps of the upper one."""
GREY, PALE, FAULT = "#5F6368", "#ECEDEF", "#F6D9D5"
FATES = {"in time": "#9BD3BE", "late": ORANGE, "failed": VERMILLION}
"""What became of requests: the worse, the darker, also in print."""
QUICK, SLOW = SKY, BLUE
"""Half of the requests, and the slowest hundredth."""
SMALL, FONT, HEADLINE = 9.5, 12.0, 16.0
"""Sizes in points: of words within a drawing, of all other text, and of what a picture says. Legible from the last
row."""
STYLE: dict[Any, Any] = {
    "font.size": FONT,
    "axes.titlesize": FONT,
    "axes.labelsize": FONT,
    "xtick.labelsize": FONT,
    "ytick.labelsize": FONT,
    "axes.titlelocation": "left",
    "axes.labelcolor": GREY,
    "axes.edgecolor": GREY,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "axes.grid": True,
    "axes.axisbelow": True,
    "axes.formatter.useoffset": False,
    "axes.prop_cycle": cycler(color=COLOURS),
    "grid.color": PALE,
    "grid.linewidth": 0.8,
    "xtick.color": GREY,
    "ytick.color": GREY,
    "legend.frameon": False,
    "legend.fontsize": FONT,
    "figure.constrained_layout.h_pad": 0.06,
    "figure.constrained_layout.w_pad": 0.06,
}
WIDTH_IN, PANEL_HEIGHT_IN = 9.0, 3.9
DPI, SCREEN_DPI = 144, 96
"""Of files, and of the room that a picture takes on a screen."""
LETTER_IN = FONT * 0.55 / 72
"""Width of a letter, on average."""
TITLE_LETTERS = 66
"""On a line."""
LEGEND_LINES, LEGEND_LINE_IN = 2, 0.26
"""A picture grows by so much for each line of its legend beyond the first two."""
QUANTILES = {"p50": 0.5, "p90": 0.1, "p99": 0.01, "p99.9": 0.001, "p99.99": 1e-4, "p99.999": 1e-5}
USUAL, FAR = 0.75, 4.0
"""What is more than so many times as long as this share of all lengths is not shown in full."""
LONG_S, HOURS, MOST_TICKS = 7200.0, (0.5, 1.0, 2.0, 3.0, 6.0, 12.0, 24.0), 6
"""From which length on a run's time is in hours; every how many there may be a tick, and how many ticks."""
TICK_STEPS = ((1.0, 1.5, 2.0, 3.0, 4.0, 5.0, 7.0), (1.0, 2.0, 5.0), (1.0, 3.0), (1.0,))

P = ParamSpec("P")
R = TypeVar("R")


class Picture(Figure):
    """A figure that belongs to no global state and that a notebook shows without any set-up."""

    def png(self) -> bytes:
        """Drawn once, where `savefig` draws twice."""
        self.set_dpi(DPI)
        buffer = io.BytesIO()
        FigureCanvasAgg(self).print_png(buffer)  # type: ignore[no-untyped-call]
        return buffer.getvalue()

    def _repr_png_(self) -> tuple[bytes, dict[str, int]]:
        width_in, height_in = self.get_size_inches()
        return self.png(), {"width": round(width_in * SCREEN_DPI), "height": round(height_in * SCREEN_DPI)}


def styled(draw: Callable[P, R]) -> Callable[P, R]:
    """Draw in the style of this module, whatever the user's own settings are."""

    @wraps(draw)
    def in_style(*args: P.args, **kwargs: P.kwargs) -> R:
        with mpl.rc_context():
            mpl.rcdefaults()
            mpl.rcParams.update(STYLE)
            return draw(*args, **kwargs)

    return in_style


def panels(count: int, *, columns: int, **options: Any) -> tuple[Picture, list[Axes]]:
    """A picture of so many axes, row by row."""
    columns = min(columns, count)
    figure, grid = grid_of(-(-count // columns), columns, **options)
    axes = [axes for row in grid for axes in row]
    for spare in axes[count:]:
        spare.set_visible(False)
    return figure, axes[:count]


def grid_of(
    rows: int, columns: int, *, height_in: float = PANEL_HEIGHT_IN, **options: Any
) -> tuple[Picture, list[list[Axes]]]:
    """A picture of rows of axes, each row so many inches high."""
    figure = Picture(figsize=(WIDTH_IN, 0.9 + height_in * rows), layout="constrained")
    grid = figure.subplots(rows, columns, squeeze=False, **options)
    return figure, [list(row) for row in grid]


def heading(figure: Figure, title: str, variants: Collection[str]) -> None:
    """The title and, below it, what the lines stand for: above the axes, where they cover no data."""
    legend(figure, title, line_handles(variants) if len(variants) > 1 else [])


def line_handles(names: Collection[str]) -> list[Any]:
    return [Line2D([], [], label=name, **look) for name, look in line_styles(names).items()]


def legend(figure: Figure, title: str, handles: Sequence[Any]) -> None:
    letters = max((len(str(handle.get_label())) for handle in handles), default=1)
    columns = max(1, min(len(handles), int(WIDTH_IN / LETTER_IN) // (6 + letters)))
    lines = max(-(-len(handles) // columns) - LEGEND_LINES, 0)
    figure.set_figheight(figure.get_figheight() + lines * LEGEND_LINE_IN)
    bold = {"size": HEADLINE, "weight": "bold"}
    figure.legend(
        handles=list(handles), title=_on_lines(title), title_fontproperties=bold, alignment="left",
        loc="outside upper left", ncols=columns, borderaxespad=0.4, borderpad=0.1, columnspacing=1.6,
    )  # fmt: skip


def longest_shown(lengths: Sequence[float]) -> float:
    """Where a scale ends: before a few lengths that are so much greater that nobody would see how the others differ."""
    if not lengths:
        return math.inf
    ordered = sorted(lengths)
    usual = ordered[math.ceil(USUAL * len(ordered)) - 1]
    return max(length for length in ordered if length <= FAR * usual)


def _on_lines(title: str) -> str:
    """A number stays beside its unit."""
    bound = re.sub(r"(?<=\d) (?=%|[mµ]?s\b)", "\N{NO-BREAK SPACE}", title)
    return fill(bound, TITLE_LETTERS).replace("\N{NO-BREAK SPACE}", " ")


def patches(colours: Mapping[str, str]) -> list[Any]:
    """For a legend: what the colours mean, by their labels."""
    return [Patch(color=colour, label=label) for label, colour in colours.items()]


def title_of(results: Results, variant: str, text: str) -> str:
    """With the variant, where there are several."""
    return f"{variant}: {text}" if len(results.variants) > 1 else text[0].upper() + text[1:]


def note(axes: Axes, text: str, at: tuple[float, float], shift: tuple[float, float], **look: Any) -> None:
    """Words beside a point of the data, legible on whatever lies below; `shift` is in points."""
    halo = [withStroke(linewidth=3, foreground="white")]
    axes.annotate(text, at, xytext=shift, textcoords="offset points", path_effects=halo, **look)


def folded(name: str, letters: int) -> str:
    """A name on lines of so many letters, broken after underscores where it can be."""
    return fill(name.replace("_", "_ "), letters + name.count("_")).replace("_ ", "_")


def footnote(figure: Figure, *sentences: str) -> None:
    text = "\n".join(fill(sentence, int(0.97 * WIDTH_IN / LETTER_IN)) for sentence in sentences)
    figure.supxlabel(text, x=0.008, ha="left", fontsize=FONT, color=GREY)


def line_styles(variants: Collection[str]) -> dict[str, dict[str, Any]]:
    """Colour and dashes of each variant, the same in every picture of the same results."""
    return {
        variant: {
            "color": COLOURS[number % len(COLOURS)],
            "linestyle": DASHES[number % len(DASHES)],
            "linewidth": 2.2,
        }
        for number, variant in enumerate(variants)
    }


def label_ends(
    axes: Axes, heights: Mapping[str, float], labels: Mapping[str, str], looks: Mapping[str, Mapping[str, Any]]
) -> None:
    """Labels right of the axes at these heights of a logarithmic axis, moved apart where they would overlap."""
    low, high = np.log(axes.get_ylim())
    line = 1.2 * FONT / 72 / (PANEL_HEIGHT_IN - 0.9)
    taken = -np.inf
    for variant in sorted(heights, key=heights.__getitem__):
        taken = max((math.log(heights[variant]) - low) / (high - low), taken + line)
        axes.annotate(
            labels[variant], (1.0, taken), xycoords="axes fraction", xytext=(4, 0), textcoords="offset points",
            va="center", color=looks[variant]["color"], annotation_clip=False,
        )  # fmt: skip


def logarithmic_times(axes: Axes, low_s: float, high_s: float, ticks: int) -> None:
    """A logarithmic axis of times with about so many ticks that a person reads."""
    decades = math.log10(high_s / low_s)
    steps = next((steps for steps in TICK_STEPS if len(steps) * decades <= ticks), TICK_STEPS[-1])
    axes.set_xscale("log")
    axes.set_xlim(low_s, high_s)
    axes.xaxis.set_major_locator(LogLocator(100 if decades > ticks else 10, subs=steps))
    axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _: declared_time(value)))
    axes.xaxis.set_minor_locator(NullLocator())


def time_axis(axes: Axes, until_s: float) -> None:
    """Simulated time from 0 on: in hours where the run is so long."""
    if until_s < LONG_S:
        axes.set_xlabel("simulated time in seconds")
        return
    step = next((step for step in HOURS if until_s <= MOST_TICKS * step * 3600.0), 24.0 * round(until_s / 5e5 + 0.5))
    axes.xaxis.set_major_locator(MultipleLocator(3600.0 * step))
    axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _: f"{value / 3600.0:g}"))
    axes.set_xlabel("simulated time in hours")


def quantile_axis(axes: Axes, low: float) -> None:
    """A logarithmic axis of the shares beyond: 1 % is where p99 is read."""
    marks = {name: share for name, share in QUANTILES.items() if share > low}
    axes.set_yscale("log")
    axes.set_ylim(low, 1.15)
    axes.yaxis.set_minor_locator(NullLocator())
    labels = [f"{name}  {words.percentage(share):\N{FIGURE SPACE}>5}" for name, share in marks.items()]
    axes.set_yticks([1.0, *marks.values()], ["100 %", *labels])
