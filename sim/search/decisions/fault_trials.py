"""Inject disturbances into a scenario, and judge each run: does the claim hold, and does the system recover?"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace

from sim.core.errors import ScenarioErrors
from sim.core.traffic import Closed
from sim.core.traffic.simple import Poisson
from sim.core.traffic.varying import Spike
from sim.core.units import ascii_duration, plain_number
from sim.engine.measures import CLAIMED
from sim.engine.observed.collapse import LAST_PART, has_collapsed, is_backlog_draining
from sim.engine.observed.incidents import incidents_of
from sim.engine.observed.outline import Outline
from sim.engine.observed.recovery import FEWEST_WINDOWS, Recovery, find_recoveries
from sim.engine.observed.run import Run
from sim.experiment.results import Results, build_results
from sim.experiment.running.execution import Experiment
from sim.model import Model
from sim.model.forms.scalar import to_inline_yaml
from sim.model.reporting.claims import Claim
from sim.search.budget import RunBudget
from sim.search.disturbances import SPIKE, Disturbance
from sim.search.linting.trials import FAULT_AT_S, LENGTH_S, WARMUP_S
from sim.search.objectives import MAX_EXCESS, claim_budget, used_share
from sim.search.rare_faults.results import runs_only
from sim.search.system import LintedSystem
from sim.search.trials import outline_of, trial_model

FaultPlan = tuple[Disturbance, ...]
"""The disturbances of one trial: none, one or a pair."""
LONGEST_MEASURED_S = 1200.0
WINDOW_RANGE_S = (1.0, 10.0)
TIME_DIGITS = 9


@dataclass(frozen=True, slots=True)
class Timeline:
    """The times of a trial in seconds. Its disturbances begin at `fault_at_s`."""

    warmup_s: float
    fault_at_s: float
    duration_s: float
    window_s: float

    @classmethod
    def for_system(cls, system: LintedSystem) -> Timeline:
        """Return the file's run, no shorter than a trial of `dsim lint`, with at most 20 minutes measured."""
        plan = system.model.run
        warmup_s = WARMUP_S if plan.warmup_auto or system.form.run.warmup is None else plan.warmup_s
        window_s = min(max(plan.window_s, WINDOW_RANGE_S[0]), WINDOW_RANGE_S[1])
        fault_at_s = warmup_s + max(FAULT_AT_S - WARMUP_S, (FEWEST_WINDOWS + 1) * window_s)
        duration_s = max(min(plan.duration_s, warmup_s + LONGEST_MEASURED_S), fault_at_s + LENGTH_S - FAULT_AT_S)
        return cls(warmup_s, fault_at_s, duration_s, window_s)

    @property
    def remaining_s(self) -> float:
        """Return the time from the start of the disturbances to the end of the run."""
        return self.duration_s - self.fault_at_s

    def start_times(self, plan: FaultPlan) -> Iterator[tuple[Disturbance, float]]:
        """Yield each disturbance with its start time."""
        start_s = end_s = self.fault_at_s
        for disturbance in plan:
            start_s = end_s if disturbance.follows else start_s
            end_s = start_s + disturbance.for_s
            yield disturbance, start_s

    def end_of(self, plan: FaultPlan) -> float:
        """Return when the last disturbance ends; infinite if one is permanent."""
        return max((start_s + one.for_s for one, start_s in self.start_times(plan)), default=self.fault_at_s)


@dataclass(frozen=True, slots=True)
class RunOutcome:
    """What the disturbances did to one run."""

    excess: float
    """The largest share of its allowance that a claim used; above 1, a claim is violated."""
    is_collapsed: bool
    """Whether the harm outlasts the disturbances: the run collapsed, or it never recovered enough to meet the claim."""
    recovery: Recovery

    @property
    def is_violated(self) -> bool:
        return self.excess > 1.0 or self.is_collapsed


