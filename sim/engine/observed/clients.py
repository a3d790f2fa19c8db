"""The availability of tenants and of long-lived connections, as a run's event log holds it."""

import json
import math
from collections.abc import Collection
from typing import Any, NamedTuple

import numpy as np

from sim.engine.observed.period_table import CLIENT_TIME, DISCONNECTED_TIME
from sim.engine.observed.run import Run, Scope

TENANTS, CONNECTED = "tenant_counts", "connection_counts"
"""Events that are logged for a traffic class when a run ends, first for the measured interval and then for each span
that a claim names. The JSON has `span`, and `active`, `affected` and `down` tenants; or `clients`, the mean and
the most `disconnected`, the connections `broken`, and their `backend`, with `is_backend_named` if the scenario
names it."""
GATHERED = "answer_counts"
"""Logged likewise, with the `answers` that `scatter` and `broadcast` steps gathered, and how many were `incomplete`."""
AFFECTED_BELOW, DOWN_BELOW = 0.99, 0.1
"""A tenant is affected below this share of good requests, or below its class's objective; and down below the second."""


def client_counts(
    run: Run, event: str, sources: Collection[str], span: tuple[float, float] | None = None
) -> list[dict[str, Any]]:
    """Return the counts of each of these traffic classes that has any."""
    logged = [json.loads(line.detail) for line in run.logged(event) if line.subject in sources]
    return [counts for counts in logged if counts["span"] == list(span or logged[0]["span"])]


class ClientTime(NamedTuple):
    """Seconds, summed over long-lived clients. A client is disconnected from the moment at which its connection dies,
    even if it notices that later."""

    disconnected_s: float = 0.0
    total_s: float = 0.0

    @classmethod
    def of_scope(cls, scope: Scope) -> ClientTime:
        """Return the time in the periods from which a scope was merged."""
        return cls(scope.work.get(DISCONNECTED_TIME, 0.0), scope.work.get(CLIENT_TIME, 0.0))

    @property
    def disconnected_share(self) -> float:
        return self.disconnected_s / (self.total_s or math.nan)

    def as_work(self) -> dict[str, float]:
        return {DISCONNECTED_TIME: self.disconnected_s, CLIENT_TIME: self.total_s} if self.total_s else {}


def client_time(run: Run, source: str, span: tuple[float, float] | None = None) -> ClientTime:
    """Return the time of a traffic class's clients in the whole run or in a claim's span; 0 unless it is long-lived."""
    for counts in client_counts(run, CONNECTED, [source], span):
        length_s = counts["span"][1] - counts["span"][0]
        return ClientTime(counts["disconnected"] * length_s, counts["clients"] * length_s)
    scope = run.scope_of.get(("source", source))  # a run that is restricted to some periods has no log
    return ClientTime.of_scope(scope) if scope else ClientTime()


def connected_shares(run: Run, source: str, starts_s: np.ndarray, ends_s: np.ndarray) -> np.ndarray | None:
    """Return the share of connected clients in some time ranges, or None if the run has no such periods."""
    table = run._flow_periods
    if table is None or CLIENT_TIME not in table.work:
        return None
    own = [key.source == source for key in table.work_keys]
    running_s = (
        np.append(0.0, table.work[name][:, own].sum(axis=1).cumsum()) for name in (DISCONNECTED_TIME, CLIENT_TIME)
    )
    disconnected_s, total_s = (
        np.diff(np.interp([starts_s, ends_s], table.edges_s, one), axis=0)[0] for one in running_s
    )
    return np.asarray(1.0 - disconnected_s / np.where(total_s > 0.0, total_s, np.nan)) if total_s.any() else None
