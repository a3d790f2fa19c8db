"""Find the smallest faults that violate a claim about a metric, or from which a system does not recover.

The search screens every disturbance at its strongest with one run, tries pairs if no single one causes a collapse,
minimizes the harmful ones on the same requests, and confirms each on runs with a new seed.
"""

import math
from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta
from itertools import islice

from sim.core.errors import DsimError
from sim.experiment.running.execution import check_plan, check_workers
from sim.scenario import scenario_of
from sim.scenario.loader import ScenarioLike
from sim.search.budget import BudgetSpentError, RunBudget
from sim.search.causes.why import prove_cause
from sim.search.confirmation import fresh_seed
from sim.search.decisions.breaking_points import BreakingPoint, BreakingPoints
from sim.search.decisions.fault_candidates import (
    Minimizer,
    alternate_kinds,
    disturbance_pairs,
    minimize_plan,
    plan_size,
    shortened_below,
    single_disturbances,
)
from sim.search.decisions.fault_trials import FaultPlan, FaultTrial, FaultTrials, Timeline, describe_plan
from sim.search.interim import report_interim
from sim.search.objectives import read_upper_bounds
from sim.search.system import LintedSystem

DEFAULT_CLAIM = "errors < 1%"
DEFAULT_BUDGET = 200
CONFIRMING_RUNS = 6
SCREENING_SHARE, PAIRING_SHARE = 0.5, 0.6
"""The shares of the budget that may be spent by the end of screening single disturbances, and of screening pairs."""
MAX_PAIRS = 45
MINIMIZING_RUNS = 5
"""The typical number of runs that minimize one disturbance."""
MAX_COLLAPSES, MAX_FINDINGS = 3, 5
CLEAR_EXCESS = 1.25
"""A disturbance is minimized only down to this excess, so that it violates the claim on other seeds too."""
OBSERVATION_S = 300.0
"""A collapse is confirmed on runs that last at least this long after the disturbances, to rule out a slow recovery."""


def find_breaking_points(
    scenario: ScenarioLike,
    claim: str = DEFAULT_CLAIM,
    *,
    variant: str | None = None,
    budget: int | str | timedelta = DEFAULT_BUDGET,
    replications: int | None = None,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Callable[[str], None] = lambda text: None,
) -> BreakingPoints:
    """Find the smallest fault, pair of faults or load spike that violates a claim, above all without a recovery.

    `sim.break_` describes the arguments.
    """
    replications, seed = check_plan(replications, seed)
    runs = RunBudget.parse(budget, DEFAULT_BUDGET, check_workers(workers, executor), progress)
    confirming_runs = replications or CONFIRMING_RUNS
    if runs.limit < (least := 3 * confirming_runs + 2 * MINIMIZING_RUNS):
        raise DsimError(f"budget: got {budget}; must be at least {least} runs, to find a fault and to confirm it")
    scenario = scenario_of(scenario)
    system = LintedSystem(scenario, variant or scenario.baseline, scenario.name)
    if not system.model.sources:
        raise DsimError("traffic: is missing, and this search judges faults by requests; add traffic or a workload")
    claims = read_upper_bounds(claim, system.model)
    trials = FaultTrials(
        system, claims, Timeline.for_system(system), system.model.run.seed if seed is None else seed, runs
    )
    search, is_interrupted = _FaultSearch(trials, confirming_runs), False
    try:
        with suppress(BudgetSpentError):
            search.run_phases()
    except KeyboardInterrupt:
        is_interrupted = True
    found, runs.activity = search.result(claim, is_interrupted=is_interrupted), "testing causes"
    if found.findings and not is_interrupted:
        with suppress(BudgetSpentError, KeyboardInterrupt):  # the cause then remains a suspicion
            prove_cause(found.findings[0].results, system.variant, runs.run_one)
    return replace(found, runs=runs.spent)


@dataclass
class _Lead:
    """A harmful plan that is being minimized. `history` has its harmful versions, the smallest last."""

    history: list[FaultPlan]
    is_collapse: bool

    def is_reproduced_by(self, trial: FaultTrial) -> bool:
        return trial.collapsed_runs > 0 if self.is_collapse else trial.mean_excess > CLEAR_EXCESS


