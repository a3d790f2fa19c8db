"""Differences between two variants that ran on the same random numbers.

Replication r of one variant and replication r of the other share their draws: they are a pair. The difference is formed
within each pair, and its uncertainty comes from the spread of the differences (Law, Simulation Modeling and Analysis,
5th ed., sections 10.2.1 and 11.2); noise that the two have in common cancels.
"""

import math
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from sim.core.statistics.availability import FEW
from sim.core.statistics.contrast import Contrast, FailureCounts
from sim.core.statistics.estimate import NAN
from sim.core.statistics.means import ONE_REPLICATION
from sim.core.statistics.pooling import pooled_value, pseudo_values
from sim.core.statistics.quantiles import RESOLUTION, jackknife_error, leave_one_out_quantiles, pooled_quantile
from sim.core.statistics.special import stdtr

ROUNDING = 1e-12
"""Relative spread below which the differences between paired runs are treated as floating-point error."""
SAME = "every replication gave the same difference"


def mean_contrast(base: Sequence[float], other: Sequence[float]) -> Contrast:
    """Return the paired difference of means, with one value per replication and Student's t interval."""
    pair = np.array([base, other], dtype=float)
    n = pair.shape[1]
    undefined = int(np.isnan(pair).any(axis=0).sum())
    if n == 0:
        return Contrast(NAN, reason="no replication has run")
    if undefined:
        return Contrast(NAN, reason=f"undefined in {undefined} of {n} replications")
    if infinite := int(np.isinf(pair).any(axis=0).sum()):
        return Contrast(
            float(pair[1].mean()) - float(pair[0].mean()), reason=f"infinite in {infinite} of {n} replications"
        )
    difference = pair[1] - pair[0]
    value = float(difference.mean())
    if n == 1:
        return Contrast(value, reason=ONE_REPLICATION)
    return _build_difference(
        value, difference.std(ddof=1) / math.sqrt(n), pair.std(axis=1, ddof=1) / math.sqrt(n), pair
    )


def pooled_contrast(
    base: tuple[Sequence[float], Sequence[float]], other: tuple[Sequence[float], Sequence[float]]
) -> Contrast:
    """Return the difference of two weighted means, with the error of a paired jackknife.

    Each variant is (values, weights), with one of each per replication. A pair of runs of which one has no weight adds
    to the values, but not to the error.
    """
    value = pooled_value(*other) - pooled_value(*base)
    pair = np.array([pseudo_values(*base), pseudo_values(*other)])
    is_paired = ~np.isnan(pair).any(axis=0)
    if math.isnan(value) or not is_paired.any():
        return replace(mean_contrast(*pair.tolist()), value=value)
    return replace(mean_contrast(*pair[:, is_paired].tolist()), value=value)


def share_contrast(
    base: tuple[Sequence[int], Sequence[int]],
    other: tuple[Sequence[int], Sequence[int]],
    what: str = "requests",
    factor: float = 1.0,
) -> Contrast:
    """Return the difference of the pooled success shares, other − factor · base.

    Each variant is (successes, trials), with one count per replication. With fewer than 10 failures (or successes) in
    total, the interval is at least as wide as the exact binomial one. With none, it is that bound, never ±0.
    """
    scaled = [factor * share for share in _success_shares(*base)]
    contrast = pooled_contrast((scaled, base[1]), (_success_shares(*other), other[1]))
    trials = (sum(base[1]), sum(other[1]))
    counts = FailureCounts((trials[0] - sum(base[0]), trials[1] - sum(other[0])), trials, factor)
    if math.isnan(contrast.value) or not counts.are_failures_rare:
        return contrast
    total = f"in {sum(trials):,} {what}"
    if sum(counts.bad) == 0:
        return replace(contrast, counts=counts, reason=f"no failure {total}: a bound")
    if sum(counts.bad) == sum(trials):
        return replace(contrast, counts=counts, reason=f"no success {total}: a bound")
    if math.isnan(contrast.error):
        return contrast
    reason = (
        f"fewer than {FEW} failures (or successes) {total}: the interval is at least as wide as the exact binomial one"
    )
    return replace(contrast, counts=counts, reason=reason)


