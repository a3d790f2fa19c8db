"""The algorithm of the capacity search: which loads are simulated, and with how many replications.

It steps up from a low load until the claim fails, narrows the bracket from both sides, and adds replications to its two
ends until the result is precise enough. So it finds the first load at which the claim fails, even if the claim holds
again at a higher one.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass, field, replace

import numpy as np

from sim.core.statistics import Estimate
from sim.core.statistics.crossing import (
    LEAST_EXCESS,
    STEEP,
    ObjectiveExcess,
    interpolate_crossing_load,
    max_load_meeting_objectives,
)

STEPS = 5
"""Number of steps in which the capacity search raises the load up to the computed saturation load. Beyond it, each step
adds the fraction `OVERLOAD`."""
OVERLOAD = 0.25
UNKNOWN = 0.25, 2.0
"""The first load factor of a capacity search and the factor between its steps, if the static analysis gives no
saturation load."""
LEAST, MOST = 0.01, 64.0
"""The lowest load that a capacity search tries, as a multiple of the scenario's load, and the highest, as a multiple of
the saturation load."""
HOPELESS = 4.0
"""Multiple of the saturation load at which the search gives up if throughput has stopped rising."""
NEAR, FAR = 1.01, 1.1
"""Ratios between the passing and the failing load at which the search stops narrowing: NEAR always, and FAR if the
metric changes gradually with load."""
COARSE = 1.05
LONG_RUN_NEAR = 1.04
"""The ratio at which a search stops narrowing if its loads need long runs. It gives an interval of ±`PRECISION`."""
PRECISION = 0.02
"""Relative half-width of the capacity's confidence interval below which the search adds no more replications."""
MAX_REPLICATION_FACTOR = 4
"""Largest number of replications, as a multiple of the requested number."""
SCOUT_REPLICATIONS = 3
"""Number of replications per load while the search is still locating the limit."""


class ClaimNeverHoldsError(Exception):
    """The claim fails at the lowest load that was tried."""


class ClaimAlwaysHoldsError(Exception):
    """The claim holds at the highest load that was tried."""


@dataclass(frozen=True, slots=True)
class LoadTrial:
    """The outcome of the runs at one load. `load` is a factor on the scenario's load.

    `excess` has the shape (conditions, 2, replications); the middle axis holds each amount and its allowance.
    """

    load: float
    excess: np.ndarray
    throughput_per_s: float

    @property
    def replications(self) -> int:
        return int(self.excess.shape[2])

    def extended_to(self, replications: int) -> LoadTrial:
        """Return the trial of a load that was rejected early, with the mean of its runs in place of those left out."""
        left_out = (0, 0), (0, 0), (0, replications - self.replications)
        return replace(self, excess=np.pad(self.excess, left_out, "mean"))

    @property
    def worst_log_excess(self) -> float:
        """Return the logarithm of the worst ratio of observed to allowed bad requests at this load; the claim holds if
        it is negative."""
        return max(float(ObjectiveExcess(condition[:1], condition[1:]).log_excess()[0]) for condition in self.excess)


