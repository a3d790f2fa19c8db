"""The error budgets of `--json`. Times are in seconds, and shares from 0 to 1."""

from sim.answer.budget.causes import differing_causes
from sim.answer.budget.rows import BudgetRows
from sim.experiment.long_run.budget import Cause, EpisodeCost, ErrorBudget, LongRun
from sim.experiment.selection.budgets import objective_status


def long_run_data(long_run: LongRun) -> dict[str, object]:
    """Return every budget of a variant. An empty `name` stands for all traffic classes together."""
    return {
        "timeline_s": long_run.timeline_s,
        "hold_s": long_run.hold_s,
        "simulations": long_run.simulations,
        "budgets": [subject._asdict() | _budget_data(budget) for subject, budget in long_run.budgets.items()],
        "independent": long_run.independent and long_run_data(long_run.independent),
    }


def _budget_data(budget: ErrorBudget) -> dict[str, object]:
    return {
        "availability": budget.availability,
        "errors": budget.errors,
        "objective": budget.objective,
        "status": objective_status(budget),
        "period_s": budget.period_s,
        "missed_periods": budget.missed_periods,
        "downtime_period_s": budget.downtime_period_s,
        "downtime_s": budget.downtime_s,
        "without_service_s": budget.without_service and budget.as_downtime_s(budget.without_service),
        "causes": [_cause_data(budget, cause) for cause in budget.causes],
    }


def _cause_data(budget: ErrorBudget, cause: Cause) -> dict[str, object]:
    share, cost = budget.causes[cause], budget.episode_cost(cause)
    data = {"cause": str(cause), "faults": cause.names, "share": share, "downtime_s": budget.as_downtime_s(share)}
    return data | (cost._asdict() if cost else dict.fromkeys(EpisodeCost._fields))


def differing_causes_data(found: BudgetRows, baseline: str) -> list[dict[str, object]]:
    """Return the change in downtime of each cause that differs from the baseline, by variant and subject."""
    return [
        {"variant": variant, "subject": row.label, "cause": str(cause), "downtime_s": budget.as_downtime_s(change)}
        for row in found.rows
        if row.has_causes and baseline in row.budgets
        for variant, budget in row.budgets.items()
        for cause, change in differing_causes(row.budgets[baseline], budget).items()
    ]
