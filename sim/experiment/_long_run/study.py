"""Simulate the stratum that narrows the interval most, until it is narrow enough or the work is spent."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence

import numpy as np

from sim.engine.observed.run import Run
from sim.experiment._long_run.estimator import UNSEEN, Harm, KnownTallies, Totals
from sim.experiment._long_run.plan import EPISODE_WORK, Plan, make_plan
from sim.experiment._long_run.sampler import PhaseTooShortError, Sampler
from sim.experiment._long_run.segments import Segmenter
from sim.experiment._long_run.strata import Strata, Stratum
from sim.experiment._long_run.timeline import Timeline, whole_cycle_s
from sim.experiment._running.jobs import Workers, run_groups
from sim.experiment._running.work import run_work
from sim.model import Model

EASY_WORK, FULL_WORK = 40e6, 1.2e9
"""Within the first, a study tries to be precise. The second is its limit; most studies end far below it."""
COSTLY_WORK, COSTLY_EXCERPTS, COSTLY_LIMIT = 5e6, 15, 250e6
"""A study is costly if a long excerpt takes more than `COSTLY_WORK`. Its limit is then `COSTLY_LIMIT`, or that many
excerpts, and no class needs a much narrower interval than the one with the most downtime."""
EASY_PRECISION, PRECISION, DECIDING_PRECISION = 0.08, 0.2, 0.04
"""The half-width to reach, relative to the downtime: within `EASY_WORK`, after it, and while the interval includes an
objective."""
NEGLIGIBLE = 0.5e-6
"""Below this share of bad items, a bound is enough."""
CALM_SHARE = 0.75
"""The most of a study's work that the time without faults may need."""
FEW_SAMPLES = 3
"""Within `EASY_WORK`, each stratum that matters gets this many samples, even if the first shows no harm."""
NOTABLE = 0.01
"""Unless that is costly, a stratum is simulated at least once if its time exceeds this share of the downtime."""
UNSIMULATED_WEIGHT = 2.0
"""Time that was not simulated counts more than an error of its size, because it also biases the estimate."""
BATCH = 2
"""The number of excerpts that are simulated together. It is fixed, so that the workers do not affect the result."""
RUN_WORK, INSTANCE_WORK = 200e3, 2e3
"""The work of setting up and reading a run, and what each instance adds to that."""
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
    ) -> None:
        self.model, self._workers, self._progress = model, workers, progress
        self._span_s, self._least_samples = span_s, least_samples
        self.work, self.simulations = 0.0, 0
        self._setup_work = RUN_WORK + INSTANCE_WORK * sum(len(service.instances) for service in model.services)
        plan = make_plan(model, self._simulate)
        while True:
            try:
                self._start(plan)
                self._refine()
                break
            except PhaseTooShortError as error:
                plan = error.plan

    def _simulate(self, models: Sequence[Model]) -> list[Run]:
        def watch(done: int, simulated_s: float, events: int) -> None:
            self._progress(f"availability of {self.model.variant} over months: run {self.simulations + done + 1:,}")

        runs: list[Run] = []
        run_groups([models], lambda _, ended: runs.extend(ended), self._workers, watch)
        self.simulations += len(runs)
        self.work += sum(run_work(run) + self._setup_work + EPISODE_WORK * len(run.faults) for run in runs)
        return runs

    # The timeline

    def _start(self, plan: Plan) -> None:
        self.plan, self._is_costly = plan, plan.excerpt_work > COSTLY_WORK
        self._full_work = max(COSTLY_LIMIT, COSTLY_EXCERPTS * plan.excerpt_work) if self._is_costly else FULL_WORK
        self.is_exact = self._span_s is not None or not any(track.is_random for track in plan.tracks)
        """Whether the timeline is the whole subject of the study, and not a sample."""
        self.start_s, end_s = self._span_s or _first_stretch_s(plan)
        self.stretch_s, self._stretches = end_s - self.start_s, 0
        self._segmenter = Segmenter(plan.tracks, plan.roles)
        affordable = int(self._full_work / (plan.excerpt_work + self._setup_work))
        self.strata = Strata(plan, min(max(affordable, FEWEST_STRATA), MOST_STRATA))
        self._tallies: KnownTallies = {}
        self.timeline = self._extend(1)
        self.sampler = Sampler(plan, self.strata, self.timeline, self.start_s, self._simulate)

    def _extend(self, stretches: int) -> Timeline:
        """Add the segments of further stretches, and return the whole timeline."""
        edges_s = self.start_s + self.stretch_s * np.arange(self._stretches, self._stretches + stretches + 1)
        timeline = Timeline.draw(self.plan.tracks, self.model.run.seed, edges_s[-1])
        for start_s, end_s in zip(edges_s.tolist(), edges_s[1:].tolist(), strict=False):
            self._progress(f"availability of {self.model.variant} over months: drawing faults")
            segments = self._segmenter.divide(timeline, start_s, end_s, self.plan.lengths)
            if not self._stretches:
                self.first_segments = segments
            self.strata.add(segments, start_s, end_s)
            self._stretches += 1
        return timeline

    # The loop

    def totals(self) -> Totals:
        return Totals(self.strata, self.plan, self._tallies, is_exact=self.is_exact)

    def _refine(self) -> None:
        limit = self.work + self._full_work
        self.sampler.sample(self.strata.all[:1])
        while self.work < limit:
            totals = self.totals()
            harm = totals.harm_of()
            targets = self._targets(harm)
            is_wide = harm.above[:, 0] + UNSIMULATED_WEIGHT * harm.unsimulated[:, 0] > targets
            if is_wide.any():
                if not self._narrow(totals, harm, np.where(is_wide, targets, np.inf)):
                    break
            elif neglected := self._neglected(totals, harm, targets):
                self.sampler.sample(neglected[:BATCH])
            else:
                break

    def _targets(self, harm: Harm) -> np.ndarray:
        """Return the half-width to reach for each subject. Only whole traffic classes have one."""
        subjects, bad = self.plan.subjects, harm.value[:, 0]
        targets = bad * (EASY_PRECISION if self.work < EASY_WORK else PRECISION)
        if self._is_costly:
            targets = np.maximum(targets, targets[subjects.is_class].max() / 4.0)
        for number, subject in enumerate(subjects.all):
            for source in subjects.sources_of(subject) if subject.name and subject.kind == "source" else ():
                if source.slo_availability is not None:
                    distance = abs(bad[number] - (1.0 - source.slo_availability))
                    targets[number] = min(targets[number], max(distance, DECIDING_PRECISION * bad[number]))
        # The time without faults has only a bound while no item fails in it, and that falls slowly with the work.
        bound_by_work = UNSEEN / self._items_per_work()
        is_reachable = (PRECISION * bad >= bound_by_work / (CALM_SHARE * self._full_work)) & (bad >= NEGLIGIBLE)
        easy_bound = np.maximum(bound_by_work / (EASY_WORK / 2.0), 2.0 * NEGLIGIBLE)
        targets = np.where(is_reachable, targets, np.maximum(targets, easy_bound))
        # Precision is wasted beside a large term that no simulation narrows, as long as the harm that is known shows.
        irreducible = np.minimum(np.hypot(harm.doubt_above, harm.of_record)[:, 0], 2.0 * bad)
        return np.where(subjects.is_class, np.maximum(targets, irreducible / 4.0), np.inf)

    def _items_per_work(self) -> np.ndarray:
        """Return how many items of each subject a unit of work simulates. A rare job has one round in each excerpt."""
        plan = self.plan
        round_work = self._setup_work + plan.work_per_s * (plan.excerpts.warmup_s + plan.lengths.recovery_s)
        curves = plan.loads.curves.values()
        covered_s = [one.interval_s / round_work if one.has_rare_rounds else 1.0 / plan.work_per_s for one in curves]
        return np.asarray(np.array([1.0 / plan.work_per_s, *covered_s]) @ plan.subjects.rates_per_s)

    def _narrow(self, totals: Totals, harm: Harm, targets: np.ndarray) -> bool:
        """Take the step that narrows the wide intervals most for its work. Return False if none would."""
        above = np.maximum(harm.above[:, 0], np.finfo(float).tiny)
        samples = np.array([len(stratum.samples) for stratum in self.strata.all])[:, None]
        spread, more, _ = totals.errors[..., 0]
        # An error that is added in quadrature falls by about 1 / (2 n) with the next of n samples.
        gains = (spread**2 + more**2) / above / (2.0 * samples + 1.0)
        gains += UNSIMULATED_WEIGHT * totals.unsimulated / (samples + 1)
        scores = (gains / targets).max(axis=1) / list(map(self._work_of_sample, self.strata.all))
        if not self.is_exact and self._stretches < MOST_STRETCHES:
            error = np.hypot(totals.timeline_error(np.ones(gains.shape))[:, 0], totals.never_drawn)
            work = self._stretches * STRETCH_WORK
            if (error**2 / above / 4.0 / targets).max() / work > scores.max():
                self.timeline = self.sampler.timeline = self._extend(self._stretches)
                self.work += work
                return True
        best = [number for number in np.argsort(-scores, kind="stable")[:BATCH] if scores[number] > scores.max() / 2.0]
        self.sampler.sample([self.strata.all[number] for number in best])
        return bool(best)

    def _work_of_sample(self, stratum: Stratum) -> float:
        """Return the expected work of a stratum's next sample."""
        lengths, length_s = self.plan.lengths, self.sampler.window_s
        if stratum.kind in ("short", "long") and stratum.members:
            history_s = lengths.settle_s if stratum.members.lead_s[0] == stratum.members.start_s[0] else 0.0
            length_s = history_s + min(stratum.total_s / stratum.count, lengths.hold_s) + lengths.recovery_s
        return self._setup_work + self.plan.work_per_s * (self.plan.excerpts.warmup_s + length_s)

    def _neglected(self, totals: Totals, harm: Harm, targets: np.ndarray) -> list[Stratum]:
        """Return the strata whose few samples may have missed a harm that would matter, the largest first."""
        shares = totals.shares.sum(axis=1)
        sizes = (shares / targets).max(axis=1)
        least = max(self._least_samples, FEW_SAMPLES if self.work < EASY_WORK else 1)
        is_notable = shares > NOTABLE * np.maximum(harm.value[:, 0], 2.0 * NEGLIGIBLE)
        is_affordable = self.work < EASY_WORK or not self._is_costly
        wanted = np.where(sizes > 1.0, least, is_affordable & is_notable[:, self.plan.subjects.is_class].any(axis=1))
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
    start_s, end_s = whole_cycle_s(plan.model, plan.tracks)
    if not any(track.is_random for track in plan.tracks):
        return start_s, end_s
    rate_per_s = sum(track.rate_per_s for track in plan.tracks)
    return start_s, start_s + min(STRETCH_EPISODES / rate_per_s if rate_per_s else math.inf, LONGEST_STRETCH_S)
