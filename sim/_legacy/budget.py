"""The budgets of `dsim check` and `dsim lint` in 0.2.0. `Budget` replaces them."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass

from sim.experiment._budget import BUDGET_S, MOST_REPLICATIONS, Budget, parse_budget


@dataclass(frozen=True, slots=True)
class ReplicationBudget:
    replications: int = MOST_REPLICATIONS
    seconds: float = BUDGET_S

    def interim_analyses(self) -> Iterator[tuple[int, float]]:
        return Budget(self.seconds, replications=self.replications).interim_analyses()


def read_lint_budget(text: str) -> tuple[float | None, float]:
    """Return the seconds of a budget, or None, and its multiple of the default work. Raises: DsimError."""
    budget = parse_budget(text)
    return (budget.seconds, 1.0) if math.isfinite(budget.seconds) else (None, budget.work)
