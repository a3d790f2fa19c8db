"""How many at once: three signs of a limit in the times of spans. All times of an instance are of one clock.

- `held_back`: while N are at work, others are there and do not start, though they usually start soon.
- `handed_over`: nothing tells when they came. With N at work, the next starts the moment that another ends.
- `queued_inside`: the wait lies within the spans. They are as long as a queue in front of N servers makes them.
"""

from __future__ import annotations

import heapq
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from scipy import special

from sim.importers.fitting.recording import parts_of

LAGS_S = (2e-5, 1e-4, 3e-4, 1e-3, 2e-3, 4e-3, 1e-2)
"""From an end to the start that it allowed."""
CHANCE = 1e-6
LEAST_WAITS = 5
STRAY = 0.02
"""Share of the starts at a limit that may seem to be above it."""
SURE = 5.0
"""Standard deviations."""
MOST_ROWS = 20_000
"""Of a search for a queue inside."""
Parts = Sequence[np.ndarray]
"""The rows of each instance."""


@dataclass(frozen=True)
class Limit:
    size: int
    waited_s: np.ndarray
    """Of each row, as far as spans show it."""
    waits: int
    explains: float = 0.0
    """Of two limits that one search finds for the same requests, the true one explains more."""
    lag_s: float = 0.0
    """For so long a place is taken beyond its span; below 0: so much of a span needs no place."""


def at_once(start_s: np.ndarray, end_s: np.ndarray, parts: Parts, slack_s: float) -> tuple[np.ndarray, np.ndarray]:
    """At each start: how many are at work, with itself; and the time since the last end."""
    level, lag_s = np.zeros(len(start_s), np.int64), np.full(len(start_s), np.inf)
    for rows in parts:
        rows = rows[np.argsort(start_s[rows], kind="stable")]
        ends = np.sort(np.maximum(end_s[rows], start_s[rows] + 1.01 * slack_s))
        ended = np.searchsorted(ends, start_s[rows] + slack_s, "right")
        level[rows] = np.arange(1, len(rows) + 1) - ended
        lag_s[rows] = np.where(ended > 0, start_s[rows] - ends[ended - 1], np.inf)
    return level, lag_s


def _ceilings(level: np.ndarray, slack_s: float) -> Iterator[int]:
    """The levels that several starts reach, and hardly any exceeds; the lowest first."""
    counts = np.bincount(level)
    above = len(level) - np.cumsum(counts)
    for size in np.flatnonzero((counts >= LEAST_WAITS) & (above <= STRAY * len(level) + 1)).tolist():
        if size and above[size] <= STRAY * counts[size] + (slack_s > 1e-4):
            yield size


def held_back(
    start_s: np.ndarray, end_s: np.ndarray, gap_s: np.ndarray, kind: np.ndarray, parts: Parts, slack_s: float
) -> Limit | None:
    """`gap_s`: for how long each was there before its start, at work or waiting. `kind`: a number for rows whose gaps
    should be alike. Behind a limit nobody is there while all are at work, so a limit is found only where it is.

    Without a limit, a gap that only a share p of its kind exceeds has had −ln p chances to end (its cumulative
    hazard). Those that fell into times with N at work, and were all missed, speak for a limit of N.
    """
    level = at_once(start_s, end_s, parts, slack_s)[0]
    for size in _ceilings(level, slack_s):
        full_s, lag_s = _while_full(start_s, end_s, gap_s, parts, size)
        full_s[(full_s <= slack_s) | (level > size)] = 0.0
        if np.count_nonzero(full_s) < LEAST_WAITS:
            continue
        missed = _hazards(gap_s, kind) * full_s / np.maximum(gap_s, 1e-9)
        if _evidence(missed, start_s, float(np.mean(end_s - start_s)), parts) < SURE * (3 + np.sum(level > size)):
            continue
        order = np.argsort(lag_s)
        usual_s = max(float(lag_s[order][np.searchsorted(np.cumsum(missed[order]), missed.sum() / 2.0)]), 0.0)
        waited = (lag_s <= 3.0 * usual_s + 2.0 * slack_s) & (gap_s > lag_s - usual_s)
        waited |= full_s > 0.5 * gap_s + np.median(gap_s)
        waits = int(np.count_nonzero(full_s[waited]))
        return Limit(size, _beyond_usual(gap_s, kind, waited), waits, float(full_s.sum()), usual_s)
    return None


