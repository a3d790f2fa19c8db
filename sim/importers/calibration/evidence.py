"""Weight the measurements of load tests, and compute the residuals of a simulation against them.

A stage is a single run on a machine whose speed drifts by about 10 %. That drift moves the throughput at saturation by
as much, but latency by 1 / (1 - utilization) times as much, so latency has less weight near saturation.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import numpy as np

from sim.importers.loadtests.stage import Stage

THROUGHPUT_ERROR, LATENCY_ERROR = 0.03, 0.06
"""Assumed measurement errors of a load test, as standard deviations of the logarithm: of the throughput at saturation,
and of the p50 or mean latency at a low load."""
LEVEL_ERROR = 0.08
"""Standard deviation, on a log scale, of a measurement error common to all latencies, such as time spent in the load
generator."""
TAIL_FACTORS = {0.9: 2.0, 0.95: 2.5, 0.99: 4.0}
"""The standard error of each tail quantile, as a multiple of the median's."""
SATURATED_SLOWDOWN = 2.0
"""Factor over the lowest measured latency above which a closed-loop load test stage counts as saturated."""
QUICK_S = 0.5
"""Errors beside a tail latency below this are not taken for timeouts of queued requests."""
MEAN = 0.0
"""Sentinel that selects the mean where a quantile is expected."""


@dataclass(frozen=True)
class StageStatistics:
    """Measured or simulated statistics of one load-test stage. Latencies are those of successful requests; None means
    unknown."""

    throughput_per_s: float | None
    mean_s: float | None = None
    quantiles_s: Mapping[float, float] = field(default_factory=dict)
    error_share: float | None = None
    offered_per_s: float | None = None
    """The arrival rate that was actually drawn in the simulation of an open-loop stage."""

    def latency_s(self, statistic: float) -> float | None:
        """Return a quantile, or the mean for `MEAN`."""
        return self.mean_s if statistic == MEAN else self.quantiles_s.get(statistic)


def measured_statistics(stage: Stage) -> StageStatistics:
    """Return the measured throughput, latency and error share of a stage."""
    return StageStatistics(stage.throughput_per_s, stage.mean_s, dict(stage.quantiles_s), stage.error_share)


def typical_latency_s(stage: Stage) -> float | None:
    """Return the median latency of a stage, or else the mean, or else its lowest quantile."""
    return stage.quantiles_s.get(0.5) or stage.mean_s or min(stage.quantiles_s.values(), default=None)


@dataclass(frozen=True)
class StageObservation:
    """A load-test stage, classified by comparison with the other stages."""

    stage: Stage
    served_per_s: float | None
    """The stage's throughput per second, corrected for background errors: requests that fail even at a low load are
    counted as served, since they do not indicate overload."""
    slowdown: float
    """The stage's latency divided by the lowest latency of all stages."""
    is_overloaded: bool
    """Whether this open-loop load-test stage served clearly fewer requests than it was offered."""
    is_collapsed: bool
    """Whether this load-test stage had a lower throughput than another one, as when clients time out. Then it only
    gives a bound on the capacity."""

    @property
    def is_saturated(self) -> bool:
        """Whether the throughput of the stage measures the capacity."""
        if self.stage.is_open:
            return self.is_overloaded and not self.is_collapsed
        return self.slowdown >= SATURATED_SLOWDOWN and self.served_per_s is not None and not self.is_collapsed


