"""Turn the individual requests of a load test into stages."""

import math
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import groupby, pairwise

import numpy as np

from sim.core.errors import DsimError
from sim.importers.loadtests.rows import unsent_notes, with_notes
from sim.importers.loadtests.segments import MIN_BINS, Period, steady_rate_periods, steady_user_count_periods
from sim.importers.loadtests.stage import QUANTILES, Stage, think_time_s

MAX_BINS = 900
MIN_REQUESTS = 20
"""Minimum number of requests for a period of steady load to count as a load-test stage."""
FEWEST_REQUESTS = 4
"""Minimum number of requests in a file without such a period. Fewer give no median."""
MIN_STEP_BINS = 8
"""Minimum number of time bins in a stage of a closed-loop test. A shorter change of rate is a stall or the end of the
test."""
_MAX_RAMP_SHARE = 0.2
"""Share of a run's requests between its steady periods above which these ramps become stages too."""
_MIN_RAMP_LATENCIES = 5.0
"""Minimum duration of a stage within a ramp, in mean latencies. A shorter one is far from a steady state."""
LONGEST_PAUSE_S = 30.0
"""Longest pause between requests, in seconds, within one load test; a longer one separates two tests in one file."""


@dataclass(frozen=True)
class LoadTestRequests:
    """All requests of a test, in any order. The first three arrays have one entry for each request."""

    start_s: np.ndarray
    latency_s: np.ndarray
    is_ok: np.ndarray
    users: np.ndarray | None = None
    """The number of active users at each request of a closed test."""
    dropped_s: np.ndarray = field(default_factory=lambda: np.zeros(0))
    """The times at which the tester should have sent a request but had no free worker."""
    max_in_flight: int | None = None
    """The number of workers of a tester that dropped requests."""
    paced: bool | None = None
    """Whether the requests were evenly spaced, where the times are too coarse to show it."""

    def select_rows(self, rows: np.ndarray) -> LoadTestRequests:
        """Return the requests with these indices."""
        users = None if self.users is None else self.users[rows]
        return replace(
            self, start_s=self.start_s[rows], latency_s=self.latency_s[rows], is_ok=self.is_ok[rows], users=users
        )


def cut_into_stages(requests: LoadTestRequests, source: str) -> list[Stage]:
    """Return one stage for each period of steady load. Raises: DsimError if there are too few requests."""
    if len(requests.start_s) < FEWEST_REQUESTS:
        noun = "request" if len(requests.start_s) == 1 else "requests"
        raise DsimError(f"has {len(requests.start_s)} {noun}; at least {FEWEST_REQUESTS} are needed")
    requests = requests.select_rows(np.argsort(requests.start_s, kind="stable"))
    gaps_s = np.diff(requests.start_s)
    pause_s = max(LONGEST_PAUSE_S, 50.0 * float(np.median(gaps_s)), 2.0 * float(requests.latency_s.max()))
    stages: list[Stage] = []
    runs = np.split(np.arange(len(requests.start_s)), np.flatnonzero(gaps_s > pause_s) + 1)
    for rows in runs:
        if len(rows) >= MIN_REQUESTS:
            stages += drop_recovery_stages(
                list(
                    _ContinuousRun(
                        requests if len(rows) > len(gaps_s) else requests.select_rows(rows), source, requests.start_s[0]
                    ).steady_stages()
                )
            )
    for rows in [] if stages else [rows for rows in runs if len(rows) >= FEWEST_REQUESTS]:
        stages += _ContinuousRun(requests.select_rows(rows), source, requests.start_s[0]).average_stage()
    if not stages:
        raise DsimError(f"has no period of steady load with at least {MIN_REQUESTS} requests; test for longer")
    stages = with_notes(stages, *unsent_notes(len(requests.dropped_s), source))
    total = len(requests.start_s) + len(requests.dropped_s)
    if (unused := total - sum(stage.count or 0 for stage in stages)) > 0:
        note = f"Left out: {unused:,} of {total:,} requests of {source} (outside steady load)."
        successes = int(requests.is_ok.sum())
        mean_s = float(requests.latency_s[requests.is_ok].mean()) if successes else 0.0
        return with_notes(stages, note, *bias_notes(stages, mean_s, 1.0 - successes / total, source))
    return stages


def bias_notes(stages: list[Stage], whole_s: float, error_share: float, source: str) -> Iterator[str]:
    """Report if the stages differ from the whole test by more than a tenth in mean latency or error rate."""
    successes = [(stage.count or 0) * (1.0 - (stage.error_share or 0.0)) for stage in stages]
    if not sum(successes):
        return
    used_s = float(np.average([stage.mean_s or 0.0 for stage in stages], weights=successes))
    is_timed = all(stage.mean_s for stage, count in zip(stages, successes, strict=True) if count)
    if whole_s and is_timed and not math.isclose(used_s, whole_s, rel_tol=0.1):
        whole_ms, used_ms = 1e3 * whole_s, 1e3 * used_s
        yield f"The mean latency is {whole_ms:,.1f} ms in all of {source}, but {used_ms:,.1f} ms in the part used."
    used = 1.0 - sum(successes) / sum(stage.count or 0 for stage in stages)
    if not math.isclose(used, error_share, rel_tol=0.1, abs_tol=0.01):
        whole = 100 * error_share
        yield f"The error rate is {whole:.1f} % in all of {source}, but {100 * used:.1f} % in the part used."


