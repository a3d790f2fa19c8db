"""Confirm a suspected weakness by simulating the same requests unmodified, under a stress test, and with a fix."""

import math
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Literal

from sim.answer.findings.trends import summarize_collapses
from sim.core.address_space.limits import MemoryLimitError
from sim.core.errors import DsimError, ScenarioErrors
from sim.engine.measures.availability import pooled_availability
from sim.engine.observed.collapse import has_collapsed, source_names
from sim.engine.observed.run import Run
from sim.engine.sampling.eligibility import is_sampled
from sim.experiment.results import Results
from sim.experiment.running.execution import check_workers
from sim.experiment.running.work import run_work
from sim.model import Model
from sim.scenario import Scenario
from sim.scenario.choices import changed_facts
from sim.search.budget import BudgetSpentError, EventLimitError, RunBudget, TimeLimitError
from sim.search.causes.judging import judge_change, price_clauses
from sim.search.interim import report_interim
from sim.search.linting.assumptions import FindingAssumptions, assumptions_behind_suspicion
from sim.search.linting.budget import (
    DEFAULT_EVENTS,
    LARGE_TRIAL_SHARE,
    MAX_TRIAL_SHARE,
    SETUP_EVENTS,
    LintBudget,
    expected_events,
)
from sim.search.linting.causes import Suspect, find_suspect
from sim.search.linting.figures import MIN_FIXED_SHARE
from sim.search.linting.rule import Changes, LintFix, LintSuspicion, LintTrial
from sim.search.linting.trials import LENGTH_S, _is_large, baseline_changes, unmodified_scenario_trial
from sim.search.system import LintedSystem
from sim.search.trials import trial_model
from sim.search.work import has_python_steps, python_events_per_run

BASELINE_RUNS = 3
PRECISE_RUN_EVENTS = 1_000_000
"""The size of a run from which trying more suspicions is worth more than repeating it."""
OUT_OF_TIME, OUT_OF_WORK = "out of time", "over the budget"
PILOT_FACTOR = 3.0
"""Factor on the event limit of a lint simulation with `warmup: auto`. Its progress also counts a pilot pass, which is
not charged to the budget."""


@dataclass(frozen=True)
class TrialResult:
    """The result of a lint stress test: the value of its metric, and how many of its `runs` never recovered
    (`stuck`)."""

    value: float
    stuck: int
    runs: int
    sources: Mapping[str, float]
    """Availability of each traffic class."""


@dataclass(frozen=True)
class LintFinding:
    """A weakness confirmed by simulation: results at baseline (`calm`), under stress (`tried`) and fixed (`cured`).

    `calm` is None if the trial is the unmodified scenario.
    """

    suspicion: LintSuspicion
    trial: LintTrial
    cure: LintFix | None
    calm: TrialResult | None
    tried: TrialResult
    cured: TrialResult | None
    harm: float
    """Severity, from 0 to 1."""
    assumptions: FindingAssumptions = field(default_factory=FindingAssumptions)
    price: tuple[str, ...] = ()
    """What the fix makes worse, and the machines that it adds."""
    objection: str = ""
    """Why the change that removed the harm is not offered as a fix."""


@dataclass(frozen=True)
class DroppedSuspicion:
    """A suspected weakness that simulation did not confirm, with the reason."""

    suspicion: LintSuspicion
    outcome: Literal["harmless", "not_cured", "not_tried"]
    why: str
    trial: LintTrial | None = field(default=None, compare=False, repr=False)
    """The trial whose harm none of the rule's fixes removed."""

    @property
    def ran_out_of_budget(self) -> bool:
        return self.why in (OUT_OF_TIME, OUT_OF_WORK)


@dataclass(frozen=True)
class _TrialRuns:
    runs: Sequence[Run]
    stuck: int
    has_collapse: bool
    results: Results

    def trial_result(self, trial: LintTrial) -> TrialResult:
        sources = {name: pooled_availability(self.runs, name) for name in source_names(self.runs[0])}
        return TrialResult(trial.figure.compute(self.runs), self.stuck, len(self.runs), sources)


