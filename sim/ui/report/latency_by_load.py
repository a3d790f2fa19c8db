"""Latency against load, for scenarios whose variants differ in nothing else."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from typing import Any

from matplotlib.axes import Axes

from sim.core.numbers import measured
from sim.core.statistics import Estimate
from sim.experiment import Results
from sim.scenario.analysis import words
from sim.ui.report import style

FEWEST = 3
"""Points that make a curve."""


def load_alone(results: Results) -> bool:
    """Do three variants or more differ in nothing but how many requests come?"""
    models = [results.origin.models.get(variant) for variant in results.variants]
    if len(models) < FEWEST or None in models:
        return False
    rest = [_without_load(model) for model in models if model is not None]
    return all(other == rest[0] for other in rest)


def _without_load(model: Mapping[str, Any]) -> dict[str, Any]:
    sources = [{key: value for key, value in source.items() if key != "arrivals"} for source in model["sources"]]
    return {**model, "sources": sources, "variant": None}


def against_load(results: Results, sources: Sequence[str]) -> style.Picture:
    """A panel a source: the median and the 99th percentile, with their intervals."""
    figure, panels = style.panels(len(sources), columns=2)
    said = []
    for axes, source in zip(panels, sources, strict=True):
        found = [results.estimates(variant, source) for variant in results.variants_with(source)]
        found.sort(key=lambda of: of["offered_per_s"].value)
        loads = [of["offered_per_s"].value for of in found]
        p50, p99 = ([of[f"latency_{name}_s"] for of in found] for name in ("p50", "p99"))
        _draw_curve(axes, loads, p99, "p99", style.SLOW, above=True)
        _draw_curve(axes, loads, p50, "p50", style.QUICK, above=False)
        axes.set_title(source if len(sources) > 1 else "")
        axes.set_xlabel("requests a second")
        axes.set_xticks(loads, [words.number(_nearby(load)) for load in loads])
        axes.set_yticks([])
        axes.margins(0.08, 0.12)
        ends = [f"{measured(p99[at], 'time', spread=False)} at {words.rate(_nearby(loads[at]))}" for at in (0, -1)]
        said.append(f"p99: {ends[0]}, {ends[1]}")
    style.legend(figure, said[0], [])
    style.footnote(figure, results.title)
    return figure


def _draw_curve(
    axes: Axes, loads: Sequence[float], of: Sequence[Estimate], name: str, colour: str, *, above: bool
) -> None:
    """Each point with its value, above it or below. Times that are infinite or unknown leave a gap."""
    known = [one if math.isfinite(one.value) else Estimate(math.nan) for one in of]
    axes.vlines(loads, [one.low for one in known], [one.high for one in known], color=colour, linewidth=6, alpha=0.4)
    axes.plot(loads, [one.value for one in known], "o-", color=colour, linewidth=2.5)
    for load, one in zip(loads, known, strict=True):
        if math.isfinite(one.value):
            shift, sides = ((-6, 4), ("right", "bottom")) if above else ((0, -8), ("center", "top"))
            side = "left" if load == loads[0] else sides[0]  # not across the axis
            style.note(axes, measured(one, "time", spread=False), (load, one.value), shift, ha=side, va=sides[1])
    style.note(axes, name, (loads[-1], known[-1].value), (10, 0), va="center", color=colour, weight="bold")


def _nearby(load: float) -> float:
    """The shortest number within 1 %: 500 for 499.3."""
    return next(near for digits in (1, 2, 3) if abs((near := float(f"{load:.{digits}g}")) - load) <= 0.01 * load)
