"""What the nodes of all languages share: messages on stdin and stdout, logs on stderr, and errors that quote them."""

import traceback
from abc import ABC, abstractmethod
from collections import deque
from types import FrameType
from typing import Any, NoReturn

import msgspec

from sim.core.errors import DsimError, PluginError
from sim.core.user_files import user_error
from sim.engine.processes.event_loop import traceback_of
from sim.engine.processes.isolation import BUSY_S
from sim.systems.maelstrom.network import Json, Network

MIN_SLEEP_S = 1e-4
STARTUP_S = 0.01
"""Nodes start at random times within this interval, so that their timers and time-based seeds differ."""
WATCH_PERIOD_S = 0.25
ENDLESS_LOOP = f"computed for {BUSY_S:g} s without waiting; an endless loop must sleep or read stdin"
MAX_SHOWN_LINE = 10_000


class Envelope(msgspec.Struct):
    src: str
    dest: str
    body: dict[str, Any]


class Program(ABC):
    epoch_s = 1_800_000_000
    """The first value of the wall clock. It is recent, because id generators subtract their own epochs."""

    def __init__(self, name: str, network: Network) -> None:
        self.name, self.network, self.env, self.random = name, network, network.env, network.random(name)
        self.inbox = deque[bytes]()
        self.unread_bytes = 0
        self._partial_lines, self._last_logs = {1: b"", 2: b""}, deque[str](maxlen=5)
        network.receivers[name] = self._receive

    @abstractmethod
    def _on_input(self) -> None:
        """Resume the program if it waits for stdin."""

    @abstractmethod
    def fail(self, reason: str) -> NoReturn:
        """End the test. The error is raised outside the program, which therefore cannot catch it."""

    def _receive(self, message: Json) -> None:
        self.inbox.append(msgspec.json.encode(message) + b"\n")
        self.unread_bytes += len(self.inbox[-1])
        self._on_input()

    def take_input(self, size: int) -> bytes:
        """Return at most one line, so that no buffer hides another from `select`."""
        line = self.inbox.popleft() if self.inbox else b""
        self.unread_bytes -= len(line[:size])
        if len(line) > size:
            self.inbox.appendleft(line[size:])
        return line[:size]

    def write(self, descriptor: int, data: bytes) -> int:
        *lines, self._partial_lines[descriptor] = (self._partial_lines[descriptor] + data).split(b"\n")
        for line in lines:
            if descriptor == 1:
                self._send(line)
            else:
                self._log(line.decode(errors="replace"))
        return len(data)

    def unfinished_bytes(self, descriptor: int) -> int:
        """Return the length of the line that the program has begun to write."""
        return len(self._partial_lines[descriptor])

    def _log(self, line: str) -> None:
        self._last_logs.append(line[:MAX_SHOWN_LINE])
        if self.network.settings.log_stderr:
            self.network.log(self.name, line)

    def _send(self, line: bytes) -> None:
        network = self.network
        try:
            message = msgspec.json.decode(line, type=Envelope)
            for name in message.src, message.dest:
                if name not in network.receivers:
                    nodes = f"the nodes are {network.settings.node_ids[0]} to {network.settings.node_ids[-1]}"
                    problem = f"{name!r} is not a node, client or service"
                    raise DsimError(f"printed {line.decode():.200}, but {problem}; {nodes}")
            network.send(message.src, message.dest, message.body)
        except (msgspec.DecodeError, UnicodeError) as error:
            advice = "each line on stdout must be a JSON object with src, dest and body, and logs go to stderr"
            self.fail(f"printed {line.decode(errors='replace')!r:.200} ({error}); {advice}")
        except DsimError as error:
            self.fail(str(error))

    def error_at(self, reason: str, frame: FrameType | None = None) -> PluginError:
        stack = traceback_of(caller for caller, _ in traceback.walk_stack(frame)) if frame else None
        error = DsimError(reason).with_traceback(stack)
        return self._with_logs(user_error(f"{self.name} at {self.env.now:.6g} s", error))

    def _with_logs(self, error: PluginError) -> PluginError:
        logs = [f"stderr: {line:.200}" for line in self._last_logs]
        return PluginError("\n  ".join([str(error), *logs, *self.network.warnings.values()]))
