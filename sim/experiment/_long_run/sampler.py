"""Simulate excerpts of the timeline, and follow up those in which the system does not settle or recover in time."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

import numpy as np

from sim.experiment._long_run.budget import Cause
from sim.experiment._long_run.counts import PeriodCounts
from sim.experiment._long_run.excerpts import Excerpt
from sim.experiment._long_run.plan import MOST_WORK, Plan, Simulate
from sim.experiment._long_run.reaction import SLOW_REACTION_S
from sim.experiment._long_run.segments import AROUND, CHANGE, PARTS, STEADY, Lengths, Segmenter, Segments
from sim.experiment._long_run.strata import Choice, Sample, Strata, Stratum, position_of
from sim.experiment._long_run.subjects import BAD, FAILED, LATENCY, OFFERED
from sim.experiment._long_run.timeline import Timeline

WINDOW_STARTS = 256
FEW_WINDOWS = 10
"""A routine stratum that so many windows have missed gets excerpts of its own."""
LONGEST_RECOVERY_S, LONGEST_DRIFT_S, EXTENSION = 5000.0, 4000.0, 4.0
"""A phase that proves too short is lengthened by the factor `EXTENSION`, up to these limits."""
DEVIATIONS, CLEAR_RATIO = 5.0, 1.5
"""Counts clearly differ if they are this many standard deviations apart and, since failures come in bursts, in this
ratio."""
NO_GROWTH = 0.75
"""Harm does not grow with an outage if one of half the length leaves this share of it."""
BUSY, COLLAPSED = 2.0 / 3.0, 0.5
"""A system is strained if it is this busy while some of its requests fail, but less than this share."""
Reader = Callable[[PeriodCounts], None]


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

    @property
    def steady_s(self) -> tuple[float, float, float]:
        """The start, the middle and the end of the steady part."""
        (start_s,), (end_s,) = self.starts_s[self.parts == STEADY], self.ends_s[self.parts == STEADY]
        return start_s, (start_s + end_s) / 2.0, end_s

    @property
    def last_recovery_s(self) -> tuple[float, float]:
        """The last quarter of the time after the repair. It is empty if another fault cuts that time short."""
        is_whole = self.ends_s[-1] - self.starts_s[-1] > 0.99 * self.lengths.recovery_s
        return self.ends_s[-1] - (self.lengths.recovery_s / 4.0 if is_whole else 0.0), self.ends_s[-1]

    def totals(self, periods: PeriodCounts) -> tuple[np.ndarray, np.ndarray]:
        pieces = periods.within(self.starts_s, self.ends_s)
        return periods.totals(np.where(pieces < 0, -1, self.parts[pieces]), len(PARTS))


class Sampler:
    """Adds samples to the strata of one timeline."""

    def __init__(self, plan: Plan, strata: Strata, timeline: Timeline, first_s: float, simulate: Simulate) -> None:
        """Windows are taken from the first stretch of the timeline, which begins at `first_s`."""
        self.plan, self.strata, self.timeline, self._simulate = plan, strata, timeline, simulate
        self._segmenter = Segmenter(plan.tracks, plan.roles)
        routine = [one.members for one in strata.all if one.kind == "routine" and one.members]
        edges_s = (time_s for one in routine for time_s in (one.start_s[0], np.nextafter(one.start_s[0], -np.inf)))
        self._routine_kinds = {track.kind for time_s in edges_s for track in timeline.active_at(time_s)}
        rate_per_s = sum(one.rate_per_s for one in plan.tracks if one.kind in self._routine_kinds or not one.fault)
        self.window_s = min(plan.window_s(rate_per_s), strata.length_s)
        starts_s = first_s + np.linspace(0.0, strata.length_s - self.window_s, WINDOW_STARTS).round()
        self.window_starts_s = starts_s[np.argsort(plan.loads.level(starts_s, self.window_s), kind="stable")]
        self._windows = 0

    def sample(self, chosen: Sequence[Stratum]) -> None:
        """Simulate one more excerpt for each stratum. Raises: PhaseTooShortError."""
        jobs = list(map(self._job, chosen))
        for (excerpt, read), run in zip(jobs, self._simulate([excerpt.model for excerpt, _ in jobs]), strict=True):
            read(PeriodCounts.of(self.plan, excerpt, run))

    def _job(self, stratum: Stratum) -> tuple[Excerpt, Reader]:
        is_harmful = any(sample.counts[..., BAD].any() for sample in stratum.samples)
        if stratum.kind == "routine" and not stratum.is_frequent and (is_harmful or self._is_missed(stratum)):
            stratum.kind, stratum.samples = "short", []
        if stratum.kind == "rollouts":
            return self._rollouts(stratum)
        return self._window() if stratum.kind in ("calm", "routine") else self._segment(stratum)

    def _is_missed(self, stratum: Stratum) -> bool:
        return not stratum.samples and self._windows > FEW_WINDOWS

    def _run(self, excerpt: Excerpt) -> PeriodCounts:
        return PeriodCounts.of(self.plan, excerpt, *self._simulate([excerpt.model]))

    # Windows and rollouts

    def _window(self) -> tuple[Excerpt, Reader]:
        """Return a window, which samples the time without faults and all routine strata at once.

        The first has no routine faults. They may leave no time without faults, from which to tell their own harm.
        """
        number, lengths = self._windows, self.plan.lengths
        self._windows += 1
        position = position_of(number)
        start_s = float(self.window_starts_s[int(position * WINDOW_STARTS)])
        timeline = self.timeline.only(self._routine_kinds if number else ())
        excerpt = self.plan.excerpts.window(timeline, start_s, self.window_s, lengths.drain_s, number)
        margin_s = 2.0 * lengths.hold_s + lengths.recovery_s  # the segments at both ends need their true length
        segments = self._segmenter.divide(timeline, start_s - margin_s, start_s + self.window_s + margin_s, lengths)
        pieces = list(segments.since(excerpt.origin_s).pieces(lengths))
        numbers = self.strata.numbers_of(segments)

        def read(periods: PeriodCounts) -> None:
            groups = np.full(len(periods.middles_s), CHANGE)
            for part, starts_s, ends_s in pieces:
                rows = periods.within(starts_s, ends_s)
                own = numbers[rows[rows >= 0]]
                groups[rows >= 0] = np.where(own < 0, -1, own * len(PARTS) + part)
            counts, load = periods.totals(groups, len(self.strata.all) * len(PARTS))
            for index, stratum in enumerate(self.strata.all):
                parts = slice(index * len(PARTS), (index + 1) * len(PARTS))
                if stratum.kind in ("calm", "routine") and (load[parts].any() or index == 0):
                    origin = self._cause(stratum.members)
                    stratum.samples.append(Sample(position, np.ones(len(PARTS)), counts[parts], load[parts], *origin))

        return excerpt.with_edges(np.concatenate([times_s for _, *ends_s in pieces for times_s in ends_s])), read

    def _rollouts(self, stratum: Stratum) -> tuple[Excerpt, Reader]:
        def read(periods: PeriodCounts) -> None:
            counts, load = periods.totals(np.full(len(periods.middles_s), CHANGE), len(PARTS))
            position = position_of(len(stratum.samples))
            stratum.samples.append(Sample(position, np.ones(len(PARTS)), counts, load, Cause(("rollouts",))))

        return self.plan.excerpts.of_rollouts(len(stratum.samples)), read

    def _cause(self, segments: Segments | None) -> tuple[Cause, tuple[str, ...]]:
        """Return `Sample.cause` and `kinds` for the first segment, or for the time without any."""
        if segments is None:
            frequent = {track.fault.cause for track in self.plan.excerpts.background if track.fault}
            return Cause(tuple(sorted(frequent)), has_baseline=bool(frequent)), ()
        # A job that runs without any fault may be harmed by the next one.
        faults = self.timeline.faults_at(segments.start_s[0]) or self.timeline.faults_at(segments.end_s[0])
        if not faults:
            return self._cause(None)
        names = tuple(sorted({fault.cause for fault in faults}))
        # Targets of one entry that fail at the same instant have one outage.
        has_earlier = bool(self.timeline.faults_at(np.nextafter(segments.start_s[0], -np.inf)))
        cause = Cause(names, len(names) > 1 or (len(faults) > 1 and has_earlier))
        return cause, tuple(map(self.plan.roles.kind_of, faults))

    # Segments

    def _segment(self, stratum: Stratum) -> tuple[Excerpt, Reader]:
        choice, number = stratum.choose(self.plan), len(stratum.samples)
        planned = self._segment_excerpt(self.timeline, choice, self.plan.lengths, number)

        def read(periods: PeriodCounts) -> None:
            weights = np.full(len(PARTS), 1.0 / choice.size)
            weights[STEADY] *= 1.0 + planned.excerpt.skipped_s / self.plan.lengths.steady_s
            counts, load = planned.totals(periods)
            unsettled = self._unsettled(planned, periods)
            lasting = self._lasting(choice, number, planned, periods)
            if stratum.kind == "long" and stratum.growth is None and counts[AROUND, :, BAD].any():
                stratum.growth = self._growth(stratum, choice, planned, periods)
            if stratum.kind == "long" and not number and not stratum.is_pool:
                stratum.is_strained = _is_strained(planned, periods, counts)
            cause, kinds = self._cause(choice.segment)
            stratum.samples.append(Sample(choice.position, weights, counts, load, cause, kinds, unsettled, lasting))

        return planned.excerpt, read

    def _segment_excerpt(self, timeline: Timeline, choice: Choice, lengths: Lengths, number: int) -> SegmentExcerpt:
        excerpt = self.plan.excerpts.of_segment(timeline, choice.segment, choice.load_at_s, lengths, number)
        parts, *ranges_s = map(
            np.ravel, zip(*choice.segment.since(choice.segment.start_s[0]).pieces(lengths), strict=True)
        )
        is_after_skip = (times_s > lengths.settle_after_s(choice.segment.is_repair) for times_s in ranges_s)
        starts_s, ends_s = (
            excerpt.onset_s + times_s - excerpt.skipped_s * is_later
            for times_s, is_later in zip(ranges_s, is_after_skip, strict=True)
        )
        planned = SegmentExcerpt(excerpt, parts, starts_s, ends_s, lengths)
        edges_s = np.concatenate([starts_s, ends_s, planned.steady_s, planned.last_recovery_s]).round(6)
        return replace(planned, excerpt=excerpt.with_edges(edges_s))

    def _unsettled(self, planned: SegmentExcerpt, periods: PeriodCounts) -> np.ndarray:
        """Return `Sample.unsettled`: the failure rate still drifts, a timer still runs, or requests wait for the
        repair, which the excerpt brings much too early. Raises: PhaseTooShortError if more is affordable."""
        start_s, middle_s, end_s = planned.steady_s
        early, late = periods.between(start_s, middle_s), periods.between(middle_s, end_s)
        drift = np.maximum(_clear_excess(early, late), _clear_excess(late, early))
        if self.plan.loads.varies:
            drift[:] = 0.0
        longer = self.plan.with_lengths(settle_s=EXTENSION * planned.lengths.settle_s)
        # A queue that grows slowly makes requests fail only later.
        is_filling = planned.lengths.settle_s < SLOW_REACTION_S and end_s > start_s
        is_filling = is_filling and periods.has_growing_backlog(planned.excerpt.onset_s, end_s)
        if (
            (drift.any() or is_filling)
            and longer.lengths.settle_s <= LONGEST_DRIFT_S
            and longer.excerpt_work <= MOST_WORK
        ):
            raise PhaseTooShortError(longer)
        if planned.lengths.settle_s < self.plan.slow_timer_s:
            drift = np.maximum(drift, late[:, BAD] / np.maximum(late[:, OFFERED], 1.0))
        mean_latency_s = early[:, LATENCY] / np.maximum(early[:, OFFERED], 1.0)
        is_waiting = (mean_latency_s > end_s - middle_s) & self.plan.subjects.are_requests
        answered = 1.0 - early[:, FAILED] / np.maximum(early[:, OFFERED], 1.0)
        return np.asarray(np.where(is_waiting, answered, drift))

    def _lasting(self, choice: Choice, number: int, planned: SegmentExcerpt, periods: PeriodCounts) -> np.ndarray:
        """Return `Sample.lasting`. Raises: PhaseTooShortError if the system recovers, but later than planned."""
        segment, plan = choice.segment, self.plan
        until_repair = self.timeline.part(-np.inf, segment.end_s[0])
        while (excess := self._excess_at_end(planned, periods)).any():
            plan = plan.with_lengths(recovery_s=EXTENSION * plan.lengths.recovery_s)
            if plan.lengths.recovery_s > LONGEST_RECOVERY_S or plan.excerpt_work > MOST_WORK or periods.run.stopped:
                return excess
            longer = choice._replace(segment=replace(segment, recovered_s=segment.end_s + plan.lengths.recovery_s))
            planned = self._segment_excerpt(until_repair, longer, plan.lengths, number)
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

    def _growth(self, stratum: Stratum, choice: Choice, planned: SegmentExcerpt, periods: PeriodCounts) -> float | None:
        """Return `Stratum.growth`. If a backlog grows during the outage, a second excerpt of half the length shows
        whether the harm after the repair grows too. It is then extrapolated in a straight line."""
        is_growing = periods.has_growing_backlog(planned.excerpt.onset_s, planned.steady_s[-1])
        if choice.segment.is_repair[0] or not is_growing:
            return None
        lengths = planned.lengths
        half = replace(lengths, settle_s=lengths.settle_s / 2.0, steady_s=lengths.steady_s / 2.0)
        shorter = self._segment_excerpt(self.timeline, choice, half, len(stratum.samples))
        harms = (
            one.totals(own)[0][AROUND, :, BAD].sum()
            for one, own in ((shorter, self._run(shorter.excerpt)), (planned, periods))
        )
        share = float(np.divide(*harms))
        if share > NO_GROWTH:
            return 1.0
        slope_per_s = min(1.0 - share, 0.5) / (lengths.hold_s - half.hold_s)
        return 1.0 + slope_per_s * (stratum.total_s / stratum.count - lengths.hold_s)


def _is_strained(planned: SegmentExcerpt, periods: PeriodCounts, counts: np.ndarray) -> bool:
    """Return `Stratum.is_strained`. The first subject is all traffic."""
    has_failures, steady = counts[:, 0, FAILED].any(), counts[STEADY, 0]
    utilization = periods.highest_utilization(planned.excerpt.onset_s, planned.ends_s[-1])
    return bool(has_failures and steady[FAILED] < COLLAPSED * steady[OFFERED] and utilization > BUSY)


def _clear_excess(counts: np.ndarray, reference: np.ndarray) -> np.ndarray:
    """Return by how much each subject's share of bad items exceeds that of a reference, or 0 if not clearly."""
    expected = counts[:, OFFERED] * reference[:, BAD] / np.maximum(reference[:, OFFERED], 1.0)
    is_clear = counts[:, BAD] > CLEAR_RATIO * expected + DEVIATIONS * np.sqrt(expected + 1.0)
    return np.where(is_clear, (counts[:, BAD] - expected) / np.maximum(counts[:, OFFERED], 1.0), 0.0)