def quantile_contrast(
    base: tuple[Sequence[np.ndarray], Sequence[int]],
    other: tuple[Sequence[np.ndarray], Sequence[int]],
    q: float,
    factor: float = 1.0,
) -> Contrast:
    """Return the difference of pooled quantiles, other − factor · base, with a paired jackknife error.

    `base` and `other` are (histograms, failures), as for `pooled_quantile`. The result is withheld if either quantile
    is withheld or both are infinite, and infinite if exactly one is.
    """
    pooled = [pooled_quantile(*variant, q) for variant in (base, other)]
    if sum(math.isinf(estimate.value) for estimate in pooled) == 1 and not any(math.isnan(e.value) for e in pooled):
        return _infinite_quantile_difference([_failed_shares(*variant) for variant in (base, other)], q)
    missing = next((estimate for estimate in pooled if not math.isfinite(estimate.value)), None)
    if missing is not None:
        return Contrast(NAN, reason=missing.reason)
    value = pooled[1].value - factor * pooled[0].value
    bare = next((estimate for estimate in pooled if not estimate.has_interval), None)
    if bare is not None:
        return Contrast(value, reason=bare.reason)
    deleted = np.array([factor * leave_one_out_quantiles(*base, q), leave_one_out_quantiles(*other, q)])
    errors = np.array([jackknife_error(row) for row in deleted])
    contrast = _build_difference(value, jackknife_error(deleted[1] - deleted[0]), errors, deleted)
    return replace(contrast, resolution=RESOLUTION * (factor * pooled[0].value + pooled[1].value), reason="")


def sign_test(one: int, other: int) -> float:
    """Return the two-sided p-value of no difference, given how many pairs differ in each direction.

    This is McNemar's mid-p test (Fagerland, Lydersen & Laake, BMC Medical Research Methodology 13:91, 2013).
    """
    pairs, fewer = one + other, min(one, other)
    if one == other:
        return 1.0
    tail = sum(math.comb(pairs, count) for count in range(fewer)) + 0.5 * math.comb(pairs, fewer)
    return 2.0 * tail / 2.0**pairs


def _failed_shares(histograms: Sequence[np.ndarray], failures: Sequence[int]) -> np.ndarray:
    return np.array([f / (int(h.sum()) + f) for h, f in zip(histograms, failures, strict=True)])


def _infinite_quantile_difference(failed: Sequence[np.ndarray], q: float) -> Contrast:
    """Return the difference of two variants' q-quantiles when one is infinite, as over 1 - q of its requests fail.

    The p-value is the larger of two t-tests on the replications' failure shares (an intersection–union test, Berger
    1982, which needs no adjustment).
    """
    worse = max(failed, key=lambda shares: float(shares.mean()))
    value = math.inf if worse is failed[1] else -math.inf
    p = max(_t_test_p_value(shares - (1.0 - q)) for shares in failed)
    return Contrast(value, infinite_p=p, reason=f"{float(f'{100 * worse.mean():.3g}'):g} % of the requests failed")


def _t_test_p_value(values: np.ndarray) -> float:
    """Return the two-sided t-test p-value for a mean of 0, or 1 if there is only one value."""
    if len(values) < 2:
        return 1.0
    error = float(values.std(ddof=1)) / math.sqrt(len(values))
    if error == 0.0:
        return 0.0 if values.mean() else 1.0
    return float(2.0 * stdtr(len(values) - 1, -abs(float(values.mean())) / error))


def _build_difference(value: float, error: float, errors: np.ndarray, pair: np.ndarray) -> Contrast:
    """Build the `Contrast` (difference of two variants) from the standard errors of the difference and of each variant.
    `pair` holds the variants' values, shape (2, replications)."""
    n = pair.shape[1]
    exact = error <= ROUNDING * float(np.abs(pair).max())
    return Contrast(
        value,
        0.0 if exact else float(error),
        n - 1,
        float(np.hypot(*errors)),
        _welch_degrees(errors, n),
        correlation(pair[0], pair[1]),
        reason=SAME if exact else "",
    )


def _welch_degrees(errors: np.ndarray, n: int) -> float:
    """Return the Welch–Satterthwaite degrees of freedom for two samples of size n."""
    fourth = float(np.sum(errors**4))
    return float(np.sum(errors**2) ** 2 * (n - 1) / fourth) if fourth > 0.0 else float(n - 1)


def correlation(x: np.ndarray, y: np.ndarray) -> float:
    """Return Pearson's correlation, or nan if either sample is constant up to rounding."""
    centred = [values - values.mean() for values in (x, y)]
    sizes = [float(np.sqrt(np.sum(c**2))) for c in centred]
    if any(size <= ROUNDING * float(np.abs(v).max()) for size, v in zip(sizes, (x, y), strict=True)):
        return NAN
    return float(np.clip(np.sum(centred[0] * centred[1]) / (sizes[0] * sizes[1]), -1.0, 1.0))


def _success_shares(good: Sequence[int], trials: Sequence[int]) -> list[float]:
    return [g / n if n else NAN for g, n in zip(good, trials, strict=True)]
