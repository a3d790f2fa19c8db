"""Estimate how much concurrent work slows itself down, and from that its CPU share and the cores that it runs on.

Model: a share `s` of the work needs one of `c` cores, which are shared evenly, and the rest is a pure delay. With `n`
intervals in progress, each advances at 1 / `slowdown(n, s, c)` of its speed (a closed product-form network; Denning &
Buzen, ACM Computing Surveys 10(3), 1978).

The right `s` makes an interval's work independent of how many others were in progress *when it started*. The number
that it meets later is no evidence, because long intervals meet more others even where nothing is shared.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cache

import numpy as np

SHARES = np.sqrt(np.array([0.0, 0.001, 0.004, 0.015, 0.04, 0.09, 0.16, 0.25, 0.36, 0.5, 0.65, 0.82, 1.0, 1.3, 1.7]))
"""The candidate values for the fraction of work that needs a CPU. Those above 1 only keep the standard error meaningful
at the boundary."""
CORES = (1, 2, 3, 4, 6, 8, 12, 16, 24, 32, 48, 64)
MAX_LEVEL = 128
"""Maximum concurrency level that is distinguished. Higher levels are counted as this one."""
MAX_SAMPLES = 6000
BLOCKS = 30
"""Number of consecutive blocks of time that are treated as independent when the slowdown's standard error is
estimated."""
SIGNIFICANT = 4.0
"""Number of standard errors above which a slowdown counts as observed."""
MIN_OVERLAPS = 10
PARTIAL = 16.0
"""Chi-square penalty that the prior adds to an estimate whose CPU share is near 0 instead of 1."""
REJECTED = 9.0
"""A number of cores is rejected if its chi-square exceeds the best one's by this much."""


@dataclass(frozen=True)
class Intervals:
    """Time intervals in which traced requests did work that may need a CPU. All arrays have one entry per interval."""

    start_s: np.ndarray
    end_s: np.ndarray
    machine: np.ndarray
    """The machine number of each interval. Only intervals on the same machine compete for cores."""
    kind: np.ndarray
    """The group number of each interval. Intervals of one group should take equally long without CPU contention."""
    request: np.ndarray
    """The user request to which each interval belongs."""

    def __len__(self) -> int:
        return len(self.start_s)

    @property
    def duration_s(self) -> np.ndarray:
        return np.asarray(self.end_s - self.start_s)

    def select_rows(self, rows: np.ndarray) -> Intervals:
        return Intervals(self.start_s[rows], self.end_s[rows], self.machine[rows], self.kind[rows], self.request[rows])

    @staticmethod
    def concatenate(parts: list[Intervals]) -> Intervals:
        """Concatenate intervals; the kinds of different parts stay different."""
        offsets = np.cumsum([0, *(int(part.kind.max(initial=0)) + 1 for part in parts)])
        return Intervals(
            np.concatenate([part.start_s for part in parts]),
            np.concatenate([part.end_s for part in parts]),
            np.concatenate([part.machine for part in parts]),
            np.concatenate([part.kind + offset for part, offset in zip(parts, offsets, strict=False)]),
            np.concatenate([part.request for part in parts]),
        )

    def on_one_machine(self) -> Intervals:
        """Return the same intervals, all on one machine."""
        return replace(self, machine=np.zeros_like(self.machine))


class ConcurrencyTimeline:
    """The number of work intervals in progress on each machine, over time."""

    def __init__(self, intervals: Intervals) -> None:
        self.stride_s = 2.0 * float(np.ptp([intervals.start_s.min(), intervals.end_s.max()])) + 1e3
        edges_s = np.concatenate(self.times_on_shared_axis(intervals)[::-1])
        order = np.argsort(edges_s, kind="stable")
        self.times_s = edges_s[order]
        self.level = np.cumsum(np.where(order < len(intervals), -1, 1))
        """The number of intervals in progress from each time until the next."""

    def times_on_shared_axis(self, intervals: Intervals) -> tuple[np.ndarray, np.ndarray]:
        """Return the intervals' start and end times on one time axis, on which the machines are laid out one after
        another."""
        shift_s = intervals.machine * self.stride_s
        return intervals.start_s + shift_s, intervals.end_s + shift_s

    def concurrency_at_start(self, intervals: Intervals, offset_s: float = -1e-7) -> np.ndarray:
        """Return the number of concurrent work intervals `offset_s` after each interval's start; by default just before
        it."""
        index = np.searchsorted(self.times_s, self.times_on_shared_axis(intervals)[0] + offset_s, "right") - 1
        return np.asarray(np.where(index >= 0, self.level[index], 0))

    def integrate(self, intervals: Intervals, rates: np.ndarray) -> np.ndarray:
        """Integrate a rate that depends on the concurrency, `rates[concurrency]`, over each interval. Higher
        concurrencies than the table has use its last entry."""
        rate = rates[np.clip(self.level[:-1], 0, len(rates) - 1)] * (self.level[:-1] > 0)
        clock_s = np.append(0.0, np.cumsum(np.diff(self.times_s) * rate))
        start_s, end_s = self.times_on_shared_axis(intervals)
        return np.asarray(np.interp(end_s, self.times_s, clock_s) - np.interp(start_s, self.times_s, clock_s))

    def time_by_concurrency_level(self, intervals: Intervals, levels: int) -> np.ndarray:
        """Return the time that each work interval spends at each concurrency level, shape (intervals, levels)."""
        first, last = (np.searchsorted(self.times_s, edge_s) for edge_s in self.times_on_shared_axis(intervals))
        counts = last - first
        row = np.repeat(np.arange(len(first)), counts)
        piece = np.repeat(first - np.cumsum(counts) + counts, counts) + np.arange(counts.sum())
        cell = row * levels + np.clip(self.level[piece], 0, levels - 1)
        lengths_s = self.times_s[piece + 1] - self.times_s[piece]
        return np.bincount(cell, lengths_s, len(first) * levels).reshape(-1, levels)


