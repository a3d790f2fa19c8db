"""Draw one request and its jobs, with a panel for each variant on one time axis."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from matplotlib.axes import Axes

from sim.core.numbers import choose_display_unit, format_quantity
from sim.engine.observed.path_totals import CriticalPath, Segment
from sim.experiment.selection.breakdown.waterfall import RequestId, RequestInVariant
from sim.kernel.state.codes import NONE
from sim.ui.report import style

MOST_ATTEMPTS, MOST_PATHS = 24, 9
ROW_IN, AXIS_IN, PANEL_WIDTH_IN = 0.27, 1.6, 6.5
ATTEMPT_COLOUR, REST = "#C9CCD1", "everything else"
INDENT, DEEPEST = "· ", 6


class Bar(NamedTuple):
    """One line of a panel. A request or a job has the segments of its critical path, and an attempt has none."""

    name: str
    from_s: float
    to_s: float
    ending: str
    segments: Sequence[Segment] = ()
    queued_s: float = 0.0


@style.styled
def plot_waterfall(request: RequestId, variants: Mapping[str, RequestInVariant]) -> style.Picture:
    """Implement `Selection.waterfall`."""
    attempts = {variant: list(_attempts(one)) if one.paths else [] for variant, one in variants.items()}
    panels = {
        variant: [*map(_path_bar, one.paths[:MOST_PATHS]), *attempts[variant][:MOST_ATTEMPTS]]
        for variant, one in variants.items()
    }
    paths = [path for one in variants.values() for path in one.paths]
    colours, lines = _activity_colours(paths), max(map(len, panels.values()))
    longest_s = max(bar.to_s - bars[0].from_s for bars in panels.values() for bar in bars) or 1e-3
    columns = min(len(panels), 2)
    figure, all_axes = style.make_panels(len(panels), columns=columns, height_in=AXIS_IN + lines * ROW_IN)
    if isinstance(figure, style.Picture):
        figure.set_figwidth(max(columns * PANEL_WIDTH_IN, style.WIDTH_IN))
    for axes, (variant, bars) in zip(all_axes, panels.items(), strict=True):
        _draw_panel(axes, bars, colours, longest_s)
        axes.set(title=variant if bars else f"{variant}: no such request", ylim=(lines - 0.4, -0.6))
    sent = f"sent at {paths[0].started_s:.3f} s in run {request.replication + 1}"
    style.draw_legend(figure, f"Request {request.number:,} of {request.source}, {sent}", style.legend_patches(colours))
    omitted = [
        f"In {variant}, {len(own) - MOST_ATTEMPTS:,} more attempts are left out."
        for variant, own in attempts.items()
        if len(own) > MOST_ATTEMPTS
    ]
    aid = "Coloured bars are critical paths. Grey bars are attempts, and a line before one is its wait in a queue."
    style.footnote(figure, aid, *omitted)
    return figure


def _path_bar(path: CriticalPath) -> Bar:
    handlers = ", ".join(map(str, path.key.flow.handlers)) if path.key.flow else "without a consumer"
    name = "request" if path.key.kind == "request" else f"job {handlers}"
    return Bar(name, path.started_s, path.ended_s, path.ending, path.segments)


def _attempts(variant: RequestInVariant) -> Iterator[Bar]:
    """Yield the attempts of a request, each one before those that it has caused."""
    children = defaultdict[int, list[int]](list)
    for row, span in enumerate(variant.attempts):
        children[span.parent].append(row)
    pending = [(row, 0) for row in reversed(children[NONE])]
    while pending:
        row, depth = pending.pop()
        pending += [(child, depth + 1) for child in reversed(children[row])]
        span = variant.attempts[row]
        server = f" ({span.instance})" if span.instance else ""
        name = f"{INDENT * min(depth, DEEPEST)}{span.endpoint}{server}"
        yield Bar(name, span.sent_s, span.back_s, span.outcome or "unfinished", queued_s=variant.queued_s[row])


def _activity_colours(paths: Sequence[CriticalPath]) -> dict[str, str]:
    """Give a colour to the activities that take the largest shares of the paths."""
    shares: dict[str, float] = defaultdict(float)
    for path in paths:
        for segment in path.segments:
            shares[segment.wait.activity] += (segment.to_s - segment.from_s) / (path.ended_s - path.started_s)
    colours = dict(zip(sorted(shares, key=lambda activity: -shares[activity]), style.COLOURS, strict=False))
    return colours | ({REST: style.GREY} if len(shares) > len(colours) else {})


def _draw_panel(axes: Axes, bars: Sequence[Bar], colours: Mapping[str, str], longest_s: float) -> None:
    unit, unit_s = choose_display_unit("time", longest_s)

    def extent(from_s: float, to_s: float) -> tuple[float, float]:
        return (from_s - bars[0].from_s) / unit_s, (to_s - from_s) / unit_s

    for line, bar in enumerate(bars):
        left, width = extent(bar.from_s, bar.to_s)
        axes.broken_barh([(left, width)], (line - 0.25, 0.5), color=ATTEMPT_COLOUR, linewidth=0.8)
        if bar.queued_s:
            axes.hlines(line, left - bar.queued_s / unit_s, left, color=style.GREY, linewidth=1.0)
        if bar.segments:
            fills = [colours.get(one.wait.activity, style.GREY) for one in bar.segments]
            extents = [extent(one.from_s, one.to_s) for one in bar.segments]
            axes.broken_barh(extents, (line - 0.4, 0.8), facecolors=fills, linewidth=0.0)
        text = format_quantity(round(bar.to_s - bar.from_s, 9), "time", 3) + (
            "" if bar.ending == "ok" else f", {bar.ending}"
        )
        colour = style.BLACK if bar.ending == "ok" else style.VERMILLION
        axes.text(left + width, line, f" {text}", va="center", size=style.SMALL, color=colour)
    name_width_pt = 0.56 * style.SMALL * max((len(bar.name) for bar in bars), default=0)
    axes.set_yticks(range(len(bars)), [bar.name for bar in bars], size=style.SMALL, ha="left")
    axes.tick_params(axis="y", length=0.0, pad=name_width_pt + 4.0)
    axes.set(xlim=(0.0, 1.35 * longest_s / unit_s), xlabel=f"time since the request was sent ({unit})")
    axes.grid(axis="y", visible=False)
