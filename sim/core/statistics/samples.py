"""What the replications of one variant say about one metric: estimated alone, or against another variant.

Three kinds: an average, a quantile of all requests together, and a share of good ones. Each holds one entry a
replication.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol, Self

import numpy as np

from sim.core.statistics.availability import availability
from sim.core.statistics.contrast import Contrast
from sim.core.statistics.estimate import Estimate
from sim.core.statistics.means import CONFIDENCE, mean_estimate
from sim.core.statistics.paired import mean_contrast, quantile_contrast, share_contrast
from sim.core.statistics.quantiles import pooled_quantile


class Samples(Protocol):
    def estimate(self, confidence: float = CONFIDENCE) -> Estimate:
        """With its interval, by default of 95 %."""

    def minus(self, base: Self, factor: float = 1.0) -> Contrast:
        """The difference from `factor` times `base`, the same replications of another variant."""


@dataclass(frozen=True, slots=True)
class Averages:
    """`values` may be nan where there was nothing to measure."""

    values: Sequence[float]

    def estimate(self, confidence: float = CONFIDENCE) -> Estimate:
        mean = mean_estimate(self.values, confidence)
        return mean if any(value < 0.0 for value in self.values) else mean.clipped()

    def minus(self, base: Averages, factor: float = 1.0) -> Contrast:
        return mean_contrast([factor * value for value in base.values], self.values)


@dataclass(frozen=True, slots=True)
class Latencies:
    """Histograms of the successes, and failures that rank as infinitely slow, for the quantile q."""

    histograms: Sequence[np.ndarray]
    failures: Sequence[int]
    q: float

    def estimate(self, confidence: float = CONFIDENCE) -> Estimate:
        return pooled_quantile(self.histograms, self.failures, self.q, confidence)

    def minus(self, base: Latencies, factor: float = 1.0) -> Contrast:
        return quantile_contrast((base.histograms, base.failures), (self.histograms, self.failures), self.q, factor)


@dataclass(frozen=True, slots=True)
class Shares:
    """`good` ones among `trials`, both of what `what` names."""

    good: Sequence[int]
    trials: Sequence[int]
    what: str = "requests"

    def estimate(self, confidence: float = CONFIDENCE) -> Estimate:
        return availability(self.good, self.trials, confidence, self.what)

    def minus(self, base: Shares, factor: float = 1.0) -> Contrast:
        return share_contrast((base.good, base.trials), (self.good, self.trials), self.what, factor)