def _while_full(
    start_s: np.ndarray, end_s: np.ndarray, gap_s: np.ndarray, parts: Parts, size: int
) -> tuple[np.ndarray, np.ndarray]:
    """Of each row: how much of its gap passed with `size` at work; and the time since its place became free. The
    n-th start needs the (n − size)-th end."""
    full_s, lag_s = np.zeros(len(start_s)), np.full(len(start_s), np.inf)
    for rows in (rows[np.argsort(start_s[rows], kind="stable")] for rows in parts if len(rows) > size):
        lag_s[rows[size:]] = start_s[rows[size:]] - np.sort(end_s[rows])[:-size]
        times_s = np.concatenate([start_s[rows], end_s[rows]])
        order = np.argsort(times_s, kind="stable")
        is_full = np.cumsum(np.repeat([1, -1], len(rows))[order])[:-1] >= size
        so_far = times_s[order], np.append(0.0, np.cumsum(np.diff(times_s[order]) * is_full))
        full_s[rows] = np.interp(start_s[rows], *so_far) - np.interp(start_s[rows] - gap_s[rows], *so_far)
    return full_s, lag_s


def _hazards(gap_s: np.ndarray, kind: np.ndarray) -> np.ndarray:
    found = np.zeros(len(gap_s))
    for rows in parts_of(kind):
        found[rows[np.argsort(gap_s[rows], kind="stable")]] = -np.log1p(-(np.arange(len(rows)) + 0.5) / len(rows))
    return found


