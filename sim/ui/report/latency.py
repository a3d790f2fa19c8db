"""The picture of latency: which share of the requests was slower than x, variant by variant.

Failures rank as infinitely slow, so that a curve ends in a plateau at the share that failed. On two logarithmic axes
every quantile has the same room: p50 stands at 50 %, p99 at 1 %.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from matplotlib.axes import Axes

from sim.core.compiled.histogram import bin_edges
from sim.core.numbers import write
from sim.engine.observed.run import Scope
from sim.experiment import Results
from sim.ui.report import style
from sim.ui.report.groups import chosen_sources, groups_of

TAIL_OBSERVATIONS_MIN = 10
"""A curve ends where fewer requests of all replications together are slower."""
INSTANT_S = 1e-6, 1e-3
"""The axis where no answer takes any time."""
FAST_SHARE = 0.1
"""Of a curve's requests, that are faster than where the axis of latencies begins."""

ENDLESS_S = 1e9
"""Beyond every axis of latencies, also one that a reader widens."""


@dataclass(frozen=True, slots=True)
class Exceedance:
    """Shape (points,): the share of the offered requests that took longer than each latency, over all replications
    together. The shares tend to `failed`."""

    latency_s: np.ndarray
    share: np.ndarray
    failed: float
    offered: int

    @property
    def end(self) -> float:
        """The least share that is known well enough to be shown."""
        return max(self.failed, TAIL_OBSERVATIONS_MIN / self.offered)


def exceedance(scopes: Sequence[Scope]) -> Exceedance:
    """Of one source in some replications of one variant."""
    histogram = np.sum([scope.latency.histogram for scope in scopes], axis=0)
    offered = sum(scope.wanted for scope in scopes)
    occupied = np.flatnonzero(histogram)
    at = np.concatenate([occupied[:1], occupied + 1])  # edges: each share is of what lies beyond
    slower = offered - np.append(0, np.cumsum(histogram))[at]
    kept = np.append(True, slower >= TAIL_OBSERVATIONS_MIN)[: len(at)]  # the first that is rarer ends the curve
    failed = sum(scope.not_ok for scope in scopes) / max(offered, 1)
    return Exceedance(bin_edges()[at][kept], slower[kept] / max(offered, 1), failed, offered)


@style.styled
def latency_ccdf(results: Results, source: str | None = None) -> style.Picture:
    """A panel a source (or one, for the source named), a curve a variant; two where its replications had two fates."""
    names = chosen_sources(results, source)
    figure, axes = style.panels(len(names), columns=2, sharey=True)
    curves = {name: _curves(results, name) for name in names}
    looks = style.line_styles(list(dict.fromkeys(label for of in curves.values() for label in of)))
    ends = [curve.end for of in curves.values() for curve in of.values()]
    style.quantile_axis(axes[0], 0.7 * min(ends, default=0.01))
    for panel, name in zip(axes, names, strict=True):
        _draw(panel, curves[name], looks, ticks=8 if len(names) == 1 else 4)
        if len(names) > 1:
            panel.set_title(name)
    axes[0].set_ylabel("slower than this, or failed")
    style.heading(figure, results.title, looks)
    return figure


def _curves(results: Results, source: str) -> dict[str, Exceedance]:
    """By name; where nothing was answered there is none."""
    groups = groups_of(results, source)
    curves = {of.label: exceedance([run.scope("source", source) for run in of.runs]) for of in groups}
    return {label: curve for label, curve in curves.items() if len(curve.share)}


def _draw(axes: Axes, curves: Mapping[str, Exceedance], looks: Mapping[str, Any], ticks: int) -> None:
    if not curves:
        axes.text(0.5, 0.5, "no request succeeded", transform=axes.transAxes, ha="center", color=style.GREY)
        return
    style.logarithmic_times(axes, *_limits(list(curves.values())), ticks)
    axes.set_xlabel("latency")
    for label, curve in curves.items():
        _draw_curve(axes, label, curve, looks[label])
    failed = {label: curve.failed for label, curve in curves.items() if curve.failed == curve.end}
    labels = {label: f"{write(share, 'share')} failed" for label, share in failed.items()}
    style.label_ends(axes, failed, labels, looks)


def _draw_curve(axes: Axes, label: str, curve: Exceedance, look: Mapping[str, Any]) -> None:
    axes.plot(curve.latency_s, curve.share, label=label, **look)
    if curve.failed == curve.end:
        plateau = [curve.latency_s[-1], ENDLESS_S], [curve.failed] * 2
        axes.plot(*plateau, color=look["color"], linestyle=(0, (1, 1.5)), linewidth=1.2)


def _limits(curves: Sequence[Exceedance]) -> tuple[float, float]:
    """The axis of latencies, in seconds: from where something happens to beyond the slowest. Answers that take no time,
    as those of a client's own cache, lie to the left of it."""
    shown_s = np.concatenate([of.latency_s[np.searchsorted(-of.share, FAST_SHARE - 1) - 1 :] for of in curves])
    shown_s = shown_s[shown_s > bin_edges()[1]]
    if not len(shown_s):
        return INSTANT_S
    return float(shown_s.min()) * 0.9, float(shown_s.max()) * 1.25
