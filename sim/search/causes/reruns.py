"""Simulate a variant again with some resources relaxed, on the same random numbers, and measure the harm."""

import math
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import cached_property
from statistics import fmean
from typing import NamedTuple

import numpy as np

from sim.accounting.registry import Candidate
from sim.accounting.resource import Relaxation
from sim.answer.causes.harm import NOTABLE_SHARE, Harm
from sim.answer.diagnosis import Diagnosis, account_of, ranked
from sim.answer.why.groups import on_chain
from sim.core.errors import DsimError
from sim.engine.fault_free import FaultFreeRun, without_disturbances
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment import Results
from sim.experiment.running.work import run_work
from sim.model import Model, RunPlan
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario import Scenario
from sim.scenario.sections.document import ScenarioForm
from sim.search.budget import BudgetSpentError
from sim.search.causes.judging import Pair
from sim.search.trials import outline_of
from sim.search.work import health_check_work

Simulate = Callable[[Model, int], Run]
"""Simulates one replication of a model."""
_COVERED, _WORTH_CUTTING, _CHEAP_WORK = 0.995, 0.75, 500_000
"""Trials end once this share of the harm is over, if that is within this share of a run with more than this work."""
_WORTH_CUTTING_FEW = 0.5
"""The same share if only a few trials are expected. They must save the whole run that a fix needs afterwards."""
_AFFORDABLE_WORK = 40_000_000
"""A change may always add this much predictable work to a rerun; more only if the whole budget covers it."""


class Step(NamedTuple):
    """One relaxation of one candidate."""

    candidate: Candidate
    relaxation: Relaxation

    @property
    def is_trigger(self) -> bool:
        return self.candidate.mechanism.role == "trigger"


def overrides(steps: Sequence[Step]) -> tuple[str, ...]:
    """Return the changes of some steps as `key=value` texts. A later value of a key replaces an earlier one."""
    changes = {key: value for step in steps for key, value in step.relaxation.changes.items()}
    return tuple(f"{key}={to_inline_yaml(value)}" for key, value in changes.items())


@dataclass(eq=False)
class Counterfactual:
    """A variant with some resources relaxed, and its runs so far, by replication."""

    steps: tuple[Step, ...]
    scenario: Scenario
    model: Model
    runs: dict[int, Run] = field(default_factory=dict)
    candidates: list[Candidate] | None = None

    @cached_property
    def outline(self) -> Outline:
        return outline_of(self.model)

    @property
    def form(self) -> ScenarioForm:
        return self.scenario.forms[self.model.variant]