@dataclass
class FaultTrial:
    """One plan with the overrides that inject it, and the outcomes of its runs."""

    plan: FaultPlan
    timeline: Timeline
    changes: dict[str, str]
    model: Model
    outline: Outline
    outcomes: list[RunOutcome] = field(default_factory=list)
    runs: list[Run] = field(default_factory=list)
    """The runs themselves, if they were asked for."""

    @property
    def collapsed_runs(self) -> int:
        return sum(outcome.is_collapsed for outcome in self.outcomes)

    @property
    def violated_runs(self) -> int:
        return sum(outcome.is_violated for outcome in self.outcomes)

    @property
    def mean_excess(self) -> float:
        return math.fsum(outcome.excess for outcome in self.outcomes) / len(self.outcomes)

    def without_collapses(self) -> FaultTrial:
        """Return the trial with its collapses counted as slow recoveries, because longer runs saw them end."""
        return replace(self, outcomes=[replace(outcome, is_collapsed=False) for outcome in self.outcomes])


@dataclass
class FaultTrials:
    """Simulates plans of disturbances on one system, within a budget."""

    system: LintedSystem
    claims: Sequence[Claim]
    timeline: Timeline
    seed: int
    budget: RunBudget

    def prepare_trial(self, plan: FaultPlan, seed: int | None = None, timeline: Timeline | None = None) -> FaultTrial:
        """Return a trial without runs. Raises: ScenarioErrors if the scenario does not allow its disturbances."""
        timeline = timeline or self.timeline
        changes = plan_overrides(self.system, plan, timeline)
        seed = self.seed if seed is None else seed
        final = timeline.duration_s - LAST_PART * (timeline.duration_s - timeline.warmup_s), timeline.duration_s
        model = trial_model(self.system.scenario, self.system.variant, changes, seed=seed, spans=(final,))
        return FaultTrial(plan, timeline, changes, model, outline_of(model))

    def results_of(self, trial: FaultTrial) -> Results:
        """Return the runs that a trial has kept, with the scenario that repeats them."""
        changed = self.system.scenario.changed(trial.changes, [self.system.variant])
        return runs_only(build_results(changed, Experiment([trial.model], trial.runs, None), 0.0))

    def applicable_trials(self, plans: Sequence[FaultPlan]) -> Iterator[FaultTrial]:
        """Yield a trial for each plan that the scenario allows."""
        for plan in plans:
            self.budget.progress(self.budget.activity)
            try:
                yield self.prepare_trial(plan)
            except ScenarioErrors:
                continue

    def simulate(self, trials: Sequence[FaultTrial], count: int, *, reserve: int = 0, keep_runs: bool = False) -> None:
        """Add `count` runs to trials that all have the same number of runs. Raises: BudgetSpentError."""

        def take(index: int, runs: list[Run]) -> None:
            trials[index].outcomes += [self._judge_run(run, trials[index]) for run in runs]
            trials[index].runs += runs if keep_runs else []

        first = len(trials[0].outcomes) if trials else 0
        self.budget.run([trial.model for trial in trials], range(first, first + count), take, reserve)

    def _judge_run(self, run: Run, trial: FaultTrial) -> RunOutcome:
        is_collapsed = has_collapsed(run, trial.outline)
        if run.stopped is not None:
            return RunOutcome(MAX_EXCESS, is_collapsed, Recovery(math.inf if is_collapsed else math.nan, run.stopped))
        excess = MAX_EXCESS if run.violations else _largest_excess(self.claims, run, trial)
        recovery = max(
            find_recoveries(run, trial.outline), key=lambda one: -1.0 if math.isnan(one.time_s) else one.time_s
        )
        if is_collapsed or (math.isinf(recovery.time_s) and self._stays_violated(run, trial)):
            return RunOutcome(excess, True, recovery._replace(time_s=math.inf))
        return RunOutcome(excess, False, recovery)

    def _stays_violated(self, run: Run, trial: FaultTrial) -> bool:
        """Return whether a claim fails for good even if requests succeed, as after a failover to a distant region."""
        (final,) = trial.model.run.spans
        end_s = max((one.to_s for one in incidents_of(run, trial.outline)), default=0.0)
        is_settled = end_s <= final[0] and not is_backlog_draining(run, (end_s + run.end_s) / 2.0)
        timed = [c for c in self.claims if not ((m := CLAIMED[c.metric]).whole_run_only or m.of_all_work or m.shared)]
        return is_settled and _largest_excess(timed, run, trial, final) > 1.0


