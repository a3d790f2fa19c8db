"""Simulate excerpts of the timeline, and add what they measure to the strata."""

from collections.abc import Callable

import numpy as np

from sim.experiment.long_run.ages import phase_of
from sim.experiment.long_run.budget import Cause
from sim.experiment.long_run.counts import PeriodCounts
from sim.experiment.long_run.excerpts import Excerpt
from sim.experiment.long_run.follow_ups import FollowUp, SegmentExcerpt
from sim.experiment.long_run.operations import Simulate, job_kind
from sim.experiment.long_run.pipeline import Job
from sim.experiment.long_run.plan import Plan
from sim.experiment.long_run.quiet_classes import QuietClass, quiet_class
from sim.experiment.long_run.segments import AROUND, CHANGE, PARTS, STEADY, Segmenter, Segments
from sim.experiment.long_run.strata import Sample, Strata, Stratum, position_of
from sim.experiment.long_run.subjects import BAD, OFFERED
from sim.experiment.long_run.timeline import NO_TIMELINE, Timeline, Track
from sim.experiment.running.work import run_work
from sim.model import Once

WINDOW_STARTS = 256
FEW_WINDOWS = 10
"""A routine stratum that so many windows have missed gets excerpts of its own."""
Reader = Callable[[PeriodCounts], None]


