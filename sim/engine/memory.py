"""Processes that run out of memory: killed, and started again after a back-off.

As the kubelet restarts a container (Kubernetes documentation, Pod Lifecycle, "Container restart policy"): the first
time at once, then after 10 s, 20 s, 40 s … up to 300 s, and from the beginning once it has run for ten minutes. The
service's `start` comes on top.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Literal

from sim.core.errors import DsimError
from sim.engine import loop
from sim.engine.clock import Environment, Process
from sim.kernel.state.codes import NONE
from sim.model import Undo

FIRST_BACKOFF_S, LONGEST_BACKOFF_S, CALM_S = 10.0, 300.0, 600.0


class OutOfMemory:
    """Carries out what the kernel signals: somebody has to die. `crash` kills an instance, and returns its restart."""

    def __init__(
        self, env: Environment, crash: Callable[[str], Undo], episodes: list[tuple[str, float, float]]
    ) -> None:
        self.env, self._crash, self._episodes = env, crash, episodes
        self._names = list(env.tables.instance_row)
        self._kills: dict[str, int] = {}
        """Since it last ran for CALM_S."""
        self._up_since: dict[str, float] = {}

    def kill(self, row: int) -> None:
        """An instance dies, and comes back as the back-off says."""
        name = self._names[row]
        wait_s = self._backoff_s(name)
        self._episodes.append((f"{name} out of memory", self.env.now, self.env.now + wait_s))
        self._restart(name, wait_s)

    def restart(self, name: str) -> None:
        """The same for another reason than memory: a container has one back-off for all."""
        self._restart(name, self._backoff_s(name))

    def _restart(self, name: str, wait_s: float) -> None:
        restart = self._crash(name)
        self._up_since[name] = self.env.now + wait_s
        if wait_s > 0.0:
            self.env.process(self._later(restart, wait_s))
        else:
            restart()

    def _backoff_s(self, name: str) -> float:
        if self.env.now - self._up_since.get(name, 0.0) >= CALM_S:
            self._kills[name] = 0
        number = self._kills.get(name, 0)
        self._kills[name] = number + 1
        return float(min(LONGEST_BACKOFF_S, FIRST_BACKOFF_S * 2.0 ** (number - 1))) if number else 0.0

    def _later(self, restart: Undo, wait_s: float) -> Process:
        yield self.env.timeout(wait_s)
        restart()


class Fillings:
    """Memory that is held beside what requests hold: by a leak in an instance, by somebody else on a node."""

    def __init__(self, env: Environment) -> None:
        self.env = env
        self._held: dict[tuple[str, str], list[float]] = {}

    def fill(self, kind: Literal["node", "instance"], name: str, row: int, size_bytes: float) -> Undo:
        self._check(kind, name, row)
        if kind == "instance" and not self.env.tables.state["instance"][row]["memory_filled"]:
            self._held.pop((kind, name), None)  # a process that died since took its leak with it
        held = self._held.setdefault((kind, name), [])
        held.append(size_bytes)
        self._write(kind, name, row)
        host = row if kind == "instance" else int(self.env.tables.state["node"][row]["first_instance"])
        if host != NONE:
            self.env.control(loop.WEIGH, host)

        def undo() -> None:
            if self._held[kind, name] is held and self.env.tables.state[kind][row]["memory_filled"]:
                held.remove(size_bytes)
                self._write(kind, name, row)

        return undo

    def _write(self, kind: str, name: str, row: int) -> None:
        self.env.tables.state[kind][row]["memory_filled"] = sum(self._held[kind, name])

    def _check(self, kind: str, name: str, row: int) -> None:
        state = self.env.tables.state
        limited = state["node"][row]["memory"] < float("inf") if kind == "node" else state["instance"][row]["weighed"]
        if not limited:
            where = "nodes: {app: {memory: 8GB}}" if kind == "node" else "memory: {limit: 512MB} in its service"
            raise DsimError(f"{kind} {name!r} has no limit of memory, so it cannot be filled; write e.g. {where}")