def competing_intervals_at_start(intervals: Intervals, rivals: Intervals, offset_s: float = -1e-7) -> np.ndarray:
    """Count the work intervals of other requests (`rivals`) that are in progress at each interval's start.

    Parallel parts of one request are slow together for reasons of their own, such as the size of the request.
    """

    def by_request(part: Intervals) -> Intervals:
        return replace(part, machine=(part.machine * 7919 + part.request) % 1021)

    siblings = ConcurrencyTimeline(by_request(rivals)).concurrency_at_start(by_request(intervals), offset_s)
    return np.asarray(np.maximum(ConcurrencyTimeline(rivals).concurrency_at_start(intervals, offset_s) - siblings, 0))


@cache
def relative_speeds(share: float, cores: int, levels: int = MAX_LEVEL + 1) -> np.ndarray:
    """Return the speed of each interval while 0, 1 … `levels` - 1 are in progress; 1 is the speed of one alone."""
    count = np.arange(1, levels)
    if share <= 0.0:
        return np.ones(levels)
    if share >= 1.0:
        return np.append(1.0, 1.0 / (1.0 + share**2 * np.maximum(count / cores - 1.0, 0.0)))
    at_cores = np.append(0.0, np.cumsum(np.log(share / np.minimum(count, cores))))
    delayed = np.append(0.0, np.cumsum(np.log((1.0 - share) / count)))
    rest = np.subtract.outer(np.arange(levels), np.arange(levels))
    terms = np.where(rest >= 0, at_cores + delayed[np.maximum(rest, 0)], -np.inf)
    peak = terms.max(axis=1)
    log_constant = peak + np.log(np.exp(terms - peak[:, None]).sum(axis=1))
    return np.append(1.0, np.exp(-np.diff(log_constant)) / count)


@dataclass(frozen=True)
class SlowdownEstimate:
    """The estimated CPU share of some work, assuming one number of cores. The estimate is made on the scale of the
    share squared, where its error is about normal."""

    cores: int
    squared: float
    error: float
    misfit: float = 0.0
    """Chi-square of the dependence of duration on concurrency that this estimate leaves unexplained."""
    is_observed: bool = False

    @property
    def cpu_share(self) -> float:
        return self.cpu_share_bound(0.0)

    def cpu_share_bound(self, errors: float) -> float:
        """Return the share that lies `errors` standard errors above the estimate, clipped to [0, 1]."""
        if not math.isfinite(self.error):
            return float(errors > 0.0)
        return math.sqrt(min(max(max(self.squared, 0.0) + errors * self.error, 0.0), 1.0))


