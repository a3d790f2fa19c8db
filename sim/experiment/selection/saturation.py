"""Decide in which time windows a resource was saturated, for each of its members in one run.

A window is *full* if its utilization reaches `SATURATED`. Random bursts also fill a resource for a moment, so a full
window counts only within a stretch that chance does not explain, given the member's utilization in the rest of the run.
Nothing else enters the decision: no other member, run, fault or selected period. An accept queue is saturated
in the windows in which it drops a handshake.
"""

import math
from typing import NamedTuple

import numpy as np

from sim.experiment.selection.activity import Activity, ratio
from sim.experiment.selection.windowed import Measures, Windowed

SATURATED = 0.95
"""The utilization from which a window is full. A limit that rejects requests never quite reaches 100 %."""
NEARLY_SATURATED = 0.85
"""Windows above this utilization do not interrupt a stretch, if its mean still reaches `SATURATED`."""
USUAL_LOAD, NEVER_IDLE = 0.8, 0.995
"""A high utilization that is no saturation, and one that chance does not produce from it."""
CHANCE = 1e-5
"""A stretch counts if an M/M/1 queue grows that long, or stays busy for that long, with at most this probability."""
SHORTEST_QUEUE, LONGEST_QUEUE = 3.0, 100.0
"""The bounds of that length."""
SHORTEST_STRETCH = 3
"""The windows that a stretch needs if it has no long queue."""
MANY_UNITS, STANDARD_DEVIATIONS = 4, 4.0
LEAST_USUAL, MOST_USUAL = 0.01, 0.99
"""The bounds of the usual utilization, relative to that of a stretch, within which the formulas are used."""
FEWEST_WAITING = 0.5
"""The queue that a set of locks needs to be saturated. Among many locks, some are always held by chance."""
UNEXPLAINED_QUEUE = 5.0
"""The multiple of an M/M/1 queue's mean length from which a queue shows a saturation that the utilization hides."""


class _Member(NamedTuple):
    """The measured windows of one member."""

    utilization: np.ndarray
    available: np.ndarray
    """The weight of each window in a mean utilization; 0 while it does not run."""
    arrivals: np.ndarray
    waiting: np.ndarray | None
    units: float
    """The number of its cores or slots; 0 if it limits a rate, or has no fixed size."""


def saturated_windows(by_member: Measures, activity: Activity, exhausted_at: float = 0.0) -> np.ndarray:
    """Return a mask with shape (members, windows), given measures with a row for each member.

    Args:
        exhausted_at: for a resource whose utilization can hide a saturation, the units in use from which that can be
            so. A pool is measured for all clients and servers together, and a distributed lock is free in a handover.
    """
    used, is_measured = by_member["utilization"], activity.is_measured
    if drops := by_member.get("dropped_handshakes"):  # an accept queue; a burst overflows it within a part of a window
        return np.asarray((drops.amount > 0.0) & is_measured)
    utilization = ratio(used.amount, used.base)
    held, waiting, capacity = (_levels(by_member.get(name)) for name in ("held", "waiting", "capacity"))
    if waiting is not None and capacity is None:
        utilization = np.where(waiting >= FEWEST_WAITING, utilization, np.minimum(utilization, NEARLY_SATURATED))
    if exhausted_at and held is not None and waiting is not None and capacity is not None:
        is_hidden = _has_unexplained_queue(utilization, waiting, capacity / max(exhausted_at, 1.0))
        utilization = np.where(is_hidden & (held >= exhausted_at), 1.0, utilization)
    found = np.zeros(utilization.shape, bool)
    available, arrivals = np.broadcast_to(used.base, found.shape), _arrivals(by_member, found.shape)
    for row in np.flatnonzero((utilization[:, is_measured] >= SATURATED).any(axis=1)):
        own = (values[row, is_measured] for values in (utilization, available, arrivals))
        queue = None if waiting is None else waiting[row, is_measured]
        units = 0.0 if held is None or capacity is None else float(capacity[row].max())
        found[row, is_measured] = _saturated(_Member(next(own), next(own), next(own), queue, units))
    return found


def _levels(measure: Windowed | None) -> np.ndarray | None:
    return None if measure is None else ratio(measure.amount, measure.base)


