"""When a fault strikes, and for how long."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count

import numpy as np

from sim.core.compiled.draws import stream_key
from sim.core.distributions import draw_many
from sim.model import Fault, Once, Renewal

DRAWN_AT_ONCE = 64


def episodes(fault: Fault, seed: int, replication: int) -> Iterator[tuple[float, float]]:
    """(start, end) of each episode in s, without end where they are random; an end of inf: it lasts."""
    when = fault.when
    if isinstance(when, Once):
        yield when.at_s, float("inf") if when.for_s is None else when.at_s + when.for_s
        return
    for block in random_episodes(fault, when, seed, replication):
        yield from map(tuple, block.tolist())


def random_episodes(
    fault: Fault, when: Renewal, seed: int, replication: int, at_once: int = DRAWN_AT_ONCE
) -> Iterator[np.ndarray]:
    """The same as arrays of `at_once` rows.

    Episode n of a random fault draws from its streams (its entry's and its target's) at position n: another target or
    another fault changes nothing of it.
    """
    well, struck = (stream_key(seed, replication, f"{fault.stream}:{which}") for which in ("mtbf", "mttr"))
    now_s = 0.0
    for first in count(step=at_once):
        wells_s, strucks_s = draw_many(when.mtbf, well, at_once, first), draw_many(when.mttr, struck, at_once, first)
        times_s = np.cumsum(np.append(now_s, wells_s + strucks_s))
        starts_s = times_s[:-1] + wells_s
        yield np.column_stack([starts_s, starts_s + strucks_s])
        now_s = times_s[-1]