class Reruns:
    """Builds and runs the counterfactuals of one variant. A run beyond `limit` raises BudgetSpentError."""

    def __init__(
        self, diagnosis: Diagnosis, simulate: Simulate, *, expects_few: bool = False, _scores_fixes: bool = False
    ) -> None:
        assert diagnosis.scenario and diagnosis.harm
        name = diagnosis.variant
        scenario, self.variant = diagnosis.scenario.derived.get(name, (diagnosis.scenario, name))
        self.harm, self._simulate = diagnosis.harm, simulate
        self.spent = self.limit = 0.0
        """The work of the reruns and its limit, in runs of the actual system."""
        self.count = 0
        self._scores_fixes = _scores_fixes
        """Whether each fix gets the runs for a verdict, whatever the limit. Lint judges fixes itself."""
        self._measured: dict[Counterfactual, None] = {}
        """The systems whose harm has been measured, in that order."""
        self.expectations = (*diagnosis.results.origin.expectations, *scenario.expectations)
        outline, runs = diagnosis.results.models[name], diagnosis.results.of(name)
        model = replace(scenario.models[self.variant], run=replace(outline.run, record="none", warmup_auto=False))
        self.actual = Counterfactual(
            (), scenario, model, {run.replication: run for run in runs}, diagnosis.chain_resources
        )
        self.actual.outline = outline
        self.amounts = {run.replication: self.harm.amount(run, outline) for run in runs}
        self.typical = diagnosis.typical.replication
        """The replication on which every candidate is tried first."""
        self._known: dict[frozenset[str], Counterfactual | None] = {frozenset(): self.actual}
        self._whole: dict[Counterfactual, Counterfactual] = {}
        self._trial_plan = replace(model.run, duration_s=self._needed_s(expects_few=expects_few))
        self._results, self._models = diagnosis.results, diagnosis.scenario.models

    def _needed_s(self, *, expects_few: bool) -> float:
        """Return how long a trial must be to see the harm: until it is over, and its last requests have ended."""
        outline, runs, plan = self.actual.outline, self.actual.runs.values(), self.actual.model.run
        is_cheap = fmean(map(run_work, runs)) < _CHEAP_WORK
        if is_cheap or type(self.harm) is not Harm or any(run.stopped or run.sampled or not run.faults for run in runs):
            return plan.duration_s
        ends_s = [end_s for _, end_s in plan.spans]
        for run in runs:
            harm = np.cumsum(self.harm.by_window(run, outline))
            ends_s.append(run.windows.start_s[np.searchsorted(harm, _COVERED * harm[-1])])
        needed_s = plan.window_s * (math.ceil((max(*ends_s, plan.warmup_s) + outline.patience_s) / plan.window_s) + 3)
        share = _WORTH_CUTTING_FEW if expects_few else _WORTH_CUTTING
        return needed_s if needed_s <= share * plan.duration_s else plan.duration_s

    def whole(self, system: Counterfactual) -> Counterfactual:
        """Return a counterfactual with the duration of the actual runs, which shows what its trials cut off."""
        if system.model.run == self.actual.model.run:
            return system
        model = replace(system.model, run=self.actual.model.run)
        return self._whole.setdefault(system, Counterfactual(system.steps, system.scenario, model))

    @contextmanager
    def unlimited(self) -> Iterator[None]:
        """Allow the runs of a block whatever the limit, because a result must not be reported without them."""
        limit, self.limit = self.limit, math.inf
        try:
            yield
        finally:
            self.limit = limit

    def pair(self, before: Counterfactual, after: Counterfactual, replications: Sequence[int]) -> Pair:
        """Return these replications of two systems for a comparison, simulating them if necessary."""
        sides = []
        for system in (before, after):
            runs = [replace(self.run(system, number), variant=self.variant, fault_free=None) for number in replications]
            sides.append((Results({self.variant: system.outline}, runs, 0.0), self.variant))
        return sides[0], sides[1]

    def run(self, system: Counterfactual, replication: int) -> Run:
        """Return one replication of a system, which is simulated unless it is known."""
        if replication not in system.runs:
            unit = run_work(self.actual.runs[replication]) + _CHEAP_WORK
            added = health_check_work(system.model) - health_check_work(self.actual.model)
            if self.spent >= self.limit or added > max(self.limit * unit, _AFFORDABLE_WORK):
                raise BudgetSpentError
            self.spent, self.count = self.spent + 1.0, self.count + 1
            run = self._fault_free_run(system.model, replication) or self._simulate(system.model, replication)
            system.runs[replication] = run
            self.spent += (run_work(run) + _CHEAP_WORK) / unit - 1.0
        return system.runs[replication]

    def build(self, steps: Sequence[Step]) -> Counterfactual | None:
        """Return the variant with these steps, or None if the scenario does not allow them."""
        changes = overrides(steps)
        if (key := frozenset(changes)) not in self._known:
            try:
                scenario = self.actual.scenario.changed(changes, [self.variant])
                model = replace(scenario.resolve(self.variant), run=self._trial_plan)
                self._known[key] = Counterfactual(tuple(steps), scenario, model, self._runs_of_equal_variant(model))
            except DsimError:
                self._known[key] = None
        return self._known[key]

    def _runs_of_equal_variant(self, model: Model) -> dict[int, Run]:
        """Return the runs of another variant that is the same system, such as the baseline without the fault."""
        for name in self._results.variants:
            other = self._models.get(name)
            if other and name != self.variant and _is_same_system(other, model, self._results.models[name].run):
                runs = (run for run in self._results.of(name) if run.replication in self.amounts)
                return {run.replication: replace(run, variant=self.variant) for run in runs}
        return {}

    def _fault_free_run(self, model: Model, replication: int) -> Run | None:
        """Return the run without faults that a figure has needed, if it is a run of this model.

        It is charged like any rerun, so that the answer does not depend on which figures were shown before.
        """
        twin = self.actual.runs[replication].fault_free
        if not isinstance(twin, FaultFreeRun) or twin.known_run is None:
            return None
        calm = without_disturbances(twin.model)
        return twin.known_run if _is_same_system(calm, model, calm.run) else None

    def own_amount(self, system: Counterfactual, replication: int) -> float:
        """Return the harm in one replication, whatever other harm there is."""
        run, actual = self.run(system, replication), self.actual.runs[replication]
        self._measured[system] = None
        amount = self.harm.amount(run, system.outline)
        if run.duration_s < actual.duration_s and not run.stopped:  # the later requests count as unharmed
            return amount * _requests(run) / (_requests(run) + _later_requests(actual, run.duration_s))
        return amount

    def amount(self, system: Counterfactual, replication: int) -> float:
        """Return the harm in one replication, which is simulated if necessary."""
        amount = self.own_amount(system, replication)
        run, actual, failures = system.runs[replication], self.actual.runs[replication], Harm()
        may_fail = any(step.candidate.resource.costs_availability for step in system.steps)
        if may_fail or run.duration_s < actual.duration_s:
            return amount
        added = failures.amount(run, system.outline) - failures.amount(actual, system.outline)
        return max(amount, self.amounts[replication]) if added > NOTABLE_SHARE else amount  # failing is no relief

    def remaining(self, system: Counterfactual, replications: Sequence[int] = ()) -> float:
        """Return the share of the harm that remains in these replications; by default in all that were simulated."""
        numbers = replications or list(system.runs) or [self.typical]
        return sum(self.amount(system, number) for number in numbers) / sum(self.amounts[number] for number in numbers)

    def candidates(self, system: Counterfactual) -> list[Candidate]:
        """Return the resources on the chain of the harm that remains in a counterfactual."""
        if system.candidates is None:
            self.amount(system, self.typical)
            results = Results({self.variant: system.outline}, list(system.runs.values()), 0.0, scenario=system.scenario)
            account = account_of(results, system.scenario, self.variant, self.harm)
            system.candidates = on_chain(account, ranked(account))
        return system.candidates


def _is_same_system(variant: Model, rerun: Model, plan: RunPlan) -> bool:
    """Return whether a variant, which was run by `plan`, had the very runs that a rerun would have."""
    if replace(plan, record="none", warmup_auto=False, replications=rerun.run.replications) != rerun.run:
        return False
    try:
        return replace(variant, variant=rerun.variant, run=rerun.run) == rerun
    except ValueError:  # arrays, such as those of a trace, have no plain equality
        return False


def _requests(run: Run) -> int:
    return max(sum(scope.intended_request_count for scope in run.scopes if scope.kind == "source"), 1)


def _later_requests(run: Run, from_s: float) -> float:
    later = run.windows.start_s >= from_s
    return float(sum(columns["offered"][later].sum() for _, columns in run.windows.columns_of_kind("source")))