@dataclass
class _FaultSearch:
    trials: FaultTrials
    confirming_runs: int
    reference: FaultTrial | None = None
    screened: list[FaultTrial] = field(default_factory=list)
    untried: list[FaultPlan] = field(default_factory=list)
    leads: list[_Lead] = field(default_factory=list)
    confirmed: list[FaultTrial] = field(default_factory=list)
    refuted: set[FaultPlan] = field(default_factory=set)
    """The screened plans that looked like a collapse, but recovered on fresh and longer runs."""

    def run_phases(self) -> None:
        """Screen, minimize and confirm. Raises: BudgetSpentError."""
        trials, budget = self.trials, self.trials.budget
        budget.activity = "running without faults"
        self.reference = trials.prepare_trial(())
        trials.simulate([self.reference], max(self.confirming_runs // 2, 1), keep_runs=True)
        budget.start_pacing()
        if self.reference.collapsed_runs:
            return
        budget.activity, budget.report_answer = "screening faults", self._report_smallest
        self.untried = single_disturbances(trials.system, trials.timeline)
        self.untried = self._screen(self.untried, math.ceil(SCREENING_SHARE * budget.limit) - budget.spent)
        if not self._harmful_plans(is_collapse=True):
            budget.activity = "screening pairs of faults"
            allowed = min(math.ceil(PAIRING_SHARE * budget.limit) - budget.spent, MAX_PAIRS)
            self._screen(list(disturbance_pairs(self.screened, trials.timeline)), allowed)
        wants_violations = self.reference.mean_excess <= 1.0
        self._pursue(is_collapse=True, reserve=MINIMIZING_RUNS + self.confirming_runs if wants_violations else 0)
        if wants_violations:
            self._pursue(is_collapse=False, reserve=0)

    def _report_smallest(self) -> None:
        if self.reference and self.reference.mean_excess > 1.0:
            report_interim("the claim fails without any fault")
            return
        leads = [lead.history[-1] for lead in self.leads if lead.history[0] not in self.refuted]
        screened = [trial.plan for trial in self.screened if trial.violated_runs and trial.plan not in self.refuted]
        if plans := [trial.plan for trial in self.confirmed] or leads or screened:
            fault = describe_plan(self.trials.system, min(plans, key=self._size))
            report_interim(f"{'fresh runs' if self.confirmed else 'one run'} failed when {fault}")
        else:
            report_interim("no fault has broken the claim")

    def _screen(self, plans: Sequence[FaultPlan], allowed: int) -> list[FaultPlan]:
        """Give one run to each of the first `allowed` applicable plans, and return the plans after them."""
        trials, chosen = islice(self.trials.applicable_trials(plans), max(allowed, 0)), list[FaultTrial]()
        while batch := list(islice(trials, max(len(chosen), 2))):  # preparing all first would delay the first answer
            chosen += batch
            self.screened += batch
            self.trials.simulate(batch, 1)
        return list(plans[plans.index(chosen[-1].plan) + 1 if chosen else 0 :]) if len(chosen) >= allowed else []

    def _size(self, plan: FaultPlan) -> tuple[int, float]:
        return plan_size(self.trials.system, plan, self.trials.timeline)

    def _harmful_plans(self, *, is_collapse: bool) -> list[FaultPlan]:
        """Return the screened plans that caused a collapse, or only a violation; those likely to shrink most first."""

        def expected_size(trial: FaultTrial) -> tuple[int, float]:
            count, size = self._size(trial.plan)
            return count, size if is_collapse else size / max(trial.mean_excess, 1.0)

        harmful = [
            trial
            for trial in self.screened
            if trial.violated_runs and is_collapse == (trial.collapsed_runs > 0 and trial.plan not in self.refuted)
        ]
        distinct: dict[tuple[tuple[str, str], ...], FaultPlan] = {}
        for trial in sorted(harmful, key=expected_size):
            if len(trial.plan) == min(len(other.plan) for other in harmful):
                distinct.setdefault(tuple(sorted((one.kind, one.target) for one in trial.plan)), trial.plan)
        return alternate_kinds(list(distinct.values()))

    def _pursue(self, *, is_collapse: bool, reserve: int) -> None:
        """Minimize and confirm the harmful plans of one type, and leave `reserve` runs. Raises: BudgetSpentError."""
        budget, plans = self.trials.budget, self._harmful_plans(is_collapse=is_collapse)
        affordable = (budget.left - reserve) // (MINIMIZING_RUNS + 2 * self.confirming_runs)
        count = min(max(affordable, 1), MAX_COLLAPSES if is_collapse else MAX_FINDINGS - len(self.confirmed))
        leads = [_Lead([plan], is_collapse) for plan in plans[:count]]
        self.leads += leads
        budget.activity = "minimizing"
        with suppress(BudgetSpentError):
            self._minimize(leads, self.confirming_runs * count)
            self._try_smaller_rivals(leads, plans[count:], reserve + self.confirming_runs * (count + 1))
        budget.activity = "confirming"
        by_plan = {lead.history[-1]: lead for lead in leads}
        for number, plan in enumerate(alternate_kinds(sorted(by_plan, key=self._size))[:count]):
            if not number or budget.left - reserve >= self.confirming_runs:
                self._confirm(by_plan[plan])

    def _minimize(self, leads: Sequence[_Lead], reserve: int) -> None:
        """Bisect all leads side by side, so that their runs can be simulated in parallel. Raises: BudgetSpentError."""
        system, timeline = self.trials.system, self.trials.timeline
        steps: list[tuple[_Lead, Minimizer, FaultPlan]] = []
        for lead in leads:
            minimizer = minimize_plan(system, lead.history[-1], timeline)
            steps += [(lead, minimizer, plan) for plan in islice(minimizer, 1)]
        while steps:
            tried = self._run_once([plan for _, _, plan in steps], reserve)
            current, steps = steps, []
            for lead, minimizer, plan in current:
                if is_harmful := plan in tried and lead.is_reproduced_by(tried[plan]):
                    lead.history.append(plan)
                with suppress(StopIteration):
                    steps.append((lead, minimizer, minimizer.send(is_harmful)))

    def _try_smaller_rivals(self, leads: list[_Lead], rivals: Sequence[FaultPlan], reserve: int) -> None:
        """Try each other harmful plan once at a size below the smallest lead, and minimize it if it still harms."""
        if not leads:
            return
        system, timeline = self.trials.system, self.trials.timeline
        smallest = min(self._size(lead.history[-1]) for lead in leads)
        histories = [[plan, short] for plan in rivals if (short := shortened_below(system, plan, timeline, smallest))]
        affordable = max(self.trials.budget.left - reserve - MINIMIZING_RUNS, 0)
        candidates = [_Lead(history, leads[0].is_collapse) for history in histories[:affordable]]
        tried = self._run_once([lead.history[-1] for lead in candidates], reserve)
        better = [
            lead for lead in candidates if lead.history[-1] in tried and lead.is_reproduced_by(tried[lead.history[-1]])
        ]
        leads += better
        self.leads += better
        self._minimize(better[:MAX_COLLAPSES], reserve)

    def _run_once(self, plans: Sequence[FaultPlan], reserve: int) -> dict[FaultPlan, FaultTrial]:
        trials = list(self.trials.applicable_trials(plans))
        self.trials.simulate(trials, 1, reserve=reserve)
        return {trial.plan: trial for trial in trials}

    def _confirm(self, lead: _Lead) -> None:
        """Run the smallest version of a lead on fresh seeds, and larger ones if it does no harm there."""
        versions = list(dict.fromkeys([*lead.history[:-3:-1], lead.history[0]]))
        for plan in versions:
            trial = self._run_fresh(plan, is_extended=lead.is_collapse)
            if trial.collapsed_runs and trial.timeline != self._extended_timeline(plan):
                longer = self._run_fresh(plan, is_extended=True)
                trial = longer if longer.collapsed_runs else trial.without_collapses()
            needed = 1 if plan == versions[-1] else self.confirming_runs / 2.0
            is_reproduced = trial.collapsed_runs > 0 if lead.is_collapse else trial.violated_runs >= needed
            if is_reproduced:
                self.confirmed += [] if any(plan == other.plan for other in self.confirmed) else [trial]
                return
        self.refuted.add(lead.history[0])

    def _extended_timeline(self, plan: FaultPlan) -> Timeline:
        timeline = self.trials.timeline
        return replace(timeline, duration_s=max(timeline.duration_s, timeline.end_of(plan) + OBSERVATION_S))

    def _run_fresh(self, plan: FaultPlan, *, is_extended: bool) -> FaultTrial:
        timeline = self._extended_timeline(plan) if is_extended else None
        trial = self.trials.prepare_trial(plan, fresh_seed(self.trials.seed), timeline)
        self.trials.simulate([trial], self.confirming_runs, keep_runs=True)
        return trial

    def result(self, claim: str, *, is_interrupted: bool) -> BreakingPoints:
        """Return what is known so far."""
        system, reference = self.trials.system, self.reference
        if reference is not None and not reference.outcomes:
            reference = None
        is_broken = reference is not None and (reference.collapsed_runs > 0 or reference.mean_excess > 1.0)
        confirmed = [*self.confirmed, *([reference] if reference and is_broken else [])]
        confirmed.sort(key=lambda trial: (not trial.collapsed_runs, self._size(trial.plan)))
        leads = [lead for lead in self.leads if lead.history[0] not in self.refuted]
        leads.sort(key=lambda lead: (not lead.is_collapse, self._size(lead.history[-1])))
        tried = {trial.plan: trial for trial in self.screened if trial.outcomes}
        return BreakingPoints(
            system,
            claim,
            self.trials.timeline,
            tuple(BreakingPoint.from_trial(trial, self.trials) for trial in confirmed),
            BreakingPoints.screening_rows(list(tried.values()), system, self.refuted),
            tuple(describe_plan(system, plan) for plan in self.untried if plan not in tried),
            describe_plan(system, leads[0].history[-1]) if leads else "",
            self.trials.budget.spent,
            self.trials.budget.limit,
            is_interrupted,
        )
