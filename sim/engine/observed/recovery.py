"""Find when a run was back to normal after each fault or load spike.

A window is abnormal if its errors, its latency or a queue is clearly above normal: the level around that time in the
same run without faults or, lacking that run, the level of the earlier, undisturbed windows. A system has recovered at
the end of the last abnormal window, once it stays normal for a holding time.
docs/reference/recovery.md gives the thresholds.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from sim.core._scipy import special_for
from sim.core.names import BacklogName
from sim.core.statistics.availability import exact_binomial_interval
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.engine.observed.windows import OutcomeWindows, scope_outcome_windows

OUT_OF_MEMORY = " out of memory"
"""The suffix of the name under which a run records an instance's out-of-memory kill among its faults."""
SIGNIFICANCE = 1e-4
"""A window has recovered if its failure count has at least this probability at the baseline failure rate. One in 10,000
windows of a healthy system then looks affected."""
LEVEL_FACTOR, LEVEL_DEVIATIONS = 1.5, 4.0
"""A latency or a queue is abnormal above this multiple of its normal mean plus this many standard deviations."""
QUEUE_SLACK = 5.0
"""The number of additional waiting requests or messages that is always normal, also in a queue that was empty."""
FEWEST_WINDOWS = 5
"""The fewest windows that show the normal level before a disturbance, or the recovery after it."""
NEARBY_WINDOWS = 15
"""The normal level of a window is taken from this many windows on either side of it in the fault-free run."""
FEWEST_REQUESTS = 10
"""The holding time lasts for at least this many requests, since a window without requests always looks normal."""

NO_DISTURBANCE = "there is no fault or load spike after the warm-up"
NO_END = "the fault or spike does not end within the run"
NO_TIME_BEFORE = f"fewer than {FEWEST_WINDOWS} windows lie between the warm-up and the first fault or spike"
NO_TIME_AFTER = f"the run ends less than {FEWEST_WINDOWS} windows after the fault or spike"
CUT_SHORT = "the end of the run or the next fault leaves less time than a recovery takes"


class Recovery(NamedTuple):
    """The recovery from one disturbance."""

    time_s: float
    """Seconds from its end until all was normal; inf if that did not happen within the run, nan if not measured."""
    detail: str = ""
    """The signal that was abnormal longest, such as `the queue of db`, or the reason why nothing was measured."""


@dataclass(frozen=True, slots=True)
class _Level:
    """A time series of shape (windows,) that is abnormal when it is high. Windows without a value are nan."""

    label: str
    values: np.ndarray
    slack: float = 0.0

    def abnormal_mask(self, normal: np.ndarray, fault_free: _Level | None = None) -> np.ndarray:
        """Return the windows that exceed the level of the fault-free run, or else of the `normal` windows, together
        with a neighbour. A single window is usually one slow request."""
        before = self.values[normal & np.isfinite(self.values)]
        if len(before) < 2:
            return np.zeros(len(normal), bool)
        limit = LEVEL_FACTOR * before.mean() + LEVEL_DEVIATIONS * before.std(ddof=1)
        if fault_free is not None:
            nearby = nearby_values(fault_free.values)
            local = LEVEL_FACTOR * nearby.mean(axis=1) + LEVEL_DEVIATIONS * nearby.std(axis=1)
            limit = np.where(nearby.count(axis=1) >= FEWEST_WINDOWS, local.filled(0.0), limit)
            limit = np.fmax(limit, LEVEL_FACTOR * fault_free.values)
        known = np.flatnonzero(~np.isnan(self.values))
        high = np.pad((self.values > limit + self.slack)[known], 1)
        mask = np.zeros(len(normal), bool)
        mask[known] = high[1:-1] & (high[:-2] | high[2:])
        return mask


def nearby_values(values: np.ndarray, reach: int = NEARBY_WINDOWS) -> np.ma.MaskedArray:
    """Return the values around each window, with shape (windows, 2 * reach + 1). Missing ones are masked."""
    padded = np.pad(values.astype(float), reach, constant_values=np.nan)
    nearby = np.lib.stride_tricks.sliding_window_view(padded, 2 * reach + 1)
    return np.ma.MaskedArray(np.nan_to_num(nearby), np.isnan(nearby))


def _exceeds_count(counts: np.ndarray, usual: np.ndarray) -> np.ndarray:
    """Return which counts are above the usual ones by more than Poisson noise."""
    return np.asarray(counts > usual + LEVEL_DEVIATIONS * np.sqrt(usual))


def _low_throughput_mask(ok: np.ndarray, usual: float, users: int) -> np.ndarray:
    """Return the windows in which closed-loop users complete too few requests, and do not catch up within one cycle.

    Users may send in rounds with pauses between them, from the start or because an outage has synchronized them.
    """
    cycle = min(round(users / usual) + 1, len(ok)) if usual > 0.0 else 1
    ahead = np.pad(np.convolve(ok, np.ones(cycle) / cycle, "valid"), (0, cycle - 1), "edge")
    lowest = usual / LEVEL_FACTOR - LEVEL_DEVIATIONS * math.sqrt(usual)
    return np.asarray((ok < lowest) & (ahead < lowest))


