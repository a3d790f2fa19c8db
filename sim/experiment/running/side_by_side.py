"""Run several studies side by side, each of which chooses its next runs from the results of earlier ones.

Each study has a thread, which mostly waits. Their runs share one queue, and take the next free place: this process, a
worker process, or an executor. A run's result depends only on its model, so it does not matter which place that is.
"""

from collections.abc import Callable, Sequence
from concurrent.futures import FIRST_EXCEPTION, Executor, ThreadPoolExecutor, wait
from contextlib import ExitStack
from dataclasses import dataclass
from queue import SimpleQueue
from time import perf_counter
from typing import Protocol

from sim.engine import prepare
from sim.engine.observed.run import Run
from sim.experiment.running.cell_progress import counter_in_cell
from sim.experiment.running.jobs import Workers, available_cores, run_groups
from sim.experiment.running.pool import POLL_S, JobCancelled, reusable_processes, signals_blocked
from sim.experiment.running.user_code import code_used_by
from sim.model import Model

ALONE_S = 0.4
"""Worker processes start only after this wall time, so that a short study does not pay for them."""
MOST_REMOTE_RUNS = 256
"""The runs that an executor is given at once."""
THIS_PROCESS = 1

type Progress = Callable[[str], None]


class PendingRun(Protocol):
    """A run that has been started, and may not have ended."""

    def result(self) -> Run: ...

    def cancel(self) -> object: ...


class Runner:
    """Simulates each run in the calling thread, when its result is needed."""

    def __init__(self, progress: Progress = lambda text: None) -> None:
        self._progress, self.status = progress, ""

    def start(self, model: Model) -> PendingRun:
        return _DeferredRun(lambda: self._simulate(model, THIS_PROCESS))

    def report(self, status: str) -> None:
        """Show what a study does now. Raises: whatever stops the study, such as KeyboardInterrupt."""
        self.status = status
        self._progress(status)

    def _simulate(self, model: Model, place: Workers) -> Run:
        runs: list[Run] = []
        run_groups([[model]], lambda _, ended: runs.extend(ended), place, lambda *_: self._progress(self.status))
        return runs[0]


@dataclass(frozen=True)
class _DeferredRun:
    result: Callable[[], Run]

    def cancel(self) -> None:
        """Do nothing, because no work has begun."""


class _SharedRunner(Runner):
    """Simulates the runs of several threads in the order of their start, each at the next free place."""

    def __init__(self, places: Sequence[Workers], most_places: int) -> None:
        super().__init__(self._stop_if_cancelled)
        self.threads = ThreadPoolExecutor(most_places)
        self.is_cancelled = False
        self.finished_runs = 0
        self._free_places: SimpleQueue[Workers] = SimpleQueue()
        for place in places:
            self._free_places.put(place)

    def start(self, model: Model) -> PendingRun:
        return self.threads.submit(self._simulate_at_free_place, model)

    def add_processes(self, processes: Executor, count: int) -> None:
        """Use each of these processes once it has loaded the kernel."""
        with signals_blocked(starts_processes=True):
            for _ in range(count):
                processes.submit(_load_kernel).add_done_callback(lambda _: self._free_places.put(processes))

    def _stop_if_cancelled(self, status: str) -> None:
        if self.is_cancelled:
            raise JobCancelled

    def _simulate_at_free_place(self, model: Model) -> Run:
        place = self._free_places.get()
        try:
            return self._simulate(model, place)
        finally:
            self._free_places.put(place)
            self.finished_runs += 1


def _load_kernel() -> None:
    prepare()


def run_side_by_side[Result](
    study: Callable[[Model, Runner], Result],
    models: Sequence[Model],
    workers: Workers = None,
    progress: Progress = lambda text: None,
) -> list[Result]:
    """Return the result of a study of each model. An exception in one, or Ctrl-C, stops all and is raised again.

    `progress` is called in this thread. So is a program's own code, unless workers are asked for.
    """
    if isinstance(workers, Executor):
        runner, processes = _SharedRunner([workers] * MOST_REMOTE_RUNS, MOST_REMOTE_RUNS), 0
    elif (cores := workers or (1 if code_used_by(models) else available_cores())) > 1:
        runner, processes = _SharedRunner([THIS_PROCESS], cores), cores - 1
    else:
        return [study(model, Runner(progress)) for model in models]
    started_s, show_in_cell = perf_counter(), counter_in_cell()
    with runner.threads, ThreadPoolExecutor(max(len(models), 1)) as threads, ExitStack() as stack:
        try:
            studies = [threads.submit(study, model, runner) for model in models]
            while True:
                ended, running = wait(studies, POLL_S, FIRST_EXCEPTION)
                results = {one: one.result() for one in ended}
                show_in_cell(runner.finished_runs)
                if not running:
                    return [results[one] for one in studies]
                progress(runner.status)
                if processes and perf_counter() - started_s > ALONE_S:
                    runner.add_processes(stack.enter_context(reusable_processes(processes)), processes)
                    processes = 0
        finally:
            runner.is_cancelled = True
