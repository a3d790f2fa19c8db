"""Connect the standard library to the running node. This is permanent, so only the worker does it."""

from __future__ import annotations

import _thread
import asyncio
import builtins
import io
import os
import random
import select
import selectors
import signal
import socket
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from itertools import count
from multiprocessing.process import BaseProcess
from typing import Any

from sim.core._user_files import package_of, user_error
from sim.engine._processes.event_loop import MIN_DELAY_S, ProcessLoop, _Task
from sim.engine._processes.isolation import _DATETIME_MODULE, _as_completed, _draw
from sim.systems._maelstrom.node import STATEFUL_PACKAGES, Node

EPOCH_S = 1_800_000_000
"""The first value of `time.time()`. It is recent, because id generators subtract their own epochs."""
_POLICY = getattr(asyncio.events, "_BaseDefaultEventLoopPolicy", None) or asyncio.events.BaseDefaultEventLoopPolicy
_STREAMS = {0: 0, 1: 1, 2: 2, "/dev/stdin": 0, "/dev/stdout": 1, "/dev/stderr": 2}


def _descriptor(file: Any) -> int:
    return file if isinstance(file, int) else int(file.fileno())


def _select(node: Node, readers: Any, writers: Any, errors: Any, timeout: float | None = None, key: Any = None) -> Any:
    stdin = [file for file in readers if _descriptor(file) == 0]
    if not writers and not (stdin and node.inbox):
        node.wait(timeout, for_input=bool(stdin), key=key)
    return stdin if node.inbox else [], list(writers), []


class Selector(selectors.SelectSelector):
    def __init__(self, node: Node) -> None:
        super().__init__()
        self._node, self._key = node, object()

    def _select(self, readers: Any, writers: Any, errors: Any, timeout: float | None = None) -> Any:
        self._key = object()
        return _select(self._node, readers, writers, errors, timeout, self._key)

    def interrupt(self) -> None:
        self._node.network.after(0.0, self._node.wake, self._key)


class Poll:
    """`select.poll`, for stdin."""

    def __init__(self, node: Node) -> None:
        self._node, self._descriptors = node, set[int]()

    def register(self, file: Any, eventmask: int = 0) -> None:
        self._descriptors.add(_descriptor(file))

    def unregister(self, file: Any) -> None:
        self._descriptors.remove(_descriptor(file))

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        timeout_s = None if timeout is None or timeout < 0 else timeout / 1e3
        return [(ready, select.POLLIN) for ready in _select(self._node, self._descriptors, (), (), timeout_s)[0]]


class NodeLoop(asyncio.SelectorEventLoop):
    """asyncio's own loop on a simulated selector. Unlike a `ProcessLoop`, the program runs it, and may block it."""

    create_future: Any = ProcessLoop.create_future

    def __init__(self, node: Node) -> None:
        self._node, self.numbers, selector = node, count(), Selector(node)
        self._write_to_self = selector.interrupt
        super().__init__(selector)

    def _ignore(self, *args: Any) -> None:
        """There are no signals, and no real threads that could wake the loop."""

    _make_self_pipe = _close_self_pipe = add_signal_handler = _ignore  # type: ignore[assignment]

    def time(self) -> float:
        return self._node.env.now

    def create_task(self: Any, coro: Any, **options: Any) -> Any:
        return _Task(coro, self, **options)

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> Any:  # type: ignore[override]
        future = self.create_future()

        def run() -> None:
            outcome: tuple[Any, Any]
            try:
                outcome = None if future.cancelled() else func(*args), None
            except BaseException as error:
                outcome = None, error
            ProcessLoop.resolve(future, *outcome)
            self._write_to_self()

        self._node.spawn(run, MIN_DELAY_S)
        return future

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        """Report a failed task. As in Maelstrom, the node goes on."""
        if (error := context.get("exception")) and "task" not in self._node.network.warnings:
            self._node.network.warnings["task"] = str(user_error(f"a task of {self._node.name}", error))
        super().default_exception_handler(context)


def _get_event_loop(node: Node, policy: object) -> asyncio.AbstractEventLoop:
    node.event_loop = node.event_loop or NodeLoop(node)
    return node.event_loop


def _read(node: Node, descriptor: int, size: int) -> bytes:
    if data := node.read(size):
        return data
    raise BlockingIOError


def _open(node: Node, file: Any, mode: str = "r", buffering: int = -1, *args: Any, **kwargs: Any) -> Any:
    return node.open(_STREAMS[file], mode, buffering)


def _set_blocking(node: Node, descriptor: int, is_blocking: bool) -> None:
    if descriptor == 0:
        node.is_blocking = is_blocking


