"""Per-replication samples of one metric, which can be estimated alone or compared with another variant.

There are three kinds: an average, a quantile pooled over all requests, and a success share. Each holds one entry per
replication.
"""

__lazy_modules__ = ["sim.core.statistics.contrast", "sim.core.statistics.paired"]

import math
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple, Protocol, Self

import numpy as np

from sim.core.recent import RecentValues
from sim.core.statistics.availability import OTHER_ENDS, SUCCESS_ENDS, availability
from sim.core.statistics.contrast import Contrast
from sim.core.statistics.estimate import Estimate
from sim.core.statistics.means import CONFIDENCE, mean_estimate
from sim.core.statistics.paired import mean_contrast, pooled_contrast, quantile_contrast, share_contrast
from sim.core.statistics.pooling import pooled_estimate
from sim.core.statistics.quantiles import RESOLUTION, pooled_quantile

FEW_OUTAGES = "the runs saw few of the random faults, so the interval allows for three more outages"


class Samples(Protocol):
    def estimate(self, confidence: float = CONFIDENCE) -> Estimate:
        """Return the metric's estimate and confidence interval, by default at 95 %."""

    def difference_from(self, base: Self, factor: float = 1.0) -> Contrast:
        """Return the paired difference from `factor` times `base`, which holds the same replications of another
        variant."""


@dataclass(frozen=True, slots=True)
class Averages:
    """One average per replication; nan for a replication with nothing to measure."""

    values: Sequence[float]
    weights: Sequence[float] = ()
    """What each value is an average over, such as its requests or seconds. Without them, all runs count the same."""
    unseen: float = 0.0
    """As for `Shares`, if the values are shares of successes."""

    def estimate(self, confidence: float = CONFIDENCE) -> Estimate:
        if self.weights:
            mean = pooled_estimate(self.values, self.weights, confidence)
        else:
            mean = mean_estimate(self.values, confidence)
        return mean if any(value < 0.0 for value in self.values) else _allowing_for(mean, self.unseen).clipped()

    def difference_from(self, base: Averages, factor: float = 1.0) -> Contrast:
        scaled = [factor * value for value in base.values]
        if self.weights and base.weights:
            contrast = pooled_contrast((scaled, base.weights), (self.values, self.weights))
            return _widened(contrast, max(self.unseen, base.unseen))
        return mean_contrast(scaled, self.values)


@dataclass(frozen=True, slots=True)
class Latencies:
    """Samples for the latency quantile `q`: histograms of successes, and failure counts that rank as infinitely
    slow."""

    histograms: Sequence[np.ndarray]
    failures: Sequence[int]
    q: float
    resolution: float = 0.0
    """The relative error of histograms whose bins were merged. It widens the interval."""

    def estimate(self, confidence: float = CONFIDENCE) -> Estimate:
        found = _cached_quantile(self.histograms, self.failures, self.q, confidence)
        return replace(found, low=found.low * (1.0 - self.resolution), high=found.high * (1.0 + self.resolution))

    def difference_from(self, base: Latencies, factor: float = 1.0) -> Contrast:
        found = quantile_contrast((base.histograms, base.failures), (self.histograms, self.failures), self.q, factor)
        return replace(found, resolution=found.resolution * max(self.resolution / RESOLUTION, 1.0))


class _PooledQuantile(NamedTuple):
    estimate: Estimate
    histograms: Sequence[np.ndarray]
    """These are kept, so that no other array can get one of the ids in the cache's key."""

    def size_bytes(self) -> int:
        return sum(histogram.nbytes for histogram in self.histograms)


_QUANTILE_CACHE_BYTES = 32 << 20
_RECENT_QUANTILES = RecentValues[_PooledQuantile](_QUANTILE_CACHE_BYTES, _PooledQuantile.size_bytes)
"""A comparison asks for most percentiles several times: for its verdict, its tables and its remarks."""


def _cached_quantile(
    histograms: Sequence[np.ndarray], failures: Sequence[int], q: float, confidence: float
) -> Estimate:
    """Return `pooled_quantile`. Only histograms that cannot change are cached."""

    def compute() -> _PooledQuantile:
        return _PooledQuantile(pooled_quantile(histograms, failures, q, confidence), tuple(histograms))

    if len(histograms) == 0 or any(one.flags.writeable or not one.flags.owndata for one in histograms):
        return compute().estimate
    key = tuple(map(id, histograms)), tuple(failures), q, confidence
    return _RECENT_QUANTILES.get(histograms[0], key, compute).estimate


@dataclass(frozen=True, slots=True)
class Shares:
    """Success counts `good` out of `trials` for each replication, in the unit named by `what`."""

    good: Sequence[int]
    trials: Sequence[int]
    what: str = "requests"
    weight: int = 1
    """The most trials that one observed trial stands for, if the counts are scaled up from a sample."""
    unseen: float = 0.0
    """The share of the trials that outages may fail which the runs have missed. It lowers the interval's lower end."""
    counts_successes: bool = field(default=True, kw_only=True)
    """False if `good` counts something else, such as errors or cache hits."""

    def estimate(self, confidence: float = CONFIDENCE) -> Estimate:
        ends = SUCCESS_ENDS if self.counts_successes else OTHER_ENDS
        found = availability(self.good, self.trials, confidence, self.what, self.weight, ends=ends)
        return _allowing_for(found, self.unseen).clipped()

    def difference_from(self, base: Shares, factor: float = 1.0) -> Contrast:
        contrast = share_contrast((base.good, base.trials), (self.good, self.trials), self.what, factor)
        return _widened(contrast, max(self.unseen, base.unseen))


def _allowing_for(share: Estimate, unseen: float) -> Estimate:
    """Return a share of successes whose interval allows for the failures in unseen outages."""
    if not (unseen and share.has_interval):
        return share
    reason = FEW_OUTAGES if unseen > share.value - share.low else share.reason
    return replace(share, low=share.value - math.hypot(share.value - share.low, unseen), reason=reason)


def _widened(contrast: Contrast, unseen: float) -> Contrast:
    """Return a difference whose interval allows for unseen outages, which may harm either variant."""
    return replace(contrast, resolution=contrast.resolution + unseen) if unseen else contrast
