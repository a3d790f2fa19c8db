"""The pool of two worker processes behind the page: a first run with live progress, and further replications."""

import asyncio
import pickle
import subprocess
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from threading import Event, Thread
from typing import Any

from sim.core.errors import DsimError
from sim.core.plugins import loaded_plugins
from sim.engine.observed.blame import default_tracing
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.engine.observed.traces import Tracing
from sim.experiment.long_run.budget import LongRun
from sim.experiment.running.pool import JobCancelled
from sim.experiment.running.user_code import PackedCode
from sim.model import Model
from sim.scenario import load_text
from sim.ui.page.content.inside import LogWindow
from sim.ui.page.content.long_run import LongRunTask
from sim.ui.page.running.spawn import PROCESSES, get_worker_process
from sim.ui.page.running.worker import WorkerJob, WorkerReply

Watch = Callable[[Series], None]
_CodeOf = Callable[[Model], tuple[PackedCode, ...]]
"""Returns the classes and functions of this process that a worker needs for a model."""

POLL_S = 0.05
CANCEL_GRACE_S = 1.0
"""A process that does not stop a cancelled run within this many seconds is killed."""
BUSY_S = 10.0
"""Seconds that the first run of a query may wait for a free worker process before it fails with an explanation."""
BUSY = "Other tabs are simulating large systems, and this one has to wait. Close one of them, or try again later."
SMALL = "{scenario: small, services: {api: {cpu: 1ms}}, traffic: {users: {arrivals: poisson(10/s), to: api}}}"


class DisplacedError(Exception):
    """Raised when a run is aborted because a more urgent run needs its worker process."""


class WorkerPool:
    """Runs simulations in worker processes, with the same results as `sim.run`. Cancel the awaiting task to stop a
    run."""

    def __init__(self, code_of: _CodeOf = lambda model: ()) -> None:
        self._all = [_WorkerProcess(code_of) for _ in range(PROCESSES)]
        self._started = 0
        self._idle: deque[_WorkerProcess] = deque()
        self._asking: deque[asyncio.Future[_WorkerProcess]] = deque()
        self._narrowing: list[_WorkerProcess] = []

    @property
    def compiling(self) -> bool:
        """Return whether a worker is compiling the kernel, which happens once and takes a while."""
        return any(process.compiling for process in self._all)

    @property
    def compiling_progress(self) -> str:
        """Return the latest line about the progress of a worker's compilation, or "" if there is none."""
        return next((process.compiling_progress for process in self._all if process.compiling), "")

    @property
    def processes(self) -> list[int]:
        """Return the process ids of the workers."""
        return [process.process_id for process in self._all]

    async def start(self, count: int = PROCESSES) -> None:
        """Start up to `count` processes, and warm each up with a small run. The first compiles the kernel if needed."""
        small, new = load_text(SMALL, "small").resolve("baseline"), self._all[self._started : count]
        self._started += len(new)
        for process in new:
            process.start()
        for process in new:
            await process.run(small, 0)
            self._return_to_pool(process)

    async def first(self, model: Model, replication: int, on_part: Watch, tracing: Tracing | None = None) -> Run:
        """Run a replication with priority over the background replications of `more`. `on_part` is called repeatedly
        with the time series windows completed so far.

        Raises: DsimError if the model cannot run, or if other tabs keep all processes busy.
        """
        run: Run = await self._run_urgently(model, replication, tracing, on_part)
        return run

    async def event_log(self, model: Model, replication: int, window: LogWindow) -> dict[str, Any]:
        """Return a window of a replication's event log as JSON, with the priority of `first`."""
        return dict(await self._run_urgently(model, replication, window, lambda windows: None))

    async def _run_urgently(
        self, model: Model, replication: int, tracing: Tracing | LogWindow | None, on_part: Watch
    ) -> Any:
        if not self._idle:
            any(process.preempt_run() for process in self._narrowing)
        process = await self._borrow_soon()
        try:
            return await process.run(model, replication, tracing, on_part)
        finally:
            self._return_to_pool(process)

    async def more(self, model: Model, replication: int, tracing: Tracing | None = None) -> Run:
        """Run one more replication as soon as a process is free. Concurrent calls use both processes."""
        run: Run = await self._run_in_background(model, replication, tracing)
        return run

    async def _long_run(self, model: Model) -> LongRun:
        """Estimate a model's long run, with the priority of `more`. If it is displaced, the run store resumes it."""
        long_run: LongRun = await self._run_in_background(model, 0, LongRunTask())
        return long_run

    async def _run_in_background(self, model: Model, replication: int, tracing: Tracing | LongRunTask | None) -> Any:
        while True:
            process = await self._borrow(urgent=False)
            self._narrowing.append(process)
            try:
                return await process.run(model, replication, tracing)
            except DisplacedError:
                continue
            finally:
                self._narrowing.remove(process)
                self._return_to_pool(process)

    async def run_search(self, search: Callable[[Callable[[Model, int], Run]], object]) -> None:
        """Call a blocking `search` with a function that simulates a replication. Cancelling this cancels its runs."""
        loop, is_over = asyncio.get_running_loop(), Event()

        def simulate(model: Model, replication: int) -> Run:
            if not is_over.is_set():
                job = asyncio.run_coroutine_threadsafe(self.more(model, replication, default_tracing(model)), loop)
                while not is_over.is_set():
                    with suppress(TimeoutError):
                        return job.result(POLL_S)
                job.cancel()
            raise JobCancelled

        try:
            await asyncio.to_thread(search, simulate)
        finally:
            is_over.set()

    def close(self) -> None:
        for process in self._all:
            process.end()

    async def _borrow_soon(self) -> _WorkerProcess:
        while True:
            try:
                async with asyncio.timeout(BUSY_S):  # not `wait_for`, whose task begins after others that ask
                    return await self._borrow(urgent=True)
            except TimeoutError:
                if not self.compiling:
                    raise DsimError(BUSY) from None

    async def _borrow(self, *, urgent: bool) -> _WorkerProcess:
        asking: asyncio.Future[_WorkerProcess] = asyncio.get_running_loop().create_future()
        if urgent:
            self._asking.appendleft(asking)
        else:
            self._asking.append(asking)
        self._assign_idle_workers()
        try:
            return await asking
        except asyncio.CancelledError:
            if not asking.cancelled():
                self._return_to_pool(asking.result())
            raise

    def _return_to_pool(self, process: _WorkerProcess) -> None:
        self._idle.append(process)
        self._assign_idle_workers()

    def _assign_idle_workers(self) -> None:
        while self._idle and self._asking:
            asking = self._asking.popleft()
            if not asking.cancelled():
                asking.set_result(self._idle.popleft())  # the latest may still be ending a run


