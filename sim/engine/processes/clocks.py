"""The clocks that a process reads: those of its node, plus the fault `clock_drift`."""

from math import inf, nextafter

from sim.engine.control.node_clocks import NodeClock


class ProcessClock(NodeClock):
    def __init__(self, node: NodeClock) -> None:
        self.env, self.rate, self.before_jump, self.on_jump = node.env, node.rate, node.before_jump, node.on_jump
        self._node, self._gained_s, self.is_wall_read = node, 0.0, False

    def monotonic(self) -> float:
        return float(self.env._now * self.rate + self._gained_s)

    def wall(self) -> float:
        self.is_wall_read = True
        return self.monotonic() + self._node.ahead_s

    def time_s(self, monotonic_s: float) -> float:
        time_s = (monotonic_s - self._gained_s) / self.rate
        return time_s if time_s * self.rate + self._gained_s >= monotonic_s else nextafter(time_s, inf)

    def jump(self, by_s: float) -> None:
        self._node.jump(by_s)

    def scale_rate(self, factor: float) -> None:
        """Change the speed of both clocks from now on. They keep their present readings."""
        reading_s, self.rate = self.monotonic(), self.rate * factor
        self._gained_s = reading_s - self.env._now * self.rate
