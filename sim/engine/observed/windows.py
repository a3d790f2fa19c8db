"""Successes and failures per time window, for each traffic class and service.

A request counts in the window in which it ended. One that never ended counts as failed in the window in which it was
sent, and as waiting from then on: a later window without any responses is then unavailable.
"""

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np

from sim.core.names import CallName
from sim.engine.observed.run import CALLS, Run

COLUMNS = ("offered", "ok", "good", "failed", "cancelled", "unanswered")

ScopeId = tuple[str, str]
"""The kind and the name of a measured object, such as `("service", "cart")`."""


@dataclass(frozen=True, slots=True)
class OutcomeWindows:
    """Request outcomes per time window for one traffic class, endpoint or service, as float64 arrays of shape
    (windows,). Windows are [start, end)."""

    start_s: np.ndarray
    end_s: np.ndarray
    offered: np.ndarray
    cancelled: np.ndarray
    ok: np.ndarray
    good: np.ndarray
    """Requests that succeeded, within the class's latency objective if it has one."""
    ended: np.ndarray
    """Number of requests that succeeded, failed or never ended. Cancelled requests are not counted."""
    waiting: np.ndarray
    """Number of requests that were sent up to each window and never ended."""
    measured: np.ndarray
    """Whether each window begins after the warm-up."""
    slack_s: float
    """Tolerance in seconds: times that differ by less count as equal."""
    weight: np.ndarray | float = 1.0
    """In a sampled run, the most requests that one simulated request stands for in each window."""

    @property
    def length_s(self) -> np.ndarray:
        length_s: np.ndarray = self.end_s - self.start_s
        return length_s

    @property
    def finished_requests(self) -> np.ndarray:
        """Requests that actually ended in each window, without those that never did."""
        over: np.ndarray = self.ended - np.diff(self.waiting, prepend=0.0)
        return over

    @property
    def unsuccessful_requests(self) -> np.ndarray:
        bad: np.ndarray = self.ended - self.good
        return bad

    @property
    def had_requests(self) -> np.ndarray:
        """Whether each window can be judged: requests ended, arrived or were still waiting. A window with only
        cancellations cannot."""
        return np.asarray((self.ended > 0.0) | self.stalled_window_mask | (self.waiting > 0.0))

    @property
    def stalled_window_mask(self) -> np.ndarray:
        """Whether requests arrived in each window and none ended."""
        return np.asarray((self.offered > 0.0) & (self.ended == 0.0) & (self.cancelled == 0.0))

    @property
    def good_share(self) -> np.ndarray:
        """The fraction of the requests that ended in each time window that succeeded within the latency objective. A
        window in which none ended takes the value of the next window in which some did, or 0 if there is none."""
        share = np.divide(self.good, self.ended, out=np.full(len(self.ended), np.nan), where=self.ended > 0.0)
        known = np.flatnonzero(~np.isnan(share))
        return np.append(share[known], 0.0)[np.searchsorted(known, np.arange(len(share)))]


def scope_outcome_windows(run: Run, kind: str, name: str) -> OutcomeWindows:
    """Return the request outcomes per time window of one measured object, such as a traffic class; empty if the run has
    no time series for it."""
    found = (columns for _, columns in run.windows.columns_of_scopes(kind, [name]))
    return _build_windows(run, next(found, None))


def windows_by_scope(run: Run) -> dict[ScopeId, OutcomeWindows]:
    """Return the request outcomes per time window of every traffic class, of every endpoint that a traffic class calls
    (`request`), and of every service as its callers see it, with all calls to it combined and their retries
    included."""
    found = {
        (kind, name): _build_windows(run, columns)
        for kind in ("source", "request")
        for name, columns in run.windows.columns_of_kind(kind)
    }
    calls: dict[str, dict[str, np.ndarray]] = {}
    for name, columns in (call for kind in CALLS for call in run.windows.columns_of_kind(kind)):
        service = calls.setdefault(CallName.parse(name).to.service, dict.fromkeys(COLUMNS, np.zeros(len(run.windows))))
        for column in COLUMNS:
            service[column] = service[column] + columns.get(column, 0.0)
    return found | {("service", name): _build_windows(run, calls[name]) for name in sorted(calls)}


def _build_windows(run: Run, columns: Mapping[str, np.ndarray] | None) -> OutcomeWindows:
    if columns is None or not len(run.windows):
        none = np.empty(0)
        return OutcomeWindows(none, none, none, none, none, none, none, none, np.empty(0, bool), 0.0)
    start_s = run.windows.start_s
    none = np.zeros(len(run.windows))  # for a column that was not recorded
    found = [np.asarray(columns.get(column, none), dtype=float) for column in COLUMNS]
    offered, ok, good, failed, cancelled, unanswered = found
    slack_s = 1e-9 * run.duration_s
    end_s = np.append(start_s[1:], run.end_s)
    ended, measured = ok + failed + unanswered, start_s >= run.warmup_s - slack_s
    weight = np.ones(len(start_s))
    for period in run.sampled:
        overlaps = (start_s < period.end_s - slack_s) & (end_s > period.start_s + slack_s)
        weight[overlaps] = np.maximum(weight[overlaps], period.weight)
    waiting = np.cumsum(unanswered)
    return OutcomeWindows(start_s, end_s, offered, cancelled, ok, good, ended, waiting, measured, slack_s, weight)
