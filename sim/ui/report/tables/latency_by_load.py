"""Reports latency as a function of load, for scenarios whose variants differ only in their load."""

import math
from collections.abc import Sequence

from matplotlib.axes import Axes

from sim.core.numbers import format_estimate
from sim.core.statistics import Estimate
from sim.experiment import Results
from sim.scenario.analysis import words
from sim.ui.report import style

MIN_POINTS = 3
"""Minimum number of variants for a curve."""


def differ_only_in_load(results: Results) -> bool:
    """Return whether there are at least three variants that differ only in their arrivals."""
    digests = [results.origin.models.get(variant, {}).get("digests") for variant in results.variants]
    if len(digests) < MIN_POINTS or not all(digests):
        return False
    return len({(one["system"], *one["faults"]) for one in digests}) == 1


def plot_latency_by_load(results: Results, sources: Sequence[str]) -> style.Picture:
    """Plot p50 and p99 with their intervals against the load, one panel per traffic class."""
    figure, panels = style.make_panels(len(sources), columns=2)
    headlines = []
    for axes, source in zip(panels, sources, strict=True):
        found = [results._estimates(variant, source) for variant in results.variants_with(source)]
        found.sort(key=lambda estimates: estimates["offered_per_s"].value)
        loads = [estimates["offered_per_s"].value for estimates in found]
        p50, p99 = ([estimates[f"latency_{name}_s"] for estimates in found] for name in ("p50", "p99"))
        draw_load_curve(axes, loads, p99, "p99", style.SLOW, above=True)
        draw_load_curve(axes, loads, p50, "p50", style.QUICK, above=False)
        axes.set_title(source if len(sources) > 1 else "")
        axes.set_xlabel("requests a second")
        axes.set_xticks(loads, [words.format_number(round_load(load)) for load in loads])
        axes.set_yticks([])
        axes.margins(0.08, 0.12)
        ends = [
            f"{format_estimate(p99[at], 'time', spread=False)} at {words.format_rate(round_load(loads[at]))}"
            for at in (0, -1)
        ]
        headlines.append(f"p99: {ends[0]}, {ends[1]}")
    style.draw_legend(figure, headlines[0], [])
    style.footnote(figure, results.title)
    return figure


def draw_load_curve(
    axes: Axes, loads: Sequence[float], estimates: Sequence[Estimate], name: str, colour: str, *, above: bool
) -> None:
    """Draw a curve with each point's value above or below it. Infinite or unknown latencies leave a gap."""
    known = [one if math.isfinite(one.value) else Estimate(math.nan) for one in estimates]
    axes.vlines(loads, [one.low for one in known], [one.high for one in known], color=colour, linewidth=6, alpha=0.4)
    axes.plot(loads, [one.value for one in known], "o-", color=colour, linewidth=2.5)
    for load, one in zip(loads, known, strict=True):
        if math.isfinite(one.value):
            shift, sides = ((-6, 4), ("right", "bottom")) if above else ((0, -8), ("center", "top"))
            side = "left" if load == loads[0] else sides[0]  # not across the axis
            style.annotate_point(
                axes, format_estimate(one, "time", spread=False), (load, one.value), shift, ha=side, va=sides[1]
            )
    points = [(load, one.value) for load, one in zip(loads, known, strict=True) if math.isfinite(one.value)]
    for last in points[-1:]:
        style.annotate_point(axes, name, last, (10, 0), va="center", color=colour, weight="bold")


def round_load(load: float) -> float:
    """Return the roundest number within 1 %: 500 for 499.3."""
    return next(near for digits in (1, 2, 3) if abs((near := float(f"{load:.{digits}g}")) - load) <= 0.01 * load)
