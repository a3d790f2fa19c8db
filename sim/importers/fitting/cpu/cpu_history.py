"""Describe how the CPU time per request changed during a recording."""

import math
from typing import NamedTuple

import numpy as np

MIN_WINDOWS, MIN_REQUESTS = 9, 10
"""The minimum number of windows, and of requests per window."""
MIN_CHANGE, SIGNIFICANCE = 1.25, 4.0
"""A trend needs this ratio between the first and the last third, and this many standard errors."""
SAME_LOAD = 1.2
"""Beyond this ratio between the loads of those thirds, the load may explain the change."""


class CpuHistory(NamedTuple):
    window_s: float
    cv: float
    """The coefficient of variation between the counter's windows."""
    trend: tuple[float, float] | None
    """The CPU time in the first and in the last third, as multiples of the mean, if they differ."""

    def max_speed_cv(self, correlation_s: float) -> float:
        """Return the variation of speed that would explain all of `cv`. Long windows average most of it out."""
        ratio = self.window_s / correlation_s
        return self.cv * ratio / math.sqrt(2.0 * (ratio + math.expm1(-ratio)))


def cpu_history(edges_s: np.ndarray, busy_cores: np.ndarray, per_s: np.ndarray) -> CpuHistory | None:
    """Return the history from the usage and the request rate between these times, or None if they are too sparse."""
    lengths_s = np.diff(edges_s)
    usable = (per_s * lengths_s >= MIN_REQUESTS) & (busy_cores > 0.0)
    if usable.sum() < MIN_WINDOWS:
        return None
    lengths_s, per_s, cpu_s = lengths_s[usable], per_s[usable], busy_cores[usable] / per_s[usable]
    relative = cpu_s / np.average(cpu_s, weights=per_s * lengths_s)
    return CpuHistory(float(np.median(lengths_s)), float(relative.std()), _trend(relative, per_s))


def _trend(relative: np.ndarray, per_s: np.ndarray) -> tuple[float, float] | None:
    count = len(relative) // 3
    first, last = relative[:count], relative[-count:]
    if _ratio(per_s[:count], per_s[-count:]) > SAME_LOAD or _ratio(first, last) < MIN_CHANGE:
        return None
    # The median ignores the variance that a warm-up adds to the first third. A spike in the last one is noise.
    variances = [third.var(ddof=1) for third in (first, relative[count:-count], last)]
    noise = max(np.median(variances), variances[-1] / 2.0)
    is_significant = abs(first.mean() - last.mean()) > SIGNIFICANCE * math.sqrt(2.0 * noise / count)
    return (float(first.mean()), float(last.mean())) if is_significant else None


def _ratio(one: np.ndarray, other: np.ndarray) -> float:
    return float(max(one.mean() / other.mean(), other.mean() / one.mean()))
