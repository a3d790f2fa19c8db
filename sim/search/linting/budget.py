"""How much `dsim lint` may simulate: an amount of work, which is the same on every machine, or a wall time."""

import math
import time
from dataclasses import dataclass, field

from sim.core.numbers import format_configured_duration
from sim.experiment.running.budget import Budget
from sim.search.budget import BudgetSpentError
from sim.search.system import LintedSystem

DEFAULT_EVENTS = 100_000_000
SETUP_EVENTS = 10_000
"""The cost of setting up one instance for one run, as a number of events."""
MAX_TRIAL_SHARE = 0.5
"""The largest share of the budget that the runs of one trial or fix may take."""
LARGE_TRIAL_SHARE = 0.15
"""A trial that is expected to take more than this share of the budget waits until all smaller ones have run."""
EVENTS_PER_EXECUTION = 5.0
"""A low estimate of the events that one execution of a handler causes."""


@dataclass
class LintBudget(Budget):
    """A budget with what lint has spent of it. `work` is a multiple of `DEFAULT_EVENTS`."""

    work: float = 1.0
    spent_events: float = 0.0
    began_s: float = field(default_factory=time.perf_counter)
    spent_runs: int = 0

    def charge_runs(self, count: int) -> None:
        """Count runs that are about to start. Raises: BudgetSpentError if they do not fit."""
        if self.spent_runs + count > self.runs:
            raise BudgetSpentError
        self.spent_runs += count

    def next_trial_allowance(self, share: float = 1.0) -> tuple[float, float]:
        """Return the limits of the next lint simulation: its deadline on `time.perf_counter`, and its number of
        events, which is at most `share` of those left."""
        events = self.work * DEFAULT_EVENTS
        deadline_s = min(self.began_s + self.seconds, time.perf_counter() + MAX_TRIAL_SHARE * self.seconds)
        return deadline_s, min(share * (events - self.spent_events), MAX_TRIAL_SHARE * events)

    @property
    def describe_limit(self) -> str:
        """Return the lint budget in words, to complete the sentence "Not tried within …"."""
        if math.isfinite(self.seconds):
            return format_configured_duration(self.seconds)
        if math.isfinite(self.runs):
            return f"{self.runs:,.0f} runs"
        return "the default budget" if self.work == 1.0 else f"{self.work:g} times the default budget"

    @property
    def larger_budget_option(self) -> str:
        """Return the option that gives a larger budget of the same kind."""
        if math.isfinite(self.seconds):
            return f"--budget {max(round(5.0 * self.seconds), 20)}s gives more time"
        if math.isfinite(self.runs):
            return f"--budget {max(5 * self.runs, 50):.0f}runs allows more"
        return f"--budget {max(5.0 * self.work, 1.0):g}x allows more work"


def expected_events(system: LintedSystem, duration_s: float) -> float:
    """Estimate the events of one run at the file's load, or at the saturation load if that is lower; 0 if unknown."""
    per_s = sum(system.rates_per_s.values()) / max(1.0, *map(system.utilization, system.services))
    return EVENTS_PER_EXECUTION * per_s * duration_s if math.isfinite(per_s) else 0.0