def _seed(node: Node, generator: Any, a: Any = None, version: int = 2, original: Any = random.Random.seed) -> None:
    original(generator, node.random.getrandbits(128) if a is None else a, version)


def _refuse(action: str, advice: str = "use asyncio or select, or run the node in Maelstrom") -> Callable[..., Any]:
    return lambda node, *args, **kwargs: node.fail(f"{action}, which dsim cannot simulate; {advice}")


_SIMULATED: list[tuple[Any, str, Callable[..., Any]]] = [
    (time, "time", lambda node: EPOCH_S + node.read_clock_s()),
    (time, "time_ns", lambda node: EPOCH_S * 10**9 + round(1e9 * node.read_clock_s())),
    (time, "monotonic perf_counter", Node.read_clock_s),
    (time, "monotonic_ns perf_counter_ns", lambda node: round(1e9 * node.read_clock_s())),
    (time, "sleep", Node.wait),
    *((random, name, _draw(name)) for name in random.__all__ if name.islower()),
    (random, "_urandom", _draw("randbytes")),
    (random.Random, "seed", _seed),
    (os, "urandom", _draw("randbytes")),
    (os, "getpid", lambda node: 1000 + int(node.name[1:])),
    (uuid, "getnode", lambda node: 1 << 40),
    (select, "select", _select),
    (select, "poll", Poll),
    (selectors, "DefaultSelector SelectSelector PollSelector EpollSelector KqueueSelector", Selector),
    (_POLICY, "new_event_loop", lambda node, policy: NodeLoop(node)),
    (_POLICY, "get_event_loop", _get_event_loop),
    (_POLICY, "set_event_loop", lambda node, policy, loop: setattr(node, "event_loop", loop)),
    (asyncio, "as_completed", _as_completed),
    (os, "_exit", lambda node, status: node.fail(f"exited with the status {status}")),
    (threading.Thread, "start", _refuse("started a thread")),
    (_thread, "start_new_thread", _refuse("started a thread")),
    (threading.Condition, "wait", _refuse("waited for a thread")),
    (BaseProcess, "start", _refuse("started a process")),
    (subprocess.Popen, "__init__", _refuse("started a program", "give the Python file of the node itself")),
    (os, "fork system execv execve", _refuse("started a program", "give the Python file of the node itself")),
    (signal, "alarm setitimer", _refuse("set a timer signal")),
    (select, "epoll kqueue", _refuse("used epoll or kqueue")),
    (socket.socket, "__init__", _refuse("opened a socket", "print messages to stdout")),
]
"""An owner, the names of its functions, and their replacement, which gets the node first."""
_FOR_STREAMS: list[tuple[Any, str, Callable[..., Any]]] = [
    (builtins, "open", _open),
    (io, "open", _open),
    (os, "read", _read),
    (os, "fstat", lambda node, descriptor: os.stat(0)),  # asyncio requires a pipe, and the real stdin is one
    (os, "write", Node.write),
    (os, "set_blocking", _set_blocking),
]
"""Replacements that apply only if the first argument is a standard stream."""


def _replace(owner: Any, name: str, simulated: Callable[..., Any], for_streams: bool = False) -> None:
    def replacement(*args: Any, **kwargs: Any) -> Any:
        if Node.running and (not for_streams or (args and args[0] in tuple(_STREAMS))):
            return simulated(Node.running, *args, **kwargs)
        return original(*args, **kwargs)

    original: Any = getattr(owner, name, None)
    if original:  # like a built-in function, a static method does not bind when a class stores it
        setattr(owner, name, replacement if isinstance(owner, type) else staticmethod(replacement))


def _fcntl(original: Any, set_flags: int, node: Node, file: Any, command: int, argument: Any = 0) -> Any:
    if command == set_flags and _descriptor(file) in _STREAMS:
        _set_blocking(node, _descriptor(file), not argument & os.O_NONBLOCK)
        return 0
    return original(file, command, argument)


def install() -> None:
    for owner, names, simulated in _SIMULATED:
        for name in names.split():
            _replace(owner, name, simulated)
    for row in _FOR_STREAMS:
        _replace(*row, for_streams=True)
    with suppress(ImportError):
        import fcntl

        _replace(fcntl, "fcntl", partial(_fcntl, fcntl.fcntl, fcntl.F_SETFL))
    vars(uuid).update(_generate_time_safe=None)  # it reads the real clock
    sys.modules["datetime"] = _DATETIME_MODULE
    for name in [name for name in sys.modules if package_of(name) in STATEFUL_PACKAGES]:
        del sys.modules[name]
