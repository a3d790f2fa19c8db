"""Jobs one after the other, or side by side in an executor: threads, processes, or machines of a cluster.

A job's result depends on the job alone, so it is the same wherever it runs. Threads cost nothing to start and share the
cores well while the compiled kernel works, since it lets other threads run. Jobs that run much Python need processes:
started once and kept for the next call, with this process's plugins, and without importing its main script.
"""

from __future__ import annotations

import os
import signal
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import BrokenExecutor, Executor, Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path
from queue import Empty, SimpleQueue
from threading import Event, Thread
from typing import Any, Literal, TypeVar

import numpy as np

from sim.core.errors import DsimError
from sim.core.plugins import Plugin, load_plugin, loaded_plugins
from sim.core.startup import tune_collector
from sim.experiment.unfinished import Scratch

Job = TypeVar("Job")
Result = TypeVar("Result")
Report = Callable[[float, int], None]
"""Called by a running job with the simulated seconds and the events so far."""
Work = Callable[[Job, Report], Result]
Take = Callable[[int, Result], None]
"""Called in this thread with the number of a job and its result, as jobs end."""
Watch = Callable[[int, float, int], None]
"""Called with the jobs that have ended, and the simulated seconds and events of all jobs together."""
Waiting = dict[Future[Any], int]
"""The numbers of the jobs that have not ended, by their futures."""
Board = np.ndarray
"""How far the jobs are, which write to it: simulated seconds and events of each, then a flag that ends all."""
Side = Literal["threads", "processes"]

POLL_S = 0.1
IDLE_S = 300
"""Time after which a process that has nothing to do ends."""
ORPHAN_S = 0.5
"""Time between two looks of a process at whether the one that started it still lives."""
SIGNALS = signal.SIGINT, signal.SIGTERM


class Cancelled(BaseException):
    """Ends a job whose result is no longer wanted."""


def run_jobs(
    work: Work[Job, Result],
    jobs: Sequence[Job],
    take: Take[Result],
    workers: int | Executor,
    watch: Watch = lambda done, simulated_s, events: None,
    side: Side = "processes",
) -> None:
    """Do all jobs. An exception of any job, or Ctrl-C, ends the others and is raised.

    Args:
        work: a function of a module (processes import it), called as work(job, report).
        workers: jobs at a time, where 1 stays in this thread; or the executor that does them.
        side: where the jobs run if there are several workers.
    """
    board = np.zeros(2 * len(jobs) + 1)

    def look(done: int) -> None:
        watch(done, float(board[0:-1:2].sum()), int(board[1:-1:2].sum()))

    try:
        if isinstance(workers, Executor):
            _gather(_submit(workers, work, jobs, None), take, board, look)
        elif min(workers, len(jobs)) <= 1:
            _run_here(work, jobs, take, board, look)
        elif side == "threads":
            with ThreadPoolExecutor(min(workers, len(jobs))) as threads:
                _gather(_submit(threads, work, jobs, board), take, board, look)
        else:
            with Scratch() as folder:
                path = Path(folder) / "board"
                board.tofile(path)
                board = np.memmap(path, float, "r+")
                with _kept_processes(min(workers, len(jobs))) as processes:
                    _gather(_submit(processes, work, jobs, path), take, board, look, are_killed=True)
    except BrokenExecutor:
        raise DsimError(
            "a worker process was killed, perhaps for lack of memory; use fewer --workers or a shorter run"
        ) from None


def _run_here(
    work: Work[Job, Result], jobs: Sequence[Job], take: Take[Result], board: Board, look: Callable[[int], None]
) -> None:
    for number, job in enumerate(jobs):

        def report(simulated_s: float, events: int, number: int = number) -> None:
            board[2 * number : 2 * number + 2] = simulated_s, events
            look(number)

        take(number, work(job, report))
        look(number + 1)


def _submit(executor: Executor, work: Work[Job, Result], jobs: Sequence[Job], board: Board | Path | None) -> Waiting:
    with _deaf_to_signals(starts_processes=not isinstance(executor, ThreadPoolExecutor)):
        return {executor.submit(_do, work, job, board, number): number for number, job in enumerate(jobs)}


@contextmanager
def _deaf_to_signals(*, starts_processes: bool) -> Iterator[None]:
    """Processes that start meanwhile stay deaf: signals may reach the whole group, and this process decides."""
    if not hasattr(signal, "pthread_sigmask"):
        yield
        return
    if starts_processes:
        from multiprocessing import resource_tracker

        resource_tracker.ensure_running()  # would end the deafness, if it started meanwhile
    before = signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


def _do(work: Work[Job, Result], job: Job, board: Board | Path | None, number: int) -> tuple[Result, tuple[float, int]]:
    """One job, in a thread or a process, and its last report. An executor elsewhere has no board."""
    rows = np.memmap(board, float, "r+") if isinstance(board, Path) else board
    reached = (0.0, 0)

    def report(simulated_s: float, events: int) -> None:
        nonlocal reached
        reached = simulated_s, events
        if rows is not None:
            if rows[-1]:
                raise Cancelled
            rows[2 * number : 2 * number + 2] = reached

    return work(job, report), reached


def _gather(
    waiting: Waiting, take: Take[Result], board: Board, look: Callable[[int], None], *, are_killed: bool = False
) -> None:
    """Hand over each result as it comes, and keep none; with a look around now and then.

    After a mistake or Ctrl-C the other jobs are cancelled, unless the caller has their processes killed: the executor
    ends those by itself, and takes a cancelled one for a bug.
    """
    jobs = len(waiting)
    ended: SimpleQueue[Future[Any]] = SimpleQueue()
    try:
        for future in waiting:
            future.add_done_callback(ended.put)
        while waiting:
            look(jobs - len(waiting))
            with suppress(Empty):
                future = ended.get(timeout=POLL_S)
                result, reached = future.result()
                number = waiting.pop(future)
                board[2 * number : 2 * number + 2] = reached
                take(number, result)
        look(jobs)
    except BaseException:
        board[-1] = 1.0
        for future in () if are_killed else waiting:
            future.cancel()
        raise


@contextmanager
def _kept_processes(workers: int) -> Iterator[Executor]:
    """Processes that stay for the next call, unless something goes wrong."""
    from loky import get_reusable_executor

    given = loaded_plugins(), os.getpid()
    executor = get_reusable_executor(workers, timeout=IDLE_S, initializer=_begin, initargs=given)
    try:
        yield executor
    except BaseException:
        executor.shutdown(kill_workers=True)
        raise


def _begin(plugins: tuple[Plugin, ...], parent: int) -> None:
    Thread(target=_end_with, args=(parent,), daemon=True).start()
    for number in SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    for path, source in plugins:
        load_plugin(path, source)
    tune_collector()


def _end_with(parent: int) -> None:
    """End this process once the one that started it has ended: a killed one cannot say so."""
    from multiprocessing import parent_process

    if os.name == "posix":
        while os.getppid() == parent:
            Event().wait(ORPHAN_S)
    elif started_by := parent_process():
        started_by.join()
    os._exit(1)
