"""Several classes of traffic as if they were one."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence

import numpy as np

from sim.observed.run import Counts, Latency, Scope


def taken_together(scopes: Sequence[Scope]) -> Scope:
    """What one replication measured of these things in all: counts, rates and histograms add up."""
    if len(scopes) == 1:
        return scopes[0]
    return Scope(
        scopes[0].kind,
        "all traffic",
        _counts([scope.cohort for scope in scopes]),
        _counts([scope.total for scope in scopes]),
        _latency([scope.latency for scope in scopes if scope.latency.count]),
        sum(scope.throughput_per_s for scope in scopes),
        sum(scope.goodput_per_s for scope in scopes),
        _sums(scope.attempts for scope in scopes),
        _sums(scope.cached for scope in scopes),
        sum(scope.unasked for scope in scopes),
    )


def _counts(parts: Sequence[Counts]) -> Counts:
    offered, unfinished, good = (sum(getattr(p, name) for p in parts) for name in ("offered", "unfinished", "good"))
    return Counts(offered, _sums(part.outcomes for part in parts), unfinished, good)


def _latency(parts: Sequence[Latency]) -> Latency:
    """The moments of all requests together (Chan, Golub & LeVeque 1983), and the occupied bins of all histograms."""
    if not parts:
        return Latency(0, np.nan, np.nan, np.nan, np.nan, np.empty(0, np.int32), np.empty(0, np.int64))
    counts = np.array([part.count for part in parts])
    means, variances = (np.array([getattr(part, name) for part in parts]) for name in ("mean_s", "variance_s2"))
    total, mean = int(counts.sum()), float(np.average(means, weights=counts))
    within = np.where(counts > 1, (counts - 1) * variances, 0.0)
    squares = float((within + counts * (means - mean) ** 2).sum())
    bins, place = np.unique(np.concatenate([part.bins for part in parts]), return_inverse=True)
    in_bins = np.bincount(place, np.concatenate([part.bin_counts for part in parts]))
    least, most = min(part.min_s for part in parts), max(part.max_s for part in parts)
    variance = squares / (total - 1) if total > 1 else np.nan
    return Latency(total, mean, variance, least, most, bins, in_bins.astype(np.int64))


def _sums(parts: Iterable[dict[str, int]]) -> dict[str, int]:
    total: Counter[str] = Counter()
    for part in parts:
        total.update(part)
    return dict(total)
