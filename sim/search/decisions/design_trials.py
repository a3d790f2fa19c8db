"""Judge designs by racing: all get the same requests, and only those close to the claim's limit get more runs.

If the runs see too few faults, each design that they do not refute also gets one long run, which judges its claims
about availability.
"""

import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from sim.core.errors import ScenarioErrors
from sim.core.statistics.means import student_factor
from sim.engine.measures import CLAIMED, MEASURES
from sim.engine.measures.cost import USAGE_FEES, monthly_costs, requested_core_hours
from sim.engine.measures.instance_hours import HOUR_S
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment.metrics.replications import Replications
from sim.experiment.verdicts.judging import ClaimJudgement, judge_claim
from sim.experiment.verdicts.scorecard.readings import VariantReadings, read_variant
from sim.model import Model, RunPlan
from sim.model.reporting.claims import Claim
from sim.scenario import Scenario
from sim.scenario.variants.unknowns import Corner
from sim.search.budget import RunBudget
from sim.search.decisions.variables import Design, DesignVariable, design_overrides
from sim.search.objectives import MAX_EXCESS, claim_budget, measure_input, used_share
from sim.search.rare_faults.claims import is_undisturbed, long_run_claims, long_run_excess
from sim.search.rare_faults.results import with_long_run
from sim.search.stability import StabilityCheck
from sim.search.trials import outline_of, trial_model, with_plan

LOOKS = (1, 2, 4, 8)
"""The numbers of runs after which a design is judged."""
RACE_CONFIDENCE = 0.7
"""The confidence with which a race is decided. It may be low, because the winner is confirmed on fresh runs."""
MIN_SPREAD = 0.1
"""The least relative standard deviation assumed between runs, since two runs may agree by chance."""
COST_TOLERANCE = 1e-4
"""Costs of machines that differ by less than this share count as equal."""
FEE_TOLERANCE = 0.02
"""Usage fees that differ by less than this share count as equal. They vary with the few requests that fail."""
COLLAPSE = 10.0
"""The least `excess` of a run that collapsed. So much violates the claim even among nine flawless runs."""


class DesignCost(NamedTuple):
    """The cost of a design: `billed` is money per month, or without prices the cores of its machines."""

    billed: float
    requested_cores: float
    """The mean cores that instances request. They decide between designs that are billed the same."""
    usage_fees: float = 0.0
    """The part of `billed` that is paid per request: to providers, and for traffic between zones."""

    def billed_difference(self, other: DesignCost) -> float:
        """Return how much more this design is billed than the other.

        Machines and usage fees each have their own tolerance, so that large or noisy fees cannot hide a node.
        """
        machines = _significant_difference(self.billed - self.usage_fees, other.billed - other.usage_fees)
        return machines + _significant_difference(self.usage_fees, other.usage_fees, FEE_TOLERANCE)

    def is_below(self, other: DesignCost) -> bool:
        """Return whether this design is billed less, or is billed the same and requests fewer cores."""
        return (
            self.billed_difference(other) or _significant_difference(self.requested_cores, other.requested_cores)
        ) < 0


def _significant_difference(own: float, other: float, tolerance: float = COST_TOLERANCE) -> float:
    return 0.0 if math.isclose(own, other, rel_tol=tolerance) else own - other


@dataclass
class DesignTrial:
    """The runs of one design so far."""

    model: Model
    outline: Outline
    excesses: list[float] = field(default_factory=list)
    """For each run, the largest share of its allowance that any claim used; above 1, a claim is violated."""
    cost: DesignCost = DesignCost(math.inf, math.inf)  # noqa: RUF009
    survived: int = 0
    """The number of counterexamples in which the design did not collapse."""
    is_rejected: bool = False
    """Whether it collapsed in a counterexample or failed its confirmation."""
    events: int = 0
    unmeasured: str = ""
    """Why the first runs give no value for the metric of a claim, or "" if they give one."""
    instability: str = ""
    """Why a run failed although it met the claims, such as `it does not recover`."""
    readings: VariantReadings | None = field(default=None, kw_only=True, repr=False)
    """The figures of the first run, which all designs make on the same requests."""
    beyond_runs: Sequence[Claim] = field(default=(), kw_only=True)
    """The claims for which the runs see too few faults."""
    _long_run: tuple[ClaimJudgement, ...] = field(default=(), kw_only=True)
    """The judgements of those claims, once the design has had its long run."""
    waiting: Replications | None = field(default=None, kw_only=True, repr=False)
    """The first run, as long as the design needs a long run and has not had it."""

    @cached_property
    def stability(self) -> StabilityCheck:
        return StabilityCheck(self.model, self.outline)

    @property
    def excess(self) -> float:
        return self.excess_in(len(self.excesses))

    def excess_in(self, runs: int) -> float:
        """Return the mean excess of the first runs, or that of the long run if it is larger."""
        in_runs = statistics.fmean(self.excesses[:runs]) if self.excesses else math.inf
        return max([in_runs, *(long_run_excess(judged).value for judged in self._long_run)])

    @property
    def is_open_in_long_run(self) -> bool:
        """Whether a long-run interval includes the limit of its claim. No further run can decide that."""
        return any(judged.status == "undecided" for judged in self._long_run)

    def excess_interval(self) -> tuple[float, float]:
        """Return the interval of the runs' mean excess, by which the race is decided."""
        count = len(self.excesses)
        least = sum(self.excesses) / LOOKS[-1]  # even if all further runs are flawless
        if count < 2:
            return least, math.inf
        mean = statistics.fmean(self.excesses)
        spread = max(statistics.stdev(self.excesses), MIN_SPREAD * mean)
        reach = student_factor(count - 1, RACE_CONFIDENCE) * spread / math.sqrt(count)
        return max(mean - reach, min(self.excesses) / 2.0, least), mean + reach


