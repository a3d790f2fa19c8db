"""Means over independent replications.

Replications are independent and identically distributed by construction, and each one is an average over many
requests, so Student's interval holds (Law, Simulation Modeling and Analysis, 5th ed., section 9.4.1).
"""

import math
from collections.abc import Sequence

import numpy as np

from sim.core.statistics.estimate import Estimate, withheld_estimate
from sim.core.statistics.inverse_cdf import student_quantile

CONFIDENCE = 0.95
ONE_REPLICATION = "one run gives no interval; run at least two"


def student_factor(degrees: float, confidence: float = CONFIDENCE) -> float:
    """Return the half-width of a two-sided Student's t interval, in standard errors."""
    return student_quantile(degrees, 0.5 + confidence / 2)


def mean_estimate(values: Sequence[float], confidence: float = CONFIDENCE) -> Estimate:
    """Estimate the mean of one value per replication, with Student's t interval.

    If any value is nan (that replication had nothing to measure), the mean is withheld: dropping it would bias the
    result towards the replications that went well.
    """
    data = np.asarray(values, dtype=float)
    n = len(data)
    undefined = int(np.isnan(data).sum())
    if n == 0:
        return withheld_estimate("no replication has run")
    if undefined:
        return withheld_estimate(f"undefined in {undefined} of {n} replications")
    mean = float(data.mean())
    if n == 1:
        return Estimate(mean, reason=ONE_REPLICATION)
    if math.isinf(mean):
        return Estimate(mean, reason=f"infinite in {np.isinf(data).sum()} of {n} replications")
    half_width = student_factor(n - 1, confidence) * float(data.std(ddof=1)) / math.sqrt(n)
    return Estimate(mean, mean - half_width, mean + half_width)
