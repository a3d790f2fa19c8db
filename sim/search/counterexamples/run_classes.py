"""Divide the work among classes of runs. Each class gets a fixed share of it, so expensive runs are rare."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from random import Random

from sim.search.counterexamples import weights
from sim.search.counterexamples.pilots import Pilots
from sim.search.counterexamples.timeouts import LONGEST_TIMER_S, StoreTimeout

SCALE_RATIO = 3
"""Times of the same origin share a class if they are in the same range, whose ends have this ratio."""
TYPICAL_RUN_LENGTH = 4
"""In time scales; it gives the first estimate of a class's cost."""


class Origin(Enum):
    """What the runs of a class are timed by."""

    LATENCY = auto()
    TIMER = auto()
    USUAL_SCALE = auto()
    CLIENT_TIMEOUT = auto()
    FAILOVER_TIMEOUT = auto()
    TRAFFIC = auto()
    ROLLOUTS = auto()


@dataclass(eq=False)
class RunClass:
    origin: Origin
    share: float
    cost: float
    """The cost of all its runs so far. An estimate counts as the first run."""
    runs: int = 1
    scale_s: float = 0.0


class RunClasses:
    def __init__(self, pilots: Pilots, timeouts: Iterable[StoreTimeout], random: Random) -> None:
        self._pilots, self._random = pilots, random
        self._shortest_s = 2 * pilots.latency_s
        self._scales: dict[tuple[Origin, int], RunClass] = {}
        self.traffic = RunClass(Origin.TRAFFIC, weights.TRAFFIC_SHARE, pilots.traffic.cost)
        self._without_scale = [self.traffic]
        self._add_scale(Origin.LATENCY, weights.LATENCY_SHARE, self._shortest_s)
        for time_s in weights.USUAL_SCALES_S:
            self._add_scale(Origin.USUAL_SCALE, weights.USUAL_SCALE_SHARE, time_s)
        for timeout in timeouts:
            origin = Origin.FAILOVER_TIMEOUT if timeout.is_for_failover else Origin.CLIENT_TIMEOUT
            self._add_scale(origin, weights.STORE_TIMEOUT_SHARE, timeout.length_s)

    def add_timers(self, times_s: Iterable[float]) -> None:
        for time_s in sorted(times_s):
            if time_s <= LONGEST_TIMER_S:
                self._add_scale(Origin.TIMER, weights.TIMER_SHARE, time_s)

    def add_rollouts(self, end_s: float) -> None:
        self._without_scale.append(RunClass(Origin.ROLLOUTS, weights.ROLLOUT_SHARE, self._pilots.estimated_cost(end_s)))

    def _add_scale(self, origin: Origin, share: float, time_s: float) -> None:
        if time_s < self._shortest_s:
            return
        key = origin, math.floor(math.log(time_s / self._shortest_s, SCALE_RATIO))
        if key not in self._scales:
            self._scales[key] = RunClass(origin, share, self._pilots.estimated_cost(TYPICAL_RUN_LENGTH * time_s))
        self._scales[key].scale_s = max(self._scales[key].scale_s, time_s)

    def draw(self, kinds: Sequence[str], *, needs_scale: bool = False) -> RunClass:
        """Draw the class of a run that may have these kinds of fault."""
        shares = {
            one: one.share
            for one in self._scales.values()
            if one.origin is not Origin.FAILOVER_TIMEOUT or "failover" in kinds
        }
        if not needs_scale:
            total = sum(shares.values())
            shares |= {one: one.share * total for one in self._without_scale}
        return weights.weighted(self._random, {one: share * one.runs / one.cost for one, share in shares.items()})
