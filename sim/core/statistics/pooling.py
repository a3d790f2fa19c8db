"""Pool the ratios of replications that differ in size, such as their shares of failed requests.

The long-run share is the total of all runs divided by their total size. The plain mean of the runs' own shares is not:
closed-loop users send many more requests while they fail fast, and those runs would count too little, however many
runs there were. The error of the pooled ratio is that of the jackknife which leaves out one run at a time.
"""

import math
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from sim.core.statistics.estimate import Estimate, withheld_estimate
from sim.core.statistics.means import CONFIDENCE, mean_estimate

SAME_WEIGHT = 1e-9
"""The relative difference of two weights that is only rounding."""


def pooled_value(values: Sequence[float], weights: Sequence[float]) -> float:
    """Return the weighted mean; nan without any weight. The value of a run without weight is ignored."""
    pairs = [(value, weight) for value, weight in zip(values, weights, strict=True) if weight > 0.0]
    if not pairs:
        return math.nan
    known, sizes = np.array(pairs, float).T
    return float(known.mean() if _are_equal(sizes) else known @ sizes / sizes.sum())


def pseudo_values(values: Sequence[float], weights: Sequence[float]) -> list[float]:
    """Return one figure per run, whose mean is the pooled value and whose standard error is the jackknife's.

    So the methods for plain means apply to them, also in pairs. With equal weights they are the values themselves.
    A run without weight gets nan.
    """
    is_known = np.array(weights, float) > 0.0
    figures = np.where(is_known, values, math.nan)
    known, sizes = figures[is_known], np.array(weights, float)[is_known]
    if len(known) > 1 and not _are_equal(sizes) and np.isfinite(known).all():
        pooled = pooled_value(values, weights)
        shifts = (known - pooled) * sizes / (sizes.sum() - sizes)  # by which leaving a run out lowers the value
        figures[is_known] = pooled + (len(known) - 1) * (shifts - shifts.mean())
    return list(map(float, figures))


def pooled_estimate(values: Sequence[float], weights: Sequence[float], confidence: float = CONFIDENCE) -> Estimate:
    """Estimate the weighted mean of one value per run, with Student's t interval for the jackknife's error."""
    figures = [figure for figure, weight in zip(pseudo_values(values, weights), weights, strict=True) if weight > 0.0]
    if not figures:
        return withheld_estimate("nothing was measured")
    estimate = replace(mean_estimate(figures, confidence), value=pooled_value(values, weights))
    if len(figures) < len(values):
        estimate = replace(estimate, reason=f"measured in only {len(figures)} of {len(values)} runs")
    if estimate.has_interval:  # the mean of the figures differs from the value in its last bits
        return replace(estimate, low=min(estimate.low, estimate.value), high=max(estimate.high, estimate.value))
    return estimate


def _are_equal(weights: np.ndarray) -> bool:
    return bool(weights.max() - weights.min() <= SAME_WEIGHT * weights.max())
