"""Find the periods in which a count of bad items, or a level such as a latency, is above normal.

docs/guide/recovery.md gives the thresholds.
"""

import math
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from sim.core.scipy import special_for
from sim.core.statistics.availability import exact_binomial_interval

SIGNIFICANCE = 1e-4
"""A stretch is abnormal if its count is less probable than this at the usual share."""
MOST_MARGIN = 0.05
"""A stretch grows while its share is above twice the usual one, or this much above it."""
LEVEL_FACTOR, LEVEL_DEVIATIONS = 1.5, 4.0
"""A level is abnormal above this multiple of its normal mean plus this many standard deviations."""
NEARBY_WINDOWS = 15
"""The normal level of a window is taken from this many windows on either side of it in a fault-free run."""


class UsualShare(NamedTuple):
    """The share of bad items without an incident. Each array has an element for each period."""

    expected: np.ndarray
    threshold: np.ndarray
    """The share above which a period adds to a stretch."""
    highest: np.ndarray
    """The highest share that chance allows for."""
    clustering: float
    """How many bad items count as one, because they come in bursts or the run was sampled."""

    @classmethod
    def of_quiet_periods(cls, bad: np.ndarray, items: np.ndarray, is_quiet: np.ndarray, weight: int) -> UsualShare:
        """Estimate it from some periods. Without any item in them, every bad item is abnormal."""
        counted = is_quiet & (items > 0.0)
        if not counted.any():
            return cls(np.zeros(len(bad)), np.zeros(len(bad)), np.zeros(len(bad)), weight)
        total_bad, total = float(bad[counted].sum()), float(items[counted].sum())
        share, clustering = total_bad / total, float(weight)
        if 0.0 < share < 1.0:  # Pearson's estimate of the overdispersion
            squares = (bad[counted] - share * items[counted]) ** 2 / (share * (1.0 - share) * items[counted])
            clustering = max(float(squares.mean()), clustering)
        highest = exact_binomial_interval(math.ceil(total_bad / clustering), math.ceil(total / clustering))[1]
        cautious = (total_bad + weight) / (total + weight)
        shares = share, cautious + min(cautious, MOST_MARGIN), highest
        expected, threshold, highest_shares = (np.full(len(bad), one) for one in shares)
        return cls(expected, threshold, highest_shares, clustering)

    def with_fault_free(self, expected: np.ndarray, highest_nearby: np.ndarray) -> UsualShare:
        """Return it with the shares of the same run without faults, which follow a varying load."""
        threshold = np.maximum(self.threshold, highest_nearby + np.minimum(highest_nearby, MOST_MARGIN))
        return UsualShare(expected, threshold, np.maximum(self.highest, highest_nearby), self.clustering)


def abnormal_stretches(bad: np.ndarray, items: np.ndarray, usual: UsualShare, within: slice) -> Iterator[slice]:
    """Yield the stretches of periods with significantly more bad items than usual, in no particular order.

    A stretch has the largest sum of the bad items above the threshold, as in a CUSUM test. So it is found whether the
    harm is large in a few periods, or small in many.
    """
    remaining = [within]
    while remaining:
        part = remaining.pop()
        sums = np.append(0.0, np.cumsum(bad[part] - usual.threshold[part] * items[part]))
        gains = sums - np.minimum.accumulate(sums)
        if not (stop := int(gains.argmax())):
            continue
        start = stop - int(sums[stop::-1].argmin())
        stretch = slice(part.start + start, part.start + stop)
        count, total = bad[stretch].sum() // usual.clustering, math.ceil(items[stretch].sum() / usual.clustering)
        share = float(np.average(usual.highest[stretch], weights=items[stretch]))
        if count and special_for(1).bdtrc(min(count, total) - 1.0, total, share) < SIGNIFICANCE:
            yield stretch
            remaining += [slice(part.start, stretch.start), slice(stretch.stop, part.stop)]


def quiet_limit(values: np.ndarray, is_quiet: np.ndarray) -> float:
    """Return the highest normal value of a level; nan if fewer than two quiet periods have one."""
    known = values[is_quiet & np.isfinite(values)]
    return LEVEL_FACTOR * known.mean() + LEVEL_DEVIATIONS * known.std(ddof=1) if len(known) > 1 else math.nan


def fault_free_limits(values: np.ndarray) -> np.ndarray:
    """Return the highest normal value in each window, given the level in a run without faults."""
    nearby = nearby_values(values)
    local = LEVEL_FACTOR * nearby.mean(axis=1) + LEVEL_DEVIATIONS * nearby.std(axis=1)
    return np.asarray(np.fmax(local.filled(np.nan), LEVEL_FACTOR * nearby_values(values, 1).max(axis=1).filled(np.nan)))


def excess_over_limit(values: np.ndarray, limit: np.ndarray | float) -> np.ndarray:
    """Return by how much each period exceeds a limit, if a neighbour does so too. A single one is usually chance."""
    known = np.flatnonzero(~np.isnan(values))
    high = np.pad((values > limit)[known], 1)
    mask = np.zeros(len(values), bool)
    mask[known] = high[1:-1] & (high[:-2] | high[2:])
    return np.where(mask, values - limit, 0.0)


def nearby_values(values: np.ndarray, reach: int = NEARBY_WINDOWS) -> np.ma.MaskedArray:
    """Return the values around each window, with shape (windows, 2 * reach + 1). Missing ones are masked."""
    padded = np.pad(values.astype(float), reach, constant_values=np.nan)
    nearby = np.lib.stride_tricks.sliding_window_view(padded, 2 * reach + 1)
    return np.ma.MaskedArray(np.nan_to_num(nearby), np.isnan(nearby))
