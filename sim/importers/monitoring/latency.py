"""Reconstruct latency samples from histogram buckets or quantiles with an exact mean, or from rounded log times."""

import math
from collections.abc import Mapping, Sequence

import numpy as np
from scipy import special

from sim.importers.known import LatencySample

SIZE = 10_000
SHARES = (np.arange(SIZE) + 0.5) / SIZE
SHORTEST_S = 1e-6
DEFAULT_SIGMA = 0.7
"""The assumed standard deviation of log latency if only one point of the distribution is known."""
TICK_S = 1e-3
"""The time resolution of access logs."""
QUICK_S = 1.75 * TICK_S


class FixedRandom:
    """A source of random numbers that repeats exactly when it is used in the same way."""

    def __init__(self) -> None:
        self.used = 0

    def uniform(self, count: int) -> np.ndarray:
        from sim.core.distributions import Uniform, draw_many

        self.used += count
        return np.asarray(draw_many(Uniform(0.0, 1.0), np.uint64(1), count, self.used - count))

    def shuffled(self, values: np.ndarray) -> np.ndarray:
        return values[np.argsort(self.uniform(len(values)))]


def latency_from_buckets(counts: Mapping[float, float], total: float, mean_s: float | None) -> LatencySample | None:
    """Reconstruct a latency sample from a histogram. `counts` holds the cumulative count at each upper bound."""
    bounds_s = np.array(sorted(bound for bound in counts if 0.0 < bound < math.inf))
    if not len(bounds_s) or total <= 0.0:
        return latency_from_mean(mean_s)
    shares = np.minimum(np.maximum.accumulate([counts[bound] / total for bound in bounds_s]), 1.0)
    begin = max(int(np.searchsorted(shares, 0.0, side="right")) - 1, 0)
    end = int(np.searchsorted(shares, 1.0 - 1e-9)) + 1
    sample_s = _sample_through_points(shares[begin:end], bounds_s[begin:end], mean_s)
    return LatencySample(sample_s, (float(bounds_s[0]), float(bounds_s[-1])))


def latency_from_quantiles(values_s: Mapping[float, float], mean_s: float | None) -> LatencySample | None:
    """Reconstruct a latency sample from a summary. The mean covers all time and wins over quantiles, which are
    recent."""
    shares = np.array(sorted(share for share, value in values_s.items() if 0.0 < share < 1.0 and value > 0.0))
    if not len(shares):
        return latency_from_mean(mean_s)
    points_s = np.maximum.accumulate([values_s[share] for share in shares])
    return LatencySample(_sample_through_points(shares, points_s, mean_s), (0.98 * points_s[0], 1.02 * points_s[-1]))


def latency_from_mean(mean_s: float | None) -> LatencySample | None:
    """Return an exponential sample with this mean, since that distribution assumes least; None without a mean."""
    return LatencySample(-mean_s * np.log1p(-SHARES), (math.inf, math.inf)) if mean_s else None


def _sample_through_points(shares: np.ndarray, points_s: np.ndarray, mean_s: float | None) -> np.ndarray:
    """Return a sample through given quantiles, piecewise lognormal, with the given mean.

    To match the mean, all values are skewed towards one end of their buckets. The open-ended first and last buckets
    have the most room for that.
    """
    z, logs, at = special.ndtri(np.clip(shares, 0.2 / SIZE, 1.0 - 0.2 / SIZE)), np.log(points_s), special.ndtri(SHARES)
    piece = np.searchsorted(z, at)
    below, above = np.maximum(piece - 1, 0), np.minimum(piece, len(z) - 1)
    inside = (at - z[below]) / np.maximum(z[above] - z[below], 1e-12)
    slopes = np.clip(np.diff(logs) / np.maximum(np.diff(z), 1e-12), 0.1, 1.5) if len(z) > 1 else [DEFAULT_SIGMA]

    def skewed(by: float) -> np.ndarray:
        found = logs[below] + (logs[above] - logs[below]) * np.clip(inside, 0.0, 1.0) ** math.exp(-by)
        first = logs[0] + np.maximum(slopes[0] * (at - z[0]), -3.0) * math.exp(-by) + 2.0 * min(by, 0.0)
        last = logs[-1] + slopes[-1] * (at - z[-1]) * math.exp(by)
        found = np.where(piece == 0, np.maximum(first, logs[0] - 8.0), np.where(piece == len(z), last, found))
        return np.asarray(np.exp(np.clip(found, math.log(SHORTEST_S), 15.0)))

    if not mean_s:
        return skewed(0.0)
    low, high = -4.0, 4.0
    for _ in range(14):
        middle = (low + high) / 2.0
        low, high = (middle, high) if skewed(middle).mean() < mean_s else (low, middle)
    return np.asarray(skewed(low) * mean_s / skewed(low).mean())


