"""The budget that every command takes: a number of runs, a wall time, or a multiple of the command's default."""

import math
import re
import time
from collections.abc import Callable, Iterator
from dataclasses import KW_ONLY, dataclass, replace
from datetime import timedelta

from sim.core.errors import DsimError
from sim.core.statistics.means import CONFIDENCE
from sim.core.units import UnitError, parse_duration
from sim.experiment.running.execution import check_plan
from sim.scenario.sections.document import MAX_REPLICATIONS
from sim.scenario.yaml.python_values import value_text

FIRST_LOOK = 5
MOST_REPLICATIONS = 160
BUDGET_S = 60.0
MAX_BUDGET = 1_000_000
EXAMPLES = "write e.g. --budget 5x or --budget 60s or --budget 200runs"


@dataclass
class Budget:
    """Limits on simulating. One that does not apply is infinite."""

    seconds: float = math.inf
    """The wall time."""
    work: float = math.inf
    """A multiple of the command's default budget."""
    _: KW_ONLY
    runs: float = math.inf
    """The number of runs, of all variants together."""
    replications: int = MOST_REPLICATIONS
    """The number of runs per variant in a sequential test."""

    def for_sequential_test(self, variants: int) -> Budget:
        """Return the budget as a wall time and a number of replications. Raises: DsimError if that is below 2."""
        if self.runs < 2 * variants:
            raise DsimError(
                f"--budget: got {self.runs:g} runs; must be at least {2 * variants}runs, 2 for each variant"
            )
        seconds = self.work * BUDGET_S if math.isfinite(self.work) else self.seconds
        return Budget(seconds, replications=int(min(self.replications, self.runs / variants)))

    def interim_analyses(self, unrepeated_s: Callable[[], float] = lambda: 0.0) -> Iterator[tuple[int, float]]:
        """Yield the number of replications for each interim analysis, and the confidence level of its intervals.

        `unrepeated_s` returns the wall time so far of the work that does not grow with the replications.
        """
        sizes = [self.replications]
        while sizes[0] >= 2 * FIRST_LOOK:
            sizes.insert(0, -(-sizes[0] // 2))
        started_s = time.perf_counter()
        for size in sizes:
            yield size, 1.0 - (1.0 - CONFIDENCE) * size / sum(sizes)
            # The runs of the next look take as long as all before them.
            if 2.0 * (time.perf_counter() - started_s) - unrepeated_s() > self.seconds:
                return


def parse_budget(given: str | int | timedelta, *, is_unit_optional: bool = False) -> Budget:
    """Parse `200runs`, `60s` or `5x`. With `is_unit_optional`, a plain number counts runs. Raises: DsimError."""
    text = value_text(given, "budget").strip()
    if (count := re.fullmatch(r"([-+]?\d(?:_?\d){0,30})(?:\.0)? ?(runs?)?", text)) and (count[2] or is_unit_optional):
        if not 1 <= int(count[1]) <= MAX_BUDGET:
            raise DsimError(f"budget: got {text}; must be a number of runs from 1 to {MAX_BUDGET:,}")
        return Budget(runs=int(count[1]))
    if count:
        raise DsimError(f"--budget: got {text}, which has no unit; write {text}runs or {text}s")
    try:
        amount = float(text[:-1]) if text.endswith("x") else parse_duration(text)
    except UnitError, ValueError:
        amount = math.nan
    if not amount > 0.0:
        raise DsimError(
            f"--budget: got {text}; must be a number of runs, a time or a multiple of the default, above 0; {EXAMPLES}"
        )
    return Budget(work=amount) if text.endswith("x") else Budget(seconds=amount)


def sequential_budget(given: str | timedelta | None, replications: int | None) -> Budget:
    """Return the budget of `check` or `compare`; by default 60 s and 160 replications. Raises: DsimError."""
    replications, _ = check_plan(replications, None)
    if replications == 1:
        raise DsimError("--replications: got 1; must be at least 2, since one run gives no confidence interval")
    budget = Budget(BUDGET_S) if given is None else parse_budget(given)
    most = int(min(budget.runs, MAX_REPLICATIONS)) if math.isfinite(budget.runs) else MOST_REPLICATIONS
    return replace(budget, replications=replications or most)