def plausible_failures_mask(
    failed: np.ndarray, ended: np.ndarray, failed_before: int, ended_before: int, weight: np.ndarray | float = 1.0
) -> np.ndarray:
    """Return which counts of `failed` out of `ended` requests are plausible at the failure rate seen before. In a
    sampled run, one in `weight` of them was simulated."""
    failed, ended, highest = failed // weight, ended // weight, np.max(weight, initial=1.0)
    failed_before, ended_before = math.ceil(failed_before / highest), math.ceil(ended_before / highest)
    rate = exact_binomial_interval(failed_before, ended_before)[1] if ended_before else 0.0
    return np.asarray(special_for(np.size(failed)).bdtrc(failed - 1.0, ended.astype(np.int64), rate) >= SIGNIFICANCE)


def end_of_impact_s(windows: OutcomeWindows, abnormal: np.ndarray, end_s: float, hold_s: float) -> float:
    """Return the first time from `end_s` on after which no window is `abnormal` for `hold_s` seconds."""
    while (late := abnormal & (windows.end_s > end_s) & (windows.start_s < end_s + hold_s)).any():
        end_s = float(windows.end_s[late].max())
    return end_s


def consumed_queues(run: Run) -> set[str]:
    """Return the names of the queues that some service consumes."""
    return set(run._callers)


def disturbance_intervals(run: Run, outline: Outline) -> list[tuple[float, float]]:
    """Return the start and end in seconds of the faults, rollouts and load spikes, in order; overlaps are merged.

    A fault that covers all the measured time, or ends before it, is part of the normal state. Running out of memory is
    an effect, not a disturbance.
    """
    episodes = [(start_s, end_s) for name, start_s, end_s in run.faults if not name.endswith(OUT_OF_MEMORY)]
    merged: list[tuple[float, float]] = []
    for start_s, end_s in sorted([*episodes, *(spike for source in outline.sources for spike in source.spikes)]):
        if start_s >= run.end_s or end_s <= run.warmup_s or (start_s <= run.warmup_s and end_s >= run.duration_s):
            continue
        if merged and start_s <= merged[-1][1]:
            merged[-1] = merged[-1][0], max(merged[-1][1], end_s)
        else:
            merged.append((start_s, end_s))
    return merged


def find_recoveries(run: Run, outline: Outline, fault_free: Run | None = None) -> list[Recovery]:
    """Return the recovery from each disturbance of a run, or a single entry that says why none is measured."""
    intervals = disturbance_intervals(run, outline)
    if not intervals:
        return [Recovery(math.nan, NO_DISTURBANCE)]
    if not outline.sources:
        return [Recovery(math.nan, "there is no traffic")]
    if run.stopped is not None:
        return [Recovery(math.inf)]
    signals = _Signals(run, outline, fault_free)
    windows = signals.windows
    normal = windows.measured & (windows.end_s <= intervals[0][0] + windows.slack_s)
    if normal.sum() < FEWEST_WINDOWS:
        return [Recovery(math.nan, NO_TIME_BEFORE)]
    found: list[Recovery] = []
    unrecovered_ends_s: list[float] = []
    shortest_s, observed_until_s, label = FEWEST_WINDOWS * outline.run.window_s, run.end_s, ""
    next_starts_s = [*(start_s for start_s, _ in intervals[1:]), math.inf]
    for (start_s, end_s), next_s in zip(intervals, next_starts_s, strict=True):
        if end_s + shortest_s > run.end_s + windows.slack_s:
            found.append(Recovery(math.nan, NO_END if end_s >= run.end_s else NO_TIME_AFTER))
            observed_until_s = start_s
            break
        recovered_s, label = signals.back_to_normal(normal, end_s, next_s)
        unrecovered_ends_s.append(end_s)
        if math.isfinite(recovered_s):  # otherwise the clock keeps running through the next disturbance
            found += [Recovery(recovered_s - earlier_s, label) for earlier_s in unrecovered_ends_s]
            unrecovered_ends_s.clear()
            normal = normal | ((windows.start_s >= recovered_s) & (windows.end_s <= next_s))
    if unrecovered_ends_s:
        needed_s = max([shortest_s, *(one.time_s for one in found if not math.isnan(one.time_s))])
        had_time = observed_until_s - unrecovered_ends_s[0] + windows.slack_s >= needed_s
        found.append(Recovery(math.inf, label) if had_time else Recovery(math.nan, CUT_SHORT))
    return found


