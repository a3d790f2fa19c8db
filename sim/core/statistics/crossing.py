"""The load at which something grows beyond what is allowed, from runs at a few loads.

What is compared is an excess: the share of requests that may be slow over the share that is. Between two neighbouring
loads its logarithm is taken as linear in the load. At M/M/1 that is exact: P(T > t) = exp(-(μ - λ) t).

Every replication runs at every load on the same random numbers, so its luck moves the whole curve. The interval is the
delete-one jackknife of the whole estimate (Efron & Tibshirani, An Introduction to the Bootstrap, section 11), which
needs no model of how the loads depend on each other.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from sim.core.statistics.estimate import Estimate
from sim.core.statistics.means import CONFIDENCE, ONE_REPLICATION, student_factor
from sim.core.statistics.quantiles import jackknife_error

LEAST_EXCESS = 1e-3
"""Smaller ones count as this: the logarithm of none at all would be infinite."""
STEEP = 1.0
"""Between neighbouring loads; where the logarithm of the excess rises by more, it may jump anywhere between them."""


@dataclass(frozen=True, slots=True)
class Excess:
    """One condition at several loads; the condition holds where Σ `amount` / Σ `of` is below 1.

    Both have the shape (loads, replications).
    """

    amount: np.ndarray
    of: np.ndarray

    def heights(self, left_out: int | None = None) -> np.ndarray:
        """The logarithm of the excess at each load, shape (loads,), perhaps without one of the replications."""
        amount, of = self.amount.sum(axis=1), self.of.sum(axis=1)
        if left_out is not None:
            amount, of = amount - self.amount[:, left_out], of - self.of[:, left_out]
        return np.asarray(np.log(np.maximum(amount / np.maximum(of, 1.0), LEAST_EXCESS)))


def crossing(loads: np.ndarray, heights: np.ndarray, level: float = 0.0) -> float:
    """The lowest load at which the heights reach the level; beyond the loads, the line goes on.

    `loads` are ascending, both of shape (loads,), at least two. Infinite where the line does not rise.
    """
    reached = np.flatnonzero(heights >= level)
    right = int(np.clip(reached[0] if reached.size else len(loads) - 1, 1, len(loads) - 1))
    rise = heights[right] - heights[right - 1]
    if rise <= 0.0:
        return float(loads[0]) if reached.size else math.inf
    share = (level - heights[right - 1]) / rise
    return float(max(loads[right - 1] + share * (loads[right] - loads[right - 1]), 0.0))


def first_crossing(loads: np.ndarray, excesses: Sequence[Excess], confidence: float = CONFIDENCE) -> Estimate:
    """The load up to which all conditions hold, with its interval."""
    value = _lowest(loads, excesses)
    replications = excesses[0].of.shape[1]
    if replications == 1:
        return Estimate(value, reason=ONE_REPLICATION)
    deleted = np.array([_lowest(loads, excesses, left_out) for left_out in range(replications)])
    reach = student_factor(replications - 1, confidence) * jackknife_error(np.minimum(deleted, 2.0 * loads[-1]))
    low, high = max(value - reach, 0.0), value + reach
    heights = np.max([excess.heights() for excess in excesses], axis=0)
    right = int(np.clip(np.searchsorted(loads, value), 1, len(loads) - 1))
    if heights[right] - heights[right - 1] > STEEP:
        low, high = min(low, float(loads[right - 1])), max(high, float(loads[right]))
    return Estimate(value, low, high)


def _lowest(loads: np.ndarray, excesses: Sequence[Excess], left_out: int | None = None) -> float:
    return min(crossing(loads, excess.heights(left_out)) for excess in excesses)