@dataclass
class TrialRunner:
    """Simulates lint's stress tests until the budget is spent. `plan` holds options of `run_scenario`."""

    system: LintedSystem
    budget: LintBudget
    plan: dict[str, Any]
    _tick: Callable[[], None] = field(default=lambda: None)
    _done: dict[object, _TrialRuns | None] = field(default_factory=dict)
    skips_large_trials: bool = False
    suspicions: int = 0
    """The number of suspicions that share the budget."""
    _causes: dict[object, Suspect | None] = field(default_factory=dict)
    is_interrupted: bool = False

    @contextmanager
    def _interruptible(self) -> Iterator[None]:
        """Turn Ctrl-C into the end of the budget, so that the findings so far are reported."""
        try:
            yield
        except KeyboardInterrupt:
            self.is_interrupted = True
            raise BudgetSpentError from None

    def judge_suspicion(self, suspicion: LintSuspicion, tick: Callable[[], None]) -> LintFinding | DroppedSuspicion:
        """Run the stress tests of a suspected weakness until one confirms it. `tick` is called repeatedly to report
        progress."""
        self._tick, dropped = tick, []
        for trial in suspicion.trials:
            try:
                with self._interruptible():
                    found = self._try_suspicion(suspicion, replace(trial, runs=self._affordable_runs(trial.runs)))
            except BudgetSpentError:
                found = DroppedSuspicion(
                    suspicion, "not_tried", OUT_OF_WORK if math.isinf(self.budget.seconds) else OUT_OF_TIME
                )
            except MemoryLimitError:
                raise
            except DsimError as error:
                first = error.messages[0] if isinstance(error, ScenarioErrors) else str(error)
                found = DroppedSuspicion(
                    suspicion, "not_tried", f"the test conditions cannot be applied to this scenario ({first})"
                )
            if isinstance(found, LintFinding):
                report_interim(suspicion.title, suspicion.title)
                return found
            dropped.append(found)
        return max(dropped, key=lambda entry: ("harmless", "not_cured", "not_tried").index(entry.outcome))

    def baseline_availability(self) -> float:
        """Return the availability of the unmodified scenario, or nan if the budget is spent."""
        trial = unmodified_scenario_trial(self.system)
        try:
            return trial.figure.compute(self._run_with_changes(self._affordable_runs(trial.runs), trial.changes).runs)
        except BudgetSpentError:
            return math.nan

    def proved_cause(
        self, trial: LintTrial | None = None, *, is_saturation_known: bool = False
    ) -> LintSuspicion | None:
        """Return the cause of the harm in a trial, by default in the unmodified scenario, as a suspicion, if reruns
        find one with a fix. With `is_saturation_known`, a lack of cores or workers is not reported again."""
        trial = trial or unmodified_scenario_trial(self.system)
        if (key := tuple(trial.changes.items())) not in self._causes:
            self._causes[key] = None
            with suppress(BudgetSpentError, EventLimitError, TimeLimitError), self._interruptible():
                results = self._run_with_changes(self._affordable_runs(trial.runs), trial.changes).results
                reserved = self.budget.next_trial_allowance(MAX_TRIAL_SHARE)[1]
                rerun = partial(self._rerun, self.budget.spent_events + reserved)
                self._causes[key] = find_suspect(self.system, trial, results, rerun)
        found = self._causes[key]
        return found.suspicion if found and not (is_saturation_known and found.is_saturation) else None

    def _rerun(self, until_events: float, model: Model, replication: int) -> Run:
        """Simulate one run. Raises: BudgetSpentError if the budget has been spent up to `until_events`."""
        if self.budget.spent_events >= until_events or self.is_interrupted:
            raise BudgetSpentError
        deadline_s, allowed = self.budget.next_trial_allowance(MAX_TRIAL_SHARE)
        runs = RunBudget(workers=1, watch=lambda _: self._tick(), deadline_s=deadline_s, events_per_run=allowed)
        self.budget.charge_runs(1)
        run = runs.run_one(model, replication)
        self.budget.spent_events += run_work(run)
        return run

    def _try_suspicion(self, suspicion: LintSuspicion, trial: LintTrial) -> LintFinding | DroppedSuspicion:
        figure, tried = trial.figure, self._run_with_changes(trial.runs, trial.changes, is_first=True)
        count = self._affordable_runs(BASELINE_RUNS)
        before = self._run_with_changes(count, baseline_changes(self.system)) if trial.text else None
        assumed = assumptions_behind_suspicion(self.system, suspicion)
        phrase = partial(figure.describe_value, is_rough=assumed.is_mostly_guessed)
        description = f"{phrase(figure.compute(tried.runs))} {f'when {trial.text}' if before else 'as it is'}"
        if not _causes_harm(trial, tried, before):
            if before and before.has_collapse:
                return DroppedSuspicion(suspicion, "not_tried", "the system fails even without the test conditions")
            return DroppedSuspicion(
                suspicion, "harmless", f"{description}, and it recovers" if trial.lasting else description
            )
        under_trial, baseline = tried.trial_result(trial), before.trial_result(trial) if before else None
        harm = figure.harm_score(under_trial.value, baseline.value if baseline else figure.ideal_value)
        if not suspicion.cures:
            return LintFinding(suspicion, trial, None, baseline, under_trial, None, harm, assumed)
        unfixed = None
        for cure in suspicion.cures:
            cured = self._run_with_changes(trial.runs, trial.changes, cure.changes)
            gain = figure.harm_score(under_trial.value, figure.compute(cured.runs))
            if gain >= MIN_FIXED_SHARE * harm and _fix_helps(trial, tried, cured):
                found = LintFinding(suspicion, trial, None, baseline, under_trial, None, gain, assumed)
                price, objection = self._judge_fix(cure, tried, cured, before)
                if not objection:
                    return replace(found, cure=cure, cured=cured.trial_result(trial), price=price)
                unfixed = unfixed or replace(found, objection=f"{cure.text} would help, but {objection}")
        if unfixed:
            return unfixed
        after = f"{description}, and {phrase(figure.compute(cured.runs))} with {cure.text}"
        return (
            DroppedSuspicion(suspicion, "not_cured", after, trial)
            if before
            else DroppedSuspicion(suspicion, "harmless", after)
        )

    def _judge_fix(
        self, cure: LintFix, tried: _TrialRuns, cured: _TrialRuns, calm: _TrialRuns | None
    ) -> tuple[tuple[str, ...], str]:
        """Return the price of a change that helps, and why it is no fix, by the same rules as the line `Fix`."""
        name, old, new = self.system.variant, tried.results.scenario, cured.results.scenario
        assert old and new
        if facts := changed_facts(old.forms[name], new.forms[name], old.models[name]):
            return (), f"{facts[0]} is not a design choice"
        normal, unchecked = None, tuple[str, ...]()
        try:
            if calm:
                fixed = self._run_with_changes(1, baseline_changes(self.system), cure.changes)
                normal = (replace(calm.results, runs=calm.runs[:1]), name), (fixed.results, name)
        except BudgetSpentError, DsimError:
            unchecked = ("it was not tried without the fault",)
        judged = judge_change(((tried.results, name), (cured.results, name)), normal, self.system.scenario.expectations)
        return (*price_clauses(judged.verdict, old.models[name], new.models[name]), *unchecked), judged.objection

    def _affordable_runs(self, runs: int) -> int:
        """Return `runs`, or a third as many if the budget is tight or even the baseline is a large trial. A very
        large system gets one run."""
        if _is_large(self.system) and self.budget.work <= 1.0:
            return 1
        is_large = (
            BASELINE_RUNS * expected_events(self.system, LENGTH_S)
            > LARGE_TRIAL_SHARE * self.budget.work * DEFAULT_EVENTS
        )
        return math.ceil(runs / 3) if is_large or self._is_budget_tight else runs

    @property
    def _is_budget_tight(self) -> bool:
        """Whether runs are large, and a full trial and fix for each suspicion would exceed the budget."""
        each, allowed = expected_events(self.system, LENGTH_S), self.budget.work * DEFAULT_EVENTS
        return each >= PRECISE_RUN_EVENTS and 2 * self.suspicions * BASELINE_RUNS * each > allowed

    def _run_with_changes(self, count: int, *parts: Changes, is_first: bool = False) -> _TrialRuns:
        """Return `count` runs with the changes applied in order. Raises: BudgetSpentError, DsimError.

        Runs that are not expected to fit are skipped at no charge. The first runs of a trial leave as much for its fix.
        """
        system, budget = self.system, self.budget
        texts = tuple(f"{key}={value}" for part in parts for key, value in part.items())
        if (texts, count) not in self._done:
            deadline_s, allowed = budget.next_trial_allowance(MAX_TRIAL_SHARE if is_first else 1.0)
            setup: float = SETUP_EVENTS * count * sum(len(service.all_instances) for service in system.model.services)
            if self.is_interrupted or setup > allowed or time.perf_counter() > deadline_s:
                raise BudgetSpentError
            changed = system.scenario.changed(texts, [system.variant])
            model = trial_model(changed, system.variant, seed=self.plan.get("seed"), replications=count)
            setup += count * python_events_per_run(model) if has_python_steps(model) else 0.0
            load = changed.forms[system.variant].run.load / system.form.run.load
            expected = setup + (
                0.0 if is_sampled(model) else count * load * expected_events(system, model.run.duration_s)
            )
            is_large = expected * (3 if self._is_budget_tight else 1) > LARGE_TRIAL_SHARE * budget.work * DEFAULT_EVENTS
            if expected > allowed or (is_large and is_first and self.skips_large_trials):
                raise BudgetSpentError
            budget.charge_runs(count)
            budget.spent_events += setup
            self._done[texts, count] = self._simulate(changed, model, allowed - setup, deadline_s)
        if (found := self._done[texts, count]) is None:
            raise BudgetSpentError
        return found

    def _simulate(self, scenario: Scenario, model: Model, allowed: float, deadline_s: float) -> _TrialRuns | None:
        """Return the model's runs, or None if they exceed the `allowed` events or the deadline.

        Work counts in full whether it is simulated, stored or cut short, so the outcome is the same on every machine.
        """
        workers = check_workers(self.plan.get("workers"), self.plan.get("executor"))
        runs = RunBudget(workers=workers, watch=lambda _: self._tick(), deadline_s=deadline_s)
        runs.events_per_run = allowed / model.run.replications * (PILOT_FACTOR if model.run.warmup_auto else 1.0)
        with suppress(EventLimitError, TimeLimitError):
            (results,) = runs.results(scenario, [model])
            if sum(run.events for run in results.runs) <= allowed:
                self.budget.spent_events += sum(map(run_work, results.runs))
                outline = results.models[model.variant]
                never = summarize_collapses(results.runs, outline)
                return _TrialRuns(
                    results.runs,
                    never.runs if never else 0,
                    any(has_collapsed(run, outline) for run in results.runs),
                    results,
                )
        self.budget.spent_events += allowed if math.isfinite(allowed) else 0.0
        return None


def _causes_harm(trial: LintTrial, tried: _TrialRuns, before: _TrialRuns | None) -> bool:
    figure = trial.figure
    if trial.lasting:
        return tried.has_collapse and not (before and before.has_collapse)
    if before is not None:
        return figure.is_worse(tried.runs, before.runs)
    return figure.kind != "share" or figure.harm_score(figure.compute(tried.runs), figure.ideal_value) >= figure.least


def _fix_helps(trial: LintTrial, tried: _TrialRuns, cured: _TrialRuns) -> bool:
    """Return whether the fix helped. A collapse is random, so not every run has to show it."""
    return not cured.has_collapse if trial.lasting else trial.figure.is_worse(tried.runs, cured.runs)
