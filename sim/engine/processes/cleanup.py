"""Run finalizers at repeatable points: collect garbage by the count of turns, and end the coroutines of a dead loop."""

import asyncio
import ctypes
import gc
import sys
import threading
import weakref
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import count
from types import AsyncGeneratorType, CoroutineType, FrameType
from typing import Any

from sim.engine.processes.patches import call_c_api

YOUNG_TURNS, FULL_TURNS = 1 << 10, 1 << 17
"""The turns between two collections of the newest objects, and of all objects."""
RUNS_PER_FULL_COLLECTION = 100
"""The runs between two collections of all objects. Each run resets Python's count of allocations, so in a series of
short runs Python would never collect the finished ones."""
MODULES_PER_FULL_COLLECTION = 4000
"""The copies of modules after which the next run collects all objects. Django's take about 30 kB each."""
EMERGENCY_THRESHOLD = 1_000_003
"""The number of new objects at which Python collects by itself, so that memory stays bounded without any turns."""


class _AutomaticCollection:
    """Python collects after a number of allocations, which depends on all that the interpreter has done before."""

    def __init__(self) -> None:
        self._lock, self._runs, self._thresholds = threading.RLock(), 0, gc.get_threshold()
        self._run_numbers = count(1)
        self.copied_modules = 0
        """The modules that hosted instances have imported since the last full collection."""

    def defer(self, run: object) -> Callable[[], object]:
        """Defer it until the returned function is called or `run` is freed. That includes the pauses of the run."""
        with self._lock:
            self._runs += 1
            if gc.get_threshold()[0] != EMERGENCY_THRESHOLD:
                self._thresholds = gc.get_threshold()
                gc.set_threshold(EMERGENCY_THRESHOLD, 0, 0)
        if next(self._run_numbers) % RUNS_PER_FULL_COLLECTION and self.copied_modules < MODULES_PER_FULL_COLLECTION:
            gc.collect(0)
        else:
            self.copied_modules = 0
            gc.collect()
        return weakref.finalize(run, self._resume)

    def _resume(self) -> None:
        with self._lock:
            self._runs -= 1
            if not self._runs and gc.get_threshold()[0] == EMERGENCY_THRESHOLD:
                gc.set_threshold(*self._thresholds)


AUTOMATIC_COLLECTION = _AutomaticCollection()


@contextmanager
def running(loop: Any, task: Any = None) -> Iterator[None]:
    """Make a loop and a task the current ones. The caller's own, such as Jupyter's, are set aside."""
    with ExitStack() as stack:
        if (outer := asyncio._get_running_loop()) and (outer_task := asyncio.current_task()):
            asyncio.tasks._leave_task(outer, outer_task)
            stack.callback(asyncio.tasks._enter_task, outer, outer_task)
        stack.callback(asyncio._set_running_loop, outer)
        stack.callback(sys.set_asyncgen_hooks, *sys.get_asyncgen_hooks())
        asyncio._set_running_loop(loop)
        sys.set_asyncgen_hooks(None, lambda generator: None)
        if task:
            asyncio.tasks._enter_task(loop, task)
            stack.callback(asyncio.tasks._leave_task, loop, task)
        stack.callback(lambda: sys.settrace(None) if sys.gettrace() is _trace_nothing else None)
        yield


def before_finalizers(owner: Any, action: Callable[[Any], None]) -> weakref.finalize[Any, Any]:
    """Call `action(owner)` at the exit, or when the owner is garbage but nothing that it refers to is finalized yet.

    `__del__` methods run in no fixed order, but all after the callbacks of weak references (PEP 442). The cycle
    ensures that only the collector frees the owner, which is therefore still intact at its address.
    """
    owner.cycle, address = owner, id(owner)
    return weakref.finalize(owner, lambda: action(ctypes.cast(address, ctypes.py_object).value))


_HOOK_LOCK = threading.RLock()


def discard(coroutine: Any) -> None:
    """End a coroutine for good, even if it catches `GeneratorExit` and waits again.

    Python would close such a survivor once more when it is freed. Without an event loop each `await` then raises, so
    a loop around a bare `except` never ends. But a finalizer runs only once (PEP 442), so it is used up here.
    """
    with _HOOK_LOCK, ExitStack() as stack:
        stack.callback(setattr, sys, "unraisablehook", sys.unraisablehook)
        sys.unraisablehook = lambda report: None
        chain = list(awaited_by(coroutine))
        with suppress(Exception, asyncio.CancelledError, BaseExceptionGroup, SystemExit):
            coroutine.close()
        for outer in chain:
            for survivor in awaited_by(outer):
                call_c_api("PyObject_CallFinalizer", survivor)


def awaited_by(coroutine: Any) -> Iterator[Any]:
    """Yield a suspended coroutine, the one that it awaits by then, and so on."""
    while coroutine is not None and not asyncio.isfuture(coroutine):
        if type(coroutine) is AsyncGeneratorType:
            coroutine = coroutine.ag_await
        elif type(coroutine) is not CoroutineType:  # a wrapper, such as the result of `anext`
            wrapped = (one for one in gc.get_referents(coroutine) if type(one) in (CoroutineType, AsyncGeneratorType))
            coroutine = next(wrapped, None)
        elif coroutine.cr_suspended:
            yield coroutine
            coroutine = coroutine.cr_await
        else:
            return


def unwind(frames: list[FrameType], error: BaseException) -> None:
    """Raise an error in the first `except` block that one of the frames enters, where that block cannot catch it."""

    def trace(frame: FrameType, event: str, argument: Any) -> Any:
        if event == "line":
            raise error  # this also ends the tracing
        return trace

    if sys.gettrace() is None:  # no debugger
        for frame in frames:
            frame.f_trace = trace
        sys.settrace(_trace_nothing)


def _trace_nothing(*args: Any) -> None:
    """Enable the frames' own trace functions, and add none to new frames."""