class SlowdownEstimator:
    """Estimates how much concurrent work intervals slow each other, to infer their CPU share and the number of cores.

    Args:
        by_request: take the intervals of one request as one sample. They must be sorted by request and start.
    """

    def __init__(self, intervals: Intervals, *, by_request: bool = False) -> None:
        timeline = ConcurrencyTimeline(intervals)
        self.levels = min(int(timeline.level.max()), MAX_LEVEL) + 1
        is_first = np.append(True, np.diff(intervals.request) != 0) if by_request else np.ones(len(intervals), bool)
        step = max(math.ceil(is_first.sum() * max(self.levels / 16, 1.0) / MAX_SAMPLES), 1)
        kept = (np.cumsum(is_first) - 1) % step == 0
        firsts = intervals.select_rows(kept & is_first)
        by_level = timeline.time_by_concurrency_level(intervals.select_rows(kept), self.levels)
        self.by_level = np.add.reduceat(by_level, np.flatnonzero(is_first[kept]))
        self.kind = np.unique(firsts.kind, return_inverse=True)[1]
        self.met, self.strangers = (
            timeline.concurrency_at_start(firsts),
            competing_intervals_at_start(firsts, intervals),
        )
        self.block = np.argsort(np.argsort(firsts.start_s, kind="stable")) * BLOCKS // len(firsts)
        typical_s = self._kind_means(self.by_level.sum(axis=1))
        self.weight = typical_s / max(float(typical_s.mean()), 1e-12)
        self.fit = cache(self._fit_cpu_share)

    def _kind_means(self, values: np.ndarray) -> np.ndarray:
        return np.asarray((np.bincount(self.kind, values) / np.bincount(self.kind))[self.kind])

    def _log_residuals(self, share: float, cores: int) -> np.ndarray:
        """Return the logarithm of each sample's work, corrected for the assumed slowdown, relative to the samples that
        do the same work. Very short samples count for little."""
        work_s = self.by_level @ relative_speeds(share, cores, self.levels)
        logs = np.log(work_s + 0.3 * self._kind_means(work_s) + 1e-9)
        return np.asarray(logs - self._kind_means(logs))

    def _fit_cpu_share(self, cores: int) -> SlowdownEstimate:
        """Estimate the CPU share for this number of cores."""
        excess = np.maximum(self.met + 1.0 - cores, 0.0)
        if np.count_nonzero(excess) < MIN_OVERLAPS or not np.ptp(excess):
            return SlowdownEstimate(cores, 0.0, math.inf, self._residual_chi_square(self._log_residuals(0.0, cores)))
        instrument = (excess - self._kind_means(excess)) * self.weight
        moments = [float(instrument @ self._log_residuals(0.0, cores))]
        noise = self._standard_error(instrument, self._log_residuals(0.0, cores))
        for share in SHARES[1:]:
            moments.append(min(float(instrument @ self._log_residuals(share, cores)), moments[-1] - 1e-12))
            if moments[-1] < min(moments[0], 0.0) - 2.0 * noise:
                break
        falling, squares = -np.array(moments), SHARES[: len(moments)] ** 2
        squared = float(np.interp(0.0, falling, squares))
        residuals = self._log_residuals(math.sqrt(squared), cores)
        remaining, centre = self._standard_error(instrument, residuals), min(max(falling[0], 0.0), falling[-1])
        low, high = np.clip([centre - 2.0 * remaining, centre + 2.0 * remaining], falling[0], falling[-1])
        slope = float(np.ptp(np.interp([low, high], falling, squares))) / max(high - low, 1e-12)
        error = max(float(slope * remaining), 1e-4) if slope else math.inf
        return SlowdownEstimate(
            cores, squared, error, self._residual_chi_square(residuals), self._is_slowdown_significant(cores, residuals)
        )

    def _is_slowdown_significant(self, cores: int, fitted: np.ndarray) -> bool:
        """Return whether concurrent other requests explain a significant part of the slowdown. Parallel parts of the
        same request do not count."""
        excess = np.minimum(np.maximum(self.met + 1.0 - cores, 0.0), self.strangers)
        instrument = (excess - self._kind_means(excess)) * self.weight
        is_frequent = np.count_nonzero(excess) >= MIN_OVERLAPS
        return bool(
            is_frequent
            and instrument @ self._log_residuals(0.0, cores) > SIGNIFICANT * self._standard_error(instrument, fitted)
        )

    def _standard_error(self, instrument: np.ndarray, residuals: np.ndarray) -> float:
        """Return the standard error of the sum of `instrument * residuals`: the larger of the estimates from single
        samples and from blocks of time."""
        terms = instrument * residuals
        by_period = np.bincount(self.block, terms - terms.mean())
        least = 0.02 * float(np.sqrt(instrument @ instrument))
        return max(float(np.sqrt(by_period @ by_period)), float(terms.std()) * math.sqrt(len(terms)), least)

    def _residual_chi_square(self, residuals: np.ndarray) -> float:
        weighted = residuals * self.weight
        squares = np.bincount(self.met, self.weight**2 * (residuals**2 + 0.05**2))
        return float(np.sum(np.bincount(self.met, weighted) ** 2 / np.maximum(squares, 1e-12)))

    def plausible_estimates(self, max_cores: int) -> list[SlowdownEstimate]:
        """Return the estimated CPU share for each number of cores that the data does not reject, the most plausible
        first."""
        counts = [cores for cores in CORES if cores <= max(min(max_cores, self.levels - 2), 1)]
        if not any(self.fit(cores).is_observed for cores in counts if cores in (1, 3, 8, 24)):
            return [self.fit(1)]

        observed = [estimate for estimate in map(self.fit, counts) if estimate.is_observed]
        possible = [observed[0], *(more for more in observed[1:] if more.squared - 2.0 * more.error <= 1.0)]
        dispersion = max(min(estimate.misfit for estimate in possible) / self.levels, 1.0)

        def penalty(estimate: SlowdownEstimate) -> float:
            """Return the score by which an estimate is ranked, lower being more plausible. Work that needs a core is
            usually all CPU time, and small machines are more common than large ones."""
            distance = (estimate.squared - 1.0) / estimate.error
            is_unusual = distance < 0.0 or estimate.cores > 1
            unusual = min(distance**2, PARTIAL * abs(estimate.squared - 1.0)) if is_unusual else 0.0
            return estimate.misfit / dispersion + unusual + math.log2(estimate.cores)

        found = sorted(possible, key=penalty)
        return [estimate for estimate in found if penalty(estimate) <= penalty(found[0]) + REJECTED]

    def min_cores_per_cpu_share(self) -> float:
        """Return the lowest ratio of cores to CPU share that is compatible with the data."""
        ratios = []
        for cores in CORES:
            ratios.append(cores / max(self.fit(cores).cpu_share_bound(2.5), 0.01))
            if cores >= min(ratios):
                break
        return min(ratios)

    def min_plausible_cores(self, share: float) -> int:
        """Return the fewest cores on which work with this CPU share would have been slowed as little as it was."""
        return next((cores for cores in CORES if self.fit(cores).cpu_share_bound(3.0) >= 0.8 * share), CORES[-1])


