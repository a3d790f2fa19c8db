"""Measure how long locks are held and waited for in each time window.

The rows of a table share one meter, so that memory does not grow with their number.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator
from contextlib import contextmanager

import numpy as np

from sim.engine.clock import Environment
from sim.engine.observed._more_windows import LOCK, ROW_LOCKS
from sim.engine.observed.series import SeriesBlock


class LockMeter:
    """One lock, or the locks of all rows of one table, at one server."""

    def __init__(self, env: Environment) -> None:
        self._env, self._plan = env, env.tables.model.run
        self._windows: list[tuple[float, float, float]] = []
        """The seconds for which locks were held and waited for in each window, and the most for one lock."""
        self._window_end_s = self._plan.window_s
        self._holders: dict[Hashable, int] = {}
        """The number of holders of each lock. There can be several after a lease has expired."""
        self._waiting = 0
        # The start of an interval is subtracted from these sums for the current window, and its end is added.
        self._held_s: defaultdict[Hashable, float] = defaultdict(float)
        self._waited_s = 0.0

    def acquire(self, row: Hashable) -> None:
        now_s, holders = self._advance(), self._holders.get(row, 0)
        self._holders[row] = holders + 1
        if not holders:
            self._held_s[row] -= now_s

    def release(self, row: Hashable) -> None:
        now_s = self._advance()
        if others := self._holders.pop(row) - 1:
            self._holders[row] = others
        else:
            self._held_s[row] += now_s

    def change_waiting(self, change: int) -> None:
        now_s = self._advance()
        self._waiting += change
        self._waited_s -= change * now_s

    @contextmanager
    def waiting(self) -> Iterator[None]:
        self.change_waiting(1)
        try:
            yield
        finally:
            self.change_waiting(-1)

    def _advance(self) -> float:
        """Close the windows that have ended, and return the time, which stands still while the run drains."""
        now_s = min(float(self._env.now), self._plan.duration_s)
        while self._window_end_s < now_s:
            self._close_window(self._window_end_s)
        return now_s

    def _close_window(self, end_s: float) -> None:
        for row in self._holders:
            self._held_s[row] += end_s
        held_s = self._held_s.values()
        self._windows.append((sum(held_s), self._waited_s + self._waiting * end_s, max(held_s, default=0.0)))
        self._held_s = defaultdict(float, dict.fromkeys(self._holders, -end_s))
        self._waited_s = -self._waiting * end_s
        self._window_end_s = (len(self._windows) + 1) * self._plan.window_s

    def finish(self, lengths_s: np.ndarray) -> np.ndarray:
        """Return the mean locks held, requests waiting, and use of the busiest lock; shape (3, windows)."""
        end_s = self._advance()
        while len(self._windows) < len(lengths_s):
            self._close_window(end_s)
        return np.asarray(np.transpose(self._windows[: len(lengths_s)]) / lengths_s)


class LockMeters:
    """The meters of all locks of a run."""

    def __init__(self, env: Environment) -> None:
        self._env = env
        self._meters: dict[tuple[str, str, str, str], LockMeter] = {}

    def meter(self, key: str, owner: str, instance: str = "", parts: str = "") -> LockMeter:
        """Return the meter of a lock of the service or store `owner`. If the key stands for many locks, `parts` says
        what they protect, such as `rows`."""
        identity = key, owner, instance, parts
        if identity not in self._meters:
            self._meters[identity] = LockMeter(self._env)
        return self._meters[identity]

    def finish(self, lengths_s: np.ndarray) -> Iterator[SeriesBlock]:
        """Yield the series of each lock at each instance, and at all instances of its owner together."""
        by_kind: dict[str, dict[str, list[np.ndarray]]] = {}
        for (key, owner, instance, parts), meter in sorted(self._meters.items()):
            kind, name = (ROW_LOCKS, f"{parts} of {key}") if parts else (LOCK, key)
            levels = meter.finish(lengths_s)
            for place in filter(None, (owner, instance)):
                by_kind.setdefault(kind, {}).setdefault(f"{name} at {place}", []).append(levels)
        for kind, groups in by_kind.items():
            held, waiting, _ = np.stack([np.sum(group, axis=0) for group in groups.values()], axis=-1)
            *_, busiest = np.stack([np.max(group, axis=0) for group in groups.values()], axis=-1)
            size = np.tile([len(group) for group in groups.values()], (len(lengths_s), 1))
            own = {"size": size} if kind == LOCK else {"busiest": busiest}
            yield SeriesBlock(kind, list(groups), {"held": held, "waiting": waiting, **own})
