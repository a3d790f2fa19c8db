"""Quantiles pooled over replications.

The value is the quantile of all requests of all replications together. Requests of one replication depend on each
other, so its uncertainty comes from the replications: the delete-one jackknife (Efron & Tibshirani, An Introduction
to the Bootstrap, section 11; here one whole replication is deleted, which also keeps it consistent for quantiles, as
Shao & Wu 1989 show for large deleted groups).

The jackknife is taken of the share of requests beyond the value, not of the value itself, and the interval of that
share is carried back to latencies (Woodruff, Journal of the American Statistical Association 47, 1952). Requests of a
tail come in clusters, a busy period at a time, so the share is skewed like a count of few things: its interval is the
binomial one of as many independent requests as would have the jackknife's standard error, fewer by what Student's
factor takes (Korn & Graubard, Survey Methodology 24, 1998). Value ± Student's factor times the jackknife's error lies
wholly below the true p99 too often: at M/M/1, ρ = 0.7, in 6 to 8 % of intervals from five replications, where 2.5 % are
due.
"""

import math
from collections.abc import Sequence
from statistics import NormalDist

import numpy as np

from sim.core.compiled.histogram import BINS, BINS_PER_OCTAVE, HistogramRanks, bin_edges, quantile
from sim.core.statistics.availability import exact_binomial_interval
from sim.core.statistics.estimate import Estimate, withheld_estimate
from sim.core.statistics.inverse_cdf import beta_quantile
from sim.core.statistics.means import CONFIDENCE, ONE_REPLICATION, student_factor

TAIL_OBSERVATIONS_MIN = 10
ROUNDING = 1e-9
"""Relative error below which all replications are taken to agree exactly."""
RESOLUTION = 0.5 / BINS_PER_OCTAVE
"""Maximum relative error of a latency histogram bin's midpoint. Each quantile's confidence interval is widened by
it."""
AMONG_FAILURES = "so many requests failed that it is infinite"
REACHES_FAILURES = "so many requests failed that it may be infinite"
_EDGES = bin_edges()


def pooled_quantile(
    histograms: Sequence[np.ndarray], failures: Sequence[int], q: float, confidence: float = CONFIDENCE
) -> Estimate:
    """The q-quantile of latency over all replications.

    Args:
        histograms: of the successes, one a replication, each of shape (sim.core.compiled.histogram.BINS,).
        failures: requests that rank as +∞, one number a replication (zeros: the quantile of the successes alone).
    Returns: seconds. Withheld where all replications together have fewer than 10 observations beyond it;
        inf, without an interval, where the quantile falls among the failures.
    """
    sizes = [int(h.sum()) + f for h, f in zip(histograms, failures, strict=True)]
    short = _too_few_requests_reason(sizes, q)
    if short:
        return withheld_estimate(short)
    counts, failed = _pooled_histogram(histograms), sum(failures)
    value = quantile(counts, q, failed)
    if not np.isfinite(value):
        return Estimate(value, reason=AMONG_FAILURES)
    if np.count_nonzero(sizes) == 1:
        return Estimate(value, reason=ONE_REPLICATION)
    exact_s = interpolated_quantile(counts, q, failed)
    within = [count_below(h, exact_s) for h in histograms]
    few, many = share_interval(np.array(sizes) - within, np.array(sizes), confidence)
    if _too_few_requests_reason([min(sizes)], q):
        # Such small counts often agree by chance, so the interval is at least that of independent requests.
        fewest, most = exact_binomial_interval(round(sum(sizes) - sum(within)), sum(sizes), confidence)
        few, many = min(few, fewest), max(many, most)
    low = min(interpolated_quantile(counts, 1.0 - many, failed), value)
    high = max(interpolated_quantile(counts, 1.0 - few, failed), value)
    if not np.isfinite(high):
        return Estimate(value, reason=REACHES_FAILURES)
    return Estimate(value, max(low - RESOLUTION * value, 0.0), high + RESOLUTION * value)