@dataclass
class DesignTrials:
    """Simulates and remembers the designs of one search, with the unknowns at the file's values or in one corner."""

    scenario: Scenario
    variant: str
    variables: Sequence[DesignVariable]
    claims: Sequence[Claim]
    plan: RunPlan
    budget: RunBudget
    corner: Corner | None = None
    reserve: int = 0
    """The number of runs that are kept for the confirmation."""
    threshold: float = 1.0
    """The excess below which a design passes. It falls when a winner is not confirmed."""
    counterexamples: list[tuple[int, int]] = field(default_factory=list)
    """The seed and the replication of each fresh run in which an earlier winner collapsed."""
    trials: dict[Design, DesignTrial] = field(default_factory=dict)
    errors: dict[Design, ScenarioErrors] = field(default_factory=dict)

    def trial_of(self, overrides: dict[str, str]) -> DesignTrial:
        """Return a trial without runs of the scenario with these overrides. Raises: ScenarioErrors."""
        model = trial_model(self.scenario, self.variant, overrides, self.corner, spans=())
        model = with_plan(model, seed=self.plan.seed, warmup_s=self.plan.warmup_s)
        return DesignTrial(model, outline_of(model))

    def probe(self, designs: Sequence[Design]) -> list[Design]:
        """Give each valid design its first run, and return the valid ones. Raises: BudgetSpentError."""
        for design in designs:
            if design not in self.trials and design not in self.errors:
                try:
                    self.trials[design] = self.trial_of(design_overrides(self.variables, design))
                except ScenarioErrors as error:
                    self.errors[design] = error
        valid = [design for design in dict.fromkeys(designs) if design in self.trials]
        self.race([self.trials[design] for design in valid], LOOKS[:1])
        return valid

    def passing(self, designs: Sequence[Design]) -> list[Design]:
        """Race the valid designs, and return those that pass. Raises: BudgetSpentError."""
        survivors = self.surviving(designs)
        self.race([self.trials[design] for design in survivors])
        return [design for design in survivors if self.passes(self.trials[design])]

    def surviving(self, designs: Sequence[Design]) -> list[Design]:
        """Return the valid designs that fail neither their first run nor a counterexample. Raises: BudgetSpentError."""
        left = self.probe(designs)
        for number, (seed, replication) in enumerate(self.counterexamples):
            left = [design for design in left if not self.fails_clearly(self.trials[design])]
            self._try_counterexample(
                [self.trials[d] for d in left if self.trials[d].survived == number], seed, replication
            )
        return [design for design in left if not self.fails_clearly(self.trials[design])]

    def race(self, trials: Sequence[DesignTrial], looks: Sequence[int] = LOOKS) -> None:
        """Add runs to each trial until it clearly passes or fails, or has the most runs. Raises: BudgetSpentError."""
        for first, stop in zip((0, *looks), looks, strict=False):
            undecided = [trial for trial in trials if len(trial.excesses) == first and not self._is_decided(trial)]

            def take(index: int, runs: list[Run], undecided: list[DesignTrial] = undecided) -> None:
                trial = undecided[index]
                if not trial.excesses:  # costs are compared on the same requests
                    trial.cost, trial.events = design_cost(runs, trial.outline), max(run.events for run in runs)
                    trial.unmeasured = _unmeasured_claim_reason(self.claims, runs, trial.outline)
                    results = Replications({runs[0].variant: trial.outline}, runs, 0.0)
                    trial.readings = read_variant(results, runs[0].variant)
                    trial.beyond_runs = long_run_claims(self.claims, trial.model, runs)
                    trial.waiting = results if trial.beyond_runs else None
                trial.excesses += [self.excess_of(run, trial) for run in runs]

            self.budget.run([trial.model for trial in undecided], range(first, stop), take, self.reserve)
            for trial in trials:
                self._judge_long_run(trial)

    def _judge_long_run(self, trial: DesignTrial) -> None:
        """Give a trial the long run that it needs, unless its runs speak against it. Raises: BudgetSpentError."""
        if trial.waiting is None or not self._awaits_long_run(trial):
            return
        results = with_long_run(trial.waiting, self.budget.long_run(trial.model, self.claims, reserve=self.reserve))
        trial._long_run = tuple(judge_claim(results, claim, results.variants[0]) for claim in trial.beyond_runs)
        trial.waiting = None

    def passes(self, trial: DesignTrial) -> bool:
        if trial.waiting is not None or any(judged.status != "holds" for judged in trial._long_run):
            return False
        return bool(trial.excesses) and not trial.is_rejected and trial.excess_interval()[1] < self.threshold

    def fails_clearly(self, trial: DesignTrial) -> bool:
        if any(judged.status == "fails" for judged in trial._long_run):
            return True
        return trial.is_rejected or (bool(trial.excesses) and trial.excess_interval()[0] > self.threshold)

    def is_settled_failure(self, trial: DesignTrial) -> bool:
        """Return whether more runs cannot make the trial pass."""
        is_raced = len(trial.excesses) == LOOKS[-1] or trial.is_open_in_long_run
        return self.fails_clearly(trial) or (is_raced and not self.passes(trial))

    def excess_of(self, run: Run, trial: DesignTrial) -> float:
        """Return the largest share of its allowance that a claim, or the growth of a backlog, used in one run."""
        if run.stopped is not None or run.violations:
            return MAX_EXCESS
        claims = self.claims
        if trial.beyond_runs and not is_undisturbed(run, trial.model, trial.outline):
            claims = [claim for claim in claims if claim not in trial.beyond_runs]
        used = max((used_share(*claim_budget(claim, run, trial.outline)) for claim in claims), default=0.0)
        worst = trial.stability.worst([run])
        if used < 1.0 <= worst.excess:
            trial.instability = worst.text
        return max(used, COLLAPSE if worst.is_collapse else worst.excess)

    def is_judged(self, trial: DesignTrial) -> bool:
        """Return whether a trial's excess is known. It is not if the budget ended before its run or its long run."""
        return bool(trial.excesses) and not self._awaits_long_run(trial)

    def _awaits_long_run(self, trial: DesignTrial) -> bool:
        return trial.waiting is not None and not trial.is_rejected and trial.excess < self.threshold

    def _is_decided(self, trial: DesignTrial) -> bool:
        return self.passes(trial) or self.fails_clearly(trial) or trial.is_open_in_long_run

    def _try_counterexample(self, trials: Sequence[DesignTrial], seed: int, replication: int) -> None:
        def take(index: int, runs: list[Run]) -> None:
            trials[index].survived += 1
            trials[index].is_rejected = self.excess_of(runs[0], trials[index]) >= COLLAPSE

        models = [with_plan(trial.model, seed=seed) for trial in trials]
        self.budget.run(models, range(replication, replication + 1), take, self.reserve)


