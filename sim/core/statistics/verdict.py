"""Does a difference matter? Three answers, also of several tests at once; and how much more it would take for one."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import Literal

from sim.core.statistics.contrast import Contrast
from sim.core.statistics.estimate import Estimate
from sim.core.statistics.means import CONFIDENCE, student_factor

Verdict = Literal["differs", "equal", "undecided"]

POWER = 0.8
"""Chance of a verdict after the replications that are advised."""
SPREAD_CONFIDENCE = 0.8
MOST_REPLICATIONS = 100_000
AT_ZERO = "an end was drawn in to 0: the step-down test decides the sign, the simultaneous interval not the size"


def decide(interval: Estimate, margin: float, rejected: bool) -> Verdict:
    """`equal` where the whole interval lies within ±margin, 0 or not (Schuirmann 1987: two one-sided tests); else
    `differs` where the test has `rejected` 0; else `undecided`. With more and more replications the first two are
    where every comparison ends, by whether the true difference is within the margin."""
    if interval.has_interval and -margin <= interval.low and interval.high <= margin:
        return "equal"
    return "differs" if rejected else "undecided"


def more_replications(contrast: Contrast, replications: int, margin: float, confidence: float) -> int | None:
    """About how many more replications would bring a verdict; None where that cannot be said.

    If the difference stays where it is, an interval that reaches less far than `distance` from it decides: it leaves 0
    out, or it stays within ±margin. To do so in 80 % of all experiments it has to reach a little less far still (the
    sum of two Student factors, as in every sample size formula). The spread is not the one that was seen but the upper
    end of its own one-sided 80 % interval: seen in few replications it is often too small (Browne, Statistics in
    Medicine 14, 1995).
    """
    size = abs(contrast.value)
    distance = max(size, margin - size) - contrast.resolution
    if not distance > 0.0 or (math.isnan(contrast.error) and contrast.counts is None):
        return None

    def enough(n: int) -> bool:
        few = contrast.counts
        if few is not None and not _decides(few.times(n / replications).interval(confidence), margin):
            return False
        return math.isnan(contrast.error) or _reach(contrast.error, replications, n, confidence) <= distance

    return next((n - replications for n in _candidates(replications) if enough(n)), None)


def _reach(error: float, replications: int, n: int, confidence: float) -> float:
    """Half of an interval from n replications, and what chance may move it by, from the error of `replications`."""
    from scipy import special

    degrees = replications - 1
    spread_factor = math.sqrt(degrees / float(special.chdtri(degrees, SPREAD_CONFIDENCE)))
    factors = student_factor(n - 1, confidence) + float(special.stdtrit(n - 1, POWER))
    return factors * error * spread_factor * math.sqrt(replications / n)


def _decides(ends: tuple[float, float], margin: float) -> bool:
    low, high = ends
    return low > 0.0 or high < 0.0 or (-margin <= low and high <= margin)


def _candidates(replications: int) -> Iterator[int]:
    """Numbers of replications to try, in steps of 5 %: the answer is no more exact than that."""
    n = replications + 1
    while n <= MOST_REPLICATIONS:
        yield n
        n = max(n + 1, math.ceil(1.05 * n))


def holm(p_values: Sequence[float]) -> list[float]:
    """Adjusted p-values (Holm, Scandinavian Journal of Statistics 6, 1979): with m tests, the i-th smallest is
    multiplied by m - i + 1, then made no smaller than those before it. nan is no test and stays nan."""
    order = sorted((p, place) for place, p in enumerate(p_values) if not math.isnan(p))
    adjusted = [math.nan] * len(p_values)
    largest = 0.0
    for rank, (p, place) in enumerate(order):
        largest = max(largest, min(1.0, (len(order) - rank) * p))
        adjusted[place] = largest
    return adjusted


def simultaneous_confidence(tests: int, confidence: float = CONFIDENCE) -> float:
    """The confidence of each of so many intervals that all hold at once with `confidence` (Bonferroni)."""
    return 1.0 - (1.0 - confidence) / max(tests, 1)


def consistent(interval: Estimate, rejected: bool) -> Estimate:
    """The interval, with nothing on the far side of 0 where Holm's test has rejected 0.

    Holm's step-down test rejects a little more than the simultaneous (Bonferroni) intervals do. For such a difference
    the end beyond 0 is drawn in to 0.
    """
    if not rejected or not interval.has_interval or not interval.low < 0.0 < interval.high:
        return interval
    low, high = (0.0, interval.high) if interval.value > 0.0 else (interval.low, 0.0)
    return Estimate(interval.value, low, high, AT_ZERO)
