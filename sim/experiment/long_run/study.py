"""Simulate the stratum that narrows the interval most, until it is narrow enough or the work is spent."""

import math
from collections.abc import Callable, Sequence

import numpy as np

from sim.engine.observed.run import Run
from sim.experiment.long_run.effort import EASY_WORK, NEGLIGIBLE, Effort, setup_work
from sim.experiment.long_run.estimator import Harm, KnownTallies, Totals
from sim.experiment.long_run.follow_ups import PhaseTooShortError
from sim.experiment.long_run.moves import Moves
from sim.experiment.long_run.overload_tests import OverloadTests
from sim.experiment.long_run.plan import EPISODE_WORK, MOST_WORK, Plan, make_plan
from sim.experiment.long_run.sampler import Sampler
from sim.experiment.long_run.segments import AROUND, Segmenter
from sim.experiment.long_run.strata import STRAINED_SAMPLES, Strata, Stratum
from sim.experiment.long_run.timeline import Timeline, whole_cycle_s
from sim.experiment.long_run.timer_tests import TimerTests
from sim.experiment.running.jobs import Workers, run_groups
from sim.experiment.running.work import run_work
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
UNSIMULATED_WEIGHT = 2.0
"""Time that was not simulated counts more than an error of its size, because it also biases the estimate."""
BATCH = 2
"""The number of excerpts that are simulated together. It is fixed, so that the workers do not affect the result."""
FEWEST_STRATA, MOST_STRATA = 30, 400
STRETCH_EPISODES, MOST_STRETCHES, STRETCH_WORK = 200_000, 32, 3e6
LONGEST_STRETCH_S = 1e13
"""On a longer timeline, floating-point numbers could not resolve short outages."""

Progress = Callable[[str], None]


