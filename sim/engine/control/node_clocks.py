"""The clocks of nodes, whose readings differ from the simulated time.

The monotonic clock (CLOCK_MONOTONIC, POSIX.1-2017, clock_getres) drifts and never jumps. The wall clock
(CLOCK_REALTIME) drifts with it, starts with an offset and can be set. Quartz drifts by tens of parts per million.
"""

from collections.abc import Callable
from math import inf, nextafter
from typing import Any

import numpy as np

from sim.engine.clock import Environment
from sim.model import Clock


class NodeClock:
    """The wall clock and the monotonic clock of one node."""

    def __init__(self, env: Environment, clock: Clock | None) -> None:
        self.env = env
        self.rate = 1.0 if clock is None else 1.0 + clock.drift
        self.ahead_s = 0.0 if clock is None else clock.offset_s
        self.before_jump: list[Callable[[], object]] = []
        """Callbacks that run just before the node's wall clock jumps."""
        self.on_jump: list[Callable[[], object]] = []
        """Callbacks that run when the node's wall clock jumps. Daemons need them if they skip periodic checks of that
        clock while nothing is due."""

    def monotonic(self) -> float:
        """Seconds since the start of the run, as this node counts them."""
        return self.env.now * self.rate

    def wall(self) -> float:
        """Return the wall clock's seconds since the start of the run, including its offset and all jumps."""
        return self.monotonic() + self.ahead_s

    def time_s(self, monotonic_s: float) -> float:
        """Return the earliest simulated time at which the monotonic clock reads at least `monotonic_s`."""
        time_s = monotonic_s / self.rate
        return time_s if time_s * self.rate >= monotonic_s else nextafter(time_s, inf)

    def times_s(self, monotonic_s: Any) -> Any:
        """Convert an array of monotonic clock readings to simulated times; the vectorized form of `time_s`."""
        times_s = np.asarray(monotonic_s) / self.rate
        return np.where(times_s * self.rate >= monotonic_s, times_s, np.nextafter(times_s, inf))

    def jump(self, by_s: float) -> None:
        """Set the wall clock forward, or back if `by_s` is negative."""
        for callback in self.before_jump:
            callback()
        self.ahead_s += by_s
        for callback in self.on_jump:
            callback()
