"""Keep several excerpts of a study in flight, and read their results in a fixed order.

A study chooses its next excerpts before it knows the results of the latest ones. How many it does not know depends only
on its own course, and not on the workers or their speed, so that these do not affect the estimate.
"""

import math
from collections import deque
from collections.abc import Callable
from typing import NamedTuple

from sim.engine.observed.run import Run
from sim.experiment.long_run.effort import setup_work
from sim.experiment.long_run.plan import EPISODE_WORK
from sim.experiment.running.side_by_side import PendingRun, Runner
from sim.experiment.running.work import run_work
from sim.model import Model

FEWEST_IN_FLIGHT, MOST_IN_FLIGHT = 2, 8
"""The excerpts in flight grow from the first number to the second, since early results change a study's course most."""


class Job(NamedTuple):
    """An excerpt's model, and the function that adds its run to the study."""

    model: Model
    read: Callable[[Run], None]
    tested_state: int | None = None
    """The `Stratum.state` that a test of timers or of overload is about; None for a sample."""


class Pipeline:
    """The jobs of one study, and their work."""

    def __init__(self, model: Model, runner: Runner) -> None:
        self._variant, self._runner, self.setup_work = model.variant, runner, setup_work(model)
        self._in_flight: deque[tuple[Job, PendingRun]] = deque()
        self._most_in_flight = FEWEST_IN_FLIGHT
        self.simulations = 0
        self.work = self.test_work = 0.0
        """The work of all runs that have been read, and that of the tests among them."""

    @property
    def jobs(self) -> list[Job]:
        """The jobs in flight, the oldest first."""
        return [job for job, _ in self._in_flight]

    @property
    def has_room(self) -> bool:
        return len(self._in_flight) < self._most_in_flight

    def add(self, job: Job) -> None:
        self._in_flight.append((job, self._runner.start(job.model)))

    def read_older_half(self) -> None:
        """Wait for the older half of the jobs, while the others keep the workers busy. Raises: PhaseTooShortError."""
        for _ in range(math.ceil(len(self._in_flight) / 2)):
            job, pending = self._in_flight.popleft()
            job.read(self._result(pending, is_test=job.tested_state is not None))
            self._most_in_flight = min(self._most_in_flight + 1, MOST_IN_FLIGHT)

    def restart(self) -> None:
        """Drop the jobs in flight, because their plan no longer holds."""
        while self._in_flight:
            self._in_flight.pop()[1].cancel()
        self._most_in_flight = FEWEST_IN_FLIGHT

    def simulate(self, model: Model) -> Run:
        """Return the run of a model on which the next step depends."""
        return self._result(self._runner.start(model), is_test=False)

    def report(self, activity: str) -> None:
        self._runner.report(f"long run of {self._variant}: {activity}")

    def _result(self, pending: PendingRun, *, is_test: bool) -> Run:
        self.simulations += 1
        self.report(f"excerpt {self.simulations:,}")
        run = pending.result()
        work = run_work(run) + self.setup_work + EPISODE_WORK * len(run.faults)
        self.work += work
        self.test_work += work if is_test else 0.0
        return run
