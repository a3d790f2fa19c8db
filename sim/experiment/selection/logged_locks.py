"""The names of locks, and the use of those that a run has logged as the most contended."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from sim.engine.observed.locks import LOCK_CONTENTION, LockContention
from sim.engine.observed.run import Run
from sim.experiment.selection.activity import Activity
from sim.experiment.selection.resource_use import use_measures
from sim.experiment.selection.windowed import Measures

ROWS = "rows of "


class LockName(NamedTuple):
    name: str
    """Such as `config`, `rows of seats` or `row 3 of seats`."""
    owner: str
    """Its service or store."""

    @property
    def key(self) -> str:
        """The key in the scenario, if this is one lock or the locks of all rows."""
        return self.name.removeprefix(ROWS)

    def label_at(self, place: str) -> str:
        return f"{self.name} at {place}"


def logged_locks(runs: Sequence[Run]) -> Iterator[tuple[LockName, str, LockContention]]:
    """Yield each lock that a run has logged, with its instance and its use."""
    for line in (line for run in runs for line in run.logged(LOCK_CONTENTION)):
        use = LockContention.from_json(line.detail)
        yield LockName(use.lock, line.component), line.subject, use


def logged_uses(run: Run, label: str) -> list[LockContention]:
    return [use for lock, place, use in logged_locks([run]) if lock.label_at(place) == label]


def logged_lock_use(lock: LockName, places: Sequence[str], activity: Activity) -> Measures:
    """Return the use of a lock that has no meter of its own: that of one row, or any lock of a brief run."""
    run = activity.run
    held, waiting = np.zeros((2, len(places), len(run.windows)))
    for row, place in enumerate(places):
        for use in logged_uses(run, lock.label_at(place)):
            held[row] = _by_window(activity, use.held_shares or [use.held_share])
            waiting[row] = _by_window(activity, use.waiting or [use.waited_s / (run.duration_s - run.warmup_s)])
    return use_measures(activity, "locks", held, waiting, 1.0)


def _by_window(activity: Activity, means: Sequence[float]) -> np.ndarray:
    """Return the mean of a level in each window, given its means in equal parts of the measured time."""
    run = activity.run
    edges_s = np.linspace(run.warmup_s, run.duration_s, len(means) + 1)
    integral = np.append(0.0, np.cumsum(means * np.diff(edges_s)))
    at_ends = np.interp(np.append(run.windows.start_s, run.end_s), edges_s, integral)
    return np.asarray(np.diff(at_ends) / activity.lengths_s)
