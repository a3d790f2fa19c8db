"""One copy of the Python program, with its own modules and standard streams. It runs in greenlets, so it can block."""

import asyncio
import gc
import io
import sys
from collections.abc import Callable
from importlib.machinery import EXTENSION_SUFFIXES
from itertools import count, islice
from pathlib import Path
from types import ModuleType
from typing import Any, ClassVar, NoReturn

from greenlet import getcurrent, greenlet

from sim.core.user_files import is_user_file, package_of, user_error
from sim.engine.processes.cleanup import FULL_TURNS, YOUNG_TURNS
from sim.engine.processes.event_loop import MAX_POLL_S, MIN_DELAY_S, UPTIME_S
from sim.systems.maelstrom.network import Network
from sim.systems.maelstrom.program import MIN_SLEEP_S, STARTUP_S, Program

STATEFUL_PACKAGES = "__main__", "logging", "fileinput"
"""The parts of the standard library of which each node needs its own copy."""
FREE_POLLS = 20
"""The number of consecutive empty polls that take no time. Further ones take a time that doubles up to a limit."""
_SIMULATION, _TURNS = getcurrent(), count(1)


class Pipe(io.RawIOBase):
    """A node's stdin, stdout or stderr."""

    def __init__(self, node: Node, descriptor: int) -> None:
        self._node, self.name = node, descriptor

    def fileno(self) -> int:
        return self.name

    def readable(self) -> bool:
        return self.name == 0

    def writable(self) -> bool:
        return self.name != 0

    def readinto(self, buffer: Any) -> int | None:
        data = self._node.read(len(buffer))
        buffer[: len(data)] = data
        return len(data) or None

    def write(self, data: Any) -> int:
        return self._node.write(self.name, data)


