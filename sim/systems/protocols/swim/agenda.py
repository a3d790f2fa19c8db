"""The timers of a member: a heap of deadlines, by the time that its owner tells it."""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappop, heappush
from math import ceil, inf
from typing import Any

Entry = list[Any]
"""[due, count, action or None when cancelled]"""


class Agenda:
    def __init__(self, now_s: float) -> None:
        self.now_s = now_s
        self._heap: list[Entry] = []
        self._count = 0

    def at(self, due_s: float, action: Callable[[], None]) -> Entry:
        """At equal times, in the order in which it was asked for."""
        self._count += 1
        entry = [due_s, self._count, action]
        heappush(self._heap, entry)
        return entry

    @staticmethod
    def cancel(entry: Entry) -> None:
        entry[2] = None

    @property
    def due_s(self) -> float:
        """When the next action is due; infinite without one."""
        heap = self._heap
        while heap and heap[0][2] is None:
            heappop(heap)
        return heap[0][0] if heap else inf

    def run(self, now_s: float) -> None:
        """Do what is due by now. An action sees the present time, not that of its deadline."""
        self.now_s = now_s
        heap = self._heap
        while heap and heap[0][0] <= now_s:
            action = heappop(heap)[2]
            if action is not None:
                action()


class Ticker:
    """Acts at turn 0, 1, 2 …, an interval apart, each time after `plan` was called. Missed turns are dropped, as by
    Go's ticker. When a turn comes does not depend, to the last bit, on those before it."""

    def __init__(self, agenda: Agenda, first_s: float, interval_s: float, act: Callable[[], None]) -> None:
        self.turn = 0
        """The next one."""
        self._agenda, self._first_s, self.interval_s, self._act = agenda, first_s, interval_s, act
        self._entry: Entry | None = None

    def time_s(self, turn: int) -> float:
        return self._first_s + turn * self.interval_s

    def plan(self) -> None:
        if self._entry is None:
            self.skip(self._agenda.now_s)
            self._entry = self._agenda.at(self.time_s(self.turn), self._ring)

    def skip(self, to_s: float) -> int:
        """Leaves out the turns before a time; returns how many."""
        skipped = max(0, ceil((to_s - self._first_s) / self.interval_s) - self.turn)
        if skipped:
            self.turn += skipped
            if self._entry is not None:
                self._agenda.cancel(self._entry)
                self._entry = None
                self.plan()
        return skipped

    def stretch(self, interval_s: float) -> None:
        """Change the interval, beginning after the turn that has just been."""
        self._first_s += (self.turn - 1) * (self.interval_s - interval_s)
        self.interval_s = interval_s

    def _ring(self) -> None:
        self._entry = None
        self.turn += 1
        self._act()
