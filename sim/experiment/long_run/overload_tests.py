"""Test whether an outage that leaves a system busy can tip it into lasting overload, such as a retry storm.

Only some outages end that way, and then it goes on after the load has fallen. A few short excerpts would miss both. So
one excerpt holds the faults at the peak load for much longer, which is the likeliest way to see it.
"""

from collections.abc import Sequence

import numpy as np

from sim.experiment.long_run.counts import PeriodCounts
from sim.experiment.long_run.follow_ups import BUSY
from sim.experiment.long_run.operations import Simulate
from sim.experiment.long_run.plan import Plan
from sim.experiment.long_run.strata import Stratum
from sim.experiment.long_run.subjects import FAILED, OFFERED
from sim.experiment.long_run.timeline import Timeline
from sim.experiment.long_run.timer_tests import Schedule, full_load_s, held_outage, outages_of

COLLAPSED = 0.8
"""A busy system has collapsed if this share of its requests fails."""


class OverloadTests:
    """The tests of one study. A test serves all strata with the same faults, also under a later plan."""

    def __init__(self, simulate: Simulate) -> None:
        self._simulate = simulate
        self._collapses: dict[int, bool] = {}

    def update(self, strata: Sequence[Stratum]) -> None:
        for stratum in strata:
            stratum.can_collapse = not stratum.is_pool and self._collapses.get(stratum.state)

    def test(self, plan: Plan, timeline: Timeline, stratum: Stratum) -> None:
        assert stratum.members is not None
        self._collapses[stratum.state] = False
        if not (outages := outages_of(stratum.members, timeline)):
            return
        length_s = max(full_load_s(plan, stratum), plan.lengths.hold_s)
        end_s = length_s - plan.lengths.patience_s
        last_s = np.array([end_s - plan.lengths.steady_s / 2.0, end_s])
        excerpt = held_outage(plan, outages, Schedule(0.0, length_s), last_s)
        periods = PeriodCounts.of(plan, excerpt, *self._simulate([excerpt.model]))
        start_s, stop_s = excerpt.onset_s + last_s
        everyone = periods.between(start_s, stop_s)[0]
        is_busy = periods.highest_utilization(start_s - excerpt.model.run.window_s, stop_s) > BUSY
        is_failing = everyone[FAILED] > COLLAPSED * everyone[OFFERED]
        self._collapses[stratum.state] = bool(is_failing and (is_busy or periods.run.stopped))
