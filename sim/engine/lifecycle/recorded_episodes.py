"""The episodes of a fault whose outages come from a file: replayed, or resampled in weeks.

Resampling is the circular block bootstrap (Politis and Romano, A circular block-resampling procedure for stationary
data, 1992). The record is a circle, so every outage is equally likely to be drawn, also in a last partial week.
"""

import math
from collections.abc import Iterator
from functools import lru_cache

import numpy as np

from sim.core.compiled.draws import stream_key
from sim.core.distributions import Uniform, draw_many
from sim.core.spans import merged_spans
from sim.core.traffic.time_columns import DAY_S, WEEK_S
from sim.model import Recorded

CACHED_DRAWS = 8
"""The number of sequences of weeks that are kept, because all targets of a file ask for the same one."""


def recorded_episodes(when: Recorded, seed: int, replication: int) -> Iterator[tuple[float, float]]:
    """Yield the (start, end) of each outage in seconds; endlessly, unless the target is always or never down."""
    if not when.spans_s:
        return
    if when.spans_s == ((0.0, when.length_s),) and not when.is_resampled:
        yield 0.0, math.inf
        return
    until_s, yielded = when.length_s, 0
    while True:
        spans_s = recorded_episodes_until(when, seed, replication, until_s)
        complete = int(spans_s[:, 1].searchsorted(until_s))  # a later outage may still extend the others
        yield from map(tuple, spans_s[yielded:complete].tolist())
        until_s, yielded = 2.0 * until_s, complete


def recorded_episodes_until(when: Recorded, seed: int, replication: int, until_s: float) -> np.ndarray:
    """Return the (start, end) of the outages that start before `until_s`; shape (outages, 2).

    A larger `until_s` gives the same rows first, except that the last of them may end later.
    """
    if not when.spans_s or until_s <= 0.0:
        return np.empty((0, 2))
    if when.is_resampled:
        starts_s, ends_s = _resampled(when, int(stream_key(seed, replication, when.stream)), until_s)
    else:
        starts_s, ends_s = _replayed(when, until_s)
    is_due = starts_s < until_s
    return merged_spans(starts_s[is_due], ends_s[is_due])


def _replayed(when: Recorded, until_s: float) -> tuple[np.ndarray, np.ndarray]:
    """Return the starts and ends of the outages in all passes through the record that begin by `until_s`."""
    starts_s, ends_s = np.array(when.spans_s).T
    pass_starts_s = np.arange(until_s // when.length_s + 2)[:, None] * when.length_s
    # An outage that lasts to the end of a pass ends exactly where the next pass starts, whatever the rounding.
    all_ends_s = np.where(ends_s == when.length_s, pass_starts_s[1:], pass_starts_s[:-1] + ends_s)
    return (pass_starts_s[:-1] + starts_s).ravel(), all_ends_s.ravel()


def _resampled(when: Recorded, key: int, until_s: float) -> tuple[np.ndarray, np.ndarray]:
    """Return the starts and ends of the outages in all simulated weeks that begin before `until_s`, in order of time.

    Each recorded outage looks up the weeks that contain it, so the cost does not grow with the weeks that have none.
    """
    weeks, offsets_s = _drawn_weeks(key, when.length_s, math.ceil(until_s / WEEK_S))
    starts_s, ends_s = np.array(when.spans_s).T
    # A week that runs past the end of the record meets the outages of a second pass.
    starts_s, durations_s = np.append(starts_s, starts_s + when.length_s), np.tile(ends_s - starts_s, 2)
    first = offsets_s.searchsorted(starts_s - WEEK_S, side="right")
    counts = offsets_s.searchsorted(starts_s, side="right") - first
    outage = np.repeat(np.arange(starts_s.size), counts)
    draw = np.arange(outage.size) + (first - (np.cumsum(counts) - counts))[outage]
    simulated_s = weeks[draw] * WEEK_S + (starts_s[outage] - offsets_s[draw])
    order = np.argsort(simulated_s, kind="stable")
    return simulated_s[order], _ends_in_turn(simulated_s[order], durations_s[outage[order]])


def _ends_in_turn(starts_s: np.ndarray, durations_s: np.ndarray) -> np.ndarray:
    """Return the ends of a target's outages. One that finds it down adds its length, so that no downtime is lost."""
    uptimes_s = starts_s - (np.cumsum(durations_s) - durations_s)
    return np.asarray(starts_s + durations_s + (np.maximum.accumulate(uptimes_s) - uptimes_s))


@lru_cache(maxsize=CACHED_DRAWS)
def _drawn_weeks(key: int, length_s: float, count: int) -> tuple[np.ndarray, np.ndarray]:
    """Return the numbers of the first `count` simulated weeks and their offsets in the record, sorted by offset.

    Offsets are whole weeks or days if these divide the record, which keeps the weekday or the time of day of an outage.
    """
    offsets_s = length_s * draw_many(Uniform(0.0, 1.0), np.uint64(key), count)
    if step_s := next((step_s for step_s in (WEEK_S, DAY_S) if length_s % step_s == 0.0), None):
        offsets_s = offsets_s // step_s * step_s
    weeks = np.argsort(offsets_s)
    return weeks, offsets_s[weeks]
