"""The CPU work of a boot, which competes with the other instances on the node.

A booting process is dead in the kernel's tables. Its work is therefore done by a separate row without a service, which
has the weight and the CPU cap of the instance. A CPU limit acts as a steady cap here, without throttling periods.
"""

from collections.abc import Callable

from sim.engine.clock import Environment, Process
from sim.engine.kernel_loop import loop
from sim.engine.tables import devices

SHORTEST_WAIT_S = 0.01
"""Shortest interval in seconds at which a booting instance's CPU progress is checked. It is the resolution of the boot
time on a contended node."""
TOLERANCE_S = 1e-9


class BootCpuRunner:
    """Runs the `boot_cpu` of instances on their nodes."""

    def __init__(self, env: Environment) -> None:
        self._env = env
        self._rows: dict[str, int] = {}

    def consume_boot_cpu(self, name: str, work_s: float, threads: int, is_current: Callable[[], bool]) -> Process:
        """Use `work_s` core-seconds on the node of an instance. Return early once `is_current` is false."""
        env, tables = self._env, self._env.tables
        instance, row = tables.state["instance"][tables.instance_row[name]], self._boot_row(name)
        worker, cores = tables.state["instance"][row], min(float(threads), float(instance["own_cores"]))
        worker["weight"], target_s = instance["weight"], None
        while is_current():
            env.apply_control_action(loop.SET_CORES, row, amount=cores)  # this also brings the row's clock up to date
            done_s = float(worker["clock"]) * devices.ENDLESS
            target_s = done_s + work_s if target_s is None else target_s
            if target_s - done_s <= TOLERANCE_S:
                self.cancel_boot(name)
                return
            soonest_s = (target_s - done_s) / (cores * max(float(worker["speed"]), 1.0))
            yield env.timeout(max(soonest_s, SHORTEST_WAIT_S))

    def cancel_boot(self, name: str) -> None:
        """Abort the boot of an instance, and release the node's CPU cores that the boot was using."""
        if name in self._rows:
            self._env.apply_control_action(loop.SET_CORES, self._rows[name], amount=0.0)

    def _boot_row(self, name: str) -> int:
        if name not in self._rows:
            tables = self._env.tables
            tables.state["now"] = self._env.now
            node = int(tables.state["instance"][tables.instance_row[name]]["node"])
            self._rows[name] = devices.add_noisy_neighbour(tables.state, node)
        return self._rows[name]
