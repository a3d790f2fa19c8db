"""Follow up the excerpts in which the system does not settle or recover in time."""

from dataclasses import dataclass, replace

import numpy as np

from sim.experiment.long_run.counts import PeriodCounts
from sim.experiment.long_run.excerpts import Excerpt
from sim.experiment.long_run.operations import Simulate
from sim.experiment.long_run.plan import CHEAP_WORK, LONGEST_SETTLE_S, MOST_WORK, Plan
from sim.experiment.long_run.reaction import SLOW_REACTION_S
from sim.experiment.long_run.segments import AROUND, CHANGE, PARTS, STEADY, Lengths
from sim.experiment.long_run.strata import Choice, Strata, Stratum
from sim.experiment.long_run.subjects import BAD, FAILED, LATENCY, OFFERED
from sim.experiment.long_run.timeline import Timeline
from sim.experiment.long_run.timers import full_reach_s

EXTENSION = 4.0
"""A phase that proves too short is lengthened by this factor."""
LONG_EXCERPT_WORK = 5.0 * CHEAP_WORK
"""An excerpt that already has the usual length is lengthened up to this work, or further for items that wait."""
LONGEST_RECOVERY_S, RECOVERY_OUTAGES = 5000.0, 10.0
"""A system is taken not to recover after this time, this many times its outage, and all its timers."""
DEVIATIONS, CLEAR_RATIO = 5.0, 1.5
"""Counts clearly differ if they are this many standard deviations apart and, since failures come in bursts, in this
ratio."""
NO_GROWTH = 0.75
"""Harm does not grow with an outage if one of half the length leaves this share of it."""
BUSY, MOST_FAIL = 2.0 / 3.0, 0.5
"""A system is strained if it is this busy. Under a constant load, it has nothing to lose once this share fails."""


class PhaseTooShortError(Exception):
    """A system needs more time to settle or to recover than the plan gives it."""

    def __init__(self, plan: Plan) -> None:
        self.plan = plan


@dataclass(frozen=True)
class SegmentExcerpt:
    """The excerpt of one chosen segment, with the time ranges of its parts in the run."""

    excerpt: Excerpt
    parts: np.ndarray
    starts_s: np.ndarray
    ends_s: np.ndarray
    lengths: Lengths

    @classmethod
    def of(cls, plan: Plan, timeline: Timeline, choice: Choice, number: int) -> SegmentExcerpt:
        segment, lengths = choice.segment, plan.lengths
        excerpt = plan.excerpts.of_segment(timeline, segment, choice.load_at_s, lengths, plan.ages, number)
        parts, *ranges_s = map(np.ravel, zip(*segment.since(segment.start_s[0]).pieces(lengths), strict=True))
        is_after_skip = (times_s > lengths.settle_after_s(segment.is_repair) for times_s in ranges_s)
        starts_s, ends_s = (
            excerpt.onset_s + times_s - excerpt.skipped_s * is_later
            for times_s, is_later in zip(ranges_s, is_after_skip, strict=True)
        )
        planned = cls(excerpt, parts, starts_s, ends_s, lengths)
        edges_s = np.concatenate([starts_s, ends_s, planned.steady_s, planned.last_recovery_s]).round(6)
        return replace(planned, excerpt=excerpt.with_edges(edges_s))

    @property
    def steady_s(self) -> tuple[float, float, float]:
        """The start, the middle and the end of the steady part."""
        (start_s,), (end_s,) = self.starts_s[self.parts == STEADY], self.ends_s[self.parts == STEADY]
        return start_s, (start_s + end_s) / 2.0, end_s

    @property
    def repair_s(self) -> float:
        return float(self.starts_s[-1])

    @property
    def last_recovery_s(self) -> tuple[float, float]:
        """The last quarter of the time after the repair. It is empty if another fault cuts that time short."""
        is_whole = self.ends_s[-1] - self.starts_s[-1] > 0.99 * self.lengths.recovery_s
        return self.ends_s[-1] - (self.lengths.recovery_s / 4.0 if is_whole else 0.0), self.ends_s[-1]

    def parts_of(self, periods: PeriodCounts) -> np.ndarray:
        """Return the part of each period of the run, or -1."""
        pieces = periods.within(self.starts_s, self.ends_s)
        return np.where(pieces < 0, -1, self.parts[pieces])

    def totals(self, periods: PeriodCounts) -> tuple[np.ndarray, np.ndarray]:
        return periods.totals(self.parts_of(periods), len(PARTS))