def is_mostly_one_tick(lengths_s: np.ndarray) -> bool:
    """Return whether most times of a log are at most one tick, and it has no finer clock."""
    is_quick = lengths_s < QUICK_S
    half_ticks = lengths_s[is_quick][:1000] * 2.0 / TICK_S
    return bool(is_quick.mean() > 0.5 and np.mean(np.abs(half_ticks - np.round(half_ticks)) > 1e-3) <= 0.5)


def latency_from_log_times(lengths_s: np.ndarray) -> LatencySample | None:
    """Return a latency sample from log times, each spread over its 1 ms tick.

    If most times are at most one tick, they carry no detail, and all of those become their mean, but at least half a
    tick, unless the log has a finer clock.
    """
    if not len(lengths_s := lengths_s[np.isfinite(lengths_s)]):
        return None
    is_quick = lengths_s < QUICK_S
    if is_quick.mean() > 0.5 and not is_mostly_one_tick(lengths_s):
        lengths_s.sort()
        return LatencySample(downsample(np.maximum(lengths_s, SHORTEST_S, out=lengths_s)))
    spread_s = FixedRandom().uniform(len(lengths_s))  # changed in place, to save memory
    spread_s -= 0.5
    spread_s *= TICK_S
    spread_s += lengths_s
    np.maximum(np.abs(spread_s, out=spread_s), SHORTEST_S, out=spread_s)
    if is_quick.mean() > 0.5:
        spread_s[is_quick] = max(float(lengths_s.mean(where=is_quick)), TICK_S / 2.0)
    del lengths_s
    spread_s.sort()
    return LatencySample(downsample(spread_s), (1.5 * TICK_S, math.inf))


def downsample(ordered: np.ndarray) -> np.ndarray:
    """Reduce a sorted sample to at most `SIZE` values with the same mean."""
    if len(ordered) <= SIZE:
        return ordered
    edges = np.linspace(0, len(ordered), SIZE + 1)
    near = np.unique(np.concatenate([np.floor(edges), np.ceil(edges)])).astype(int)
    sums = np.interp(edges, near, np.where(near > 0, np.cumsum(ordered)[near - 1], 0.0))
    return np.sort(np.diff(sums) / np.diff(edges))


def mix_latencies(latencies: Sequence[LatencySample], weights: Sequence[float]) -> LatencySample:
    """Return the weighted mixture of several latency samples."""
    if len(latencies) == 1:
        return latencies[0]
    values = np.concatenate([latency.sample_s for latency in latencies])
    each = [
        np.full(len(latency.sample_s), weight / len(latency.sample_s))
        for latency, weight in zip(latencies, weights, strict=True)
    ]
    order = np.argsort(values)
    shares = np.concatenate(each)[order] / sum(weights)
    below, sums = (
        np.concatenate([[0.0], np.cumsum(values_to_sum)]) for values_to_sum in (shares, shares * values[order])
    )
    sample_s = np.sort(np.diff(np.interp(np.linspace(0.0, 1.0, SIZE + 1), below, sums)) * SIZE)
    return LatencySample(
        sample_s, (max(latency.seen_s[0] for latency in latencies), min(latency.seen_s[1] for latency in latencies))
    )
