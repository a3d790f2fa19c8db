"""Availability estimates: the share of requests that succeeded, or of windows that met an objective."""

import math
from collections.abc import Callable, Sequence

from sim.core.statistics.estimate import NAN, Estimate, withheld_estimate
from sim.core.statistics.inverse_cdf import beta_quantile
from sim.core.statistics.means import CONFIDENCE
from sim.core.statistics.pooling import pooled_estimate

FEW = 10
"""Minimum total number of failures (or successes) for which their variance across replications is trusted."""

NO_DATA_REASONS = {
    "requests": "no request was offered",
    "windows": "no whole window with a request lies between warm-up and end",
}
"""The message that explains why availability cannot be estimated, keyed by what is counted, such as requests."""
SUCCESS_ENDS, OTHER_ENDS = ("no success in", "no failure in"), ("none of", "all of")
"""How the note of an estimate begins if the share is 0, and if it is 1."""


def upper_bound_without_failures(trials: int, confidence: float = CONFIDENCE) -> float:
    """Return the one-sided upper bound of the failure probability after `trials` successes and no failure.

    Clopper & Pearson 1934 with zero failures, (1 - p)^n = 1 - confidence; about 3/n, the rule of three. It takes
    requests as independent; failures that come in bursts make it optimistic.
    """
    return beta_quantile(1.0, trials, confidence)


def exact_binomial_interval(count: int, trials: int, confidence: float = CONFIDENCE) -> tuple[float, float]:
    """Return the two-sided Clopper-Pearson interval for `count` hits in `trials` independent trials."""
    tail = 0.5 * (1.0 - confidence)
    low = beta_quantile(count, trials - count + 1, tail) if count else 0.0
    high = beta_quantile(count + 1, trials - count, 1.0 - tail) if count < trials else 1.0
    return low, high


def availability(
    good: Sequence[int],
    offered: Sequence[int],
    confidence: float = CONFIDENCE,
    what: str = "requests",
    weight: int = 1,
    ends: tuple[str, str] = SUCCESS_ENDS,
) -> Estimate:
    """Estimate the share of successes in all replications together, with a jackknife interval clipped to [0, 1].

    `good` and `offered` hold one count per replication, in the unit named by `what`. If the counts are scaled up
    from a sample, one observation stands for at most `weight` of them.

    With no failures (or no successes) the interval is a one-sided binomial bound, never 100 ± 0 %. With fewer than 10
    it is at least as wide as the exact binomial interval, because so few failures understate the variance across
    replications.
    """
    total = sum(offered)
    if total == 0:
        return withheld_estimate(NO_DATA_REASONS.get(what, f"no {what}"))
    observed = math.ceil(total / weight)
    bound = upper_bound_without_failures(observed, confidence)
    if sum(good) == total:
        return Estimate(1.0, 1.0 - bound, 1.0, f"{ends[1]} {observed} {what}: a one-sided bound")
    if sum(good) == 0:
        return Estimate(0.0, 0.0, bound, f"{ends[0]} {observed} {what}: a one-sided bound")
    shares = [g / n if n else float("nan") for g, n in zip(good, offered, strict=True)]
    mean = pooled_estimate(shares, offered, confidence)
    if not mean.has_interval:
        return mean
    low, high = mean.low, mean.high
    if min(sum(good), total - sum(good)) < FEW * weight:
        exact = exact_binomial_interval(sum(good) // weight, observed, confidence)
        low, high = min(low, exact[0]), max(high, exact[1])
    return Estimate(mean.value, max(low, 0.0), min(high, 1.0), mean.reason)


def nines(good_share: Estimate) -> Estimate:
    """Convert an availability to its number of nines, -log10(1 - share): 99.9 % is three nines."""
    return _map_monotone(good_share, lambda share: -math.log10(1.0 - share) if share < 1.0 else math.inf)


def burn_rate(good_share: Estimate, objective: float) -> Estimate:
    """Return the error budget burn rate: the failure rate relative to what the objective allows.

    At 1 the budget lasts exactly its period (Beyer et al., The Site Reliability Workbook, 2018, chapter 5). Measured
    over the whole period, it is the share of the budget that was used.
    """
    return _map_monotone(good_share, lambda share: (1.0 - share) / (1.0 - objective))


def _map_monotone(estimate: Estimate, function: Callable[[float], float]) -> Estimate:
    """Apply a monotone function to an estimate's value and both ends of its interval."""
    if math.isnan(estimate.value):
        return estimate
    ends = [function(estimate.low), function(estimate.high)] if estimate.has_interval else [NAN, NAN]
    return Estimate(function(estimate.value), min(ends), max(ends), estimate.reason)