def slower_share(
    histograms: Sequence[np.ndarray], failures: Sequence[int], limit_s: float, confidence: float
) -> tuple[float, float]:
    """Return the confidence interval of the share of requests that are slower than `limit_s` or fail.

    This can show that a quantile is below the limit even when too few requests are slow for the quantile to have an
    interval. It is never narrower than the interval for independent requests (Clopper & Pearson 1934). Requests in the
    limit's own bin may count on either side.
    """
    trials = np.array([int(h.sum()) + f for h, f in zip(histograms, failures, strict=True)])
    if not trials.any():
        return math.nan, math.nan
    own = min(int(np.searchsorted(_EDGES, limit_s, side="right")) - 1, BINS - 1)
    ends = []
    for first in (own + 1, own):
        hits = np.array([int(h[first:].sum()) + f for h, f in zip(histograms, failures, strict=True)])
        ends += [
            share_interval(hits, trials, confidence),
            exact_binomial_interval(int(hits.sum()), int(trials.sum()), confidence),
        ]
    return min(low for low, _ in ends), max(high for _, high in ends)


def share_interval(hits: np.ndarray, trials: np.ndarray, confidence: float) -> tuple[float, float]:
    """Return the confidence interval of the proportion `hits` / `trials`, where hits may be correlated within a
    replication. Both arrays have shape (replications,)."""
    share = float(hits.sum() / trials.sum())
    if np.count_nonzero(trials) < 2:  # no other replication to compare with
        return share, share
    error = jackknife_error((hits.sum() - hits) / (trials.sum() - trials))
    if error <= ROUNDING * share or not 0.0 < share < 1.0:
        return share, share
    normal_factor = NormalDist().inv_cdf(0.5 + confidence / 2)
    kept = (normal_factor / student_factor(len(hits) - 1, confidence)) ** 2
    independent = kept * share * (1.0 - share) / error**2
    tail, count = 0.5 * (1.0 - confidence), share * independent
    low = beta_quantile(count, independent - count + 1.0, tail)
    return low, beta_quantile(count + 1.0, independent - count, 1.0 - tail)


def leave_one_out_quantiles(histograms: Sequence[np.ndarray], failures: Sequence[int], q: float) -> np.ndarray:
    """Return the interpolated pooled quantile with each replication left out in turn, shape (replications,)."""
    counts, failed = _pooled_histogram(histograms), sum(failures)
    left_out = zip(histograms, failures, strict=True)
    return np.array([interpolated_quantile(counts - h, q, failed - f) for h, f in left_out])


def interpolated_quantile(counts: np.ndarray, q: float, failures: int) -> float:
    """Return a histogram's quantile, interpolated linearly within its bin.

    Unlike `sim.core.compiled.histogram.quantile`, it varies smoothly with the counts, as the jackknife requires.
    """
    ranks = HistogramRanks(counts)
    rank = q * (ranks.total + failures)
    if rank > ranks.total:
        return float("inf")
    index, cumulative = ranks.locate(math.ceil(rank))
    if counts[index] == 0:  # q = 0, below everything
        return float(_EDGES[index])
    share = 1.0 - (cumulative - rank) / counts[index]
    return float(_EDGES[index] + share * (_EDGES[index + 1] - _EDGES[index]))


def jackknife_error(deleted: np.ndarray) -> float:
    """Return the jackknife standard error from n leave-one-out estimates, shape (n,)."""
    n = len(deleted)
    return float(np.sqrt((n - 1) / n * np.sum((deleted - deleted.mean()) ** 2)))


def count_below(histogram: np.ndarray, latency_s: float) -> float:
    """Return the number of requests faster than `latency_s`, interpolated as in `interpolated_quantile`."""
    index = min(int(np.searchsorted(_EDGES, latency_s, side="right")), BINS) - 1
    share = min((latency_s - _EDGES[index]) / (_EDGES[index + 1] - _EDGES[index]), 1.0)
    return float(histogram[:index].sum() + histogram[index] * share)


def _pooled_histogram(histograms: Sequence[np.ndarray]) -> np.ndarray:
    pooled = np.zeros(BINS, np.int64)
    for histogram in histograms:
        pooled += histogram
    return pooled


def _too_few_requests_reason(sizes: Sequence[int], q: float) -> str:
    """Return why replications with `sizes` requests are too short for this quantile, or an empty string if they are
    not."""
    if not sizes:
        return "no replication has run"
    needed = int(np.ceil(TAIL_OBSERVATIONS_MIN / (1 - q) - 1e-6))
    if sum(sizes) < needed:
        return f"p{100 * q:g} needs at least {needed:,} requests in all runs"
    return ""
