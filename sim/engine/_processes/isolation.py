"""Keep the real world out of simulated code, including the unmodified libraries that it uses.

While a simulation advances, some functions of the standard library are replaced. A replacement behaves like the
original unless it is called from a process's event loop, so other code and other threads notice nothing.
"""

from __future__ import annotations

import asyncio
import ctypes
import datetime
import os
import random
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from functools import wraps
from types import FunctionType, ModuleType
from typing import Any

from sim.core._user_files import package_of
from sim.engine._processes.captured import Capture, find_captures
from sim.engine._processes.event_loop import Forbidden, ProcessLoop, Scheduler

EPOCH_S = 1_000_000_000
"""The value of `time.time()` at the start of a run."""
BUSY_S = 5.0
"""The CPU time of one turn after which it counts as an endless loop."""
_UNTOUCHED = sys.stdlib_module_names | {
    "sim",
    "numpy",
    "pandas",
    "scipy",
    "matplotlib",
    "IPython",
    "ipykernel",
    "_pytest",
}
"""Packages in whose variables nothing is replaced."""


def _refuse(reason: str) -> Callable[..., Any]:
    def refuse(*args: Any, **kwargs: Any) -> None:
        raise Forbidden(reason)

    return refuse


def _wall_s(loop: ProcessLoop) -> float:
    return EPOCH_S + loop.host.clock.wall()


def _as_completed(loop: ProcessLoop, awaitables: Any, original: Any = asyncio.as_completed, **options: Any) -> Any:
    """asyncio would start the coroutines in the order of their addresses."""
    return original([asyncio.ensure_future(each) for each in awaitables], **options)


def _draw(name: str) -> Callable[..., Any]:
    return lambda loop, *args, **kwargs: getattr(loop.random, name)(*args, **kwargs)


_REAL_SOCKET = _refuse("used the real network; send with self.call or self.send")
_SIMULATED: dict[tuple[Any, str], Callable[..., Any]] = {
    (time, "time"): _wall_s,
    (time, "time_ns"): lambda loop: EPOCH_S * 10**9 + round(1e9 * loop.host.clock.wall()),
    **{(time, name): ProcessLoop.time for name in ("monotonic", "perf_counter")},
    **{(time, name): lambda loop: round(1e9 * loop.time()) for name in ("monotonic_ns", "perf_counter_ns")},
    **{(random, name): _draw(name) for name in random.__all__ if name.islower()},
    (os, "urandom"): _draw("randbytes"),
    (random, "_urandom"): _draw("randbytes"),
    (asyncio, "as_completed"): _as_completed,
    (time, "sleep"): _refuse("called time.sleep, which waits in real time; await asyncio.sleep(…) or self.cpu(…)"),
    (socket.socket, "__init__"): _REAL_SOCKET,
    (socket, "getaddrinfo"): _REAL_SOCKET,
    (asyncio.BaseEventLoop, "getaddrinfo"): _REAL_SOCKET,
    (threading.Thread, "start"): _refuse("started a thread, which runs in real time; use asyncio.create_task"),
    (subprocess.Popen, "__init__"): _refuse("started a program, which runs in real time"),
}


def _replacement(original: Any, simulated: Callable[..., Any]) -> Any:
    @wraps(original)
    def replacement(*args: Any, **kwargs: Any) -> Any:
        loop = asyncio._get_running_loop()
        if type(loop) is ProcessLoop and not sys._getframe(1).f_globals.get("__name__", "").startswith(_TOOLS):
            return simulated(loop, *args, **kwargs)
        return original(*args, **kwargs)

    return replacement


_TOOLS = "ipykernel", "jupyter", "IPython", "zmq", "tornado", "debugpy", "pydev", "_pydev"
"""Modules that serve `print` and debuggers from inside a process."""


class _AnyDatetime(type):
    def __instancecheck__(cls, value: Any) -> bool:
        return isinstance(value, datetime.datetime)


class _Datetime(datetime.datetime, metaclass=_AnyDatetime):
    """`datetime`, on the clock of `time.time`. The original is written in C, and reads the real one."""

    def __new__(cls, *args: Any, **kwargs: Any) -> Any:
        return datetime.datetime(*args, **kwargs)

    @classmethod
    def now(cls, tz: Any = None) -> Any:
        return datetime.datetime.fromtimestamp(time.time(), tz)

    @classmethod
    def utcnow(cls) -> Any:
        return cls.now(datetime.UTC).replace(tzinfo=None)

    @classmethod
    def __get_pydantic_core_schema__(cls, source: Any, handler: Any) -> Any:
        """Let pydantic accept this class in annotations. It recognizes the original by identity."""
        return {"type": "datetime"}


_DATETIME_MODULE = ModuleType("datetime")
vars(_DATETIME_MODULE).update(vars(datetime), datetime=_Datetime)
_CAPTURED = {
    **{
        getattr(*place): _replacement(getattr(*place), simulated)
        for place, simulated in _SIMULATED.items()
        if type(place[0]) is ModuleType
    },
    **{getattr(datetime.datetime, name): getattr(_Datetime, name) for name in ("now", "utcnow")},
}
"""The replacement of each function that code may have captured before the run."""


