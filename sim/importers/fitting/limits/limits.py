"""Detect concurrency limits in the timestamps of spans. All timestamps of an instance come from one clock.

- `limit_from_delayed_starts`: while N requests run, others are present and do not start, though they usually start
  soon.
- `limit_from_immediate_starts`: arrival times are unknown, but with N running, the next starts the moment another ends.
- `limit_from_queueing`: the wait lies within the spans, whose durations match a queue in front of N servers.
"""

import heapq
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from scipy import special

from sim.importers.fitting.spans.recording import rows_by_group

LAGS_S = (2e-5, 1e-4, 3e-4, 1e-3, 2e-3, 4e-3, 1e-2)
"""Candidate delays between the end of one request and the start of a queued request that takes over its concurrency
slot."""
MAX_P_VALUE = 1e-6
MIN_WAITS = 5
STRAY = 0.02
"""Largest share of request starts that may appear to exceed a concurrency limit without refuting that limit."""
SIGNIFICANCE = 5.0
"""Threshold, in standard deviations, above which the evidence for a concurrency limit counts as significant."""
MAX_ROWS = 20_000
"""Maximum number of spans that are examined when searching for queueing time hidden within spans."""
Parts = Sequence[np.ndarray]
"""The indices of the spans of each instance, one array per instance."""


@dataclass(frozen=True)
class DetectedLimit:
    """A concurrency limit found in spans, with the waits that it caused."""

    size: int
    waited_s: np.ndarray
    """Each request's wait for the limit, in seconds, as far as the spans show it."""
    waits: int
    explains: float = 0.0
    """The amount of waiting that this limit explains. It ranks competing limits that were detected for the same
    requests."""
    lag_s: float = 0.0
    """Seconds for which a request keeps its concurrency slot after its span has ended. If negative, the part of a span
    that needs no slot."""


def concurrency_at_starts(
    start_s: np.ndarray, end_s: np.ndarray, parts: Parts, slack_s: float
) -> tuple[np.ndarray, np.ndarray]:
    """Return, at each start, the number of running requests (including this one) and the time since the last end."""
    level, lag_s = np.zeros(len(start_s), np.int64), np.full(len(start_s), np.inf)
    for rows in parts:
        rows = rows[np.argsort(start_s[rows], kind="stable")]
        ends = np.sort(np.maximum(end_s[rows], start_s[rows] + 1.01 * slack_s))
        ended = np.searchsorted(ends, start_s[rows] + slack_s, "right")
        level[rows] = np.arange(1, len(rows) + 1) - ended
        lag_s[rows] = np.where(ended > 0, start_s[rows] - ends[ended - 1], np.inf)
    return level, lag_s


def _concurrency_ceilings(level: np.ndarray, slack_s: float) -> Iterator[int]:
    """Yield the concurrency levels that several starts reach and hardly any exceeds, lowest first."""
    counts = np.bincount(level)
    above = len(level) - np.cumsum(counts)
    for size in np.flatnonzero((counts >= MIN_WAITS) & (above <= STRAY * len(level) + 1)).tolist():
        if size and above[size] <= STRAY * counts[size] + (slack_s > 1e-4):
            yield size


def limit_from_delayed_starts(
    start_s: np.ndarray, end_s: np.ndarray, gap_s: np.ndarray, kind: np.ndarray, parts: Parts, slack_s: float
) -> DetectedLimit | None:
    """Detect a limit from requests that are present but do not start while N others run. Return None if there is none.

    Without a limit, a gap that only a share p of its kind exceeds has had −ln p chances to end (its cumulative hazard).
    Chances that were all missed while N requests ran are evidence for a limit of N. No request is present behind a
    limit while all slots are busy, so a limit is detected only at its own location.

    Args:
        gap_s: how long each request was present before its start, working or waiting.
        kind: a group number, equal for rows whose gaps should be similar.
    """
    level = concurrency_at_starts(start_s, end_s, parts, slack_s)[0]
    for size in _concurrency_ceilings(level, slack_s):
        full_s, lag_s = _time_spent_at_concurrency_limit(start_s, end_s, gap_s, parts, size)
        full_s[(full_s <= slack_s) | (level > size)] = 0.0
        if np.count_nonzero(full_s) < MIN_WAITS:
            continue
        missed = _cumulative_hazards(gap_s, kind) * full_s / np.maximum(gap_s, 1e-9)
        if _concurrency_limit_evidence(missed, start_s, float(np.mean(end_s - start_s)), parts) < SIGNIFICANCE * (
            3 + np.sum(level > size)
        ):
            continue
        order = np.argsort(lag_s)
        usual_s = max(float(lag_s[order][np.searchsorted(np.cumsum(missed[order]), missed.sum() / 2.0)]), 0.0)
        waited = (lag_s <= 3.0 * usual_s + 2.0 * slack_s) & (gap_s > lag_s - usual_s)
        waited |= full_s > 0.5 * gap_s + np.median(gap_s)
        waits = int(np.count_nonzero(full_s[waited]))
        return DetectedLimit(size, _estimate_waits_from_gaps(gap_s, kind, waited), waits, float(full_s.sum()), usual_s)
    return None


