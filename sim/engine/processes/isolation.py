"""Keep the real world out of simulated code, including the unmodified libraries that it uses.

While a simulation advances, some functions of the standard library are replaced. A replacement behaves like the
original unless it is called from a process's event loop, so other code and other threads notice nothing.
"""

import asyncio
import ctypes
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from inspect import unwrap
from random import Random
from traceback import walk_stack
from types import FunctionType, ModuleType
from typing import Any

import numpy as np

from sim.core.user_files import is_user_file
from sim.engine.processes import libraries  # noqa: F401 (registers them)
from sim.engine.processes.captured import Captures, SharedGenerator, namespaces_of
from sim.engine.processes.cleanup import running
from sim.engine.processes.connections import NO_SOCKETS
from sim.engine.processes.event_loop import Forbidden, ProcessLoop, Scheduler
from sim.engine.processes.patches import patches_for
from sim.engine.processes.sources import DATETIME64, LIBRARIES, SOURCES, Refusal, Source, process_id

BUSY_S = 5.0
"""The CPU time of one turn after which it counts as an endless loop."""
_TOOLS = "ipykernel", "jupyter", "IPython", "zmq", "tornado", "debugpy", "pydev", "_pydev", "bdb", "numba"
"""Modules that serve `print`, debuggers and the compiler from inside a process."""
_REAL_NETWORK = Refusal("used the real network", f"{NO_SOCKETS}; send with self.call, httpx or the client of a store")
_BLOCKING: list[Source] = [
    ("time", "sleep", Refusal("called time.sleep, which waits in real time", "await asyncio.sleep(…) or self.cpu(…)")),
    ("select", "select poll", Refusal("waited for real files", "await asyncio.sleep(…)")),
    ("selectors:_BaseSelectorImpl", "__init__", Refusal("opened a selector", "use the running event loop")),
    ("socket:socket", "__init__", _REAL_NETWORK),
    ("socket", "getaddrinfo gethostbyname gethostbyname_ex gethostbyaddr", _REAL_NETWORK),
    ("asyncio:BaseEventLoop", "getaddrinfo", _REAL_NETWORK),
]
"""Unlike a Maelstrom node, a process cannot block."""


def _calling_loop(simulated: Callable[..., Any]) -> ProcessLoop | None:
    loop = asyncio._get_running_loop()
    if type(loop) is not ProcessLoop:
        return None
    caller = sys._getframe(2)
    if simulated is process_id:  # libraries would take another id for a fork
        return loop if is_user_file(caller.f_code.co_filename) else None
    if type(simulated) is not Refusal:
        return None if caller.f_globals.get("__name__", "").startswith(_TOOLS) else loop
    for frame, _ in walk_stack(caller):
        if (module := frame.f_globals.get("__name__", "")) == ProcessLoop.__module__:
            break
        if module.startswith(_TOOLS):
            return None
        if loop.turn_context and frame.f_code.co_name == "<module>":
            # Each hosted instance imports its libraries, and some examine the machine then: urllib3 opens a socket.
            return loop if is_user_file(frame.f_code.co_filename) else None
    return loop


class _NotifyingLoader(SourceFileLoader):
    def __init__(self, name: str, path: str, on_loaded: Callable[[], None]) -> None:
        super().__init__(name, path)
        self._on_loaded = on_loaded

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        self._on_loaded()


