"""asyncio in simulated time: an event loop for each life of an instance, and the scheduler that gives them turns."""

import asyncio
import gc
import sys
from collections import deque
from collections.abc import Callable, Coroutine, Iterable
from contextlib import AbstractContextManager, ExitStack, nullcontext, suppress
from contextvars import Context, ContextVar, copy_context
from functools import partial
from itertools import count
from math import inf
from random import Random
from traceback import walk_stack
from types import FrameType, TracebackType
from typing import Any, NoReturn, Protocol, cast
from weakref import WeakSet

from sim.core.errors import DsimError
from sim.core.user_files import is_user_file, user_error
from sim.engine.clock import Environment
from sim.engine.control.hosts import Host
from sim.engine.paths.named_waits import NamedWaits
from sim.engine.processes.cleanup import FULL_TURNS, YOUNG_TURNS, before_finalizers, discard, running, unwind
from sim.engine.processes.command_log import CommandLog
from sim.engine.processes.messages import CallError
from sim.engine.processes.sources import library_failures

MIN_DELAY_S = 1e-6
"""The shortest wait of a timer. Code that sleeps for the rounding error of its last wait would otherwise never end."""
UPTIME_S = 1e6
"""`time.monotonic()` and `loop.time()` at the start of a run. Programs take a reading of 0 for "never"."""
FREE_ROUNDS, MAX_POLL_S = 1000, 1e-3
"""A loop that is still busy after so many rounds is polling. Its further rounds take time, doubling up to a limit."""
STANDSTILL_TURNS = 300_000
"""The turns at one simulated time after which a run is aborted, besides those for a message between all pairs."""
ACTIVITY = ContextVar[Any]("activity")
"""The request or the background work (`host.Activity`) to which the running code belongs."""


class Scheduler:
    """Runs the loops that have work, one at a time."""

    def __init__(self, env: Environment) -> None:
        self.env, self.runnable = env, deque["ProcessLoop"]()
        self.current: ProcessLoop | None = None
        self.error: BaseException | None = None
        """A mistake that ends the run after this turn, even if the user's code has caught it."""
        self.after_turn: list[Callable[[str], None]] = []
        """Functions that get the name of an instance whenever its code has run."""
        self.delays_s: list[float] | None = None
        """If it is a list, it gets the delay of each timer and the length of each lease."""
        self.command_log: CommandLog | None = None
        """Only set while an event log is recorded."""
        self.turns = self.discarded = 0
        self._instant = 0.0, 0
        self._most_turns = STANDSTILL_TURNS + 4 * len(env.tables.instance_row) ** 2
        self.at_end = ExitStack()
        """What to undo when the run has ended."""

    def run(self) -> None:
        while self.runnable and self.current is None:
            loop = self.current = self.runnable.popleft()
            self.turns += 1
            outer = asyncio._get_running_loop()
            asyncio._set_running_loop(loop)
            sys.set_asyncgen_hooks(*loop.generator_hooks)
            try:
                if loop.turn_context:
                    loop.enter_at_each_turn(loop.turn_context)
                loop.run_turn()
            finally:
                if loop.turn_context:
                    loop.leave_turn()
                asyncio._set_running_loop(outer)
                self.current = None
            if not self.turns % YOUNG_TURNS:
                self._collect_garbage(loop)
                self._check_progress(loop)
            if self.error:
                raise self.error
            for listener in self.after_turn:
                listener(loop.host.name)

    def note_lease(self, length_s: float) -> None:
        if self.delays_s is not None:
            self.delays_s.append(length_s)

    def _collect_garbage(self, last: ProcessLoop) -> None:
        """The owner of an object is unknown, so finalizers get the last turn's clock and their own random numbers."""
        loop = ProcessLoop(self, last.host, "a finalizer", Random(self.turns))
        with running(loop):
            gc.collect(0 if self.turns % FULL_TURNS else 2)
        if not (loop.tasks or loop.handles):
            loop.kill()

    def _check_progress(self, loop: ProcessLoop) -> None:
        if self._instant[0] != self.env.now:
            self._instant = self.env.now, self.turns
        elif self.turns - self._instant[1] > self._most_turns:
            advice = "give the network a latency, or await asyncio.sleep(…) or self.cpu(…) in the loop"
            loop.fail(DsimError(f"simulated time stands still in an endless loop of messages; {advice}"))