def _arrivals(by_member: Measures, shape: tuple[int, ...]) -> np.ndarray:
    if "offered" in by_member:
        return by_member["offered"].amount
    return by_member["wait"].base if "wait" in by_member else np.zeros(shape)


def _has_unexplained_queue(utilization: np.ndarray, waiting: np.ndarray, parts: np.ndarray) -> np.ndarray:
    """Return the windows in which, as in both neighbours, more wait than an even load on all parts would explain."""
    even = np.minimum(utilization, MOST_USUAL)
    is_long = waiting >= SHORTEST_QUEUE + UNEXPLAINED_QUEUE * parts * even**2 / (1.0 - even)
    padded = np.pad(is_long, ((0, 0), (1, 1)), "edge")
    return np.asarray(padded[:, :-2] & is_long & padded[:, 2:])


def _saturated(member: _Member) -> np.ndarray:
    is_full, weights = member.utilization >= SATURATED, member.available
    has_run_long_enough = np.count_nonzero(weights) >= min(SHORTEST_STRETCH, len(weights))
    if has_run_long_enough and _is_full_throughout(member):
        return is_full
    counts = _in_unusual_stretch(member, is_full) | _in_unusual_stretch(member, member.utilization >= NEARLY_SATURATED)
    return np.asarray(is_full & counts)


def _is_full_throughout(member: _Member) -> bool:
    """Return whether a member's mean utilization reaches `SATURATED`, and not only by chance.

    With few requests, some of many members that are `USUAL_LOAD` busy reach it too. They have idle times and short
    queues.
    """
    mean = member.utilization @ member.available / (member.available.sum() or math.nan)
    if not mean >= SATURATED or mean >= NEVER_IDLE or member.waiting is None:
        return bool(mean >= SATURATED)
    # The work of n Poisson arrivals with exponential demands varies by sqrt(2 / n).
    deviations = (mean / USUAL_LOAD - 1.0) * math.sqrt(member.arrivals.sum() / 2.0)
    has_long_queue = member.waiting.mean() >= mean**2 / (1.0 - mean)
    is_uncounted = not member.arrivals.any()
    return bool(deviations >= STANDARD_DEVIATIONS or has_long_queue or is_uncounted)


def _in_unusual_stretch(member: _Member, is_inside: np.ndarray) -> np.ndarray:
    """Return the windows of those stretches of consecutive windows `is_inside` that are saturated beyond chance."""
    stretch = np.cumsum(~is_inside)

    def totals(values: np.ndarray | float) -> np.ndarray:
        return np.bincount(stretch, is_inside * values)

    busy = member.utilization * member.available
    own_busy, own_available = totals(busy), totals(member.available)
    level = ratio(own_busy, own_available)
    elsewhere = ratio(busy.sum() - own_busy, member.available.sum() - own_available)
    usual = np.clip(ratio(elsewhere, np.minimum(level, 1.0)), LEAST_USUAL, MOST_USUAL)
    arrivals = totals(member.arrivals)
    if member.waiting is None:  # it rejects what exceeds it
        is_unusual = _exceeds_poisson(arrivals, usual)
    else:
        long_queue = np.clip(math.log(CHANCE) / np.log(usual), SHORTEST_QUEUE, LONGEST_QUEUE)
        # The chance that an M/M/1 server stays busy for n arrivals falls like this factor to the power of n.
        many_arrivals = math.log(CHANCE) / np.log(4.0 * usual / (1.0 + usual) ** 2)
        is_unusual = totals(member.waiting >= long_queue[stretch]) > 0
        is_unusual |= (arrivals >= many_arrivals) & (totals(1.0) >= SHORTEST_STRETCH)
        # Many units are never all busy by chance, even if nothing can queue for them.
        is_unusual |= _exceeds_poisson(member.units, usual)
    return np.asarray(is_inside & (is_unusual & (level >= SATURATED))[stretch])


def _exceeds_poisson(count: np.ndarray | float, usual: np.ndarray) -> np.ndarray:
    """Return whether a count is far above a Poisson number whose mean is the share `usual` of it."""
    return np.asarray((count >= MANY_UNITS) & (count * (1.0 - usual) >= STANDARD_DEVIATIONS * np.sqrt(count * usual)))