def _evidence(missed: np.ndarray, start_s: np.ndarray, apart_s: float, parts: Parts) -> float:
    """Rows of one moment count once, and not too much: a stall, or the calls of a fan-out, are one event."""
    found = 0.0
    for rows in (rows[missed[rows] > 0.0] for rows in parts):
        moment = np.unique(start_s[rows] // max(apart_s, 1e-6), return_inverse=True)[1]
        np.maximum.at(most := np.zeros(len(rows)), moment, missed[rows])
        found += float(np.minimum(most, 3.0).sum())
    return found


def _beyond_usual(gap_s: np.ndarray, kind: np.ndarray, waited: np.ndarray) -> np.ndarray:
    """The waits: without them, the gaps of those that waited are on average as long as the others of their kind."""
    found = np.zeros(len(gap_s))
    for rows in parts_of(kind):
        mine, others = rows[waited[rows]], rows[~waited[rows]]
        more_s = gap_s[mine] - (gap_s[others].mean() if len(others) >= LEAST_WAITS else gap_s[rows].min())
        if more_s.sum() > 0.0:
            found[mine] = np.maximum(more_s, 0.0) * more_s.sum() / np.maximum(more_s, 0.0).sum()
    return found


def handed_over(start_s: np.ndarray, end_s: np.ndarray, parts: Parts, slack_s: float) -> Limit | None:
    """Far more often than by chance. How long they waited is not known."""
    level, lag_s = at_once(start_s, end_s, parts, slack_s)
    per_s = np.mean([len(rows) / max(np.ptp(start_s[rows]), 1e-9) for rows in parts if len(rows) > 1] or [np.inf])
    lags_s = [lag for lag in LAGS_S if slack_s <= lag <= max(0.3 * float(np.mean(end_s - start_s)), LAGS_S[0])]
    for size in _ceilings(level, slack_s):
        full_s, below_s = lag_s[level == size], lag_s[(level < size) & (level >= size - 3)]
        for within_s in lags_s:
            waits, below = int(np.sum(full_s <= within_s)), np.mean(below_s <= within_s) if len(below_s) else 0.0
            usual = min(max(2.0 * per_s * (within_s + slack_s), 1.5 * below, 1e-3), 0.9)
            if waits >= LEAST_WAITS and special.bdtrc(waits - 1, len(full_s), usual) < CHANCE:
                quick_s = full_s[full_s <= 3.0 * within_s]
                return Limit(size, 0.0 * start_s, len(quick_s), lag_s=max(float(np.median(quick_s)), 0.0))
    return None


def queued_inside(
    start_s: np.ndarray, end_s: np.ndarray, kind: np.ndarray, parts: Parts, slack_s: float
) -> Limit | None:
    """With N servers, first come, first served, one begins when the N-th last of those before it ends (Kiefer &
    Wolfowitz 1955). With the right N, none ends before that, and taking out the waits lessens the spread of the lengths
    most. `kind`: a number for rows that do the same."""
    found, length_s = at_once(start_s, end_s, parts, slack_s)[0] - 1, end_s - start_s
    if _dependence(length_s, kind, found) < 2.0:
        return None
    ordered = [rows[np.argsort(start_s[rows], kind="stable")] for rows in parts]
    some = [rows[: max(MOST_ROWS // len(parts), 100)] for rows in ordered]
    rows, best = np.concatenate(some), (SURE**2, 0, 0.0)
    for size in range(1, min(int(found.max()), 128) + 1):
        if (found[rows] >= size).sum() < 4 * LEAST_WAITS:
            break
        wait_s = _waits(start_s, end_s, some, size)[rows]
        if np.mean((wait_s > length_s[rows] + slack_s)[found[rows] >= size]) > 2.0 * STRAY:
            continue
        free_s = _needs_no_place(length_s[rows], kind[rows], wait_s)
        left_s = length_s[rows] - np.maximum(wait_s - free_s, 0.0)
        gain = len(rows) * np.log(_spread(length_s[rows], kind[rows]) / _spread(left_s, kind[rows]))
        if gain < best[0] and best[1]:
            break
        before, after = (_dependence(of, kind[rows], found[rows]) for of in (length_s[rows], left_s))
        if gain > best[0] and abs(after) <= max(3.0, before / 4.0):
            best = gain, size, free_s
    _, size, free_s = best
    if not size:
        return None
    wait_s = np.clip(_waits(start_s, end_s, ordered, size) - free_s, 0.0, length_s)
    explains = len(kind) * (_spread(length_s, kind) - _spread(length_s - wait_s, kind))
    return Limit(size, wait_s, int(np.count_nonzero(wait_s)), explains, -free_s)


def _waits(start_s: np.ndarray, end_s: np.ndarray, parts: Parts, size: int) -> np.ndarray:
    wait_s = np.zeros(len(start_s))
    for rows in parts:
        latest = [-np.inf] * size
        free_s = [heapq.heappushpop(latest, end) if end > latest[0] else latest[0] for end in end_s[rows].tolist()]
        wait_s[rows] = np.maximum(free_s - start_s[rows], 0.0)
    return wait_s


def _needs_no_place(length_s: np.ndarray, kind: np.ndarray, wait_s: np.ndarray) -> float:
    """A part of a span that needs no place, such as the way to a database, passes while others hold theirs. So what
    is left of those that waited is shorter by that part. 0 where chance explains the difference."""
    free_s, calm = 0.0, wait_s == 0.0
    usual_s = (np.bincount(kind, length_s * calm) / np.maximum(np.bincount(kind, calm), 1))[kind]
    for _ in range(3):
        short_s = (usual_s - length_s + wait_s)[wait_s > free_s]
        if len(short_s) < 4 * LEAST_WAITS or short_s.mean() < 2.5 * short_s.std() / np.sqrt(len(short_s)):
            break
        free_s = min(float(short_s.mean()), float(np.quantile(length_s, 0.02)))
    return free_s


def _spread(length_s: np.ndarray, kind: np.ndarray) -> float:
    """The variance within kinds; the longest few count for less."""
    length_s = np.minimum(length_s, np.quantile(length_s, 0.999))
    return max(float(np.mean((length_s - _usual(length_s, kind)) ** 2)), 1e-14)


def _usual(values: np.ndarray, kind: np.ndarray) -> np.ndarray:
    """For each row the mean of its kind."""
    return np.asarray((np.bincount(kind, values) / np.maximum(np.bincount(kind), 1))[kind])


def _excess(length_s: np.ndarray, kind: np.ndarray, found: np.ndarray) -> float:
    """How much lengths grow with the number that they found; a few long ones count for little."""
    relative = np.minimum(length_s / np.maximum(_usual(length_s, kind), 1e-9), 5.0)
    crowd = found - _usual(found, kind)
    return float(relative @ crowd) / max(float(np.sqrt(crowd @ crowd)), 1e-9)


def _dependence(length_s: np.ndarray, kind: np.ndarray, found: np.ndarray) -> float:
    """The same in standard deviations; a spread below a twentieth of the mean counts as that."""
    spread = float(np.minimum(length_s / np.maximum(_usual(length_s, kind), 1e-9), 5.0).std())
    return _excess(length_s, kind, found) / max(spread, 0.05)