def _time_spent_at_concurrency_limit(
    start_s: np.ndarray, end_s: np.ndarray, gap_s: np.ndarray, parts: Parts, size: int
) -> tuple[np.ndarray, np.ndarray]:
    """Return how long each request may have waited for a concurrency limit of `size`, and since when its slot was free.

    The n-th start needs the (n − size)-th end.
    """
    full_s, lag_s = np.zeros(len(start_s)), np.full(len(start_s), np.inf)
    for rows in (rows[np.argsort(start_s[rows], kind="stable")] for rows in parts if len(rows) > size):
        lag_s[rows[size:]] = start_s[rows[size:]] - np.sort(end_s[rows])[:-size]
        times_s = np.concatenate([start_s[rows], end_s[rows]])
        order = np.argsort(times_s, kind="stable")
        is_full = np.cumsum(np.repeat([1, -1], len(rows))[order])[:-1] >= size
        so_far = times_s[order], np.append(0.0, np.cumsum(np.diff(times_s[order]) * is_full))
        full_s[rows] = np.interp(start_s[rows], *so_far) - np.interp(start_s[rows] - gap_s[rows], *so_far)
    return full_s, lag_s


def _cumulative_hazards(gap_s: np.ndarray, kind: np.ndarray) -> np.ndarray:
    found = np.zeros(len(gap_s))
    for rows in rows_by_group(kind):
        found[rows[np.argsort(gap_s[rows], kind="stable")]] = -np.log1p(-(np.arange(len(rows)) + 0.5) / len(rows))
    return found