@dataclass(frozen=True)
class FollowUp:
    """One simulated excerpt. Its methods raise PhaseTooShortError if longer excerpts are needed and affordable."""

    plan: Plan
    strata: Strata
    timeline: Timeline
    simulate: Simulate
    choice: Choice
    number: int
    planned: SegmentExcerpt
    periods: PeriodCounts

    def _run(self, excerpt: Excerpt) -> PeriodCounts:
        return PeriodCounts.of(self.plan, excerpt, self.simulate(excerpt.model))

    def unsettled(self) -> tuple[np.ndarray, np.ndarray]:
        """Return `Sample.drift` and `waiting`."""
        plan, periods, (start_s, middle_s, end_s) = self.plan, self.periods, self.planned.steady_s
        early, late = periods.between(start_s, middle_s), periods.between(middle_s, end_s)
        drift = np.maximum(_clear_excess(early, late), _clear_excess(late, early)) * (not plan.loads.varies)
        mean_latency_s = early[:, LATENCY] / np.maximum(early[:, OFFERED], 1.0)
        is_waiting = (mean_latency_s > (end_s - middle_s) + plan.lengths.patience_s / 2.0) & plan.subjects.minds_waiting
        # A queue that grows slowly makes requests fail only later.
        is_filling = end_s > start_s and periods.has_growing_backlog(self.planned.excerpt.onset_s, end_s)
        if drift.any() or is_waiting.any() or is_filling:
            usual_s = LONGEST_SETTLE_S if drift.any() else SLOW_REACTION_S - 1.0
            is_urgent = is_waiting.any() or plan.lengths.settle_s <= usual_s
            # Requests for a paused instance wait outside it, so no backlog has them.
            waiting = periods.between(self.planned.excerpt.onset_s, end_s)[is_waiting, OFFERED].max(initial=0.0)
            self._lengthen(EXTENSION * plan.lengths.settle_s, MOST_WORK if is_urgent else LONG_EXCERPT_WORK, waiting)
        drain = periods.drain_s(self.planned.repair_s) / plan.lengths.hold_s if is_waiting.any() else 0.0
        return drift, is_waiting * (1.0 + drain)

    def _lengthen(self, settle_s: float, most_work: float, waiting: float) -> None:
        """Ask for longer excerpts, unless they cost too much, or the items that wait might stop the run."""
        plan, longer = self.plan, self.plan.with_settling(settle_s)
        is_growing = self.periods.has_growing_backlog(self.planned.excerpt.onset_s, self.planned.repair_s)
        held = (self.periods.held.max() if is_growing else waiting) * longer.lengths.hold_s / plan.lengths.hold_s
        is_affordable = longer.excerpt_work <= most_work and held < plan.model.run.max_in_flight
        if is_affordable and longer.lengths.settle_s > plan.lengths.settle_s:
            raise PhaseTooShortError(longer)

    def lasting(self) -> np.ndarray:
        """Return `Sample.lasting`."""
        segment, plan, planned, periods = self.choice.segment, self.plan, self.planned, self.periods
        until_repair = self.timeline.part(-np.inf, segment.end_s[0])
        outage_s = planned.repair_s - planned.excerpt.onset_s
        longest_s = max(LONGEST_RECOVERY_S, RECOVERY_OUTAGES * outage_s, full_reach_s(plan.reaction.timers))
        while (excess := self._excess_at_end(planned, periods)).any():
            is_last = plan.lengths.recovery_s >= longest_s or periods.run.stopped
            plan = plan.with_recovery(min(EXTENSION * plan.lengths.recovery_s, longest_s))
            is_known = any(np.any(sample.lasting) for stratum in self.strata.all for sample in stratum.samples)
            if is_last or plan.excerpt_work > MOST_WORK or (is_known and plan.lengths.recovery_s > LONGEST_RECOVERY_S):
                return excess
            longer = replace(segment, recovered_s=segment.end_s + plan.lengths.recovery_s)
            planned = SegmentExcerpt.of(plan, until_repair, self.choice._replace(segment=longer), self.number)
            periods = self._run(planned.excerpt)
        if plan is not self.plan:
            raise PhaseTooShortError(plan)
        return excess

    def _excess_at_end(self, planned: SegmentExcerpt, periods: PeriodCounts) -> np.ndarray:
        """Return the share of items that still fail at the end of an excerpt, but would not without its faults."""
        last = periods.between(*planned.last_recovery_s)
        calm = sum(sample.counts[CHANGE] for sample in self.strata.all[0].samples)
        if isinstance(calm, np.ndarray) and not _clear_excess(last, calm).any():
            return np.zeros(len(last))
        model = planned.excerpt.model
        own = {track.fault.name for track in self.plan.tracks if track.fault}
        healthy = replace(model, faults=tuple(fault for fault in model.faults if fault.name not in own))
        return _clear_excess(last, self._run(replace(planned.excerpt, model=healthy)).between(*planned.last_recovery_s))

    def growth(self, stratum: Stratum) -> float | None:
        """Return `Stratum.growth`. If a backlog grows during the outage, a second excerpt of half the length shows
        whether the harm after the repair grows too. It is then extrapolated in a straight line."""
        planned, lengths = self.planned, self.plan.lengths
        is_growing = self.periods.has_growing_backlog(planned.excerpt.onset_s, planned.steady_s[-1])
        if self.choice.segment.is_repair[0] or not is_growing:
            return None
        half = replace(lengths, settle_s=lengths.settle_s / 2.0, steady_s=lengths.steady_s / 2.0)
        shorter = SegmentExcerpt.of(replace(self.plan, lengths=half), self.timeline, self.choice, self.number)
        harms = (
            one.totals(own)[0][AROUND, :, BAD].sum()
            for one, own in ((shorter, self._run(shorter.excerpt)), (planned, self.periods))
        )
        share = float(np.divide(*harms))
        if share > NO_GROWTH:
            return 1.0
        slope_per_s = min(1.0 - share, 0.5) / (lengths.hold_s - half.hold_s)
        return 1.0 + slope_per_s * (stratum.total_s / stratum.count - lengths.hold_s)

    def is_strained(self) -> bool:
        """Return `Stratum.is_strained`. The first subject is all traffic."""
        counts, _ = self.planned.totals(self.periods)
        steady, may_amplify = counts[STEADY, 0], counts[:, 0, FAILED].any() or self.plan.reaction.has_retries
        may_worsen = self.plan.loads.varies or steady[FAILED] <= MOST_FAIL * steady[OFFERED]
        utilization = self.periods.highest_utilization(self.planned.excerpt.onset_s, self.planned.ends_s[-1])
        return bool(may_amplify and may_worsen and utilization > BUSY)


def _clear_excess(counts: np.ndarray, reference: np.ndarray) -> np.ndarray:
    """Return by how much each subject's share of bad items exceeds that of a reference, or 0 if not clearly."""
    expected = counts[:, OFFERED] * reference[:, BAD] / np.maximum(reference[:, OFFERED], 1.0)
    is_clear = counts[:, BAD] > CLEAR_RATIO * expected + DEVIATIONS * np.sqrt(expected + 1.0)
    return np.where(is_clear, (counts[:, BAD] - expected) / np.maximum(counts[:, OFFERED], 1.0), 0.0)