class Sampler:
    """Adds samples to the strata of one timeline."""

    def __init__(self, plan: Plan, strata: Strata, timeline: Timeline, first_s: float, simulate: Simulate) -> None:
        """Windows are taken from the first stretch of the timeline, which begins at `first_s`."""
        self.plan, self.strata, self.timeline, self._simulate = plan, strata, timeline, simulate
        self._segmenter = Segmenter(plan.tracks, plan.roles)
        self._routine_kinds: set[str] = set()
        for stratum in (one for one in strata.all if one.kind == "routine"):
            tracks = self._tracks_around(stratum)
            if any(track.fault and track.is_whole for track in tracks):  # a window would cut it, or repeat it
                stratum.kind = "short"
            else:
                self._routine_kinds |= {track.kind for track in tracks}
        rate_per_s = sum(one.rate_per_s for one in plan.tracks if one.kind in self._routine_kinds or not one.fault)
        self.window_s = min(plan.window_s(rate_per_s), strata.length_s)
        starts_s = first_s + np.linspace(0.0, strata.length_s - self.window_s, WINDOW_STARTS).round()
        self.window_starts_s = starts_s[np.argsort(plan.loads.level(starts_s, self.window_s), kind="stable")]
        self._windows = self._pending_windows = 0

    def _tracks_around(self, stratum: Stratum) -> list[Track]:
        """Return the tracks that are active in a stratum's first segment, or just before it."""
        starts_s = stratum.members.start_s[:1] if stratum.members else ()
        times_s = (time_s for start_s in starts_s for time_s in (start_s, np.nextafter(start_s, -np.inf)))
        return [track for time_s in times_s for track in self.timeline.active_at(time_s)]

    def job(self, stratum: Stratum, subject: int | None = None) -> Job:
        """Return a stratum's next excerpt, for the sake of a subject. Reading it may raise PhaseTooShortError."""
        excerpt, read = self._next_excerpt(stratum, subject)
        return Job(excerpt.model, lambda run: read(PeriodCounts.of(self.plan, excerpt, run)))

    def pending(self, stratum: Stratum) -> int:
        """Return the number of excerpts in flight that may give a stratum a sample."""
        return stratum.pending + (self._pending_windows if stratum.is_in_windows else 0)

    def can_start(self, stratum: Stratum) -> bool:
        """Return whether a stratum may get another excerpt in flight. Its first decides where the next ones are taken,
        and each of the first few may narrow its interval so much that it needs no more."""
        known = self._windows - self._pending_windows if stratum.is_in_windows else len(stratum.samples)
        return self.pending(stratum) < max(known // 2, 1)

    def _next_excerpt(self, stratum: Stratum, subject: int | None) -> tuple[Excerpt, Reader]:
        quiet = quiet_class(self.plan, subject) if subject is not None and self._windows else None
        if quiet and quiet.has_rounds and self._is_calm_round(stratum, quiet) and stratum.samples:
            return self._rounds(stratum, quiet)
        is_harmful = any(sample.counts[..., BAD].any() for sample in stratum.samples)
        if stratum.kind == "routine" and not stratum.is_frequent and (is_harmful or self._is_missed(stratum)):
            stratum.kind, stratum.samples = "short", []
        if not stratum.is_in_windows:
            return self._segment(stratum)
        return self._window(None if quiet and quiet.has_rounds else quiet)

    def _is_missed(self, stratum: Stratum) -> bool:
        return not stratum.samples and self._windows - self._pending_windows > FEW_WINDOWS

    def _is_calm_round(self, stratum: Stratum, job: QuietClass) -> bool:
        """Return whether a stratum has the rounds of a rare job that meet nothing else."""
        kinds = {track.kind for track in self._tracks_around(stratum)}
        return kinds == {job_kind(job.name)} and not stratum.is_pool and not self.cause(stratum.members)[1]

    # Windows

    def _window(self, quiet: QuietClass | None) -> tuple[Excerpt, Reader]:
        """Return a window, which samples the time without faults and all routine strata at once.

        The first has no routine faults. They may leave no time without faults, from which to tell their own harm.
        If a `quiet` class is given, the window is only for that.
        """
        number, lengths = self._windows, self.plan.lengths
        self._windows += 1
        self._pending_windows += 1
        position = position_of(number)
        start_s = float(self.window_starts_s[int(position * WINDOW_STARTS)])
        timeline = self.timeline.only(self._routine_kinds if number else ())
        excerpt = self.plan.excerpts.window(timeline, start_s, self.window_s, lengths.drain_s, number)
        margin_s = 2.0 * lengths.hold_s + lengths.recovery_s  # the segments at both ends need their true length
        segments = self._segmenter.divide(timeline, start_s - margin_s, start_s + self.window_s + margin_s, lengths)
        pieces = list(segments.since(excerpt.origin_s).pieces(lengths))
        numbers = self.strata.numbers_of(segments)

        def read(periods: PeriodCounts) -> None:
            self._pending_windows -= 1
            periods, groups = quiet.only(periods) if quiet else periods, np.full(len(periods.middles_s), CHANGE)
            for part, starts_s, ends_s in pieces:
                rows = periods.within(starts_s, ends_s)
                own = numbers[rows[rows >= 0]]
                groups[rows >= 0] = np.where(own < 0, -1, own * len(PARTS) + part)
            counts, load = periods.totals(groups, len(self.strata.all) * len(PARTS))
            for index, stratum in enumerate(self.strata.all):
                parts = range(index * len(PARTS), (index + 1) * len(PARTS))
                if stratum.is_in_windows and (load[parts].any() or index == 0):
                    measured = counts[parts], load[parts], periods.latencies.regrouped(groups, parts)
                    stratum.samples.append(
                        Sample(position, np.ones(len(PARTS)), *measured, *self.cause(stratum.members))
                    )

        edges_s = np.concatenate([times_s for _, *ends_s in pieces for times_s in ends_s])
        return (quiet.sped_up(excerpt) if quiet else excerpt).with_edges(edges_s), read

    def _rounds(self, stratum: Stratum, job: QuietClass) -> tuple[Excerpt, Reader]:
        """Return a window with many rounds of a rare job, and without any fault."""
        plan, number, first = self.plan, stratum.next_number, stratum.samples[0]
        stratum.pending += 1
        excerpt = plan.excerpts.window(NO_TIMELINE, 0.0, plan.window_s(), plan.lengths.drain_s, number)

        def read(periods: PeriodCounts) -> None:
            stratum.pending -= 1
            periods, groups = job.only(periods), np.full(len(periods.middles_s), CHANGE)
            counts, _ = periods.totals(groups, len(PARTS))
            measured = counts, counts[..., OFFERED], periods.latencies.regrouped(groups, PARTS)
            stratum.samples.append(Sample(position_of(number), first.weights, *measured, first.cause))

        return job.sped_up(excerpt), read

    def cause(self, segments: Segments | None) -> tuple[Cause, tuple[str, ...]]:
        """Return `Sample.cause` and `kinds` for the first segment, or for the time without any."""
        if segments is None:
            standing = self.plan.excerpts.standing_causes | self.plan.releases
            return Cause(tuple(sorted(standing)), has_baseline=bool(standing)), ()
        # A job that runs without any fault may be harmed by the next one.
        faults = self.timeline.faults_at(segments.start_s[0]) or self.timeline.faults_at(segments.end_s[0])
        if not faults:
            return self.cause(None)
        names = tuple(sorted({fault.cause for fault in faults}))
        # Targets of one entry that fail at the same instant, or on one schedule, have one outage.
        has_earlier = bool(self.timeline.faults_at(np.nextafter(segments.start_s[0], -np.inf)))
        is_chance = len(faults) > 1 and has_earlier and not isinstance(faults[0].when, Once)
        return Cause(names, len(names) > 1 or is_chance), tuple(map(self.plan.roles.kind_of, faults))

    # Segments

    def _segment(self, stratum: Stratum) -> tuple[Excerpt, Reader]:
        plan, choice, number = self.plan, stratum.choose(self.plan), stratum.next_number
        stratum.pending += 1
        planned = SegmentExcerpt.of(plan, self.timeline, choice, number)

        def read(periods: PeriodCounts) -> None:
            stratum.pending -= 1
            weights = np.full(len(PARTS), planned.excerpt.weight / choice.size)
            weights[STEADY] *= 1.0 + planned.excerpt.skipped_s / plan.lengths.steady_s
            counts, load = planned.totals(periods)
            follow_up = FollowUp(plan, self.strata, self.timeline, self._simulate, choice, number, planned, periods)
            (drift, waiting), lasting = follow_up.unsettled(), follow_up.lasting()
            if stratum.kind == "long" and stratum.growth is None and counts[AROUND, :, BAD].any():
                stratum.growth = follow_up.growth(stratum)
            if not number and not stratum.is_pool:
                stratum.is_strained = follow_up.is_strained()
            stratum.work_per_s = max(stratum.work_per_s, run_work(periods.run) / max(periods.run.end_s, 1.0))
            measured = counts, load, periods.latencies.regrouped(planned.parts_of(periods), PARTS)
            doubts = drift, waiting, lasting
            sample = Sample(choice.position, weights, *measured, *self.cause(choice.segment), *doubts)
            stratum.samples.append(sample._replace(phase=phase_of(number), age_weight=planned.excerpt.weight))

        return planned.excerpt, read
