"""Connect the standard library to the running node. This is permanent, so only the worker does it."""

import asyncio
import builtins
import io
import os
import re
import select
import selectors
import socket
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

from sim.core.user_files import package_of, user_error
from sim.engine.processes.captured import Captures, namespaces_of
from sim.engine.processes.event_loop import MIN_DELAY_S, UPTIME_S, ProcessLoop, Task
from sim.engine.processes.patches import Patch, patches_for
from sim.engine.processes.sources import DATETIME64, SOURCES, Refusal
from sim.systems.maelstrom.node import STATEFUL_PACKAGES, Node

_POLICY = asyncio.events._BaseDefaultEventLoopPolicy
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
        return UPTIME_S + self._node.env.now

    def create_task(self: Any, coro: Any, **options: Any) -> Any:
        return Task(coro, self, **options)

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


_SIMULATED: list[tuple[Any, str, Callable[..., Any]]] = [
    (time, "sleep", Node.wait),
    (select, "select", _select),
    (select, "poll", Poll),
    (selectors, "DefaultSelector SelectSelector PollSelector EpollSelector KqueueSelector", Selector),
    (_POLICY, "new_event_loop", lambda node, policy: NodeLoop(node)),
    (_POLICY, "get_event_loop", _get_event_loop),
    (_POLICY, "set_event_loop", lambda node, policy, loop: setattr(node, "event_loop", loop)),
    (os, "_exit", lambda node, status: node.fail(f"exited with the status {status}")),
    (select, "epoll kqueue", Refusal("used epoll or kqueue", "use asyncio or select")),
    (socket.socket, "__init__", Refusal("opened a socket", "print messages to stdout")),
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


def _running_node(simulated: object) -> Node | None:
    return Node.running


def _patch(owner: Any, name: str, simulated: Callable[..., Any], for_streams: bool = False) -> Patch:
    def replacement(node: Node, original: Any, /, *args: Any, **kwargs: Any) -> Any:
        if not for_streams or (args and args[0] in tuple(_STREAMS)):
            return simulated(node, *args, **kwargs)
        return original(*args, **kwargs)

    return Patch(owner, name, replacement, _running_node)


def _fcntl(original: Any, set_flags: int, node: Node, file: Any, command: int, argument: Any = 0) -> Any:
    if command == set_flags and _descriptor(file) in _STREAMS:
        _set_blocking(node, _descriptor(file), not argument & os.O_NONBLOCK)
        return 0
    return original(file, command, argument)


def install(program: Path) -> None:
    reads_numpy_clock = re.search(rb"datetime64\(.(now|today)", program.read_bytes())
    patches = list(patches_for([*SOURCES, DATETIME64] if reads_numpy_clock else SOURCES, _running_node))
    for owner, names, simulated in _SIMULATED:
        patches += [_patch(owner, name, simulated) for name in names.split() if hasattr(owner, name)]
    patches += [_patch(*row, for_streams=True) for row in _FOR_STREAMS if hasattr(*row[:2])]
    with suppress(ImportError):
        import fcntl

        patches.append(_patch(fcntl, "fcntl", partial(_fcntl, fcntl.fcntl, fcntl.F_SETFL)))
    for patch in patches:
        patch.apply()
    Captures([], namespaces_of([]), dict(patch.as_captured() for patch in patches)).replace(ExitStack())
    for name in [name for name in sys.modules if package_of(name) in STATEFUL_PACKAGES]:
        del sys.modules[name]