def drop_recovery_stages(stages: list[Stage]) -> list[Stage]:
    """Leave out lower loads that follow an overload, as long as they still suffer from its backlog."""
    kept: list[Stage] = []
    for stage in stages:
        before = kept[-1] if kept else None
        if before and before.rate_per_s and stage.rate_per_s and stage.rate_per_s < before.rate_per_s:
            fastest = min(kept, key=lambda other: mean_or_median_s(other) or math.inf)
            was_overloaded = (before.throughput_per_s or 0.0) < 0.85 * before.rate_per_s
            fails_more = (stage.error_share or 0.0) > (fastest.error_share or 0.0) + 0.02
            is_slow = (mean_or_median_s(stage) or math.inf) > 3.0 * mean_or_median_s(fastest)
            if was_overloaded and (fails_more or is_slow):
                note = f"Left out {stage.source}: it began with the backlog of an overload."
                kept[-1] = replace(before, notes=(*before.notes, note))
                continue
        kept.append(stage)
    return kept


def mean_or_median_s(stage: Stage) -> float:
    """Return the mean latency, or else the median; 0 if neither is known."""
    return stage.mean_s or stage.quantiles_s.get(0.5, 0.0)


class _ContinuousRun:
    """Requests without a long pause, sorted by their start."""

    def __init__(self, requests: LoadTestRequests, source: str, origin_s: float) -> None:
        self.requests, self.source, self.origin_s = requests, source, origin_s
        start_s = requests.start_s
        self.end_s = start_s + requests.latency_s
        self.timeout_s = _infer_timeout_s(requests)
        length_s = float(start_s[-1] - start_s[0])
        if length_s <= 0.0:
            raise DsimError("all requests have the same time; must have the time at which each request was sent")
        # Times in whole seconds stand for the second that follows them.
        is_coarse = bool((start_s == np.round(start_s)).all())
        length_s += 1.0 if is_coarse else length_s / (len(start_s) - 1)
        bin_s = float(math.ceil(length_s / MAX_BINS))
        self.edges_s = start_s[0] + bin_s * np.arange(max(round(length_s / bin_s), 1) + 1)
        self.edges_s[-1] = start_s[0] + length_s
        self.is_coarse = is_coarse

    def steady_stages(self) -> Iterator[Stage]:
        periods = self._steady_periods()
        stages = {period: self._steady_stage(*period, is_whole=len(periods) == 1) for period in periods}
        unsteady = sum(self._count(*period) for period in periods if not stages[period])
        uses_ramps = any(stages.values()) and unsteady > _MAX_RAMP_SHARE * len(self.end_s)
        for is_ramp, group in groupby(periods, lambda period: stages[period] is None):
            adjacent = list(group)
            if is_ramp and uses_ramps:
                yield from self._ramp_stages(adjacent[0][0], adjacent[-1][1])
            else:
                yield from filter(None, map(stages.get, adjacent))

    def _steady_stage(self, first: int, last: int, is_whole: bool) -> Stage | None:
        if last - first < MIN_BINS and not is_whole:
            return None
        if last - first >= 2 * MIN_BINS:  # the load may change anywhere within the bins at an edge
            first, last = first + (first > 0), last - (last < len(self.edges_s) - 1)
        return self._build_stage(float(self.edges_s[first]), float(self.edges_s[last]))

    def _ramp_stages(self, first: int, last: int) -> Iterator[Stage]:
        """Cut a range of bins with a changing load into the shortest stages that have enough requests."""
        cuts = [first]
        for cut in range(first, last - MIN_BINS + 1):
            if cut - cuts[-1] >= MIN_BINS and min(self._count(cuts[-1], cut), self._count(cut, last)) >= MIN_REQUESTS:
                cuts.append(cut)
        for from_s, to_s in pairwise(self.edges_s[[*cuts, last]].tolist()):
            stage = self._build_stage(from_s, to_s)
            if stage and to_s - from_s >= _MIN_RAMP_LATENCIES * (stage.mean_s or 0.0):
                yield replace(stage, notes=(f"The load of {stage.source} is not steady, so its average is used.",))

    def _count(self, first: int, last: int) -> int:
        """Return the number of requests in a range of bins."""
        return int(np.ptp(np.searchsorted(self.requests.start_s, self.edges_s[[first, last]])))

    def average_stage(self) -> list[Stage]:
        """Return the whole run as one stage, until its last response."""
        end_s = max(float(self.edges_s[-1]), float(self.end_s.max()) + 1e-6)
        stage = self._build_stage(float(self.edges_s[0]), end_s, FEWEST_REQUESTS)
        assert stage
        notes = [f"{self.source} is too short to show a steady load, so its average is used."]
        if len(self.end_s) < MIN_REQUESTS:
            notes.append(
                f"{stage.source} has only {len(self.end_s)} requests, so its figures are rough; test for longer."
            )
        return with_notes([stage], *notes)

    def _steady_periods(self) -> list[Period]:
        requests = self.requests
        counts = np.histogram(np.concatenate([requests.start_s, requests.dropped_s]), self.edges_s)[0]
        if requests.users is None:
            return steady_rate_periods(counts)
        middles = np.searchsorted(requests.start_s, (self.edges_s[1:] + self.edges_s[:-1]) / 2.0)
        periods = steady_user_count_periods(requests.users[np.minimum(middles, len(requests.users) - 1)])
        if len(periods) > 3:
            return periods
        found = []
        for first, last in periods:  # with a fixed number of users, a timer may still change the rate
            steps = [
                (first + a, first + b) for a, b in steady_rate_periods(counts[first:last]) if b - a >= MIN_STEP_BINS
            ]
            found += steps if len(steps) > 1 else [(first, last)]
        return found

    def _build_stage(self, from_s: float, to_s: float, min_requests: int = MIN_REQUESTS) -> Stage | None:
        requests, duration_s = self.requests, to_s - from_s
        rows = slice(*np.searchsorted(requests.start_s, [from_s, to_s]))
        latency_s, is_ok = requests.latency_s[rows], requests.is_ok[rows]
        if len(latency_s) < min_requests:
            return None
        dropped = int(((requests.dropped_s >= from_s) & (requests.dropped_s < to_s)).sum())
        count, good_s = len(latency_s) + dropped, latency_s[is_ok]
        quantiles = [q for q in QUANTILES if len(good_s) * (1.0 - q) >= 2.0]
        stage = Stage(
            source=f"{self.source}, {from_s - self.origin_s:.0f} to {to_s - self.origin_s:.0f} s",
            duration_s=duration_s,
            rate_per_s=count / duration_s,
            throughput_per_s=float((requests.is_ok & (self.end_s >= from_s) & (self.end_s < to_s)).sum()) / duration_s,
            count=count,
            mean_s=float(good_s.mean()) if len(good_s) else None,
            quantiles_s={q: float(np.quantile(good_s, q)) for q in quantiles},
            error_share=1.0 - len(good_s) / count,
            timeout_s=self.timeout_s,
        )
        users = self._constant_concurrency(rows, duration_s) if requests.users is None else self._mean_users(rows, to_s)
        if users and not dropped:
            think_s = think_time_s(float(users), count / duration_s, float(latency_s.mean()))
            return replace(stage, rate_per_s=None, users=max(round(users), 1), think_s=think_s)
        gaps_s = np.diff(requests.start_s[rows])
        paced = bool(gaps_s.std() < 0.5 * gaps_s.mean()) if requests.paced is None else requests.paced
        if self.is_coarse and requests.paced is None:
            per_second = np.unique(requests.start_s[rows], return_counts=True)[1]
            paced = bool(per_second.var() < 0.25 * per_second.mean() and per_second.mean() > 3.0)
        return replace(stage, paced=paced, max_in_flight=requests.max_in_flight if dropped else None)

    def _mean_users(self, rows: slice, to_s: float) -> float:
        """Return the time average of the users, as Little's law needs it. In a ramp, that over requests is higher."""
        assert self.requests.users is not None
        return float(np.average(self.requests.users[rows], weights=np.diff(self.requests.start_s[rows], append=to_s)))

    def _constant_concurrency(self, rows: slice, duration_s: float) -> int | None:
        """Return the number of requests in flight if it was constant, as in a closed loop without think time."""
        if self.is_coarse or self.requests.paced:
            return None
        start_s, latency_s = self.requests.start_s[rows], self.requests.latency_s[rows]
        ended = np.searchsorted(np.sort(self.end_s), start_s + 0.01 * np.median(latency_s), side="right")
        most = int(np.quantile(np.arange(rows.start, rows.stop) + 1 - ended, 0.95))
        is_full = most >= 1 and 0.95 * most <= latency_s.sum() / duration_s <= 1.05 * most
        # A client that gives up after a fixed time also has a constant number in flight.
        return most if is_full and self.timeout_s is None else None


def _infer_timeout_s(requests: LoadTestRequests) -> float | None:
    """Return the time after which many requests failed, if no request succeeded much later."""
    failed_s, good_s = requests.latency_s[~requests.is_ok], requests.latency_s[requests.is_ok]
    if len(failed_s) < 5:
        return None
    limit_s = float(np.quantile(failed_s, 0.75))
    is_cluster = np.mean(np.abs(failed_s - limit_s) < 0.03 * limit_s) > 0.4
    is_longest = not len(good_s) or (np.quantile(good_s, 0.999) < 1.03 * limit_s and np.median(good_s) < 0.8 * limit_s)
    is_rare = np.sum(good_s > 0.97 * limit_s) < np.sum(failed_s > 0.97 * limit_s)
    return float(f"{limit_s:.2g}") if is_cluster and is_longest and is_rare and limit_s >= 0.05 else None
