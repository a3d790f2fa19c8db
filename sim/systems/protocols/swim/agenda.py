"""Timers of a SWIM member: a heap of deadlines, driven by the time that the caller passes in."""

from collections.abc import Callable
from heapq import heappop, heappush
from math import ceil, inf
from typing import Any

Entry = list[Any]
"""A scheduled action, as [due time, sequence number, action]. The action is None once it is cancelled."""


class TimerQueue:
    def __init__(self, now_s: float) -> None:
        self.now_s = now_s
        self._heap: list[Entry] = []
        self._count = 0

    def schedule_at(self, due_s: float, action: Callable[[], None]) -> Entry:
        """Schedule an action. Actions with equal deadlines run in the order of scheduling."""
        self._count += 1
        entry = [due_s, self._count, action]
        heappush(self._heap, entry)
        return entry

    @staticmethod
    def cancel(entry: Entry) -> None:
        entry[2] = None

    @property
    def due_s(self) -> float:
        """The time at which the next action is due, in seconds, or infinity if none is scheduled."""
        heap = self._heap
        while heap and heap[0][2] is None:
            heappop(heap)
        return heap[0][0] if heap else inf

    def run_due(self, now_s: float) -> None:
        """Run all actions due by `now_s`. An action sees the current time, not its deadline."""
        self.now_s = now_s
        heap = self._heap
        while heap and heap[0][0] <= now_s:
            action = heappop(heap)[2]
            if action is not None:
                action()


class SwimTicker:
    """A periodic timer that fires at tick 0, 1, 2 …, each of which must be armed with `schedule_next_tick`.

    Missed ticks are dropped, as by Go's ticker. A tick's time is computed from its index, so no rounding error
    accumulates.
    """

    def __init__(self, agenda: TimerQueue, first_s: float, interval_s: float, act: Callable[[], None]) -> None:
        self.tick_index = 0
        """Index of the next tick."""
        self._agenda, self._first_s, self.interval_s, self._act = agenda, first_s, interval_s, act
        self._entry: Entry | None = None

    def time_s(self, tick: int) -> float:
        return self._first_s + tick * self.interval_s

    def schedule_next_tick(self) -> None:
        if self._entry is None:
            self.skip_ticks(self._agenda.now_s)
            self._entry = self._agenda.schedule_at(self.time_s(self.tick_index), self._fire)

    def skip_ticks(self, to_s: float) -> int:
        """Skip the ticks before `to_s` and return their number."""
        skipped = max(0, ceil((to_s - self._first_s) / self.interval_s) - self.tick_index)
        if skipped:
            self.tick_index += skipped
            if self._entry is not None:
                self._agenda.cancel(self._entry)
                self._entry = None
                self.schedule_next_tick()
        return skipped

    def set_interval(self, interval_s: float) -> None:
        """Change the interval, starting after the tick that just fired."""
        self._first_s += (self.tick_index - 1) * (self.interval_s - interval_s)
        self.interval_s = interval_s

    def _fire(self) -> None:
        self._entry = None
        self.tick_index += 1
        self._act()
