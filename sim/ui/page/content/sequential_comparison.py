"""Sequential testing for the page: add runs until a comparison is decided.

The interim analyses and their confidence levels are those of `dsim compare --until-known`, so repeated looks do not
inflate the error rate.
"""

from collections.abc import Sequence

from sim.core.statistics.means import CONFIDENCE
from sim.experiment.running.budget import BUDGET_S, MOST_REPLICATIONS, Budget

GROWTH = 4
"""The maximum number of runs is at least this multiple of the file's own number."""


def confidence_by_runs(replications: int) -> dict[int, float]:
    """Return the confidence level for each number of runs at which a sequential comparison is evaluated, starting with
    the scenario's own number of replications."""
    budget = Budget(replications=max(MOST_REPLICATIONS, GROWTH * replications))
    return {replications: CONFIDENCE} | {
        runs: level for runs, level in budget.interim_analyses() if runs > replications
    }


def next_interim_run_count(sizes: Sequence[int], done: int, spent_s: float, last_s: float) -> int | None:
    """Return the total number of runs at the next interim analysis. Return None if there is no further analysis, or if
    twice the duration of the last round would exceed the time budget."""
    later = [size for size in sizes if size > done]
    return later[0] if later and spent_s + 2.0 * last_s <= BUDGET_S else None