class _Future(asyncio.Future[Any]):
    """A future whose place in a set does not depend on its address, so that `asyncio.wait` repeats."""

    number: int

    def __hash__(self) -> int:
        return self.number


class Task(asyncio.Task[Any]):
    __slots__ = ("number",)

    def __init__(self, coroutine: Any, loop: ProcessLoop, **options: Any) -> None:
        self.number = next(loop.numbers)
        super().__init__(coroutine, loop=loop, **options)

    def __hash__(self) -> int:
        return self.number


class _Handle(asyncio.Handle):
    """A handle without the bookkeeping of asyncio's debug mode."""

    __slots__ = ()
    _source_traceback = _repr = None

    def __init__(self, callback: Any, args: Any, context: Context | None) -> None:
        self._callback, self._args, self._cancelled = callback, args, False
        self._context = copy_context() if context is None else context

    def cancel(self) -> None:
        self._cancelled, self._callback, self._args = True, None, ()


class _Timer(asyncio.TimerHandle):
    __slots__ = ("due_s", "event")
    event: int | None
    due_s: float
    """Its time by the process's `clock`, which has no uptime, and so is more precise than `when()`."""


class Connector(Protocol):
    @property
    def named_waits(self) -> NamedWaits: ...

    async def connect(self, host: str, protocol: asyncio.Protocol) -> asyncio.Transport: ...


