"""The long run of a page state. A worker estimates it after the first answer, which therefore never waits for it."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from sim.engine.observed.run import Run
from sim.experiment import Results
from sim.experiment.long_run.budget import LongRun
from sim.experiment.long_run.estimates import LongRuns, long_run_of_model
from sim.experiment.running.jobs import Workers
from sim.experiment.running.pool import JobCancelled
from sim.experiment.selection.budgets import has_long_run
from sim.model import Model

NOT_ESTIMATED = "long-run availability not estimated yet"


class LongRunTask:
    """Asks a worker for the long run of a model, instead of one of its runs."""


@dataclass
class DeferredLongRuns(LongRuns):
    """Knows whether the single variant of a state needs a long run, but never simulates it."""

    _needs: dict[int, bool] = field(default_factory=dict)
    """By the number of runs, since the page asks several times for each answer."""

    def of(
        self,
        variant: str,
        runs: Sequence[Run],
        progress: Callable[[str], None] = lambda text: None,
        workers: Workers = None,
    ) -> LongRun | None:
        return self.known.get(variant)

    def is_needed(self, variant: str, runs: Sequence[Run]) -> bool:
        if len(runs) not in self._needs:
            self._needs[len(runs)] = LongRuns(self.models).is_needed(variant, runs)
        return self._needs[len(runs)]


def is_pending(results: Results) -> bool:
    """Return whether the results of a state need a long run that they do not have yet."""
    variant = results.variants[0]
    return has_long_run(results, variant) and results._long_run(variant, may_simulate=False) is None


def estimate_for_page(model: Model, is_wanted: Callable[[], bool]) -> LongRun:
    """Estimate the long run in this thread. Raises: JobCancelled once it is no longer wanted."""

    def check(text: str) -> None:
        if not is_wanted():
            raise JobCancelled

    return long_run_of_model(model, 1, check)