def _largest_excess(
    claims: Sequence[Claim], run: Run, trial: FaultTrial, span: tuple[float, float] | None = None
) -> float:
    """Return the largest share of its allowance that a claim used. A metric without a value violates nothing."""
    budgets = [claim_budget(claim, run, trial.outline, span) for claim in claims]
    return max((used_share(*budget) for budget in budgets if not math.isnan(sum(budget))), default=0.0)


def describe_plan(system: LintedSystem, plan: FaultPlan) -> str:
    """Return a clause such as `db stalls for 5 s, and then api-1 is down for 10 s`."""
    links = ["", *(", and then " if disturbance.follows else " and " for disturbance in plan[1:])]
    return "".join(link + one.describe(system) for link, one in zip(links, plan, strict=False)) or "there is no fault"


def plan_overrides(system: LintedSystem, plan: FaultPlan, timeline: Timeline) -> dict[str, str]:
    """Return the overrides that replace the file's faults, rollouts and spikes with the plan."""
    times = {"duration": timeline.duration_s, "warmup": timeline.warmup_s, "window": timeline.window_s}
    current = system.model.run
    changes = {
        f"run.{key}": _time_text(time_s)
        for key, time_s in times.items()
        if time_s != getattr(current, f"{key}_s") or system.value_in_file(f"run.{key}") in (None, "auto")
    }
    changes |= system.without_faults()
    if system.model.long_run == "always" or any(source.slo_period_s for source in system.model.sources):
        changes["run.long_run"] = "none"  # so that a command that repeats the trial judges its runs too
    for name, traffic in system.form.traffic.items():
        if isinstance(traffic.arrivals, Spike):
            changes[f"traffic.{name}.arrivals"] = f"poisson({_rate_text(traffic.arrivals.base_per_s)})"
    for number, (disturbance, start_s) in enumerate(timeline.start_times(plan), 1):
        if disturbance.kind == SPIKE:
            changes |= _spike_overrides(system, disturbance, start_s)
            continue
        lasting = "" if math.isinf(disturbance.for_s) else f", for: {_time_text(disturbance.for_s)}"
        name = disturbance.kind + (f"_{number}" if len(plan) > 1 else "")
        changes[f"failures.{name}"] = f"{{at: {_time_text(start_s)}, {disturbance.fault_spec(system)}{lasting}}}"
    return changes


def _spike_overrides(system: LintedSystem, spike: Disturbance, start_s: float) -> dict[str, str]:
    """Multiply the rate of each Poisson source. Any other open source stays as it is, and a copy sends the extra load.

    A closed source has a fixed number of users, so it has no spike.
    """
    changes: dict[str, str] = {}
    timing = f"at: {_time_text(start_s)}, for: {_time_text(spike.for_s)}"
    for name, traffic in system.form.traffic.items():
        key, arrivals = f"traffic.{name}", traffic.arrivals
        if isinstance(arrivals, Closed):
            continue
        if isinstance(arrivals, Poisson | Spike):
            base = arrivals.base_per_s if isinstance(arrivals, Spike) else arrivals.rate_per_s
            peak = base * spike.level
        else:
            key = f"traffic.{name}_spike"
            changes[key] = to_inline_yaml(system.value_in_file(f"traffic.{name}"))
            base, peak = 0.0, (spike.level - 1.0) * system.loads.rates_per_s[name] / system.form.run.load
        changes[f"{key}.arrivals"] = f"{{spike: {{base: {_rate_text(base)}, peak: {_rate_text(peak)}, {timing}}}}}"
    return changes


def _time_text(time_s: float) -> str:
    return ascii_duration(time_s, TIME_DIGITS)


def _rate_text(rate_per_s: float) -> str:
    return f"{plain_number(rate_per_s, 6)}/s"