class LoadTestEvidence:
    """The stages of all load tests, and the residuals of a simulation of them."""

    def __init__(self, stages: Sequence[Stage]) -> None:
        self.background_errors = _background_errors(stages)
        """The background error rate: the fraction of requests that fail regardless of the load. None if no stage counts
        errors."""
        served = [_served_per_s(stage, self.background_errors or 0.0) for stage in stages]
        latencies_s = [typical_latency_s(stage) for stage in stages]
        self.lowest_latency_s = min(filter(None, latencies_s), default=None)
        self.carried_per_s = max(filter(None, served), default=0.0)
        """The highest throughput of any stage."""
        self._peak_users = next(
            (stage.users for stage, rate in zip(stages, served, strict=True) if rate == self.carried_per_s), None
        )
        self.observations = [
            self._observe_stage(stage, served_per_s, latency_s)
            for stage, served_per_s, latency_s in zip(stages, served, latencies_s, strict=True)
        ]
        saturated = [entry.served_per_s for entry in self.observations if entry.is_saturated and entry.served_per_s]
        self.retrograde = [entry for entry in self.observations if self._is_past_peak(entry.stage, entry.served_per_s)]
        """The stages in which more users got clearly less throughput than fewer did."""
        saturated += [self.carried_per_s] if self.retrograde else []
        self.capacity_per_s = float(np.median(saturated)) if saturated else None
        """The throughput at saturation, if a stage measured it."""
        self.may_be_saturated = any(
            not entry.stage.is_open and entry.served_per_s == self.carried_per_s and _users_mostly_wait(entry.stage)
            for entry in self.observations
        )
        """Whether the highest throughput came from closed-loop users who mostly waited for responses, so that it may
        equal the capacity."""
        self.is_near_saturation = any(
            entry.is_overloaded or entry.slowdown >= SATURATED_SLOWDOWN for entry in self.observations
        )

    def _observe_stage(self, stage: Stage, served_per_s: float | None, latency_s: float | None) -> StageObservation:
        slowdown = latency_s / self.lowest_latency_s if latency_s and self.lowest_latency_s else 1.0
        is_overloaded = False
        if stage.rate_per_s and served_per_s is not None:
            noise = 1.0 / math.sqrt(stage.count) if stage.count else 0.0
            is_overloaded = served_per_s < (0.95 - noise) * stage.rate_per_s
        is_slow = is_overloaded or (not stage.is_open and slowdown >= SATURATED_SLOWDOWN)
        fails = (stage.error_share or 0.0) > (self.background_errors or 0.0) + 0.05
        is_collapsed = is_slow and (fails or not served_per_s) and (served_per_s or 0.0) <= 0.8 * self.carried_per_s
        is_collapsed = is_collapsed or self._is_past_peak(stage, served_per_s)
        return StageObservation(stage, served_per_s, slowdown, is_overloaded, is_collapsed)

    def _is_past_peak(self, stage: Stage, served_per_s: float | None) -> bool:
        has_more_users = (stage.users or 0) > (self._peak_users or math.inf) and _users_mostly_wait(stage)
        return has_more_users and served_per_s is not None and served_per_s < 0.85 * self.carried_per_s

    def latency_standard_error(self, entry: StageObservation) -> float:
        """Return the assumed measurement error of a load-test stage's median or mean latency, as the standard deviation
        of its logarithm."""
        sampling = 1.0 / math.sqrt(entry.stage.count or 1000)
        if not entry.stage.is_open or entry.stage.max_in_flight:
            return math.hypot(0.7 if entry in self.retrograde else 2.0 * LATENCY_ERROR, sampling)
        utilization = (entry.stage.rate_per_s or 0.0) / self.capacity_per_s if self.capacity_per_s else 0.0
        amplification = min(max(entry.slowdown, 1.0 / max(1.0 - utilization, 0.1)), 10.0)
        return amplification * math.hypot(LATENCY_ERROR, sampling)

    def throughput_ratio(
        self, entry: StageObservation, figures: StageStatistics, simulated_background: float
    ) -> float | None:
        """Return a load-test stage's simulated throughput divided by its measured one. Both are corrected for
        background errors (requests that fail regardless of the load)."""
        if entry.served_per_s is None:
            return None
        served_per_s = (figures.throughput_per_s or 0.0) / (1.0 - simulated_background)
        if figures.offered_per_s and entry.stage.rate_per_s and not entry.is_overloaded:
            # Both sides served what they were offered, so chance in the number of arrivals must not count.
            return max(served_per_s / figures.offered_per_s, 0.01)
        floor_per_s = 0.02 * (entry.stage.rate_per_s or entry.served_per_s or 1.0)
        return max(served_per_s, floor_per_s) / max(entry.served_per_s, floor_per_s)

    def _throughput_error(self, entry: StageObservation) -> float:
        if entry.is_collapsed:
            return 0.7
        is_highest = entry.served_per_s == self.carried_per_s and not entry.stage.is_open
        if entry.is_saturated or is_highest:
            return THROUGHPUT_ERROR
        return THROUGHPUT_ERROR * min(2.0 * entry.slowdown, 4.0)

    def residuals(
        self, simulated: Sequence[StageStatistics], simulated_background: float, level_error: float = LEVEL_ERROR
    ) -> np.ndarray:
        """Return the differences between the simulated and the measured load-test figures, in standard deviations.
        Differences beyond two standard deviations are damped."""
        throughputs, differences, errors = [], [], []
        for entry, figures in zip(self.observations, simulated, strict=True):
            if (ratio := self.throughput_ratio(entry, figures, simulated_background)) is not None:
                throughputs.append(math.log(ratio) / self._throughput_error(entry))
            for statistic, (measured_s, factor) in _compared_latencies(entry.stage).items():
                simulated_s = figures.latency_s(statistic)
                differences.append(math.log(max(simulated_s, 1e-6) / measured_s) if simulated_s is not None else 3.0)
                errors.append(factor * self.latency_standard_error(entry))
        weights = 1.0 / np.square(errors)
        level = float(weights @ differences / (weights.sum() + level_error**-2))
        scores = np.concatenate([throughputs, (np.array(differences) - level) / errors, [level / level_error]])
        return np.asarray(np.sign(scores) * np.sqrt(8.0 * (np.sqrt(1.0 + scores**2 / 4.0) - 1.0)))  # pseudo-Huber


