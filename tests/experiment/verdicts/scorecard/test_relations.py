"""The relations of `relations.py`, on its first systems."""

from collections import Counter
from functools import cache
from itertools import islice

import pytest

from tests.experiment.verdicts.scorecard.relations import Outcome, check_system, seeds_with_jobs
from tests.marks import slow_except

SEEDS = list(islice(seeds_with_jobs(), 200))
FAST_SEEDS = 4, 5, 6, 29, 31, 36, 37, 45, 48, 50, 57, 60
RATES = {"an obvious winner is decided": 0.1, "a design is no better than itself": 0.05}
"""The relations that may fail by chance, with the share of the systems in which they may."""
MISSED = pytest.mark.xfail(reason="see Accuracy in docs/reference/statistics.md")
CHANGED_BY_UNRELATED_WORK = (62, 270, 323)
"""The systems in which an unrelated system is known to change a cell."""


@cache
def outcome_of(seed: int) -> Outcome:
    return check_system(seed)


@pytest.mark.parametrize(
    "seed",
    [
        *slow_except([seed for seed in SEEDS if seed not in CHANGED_BY_UNRELATED_WORK], FAST_SEEDS),
        *(pytest.param(seed, marks=[MISSED, pytest.mark.slow]) for seed in CHANGED_BY_UNRELATED_WORK),
    ],
)
def test_the_exact_relations_hold(seed: int) -> None:
    outcome = outcome_of(seed)
    assert outcome.checks.total() >= 2
    assert [text for text in outcome.violations if not text.startswith(tuple(RATES))] == []


def violated_share(relation: str) -> float:
    outcomes = [outcome_of(seed) for seed in SEEDS]
    checks = sum((outcome.checks for outcome in outcomes), Counter())
    assert len(checks) == 6 and min(checks.values()) >= 150, checks
    return sum(text.startswith(relation) for outcome in outcomes for text in outcome.violations) / checks[relation]


IS_DECIDED, IS_NO_BETTER = RATES


@pytest.mark.verification
@pytest.mark.parametrize(
    "relation, share",
    [
        (IS_NO_BETTER, RATES[IS_NO_BETTER]),
        pytest.param(IS_DECIDED, RATES[IS_DECIDED], marks=MISSED),
        (IS_DECIDED, 0.16),
    ],
    ids=["false verdicts", "undecided, the aim", "undecided, no worse than measured"],
)
def test_the_rates_hold(relation: str, share: float) -> None:
    assert violated_share(relation) <= share
