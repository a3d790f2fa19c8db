"""Simulate the stratum that narrows the interval most, until it is narrow enough or the work is spent."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from sim.experiment.long_run.effort import EASY_WORK, NEGLIGIBLE, Effort
from sim.experiment.long_run.estimator import Harm, KnownTallies, Totals
from sim.experiment.long_run.follow_ups import PhaseTooShortError
from sim.experiment.long_run.gains import Gains
from sim.experiment.long_run.moves import Moves
from sim.experiment.long_run.overload_tests import OverloadTests, overload_test_s
from sim.experiment.long_run.pipeline import Pipeline
from sim.experiment.long_run.plan import MOST_WORK, Plan, make_plan
from sim.experiment.long_run.releases import with_released_versions
from sim.experiment.long_run.sampler import Sampler
from sim.experiment.long_run.segments import AROUND, Segmenter
from sim.experiment.long_run.strata import STRAINED_SAMPLES, Strata, Stratum
from sim.experiment.long_run.timeline import Timeline, whole_cycle_s
from sim.experiment.long_run.timer_tests import TimerTests
from sim.experiment.running.side_by_side import Runner
from sim.model import Model

FEW_SAMPLES = 3
"""Each stratum that matters gets this many samples if that is cheap or the load varies, even if the first shows no
harm."""
AGED_SAMPLES = 8
"""It gets this many if its harm depends on the age of a timer."""
UNTESTED_SHARE = 0.1
"""Timers are tested while the items that they may affect exceed this share of the half-width to reach."""
NOTABLE = 0.01
"""Unless that is costly, a stratum is simulated at least once if its time exceeds this share of the downtime."""
WORTHWHILE = 0.125
"""Further excerpts are started beside the best one while they promise this share of its gain for their work."""
FEWEST_STRATA, MOST_STRATA = 30, 400
STRETCH_EPISODES, MOST_STRETCHES, STRETCH_WORK = 200_000, 32, 3e6
LONGEST_STRETCH_S = 1e13
"""On a longer timeline, floating-point numbers could not resolve short outages."""


class Study:
    """The long-run estimate of one model. `span_s` limits it to that part of the timeline of the first replication."""

    def __init__(
        self,
        model: Model,
        runner: Runner | None = None,
        *,
        span_s: tuple[float, float] | None = None,
        least_samples: int = 1,
        moves: Moves | None = None,
    ) -> None:
        self.model, self.pipeline = model, Pipeline(model, runner or Runner())
        self._span_s, self._least_samples = span_s, least_samples
        self._timer_tests, self._overload_tests = TimerTests(), OverloadTests()
        plan = make_plan(model, self.pipeline.simulate, moves)
        released, releases = with_released_versions(model, plan.tracks)
        if releases:
            plan = replace(make_plan(released, self.pipeline.simulate, moves), releases=releases)
        while True:
            try:
                self._start(plan)
                self._refine()
                break
            except PhaseTooShortError as error:
                plan = error.plan
                self.pipeline.restart()

    # The timeline

    def _start(self, plan: Plan) -> None:
        self.plan, self._effort = plan, Effort(plan)
        self.is_exact = self._span_s is not None or not any(track.is_random for track in plan.tracks)
        """Whether the timeline is the whole subject of the study, and not a sample."""
        self.start_s, end_s = self._span_s or _first_stretch_s(plan)
        self.stretch_s, self._stretches = end_s - self.start_s, 0
        self._segmenter = Segmenter(plan.tracks, plan.roles)
        affordable = int(self._effort.limit / (plan.excerpt_work + self.pipeline.setup_work))
        self.strata = Strata(plan, min(max(affordable, FEWEST_STRATA), MOST_STRATA))
        self._tallies: KnownTallies = {}
        self.timeline = self._extend(1)
        self.sampler = Sampler(plan, self.strata, self.timeline, self.start_s, self.pipeline.simulate)

    def _extend(self, stretches: int) -> Timeline:
        """Add the segments of further stretches, and return the whole timeline."""
        edges_s = self.start_s + self.stretch_s * np.arange(self._stretches, self._stretches + stretches + 1)
        timeline = Timeline.draw(self.plan.tracks, self.model.run.seed, edges_s[-1])
        for start_s, end_s in zip(edges_s.tolist(), edges_s[1:].tolist(), strict=False):
            self.pipeline.report("drawing faults")
            segments = self._segmenter.divide(timeline, start_s, end_s, self.plan.lengths)
            if not self._stretches:
                self.first_segments = segments
            self.strata.add(segments, start_s, end_s)
            self._stretches += 1
        return timeline

    # The loop

    def totals(self) -> Totals:
        self._timer_tests.update(self.plan, self.timeline, self.strata.all)
        self._overload_tests.update(self.strata.all)
        return Totals(self.strata, self.plan, self._tallies, is_exact=self.is_exact)

    def _refine(self) -> None:
        """Sample until the intervals are narrow, or the work is spent. Tests get as much work again."""
        pipeline, limit = self.pipeline, self._effort.limit
        first_work, first_test_work = pipeline.work, pipeline.test_work
        self._sample_now(self.strata.all[0])
        while True:
            tested = pipeline.test_work - first_test_work
            has_work_left = self._committed_work() - first_work - tested < limit
            has_learned = has_work_left and self._start_jobs(may_test=tested < limit)
            if not has_learned:
                if not pipeline.jobs:
                    return
                pipeline.read_older_half()

    def _committed_work(self) -> float:
        """Return the work so far, with what the jobs in flight are expected to take."""
        pipeline = self.pipeline
        lengths_s = (job.model.run.duration_s for job in pipeline.jobs if job.tested_state is None)
        return pipeline.work + sum(pipeline.setup_work + self.plan.work_per_s * length_s for length_s in lengths_s)

    def _start_jobs(self, *, may_test: bool) -> bool:
        """Fill the pipeline with the jobs that are needed most. Return whether the study has learned something without
        a job, so that it must choose again. Raises: PhaseTooShortError."""
        totals = self.totals()
        harm = totals.harm_of()
        targets = self._effort.targets(harm, totals.harm[0, :, 0], self._committed_work())
        if may_test and self._start_tests(totals, targets):
            return True
        gains = Gains(totals, harm, targets, self.sampler.pending)
        sample_work = np.array(list(map(self._work_of_sample, self.strata.all)))
        if gains.is_wide.any() and self._extend_if_best(gains, sample_work):
            return True
        self._start_narrowing(gains, sample_work)
        if not gains.stays_wide.any():
            for stratum in self._neglected(totals, harm, targets):
                if self.pipeline.has_room:
                    self.pipeline.add(self.sampler.job(stratum))
        return False

    def _start_tests(self, totals: Totals, targets: np.ndarray) -> bool:
        """Start the tests of timers and of overload that matter. Return whether one was answered without a job."""
        plan, strata = self.plan, self.strata.all
        if (totals.overloaded[..., 0].sum(axis=0) > targets).any():
            whole = plan.with_settling(plan.longest_outage_s)
            if whole.excerpt_work <= MOST_WORK and whole.lengths.settle_s > plan.lengths.settle_s:
                raise PhaseTooShortError(whole)
        exposed = totals.untested / targets * np.array([not one.is_tested for one in strata])[:, None]
        is_open = np.array([one.is_strained and one.can_collapse is None for one in strata])
        strained = (totals.shares[:, :AROUND].sum(axis=1) / targets).max(axis=1) * is_open
        while self.pipeline.has_room:
            in_flight = {job.tested_state for job in self.pipeline.jobs}
            is_in_flight = np.array([one.state in in_flight for one in strata])
            exposed[is_in_flight], strained[is_in_flight] = 0.0, 0.0
            if exposed.sum(axis=0).max() > UNTESTED_SHARE:
                stratum = strata[number := int(exposed.max(axis=1).argmax())]
                least_s = overload_test_s(plan, stratum) if strained[number] > 1.0 else 0.0
                job = self._timer_tests.job(plan, self.timeline, stratum, least_s)
            elif strained.max() > 1.0:
                stratum = strata[int(strained.argmax())]
                job = self._overload_tests.job(plan, self.timeline, stratum, self._timer_tests.held.get(stratum.state))
            else:
                break
            if job is None:
                return True
            self.pipeline.add(job)
        return False

    def _extend_if_best(self, gains: Gains, sample_work: np.ndarray) -> bool:
        """Double the timeline if that narrows the wide intervals more for its work than any sample would."""
        if self.is_exact or self._stretches >= MOST_STRETCHES:
            return False
        work = self._stretches * STRETCH_WORK
        if gains.of_longer_timeline() / work <= (gains.of_next_samples().max(axis=1) / sample_work).max():
            return False
        self.timeline = self.sampler.timeline = self._extend(self._stretches)
        self.pipeline.work += work
        return True

    def _start_narrowing(self, gains: Gains, sample_work: np.ndarray) -> None:
        """Start the samples that narrow the intervals most for their work, until those in flight should suffice."""
        least_score = 0.0
        while self.pipeline.has_room and gains.stays_wide.any():
            next_gains = gains.of_next_samples() * gains.stays_wide
            scores = next_gains.max(axis=1) / sample_work * list(map(self.sampler.can_start, self.strata.all))
            if scores[best := int(scores.argmax())] <= least_score:
                return
            least_score = least_score or WORTHWHILE * scores[best]
            self.pipeline.add(self.sampler.job(self.strata.all[best], int(next_gains[best].argmax())))

    def _sample_now(self, stratum: Stratum) -> None:
        job = self.sampler.job(stratum)
        job.read(self.pipeline.simulate(job.model))

    def _work_of_sample(self, stratum: Stratum) -> float:
        """Return the expected work of a stratum's next sample."""
        lengths, length_s = self.plan.lengths, self.sampler.window_s
        if not stratum.is_in_windows and stratum.members:
            history_s = lengths.settle_s if stratum.members.lead_s[0] == stratum.members.start_s[0] else 0.0
            length_s = history_s + min(stratum.total_s / stratum.count, lengths.hold_s) + lengths.recovery_s
            length_s = max(length_s, lengths.job_s * stratum.members.has_job[0]) + self.plan.ages.mean_lead_in_s
        return self.pipeline.setup_work + self.plan.work_per_s * (self.plan.excerpts.warmup_s + length_s)

    def _neglected(self, totals: Totals, harm: Harm, targets: np.ndarray) -> Iterator[Stratum]:
        """Yield the strata whose few samples may have missed a harm that would matter, the largest first."""
        shares = totals.shares.sum(axis=1)
        sizes = (shares / targets).max(axis=1)
        differ = self.plan.loads.varies or self.plan.excerpts.moves
        is_easy = self._committed_work() < EASY_WORK
        least = max(self._least_samples, FEW_SAMPLES if is_easy or differ else 1)
        is_notable = shares > NOTABLE * np.maximum(harm.value[:, 0], 2.0 * NEGLIGIBLE)
        is_affordable = is_easy or not self._effort.is_costly
        is_strained = [one.is_strained and is_affordable for one in self.strata.all]
        enough = np.where(is_strained, max(least, STRAINED_SAMPLES + FEW_SAMPLES - 1), least)
        if self.plan.ages.aimed_s:
            enough[1:] = np.maximum(enough[1:], AGED_SAMPLES)
        wanted = np.where(sizes > 1.0, enough, is_affordable & is_notable[:, self.plan.subjects.is_class].any(axis=1))
        for number in np.argsort(-sizes, kind="stable"):
            stratum = self.strata.all[number]
            is_short_of_samples = len(stratum.samples) + self.sampler.pending(stratum) < wanted[number]
            if is_short_of_samples and self.sampler.can_start(stratum):
                yield stratum

    def sample_if_cheap(self, strata: Sequence[Stratum]) -> None:
        """Give each of these strata a first sample, as long as that takes little work."""
        limit = self.pipeline.work + EASY_WORK / 4.0
        for stratum in strata:
            if not stratum.samples and self.pipeline.work + self.plan.excerpt_work < limit:
                try:
                    self._sample_now(stratum)
                except PhaseTooShortError:
                    continue


def _first_stretch_s(plan: Plan) -> tuple[float, float]:
    """Return the start and the end of the first stretch. Without random faults, it is one cycle of all schedules."""
    start_s, end_s = whole_cycle_s(plan.model, plan.tracks, [curve.cycle_s for curve in plan.loads.curves.values()])
    if not any(track.is_random for track in plan.tracks):
        return start_s, end_s
    rate_per_s = plan.episodes_per_s
    return start_s, start_s + min(STRETCH_EPISODES / rate_per_s if rate_per_s else math.inf, LONGEST_STRETCH_S)
