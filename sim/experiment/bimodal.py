"""Variants whose replications fall into two groups: some recovered, some did not. Their average describes neither.

Three looks, the first that finds two groups counts: the share of good answers in the last quarter of the measured time
(who was stuck at the end), that of the whole cohort, and the mean latency. What makes a gap is
`sim.core.statistics.bimodal`.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

from sim.core.statistics import two_groups
from sim.engine.measures.availability import good_share
from sim.engine.observed.run import Run
from sim.engine.observed.windows import windows_of

LAST_PART = 0.25
"""Of the measured time: the end, in which a system is stuck or not."""
STUCK_GAP = 0.2
"""Between the groups' shares of good answers at the end."""
AVAILABILITY_GAP = 0.05
LATENCY_FACTOR = 2.0
"""Between the groups' mean latencies."""


@dataclass(frozen=True, slots=True)
class Fate:
    """One group: how many replications, from where to where `metric` goes among them, and their numbers."""

    count: int
    low: float
    high: float
    replications: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class Fates:
    """Two groups of replications, the worse one first."""

    variant: str
    source: str
    metric: str
    """availability, or latency_mean_s."""
    happened: str
    """What the worse ones did: `did not recover`."""
    groups: tuple[Fate, Fate]


def fates_of(variant: str, source: str, runs: Sequence[Run]) -> Fates | None:
    """The two fates of a variant's replications, if it has two."""
    if any(run.stopped is not None for run in runs):
        return None
    available = [good_share([run], source) for run in runs]
    means = [run.scope("source", source).latency.mean_s for run in runs]
    looks = (
        (two_groups([_good_at_the_end(run, source) for run in runs], STUCK_GAP), "did not recover", "availability"),
        (two_groups(available, AVAILABILITY_GAP), "fared worse", "availability"),
        (_slow_and_fast(means), "were much slower", "latency_mean_s"),
    )
    for split, happened, metric in looks:
        if split is not None:
            values = means if metric == "latency_mean_s" else available
            worse, better = (_fate([runs[place] for place in of], [values[place] for place in of]) for of in split)
            return Fates(variant, source, metric, happened, (worse, better))
    return None


def _fate(runs: Sequence[Run], values: Sequence[float]) -> Fate:
    return Fate(len(runs), min(values), max(values), tuple(run.replication for run in runs))


def _slow_and_fast(means_s: Sequence[float]) -> tuple[list[int], list[int]] | None:
    """The slower ones first, on a scale of factors."""
    if not all(mean_s > 0.0 for mean_s in means_s):
        return None
    split = two_groups([math.log(mean_s) for mean_s in means_s], math.log(LATENCY_FACTOR))
    return None if split is None else (split[1], split[0])


def _good_at_the_end(run: Run, source: str) -> float:
    """Share of good answers among those that ended in the last quarter of the measured time; 0 where none did. Unknown
    where a fault was in force then: nobody could have recovered yet."""
    windows = windows_of(run, "source", source)
    from_s = run.duration_s - LAST_PART * run.measured_s
    if any(end_s > from_s for _, _, end_s in run.faults):
        return math.nan
    last = windows.start_s >= from_s
    good, ended = float(windows.good[last].sum()), float(windows.ended[last].sum())
    if ended > 0.0:
        return good / ended
    return 0.0 if windows.offered[last].sum() > 0.0 else math.nan
