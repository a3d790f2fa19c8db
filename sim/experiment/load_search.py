"""The search for the highest load that a claim holds: which loads are run, and how often.

It climbs from a low load in steps until the claim fails, then closes in from both sides, and adds replications until
the answer is known well enough. So what it finds is the load up to which the claim holds, even where it holds again
further up.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass, field

import numpy as np

from sim.core.statistics import Estimate
from sim.core.statistics.crossing import LEAST_EXCESS, STEEP, Excess, crossing, first_crossing

STEPS = 5
"""On the way up to the load that is the most by analysis; from there on, each step adds OVERLOAD."""
OVERLOAD = 0.25
UNKNOWN = 0.25, 2.0
"""The first load and the factor between steps where the analysis knows no such load."""
LEAST, MOST = 0.01, 64.0
"""Loads that are tried at all: of the file's, and of the most that can be carried."""
HOPELESS = 4.0
"""Of what can be carried, where no more is answered than before."""
NEAR, FAR = 1.01, 1.1
"""Neighbouring loads are close enough with this factor between them; with the second one where nothing is steep."""
COARSE = 1.05
PRECISION = 0.02
"""Half of the interval over the value, from which on no replications are added."""
PATIENCE = 4
"""Times the number of replications that was asked for: the most that are run."""
SCOUTS = 3
"""Replications on the way to the neighbourhood of the answer."""


class NoLoadError(Exception):
    """The claim fails at the lowest load that was tried."""


class EveryLoadError(Exception):
    """The claim holds at the highest load that was tried."""


@dataclass(frozen=True, slots=True)
class Trial:
    """What runs at one load said of the conditions. `load` is a factor on the file's; `excess` has the shape
    (conditions, 2, replications): amounts, and what they are of."""

    load: float
    excess: np.ndarray
    throughput_per_s: float

    @property
    def replications(self) -> int:
        return int(self.excess.shape[2])

    @property
    def height(self) -> float:
        """The logarithm of the largest excess; below 0 the claim holds."""
        return max(float(Excess(of[:1], of[1:]).heights()[0]) for of in self.excess)