class ProcessLoop(asyncio.BaseEventLoop):
    """Its callbacks wait while the instance is paused, and are dropped when it dies."""

    epoch_s = 1_000_000_000
    _asyncgens: WeakSet[Any]
    owner: Connector | None = None
    """The life of the process that it runs."""
    turn_context: Callable[[], AbstractContextManager[None]] | None = None

    def __init__(self, scheduler: Scheduler, host: Host, subject: str, random: Random) -> None:
        self.is_dead = True  # the base class must not see a running loop
        super().__init__()
        self._debug = False
        self.scheduler, self.host, self.subject, self.random = scheduler, host, subject, random
        self.clock = host.clock
        self.numbers = count(hash((host.number, host.incarnation)) >> 8)
        self.tasks: dict[asyncio.Task[Any], Any] = {}
        """The unfinished tasks, each with the activity whose code has created it, if any."""
        self._env, self._incarnation, self.is_dead = scheduler.env, host.incarnation, False
        self.handles, self._due = deque[Any](), list[_Timer]()
        self._is_runnable = self._is_polling = False
        self._poll_s = 0.0
        self._failed: list[tuple[Any, float]] = []
        """The tasks that have raised, with their times. Their exceptions may still be awaited."""
        self.generator_hooks = self._asyncgens.add, self._asyncgen_finalizer_hook  # type: ignore[attr-defined]
        self.pid, self.used_cpu_s = 1000 + host.number + 10_000 * host.incarnation, 0.0
        self.library_state: dict[Any, Any] = {}
        self._seed, self._task_numbers = random.getstate()[1][1:5], count(1)
        self.signal_handlers: dict[int, Callable[[], object]] = {}
        self._on_abandoned = before_finalizers(self, ProcessLoop.kill)

    def time(self) -> float:
        return UPTIME_S + self.clock.monotonic()

    monotonic_s = time

    def wall_s(self) -> float:
        return self.clock.wall()

    def cpu_s(self) -> float:
        return self.used_cpu_s

    def new_seed(self) -> int:
        """Return the calling function's next seed. What a library does only at its first use shifts no other seed."""
        frames = (frame for frame, _ in walk_stack(sys._getframe(3)) if frame.f_globals.get("__name__") != "random")
        key = "seeds", next(frames).f_code.co_name
        self.library_state[key] = self.library_state.get(key, 0) + 1
        return Random(f"{self._seed}{key}{self.library_state[key]}").getrandbits(128)

    def is_running(self) -> bool:
        return not self.is_dead

    def is_closed(self) -> bool:
        return self.is_dead

    def __del__(self) -> None:  # type: ignore[override]
        """There is nothing to close."""

    def create_future(self) -> asyncio.Future[Any]:
        future = _Future(loop=self)
        future.number = next(self.numbers)
        return future

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        name, factory = options.pop("name", None), self.get_task_factory()
        name = f"Task-{next(self._task_numbers)}" if name is None else name
        task = cast(Task, factory(self, coro, **options)) if factory else Task(coro, self, name=name, **options)
        if factory:
            task.set_name(name)
            task.remove_done_callback(self._on_task_done)  # `call_soon` may have adopted it
        self._adopt(task)
        return task

    def _adopt(self, task: Any) -> None:
        task._log_destroy_pending, self.tasks[task] = False, ACTIVITY.get(None)
        task.add_done_callback(self._on_task_done)

    def start_task(self, coroutine: Any, context: Context) -> asyncio.Task[Any]:
        """Start a coroutine that reports its own errors, and removes its task from `tasks`."""
        task = Task.__new__(Task)
        task.number = next(self._task_numbers)
        asyncio.Task.__init__(task, coroutine, loop=self, context=context, name=f"Task-{task.number}")
        self.tasks[task] = None
        return task

    def call_soon(self, callback: Any, *args: Any, context: Context | None = None) -> asyncio.Handle:  # type: ignore[override]
        self.handles.append(handle := _Handle(callback, args, context))
        if type(owner := getattr(callback, "__self__", None)) is asyncio.Task and not (
            self.is_dead or owner in self.tasks
        ):
            self._adopt(owner)  # it was made without `create_task`
        if not self._is_runnable:
            self._is_runnable = True
            self.scheduler.runnable.append(self)
        return handle

    call_soon_threadsafe = call_soon  # type: ignore[assignment]

    def call_later(self, delay: float, callback: Any, *args: Any, context: Context | None = None) -> Any:  # type: ignore[override]
        now_s = self.clock.monotonic()
        timer = _Timer(UPTIME_S + now_s + delay, callback, args, self, context)
        timer.due_s = now_s + delay
        return self._start_timer(timer, delay <= 0.0)

    def call_at(self, when: float, callback: Any, *args: Any, context: Context | None = None) -> Any:  # type: ignore[override]
        timer, now_s = _Timer(when, callback, args, self, context), self.time()
        # Undo the rounding of `time() + delay`, so that a timeout ends together with a sleep of the same length.
        delay_s = round(when - now_s, 6)
        timer.due_s = self.clock.monotonic() + delay_s if now_s + delay_s == when else when - UPTIME_S
        return self._start_timer(timer, when <= now_s)

    def _start_timer(self, timer: _Timer, is_due: bool) -> _Timer:
        timer.event, host = None, self.host
        if is_due:
            self._due.append(timer)
            self.call_soon(bool)  # ensures another round
        elif not self.is_dead and timer.when() != inf:
            time_s = max(self._env._now + MIN_DELAY_S, self.clock.time_s(timer.due_s))
            timer.event = self._env.call_at(time_s, host.rank, self._fire, timer)
            if self.scheduler.delays_s is not None:
                self.scheduler.delays_s.append(time_s - self._env._now)
        return timer

    def restart_timers(self) -> None:
        """Schedule the pending timers again, after the clock's rate has changed."""
        for *_, event, function, arguments in sorted(self._env._agenda):
            if function == self._fire and event not in self._env.called_off:
                self._env.cancel_call(event)
                self._start_timer(arguments[0], False)

    def _timer_handle_cancelled(self, timer: _Timer) -> None:
        if timer.event is not None:
            self._env.cancel_call(timer.event)

    def _fire(self, timer: _Timer) -> None:
        timer.event = None
        self.handles.append(timer)
        self._wake()

    def _wake(self) -> None:
        if not self._is_runnable:
            self._is_runnable = True
            self.scheduler.runnable.append(self)
        self.scheduler.run()

    @staticmethod
    def resolve(future: asyncio.Future[Any], value: Any, error: CallError | None) -> None:
        if not future.done():
            future.set_exception(error) if error else future.set_result(value)

    def run_turn(self) -> None:
        """Run the callbacks that are ready, and those that they make ready."""
        handles, rounds = self.handles, 1 if self._poll_s else FREE_ROUNDS
        if self.host.paused:
            self.host.call_when_running(self._wake, self._incarnation)
            rounds = 0
        while handles and rounds and not self.is_dead:
            rounds -= 1
            if self._due:
                handles += sorted(self._due)
                self._due.clear()
            for _ in range(len(handles)):
                handle = handles.popleft()
                if not (handle._cancelled or self.is_dead or self.scheduler.error):
                    try:
                        handle._context.run(handle._callback, *handle._args)
                    except KeyboardInterrupt:
                        raise
                    except BaseException as error:
                        self._on_callback_error(handle, error)
        self._is_runnable = self.is_dead
        if not handles:
            self._poll_s = 0.0
        elif not (self._is_polling or self.is_dead or self.host.paused):
            self._is_polling, self._poll_s = True, min(2.0 * self._poll_s or MIN_DELAY_S, MAX_POLL_S)
            self.call_later(self._poll_s, setattr, self, "_is_polling", False)

    def enter_at_each_turn(self, context: Callable[[], AbstractContextManager[None]]) -> None:
        """Run the rest of this turn, and all later ones, in a context."""
        stack = ExitStack()
        self.turn_context, self.leave_turn = context, stack.close
        stack.enter_context(context())

    # The operating system

    async def create_connection(  # type: ignore[override]
        self, protocol_factory: Callable[[], asyncio.Protocol], host: str | None = None, *args: object, **tls: object
    ) -> tuple[asyncio.Transport, asyncio.Protocol]:
        """Connect to the store of that name. The port and TLS make no difference."""
        if self.owner is None:
            self.refuse("opened a connection outside a process", "connect in an endpoint or in on_start")
        protocol = protocol_factory()
        return await self.owner.connect(str(host), protocol), protocol

    async def create_unix_connection(self, *args: object, **options: object) -> NoReturn:
        self.refuse(
            "opened a Unix socket", "SQL drivers and raw sockets are not simulated; give a store's name as the host"
        )

    def add_signal_handler(self, sig: int, callback: Callable[..., object], *args: object) -> None:  # type: ignore[override]
        """Only the handler of SIGTERM is ever called, when the instance is stopped."""
        self.signal_handlers[sig] = partial(callback, *args)

    def remove_signal_handler(self, sig: int) -> bool:
        return self.signal_handlers.pop(sig, None) is not None

    # Errors and the end

    def fail(self, error: BaseException, time_s: float | None = None) -> None:
        """End the run with an exception of the user's code."""
        if not self.is_dead and self.scheduler.error is None:
            time_s = self._env.now if time_s is None else time_s
            subject = f"{self.subject} at {time_s:.6g} s" if isinstance(error, DsimError) else self.subject
            self.scheduler.error = user_error(subject, error, time_s)

    def abort(self, error: Forbidden) -> None:
        """End the run with an error that the running code is about to get, even if a bare `except` catches it."""
        frames = []
        for frame, _ in walk_stack(sys._getframe()):
            if frame.f_code in (ProcessLoop.run_turn.__code__, discard.__code__, Scheduler.run.__code__):
                break
            if frame.f_globals.get("__package__") != __package__:
                frames.append(frame)
        if not frames:  # the error has already left the user's code
            return
        self.fail(error.with_traceback(traceback_of(frames)))
        error.__traceback__ = None
        if type(error) is not Forbidden:  # an interrupt
            unwind(frames, Forbidden(*error.args))

    def refuse(self, action: str, advice: str) -> NoReturn:
        self.abort(error := Forbidden(f"{action}; {advice}"))
        raise error

    def _on_callback_error(self, handle: asyncio.Handle, error: BaseException) -> None:
        if self.get_exception_handler() and not isinstance(error, Forbidden | SystemExit):
            self.call_exception_handler({"message": "Exception in callback", "exception": error, "handle": handle})
        elif not (is_call_failure(error) or isinstance(error, asyncio.CancelledError)):
            self.fail(error)

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Pass a report to the process's own handler. Without one, `kill` reports the tasks that have failed."""
        if self.get_exception_handler() and not self.is_dead:
            super().call_exception_handler(context)

    def _on_task_done(self, task: Any) -> None:
        self.tasks.pop(task, None)
        if isinstance(task._exception, Forbidden):
            self.fail(task._exception)
        elif task._log_traceback and not (is_call_failure(task._exception) or self.get_exception_handler()):
            self._failed = [(other, time_s) for other, time_s in self._failed if other._log_traceback]
            self._failed.append((task, self._env.now))

    def kill(self) -> None:
        """Report an exception that nobody has awaited, and discard all tasks. Their clean-up code can do nothing."""
        task: Any
        for task, time_s in self._failed:
            if task._log_traceback:
                self.fail(task.exception(), time_s)
        self.is_dead = self._is_runnable = True
        self._on_abandoned.detach()
        outer, self.scheduler.current = self.scheduler.current, self  # for the watchdog
        try:
            with self.turn_context() if self.turn_context and self.tasks else nullcontext():
                self._discard_tasks()
        finally:
            self.scheduler.current = outer

    def _discard_tasks(self) -> None:
        while self.tasks:
            task: Any = self.tasks.popitem()[0]
            task._log_destroy_pending = False
            self.scheduler.discarded += 1
            with running(self, task), suppress(Forbidden):
                discard(task.get_coro())

    def run_in_executor(self, executor: object, func: Callable[..., Any], *args: object) -> asyncio.Future[Any]:  # type: ignore[override]
        """For libraries and hosted applications, which cannot be changed: call the function without a thread."""
        callers = (
            frame for frame, _ in walk_stack(sys._getframe(1)) if frame.f_globals.get("__package__") != "asyncio"
        )
        if not self.turn_context and is_user_file(next(callers).f_code.co_filename):
            advice = "call the function, and await self.cpu(…) for its cost"
            self.refuse("started a thread, which runs in real time", advice)

        async def call() -> object:
            return func(*args)

        return self.create_task(call())

    def stop(self) -> NoReturn:
        self.refuse("stopped its event loop", "cancel its tasks, or crash the instance with a fault")


def traceback_of(frames: Iterable[FrameType]) -> TracebackType | None:
    """Return a traceback through running frames, which are given from the innermost on."""
    stack = None
    for frame in frames:
        stack = TracebackType(stack, frame, frame.f_lasti, frame.f_lineno or frame.f_code.co_firstlineno)
    return stack


class Forbidden(BaseException):
    """Something that simulated code cannot do. `except Exception` does not hide it."""


def is_call_failure(error: BaseException | None) -> bool:
    """Return whether an exception reports only failed calls and timeouts, and no mistake."""
    if isinstance(error, BaseExceptionGroup):
        return all(map(is_call_failure, error.exceptions))
    return isinstance(error, (CallError, TimeoutError, *library_failures()))


async def drive(generator: Any) -> Any:
    """Run a generator that yields what a coroutine would await."""
    resume, value = generator.send, None
    while True:
        try:
            awaitable: Coroutine[Any, Any, Any] = resume(value)
        except StopIteration as stop:
            return stop.value
        try:
            resume, value = generator.send, await awaitable
        except (Exception, asyncio.CancelledError) as error:
            resume, value = generator.throw, error
