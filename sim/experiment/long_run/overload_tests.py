"""Test whether an outage that leaves a system busy can tip it into lasting overload, such as a retry storm.

Only some outages end that way, and then it goes on after the load has fallen. A few short excerpts would miss both. So
one excerpt holds the faults at the peak load for much longer, which is the likeliest way to see it.
"""

from collections.abc import Sequence
from functools import partial

from sim.experiment.long_run.follow_ups import BUSY
from sim.experiment.long_run.pipeline import Job
from sim.experiment.long_run.plan import Plan
from sim.experiment.long_run.strata import Stratum
from sim.experiment.long_run.subjects import FAILED, OFFERED
from sim.experiment.long_run.timeline import Timeline
from sim.experiment.long_run.timer_tests import (
    HeldOutage,
    Schedule,
    full_load_s,
    held_outage_job,
    last_phase_s,
    outages_of,
)

COLLAPSED = 0.8
"""A busy system has collapsed if this share of its requests fails."""


class OverloadTests:
    """The tests of one study. A test serves all strata with the same faults, also under a later plan."""

    def __init__(self) -> None:
        self._collapses: dict[int, bool] = {}

    def update(self, strata: Sequence[Stratum]) -> None:
        for stratum in strata:
            stratum.can_collapse = not stratum.is_pool and self._collapses.get(stratum.state)

    def job(self, plan: Plan, timeline: Timeline, stratum: Stratum, known: HeldOutage | None) -> Job | None:
        """Return a stratum's test, or None if it needs none or the `known` test of its timers has answered it."""
        assert stratum.members is not None
        schedule = Schedule(0.0, overload_test_s(plan, stratum))
        if not outages_of(stratum.members, timeline):
            self._collapses[stratum.state] = False
        elif known and known.has_full_load_for(plan, schedule.length_s):
            self._judge(stratum.state, known)
        else:
            read = partial(self._judge, stratum.state)
            return held_outage_job(plan, timeline, stratum, schedule, last_phase_s(plan, schedule), read)
        return None

    def _judge(self, state: int, held: HeldOutage) -> None:
        periods, (start_s, stop_s) = held.periods, held.excerpt.onset_s + last_phase_s(held.plan, held.schedule)
        everyone = periods.between(start_s, stop_s)[0]
        is_busy = periods.highest_utilization(start_s - held.excerpt.model.run.window_s, stop_s) > BUSY
        is_failing = everyone[FAILED] > COLLAPSED * everyone[OFFERED]
        self._collapses[state] = bool(is_failing and (is_busy or periods.run.stopped))


def overload_test_s(plan: Plan, stratum: Stratum) -> float:
    """Return for how long a test holds a stratum's faults."""
    return max(full_load_s(plan, stratum), plan.lengths.hold_s)
