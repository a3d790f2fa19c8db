"""Downtime: when a traffic class or a service was down, for how long, and which faults were active.

A window is down if more than 10 % of the requests that finished in it failed or were late. This follows service level
agreements (Google, Cloud Functions Service Level Agreement, 6 April 2018: downtime is an error rate of more than ten
percent, a downtime period one or more consecutive minutes of it); here, the window is `run.window`. A window without
requests is neither up nor down, and does not end an episode.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from sim.engine.observed.outline import FaultOutline
from sim.engine.observed.run import Run
from sim.engine.observed.windows import OutcomeWindows

DOWN_BELOW = 0.9
"""A time window counts as downtime if its share of good requests is below this value."""
NO_FAULT = "no fault"


@dataclass(frozen=True, slots=True)
class Downtime:
    """One episode of downtime, from the start of its first window to the end of its last.

    `down_s` is its length without the windows that had no requests.
    """

    start_s: float
    end_s: float
    down_s: float
    failed: int
    """Number of requests that failed or were late."""
    causes: tuple[str, ...]
    """Entries of `failures` that were active during the episode or shortly before; `no fault` if there was none."""
    lasts: bool
    """True if the episode lasted until the end of the measurement."""


@dataclass(frozen=True, slots=True)
class UptimeHistory:
    """The uptime and downtime of one traffic class or service in one replication, after the warm-up."""

    episodes: tuple[Downtime, ...]
    windows: OutcomeWindows
    up: int
    """Number of time windows in which the traffic class or service was up."""
    down: int
    up_s: float
    down_s: float


def uptime_history(
    run: Run, windows: OutcomeWindows, faults: Sequence[FaultOutline], lag_s: float, down_below: float
) -> UptimeHistory:
    """Split the measured windows into uptime and downtime. A fault's failures may be recorded up to `lag_s` after
    it."""
    chosen = np.flatnonzero(windows.measured & windows.had_requests)
    down = windows.good_share[chosen] < down_below
    lengths_s = windows.length_s[chosen]
    edges = np.flatnonzero(np.diff(np.concatenate([[False], down, [False]]).astype(np.int8)))
    timeline = FaultTimeline(run, faults)
    episodes = []
    for first, beyond in edges.reshape(-1, 2):
        indices = chosen[first:beyond]
        start_s, end_s = float(windows.start_s[indices[0]]), float(windows.end_s[indices[-1]])
        episodes.append(
            Downtime(
                start_s,
                end_s,
                float(lengths_s[first:beyond].sum()),
                round(float(windows.unsuccessful_requests[indices].sum())),
                timeline.causes_active_between(start_s - lag_s, end_s) or (NO_FAULT,),
                bool(beyond == len(chosen)),
            )
        )
    counts = int((~down).sum()), int(down.sum())
    return UptimeHistory(tuple(episodes), windows, *counts, float(lengths_s[~down].sum()), float(lengths_s[down].sum()))


class FaultTimeline:
    """The occurrences of faults in a run, in order of time."""

    def __init__(self, run: Run, faults: Sequence[FaultOutline]) -> None:
        cause_of = failure_entry_by_episode(faults)
        found = sorted(run.faults, key=lambda episode: episode[1])
        self._causes = [cause_of.get(name, name) for name, _, _ in found]
        self._starts_s = np.array([start_s for _, start_s, _ in found])
        self._ends_s = np.array([end_s for _, _, end_s in found])
        self._sorted_ends_s = np.sort(self._ends_s)

    def causes_active_between(self, start_s: float, end_s: float) -> tuple[str, ...]:
        """Return the causes that were active at some time in (start_s, end_s), in the order in which they began."""
        inside = (self._starts_s < end_s) & (self._ends_s > start_s)
        return tuple(dict.fromkeys(self._causes[index] for index in np.flatnonzero(inside)))


def failure_entry_by_episode(faults: Sequence[FaultOutline]) -> Mapping[str, str]:
    """Return a mapping from the name of each fault occurrence to the entry of the scenario's `failures` that caused
    it."""
    return {fault.name: fault.cause for fault in faults}
