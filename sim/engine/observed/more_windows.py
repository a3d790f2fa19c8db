"""The kinds of series in `Run._more_windows`. Levels, such as `held` and `waiting`, are means over a window.

`instance` and `queue` count requests and messages: `offered`, `ok`, `failed`, `rejected` and `latency_mean_s`. An
instance also has the attempts as its callers saw them end: `caller_ended`, `caller_failed` and `caller_timeouts`.
`request` and `call` count the `attempts` that were sent, and the `hits` of measured requests in a cache.
"""

from collections.abc import Iterable, Sequence
from typing import Literal

import numpy as np

from sim.engine.observed.run import Run, Scope

Columns = dict[str, np.ndarray]

CORES = "cores"
"""By instance: the requests that are `waiting` for a core. Two that share one core count as one."""
REDELIVERY = "redelivery"
"""By queue. `waiting` are the messages that wait for a retry or a visibility timeout, and `held` the deliveries that
consumers still work on although their messages have expired."""
CONNECTIONS = "connections"
"""By instance, for services without a connection limit: the open connections are `held`."""
CONNECTION_LIMIT, SESSIONS = "connection limit", "sessions"
"""By instance: `held`, `waiting` and the `size` of the limit."""
ACCEPT_QUEUE = "accept queue"
"""By instance. `held` are the connections in it, apart from the requests that wait for a worker, and `size` is its
limit. `uses` are the handshakes that it drops per second, and `waiting` those that have not yet been sent again."""
LOCK = "lock"
"""By the lock's label: `held`, `waiting` and the `size`, which is the number of servers that have such a lock. The
`uses` count the requests for it, also for a shared hold."""
ROW_LOCKS = "row locks"
"""By the label of a set of locks: `held`, `waiting`, `uses`, and the utilization of each window's `busiest` lock."""
ClientLimitKind = Literal["connections", "calls", "rate"]


def client_limit_series(scope_kind: str, limited: ClientLimitKind) -> str:
    """Return the kind of series for a limit on `request`s or `call`s, whose names are those of `ClientLimit`.

    `held`, `waiting` and `uses` per second cover all clients. Each client has `size` units, plus `size_per_server` for
    each server; that is `largest_size` with all servers that were called.
    """
    return f"{limited} of {scope_kind}s"


def lock_user_series(label: str) -> str:
    """Return the kind of series that has the `held`, `waiting` and `uses` of a lock for each endpoint that takes it."""
    return f"users of the lock {label}"


def recorded(run: Run, kind: str, names: Iterable[str]) -> list[Columns]:
    """Return the series of some objects; none for brief runs."""
    series = run._more_windows
    return [columns for _, columns in series.columns_of_scopes(kind, names)] if series else []


def recorded_total(run: Run, kind: str, names: Iterable[str], column: str) -> np.ndarray:
    return sum((columns[column] for columns in recorded(run, kind, names)), np.zeros(len(run.windows)))


def recorded_rows(run: Run, kind: str, names: Sequence[str], column: str) -> np.ndarray:
    """Return a column of some objects, with shape (names, windows); zeros where it was not recorded."""
    if run._more_windows is None:
        return np.zeros((len(names), len(run.windows)))
    return run._more_windows.column_rows(kind, names, column)


def is_recorded(run: Run, kind: str) -> bool:
    """Return whether a run has any series of one kind."""
    return bool(run._more_windows and run._more_windows.column_locations.get(kind))


def recorded_names(runs: Iterable[Run], kind: str) -> list[str]:
    """Return the objects of one kind that any of the runs has."""
    blocks = (block for run in runs if run._more_windows for block in run._more_windows.blocks if block.kind == kind)
    return list(dict.fromkeys(name for block in blocks for name in block.names))


def attempts_per_call(run: Run, call: Scope) -> float:
    """Return the attempts that were sent for each call. Brief runs also count the unsent ones."""
    for columns in recorded(run, call.kind, [call.name]):
        calls = sum(own["offered"].sum() for _, own in run.windows.columns_of_scopes(call.kind, [call.name]))
        return float(columns["attempts"].sum() / max(calls, 1))
    return call.attempts.get("started", 0) / max(call.total.offered, 1)
