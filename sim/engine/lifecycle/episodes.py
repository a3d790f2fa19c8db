"""The start and end times of each occurrence (episode) of a fault."""

__lazy_modules__ = ["sim.engine.lifecycle.recorded_episodes"]

from collections.abc import Iterator
from itertools import count, takewhile

import numpy as np

from sim.core.compiled.draws import stream_key
from sim.core.distributions import draw_many
from sim.engine.lifecycle.recorded_episodes import recorded_episodes, recorded_episodes_until
from sim.model import Fault, Once, Recorded, Recurring, Renewal

DRAWN_AT_ONCE = 64
BLOCKS = 8
"""A long series of occurrences is drawn in about this many parts, so that little is drawn in vain."""


def fault_episodes(fault: Fault, seed: int, replication: int) -> Iterator[tuple[float, float]]:
    """Yield the (start, end) of each occurrence of a fault in seconds, endlessly if it is random or recurs. An end of
    inf means that the fault is permanent."""
    when = fault.when
    if isinstance(when, Once):
        starts_s = (when.at_s + n * when.repeat_s for n in count()) if isinstance(when, Recurring) else [when.at_s]
        yield from ((start_s, float("inf") if when.for_s is None else start_s + when.for_s) for start_s in starts_s)
        return
    if isinstance(when, Recorded):
        yield from recorded_episodes(when, seed, replication)
        return
    for block in random_episodes(fault, when, seed, replication):
        yield from map(tuple, block.tolist())


def episodes_until(fault: Fault, seed: int, replication: int, until_s: float) -> np.ndarray:
    """Return the (start, end) of the occurrences that start before `until_s`; shape (occurrences, 2)."""
    when = fault.when
    if isinstance(when, Recorded):
        return recorded_episodes_until(when, seed, replication, until_s)
    if not isinstance(when, Renewal):
        episodes = takewhile(lambda episode: episode[0] < until_s, fault_episodes(fault, seed, replication))
        return np.array(list(episodes)).reshape(-1, 2)
    expected = until_s / (when.mtbf.mean() + when.mttr.mean())
    blocks = []
    for block in random_episodes(fault, when, seed, replication, DRAWN_AT_ONCE + int(expected / BLOCKS)):
        blocks.append(block)
        if block[-1, 0] >= until_s:
            break
    spans_s: np.ndarray = np.concatenate(blocks)
    return spans_s[: spans_s[:, 0].searchsorted(until_s)]


def random_episodes(
    fault: Fault, when: Renewal, seed: int, replication: int, at_once: int = DRAWN_AT_ONCE
) -> Iterator[np.ndarray]:
    """Yield the start and end times of a random fault's occurrences, as arrays of `at_once` rows.

    Episode n draws position n of the streams of its entry and target, so other targets and faults do not affect it.
    """
    mtbf_key, mttr_key = (stream_key(seed, replication, f"{fault.stream}:{which}") for which in ("mtbf", "mttr"))
    now_s = 0.0
    for first in count(step=at_once):
        uptimes_s, downtimes_s = (
            draw_many(when.mtbf, mtbf_key, at_once, first),
            draw_many(when.mttr, mttr_key, at_once, first),
        )
        times_s = np.cumsum(np.append(now_s, uptimes_s + downtimes_s))
        starts_s = times_s[:-1] + uptimes_s
        yield np.column_stack([starts_s, starts_s + downtimes_s])
        now_s = times_s[-1]
