"""More replications until every claim is decided, or the budget ends.

Who looks at growing results again and again, and stops at the first look that decides, errs more often than one look
does. So there are few looks, each after twice as many replications as the one before, and they share the 5 % of errors
that one look may make, in proportion to their replications (docs/reference/statistics.md).
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from sim.core.statistics.means import CONFIDENCE
from sim.experiment.comparison import compare
from sim.experiment.execution import unrecorded
from sim.experiment.judging import Judgement, judge, lines_of
from sim.experiment.results import Results
from sim.model.claims import Claim
from sim.scenario import Scenario

FIRST_LOOK = 5
MOST_REPLICATIONS = 160
BUDGET_S = 60.0

Run = Callable[[Scenario, Sequence[str], int], Results]
"""Runs these variants of a scenario, so many replications of each."""


@dataclass(frozen=True, slots=True)
class Budget:
    """`replications` at most, of each variant; no further look is begun that would end after `seconds`."""

    replications: int = MOST_REPLICATIONS
    seconds: float = BUDGET_S

    def looks(self) -> Iterator[tuple[int, float]]:
        """How many replications to make for each look, and the confidence of its intervals."""
        sizes = [self.replications]
        while sizes[0] >= 2 * FIRST_LOOK:
            sizes.insert(0, -(-sizes[0] // 2))
        started_s = time.perf_counter()
        for size in sizes:
            yield size, 1.0 - (1.0 - CONFIDENCE) * size / sum(sizes)
            if 2.0 * (time.perf_counter() - started_s) > self.seconds:  # the next look takes as long as all before it
                return


@dataclass(frozen=True, slots=True)
class Checked:
    """What became of the claims of a scenario."""

    scenario: Scenario
    judged: Sequence[Judgement]
    wall_s: float


def check_scenario(scenario: Scenario, run: Run, budget: Budget) -> Checked:
    """Judge each claim about each variant that it concerns. What is decided stays so, and is not run again."""
    lines = lines_of(scenario.expectations, scenario.variants)
    judged: dict[tuple[Claim, str], Judgement] = {}
    started_s = time.perf_counter()
    for replications, confidence in budget.looks():
        left = [line for line in lines if line not in judged or judged[line].status == "undecided"]
        if not left:
            break
        needed = {name for claim, variant in left for name in (variant, claim.of)}
        results = run(unrecorded(scenario), [name for name in scenario.variants if name in needed], replications)
        judged |= {line: judge(results, *line, confidence=confidence) for line in left}
    return Checked(scenario, [judged[line] for line in lines], time.perf_counter() - started_s)


def enough_replications(run: Callable[..., Results], margin: float, budget: Budget) -> tuple[int, float]:
    """After how many replications every primary verdict is there that more of them can bring, and the confidence of the
    look that found so. `run(replications=…)` runs all variants, the baseline first."""
    for replications, confidence in budget.looks():
        results = run(replications=replications)
        comparison = compare(results, margin=margin, confidence=confidence)
        if not any(of.more_replications for of in comparison.differences if of.primary):
            break
    return replications, confidence
