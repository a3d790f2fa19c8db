"""Estimate ratios of totals over replications, such as the mean duration of an outage or the time between outages.

In a replication there may be no episode at all, and a mean of the replications' own means would leave those out: the
value is the sum over all replications divided by the sum. Its error is the jackknife's that leaves out one whole
replication at a time (Efron & Tibshirani, An Introduction to the Bootstrap, chapter 11).
"""

import math
from collections.abc import Sequence

import numpy as np

from sim.core.statistics.estimate import Estimate, withheld_estimate
from sim.core.statistics.means import CONFIDENCE, ONE_REPLICATION, student_factor
from sim.core.statistics.quantiles import jackknife_error
from sim.core.statistics.special import gammainccinv, gammaincinv


def ratio_estimate(
    numerators: Sequence[float], denominators: Sequence[float], nothing: str, confidence: float = CONFIDENCE
) -> Estimate:
    """Estimate sum(numerators) / sum(denominators), with a jackknife t interval clipped at 0.

    There is one non-negative pair per replication. `nothing` is the reason to report if the denominators sum to 0.
    """
    pair = np.array([numerators, denominators], dtype=float)
    top, bottom = (float(total) for total in pair.sum(axis=1))
    n = pair.shape[1]
    if bottom == 0.0:
        return withheld_estimate(nothing)
    value = top / bottom
    if n == 1:
        return Estimate(value, reason=ONE_REPLICATION)
    rest = pair.sum(axis=1, keepdims=True) - pair
    if (rest[1] <= 0.0).any():
        return Estimate(value, reason="only one replication had samples, so there is no interval")
    half_width = student_factor(n - 1, confidence) * jackknife_error(rest[0] / rest[1])
    return Estimate(value, max(value - half_width, 0.0), value + half_width)


def exact_rate(count: int, exposure: float, confidence: float = CONFIDENCE) -> tuple[float, float]:
    """Return Garwood's two-sided interval for a Poisson rate, given `count` events in `exposure` (Biometrika 28, 1936).

    For a count of 0, return the one-sided bound, about 3 / exposure.
    """
    if count == 0:
        return 0.0, -math.log1p(-confidence) / exposure
    tail = 0.5 * (1.0 - confidence)
    low = float(gammaincinv(count, tail))
    high = float(gammainccinv(count + 1, tail))
    return low / exposure, high / exposure