class _Patches:
    """The replacements, which stay until the last of the simulations in all threads has paused."""

    def __init__(self) -> None:
        self._lock, self._users, self._undo = threading.RLock(), 0, ExitStack()
        self.patches = list(patches_for([*SOURCES, *_BLOCKING], _calling_loop))
        [self._datetime64] = patches_for([DATETIME64], _calling_loop)
        self._replacements = dict(patch.as_captured() for patch in self.patches)
        self._active: dict[Captures, None] = {}
        self._patched_libraries: set[str] = set()

    def _add_libraries(self) -> None:
        """Add the replacements for the libraries that have been imported since the last call."""
        for name in [name for name in LIBRARIES if name in sys.modules]:
            self._add_library(name)

    def _add_library(self, name: str) -> None:
        with self._lock:
            if name in self._patched_libraries:
                return
            self._patched_libraries.add(name)
            for patch in patches_for(LIBRARIES[name].sources, _calling_loop):
                self.patches.append(patch)
                if self._users:
                    patch.apply()

    def find_spec(self, name: str, path: Sequence[str] | None, target: object = None) -> ModuleSpec | None:
        """As a finder of modules: patch a library that a process imports, before it can be used."""
        if name not in LIBRARIES or not (spec := PathFinder.find_spec(name, path)):
            return None
        if isinstance(spec.loader, SourceFileLoader):
            spec.loader = _NotifyingLoader(name, spec.loader.path, partial(self._add_library, name))
        return spec

    def find_captures(self, roots: list[Any], namespaces: list[dict[str, Any]]) -> list[Captures]:
        """Return the captures in some code, and those that another thread's simulation has already replaced."""
        with self._lock:
            found = Captures(roots, namespaces, self._replacements)
            if found.reads_numpy_clock:
                found = Captures(roots, namespaces, self._replacements | dict([self._datetime64.as_captured()]))
            return [found, *self._active]

    @contextmanager
    def applied(self, captures: list[Captures]) -> Iterator[None]:
        try:
            with self._lock:
                self._add_libraries()
                self._users += 1
                if self._users == 1:
                    self._install()
                for found in captures:
                    if found.replace(self._undo):
                        self._active[found] = None
                if captures[0].reads_numpy_clock and np.datetime64 is self._datetime64.original:
                    self._datetime64.apply()
                    self._undo.callback(self._datetime64.remove)
            yield
        finally:
            with self._lock:
                self._users -= 1
                if not self._users:
                    self._undo.close()

    def _install(self) -> None:
        self._undo.callback(self._remove, set(sys.modules))
        sys.meta_path.insert(0, self)
        self._undo.callback(sys.meta_path.remove, self)
        for patch in self.patches:
            patch.apply()

    def _remove(self, known_modules: set[str]) -> None:
        self._active.clear()
        for patch in self.patches:
            patch.remove()
        originals = {id(patch.replacement): patch.original for patch in self.patches}
        for module in map(sys.modules.get, sys.modules.keys() - known_modules):
            for name, value in list(getattr(module, "__dict__", {}).items()):
                if id(value) in originals:
                    setattr(module, name, originals[id(value)])


_PATCHES = _Patches()


class EndlessLoop(Forbidden):
    def __init__(self) -> None:
        super().__init__(f"computed for {BUSY_S:g} s without waiting; in an endless loop, await asyncio.sleep(…)")
        if type(loop := asyncio._get_running_loop()) is ProcessLoop:  # the interrupted thread creates the exception
            loop.abort(self)


@contextmanager
def _watchdog(scheduler: Scheduler) -> Iterator[None]:
    """Raise `EndlessLoop` in this thread if one turn does not end. Waiting in a debugger takes no CPU time."""
    ended, thread_id = threading.Event(), ctypes.c_ulong(threading.get_ident())

    def watch() -> None:
        turn, since_s = -1, 0.0
        while not ended.wait(BUSY_S / 20.0):
            if scheduler.current is None or scheduler.turns + scheduler.discarded != turn:
                turn, since_s = scheduler.turns + scheduler.discarded, time.process_time()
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


def captures_of(definitions: list[Any]) -> list[Captures]:
    """Return what must be replaced in some process classes and objects, and in the code that they use."""
    objects = [one for one in definitions if not isinstance(one, type)]
    classes = [base for one in definitions for base in (one if isinstance(one, type) else type(one)).__mro__]
    methods = [unwrap(one) for kind in classes for one in vars(kind).values() if hasattr(one, "__wrapped__")]
    methods += [one for kind in classes for one in vars(kind).values()]
    methods += [body for one in definitions for body in one._prepare_hosted_code()]
    namespaces = namespaces_of(method for method in methods if isinstance(method, FunctionType))
    return _PATCHES.find_captures([*classes, *objects], namespaces)


class Isolation:
    """What one run replaces. `stream` gives seeded numbers."""

    def __init__(self, scheduler: Scheduler, captures: list[Captures], stream: Callable[[str], Random]) -> None:
        self._scheduler, self._captures = scheduler, captures
        shared = self._captures[0].generators | {"numpy": np.random.mtrand._rand}  # SciPy draws from it directly
        self._generators = [SharedGenerator(generator, stream(f"shared:{name}")) for name, generator in shared.items()]

    @contextmanager
    def applied(self) -> Iterator[None]:
        """Prepare this thread for simulated code."""
        with running(None), _watchdog(self._scheduler), _PATCHES.applied(self._captures), ExitStack() as stack:
            for generator in self._generators:
                generator.swap()
                stack.callback(generator.swap)
            yield
