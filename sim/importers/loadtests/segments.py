"""Cut a time series of load into periods in which it is steady.

Rates are cut by optimal partitioning (Jackson et al., IEEE Signal Processing Letters 12(2), 2005) with a Poisson
likelihood. Neighbouring periods with nearly the same load are then merged, so a ramp becomes a few steps.
"""

from itertools import pairwise

import numpy as np

MAX_PERIODS = 12
MIN_BINS = 3
SAME_LOAD = 0.12
"""Neighbouring periods of a load test are merged if their loads differ by less than this share."""

Period = tuple[int, int]
"""A period of a load test as a range of time bins: the first bin, and the one after the last."""


def steady_rate_periods(counts: np.ndarray) -> list[Period]:
    """Return the periods of steady rate, given the number of requests in each of equally long bins."""
    size = len(counts)
    if size < 2 * MIN_BINS:
        return [(0, size)]
    total = np.concatenate([[0.0], np.cumsum(counts)])
    penalty = _index_of_dispersion(counts) * (np.log(size) + 4.0)
    best, previous = np.full(size + 1, np.inf), np.zeros(size + 1, np.int64)
    best[0] = 0.0
    for end in range(MIN_BINS, size + 1):
        starts = np.arange(end - MIN_BINS + 1)
        requests = total[end] - total[starts]
        costs = best[starts] + penalty - requests * np.log(np.maximum(requests, 1e-9) / (end - starts))
        best[end], previous[end] = costs.min(), costs.argmin()
    edges = [size]
    while edges[-1]:
        edges.append(int(previous[edges[-1]]))
    return _merge_similar_periods(list(pairwise(reversed(edges))), counts)


def steady_user_count_periods(users: np.ndarray) -> list[Period]:
    """Return the periods with a steady number of users, given that number in each bin."""
    edges = [0, *(np.flatnonzero(np.diff(users)) + 1).tolist(), len(users)]
    return _merge_similar_periods(list(pairwise(edges)), users)


def _index_of_dispersion(counts: np.ndarray) -> float:
    """Estimate the variance of the counts over their mean: 1 for Poisson arrivals, less for paced ones."""
    sums = counts[1:] + counts[:-1]
    ratios = np.diff(counts)[sums > 0] ** 2 / sums[sums > 0]
    if not len(ratios):
        return 1.0
    # Steps of the load are the largest differences. Without the top tenth, a chi-square with one degree has mean 0.62.
    return max(float(np.sort(ratios)[: max(int(0.9 * len(ratios)), 1)].mean()) / 0.62, 0.2)


def _merge_similar_periods(periods: list[Period], loads: np.ndarray) -> list[Period]:
    """Merge neighbouring periods with nearly the same load, then keep merging the most similar ones until few are
    left."""
    total = np.concatenate([[0.0], np.cumsum(loads)])
    edges = np.array([0, *(end for _, end in periods)])
    while len(edges) > 2:
        lengths = np.diff(edges)
        means = np.diff(total[edges]) / lengths
        gaps = np.abs(np.diff(means)) / np.maximum(np.maximum(means[1:], means[:-1]), 1e-9)
        shorter = np.minimum(lengths[1:], lengths[:-1])
        losses = np.diff(means) ** 2 * lengths[1:] * lengths[:-1] / (lengths[1:] + lengths[:-1])
        if len(lengths) > MAX_PERIODS:
            pair = losses.argmin()
        elif (mergeable := (gaps < SAME_LOAD) & ((shorter < 30) | (gaps < SAME_LOAD / 2))).any():
            pair = np.where(mergeable, gaps, np.inf).argmin()
        else:
            break
        edges = np.delete(edges, pair + 1)
    return list(pairwise(edges.tolist()))
