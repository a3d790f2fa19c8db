"""Kill processes that run out of memory, and restart them after a back-off.

The back-off is the kubelet's (Kubernetes documentation, Pod Lifecycle, "Container restart policy"): the first restart
is immediate, then 10 s, 20 s, 40 s … up to 300 s, and it resets after ten minutes of running. The service's `start`
time is added.
"""

from collections.abc import Callable
from typing import Literal

from sim.core.errors import DsimError
from sim.engine.clock import Environment, Process
from sim.engine.kernel_loop import loop
from sim.kernel.state.codes import NONE
from sim.model import Undo

FIRST_BACKOFF_S, LONGEST_BACKOFF_S, BACKOFF_RESET_S = 10.0, 300.0, 600.0


class OomKiller:
    """Kills and restarts the instances that run out of memory. The `crash` callback kills one and returns a function
    that restarts it."""

    def __init__(
        self, env: Environment, crash: Callable[[str], Undo], episodes: list[tuple[str, float, float]]
    ) -> None:
        self.env, self._crash, self._episodes = env, crash, episodes
        self._names = list(env.tables.instance_row)
        self._kills: dict[str, int] = {}
        """Number of kills of each instance since its back-off was last reset."""
        self._up_since: dict[str, float] = {}

    def kill(self, row: int) -> None:
        """Kill an instance that is out of memory, and restart it after its back-off."""
        name = self._names[row]
        wait_s = self._backoff_s(name)
        self._episodes.append((f"{name} out of memory", self.env.now, self.env.now + wait_s))
        self.env.on_episode_edge()
        self._kill_and_restart(name, wait_s)

    def restart(self, name: str) -> None:
        """Kill and restart an instance for a reason other than memory, with the same restart back-off as after an
        out-of-memory kill."""
        self._kill_and_restart(name, self._backoff_s(name))

    def _kill_and_restart(self, name: str, wait_s: float) -> None:
        restart = self._crash(name)
        self._up_since[name] = self.env.now + wait_s
        if wait_s > 0.0:
            self.env.process(self._restart_after(restart, wait_s))
        else:
            restart()

    def _backoff_s(self, name: str) -> float:
        if self.env.now - self._up_since.get(name, 0.0) >= BACKOFF_RESET_S:
            self._kills[name] = 0
        number = self._kills.get(name, 0)
        self._kills[name] = number + 1
        return float(min(LONGEST_BACKOFF_S, FIRST_BACKOFF_S * 2.0 ** (number - 1))) if number else 0.0

    def _restart_after(self, restart: Undo, wait_s: float) -> Process:
        yield self.env.timeout(wait_s)
        restart()
        self.env.on_episode_edge()


class MemoryPressureState:
    """Extra memory in use beside that of requests: a leak in an instance, or another tenant on a node."""

    def __init__(self, env: Environment) -> None:
        self.env = env
        self._held: dict[tuple[str, str], list[float]] = {}

    def fill(self, kind: Literal["node", "instance"], name: str, row: int, size_bytes: float) -> Undo:
        self._check_memory_limit(kind, name, row)
        if kind == "instance" and not self.env.tables.state["instance"][row]["memory_filled"]:
            self._held.pop((kind, name), None)  # a process that died since took its leak with it
        held = self._held.setdefault((kind, name), [])
        held.append(size_bytes)
        self._write_extra_memory(kind, name, row)
        host = row if kind == "instance" else int(self.env.tables.state["node"][row]["first_instance"])
        if host != NONE:
            self.env.apply_control_action(loop.WEIGH, host)

        def undo() -> None:
            if self._held[kind, name] is held and self.env.tables.state[kind][row]["memory_filled"]:
                held.remove(size_bytes)
                self._write_extra_memory(kind, name, row)

        return undo

    def _write_extra_memory(self, kind: str, name: str, row: int) -> None:
        self.env.tables.state[kind][row]["memory_filled"] = sum(self._held[kind, name])

    def _check_memory_limit(self, kind: str, name: str, row: int) -> None:
        state = self.env.tables.state
        limited = state["node"][row]["memory"] < float("inf") if kind == "node" else state["instance"][row]["weighed"]
        if not limited:
            where = "nodes: {app: {memory: 8GB}}" if kind == "node" else "memory: {limit: 512MB} in its service"
            raise DsimError(f"{kind} {name!r} has no memory limit, so it cannot be filled; write e.g. {where}")
