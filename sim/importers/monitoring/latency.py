"""Latencies from what is kept of them: buckets or quantiles together with the exact mean, or rounded times."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence

import numpy as np
from scipy import special

from sim.importers.known import LatencySample

SIZE = 10_000
SHARES = (np.arange(SIZE) + 0.5) / SIZE
SHORTEST_S = 1e-6
USUAL_SIGMA = 0.7
"""Of the logarithm, where a single point says nothing of the spread."""
TICK_S = 1e-3
"""What logs count in."""
QUICK_S = 1.75 * TICK_S


class Draws:
    """The same numbers each time that it is used in the same way."""

    def __init__(self) -> None:
        self.used = 0

    def uniform(self, count: int) -> np.ndarray:
        from sim.core.distributions import Uniform, draw_many

        self.used += count
        return np.asarray(draw_many(Uniform(0.0, 1.0), np.uint64(1), count, self.used - count))

    def shuffled(self, values: np.ndarray) -> np.ndarray:
        return values[np.argsort(self.uniform(len(values)))]


def of_buckets(counts: Mapping[float, float], total: float, mean_s: float | None) -> LatencySample | None:
    """`counts`: how many were at most as long as each bound."""
    bounds_s = np.array(sorted(bound for bound in counts if 0.0 < bound < math.inf))
    if not len(bounds_s) or total <= 0.0:
        return of_mean(mean_s)
    shares = np.minimum(np.maximum.accumulate([counts[bound] / total for bound in bounds_s]), 1.0)
    begin = max(int(np.searchsorted(shares, 0.0, side="right")) - 1, 0)
    end = int(np.searchsorted(shares, 1.0 - 1e-9)) + 1
    sample_s = _through(shares[begin:end], bounds_s[begin:end], mean_s)
    return LatencySample(sample_s, (float(bounds_s[0]), float(bounds_s[-1])))


def of_quantiles(values_s: Mapping[float, float], mean_s: float | None) -> LatencySample | None:
    """Those of a summary are of the last minutes, and its mean of all time: where they do not go together, it holds."""
    shares = np.array(sorted(share for share, value in values_s.items() if 0.0 < share < 1.0 and value > 0.0))
    if not len(shares):
        return of_mean(mean_s)
    points_s = np.maximum.accumulate([values_s[share] for share in shares])
    return LatencySample(_through(shares, points_s, mean_s), (0.98 * points_s[0], 1.02 * points_s[-1]))


def of_mean(mean_s: float | None) -> LatencySample | None:
    """Exponential: the law that assumes least."""
    return LatencySample(-mean_s * np.log1p(-SHARES), (math.inf, math.inf)) if mean_s else None


def _through(shares: np.ndarray, points_s: np.ndarray, mean_s: float | None) -> np.ndarray:
    """A lognormal curve from each point to the next. Then all values lean to one end of their buckets, until the mean
    is right; those before the first point and behind the last have the most room for it."""
    z, logs, at = special.ndtri(np.clip(shares, 0.2 / SIZE, 1.0 - 0.2 / SIZE)), np.log(points_s), special.ndtri(SHARES)
    piece = np.searchsorted(z, at)
    below, above = np.maximum(piece - 1, 0), np.minimum(piece, len(z) - 1)
    inside = (at - z[below]) / np.maximum(z[above] - z[below], 1e-12)
    slopes = np.clip(np.diff(logs) / np.maximum(np.diff(z), 1e-12), 0.1, 1.5) if len(z) > 1 else [USUAL_SIGMA]

    def leaning(by: float) -> np.ndarray:
        found = logs[below] + (logs[above] - logs[below]) * np.clip(inside, 0.0, 1.0) ** math.exp(-by)
        first = logs[0] + np.maximum(slopes[0] * (at - z[0]), -3.0) * math.exp(-by) + 2.0 * min(by, 0.0)
        last = logs[-1] + slopes[-1] * (at - z[-1]) * math.exp(by)
        found = np.where(piece == 0, np.maximum(first, logs[0] - 8.0), np.where(piece == len(z), last, found))
        return np.asarray(np.exp(np.clip(found, math.log(SHORTEST_S), 15.0)))

    if not mean_s:
        return leaning(0.0)
    low, high = -4.0, 4.0
    for _ in range(14):
        middle = (low + high) / 2.0
        low, high = (middle, high) if leaning(middle).mean() < mean_s else (low, middle)
    return np.asarray(leaning(low) * mean_s / leaning(low).mean())


def of_ticks(lengths_s: np.ndarray) -> LatencySample | None:
    """Times of a log, each spread over its tick. If most have one tick or none, they only say that a request was
    quick: these get half a tick."""
    if not len(lengths_s := lengths_s[np.isfinite(lengths_s)]):
        return None
    is_quick = lengths_s < QUICK_S
    spread_s = np.maximum(np.abs(lengths_s + (Draws().uniform(len(lengths_s)) - 0.5) * TICK_S), SHORTEST_S)
    spread_s[is_quick & (is_quick.mean() > 0.5)] = TICK_S / 2.0
    return LatencySample(thinned(np.sort(spread_s)), (1.5 * TICK_S, math.inf))


def thinned(ordered: np.ndarray) -> np.ndarray:
    """At most `SIZE` values, with the same mean."""
    if len(ordered) <= SIZE:
        return ordered
    edges = np.linspace(0, len(ordered), SIZE + 1)
    sums = np.interp(edges, np.arange(len(ordered) + 1), np.concatenate([[0.0], np.cumsum(ordered)]))
    return np.sort(np.diff(sums) / np.diff(edges))


def mixed(latencies: Sequence[LatencySample], weights: Sequence[float]) -> LatencySample:
    """Of the requests of all."""
    if len(latencies) == 1:
        return latencies[0]
    values = np.concatenate([of.sample_s for of in latencies])
    each = [np.full(len(of.sample_s), weight / len(of.sample_s)) for of, weight in zip(latencies, weights, strict=True)]
    order = np.argsort(values)
    shares = np.concatenate(each)[order] / sum(weights)
    below, sums = (np.concatenate([[0.0], np.cumsum(of)]) for of in (shares, shares * values[order]))
    sample_s = np.sort(np.diff(np.interp(np.linspace(0.0, 1.0, SIZE + 1), below, sums)) * SIZE)
    return LatencySample(sample_s, (max(of.seen_s[0] for of in latencies), min(of.seen_s[1] for of in latencies)))
