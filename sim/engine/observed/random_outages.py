"""How much of the random faults the runs of an experiment may have missed."""

from collections.abc import Iterable
from typing import NamedTuple

UNSEEN_EVENTS = 3.0
"""The expected number of events that can hide behind none, with 95 % confidence: the rule of three."""


class RandomOutages(NamedTuple):
    """How often a random or recorded fault occurs, and how long it lasts on average."""

    per_s: float
    mean_s: float


def unseen_share(outages: Iterable[RandomOutages], measured_s: float) -> float:
    """Return the share of the time in three further outages of the longest kinds, at most that of all faults.

    Requests fail together, so the trials of an availability are its outages. More requests add no evidence.
    """
    share, left = 0.0, UNSEEN_EVENTS
    for per_s, mean_s in sorted(outages, key=lambda one: -one.mean_s) if measured_s > 0.0 else ():
        count = min(per_s * measured_s, left)
        share, left = share + count * mean_s / measured_s, left - count
    return min(share, 1.0)