@dataclass(slots=True)
class LoadSearch:
    """The search for the highest load at which a claim holds.

    `run(load, replications)` simulates a load. `most` is the analytic saturation load, or inf or nan if unknown.
    `users` is the number of users at the scenario's load, if all traffic is closed.
    """

    run: Callable[[float, int], LoadTrial]
    most: float
    wanted: int
    """Minimum number of replications for the loads near the result."""
    users: int | None = None
    is_closed: bool = False
    ceiling: float = math.inf
    """The highest load that the search may try; a claim that holds there counts as holding at every load."""
    is_coarse: bool = False
    """Whether the search stops once the passing and the failing load are `COARSE` apart, and adds no replications."""
    trials: dict[float, LoadTrial] = field(default_factory=dict)
    """The latest trial at each load, which has the most replications."""
    replications: int = 0
    """Number of replications that the runs at a load currently need for the search to use their result."""
    _start: float = 0.0
    has_long_runs: bool = False
    """Whether loads get a long run. Its estimate is not interpolated, so the search narrows a gradual change too."""
    _steps: int = 0
    """Number of narrowing steps so far."""

    def __post_init__(self) -> None:
        self.replications = min(SCOUT_REPLICATIONS, self.wanted)
        self._start = self._start or (self.most / STEPS if self._has_analytic_saturation else UNKNOWN[0])

    @property
    def _has_analytic_saturation(self) -> bool:
        return math.isfinite(self.most) and self.most > 0.0

    def find_highest_load(self) -> Estimate:
        """Return the highest load at which the claim holds, as a factor on the scenario's load. Raises: NoLoadError,
        EveryLoadError."""
        while True:
            while (load := self._next_load()) is not None:
                self.trials[load] = self.run(load, self.replications)
            if self.replications < self.wanted:
                self.replications = self.wanted
                continue
            found = self.estimate_capacity()
            most = MAX_REPLICATION_FACTOR * self.wanted
            if self.is_coarse or not found.half_width > PRECISION * found.value or self.replications >= most:
                return found
            needed = self.replications * (found.half_width / (PRECISION * found.value)) ** 2
            self.replications = min(max(math.ceil(needed), self.replications + 1), most)

    def estimate_capacity(self) -> Estimate:
        known = self.completed_trials()
        arrays = np.stack([trial.excess[:, :, : self.replications] for trial in known], axis=2)
        return max_load_meeting_objectives(
            np.array([trial.load for trial in known]), [ObjectiveExcess(*condition) for condition in arrays]
        )

    def completed_trials(self) -> list[LoadTrial]:
        """Return the trials that have enough replications, in ascending order of load."""
        return [
            self.trials[load] for load in sorted(self.trials) if self.trials[load].replications >= self.replications
        ]

    def bracketing_trials(self) -> tuple[LoadTrial | None, LoadTrial | None]:
        """Return the results at the two loads that enclose the capacity: the last passing load before the first failing
        one, and that failing load."""
        known = [self.trials[load] for load in sorted(self.trials)]
        fails = next((number for number, trial in enumerate(known) if trial.worst_log_excess >= 0.0), len(known))
        return (known[fails - 1] if fails else None), (known[fails] if fails < len(known) else None)

    def _next_load(self) -> float | None:
        """Return the next load to simulate, or None if the bracket is narrow enough and has all its runs."""
        below, above = self.bracketing_trials()
        if below is None and above is None:
            return self.round_to_users(min(self._start, self.ceiling))
        if above is None:
            assert below is not None
            return self._higher_load(below)
        if below is None:
            return self._lower_load(above)
        incomplete = (end.load for end in (below, above) if end.replications < self.replications)
        return self._load_in_bracket(below, above) or next(incomplete, None)

    def _higher_load(self, below: LoadTrial) -> float:
        most = self.most if self._has_analytic_saturation else 1.0
        if below.load >= min(MOST * most, self.ceiling) or self._is_saturated_without_failing(below):
            raise ClaimAlwaysHoldsError
        if not self._has_analytic_saturation or (self.is_closed and below.load >= most):
            higher = below.load * UNKNOWN[1]
        else:
            higher = below.load + max(most / STEPS, below.load * OVERLOAD if below.load >= most else 0.0)
            higher = min(higher, max(self._predicted_failing_load(), below.load * FAR))
        return max(self.round_to_users(min(higher, self.ceiling)), below.load + 1.0 / self.users if self.users else 0.0)

    def _predicted_failing_load(self) -> float:
        """Predict, by extrapolation, a load at which the claim only just fails. Loads far beyond the capacity take long
        to simulate."""
        known = self.completed_trials()[-2:]
        if len(known) < 2 or known[0].worst_log_excess <= math.log(LEAST_EXCESS):
            return math.inf
        return interpolate_crossing_load(
            np.array([t.load for t in known]), np.array([t.worst_log_excess for t in known]), 0.4 * STEEP
        )

    def _is_saturated_without_failing(self, below: LoadTrial) -> bool:
        """Return whether the system is saturated and the claim is still no closer to failing."""
        before = max(
            (trial for trial in self.completed_trials() if trial.load < below.load), key=lambda t: t.load, default=None
        )
        if before is None or self.is_closed or not self._has_analytic_saturation or before.load < self.most:
            return False
        gained = below.throughput_per_s / before.throughput_per_s - 1.0 if before.throughput_per_s else 0.0
        is_full = gained < 0.5 * (below.load / before.load - 1.0)
        return is_full and (below.load >= HOPELESS * self.most or below.worst_log_excess <= before.worst_log_excess)

    def _lower_load(self, above: LoadTrial) -> float:
        least = max(LEAST, 1.0 / self.users if self.users else 0.0)
        if above.load <= least:
            raise ClaimNeverHoldsError
        return max(self.round_to_users(above.load / 4.0), least)

    def _load_in_bracket(self, below: LoadTrial, above: LoadTrial) -> float | None:
        """Return the next load to try between the passing and the failing one, or None if they are close enough.

        It aims just past the interpolated crossing, towards the farther end. Every third step bisects, which helps if
        the excess jumps. So does every step from a load without any excess, which gives no slope.
        """
        rise, factor = above.worst_log_excess - below.worst_log_excess, above.load / below.load
        near = COARSE if self.is_coarse else LONG_RUN_NEAR if self.has_long_runs else NEAR
        is_gradual = rise <= STEEP and not self.has_long_runs
        if factor <= near or (factor <= FAR and (is_gradual or self.replications < self.wanted)):
            return None
        level = 0.4 * STEEP if above.worst_log_excess > -below.worst_log_excess else -0.4 * STEEP
        self._steps += 1
        load = (below.load + above.load) / 2.0
        if self._steps % 3 and below.worst_log_excess > math.log(LEAST_EXCESS):
            loads, heights = (
                np.array([below.load, above.load]),
                np.array([below.worst_log_excess, above.worst_log_excess]),
            )
            load = interpolate_crossing_load(loads, heights, level)
        edge = (above.load - below.load) * 0.05
        load = self.round_to_users(min(max(load, below.load + edge), above.load - edge))
        return load if below.load < load < above.load else None

    def round_to_users(self, load: float) -> float:
        """Round a load factor so that it gives a whole number of users, if all traffic is closed-loop."""
        return max(round(load * self.users), 1) / self.users if self.users else load
