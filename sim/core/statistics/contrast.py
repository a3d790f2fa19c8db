"""The difference between two variants, with the inputs needed for its confidence interval."""

import math
from dataclasses import dataclass

from sim.core.equality import equal_nan
from sim.core.statistics.availability import FEW, exact_binomial_interval
from sim.core.statistics.estimate import NAN, Estimate
from sim.core.statistics.means import CONFIDENCE, student_factor
from sim.core.statistics.special import stdtr

SMALLEST_P = 1e-15
BISECTIONS = 60


@dataclass(frozen=True, slots=True)
class FailureCounts:
    """Numbers of failures and of trials in two variants, each as (base, other)."""

    bad: tuple[int, int]
    trials: tuple[int, int]
    factor: float = 1.0
    """Factor by which the baseline variant's success rate is multiplied before the two variants are compared."""

    @property
    def are_failures_rare(self) -> bool:
        """Whether failures or successes are so few that their variance across replications is unreliable."""
        return sum(self.bad) < FEW or sum(self.trials) - sum(self.bad) < FEW

    def scaled_by(self, factor: float) -> FailureCounts:
        """Return the numbers of failures and trials multiplied by `factor`, so that the failure rates stay the same."""
        return FailureCounts(_scale_counts(self.bad, factor), _scale_counts(self.trials, factor), self.factor)

    def interval(self, confidence: float) -> tuple[float, float]:
        """Return the interval of the difference in success share, other − factor · base, assuming independent trials.

        Each end combines opposite ends of the two exact binomial intervals (Clopper & Pearson 1934).
        """
        base, other = (
            exact_binomial_interval(bad, n, confidence) for bad, n in zip(self.bad, self.trials, strict=True)
        )
        offset = 1.0 - self.factor
        return offset + self.factor * base[0] - other[1], offset + self.factor * base[1] - other[0]


def _scale_counts(counts: tuple[int, int], factor: float) -> tuple[int, int]:
    return round(counts[0] * factor), round(counts[1] * factor)


@equal_nan
@dataclass(frozen=True, slots=True)
class Contrast:
    """The difference of a metric between two variants, other − base, with a confidence interval at any level.

    The half-width is Student's t factor for `degrees` times `error`, plus `resolution`. `unpaired_error` and
    `unpaired_degrees` are the values for the same number of independent runs. Errors are nan with one replication. The
    value is nan if it is withheld, and `reason` explains any missing or special value.
    """

    value: float
    error: float = NAN
    degrees: float = NAN
    unpaired_error: float = NAN
    unpaired_degrees: float = NAN
    correlation: float = NAN
    """Correlation of the two variants across replications; nan if either is constant."""
    resolution: float = 0.0
    """Bound on the rounding error, which is added to the half-width."""
    infinite_p: float = NAN
    """The p-value of the test that the difference is infinite, as when only one variant's percentile falls among failed
    requests."""
    counts: FailureCounts | None = None
    """Failure counts, if failures are rare. The interval is then at least as wide as the exact binomial one."""
    reason: str = ""

    def interval(self, confidence: float = CONFIDENCE) -> Estimate:
        return self._confidence_interval(self.error, self.degrees, confidence)

    def unpaired_interval(self, confidence: float = CONFIDENCE) -> Estimate:
        """Return the interval that the same number of independent runs would have given (Welch 1947)."""
        return self._confidence_interval(self.unpaired_error, self.unpaired_degrees, confidence)

    def p_value(self) -> float:
        """Return the two-sided p-value for no difference, or nan if there is no interval.

        It is the smallest p whose interval at confidence 1 - p excludes 0.
        """
        if math.isinf(self.value):
            return self.infinite_p
        if self.counts is not None:
            return self._p_by_bisection()
        if math.isnan(self.error):
            return NAN
        beyond = abs(self.value) - self.resolution
        if beyond <= 0.0:
            return 1.0
        if self.error == 0.0:
            return 0.0
        return float(2.0 * stdtr(self.degrees, -beyond / self.error))

    def _confidence_interval(self, error: float, degrees: float, confidence: float) -> Estimate:
        ends = []
        if not math.isnan(error):
            reach = self.resolution + (student_factor(degrees, confidence) * error if error else 0.0)
            ends.append((self.value - reach, self.value + reach))
        if self.counts is not None:
            ends.append(self.counts.interval(confidence))
        if not ends:
            return Estimate(self.value, reason=self.reason)
        return Estimate(self.value, min(low for low, _ in ends), max(high for _, high in ends), self.reason)

    def _p_by_bisection(self) -> float:
        """Find the p-value by bisection on log p. The interval widens as p falls."""
        below, above = math.log(SMALLEST_P), 0.0
        if self._interval_excludes_zero(SMALLEST_P):
            return SMALLEST_P
        for _ in range(BISECTIONS):
            middle = 0.5 * (below + above)
            below, above = (below, middle) if self._interval_excludes_zero(math.exp(middle)) else (middle, above)
        return math.exp(above)

    def _interval_excludes_zero(self, p: float) -> bool:
        interval = self.interval(1.0 - p)
        return interval.low > 0.0 or interval.high < 0.0