def _concurrency_limit_evidence(missed: np.ndarray, start_s: np.ndarray, apart_s: float, parts: Parts) -> float:
    """Return the evidence for a concurrency limit: how improbable the delayed starts would be without one.

    Simultaneous requests count once, with a cap, since a stall or a fan-out is a single event.
    """
    found = 0.0
    for rows in (rows[missed[rows] > 0.0] for rows in parts):
        moment = np.unique(start_s[rows] // max(apart_s, 1e-6), return_inverse=True)[1]
        np.maximum.at(most := np.zeros(len(rows)), moment, missed[rows])
        found += float(np.minimum(most, 3.0).sum())
    return found


def _estimate_waits_from_gaps(gap_s: np.ndarray, kind: np.ndarray, waited: np.ndarray) -> np.ndarray:
    """Estimate how long each request waited for a concurrency slot, from the idle gap before its span started.

    The waits are scaled so that, without them, delayed requests have the same mean gap as others of their group.
    """
    found = np.zeros(len(gap_s))
    for rows in rows_by_group(kind):
        mine, others = rows[waited[rows]], rows[~waited[rows]]
        more_s = gap_s[mine] - (gap_s[others].mean() if len(others) >= MIN_WAITS else gap_s[rows].min())
        if more_s.sum() > 0.0:
            found[mine] = np.maximum(more_s, 0.0) * more_s.sum() / np.maximum(more_s, 0.0).sum()
    return found


def limit_from_immediate_starts(
    start_s: np.ndarray, end_s: np.ndarray, parts: Parts, slack_s: float
) -> DetectedLimit | None:
    """Detect a concurrency limit from requests that start immediately after another ends, far more often than by
    chance. How long they were queued remains unknown."""
    level, lag_s = concurrency_at_starts(start_s, end_s, parts, slack_s)
    per_s = np.mean([len(rows) / max(np.ptp(start_s[rows]), 1e-9) for rows in parts if len(rows) > 1] or [np.inf])
    lags_s = [lag for lag in LAGS_S if slack_s <= lag <= max(0.3 * float(np.mean(end_s - start_s)), LAGS_S[0])]
    for size in _concurrency_ceilings(level, slack_s):
        full_s, below_s = lag_s[level == size], lag_s[(level < size) & (level >= size - 3)]
        for within_s in lags_s:
            waits, below = int(np.sum(full_s <= within_s)), np.mean(below_s <= within_s) if len(below_s) else 0.0
            usual = min(max(2.0 * per_s * (within_s + slack_s), 1.5 * below, 1e-3), 0.9)
            if waits >= MIN_WAITS and special.bdtrc(waits - 1, len(full_s), usual) < MAX_P_VALUE:
                quick_s = full_s[full_s <= 3.0 * within_s]
                return DetectedLimit(size, 0.0 * start_s, len(quick_s), lag_s=max(float(np.median(quick_s)), 0.0))
    return None


def limit_from_queueing(
    start_s: np.ndarray, end_s: np.ndarray, kind: np.ndarray, parts: Parts, slack_s: float
) -> DetectedLimit | None:
    """Detect a concurrency limit whose queueing time lies within the spans. Spans with equal `kind` do the same work.

    With N FIFO servers, a request begins service when the N-th last of its predecessors ends (Kiefer & Wolfowitz 1955).
    With the right N, no request ends before that, and subtracting the waits reduces the variance of the durations most.
    """
    found, length_s = concurrency_at_starts(start_s, end_s, parts, slack_s)[0] - 1, end_s - start_s
    if _concurrency_z_score(length_s, kind, found) < 2.0:
        return None
    ordered = [rows[np.argsort(start_s[rows], kind="stable")] for rows in parts]
    some = [rows[: max(MAX_ROWS // len(parts), 100)] for rows in ordered]
    rows, best = np.concatenate(some), (SIGNIFICANCE**2, 0, 0.0)
    for size in range(1, min(int(found.max()), 128) + 1):
        if (found[rows] >= size).sum() < 4 * MIN_WAITS:
            break
        wait_s = _fifo_waits(start_s, end_s, some, size)[rows]
        if np.mean((wait_s > length_s[rows] + slack_s)[found[rows] >= size]) > 2.0 * STRAY:
            continue
        free_s = _time_outside_limit(length_s[rows], kind[rows], wait_s)
        left_s = length_s[rows] - np.maximum(wait_s - free_s, 0.0)
        gain = len(rows) * np.log(
            _duration_variance_within_groups(length_s[rows], kind[rows])
            / _duration_variance_within_groups(left_s, kind[rows])
        )
        if gain < best[0] and best[1]:
            break
        before, after = (
            _concurrency_z_score(durations_s, kind[rows], found[rows]) for durations_s in (length_s[rows], left_s)
        )
        if gain > best[0] and abs(after) <= max(3.0, before / 4.0):
            best = gain, size, free_s
    _, size, free_s = best
    if not size:
        return None
    wait_s = np.clip(_fifo_waits(start_s, end_s, ordered, size) - free_s, 0.0, length_s)
    explains = len(kind) * (
        _duration_variance_within_groups(length_s, kind) - _duration_variance_within_groups(length_s - wait_s, kind)
    )
    return DetectedLimit(size, wait_s, int(np.count_nonzero(wait_s)), explains, -free_s)


def _fifo_waits(start_s: np.ndarray, end_s: np.ndarray, parts: Parts, size: int) -> np.ndarray:
    wait_s = np.zeros(len(start_s))
    for rows in parts:
        latest = [-np.inf] * size
        free_s = [heapq.heappushpop(latest, end) if end > latest[0] else latest[0] for end in end_s[rows].tolist()]
        wait_s[rows] = np.maximum(free_s - start_s[rows], 0.0)
    return wait_s


def _time_outside_limit(length_s: np.ndarray, kind: np.ndarray, wait_s: np.ndarray) -> float:
    """Estimate the part of a span that needs no concurrency slot, such as network time to a database; 0 if
    insignificant.

    That part overlaps with the wait, so requests that waited appear shorter by it once the wait is subtracted.
    """
    free_s, did_not_wait = 0.0, wait_s == 0.0
    usual_s = (np.bincount(kind, length_s * did_not_wait) / np.maximum(np.bincount(kind, did_not_wait), 1))[kind]
    for _ in range(3):
        short_s = (usual_s - length_s + wait_s)[wait_s > free_s]
        if len(short_s) < 4 * MIN_WAITS or short_s.mean() < 2.5 * short_s.std() / np.sqrt(len(short_s)):
            break
        free_s = min(float(short_s.mean()), float(np.quantile(length_s, 0.02)))
    return free_s


def _duration_variance_within_groups(length_s: np.ndarray, kind: np.ndarray) -> float:
    """Return the variance of span durations within groups of spans that do the same work (`kind`), with the longest 0.1
    % capped."""
    length_s = np.minimum(length_s, np.quantile(length_s, 0.999))
    return max(float(np.mean((length_s - _group_mean_per_row(length_s, kind)) ** 2)), 1e-14)


def _group_mean_per_row(values: np.ndarray, kind: np.ndarray) -> np.ndarray:
    """Return, for each row, the mean of `values` over all rows with the same `kind`."""
    return np.asarray((np.bincount(kind, values) / np.maximum(np.bincount(kind), 1))[kind])


def _duration_growth_with_concurrency(length_s: np.ndarray, kind: np.ndarray, found: np.ndarray) -> float:
    """Return how much durations grow with the concurrency found at their start. Outliers are capped."""
    relative = np.minimum(length_s / np.maximum(_group_mean_per_row(length_s, kind), 1e-9), 5.0)
    excess_concurrency = found - _group_mean_per_row(found, kind)
    return float(relative @ excess_concurrency) / max(float(np.sqrt(excess_concurrency @ excess_concurrency)), 1e-9)


def _concurrency_z_score(length_s: np.ndarray, kind: np.ndarray, found: np.ndarray) -> float:
    """Return the growth of durations with concurrency in standard deviations, which are at least 5 % of the mean."""
    spread = float(np.minimum(length_s / np.maximum(_group_mean_per_row(length_s, kind), 1e-9), 5.0).std())
    return _duration_growth_with_concurrency(length_s, kind, found) / max(spread, 0.05)