class _WorkerProcess:
    """One worker process, which simulates one run at a time and is restarted if it is killed."""

    def __init__(self, code_of: _CodeOf) -> None:
        self._code_of = code_of
        self.compiling = self._awake = False
        self.compiling_progress = ""
        self._process: subprocess.Popen[bytes] | None = None
        self._number = self._heard = 0
        self._answer: asyncio.Future[Run] | None = None
        self._watch: Watch = lambda windows: None

    @property
    def process_id(self) -> int:
        return self._process.pid if self._process else 0

    def start(self) -> None:
        self._process = get_worker_process()
        Thread(target=self._forward_replies, args=(self._process, asyncio.get_running_loop()), daemon=True).start()

    async def run(
        self,
        model: Model,
        replication: int,
        tracing: Tracing | LogWindow | LongRunTask | None = None,
        watch: Watch = lambda windows: None,
    ) -> Run:
        for _ in range(2):
            with suppress(EOFError):  # the process was killed: retry once in a new one
                return await self._try(pickle.dumps((model, replication, tracing)), self._code_of(model), watch)
        raise DsimError("the simulation process was killed twice, perhaps for lack of memory; make the system smaller")

    async def _try(self, payload: bytes, code: tuple[PackedCode, ...], watch: Watch) -> Run:
        if self._process is None:
            self.start()
        self._answer, self._watch = asyncio.get_running_loop().create_future(), watch
        self._send(loaded_plugins(), payload, code)
        try:
            return await self._answer
        except asyncio.CancelledError, DisplacedError:
            self._send()
            asyncio.get_running_loop().call_later(CANCEL_GRACE_S, self._end_if_stuck, self._process, self._number)
            raise

    def preempt_run(self) -> bool:
        """Abort the current run so that it restarts later. Return False if it has already finished."""
        if self._answer is None or self._answer.done():
            return False
        self._answer.set_exception(DisplacedError())
        return True

    def _send(self, *payload: Any) -> None:
        """Send a job to the process. An empty job cancels the current run."""
        self._number += 1
        if self._process and self._process.stdin:
            with suppress(OSError):  # it has ended: `_forward_replies` will notice
                self._process.stdin.write(pickle.dumps(WorkerJob(self._number, *payload)))
                self._process.stdin.flush()

    def _end_if_stuck(self, process: subprocess.Popen[bytes] | None, number: int) -> None:
        if self.compiling or not self._awake:
            asyncio.get_running_loop().call_later(CANCEL_GRACE_S, self._end_if_stuck, process, number)
        elif process and process is self._process and self._heard < number:
            process.kill()

    def _forward_replies(self, process: subprocess.Popen[bytes], loop: asyncio.AbstractEventLoop) -> None:
        """Forward the process's replies to the event loop. This runs in a thread for as long as the process lives."""
        assert process.stdout
        with suppress(RuntimeError):  # the loop has ended
            with suppress(EOFError, OSError, pickle.UnpicklingError):
                while True:
                    loop.call_soon_threadsafe(self._handle_reply, pickle.load(process.stdout))
            process.wait()
            loop.call_soon_threadsafe(self._on_exit, process)

    def _handle_reply(self, answer: WorkerReply) -> None:
        self._heard, self._awake, self.compiling = answer.number, True, answer.kind == "compiling"
        if self.compiling:
            self.compiling_progress = answer.payload or ""
        if self._answer is None or self._answer.done() or answer.number != self._number:
            return
        if answer.kind == "part":
            self._watch(answer.payload)
        elif answer.kind == "run":
            self._answer.set_result(answer.payload)
        elif answer.kind == "error":
            self._answer.set_exception(answer.payload)

    def _on_exit(self, process: subprocess.Popen[bytes]) -> None:
        """Handle the exit of the process: restart it at once, unless it never worked."""
        if process is not self._process:
            return
        self._process, has_worked = None, self._awake
        self._awake = self.compiling = False
        if has_worked:
            self.start()
        if self._answer and not self._answer.done():
            self._answer.set_exception(EOFError())

    def end(self) -> None:
        process, self._process = self._process, None
        if process:
            process.kill()
            process.wait()