def namespaces_of(functions: Iterable[FunctionType]) -> list[dict[str, Any]]:
    """Return the global variables of some functions, and of all packages that those refer to, directly or not."""
    packages: dict[str, list[dict[str, Any]]] = {}
    for name, module in list(sys.modules.items()):
        if (package := package_of(name)) not in _UNTOUCHED and type(module) is ModuleType:
            packages.setdefault(package, []).append(vars(module))
    found = list({id(function.__globals__): function.__globals__ for function in functions}.values())
    found = [variables for variables in found if package_of(variables.get("__name__", "")) not in _UNTOUCHED]
    for variables in found:
        for value in list(variables.values()):
            owner = value if issubclass(type(value), type | FunctionType) else type(value)
            name = value.__name__ if type(value) is ModuleType else getattr(owner, "__module__", "")
            found += packages.pop(package_of(str(name)), ())
    return found


def captures_in(namespaces: list[dict[str, Any]]) -> list[Capture]:
    """Return the default arguments, closures and class attributes that hold a function to be replaced."""
    return _PATCHES.find_captures(namespaces)


class _Patches:
    """The replacements, which stay until the last of the simulations in all threads has paused."""

    def __init__(self) -> None:
        self._lock, self._users = threading.Lock(), 0
        self._restore: dict[int, tuple[Capture, Callable[[], None]]] = {}

    def find_captures(self, namespaces: list[dict[str, Any]]) -> list[Capture]:
        """Return the captures in some modules, and those that another thread's simulation has already replaced."""
        with self._lock:
            return [*find_captures(namespaces, _CAPTURED), *(capture for capture, _ in self._restore.values())]

    @contextmanager
    def applied(self, namespaces: list[dict[str, Any]], captures: list[Capture]) -> Iterator[None]:
        with self._lock:
            if not self._users:
                self._install()
            self._users += 1
            self._namespaces += namespaces
            _swap(namespaces, self._pairs)
            self._restore |= {id(capture): (capture, capture.replace(_CAPTURED)) for capture in captures}
        try:
            yield
        finally:
            with self._lock:
                self._users -= 1
                if not self._users:
                    self._remove()

    def _install(self) -> None:
        self._originals = {place: getattr(*place) for place in _SIMULATED}
        self._pairs: list[tuple[Any, Any]] = [(datetime, _DATETIME_MODULE), (datetime.datetime, _Datetime)]
        self._namespaces, self._modules = list[dict[str, Any]](), set(sys.modules)
        for (owner, name), original in self._originals.items():
            setattr(owner, name, replacement := _replacement(original, _SIMULATED[owner, name]))
            self._pairs.append((original, replacement))

    def _remove(self) -> None:
        for _, restore in self._restore.values():
            restore()
        self._restore.clear()
        for (owner, name), original in self._originals.items():
            setattr(owner, name, original)
        imported = [getattr(sys.modules.get(name), "__dict__", {}) for name in set(sys.modules) - self._modules]
        _swap(self._namespaces + imported, [(new, old) for old, new in self._pairs])


def _swap(namespaces: list[dict[str, Any]], pairs: list[tuple[Any, Any]]) -> None:
    by_identity = {id(old): new for old, new in pairs}
    for variables in namespaces:
        variables.update({key: by_identity[id(old)] for key, old in list(variables.items()) if id(old) in by_identity})


_PATCHES = _Patches()


class EndlessLoop(Forbidden):
    def __init__(self) -> None:
        super().__init__(f"computed for {BUSY_S:g} s without waiting; in an endless loop, await asyncio.sleep(…)")


@contextmanager
def _watchdog(scheduler: Scheduler) -> Iterator[None]:
    """Raise `EndlessLoop` in this thread if one turn does not end. Waiting in a debugger takes no CPU time."""
    ended, thread_id = threading.Event(), ctypes.c_ulong(threading.get_ident())

    def watch() -> None:
        turn, since_s = -1, 0.0
        while not ended.wait(BUSY_S / 20.0):
            if scheduler.current is None or scheduler.turns != turn:
                turn, since_s = scheduler.turns, time.process_time()
            elif time.process_time() - since_s > BUSY_S:
                ctypes.pythonapi.PyThreadState_SetAsyncExc(thread_id, ctypes.py_object(EndlessLoop))
                turn = -1

    thread = threading.Thread(target=watch, daemon=True)
    if sys.platform != "emscripten":  # it has no threads
        thread.start()
    try:
        yield
    finally:
        ended.set()


@contextmanager
def isolated(scheduler: Scheduler, namespaces: list[dict[str, Any]], captures: list[Capture]) -> Iterator[None]:
    """Prepare this thread for simulated code. The caller's own event loop, such as Jupyter's, is set aside."""
    with ExitStack() as stack:
        if (outer := asyncio._get_running_loop()) and (task := asyncio.current_task()):
            asyncio.tasks._leave_task(outer, task)
            stack.callback(asyncio.tasks._enter_task, outer, task)
        stack.callback(asyncio._set_running_loop, outer)
        stack.callback(sys.set_asyncgen_hooks, *sys.get_asyncgen_hooks())
        asyncio._set_running_loop(None)
        sys.set_asyncgen_hooks(None, lambda generator: None)
        stack.enter_context(_watchdog(scheduler))
        stack.enter_context(_PATCHES.applied(namespaces, captures))
        yield
