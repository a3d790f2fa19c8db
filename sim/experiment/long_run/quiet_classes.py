"""Gather many requests of a quiet traffic class in one window, to bound its failures in the time without faults.

Its gaps are shortened, but stay far longer than every timer that they outlast in reality, and than its requests. Such
a window counts only for that class.
"""

from dataclasses import dataclass, replace

import numpy as np

from sim.core.traffic import Arrivals, Cron, Every
from sim.core.traffic.simple import SteadyArrivals
from sim.experiment.long_run.counts import PeriodCounts
from sim.experiment.long_run.excerpts import Excerpt
from sim.experiment.long_run.plan import Plan

GAP_MARGIN = 10.0
LEAST_SPEED_UP = 3.0


@dataclass(frozen=True)
class QuietClass:
    name: str
    speed_up: float
    arrivals: Arrivals
    """Its arrivals with the shortened gaps."""
    is_own: np.ndarray
    """For each subject, whether it has only requests of this class."""

    @property
    def has_rounds(self) -> bool:
        return isinstance(self.arrivals, Every)

    def sped_up(self, excerpt: Excerpt) -> Excerpt:
        sources = (
            replace(one, arrivals=self.arrivals) if one.name == self.name else one for one in excerpt.model.sources
        )
        return replace(excerpt, model=replace(excerpt.model, sources=tuple(sources)))

    def only(self, periods: PeriodCounts) -> PeriodCounts:
        """Return the counts of a sped-up run without those of other subjects."""
        latencies = periods.latencies._replace(items=periods.latencies.items * self.is_own[periods.latencies.subject])
        counts, load = periods.counts * self.is_own[:, None], periods.load * self.is_own * self.speed_up
        return replace(periods, counts=counts, load=load, latencies=latencies)


def quiet_class(plan: Plan, subject: int) -> QuietClass | None:
    """Return the class of a subject's requests if its gaps can be shortened."""
    senders = plan.subjects.senders[subject]
    if len(senders) != 1 or (source := senders[0]).long_lived:
        return None
    curve = plan.loads.curves.get(source.name)
    arrivals = curve.arrivals if curve else source.arrivals
    if isinstance(arrivals, SteadyArrivals):
        real_s = 1.0 / arrivals.rate_per_s
    elif curve and curve.has_rare_rounds and not plan.loads.varies:  # a job meets a varying load only at its own time
        real_s = curve.interval_s
    else:
        return None
    timers_s = (timer.length_s for timer in plan.reaction.timers if timer.has_age or timer.length_s < real_s)
    gap_s = GAP_MARGIN * max(*timers_s, plan.lengths.job_s, plan.lengths.wait_s)
    if (speed_up := real_s / gap_s) < LEAST_SPEED_UP:
        return None
    if isinstance(arrivals, Every | Cron):
        arrivals = Every(gap_s, arrivals.requests, arrivals.within_s, load=arrivals.load)
    else:
        arrivals = arrivals.scaled(speed_up)
    is_own = np.array([[one.name for one in own] == [source.name] for own in plan.subjects.senders])
    return QuietClass(source.name, speed_up, arrivals, is_own)
