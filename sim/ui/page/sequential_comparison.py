"""More runs than the file asks for, until a comparison is sure. The looks and their confidence are those of
`dsim compare --until-known`, so looking again and again finds no difference by luck."""

from __future__ import annotations

import math
from collections.abc import Sequence

from sim.core.statistics.means import CONFIDENCE
from sim.experiment.checking import BUDGET_S, MOST_REPLICATIONS, Budget

GROWTH = 4
"""A file that asks for very many runs may still get so many times more."""


def looks(replications: int) -> dict[int, float]:
    """The numbers of runs at which a comparison is looked at, the file's own first, each with its confidence."""
    budget = Budget(max(MOST_REPLICATIONS, GROWTH * replications), math.inf)
    return {replications: CONFIDENCE} | {runs: level for runs, level in budget.looks() if runs > replications}


def next_look(sizes: Sequence[int], done: int, spent_s: float, last_s: float) -> int | None:
    """How many runs to have next; None at the end. A look takes twice as long as the last, and must fit the budget."""
    later = [size for size in sizes if size > done]
    return later[0] if later and spent_s + 2.0 * last_s <= BUDGET_S else None