@dataclass(slots=True)
class LoadSearch:
    """`run(load, replications)` tries a load. `most` is the load that can just be carried by analysis, inf or nan where
    that is not known. `users` is the number of closed users at the file's load, where nothing else sends requests."""

    run: Callable[[float, int], Trial]
    most: float
    wanted: int
    """Replications of the loads around the answer, at least."""
    users: int | None = None
    is_closed: bool = False
    ceiling: float = math.inf
    """No higher load is tried; a claim that holds there counts as holding at every load."""
    is_coarse: bool = False
    """Whether to stop at neighbours that are `COARSE` apart, and to add no replications."""
    trials: dict[float, Trial] = field(default_factory=dict)
    """By load, each with the most replications that were run."""
    replications: int = 0
    """Of each load that counts now."""
    _start: float = 0.0
    _steps: int = 0
    """Those that closed in."""

    def __post_init__(self) -> None:
        self.replications = min(SCOUTS, self.wanted)
        self._start = self.most / STEPS if self._is_known else UNKNOWN[0]

    @property
    def _is_known(self) -> bool:
        return math.isfinite(self.most) and self.most > 0.0

    def find(self) -> Estimate:
        """The load up to which the claim holds, as a factor on the file's. Raises: NoLoadError, EveryLoadError."""
        while True:
            while (load := self._next()) is not None:
                self.trials[load] = self.run(load, self.replications)
            if self.replications < self.wanted:
                self.replications = self.wanted
                continue
            found = self.estimate()
            most = PATIENCE * self.wanted
            if self.is_coarse or not found.half_width > PRECISION * found.value or self.replications >= most:
                return found
            needed = self.replications * (found.half_width / (PRECISION * found.value)) ** 2
            self.replications = min(max(math.ceil(needed), self.replications + 1), most)

    def estimate(self) -> Estimate:
        known = self.known()
        arrays = np.stack([trial.excess[:, :, : self.replications] for trial in known], axis=2)
        return first_crossing(np.array([trial.load for trial in known]), [Excess(*of) for of in arrays])

    def known(self) -> list[Trial]:
        """The loads that were run often enough, ascending."""
        return [
            self.trials[load] for load in sorted(self.trials) if self.trials[load].replications >= self.replications
        ]

    def neighbours(self) -> tuple[Trial | None, Trial | None]:
        """The highest load up to which the claim held, and the lowest at which it failed."""
        known = self.known()
        fails = next((number for number, trial in enumerate(known) if trial.height >= 0.0), len(known))
        return (known[fails - 1] if fails else None), (known[fails] if fails < len(known) else None)

    def _next(self) -> float | None:
        """The load to run now; None when the answer lies between two neighbours that are close enough."""
        below, above = self.neighbours()
        if below is None and above is None:
            return self._whole(min(self._start, self.ceiling))
        if above is None:
            assert below is not None
            return self._higher(below)
        if below is None:
            return self._lower(above)
        self._start = below.load
        return self._between(below, above)

    def _higher(self, below: Trial) -> float:
        if tried := [load for load in self.trials if load > below.load]:
            return min(tried)
        most = self.most if self._is_known else 1.0
        if below.load >= min(MOST * most, self.ceiling) or self._is_hopeless(below):
            raise EveryLoadError
        if not self._is_known or (self.is_closed and below.load >= most):
            higher = below.load * UNKNOWN[1]
        else:
            higher = below.load + max(most / STEPS, below.load * OVERLOAD if below.load >= most else 0.0)
            higher = min(higher, max(self._foreseen(), below.load * FAR))
        return max(self._whole(min(higher, self.ceiling)), below.load + 1.0 / self.users if self.users else 0.0)

    def _foreseen(self) -> float:
        """A load that fails, if the excess goes on to rise as it did: what lies far beyond takes long to simulate."""
        known = self.known()[-2:]
        if len(known) < 2 or known[0].height <= math.log(LEAST_EXCESS):
            return math.inf
        return crossing(np.array([t.load for t in known]), np.array([t.height for t in known]), 0.4 * STEEP)

    def _is_hopeless(self, below: Trial) -> bool:
        """Is the system full, and the claim no nearer to failing?"""
        before = max((trial for trial in self.known() if trial.load < below.load), key=lambda t: t.load, default=None)
        if before is None or self.is_closed or not self._is_known or before.load < self.most:
            return False
        gained = below.throughput_per_s / before.throughput_per_s - 1.0 if before.throughput_per_s else 0.0
        is_full = gained < 0.5 * (below.load / before.load - 1.0)
        return is_full and (below.load >= HOPELESS * self.most or below.height <= before.height)

    def _lower(self, above: Trial) -> float:
        if tried := [load for load in self.trials if load < above.load]:
            return max(tried)
        least = max(LEAST, 1.0 / self.users if self.users else 0.0)
        if above.load <= least:
            raise NoLoadError
        return max(self._whole(above.load / 4.0), least)

    def _between(self, below: Trial, above: Trial) -> float | None:
        """Aims a little beyond the crossing, on the side whose neighbour is farther away; now and then at the middle,
        which helps where the excess jumps."""
        rise, factor = above.height - below.height, above.load / below.load
        near = COARSE if self.is_coarse else NEAR
        if factor <= near or (factor <= FAR and (rise <= STEEP or self.replications < self.wanted)):
            return None
        level = 0.4 * STEEP if above.height > -below.height else -0.4 * STEEP
        self._steps += 1
        load = (below.load + above.load) / 2.0
        if self._steps % 3:
            loads, heights = np.array([below.load, above.load]), np.array([below.height, above.height])
            load = crossing(loads, heights, level)
        edge = (above.load - below.load) * 0.05
        load = self._whole(min(max(load, below.load + edge), above.load - edge))
        return load if below.load < load < above.load else None

    def _whole(self, load: float) -> float:
        """There is no part of a user."""
        return max(round(load * self.users), 1) / self.users if self.users else load