def regress_delay_shares(
    intervals: Intervals, delays_s: Sequence[np.ndarray], rivals: Sequence[np.ndarray]
) -> tuple[np.ndarray, np.ndarray]:
    """Return which share of each kind of possible delay really lengthened the intervals, with standard errors.

    This is an instrumental-variable regression. `rivals` has, for each kind, how many could cause it at the start.
    """
    kind = np.unique(intervals.kind, return_inverse=True)[1]

    def centred(values: np.ndarray) -> np.ndarray:
        return np.asarray(values - (np.bincount(kind, values) / np.bincount(kind))[kind])

    weight = np.sqrt((np.bincount(kind, intervals.duration_s) / np.bincount(kind))[kind])
    instruments = np.array([centred(np.sqrt(count.astype(float))) * weight for count in rivals])
    delays, length_s = np.column_stack([centred(delay_s) for delay_s in delays_s]), centred(intervals.duration_s)
    inverse = np.linalg.pinv(instruments @ delays)
    shares = inverse @ instruments @ length_s
    terms = inverse @ (instruments * (length_s - delays @ shares))
    return shares, np.sqrt(np.sum(terms**2, axis=1)) + 1e-3


def estimate_exclusive_time_share(intervals: Intervals, slack_s: float) -> tuple[float, float] | None:
    """Estimate the fraction of the work's time in which no other work can start, with its standard error.

    An event loop or an interpreter lock runs one burst at a time. Its queue is invisible: others do not take longer,
    they start later, right after the burst. Regular arrivals also avoid each other, but do not start in that way.
    Returns None where no such hand-overs are observed.
    """
    owner = intervals.request
    start_s, end_s = ConcurrencyTimeline(intervals).times_on_shared_axis(intervals)
    margin_s, starts_s = 1.5 * slack_s + 1e-4, np.sort(start_s)
    per_s = len(intervals) / max(len(np.unique(intervals.machine)) * float(np.ptp(intervals.start_s)), 1e-9)
    is_long = intervals.duration_s > 3.0 * margin_s
    inner = start_s[is_long] + margin_s, end_s[is_long] - margin_s
    expected = per_s * float(np.sum(inner[1] - inner[0]))
    observed = float(np.sum(np.searchsorted(starts_s, inner[1]) - np.searchsorted(starts_s, inner[0])))
    window_s = margin_s + min(0.1 * float(np.average(intervals.duration_s, weights=intervals.duration_s)), 0.002)
    order = np.argsort(start_s, kind="stable")
    following = order[np.minimum(np.searchsorted(starts_s, inner[1]), len(order) - 1)]
    gap_s = start_s[following] - end_s[is_long]
    handed = np.count_nonzero((owner[following] != owner[is_long]) & (np.abs(gap_s) < window_s))
    by_chance = per_s * (window_s + margin_s) * int(is_long.sum())
    if expected < MIN_OVERLAPS or handed < 1.5 * by_chance + SIGNIFICANT * math.sqrt(by_chance + 1.0):
        return None
    per_request = len(intervals) / len(np.unique(owner))
    error = math.sqrt((observed + 1.0) * per_request) / expected
    share = 1.0 - observed / expected
    return (share, error) if share > SIGNIFICANT * math.sqrt(per_request / expected) else None