def design_cost(runs: Sequence[Run], model: Outline) -> DesignCost:
    """Return the mean cost of these runs; infinite if one of them stopped before it measured anything."""
    if any(run.measured_s <= 0.0 for run in runs):
        return DesignCost(math.inf, math.inf)
    seen = measure_input(runs, model)
    fees = 0.0
    if model.billing.has_prices:
        parts = [monthly_costs(run, seen) for run in runs]
        billed = [sum(costs.values()) for costs in parts]
        fees = statistics.fmean(sum(costs[kind] for kind in USAGE_FEES) for costs in parts)
    else:
        billed = [MEASURES["core_hours"].of_run(run, seen) * HOUR_S / run.measured_s for run in runs]
    requested = [requested_core_hours(run, seen) * HOUR_S / run.measured_s for run in runs]
    return DesignCost(statistics.fmean(billed), statistics.fmean(requested), fees)


def _unmeasured_claim_reason(claims: Sequence[Claim], runs: Sequence[Run], model: Outline) -> str:
    """Return why one of the claims has no value in any of these runs, if its measure can say so; otherwise ""."""
    for claim in claims:
        measure = CLAIMED[claim.metric]
        estimates = [
            measure.samples(measure.looks_at(measure_input([run], model, claim.source))).estimate() for run in runs
        ]
        if all(math.isnan(one.value) for one in estimates) and (reason := measure.missing_value_sentence(estimates[0])):
            return f"{claim.metric} is {reason}"
    return ""
