"""The causes of downtime that are worth naming, and those that differ between two variants."""

from collections.abc import Iterable, Sequence

from sim.core.statistics import Estimate
from sim.experiment.long_run.budget import Cause, ErrorBudget, independent_difference

MOST_CAUSES = 4
SMALL_CAUSE = 0.05
"""A cause is folded if it has less than this share of the downtime in every budget."""
OTHER_CAUSES = "other causes"
NO_SHARE = Estimate(0.0, 0.0, 0.0)


def main_causes(budgets: Iterable[ErrorBudget], most: int = MOST_CAUSES) -> list[Cause]:
    """Return the causes that get a name, the largest first. A single remaining one is not folded."""
    parts: dict[Cause, float] = {}
    totals: dict[Cause, float] = {}
    for budget in budgets:
        bad_share = sum(share.value for share in budget.causes.values())
        for cause, share in budget.causes.items():
            parts[cause] = max(parts.get(cause, 0.0), share.value / bad_share)
            totals[cause] = totals.get(cause, 0.0) + share.value
    ranked = sorted(parts, key=lambda cause: -parts[cause])
    named = [cause for cause in ranked[:most] if parts[cause] >= SMALL_CAUSE]
    return sorted(ranked if len(named) + 1 == len(ranked) else named, key=lambda cause: -totals[cause])


def downtimes_s(budget: ErrorBudget, named: Sequence[Cause]) -> dict[str, float]:
    """Return the downtime of each named cause that a budget has, and then that of all its others."""
    shares = {str(cause): budget.causes[cause].value for cause in named if cause in budget.causes}
    if others := sum(share.value for cause, share in budget.causes.items() if cause not in named):
        shares[OTHER_CAUSES] = others
    return {name: share * budget.downtime_period_s for name, share in shares.items()}


def differing_causes(base: ErrorBudget, other: ErrorBudget) -> dict[Cause, Estimate]:
    """Return the significant and notable changes in the shares of bad items by cause, the largest first."""
    least = SMALL_CAUSE * (1.0 - min(base.availability.value, other.availability.value))
    changes = {
        cause: independent_difference(other.causes.get(cause, NO_SHARE), base.causes.get(cause, NO_SHARE))
        for cause in {**base.causes, **other.causes}
    }
    differing = [cause for cause, one in changes.items() if one.low * one.high > 0.0 and abs(one.value) >= least]
    return {cause: changes[cause] for cause in sorted(differing, key=lambda cause: -abs(changes[cause].value))}