class _Signals:
    """The time series of a run by which its recovery is judged."""

    def __init__(self, run: Run, outline: Outline, fault_free: Run | None = None) -> None:
        self._twin = None if fault_free is None else _Signals(fault_free, outline)
        self._outline = outline
        self._sources = {source.name: scope_outcome_windows(run, "source", source.name) for source in outline.sources}
        self._levels = list(_levels_of(run, outline))
        self.windows = next(iter(self._sources.values()))

    def back_to_normal(self, normal: np.ndarray, end_s: float, next_s: float) -> tuple[float, str]:
        """Return when all was normal again after `end_s`, and the last signal to be so. The time is inf if the next
        disturbance (at `next_s`) or the end of the run came first."""
        windows = self.windows
        after = (windows.end_s > end_s) & (windows.end_s <= next_s + windows.slack_s)
        if not after.any():
            return math.inf, ""
        masks = {label: mask & after for label, mask in self._abnormal_masks(normal)}
        recovered_s = end_of_impact_s(windows, np.any(list(masks.values()), axis=0), end_s, self._hold_s(normal))
        last = [label for label, mask in masks.items() if (mask & (windows.end_s == recovered_s)).any()]
        remaining = np.flatnonzero(after & (windows.end_s > recovered_s))
        if last and len(remaining) < (2 if math.isinf(next_s) else 1):
            return math.inf, last[0]
        if lasting := self._lasting_errors(normal, remaining):
            return math.inf, lasting
        return recovered_s, last[0] if last else ""

    def _hold_s(self, normal: np.ndarray) -> float:
        """Return how long all must stay normal: failures are recorded as late as the clients' timeouts allow."""
        requests = sum(float(source.offered[normal].sum()) for source in self._sources.values())
        sparse_s = FEWEST_REQUESTS * float(self.windows.length_s[normal].sum()) / max(requests, 1.0)
        window_s = self._outline.run.window_s
        return max(self._outline.patience_s + window_s, FEWEST_WINDOWS * window_s, sparse_s)

    def _abnormal_masks(self, normal: np.ndarray) -> Iterator[tuple[str, np.ndarray]]:
        twin_levels = {level.label: level for level in self._twin._levels} if self._twin else {}
        for level in self._levels:
            yield level.label, level.abnormal_mask(normal, twin_levels.get(level.label))
        for source in self._outline.sources:
            windows = self._sources[source.name]
            failed, ended = windows.unsuccessful_requests, windows.ended
            before = int(failed[normal].sum()), int(ended[normal].sum())
            plausible = plausible_failures_mask(failed, ended, *before, windows.weight)
            twin = self._twin._sources[source.name] if self._twin else None
            if twin:
                plausible |= ~_exceeds_count(failed, nearby_values(twin.unsuccessful_requests, 2).max(axis=1))
            yield f"the error rate of {source.name}", ~plausible
            if source.is_closed:  # users who hang send nothing, so they cause neither errors nor latencies
                usual = float((twin.ok[twin.measured] if twin else windows.ok[normal]).mean())
                yield f"the throughput of {source.name}", _low_throughput_mask(windows.ok, usual, source.users)

    def _lasting_errors(self, normal: np.ndarray, remaining: np.ndarray) -> str:
        """Return the error rate that is raised in each third of the `remaining` windows, though too little to show in
        single windows; "" if there is none."""
        if len(remaining) < 3 * FEWEST_WINDOWS:
            return ""
        thirds: Sequence[np.ndarray] = np.array_split(remaining, 3)
        for name, windows in self._sources.items():
            ended, failed = windows.finished_requests, windows.finished_requests - windows.good
            sums = [np.array([counts[third].sum() for third in thirds]) for counts in (failed, ended)]
            if self._twin:
                usual = self._twin._sources[name].unsuccessful_requests
                if not _exceeds_count(sums[0], np.array([usual[third].sum() for third in thirds])).all():
                    continue
            allowed = min(LEVEL_FACTOR * failed[normal].sum(), ended[normal].sum())
            weight = float(np.max(windows.weight))
            if not plausible_failures_mask(sums[0], sums[1], int(allowed), int(ended[normal].sum()), weight).any():
                return f"the error rate of {name}"
        return ""


def _levels_of(run: Run, outline: Outline) -> Iterator[_Level]:
    """Yield the backlog of each consumed queue, the queue of each service, and the mean latency of each source."""
    consumed = consumed_queues(run)
    for name, columns in run.windows.columns_of_kind("queue"):
        if str(BacklogName.parse(name).queue) in consumed:
            yield _Level(f"the backlog of {name}", columns["in_system"], QUEUE_SLACK)
    for service in outline.services:
        if queues := [c["queue"] for _, c in run.windows.columns_of_scopes("instance", service.all_instances)]:
            yield _Level(f"the queue of {service.name}", np.sum(queues, axis=0), QUEUE_SLACK)
    for name, columns in run.windows.columns_of_kind("source"):
        yield _Level(f"the latency of {name}", columns["latency_mean_s"])