def _users_mostly_wait(stage: Stage) -> bool:
    return stage.think_s <= (typical_latency_s(stage) or 0.0)


def _compared_latencies(stage: Stage) -> dict[float, tuple[float, float]]:
    """Return the latency statistics of a load-test stage that are compared with the simulation, each with its value and
    a factor on its assumed standard deviation."""
    central = {q: value for q, value in ((0.5, stage.quantiles_s.get(0.5)), (MEAN, stage.mean_s)) if value}
    found = {q: (value, math.sqrt(len(central))) for q, value in central.items()}  # they are not independent
    tail = {q: value for q, value in stage.quantiles_s.items() if value and (q in TAIL_FACTORS or not central)}
    return found | {q: (value, TAIL_FACTORS.get(q, 2.0) * math.sqrt(len(tail))) for q, value in tail.items()}


def _served_per_s(stage: Stage, background: float) -> float | None:
    if stage.throughput_per_s is not None:
        return stage.throughput_per_s / (1.0 - background)
    if stage.rate_per_s is not None:
        latency_s = typical_latency_s(stage) or 0.0
        if latency_s > 0.025 * (stage.duration_s or 60.0) and (stage.error_share or 0.0) < background + 0.05:
            return None  # a backlog may have grown all the time, and then the rate was not carried
        return stage.rate_per_s * min((1.0 - (stage.error_share or 0.0)) / (1.0 - background), 1.0)
    if stage.users and (latency_s := stage.mean_s or stage.quantiles_s.get(0.5) or 0.0):
        return stage.users / (stage.think_s + latency_s)
    return None


def _background_errors(stages: Sequence[Stage]) -> float | None:
    """Return the share of requests that fails regardless of the load."""
    counted = [stage for stage in stages if stage.error_share is not None]
    if not counted:
        return None
    lightest = min(counted, key=lambda stage: stage.error_share or 0.0)
    if _fails_without_queueing(lightest) and not _is_throughput_flat(lightest, counted):
        return min(lightest.error_share or 0.0, 0.99)
    shares = sorted(stage.error_share or 0.0 for stage in counted)
    is_steady = shares[1] - shares[0] < 0.03 if len(shares) > 1 else not counted[0].is_open
    return shares[0] if shares[0] < (0.25 if is_steady else 0.05) else 0.0


def _fails_without_queueing(stage: Stage) -> bool:
    """Return whether a stage's requests were answered too quickly for its errors to be those of an overload."""
    slowest_s = max([*stage.quantiles_s.values(), stage.mean_s or 0.0])
    return not stage.max_in_flight and 0.0 < slowest_s < min(QUICK_S, 0.5 * (stage.timeout_s or math.inf))


def _is_throughput_flat(lightest: Stage, stages: Sequence[Stage]) -> bool:
    """Return whether a clearly higher load gave no more successes, as behind a rate limit."""

    def successes_per_s(stage: Stage) -> float:
        return (stage.rate_per_s or 0.0) * (1.0 - (stage.error_share or 0.0))

    higher = [stage for stage in stages if (stage.rate_per_s or 0.0) > 1.2 * (lightest.rate_per_s or math.inf)]
    return bool(higher) and max(map(successes_per_s, higher)) < 1.1 * successes_per_s(lightest)
