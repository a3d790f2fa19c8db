"""The windows of a run's time series: what ended well and what did not in each, by what it happened to.

A request counts in the window in which it ended. One that had no end counts as failed in the window in which it was
sent. From then on somebody waits for its answer: if nobody else gets one, nothing is served.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np

from sim.core.names import CallName
from sim.engine.observed.run import CALLS, Run

COLUMNS = ("offered", "ok", "good", "failed", "cancelled", "unanswered")

Thing = tuple[str, str]
"""Kind and name."""


@dataclass(frozen=True, slots=True)
class Windows:
    """One thing's windows in order; float64 arrays of shape (windows,). Windows are [start, end)."""

    start_s: np.ndarray
    end_s: np.ndarray
    offered: np.ndarray
    cancelled: np.ndarray
    ok: np.ndarray
    good: np.ndarray
    """Answered well, and within the class's latency objective where there is one."""
    ended: np.ndarray
    """ok, failed, or never ended; what was cancelled is neither."""
    waiting: np.ndarray
    """Requests sent by then that never ended."""
    measured: np.ndarray
    """Bool: it begins after the warm-up."""
    slack_s: float
    """Times that differ by less are equal."""

    @property
    def length_s(self) -> np.ndarray:
        length_s: np.ndarray = self.end_s - self.start_s
        return length_s

    @property
    def over(self) -> np.ndarray:
        """Without those that never ended."""
        over: np.ndarray = self.ended - np.diff(self.waiting, prepend=0.0)
        return over

    @property
    def bad(self) -> np.ndarray:
        bad: np.ndarray = self.ended - self.good
        return bad

    @property
    def had_requests(self) -> np.ndarray:
        """Some that ended, or some of which none did, or earlier ones that never will. Where callers cancelled and
        nothing ended, nothing is known."""
        return np.asarray((self.ended > 0.0) | self.hung | (self.waiting > 0.0))

    @property
    def hung(self) -> np.ndarray:
        """Requests came, and none ended."""
        return np.asarray((self.offered > 0.0) & (self.ended == 0.0) & (self.cancelled == 0.0))

    @property
    def good_share(self) -> np.ndarray:
        """Of what ended. Where requests came and none ended, the next window in which some did decides; without one,
        it is 0."""
        share = np.divide(self.good, self.ended, out=np.full(len(self.ended), np.nan), where=self.ended > 0.0)
        known = np.flatnonzero(~np.isnan(share))
        return np.append(share[known], 0.0)[np.searchsorted(known, np.arange(len(share)))]


def windows_of(run: Run, kind: str, name: str) -> Windows:
    """Of one thing as the time series name it; without windows where they do not."""
    found = (columns for _, columns in run.windows.some(kind, [name]))
    return _windows(run, next(found, None))


def windows_by_thing(run: Run) -> dict[Thing, Windows]:
    """Of every source, every endpoint of a mix (`request`), and every service as its callers see it: all calls to it
    taken together, each with its retries."""
    found = {(kind, name): _windows(run, of) for kind in ("source", "request") for name, of in run.windows.of(kind)}
    calls: dict[str, dict[str, np.ndarray]] = {}
    for name, of in (call for kind in CALLS for call in run.windows.of(kind)):
        service = calls.setdefault(CallName.read(name).to.service, dict.fromkeys(COLUMNS, np.zeros(len(run.windows))))
        for column in COLUMNS:
            service[column] = service[column] + of.get(column, 0.0)
    return found | {("service", name): _windows(run, calls[name]) for name in sorted(calls)}


def _windows(run: Run, columns: Mapping[str, np.ndarray] | None) -> Windows:
    if columns is None or not len(run.windows):
        none = np.empty(0)
        return Windows(none, none, none, none, none, none, none, none, np.empty(0, bool), 0.0)
    start_s = run.windows.start_s
    none = np.zeros(len(run.windows))  # results of older versions do not tell what had no end
    found = [np.asarray(columns.get(column, none), dtype=float) for column in COLUMNS]
    offered, ok, good, failed, cancelled, unanswered = found
    slack_s = 1e-9 * run.duration_s
    end_s = np.append(start_s[1:], run.end_s)
    ended, measured = ok + failed + unanswered, start_s >= run.warmup_s - slack_s
    return Windows(start_s, end_s, offered, cancelled, ok, good, ended, np.cumsum(unanswered), measured, slack_s)