class Node(Program):
    running: ClassVar[Node | None] = None

    def __init__(self, name: str, network: Network) -> None:
        super().__init__(name, network)
        self.pid, self.library_state = 1000 + int(name[1:]), dict[Any, Any]()
        self.is_blocking = True
        self.event_loop: asyncio.AbstractEventLoop | None = None
        self._streams = self._original_streams = self.open(0), self.open(1), self.open(2, buffering=1)
        self._modules = {"__main__": ModuleType("__main__")}
        self._waiting: dict[object, tuple[Any, bool]] = {}
        """The greenlet of each wait, and whether input ends it."""
        self._generator_hooks = sys.get_asyncgen_hooks()
        self._polls, self._clock_s, self._is_flushing = 0, 0.0, False
        self.spawn(self._run_program, self.random.uniform(0.0, STARTUP_S))

    def _run_program(self) -> None:
        path = self._modules["__main__"].__file__ = self.network.settings.node
        self._modules["__main__"].__package__ = ".".join(Path(path).parent.relative_to(package_root(path)).parts)
        try:
            exec(compile(Path(path).read_bytes(), path, "exec", dont_inherit=True), vars(self._modules["__main__"]))
        except BaseException as error:
            _SIMULATION.throw(self._with_logs(user_error(self.name, error, self.env.now)))
        self.fail("the program ended; a node must keep reading stdin")

    # Taking turns

    def spawn(self, function: Callable[[], None], delay_s: float) -> None:
        self.network.after(delay_s, self._resume, greenlet(function, _SIMULATION))

    def _resume(self, routine: Any) -> None:
        sys.modules.update(self._modules)
        sys.stdin, sys.stdout, sys.stderr = self._streams
        sys.__stdin__, sys.__stdout__, sys.__stderr__ = self._original_streams  # type: ignore[misc]
        Node.running, known = self, len(sys.modules)
        sys.set_asyncgen_hooks(*self._generator_hooks)
        if not (turn := next(_TURNS)) % YOUNG_TURNS:
            gc.collect(0 if turn % FULL_TURNS else 2)
        routine.switch()
        self._generator_hooks = sys.get_asyncgen_hooks()
        self._is_flushing = True
        if not getattr(sys.stdout, "closed", True):
            sys.stdout.flush()
        Node.running, self._is_flushing, self._streams = None, False, (sys.stdin, sys.stdout, sys.stderr)
        if len(sys.modules) > known:
            self._modules |= _private_modules(dict(islice(sys.modules.items(), known, None)))
        self._modules = {name: sys.modules.pop(name) for name in self._modules if name in sys.modules}

    def wait(self, timeout_s: float | None, *, for_input: bool = False, key: object = None) -> None:
        """Block until the timeout, `wake(key)` or input. A timeout of 0 is a poll."""
        key = key or object()
        if timeout_s is not None:
            self._polls = 0 if timeout_s > 0.0 else self._polls + 1
            if 0 < self._polls <= FREE_POLLS:
                return
            poll_s = min(MIN_DELAY_S * 2.0 ** min(self._polls - FREE_POLLS, 30), MAX_POLL_S)
            self.network.after(poll_s if self._polls else max(timeout_s, MIN_SLEEP_S), self.wake, key)
        self._waiting[key] = getcurrent(), for_input
        loop = asyncio._get_running_loop()  # asyncio keeps the loop and the task per thread, which all nodes share
        task = asyncio.current_task() if loop else None
        if loop and task:
            asyncio.tasks._leave_task(loop, task)
        asyncio._set_running_loop(None)
        _SIMULATION.switch()
        asyncio._set_running_loop(loop)
        if loop and task:
            asyncio.tasks._enter_task(loop, task)

    def wake(self, key: object) -> None:
        if key in self._waiting:
            self._resume(self._waiting.pop(key)[0])

    def read_clock_s(self) -> float:
        """Return the time. Each reading is later than the last, so that timestamps differ and a busy wait ends."""
        self._clock_s = max(self._clock_s + MIN_DELAY_S, self.env.now)
        if self._clock_s > self.env.now + MAX_POLL_S:
            self.wait(self._clock_s - self.env.now)
        return self._clock_s

    wall_s = cpu_s = read_clock_s

    def monotonic_s(self) -> float:
        return UPTIME_S + self.read_clock_s()

    def new_seed(self) -> int:
        return self.random.getrandbits(128)

    # Standard streams

    def open(self, descriptor: int, mode: str = "", buffering: int = -1) -> Any:
        pipe = Pipe(self, descriptor)
        if buffering == 0:
            return pipe
        binary: Any = io.BufferedWriter(pipe) if descriptor else io.BufferedReader(pipe)
        return binary if "b" in mode else io.TextIOWrapper(binary, "utf-8", newline="\n", line_buffering=buffering == 1)

    def _on_input(self) -> None:
        self._polls = 0
        for key, (_, for_input) in list(self._waiting.items()):
            if for_input and self.inbox:
                self.wake(key)

    def read(self, size: int) -> bytes:
        if not self.inbox:
            self.wait(None if self.is_blocking else 0.0, for_input=True)
        return self.take_input(size)

    def _send(self, line: bytes) -> None:
        if self._is_flushing:
            advice = "in Maelstrom it needs flush=True or python -u"
            self.network.warnings["flush"] = f"the node does not flush stdout; {advice}"
        super()._send(line)

    # Errors

    def fail(self, reason: str) -> NoReturn:
        raise _SIMULATION.throw(self.error_at(reason, sys._getframe()))

    def refuse(self, action: str, advice: str) -> NoReturn:
        self.fail(f"{action}, which dsim cannot simulate; {advice}, or run the node in Maelstrom")


def package_root(file: str) -> Path:
    """Return the folder from which `python -m` would run a file."""
    return next(folder for folder in Path(file).parents if not (folder / "__init__.py").exists())


def _private_modules(imported: dict[str, ModuleType]) -> dict[str, ModuleType]:
    """Return the new modules that other nodes must import again. Compiled packages cannot be loaded twice."""
    files = {name: getattr(module, "__file__", None) or "" for name, module in imported.items()}
    shared = {package_of(name) for name, file in files.items() if file.endswith(tuple(EXTENSION_SUFFIXES))}
    _SHARED_PACKAGES.update(shared)
    return {
        name: module
        for name, module in imported.items()
        if package_of(name) not in _SHARED_PACKAGES or is_user_file(files[name])
    }


_SHARED_PACKAGES = {*sys.stdlib_module_names, *map(package_of, sys.modules)} - set(STATEFUL_PACKAGES)
