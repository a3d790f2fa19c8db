"""Measure how long locks are held and waited for in each time window.

The rows of a table share one meter, so that memory does not grow with their number.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import NamedTuple

import numpy as np

from sim.engine.clock import Environment
from sim.engine.observed.more_windows import LOCK, ROW_LOCKS, lock_user_series
from sim.engine.observed.series import SeriesBlock

USER_COLUMNS = ("held", "waiting", "uses")
HELD, WAITING, USES = range(len(USER_COLUMNS))


class LockMeter:
    """One lock, or the locks of all rows of one table, at one server. A user is an endpoint."""

    def __init__(self, env: Environment) -> None:
        self._env, self._plan = env, env.tables.model.run
        self._windows: list[tuple[float, float]] = []
        """The seconds for which locks were held in each window, and the most for one lock."""
        self._windows_by_user: list[dict[tuple[str, int], float]] = []
        self._window_end_s = self._plan.window_s
        self._holders: dict[Hashable, int] = {}
        """The number of holders of each lock. There can be several after a lease has expired."""
        self._levels: defaultdict[tuple[str, int], int] = defaultdict(int)
        """The holds and the waits of each user now, by (user, column)."""
        # The start of an interval is subtracted from these sums for the current window, and its end is added.
        self._held_s: defaultdict[Hashable, float] = defaultdict(float)
        self._by_user: defaultdict[tuple[str, int], float] = defaultdict(float)

    def count_use(self, user: str) -> None:
        """Count a request for the lock, whether or not it has to wait."""
        if self._advance() < self._plan.duration_s:
            self._by_user[user, USES] += 1.0

    def acquire(self, row: Hashable, user: str) -> None:
        now_s, holders = self._change_level(user, HELD, 1), self._holders.get(row, 0)
        self._holders[row] = holders + 1
        if not holders:
            self._held_s[row] -= now_s

    def release(self, row: Hashable, user: str) -> None:
        now_s = self._change_level(user, HELD, -1)
        if others := self._holders.pop(row) - 1:
            self._holders[row] = others
        else:
            self._held_s[row] += now_s

    def change_waiting(self, change: int, user: str) -> None:
        self._change_level(user, WAITING, change)

    @contextmanager
    def waiting(self, user: str) -> Iterator[None]:
        self.change_waiting(1, user)
        try:
            yield
        finally:
            self.change_waiting(-1, user)

    def _change_level(self, user: str, column: int, change: int) -> float:
        """Change the holds or the waits of a user, and return the time."""
        now_s = self._advance()
        self._levels[user, column] += change
        self._by_user[user, column] -= change * now_s
        return now_s

    def _advance(self) -> float:
        """Close the windows that have ended, and return the time, which stands still while the run drains."""
        now_s = min(float(self._env.now), self._plan.duration_s)
        while self._window_end_s <= now_s:
            self._close_window(self._window_end_s)
        return now_s

    def _close_window(self, end_s: float) -> None:
        for row in self._holders:
            self._held_s[row] += end_s
        for key, level in self._levels.items():
            self._by_user[key] += level * end_s
        held_s = self._held_s.values()
        self._windows.append((sum(held_s), max(held_s, default=0.0)))
        self._windows_by_user.append(self._by_user)
        self._held_s = defaultdict(float, dict.fromkeys(self._holders, -end_s))
        self._by_user = defaultdict(float, {key: -level * end_s for key, level in self._levels.items() if level})
        self._window_end_s = (len(self._windows) + 1) * self._plan.window_s

    def finish(self, lengths_s: np.ndarray) -> LockSeries:
        end_s, windows = self._advance(), len(lengths_s)
        while len(self._windows) < windows:
            self._close_window(end_s)
        by_user = defaultdict[str, np.ndarray](lambda: np.zeros((len(USER_COLUMNS), windows)))
        for window, totals in enumerate(self._windows_by_user[:windows]):
            for (user, column), total in totals.items():
                by_user[user][column, window] = total if column == USES else total / lengths_s[window]
        held, busiest = np.transpose(self._windows[:windows]) / lengths_s
        return LockSeries(held, busiest, by_user)


class LockSeries(NamedTuple):
    """The measurements of one meter in each window."""

    held: np.ndarray
    busiest: np.ndarray
    by_user: Mapping[str, np.ndarray]
    """The `USER_COLUMNS` of each user, with shape (columns, windows)."""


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
        by_kind: dict[str, dict[str, list[LockSeries]]] = {}
        for (key, owner, instance, parts), meter in sorted(self._meters.items()):
            kind, name = (ROW_LOCKS, f"{parts} of {key}") if parts else (LOCK, key)
            series = meter.finish(lengths_s)
            for place in dict.fromkeys(filter(None, (owner, instance))):
                by_kind.setdefault(kind, {}).setdefault(f"{name} at {place}", []).append(series)
        for kind, groups in by_kind.items():
            users = [_user_block(label, group, len(lengths_s)) for label, group in groups.items()]
            yield _lock_block(kind, groups, users)
            yield from users


def _user_block(label: str, group: Sequence[LockSeries], windows: int) -> SeriesBlock:
    users = sorted({user for one in group for user in one.by_user})
    totals = np.zeros((len(USER_COLUMNS), windows, len(users)))
    for one in group:
        for user, columns in one.by_user.items():
            totals[..., users.index(user)] += columns
    return SeriesBlock(lock_user_series(label), users, dict(zip(USER_COLUMNS, totals, strict=True)))


def _lock_block(kind: str, groups: Mapping[str, Sequence[LockSeries]], users: Sequence[SeriesBlock]) -> SeriesBlock:
    columns = {"held": np.transpose([np.sum([one.held for one in group], axis=0) for group in groups.values()])}
    for name in ("waiting", "uses"):
        columns[name] = np.transpose([block.columns[name].sum(axis=1) for block in users])
    if kind == LOCK:
        columns["size"] = np.tile([len(group) for group in groups.values()], (len(columns["held"]), 1))
    else:
        columns["busiest"] = np.transpose([np.max([one.busiest for one in own], axis=0) for own in groups.values()])
    return SeriesBlock(kind, list(groups), columns)
