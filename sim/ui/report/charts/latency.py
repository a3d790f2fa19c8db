"""The latency plot (CCDF): the share of requests slower than each latency, for each variant.

Failed requests count as infinitely slow, so a curve ends in a plateau at the failure rate. Both axes are logarithmic,
so every quantile gets equal room: p50 is at 50 %, p99 at 1 %.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from matplotlib.axes import Axes

from sim.core.compiled.histogram import bin_edges
from sim.core.numbers import format_quantity
from sim.engine.observed.run import Scope
from sim.experiment import Results
from sim.ui.report import style
from sim.ui.report.drawing.groups import chosen_sources, plot_groups
from sim.ui.report.given_axes import given_axes

TAIL_OBSERVATIONS_MIN = 10
"""A curve ends where fewer than this many requests of all replications are slower."""
INSTANT_S = 1e-6, 1e-3
"""The range of the latency axis if all responses are instantaneous."""
FAST_SHARE = 0.1
"""Fraction of the fastest requests that the latency plot leaves out, to the left of its axis range."""

ENDLESS_S = 1e9
"""A latency beyond any axis range, even one that the user widens."""


@dataclass(frozen=True, slots=True)
class LatencyCcdf:
    """A latency CCDF over all replications: the `share` of offered requests slower than each `latency_s`.

    Both arrays have shape (points,). The shares tend to `failed`.
    """

    latency_s: np.ndarray
    share: np.ndarray
    failed: float
    offered: int

    @property
    def smallest_reliable_share(self) -> float:
        """Return the smallest share that is estimated well enough to plot."""
        return max(self.failed, TAIL_OBSERVATIONS_MIN / self.offered)


def pooled_latency_ccdf(scopes: Sequence[Scope]) -> LatencyCcdf:
    """Return the latency CCDF of one traffic class, pooled over the given replications."""
    histogram = np.sum([scope.latency.histogram for scope in scopes], axis=0)
    offered = sum(scope.intended_request_count for scope in scopes)
    occupied = np.flatnonzero(histogram)
    at = np.union1d(occupied, occupied + 1)  # both edges of each bin, so that the curve is flat where there is none
    slower = offered - np.append(0, np.cumsum(histogram))[at]
    kept = np.append(True, slower >= TAIL_OBSERVATIONS_MIN)[: len(at)]  # the first that is rarer ends the curve
    failed = sum(scope.unsuccessful_count for scope in scopes) / max(offered, 1)
    return LatencyCcdf(bin_edges()[at][kept], slower[kept] / max(offered, 1), failed, offered)


@style.styled
def latency_ccdf(results: Results, source: str | None = None) -> style.Picture:
    """Plot the latency CCDF: one panel per traffic class (or only `source`), one curve per variant, two if bimodal."""
    names = chosen_sources(results, source)
    curves = {name: _ccdf_curves(results, name) for name in names}
    if (given := given_axes.get()) and len(given.axes) == 1 < len(names):  # all classes share the caller's axes
        curves = {"": {f"{name}, {label}": curve for name in names for label, curve in curves[name].items()}}
        names = [""]
    figure, axes = style.make_panels(len(names), columns=2, sharey=True)
    looks = style.line_styles(
        list(dict.fromkeys(label for by_label in curves.values() for label in by_label)), results._variant_order
    )
    ends = [curve.smallest_reliable_share for by_label in curves.values() for curve in by_label.values()]
    style.set_quantile_axis(axes[0], 0.7 * min(ends, default=0.01))
    for panel, name in zip(axes, names, strict=True):
        draw_ccdf_panel(panel, curves[name], looks, ticks=8 if len(names) == 1 and not given else 4)
        if len(names) > 1:
            panel.set_title(name)
    axes[0].set_ylabel("slower than this, or failed")
    if given:
        given.keep_earlier_curves_in_view()
    style.draw_heading(figure, results.title, looks)
    return figure


def _ccdf_curves(results: Results, source: str) -> dict[str, LatencyCcdf]:
    """Return the curves by label, omitting groups without a successful request."""
    groups = plot_groups(results, source)
    curves = {group.label: pooled_latency_ccdf([run.scope("source", source) for run in group.runs]) for group in groups}
    return {label: curve for label, curve in curves.items() if len(curve.share)}


def draw_ccdf_panel(axes: Axes, curves: Mapping[str, LatencyCcdf], looks: Mapping[str, Any], ticks: int) -> None:
    """Draw the curves on a logarithmic latency axis with about `ticks` ticks, and label their failure rates."""
    if not curves:
        axes.text(0.5, 0.5, "no request succeeded", transform=axes.transAxes, ha="center", color=style.GREY)
        return
    style.set_log_time_axis(axes, *_latency_axis_limits(list(curves.values())), ticks)
    axes.set_xlabel("latency")
    for label, curve in curves.items():
        _draw_curve(axes, label, curve, looks[label])
    failed = {label: curve.failed for label, curve in curves.items() if curve.failed == curve.smallest_reliable_share}
    labels = {label: f"{format_quantity(share, 'share')} failed" for label, share in failed.items()}
    style.label_ends(axes, failed, labels, looks)


def _draw_curve(axes: Axes, label: str, curve: LatencyCcdf, look: Mapping[str, Any]) -> None:
    axes.plot(curve.latency_s, curve.share, label=label, **look)
    if curve.failed == curve.smallest_reliable_share:
        plateau = [curve.latency_s[-1], ENDLESS_S], [curve.failed] * 2
        axes.plot(*plateau, color=look["color"], linestyle=(0, (1, 1.5)), linewidth=1.2)


def _latency_axis_limits(curves: Sequence[LatencyCcdf]) -> tuple[float, float]:
    """Return the range of the latency axis in seconds. Instant responses, such as client cache hits, lie left of it."""
    shown_s = np.concatenate([curve.latency_s[np.searchsorted(-curve.share, FAST_SHARE - 1) - 1 :] for curve in curves])
    shown_s = shown_s[shown_s > bin_edges()[1]]
    if not len(shown_s):
        return INSTANT_S
    return float(shown_s.min()) * 0.9, float(shown_s.max()) * 1.25
