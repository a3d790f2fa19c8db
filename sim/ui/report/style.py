"""The common style of all plots: a colour-blind-safe palette, unobtrusive axes, and legends outside the data."""

import io
import itertools
import math
import re
from annotationlib import Format
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import wraps
from inspect import Parameter, signature
from textwrap import fill
from typing import Any, Protocol, cast, overload

import matplotlib as mpl
import numpy as np
from matplotlib.axes import Axes
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from matplotlib.font_manager import FontProperties
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.patheffects import withStroke
from matplotlib.rcsetup import cycler
from matplotlib.textpath import text_to_path
from matplotlib.ticker import FuncFormatter, LogLocator, MultipleLocator, NullLocator

from sim.core.numbers import DisplayUnit, format_configured_duration
from sim.experiment import Results
from sim.scenario.analysis import words
from sim.ui.report.given_axes import GivenAxes, given_axes
from sim.ui.report.literal_text import formulas_in, keep_dollar_signs

BLUE, VERMILLION, GREEN, PURPLE, ORANGE, SKY, BLACK = (
    "#0072B2", "#D55E00", "#009E73", "#CC79A7", "#E69F00", "#56B4E9", "#000000",
)  # fmt: skip
COLOURS = (BLUE, VERMILLION, GREEN, PURPLE, ORANGE, SKY, BLACK)
"""Colour-blind-safe palette from Okabe & Ito, Color Universal Design, 2008, without its yellow, which is too pale for
lines on white."""
DASHES = ("solid", (0, (6, 2)), (0, (3, 1.5)), (0, (7, 1.5, 1.5, 1.5)), (0, (1.5, 1.5)))
"""Line styles in order of use: where curves coincide, the lower one shows through the gaps of the upper one."""
GREY, PALE, FAULT = "#5F6368", "#ECEDEF", "#F6D9D5"
OUTCOME_COLOURS = {"in time": "#9BD3BE", "late": ORANGE, "failed": VERMILLION}
"""The colours of request outcomes; worse ones are darker, so they also work in greyscale."""
QUICK, SLOW = SKY, BLUE
"""The colours of p50 and p99."""
SMALL, FONT, HEADLINE = 9.5, 12.0, 16.0
"""Font sizes in points: for labels inside a drawing, for other text, and for headlines. They suit a projector."""
STYLE: dict[Any, Any] = {
    "text.parse_math": False,  # until the plot is complete; see `keep_dollar_signs`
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
"""The Matplotlib settings of dsim's plots, for `plt.rcParams.update`. They turn off math text between dollar signs."""
WIDTH_IN, PANEL_HEIGHT_IN = 9.0, 3.9
DPI, SCREEN_DPI = 144, 96
"""Resolution of saved files, and the nominal resolution that sets a figure's size on screen."""
CHAR_WIDTH_IN = FONT * 0.55 / 72
"""Average width of a character, in inches."""
TITLE_CHARS = 65
"""Characters per line of a title."""
LEGEND_LINES, LEGEND_LINE_IN = 2, 0.26
"""A figure grows by this many inches for each legend line beyond the first two."""
LEGEND_GAP_EM = 1.6
"""The space between the columns of a legend, in font sizes."""
QUANTILES = {"p50": 0.5, "p90": 0.1, "p99": 0.01, "p99.9": 0.001, "p99.99": 1e-4, "p99.999": 1e-5}
USUAL, FAR = 0.75, 4.0
"""An outlier's bar is truncated if it is more than `FAR` times as long as the `USUAL` quantile of all bar lengths."""
LONG_S, HOURS, MOST_TICKS = 7200.0, (0.5, 1.0, 2.0, 3.0, 6.0, 12.0, 24.0), 6
"""The run length from which the time axis is in hours, the allowed tick steps, and the maximum number of ticks."""
TICK_STEPS = ((1.0, 1.5, 2.0, 3.0, 4.0, 5.0, 7.0), (1.0, 2.0, 5.0), (1.0, 3.0), (1.0,))


class Picture(Figure):
    """A matplotlib Figure that uses no global state, and that a notebook displays without any setup."""

    def png(self) -> bytes:
        """Return the figure as PNG. It is rendered once, whereas `savefig` renders it twice."""
        self.set_dpi(DPI)
        buffer = io.BytesIO()
        FigureCanvasAgg(self).print_png(buffer)  # type: ignore[no-untyped-call]
        return buffer.getvalue()

    def _repr_png_(self) -> tuple[bytes, dict[str, int]]:
        width_in, height_in = self.get_size_inches()
        return self.png(), {"width": round(width_in * SCREEN_DPI), "height": round(height_in * SCREEN_DPI)}


class _Plot[**P, Drawn](Protocol):
    __name__: str

    @overload
    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> Drawn: ...
    @overload
    def __call__(self, *args: Any, ax: Any, **kwargs: Any) -> Any: ...


def styled[**P, R](draw: Callable[P, R]) -> _Plot[P, R]:
    """Decorate a plotting function so that it uses this style, regardless of the user's matplotlib settings.

    It gains the keyword `ax`: the axes to draw into, which it then returns instead of a new figure.
    """

    @wraps(draw)
    def in_style(*args: Any, ax: Any = None, **kwargs: Any) -> Any:
        given = given_axes.get() if ax is None else GivenAxes(ax)
        own_formulas = {owner: formulas_in(owner) for owner in {axes.figure for axes in (given.axes if given else ())}}
        token = given_axes.set(given)
        try:
            with mpl.rc_context():
                mpl.rcdefaults()
                mpl.rcParams.update(STYLE)
                figure = draw(*args, **kwargs)
        finally:
            given_axes.reset(token)
        for owner in [figure] if isinstance(figure, Figure) else own_formulas:
            keep_dollar_signs(owner, own_formulas.get(owner, ()))
        return figure if ax is None else ax

    own = signature(draw, annotation_format=Format.STRING)  # some types are imported only for type checkers
    keyword = Parameter("ax", Parameter.KEYWORD_ONLY, default=None)
    parameters = sorted([*own.parameters.values(), keyword], key=lambda parameter: parameter.kind)
    vars(in_style)["__signature__"] = own.replace(parameters=parameters)
    return cast("_Plot[P, R]", in_style)


def new_figure(**options: Any) -> Picture:
    """Return the figure of a plot, or its stand-in if the caller gave `ax`."""
    return cast(Picture, given_axes.get() or Picture(**options))


def make_panels(count: int, *, columns: int, **options: Any) -> tuple[Picture, list[Axes]]:
    """Return a figure and its `count` axes, in row-major order."""
    given = given_axes.get()
    columns = count if given and len(given.axes) == count else min(columns, count)
    figure, grid = make_axes_grid(-(-count // columns), columns, **options)
    axes = [axes for row in grid for axes in row]
    for spare in axes[count:]:
        spare.set_visible(False)
    return figure, axes[:count]


def make_axes_grid(
    rows: int, columns: int, *, height_in: float = PANEL_HEIGHT_IN, **options: Any
) -> tuple[Picture, list[list[Axes]]]:
    """Return a figure and its grid of axes, with each row `height_in` inches high."""
    figure = new_figure(figsize=(WIDTH_IN, 0.9 + height_in * rows), layout="constrained")
    grid = figure.subplots(rows, columns, squeeze=False, **options)
    return figure, [list(row) for row in grid]


def draw_heading(figure: Figure, title: str, looks: Mapping[str, Mapping[str, Any]]) -> None:
    """Draw the title and the legend of variants above the axes, where they cover no data."""
    draw_legend(figure, title, look_handles(looks) if len(looks) > 1 else [])


def line_handles(names: Collection[str]) -> list[Any]:
    return look_handles(line_styles(names))


def look_handles(looks: Mapping[str, Mapping[str, Any]]) -> list[Any]:
    return [Line2D([], [], label=name, **look) for name, look in looks.items()]


def draw_legend(figure: Figure | GivenAxes, title: str, handles: Sequence[Any]) -> None:
    if isinstance(figure, GivenAxes):
        figure.draw_legend(title, handles)
        return
    chars = max((len(str(handle.get_label())) for handle in handles), default=1)
    columns = max(1, min(len(handles), int(WIDTH_IN / CHAR_WIDTH_IN) // (6 + chars)))
    widths_em = [_text_width_em(str(handle.get_label())) for handle in handles]
    while columns > 1 and _legend_width_in(widths_em, columns) > figure.get_figwidth():
        columns -= 1
    lines = max(-(-len(handles) // columns) - LEGEND_LINES, 0)
    figure.set_figheight(figure.get_figheight() + lines * LEGEND_LINE_IN)
    bold = {"size": HEADLINE, "weight": "bold"}
    figure.legend(
        handles=list(handles), title=_wrap_title(title), title_fontproperties=bold, alignment="left",
        loc="outside upper left", ncols=columns, borderaxespad=0.4, borderpad=0.1, columnspacing=LEGEND_GAP_EM,
    )  # fmt: skip


def _text_width_em(text: str) -> float:
    font = FontProperties(size=FONT)
    return max(text_to_path.get_text_width_height_descent(line, font, False)[0] for line in text.split("\n")) / FONT


def _legend_width_in(widths_em: Sequence[float], columns: int) -> float:
    """Return the width of a legend whose labels have these widths. One gap is left over for the margins."""
    handle_em: float = mpl.rcParams["legend.handlelength"] + mpl.rcParams["legend.handletextpad"]
    width_em = sum(float(column.max()) + handle_em + LEGEND_GAP_EM for column in np.array_split(widths_em, columns))
    return width_em * FontProperties(size=mpl.rcParams["legend.fontsize"]).get_size_in_points() / 72


def longest_untruncated_length(lengths: Sequence[float]) -> float:
    """Return the largest length to draw in full, excluding outliers that would hide the differences of the others."""
    if not lengths:
        return math.inf
    ordered = sorted(lengths)
    usual = ordered[math.ceil(USUAL * len(ordered)) - 1]
    return max(length for length in ordered if length <= FAR * usual)


def _wrap_title(title: str) -> str:
    """Wrap a title, keeping each number on the same line as its unit."""
    bound = re.sub(r"(?<=\d) (?=%|[mµ]?s\b)", "\N{NO-BREAK SPACE}", title)
    return fill(bound, TITLE_CHARS).replace("\N{NO-BREAK SPACE}", " ")


def legend_patches(colours: Mapping[str, str]) -> list[Any]:
    """Return legend patches for a mapping from labels to colours."""
    return [Patch(color=colour, label=label) for label, colour in colours.items()]


def plot_title(results: Results, variant: str, text: str) -> str:
    """Return a plot title, prefixed by the variant if there are several."""
    return f"{variant}: {text}" if len(results.variants) > 1 else text[0].upper() + text[1:]


def annotate_point(axes: Axes, text: str, at: tuple[float, float], shift: tuple[float, float], **look: Any) -> None:
    """Annotate a data point with text that has a white halo; `shift` is in points."""
    halo = [withStroke(linewidth=3, foreground="white")]
    axes.annotate(text, at, xytext=shift, textcoords="offset points", path_effects=halo, **look)


def axis_label(title: str, unit: DisplayUnit) -> str:
    return ", ".join(filter(None, [title, unit.symbol.replace("/s", "per second")]))


def wrap_name(name: str, chars: int) -> str:
    """Wrap a name to lines of about `chars` characters, breaking after underscores if possible."""
    return fill(name.replace("_", "_ "), chars + name.count("_")).replace("_ ", "_")


def footnote(figure: Figure | GivenAxes, *sentences: str) -> None:
    if isinstance(figure, GivenAxes):
        return
    text = "\n".join(fill(sentence, int(0.97 * WIDTH_IN / CHAR_WIDTH_IN)) for sentence in sentences)
    figure.supxlabel(text, x=0.008, ha="left", fontsize=FONT, color=GREY)


def line_styles(names: Collection[str], variants: Sequence[str] = ()) -> dict[str, dict[str, Any]]:
    """Return the colour and dash pattern of each line, in order.

    If the lines are some of a scenario's `variants`, each has the look of its position there, and so the same in every
    plot. If the caller's axes have such a colour already, the lines take the unused ones instead.
    """
    given = given_axes.get()
    taken = given.earlier_colours if given else set()
    if set(names) <= set(variants):
        looks = {name: line_look(variants.index(name)) for name in names}
        if taken.isdisjoint(look["color"] for look in looks.values()):
            return looks
    numbers = (number for number in itertools.count() if number >= len(COLOURS) or COLOURS[number] not in taken)
    return {name: line_look(number) for name, number in zip(names, numbers, strict=False)}


def line_look(number: int) -> dict[str, Any]:
    return {"color": COLOURS[number % len(COLOURS)], "linestyle": DASHES[number % len(DASHES)], "linewidth": 2.2}


def label_ends(
    axes: Axes, heights: Mapping[str, float], labels: Mapping[str, str], looks: Mapping[str, Mapping[str, Any]]
) -> None:
    """Draw labels right of the axes at these heights of a logarithmic axis, moved apart if they would overlap."""
    low, high = np.log(axes.get_ylim())
    line = 1.2 * FONT / 72 / (PANEL_HEIGHT_IN - 0.9)
    taken = -np.inf
    for variant in sorted(heights, key=heights.__getitem__):
        taken = max((math.log(heights[variant]) - low) / (high - low), taken + line)
        axes.annotate(
            labels[variant], (1.0, taken), xycoords="axes fraction", xytext=(4, 0), textcoords="offset points",
            va="center", color=looks[variant]["color"], annotation_clip=False,
        )  # fmt: skip


def set_log_time_axis(axes: Axes, low_s: float, high_s: float, ticks: int) -> None:
    """Make the x axis a logarithmic time axis with about `ticks` readable ticks."""
    decades = math.log10(high_s / low_s)
    steps = next((steps for steps in TICK_STEPS if len(steps) * decades <= ticks), TICK_STEPS[-1])
    axes.set_xscale("log")
    axes.set_xlim(low_s, high_s)
    axes.xaxis.set_major_locator(LogLocator(100 if decades > ticks else 10, subs=steps))
    axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _: format_configured_duration(value)))
    axes.xaxis.set_minor_locator(NullLocator())


def set_time_axis(axes: Axes, until_s: float) -> None:
    """Label the x axis as simulated time, in hours for long runs."""
    if until_s < LONG_S:
        axes.set_xlabel("simulated time in seconds")
        return
    step = next((step for step in HOURS if until_s <= MOST_TICKS * step * 3600.0), 24.0 * round(until_s / 5e5 + 0.5))
    axes.xaxis.set_major_locator(MultipleLocator(3600.0 * step))
    axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _: f"{value / 3600.0:g}"))
    axes.set_xlabel("simulated time in hours")


def set_quantile_axis(axes: Axes, low: float) -> None:
    """Make the y axis a logarithmic axis of tail probabilities, on which p99 is at 1 %."""
    marks = {name: share for name, share in QUANTILES.items() if share > low}
    axes.set_yscale("log")
    axes.set_ylim(low, 1.15)
    axes.yaxis.set_minor_locator(NullLocator())
    labels = [f"{name}  {words.format_percentage(share):\N{FIGURE SPACE}>5}" for name, share in marks.items()]
    axes.set_yticks([1.0, *marks.values()], ["100 %", *labels])
