"""Run jobs sequentially or in parallel: in threads, in processes, or on a cluster.

A job's result depends only on the job, so it is the same wherever it runs. Threads start instantly and scale well while
the compiled kernel works, since it releases the GIL. Jobs that run much Python need processes. Those are reused between
calls, load this process's plugins, and do not import its main script.
"""

import os
import signal
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import BrokenExecutor, Executor, Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path
from queue import Empty, SimpleQueue
from threading import Event, Thread
from typing import Any, Literal

import numpy as np

from sim.core.address_space.limits import memory_advice, process_limits
from sim.core.errors import DsimError
from sim.core.plugins import Plugin, load_plugin, loaded_plugins, plugin_inputs
from sim.core.startup import enable_garbage_collector
from sim.core.unfinished_folders import ScratchFolder

Report = Callable[[float, int], None]
"""Called by a running job with the simulated seconds and the events so far."""
type Work[Job, Result] = Callable[[Job, Report], Result]
type Take[Result] = Callable[[int, Result], None]
"""Callback that receives the index and the result of each job when the job ends. It runs in the calling thread."""
Watch = Callable[[int, float, int], None]
"""Progress callback that receives the number of finished jobs, and the simulated seconds and events summed over all
jobs."""
Waiting = dict[Future[Any], int]
"""The indices of the unfinished jobs, by their futures."""
ProgressBoard = np.ndarray
"""Shared progress array that the jobs write to: each job's simulated seconds and events, then a cancellation flag."""
Backend = Literal["threads", "processes"]

POLL_S = 0.1
IDLE_S = 300
"""Seconds after which an idle worker process exits."""
ORPHAN_S = 0.5
"""Seconds between a worker's checks that its parent process is still alive."""
SIGNALS = signal.SIGINT, signal.SIGTERM


class JobCancelled(BaseException):
    """Raised inside a job whose result is no longer needed."""


def run_jobs[Job, Result](
    work: Work[Job, Result],
    jobs: Sequence[Job],
    take: Take[Result],
    workers: int | Executor,
    watch: Watch = lambda done, simulated_s, events: None,
    side: Backend = "processes",
) -> None:
    """Run all jobs. An exception in any job, or Ctrl-C, cancels the others and is re-raised.

    Args:
        work: a module-level function (processes import it), called as `work(job, report)`.
        workers: the number of concurrent jobs (1 runs them in this thread), or an executor.
        side: whether several workers are threads or processes.
    """
    board = np.zeros(2 * len(jobs) + 1)

    def look(done: int) -> None:
        watch(done, float(board[0:-1:2].sum()), int(board[1:-1:2].sum()))

    try:
        if isinstance(workers, Executor):
            _gather_results(_submit(workers, work, jobs, None), take, board, look)
        elif min(workers, len(jobs)) <= 1:
            _run_sequentially(work, jobs, take, board, look)
        elif side == "threads":
            with ThreadPoolExecutor(min(workers, len(jobs))) as threads:
                _gather_results(_submit(threads, work, jobs, board), take, board, look)
        else:
            with ScratchFolder() as folder:
                path = Path(folder) / "board"
                board.tofile(path)
                board = np.memmap(path, float, "r+")
                with reusable_processes(min(workers, len(jobs))) as processes:
                    _gather_results(_submit(processes, work, jobs, path), take, board, look, are_killed=True)
                board = np.array(board)  # closes the mapping: Windows cannot delete a mapped file
    except BrokenExecutor:
        advice = memory_advice() if process_limits() else "use fewer --workers or a shorter run"
        raise DsimError(f"a worker process was killed, perhaps for lack of memory; {advice}") from None


def _run_sequentially[Job, Result](
    work: Work[Job, Result], jobs: Sequence[Job], take: Take[Result], board: ProgressBoard, look: Callable[[int], None]
) -> None:
    for number, job in enumerate(jobs):

        def report(simulated_s: float, events: int, number: int = number) -> None:
            board[2 * number : 2 * number + 2] = simulated_s, events
            look(number)

        take(number, work(job, report))
        look(number + 1)


def _submit[Job, Result](
    executor: Executor, work: Work[Job, Result], jobs: Sequence[Job], board: ProgressBoard | Path | None
) -> Waiting:
    with signals_blocked(starts_processes=not isinstance(executor, ThreadPoolExecutor)):
        return {executor.submit(_run_job, work, job, board, number): number for number, job in enumerate(jobs)}


@contextmanager
def signals_blocked(*, starts_processes: bool) -> Iterator[None]:
    """Block SIGINT and SIGTERM, so that processes started meanwhile inherit the mask and only this one handles them."""
    if not hasattr(signal, "pthread_sigmask"):
        yield
        return
    if starts_processes:
        from multiprocessing import resource_tracker

        resource_tracker.ensure_running()  # starting it later would unblock the signals
    before = signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


def _run_job[Job, Result](
    work: Work[Job, Result], job: Job, board: ProgressBoard | Path | None, number: int
) -> tuple[Result, tuple[float, int]]:
    """Run one job, and return its result and its last progress report. A remote executor has no progress board."""
    rows = np.memmap(board, float, "r+") if isinstance(board, Path) else board
    reached = (0.0, 0)

    def report(simulated_s: float, events: int) -> None:
        nonlocal reached
        reached = simulated_s, events
        if rows is not None:
            if rows[-1]:
                raise JobCancelled
            rows[2 * number : 2 * number + 2] = reached

    return work(job, report), reached


def _gather_results[Result](
    waiting: Waiting, take: Take[Result], board: ProgressBoard, look: Callable[[int], None], *, are_killed: bool = False
) -> None:
    """Pass each result to `take` as it arrives, without keeping it, and report progress periodically.

    After an error or Ctrl-C the other jobs are cancelled, unless the caller kills their processes: the executor then
    ends those jobs itself, and treats a cancelled one as a bug.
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
def reusable_processes(workers: int) -> Iterator[Executor]:
    """Yield a process pool that stays alive for the next call, unless an exception occurs."""
    from loky import get_reusable_executor

    given = loaded_plugins(), os.getpid(), plugin_inputs()  # loky starts new workers if these change
    executor = get_reusable_executor(workers, timeout=IDLE_S, initializer=_init_worker, initargs=given)
    try:
        yield executor
    except BaseException:
        executor.shutdown(kill_workers=True)
        raise


def _init_worker(plugins: tuple[Plugin, ...], parent: int, inputs: object) -> None:
    Thread(target=_exit_with_parent, args=(parent,), daemon=True).start()
    for number in SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    for path, source in plugins:
        load_plugin(path, source)
    enable_garbage_collector()


def _exit_with_parent(parent: int) -> None:
    """Exit this process when its parent has exited; a killed parent cannot notify it."""
    from multiprocessing import parent_process

    if os.name == "posix":
        while os.getppid() == parent:
            Event().wait(ORPHAN_S)
    elif started_by := parent_process():
        started_by.join()
    os._exit(1)
