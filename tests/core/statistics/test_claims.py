"""How often `dsim check` is wrong or undecided, on an M/M/1 queue at utilization 0.7 whose p99 is known."""

from collections import Counter
from collections.abc import Sequence

import pytest

from sim.engine import Run
from sim.experiment import Results
from sim.experiment.checking import check_scenario
from sim.experiment.running.budget import Budget
from sim.scenario import Scenario, load_text
from tests.core.statistics import mm1

pytestmark = pytest.mark.slow

REQUESTS = 8400
"""A replication, as in a minute at 140/s."""
FIRST = 5000
"""Of the seeds: none that the rule of the looks was chosen with."""
LIMITS = {"below": 0.95, "true": 1.0, "above": 1.05}


def statuses(seed: int, most: int) -> dict[str, str]:
    """Of p99 < limit, for limits around the truth."""
    system = mm1.model("plain", mm1.WARMUP_S + REQUESTS / mm1.RATE_PER_S, seed)
    claims = ", ".join(f"p99 < {factor * mm1.quantile_s(0.99):.9g}s" for factor in LIMITS.values())
    expecting = f"expect: [{claims}]\n"
    scenario = load_text(mm1.TEXT.partition("variants:")[0] + "variants: {plain: {}}\n" + expecting, "mm1.yaml")
    runs: list[Run] = []

    def run(scenario: Scenario, variants: Sequence[str], replications: int) -> Results:
        runs.extend(mm1.replicate(system, range(len(runs), replications)))
        return mm1.results([system], runs)

    checked = check_scenario(scenario, run, Budget(replications=most, seconds=1e9))
    return {name: judged.status for name, judged in zip(LIMITS, checked.judged, strict=True)}


def shares(seeds: int, most: int = 160) -> dict[tuple[str, str], float]:
    counts = Counter(pair for seed in range(FIRST, FIRST + seeds) for pair in statuses(seed, most).items())
    return {pair: count / seeds for pair, count in counts.items()}


def test_claims_are_seldom_wrong_and_seldom_undecided() -> None:
    found = shares(200)
    assert found.get(("below", "holds"), 0.0) <= 0.05 and found.get(("above", "fails"), 0.0) <= 0.05
    assert found.get(("below", "undecided"), 0.0) <= 0.10 and found.get(("above", "undecided"), 0.0) <= 0.10
    assert found.get(("true", "undecided"), 0.0) >= 0.95, found