class Study:
    """The long-run estimate of one model. `span_s` limits it to that part of the timeline of the first replication."""

    def __init__(
        self,
        model: Model,
        workers: Workers = None,
        progress: Progress = lambda text: None,
        *,
        span_s: tuple[float, float] | None = None,
        least_samples: int = 1,
        moves: Moves | None = None,
    ) -> None:
        self.model, self._workers, self._progress = model, workers, progress
        self._span_s, self._least_samples = span_s, least_samples
        self.work, self.simulations = 0.0, 0
        self._setup_work = setup_work(model)
        self._timer_tests, self._overload_tests = TimerTests(self._simulate), OverloadTests(self._simulate)
        plan = make_plan(model, self._simulate, moves)
        while True:
            try:
                self._start(plan)
                self._refine()
                break
            except PhaseTooShortError as error:
                plan = error.plan

    def _simulate(self, models: Sequence[Model]) -> list[Run]:
        def watch(done: int, simulated_s: float, events: int) -> None:
            self._progress(f"long run of {self.model.variant}: excerpt {self.simulations + done + 1:,}")

        runs: list[Run] = []
        run_groups([models], lambda _, ended: runs.extend(ended), self._workers, watch)
        self.simulations += len(runs)
        self.work += sum(run_work(run) + self._setup_work + EPISODE_WORK * len(run.faults) for run in runs)
        return runs

    # The timeline

    def _start(self, plan: Plan) -> None:
        self.plan, self._effort = plan, Effort(plan)
        self.is_exact = self._span_s is not None or not any(track.is_random for track in plan.tracks)
        """Whether the timeline is the whole subject of the study, and not a sample."""
        self.start_s, end_s = self._span_s or _first_stretch_s(plan)
        self.stretch_s, self._stretches = end_s - self.start_s, 0
        self._segmenter = Segmenter(plan.tracks, plan.roles)
        affordable = int(self._effort.limit / (plan.excerpt_work + self._setup_work))
        self.strata = Strata(plan, min(max(affordable, FEWEST_STRATA), MOST_STRATA))
        self._tallies: KnownTallies = {}
        self.timeline = self._extend(1)
        self.sampler = Sampler(plan, self.strata, self.timeline, self.start_s, self._simulate)

    def _extend(self, stretches: int) -> Timeline:
        """Add the segments of further stretches, and return the whole timeline."""
        edges_s = self.start_s + self.stretch_s * np.arange(self._stretches, self._stretches + stretches + 1)
        timeline = Timeline.draw(self.plan.tracks, self.model.run.seed, edges_s[-1])
        for start_s, end_s in zip(edges_s.tolist(), edges_s[1:].tolist(), strict=False):
            self._progress(f"long run of {self.model.variant}: drawing faults")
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
        limit, tested = self.work + self._effort.limit, 0.0
        self.sampler.sample(self.strata.all[:1])
        while self.work - tested < limit:
            totals = self.totals()
            harm = totals.harm_of()
            targets = self._effort.targets(harm, totals.harm[0, :, 0], self.work)
            is_wide = np.maximum(harm.above + UNSIMULATED_WEIGHT * harm.unsimulated, harm.below)[:, 0] > targets
            work = self.work
            if tested < self._effort.limit and self._run_test(totals, targets):
                tested += self.work - work
                continue
            if is_wide.any():
                if not self._narrow(totals, harm, np.where(is_wide, targets, np.inf)):
                    break
            elif neglected := self._neglected(totals, harm, targets):
                self.sampler.sample(neglected[:BATCH])
            else:
                break

    def _run_test(self, totals: Totals, targets: np.ndarray) -> bool:
        """Run the next test of timers or of overload, and return False if none matters. Raises: PhaseTooShortError."""
        strata = self.strata.all
        if (totals.overloaded[..., 0].sum(axis=0) > targets).any():
            whole = self.plan.with_settling(self.plan.longest_outage_s)
            if whole.excerpt_work <= MOST_WORK and whole.lengths.settle_s > self.plan.lengths.settle_s:
                raise PhaseTooShortError(whole)
        exposed = totals.untested / targets * np.array([not one.is_tested for one in strata])[:, None]
        if exposed.sum(axis=0).max() > UNTESTED_SHARE:
            self._timer_tests.test(self.plan, self.timeline, strata[int(exposed.max(axis=1).argmax())])
            return True
        is_open = np.array([one.is_strained and one.can_collapse is None for one in strata])
        strained = (totals.shares[:, :AROUND].sum(axis=1) / targets).max(axis=1) * is_open
        if strained.max() > 1.0:
            self._overload_tests.test(self.plan, self.timeline, strata[int(strained.argmax())])
        return bool(strained.max() > 1.0)

    def _narrow(self, totals: Totals, harm: Harm, targets: np.ndarray) -> bool:
        """Take the step that narrows the wide intervals most for its work. Return False if none would."""
        reach = np.maximum(harm.above, harm.below)[:, 0].clip(min=np.finfo(float).tiny)
        samples = np.array([len(stratum.samples) for stratum in self.strata.all])[:, None]
        spread, more, fewer = totals.errors[..., 0]
        # An error that is added in quadrature falls by about 1 / (2 n) with the next of n samples.
        gains = (spread**2 + np.maximum(more, fewer) ** 2) / reach / (2.0 * samples + 1.0)
        gains += UNSIMULATED_WEIGHT * totals.unsimulated / (samples + 1)
        scores = (gains / targets).max(axis=1) / list(map(self._work_of_sample, self.strata.all))
        if not self.is_exact and self._stretches < MOST_STRETCHES:
            error = np.hypot(totals.timeline_error(np.ones(gains.shape))[:, 0], totals.never_drawn)
            work = self._stretches * STRETCH_WORK
            if (error**2 / reach / 4.0 / targets).max() / work > scores.max():
                self.timeline = self.sampler.timeline = self._extend(self._stretches)
                self.work += work
                return True
        best = [number for number in np.argsort(-scores, kind="stable")[:BATCH] if scores[number] > scores.max() / 2.0]
        self.sampler.sample(
            [self.strata.all[number] for number in best], (gains / targets)[best].argmax(axis=1).tolist()
        )
        return bool(best)

    def _work_of_sample(self, stratum: Stratum) -> float:
        """Return the expected work of a stratum's next sample."""
        lengths, length_s = self.plan.lengths, self.sampler.window_s
        if stratum.kind in ("short", "long") and stratum.members:
            history_s = lengths.settle_s if stratum.members.lead_s[0] == stratum.members.start_s[0] else 0.0
            length_s = history_s + min(stratum.total_s / stratum.count, lengths.hold_s) + lengths.recovery_s
            length_s = max(length_s, lengths.job_s * stratum.members.has_job[0]) + self.plan.ages.mean_lead_in_s
        return self._setup_work + self.plan.work_per_s * (self.plan.excerpts.warmup_s + length_s)

    def _neglected(self, totals: Totals, harm: Harm, targets: np.ndarray) -> list[Stratum]:
        """Return the strata whose few samples may have missed a harm that would matter, the largest first."""
        shares = totals.shares.sum(axis=1)
        sizes = (shares / targets).max(axis=1)
        differ = self.plan.loads.varies or self.plan.excerpts.moves
        least = max(self._least_samples, FEW_SAMPLES if self.work < EASY_WORK or differ else 1)
        is_notable = shares > NOTABLE * np.maximum(harm.value[:, 0], 2.0 * NEGLIGIBLE)
        is_affordable = self.work < EASY_WORK or not self._effort.is_costly
        is_strained = [one.is_strained and is_affordable for one in self.strata.all]
        enough = np.where(is_strained, max(least, STRAINED_SAMPLES + FEW_SAMPLES - 1), least)
        if self.plan.ages.aimed_s:
            enough[1:] = np.maximum(enough[1:], AGED_SAMPLES)
        wanted = np.where(sizes > 1.0, enough, is_affordable & is_notable[:, self.plan.subjects.is_class].any(axis=1))
        ranked = np.argsort(-sizes, kind="stable")
        return [one for number in ranked if len((one := self.strata.all[number]).samples) < wanted[number]]

    def sample_if_cheap(self, strata: Sequence[Stratum]) -> None:
        """Give each of these strata a first sample, as long as that takes little work."""
        limit = self.work + EASY_WORK / 4.0
        for stratum in strata:
            if not stratum.samples and self.work + self.plan.excerpt_work < limit:
                try:
                    self.sampler.sample([stratum])
                except PhaseTooShortError:
                    continue


def _first_stretch_s(plan: Plan) -> tuple[float, float]:
    """Return the start and the end of the first stretch. Without random faults, it is one cycle of all schedules."""
    start_s, end_s = whole_cycle_s(plan.model, plan.tracks, [curve.cycle_s for curve in plan.loads.curves.values()])
    if not any(track.is_random for track in plan.tracks):
        return start_s, end_s
    rate_per_s = plan.episodes_per_s
    return start_s, start_s + min(STRETCH_EPISODES / rate_per_s if rate_per_s else math.inf, LONGEST_STRETCH_S)
