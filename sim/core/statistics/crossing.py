"""Estimate the load at which an objective is first violated, from runs at a few loads.

The quantity compared is the *excess*: the observed share of slow requests divided by the allowed share. Its logarithm
is interpolated linearly between neighbouring loads. This is exact for M/M/1, where P(T > t) = exp(-(μ - λ) t).

Each replication uses the same random numbers at every load, so its noise shifts the whole curve. The interval is the
delete-one jackknife of the whole estimate (Efron & Tibshirani, An Introduction to the Bootstrap, section 11), which
needs no model of the correlation between loads.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from sim.core.statistics.estimate import Estimate
from sim.core.statistics.means import CONFIDENCE, ONE_REPLICATION, student_factor
from sim.core.statistics.quantiles import jackknife_error

LEAST_EXCESS = 1e-3
"""Lower bound on the ratio of observed to allowed slow requests (the excess), which keeps its logarithm finite."""
STEEP = 1.0
"""Threshold for a steep rise, between two neighbouring loads, of log(observed / allowed slow requests). Above it, the
objective may be crossed in a jump anywhere between those loads."""


@dataclass(frozen=True, slots=True)
class ObjectiveExcess:
    """Measurements of one objective at several loads; the objective is met where Σ `amount` / Σ `allowed` < 1.

    Both have the shape (loads, replications).
    """

    amount: np.ndarray
    allowed: np.ndarray

    def log_excess(self, left_out: int | None = None) -> np.ndarray:
        """Return the logarithm of observed over allowed violations at each load, shape (loads,), optionally leaving out
        one replication."""
        amount, allowed = self.amount.sum(axis=1), self.allowed.sum(axis=1)
        if left_out is not None:
            amount, allowed = amount - self.amount[:, left_out], allowed - self.allowed[:, left_out]
        return np.asarray(np.log(np.maximum(amount / np.maximum(allowed, 1.0), LEAST_EXCESS)))


def interpolate_crossing_load(loads: np.ndarray, heights: np.ndarray, level: float = 0.0) -> float:
    """Return the lowest load at which `heights` reaches `level`, interpolating or extrapolating linearly.

    `loads` are ascending, both of shape (loads,), at least two. Infinite where the line does not rise.
    """
    reached = np.flatnonzero(heights >= level)
    right = int(np.clip(reached[0] if reached.size else len(loads) - 1, 1, len(loads) - 1))
    rise = heights[right] - heights[right - 1]
    if rise <= 0.0:
        return float(loads[0]) if reached.size else math.inf
    share = (level - heights[right - 1]) / rise
    return float(max(loads[right - 1] + share * (loads[right] - loads[right - 1]), 0.0))


def max_load_meeting_objectives(
    loads: np.ndarray, excesses: Sequence[ObjectiveExcess], confidence: float = CONFIDENCE
) -> Estimate:
    """Estimate the highest load at which all service level objectives are met, with a confidence interval."""
    value = _lowest_crossing(loads, excesses)
    replications = excesses[0].allowed.shape[1]
    if replications == 1:
        return Estimate(value, reason=ONE_REPLICATION)
    deleted = np.array([_lowest_crossing(loads, excesses, left_out) for left_out in range(replications)])
    reach = student_factor(replications - 1, confidence) * jackknife_error(np.minimum(deleted, 2.0 * loads[-1]))
    low, high = max(value - reach, 0.0), value + reach
    heights = np.max([excess.log_excess() for excess in excesses], axis=0)
    right = int(np.clip(np.searchsorted(loads, value), 1, len(loads) - 1))
    if heights[right] - heights[right - 1] > STEEP:
        low, high = min(low, float(loads[right - 1])), max(high, float(loads[right]))
    return Estimate(value, low, high)


def _lowest_crossing(loads: np.ndarray, excesses: Sequence[ObjectiveExcess], left_out: int | None = None) -> float:
    return min(interpolate_crossing_load(loads, excess.log_excess(left_out)) for excess in excesses)
