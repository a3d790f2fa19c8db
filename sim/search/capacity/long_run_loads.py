"""The figures of the search for the highest load, if some of its goals are judged in the long run."""

import math
from collections.abc import Sequence

from sim.core.statistics import Estimate
from sim.experiment.verdicts.judging import ClaimJudgement
from sim.search.capacity.goals import CapacityGoal
from sim.search.capacity.results import LoadPoint
from sim.search.confirmation import JudgedTrial
from sim.search.rare_faults.claims import TOO_FEW_FAULTS, long_run_excess

AmountAndAllowance = tuple[float, float]


def goal_budgets(goals: Sequence[CapacityGoal], trial: JudgedTrial) -> list[list[AmountAndAllowance]]:
    """Return the amount and the allowance of each goal in each run."""
    return [_budgets(goal, judged, trial) for goal, judged in zip(goals, trial.judged, strict=True)]


def _budgets(goal: CapacityGoal, judged: ClaimJudgement, trial: JudgedTrial) -> list[AmountAndAllowance]:
    """A long-run goal uses the worse end of its interval in every run, so that a load passes only if it is proven."""
    runs, outline = trial.results.runs, trial.results.models[judged.variant]
    if judged.is_long_run:
        return [(long_run_excess(judged).high, 1.0)] * len(runs)
    budgets = [goal.amount_and_allowance(run, outline) for run in runs]
    if judged.claim in trial.unestimated and judged.status == "fails":  # also for a violated invariant
        return [(max(amount, allowance), allowance) for amount, allowance in budgets]
    return budgets


def goal_values(trial: JudgedTrial) -> tuple[Estimate, ...]:
    """Return the value of each goal. One that lacks its long run has none, unless the runs refute it."""
    unknown = Estimate(math.nan, reason=TOO_FEW_FAULTS)
    return tuple(
        unknown if judged.claim in trial.unestimated and judged.status != "fails" else judged.value
        for judged in trial.judged
    )


def proven_load(curve: Sequence[LoadPoint]) -> Estimate:
    """Return the highest load of an ascending curve up to which the claim is proven.

    The interval reaches up to the first load that is refuted or, if all higher ones are undecided, to the highest.
    """
    first = next(number for number, point in enumerate(curve) if not point.holds)
    refuted = next((point for point in curve[first:] if not (point.holds or point._is_undecided)), curve[-1])
    return Estimate(curve[first - 1].load, curve[first - 1].load, refuted.load)
