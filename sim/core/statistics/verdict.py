"""Estimate how many replications would decide whether two variants differ or are equal."""

import math
from collections.abc import Iterator
from typing import Literal

from sim.core.statistics.contrast import Contrast
from sim.core.statistics.means import student_factor
from sim.core.statistics.special import chdtri, stdtrit

Verdict = Literal["differs", "equal", "undecided"]

POWER = 0.8
"""Statistical power: the probability that the suggested number of replications decides whether two variants differ."""
SPREAD_CONFIDENCE = 0.8
MOST_REPLICATIONS = 100_000


def more_replications(contrast: Contrast, replications: int, margin: float, confidence: float) -> int | None:
    """Estimate how many more replications would give a verdict, or return None if that cannot be estimated.

    If the difference stays the same, an interval decides once it either excludes 0 or lies within ±margin. For 80 %
    power, its half-width uses the sum of two t factors, as in the usual sample size formulas. The standard deviation is
    the upper end of its one-sided 80 % interval, because few replications often underestimate it (Browne, Statistics in
    Medicine 14, 1995).
    """
    size = abs(contrast.value)
    distance = max(size, margin - size) - contrast.resolution
    if not distance > 0.0 or (math.isnan(contrast.error) and contrast.counts is None):
        return None

    def enough(n: int) -> bool:
        few = contrast.counts
        if few is not None and not _is_decisive(few.scaled_by(n / replications).interval(confidence), margin):
            return False
        return (
            math.isnan(contrast.error) or _projected_half_width(contrast.error, replications, n, confidence) <= distance
        )

    return next((n - replications for n in _candidate_sizes(replications) if enough(n)), None)


def _projected_half_width(error: float, replications: int, n: int, confidence: float) -> float:
    """Predict the half-width of a confidence interval with `n` replications, plus a margin for statistical power, from
    the standard error measured with `replications`."""
    degrees = replications - 1
    spread_factor = math.sqrt(degrees / float(chdtri(degrees, SPREAD_CONFIDENCE)))
    factors = student_factor(n - 1, confidence) + float(stdtrit(n - 1, POWER))
    return factors * error * spread_factor * math.sqrt(replications / n)


def _is_decisive(ends: tuple[float, float], margin: float) -> bool:
    low, high = ends
    return low > 0.0 or high < 0.0 or (-margin <= low and high <= margin)


def _candidate_sizes(replications: int) -> Iterator[int]:
    """Yield candidate numbers of replications for the sample size estimate, in steps of 5 %, which is as precise as
    that estimate is."""
    n = replications + 1
    while n <= MOST_REPLICATIONS:
        yield n
        n = max(n + 1, math.ceil(1.05 * n))
