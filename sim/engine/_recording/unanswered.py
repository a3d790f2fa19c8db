"""Find the calls that were still open when the run ended, and those that can never be answered.

A call to a dead host without a timeout waits forever (`SILENT`). A worker pool deadlocks if all its workers wait for
another worker of the same pool (github.com/r2dbc/r2dbc-pool, issue 213, shows this for connections).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from sim.engine._recording.scopes import ScopeGrouping
from sim.engine._tables.lowered import KernelTables
from sim.kernel.state.codes import COHORT, FREE, IN_CALL, IN_JOIN, NONE, QUEUED, SILENT, THREADS


def open_calls(tables: KernelTables) -> np.ndarray:
    """Rows of all calls and requests that have not ended."""
    calls, rows = tables.state["call"], tables.state["calls"]
    is_open = np.ones(int(rows["length"]), bool)
    following, row = calls["next"][: len(is_open)].tolist(), int(rows["free"])
    while row != NONE:
        is_open[row], row = False, following[row]
    return np.flatnonzero(is_open)


def count_open_calls_by_window(
    tables: KernelTables, groupings: Sequence[ScopeGrouping], ends_s: np.ndarray
) -> np.ndarray:
    """Count the calls that never ended, by the time window in which they began and by measured object; shape (windows,
    objects of all `groupings`). `ends_s` begins with the start of the first window."""
    calls, rows = tables.state["call"], open_calls(tables)
    found = np.zeros((len(ends_s) - 1, sum(len(grouping.names) for grouping in groupings)), np.int64)
    if not len(rows):
        return found
    stats = tables.state["edge"]["stat"][calls["edge"][rows]]
    windows = np.searchsorted(ends_s, calls["started"][rows], side="right") - 1
    first = 0
    for grouping in groupings:
        inside = (grouping.group[stats] >= 0) & (windows < len(found))
        np.add.at(found, (windows[inside], first + grouping.group[stats[inside]]), 1)
        first += len(grouping.names)
    return found


def omitted_requests(tables: KernelTables, end_s: float) -> dict[str, float]:
    """Estimate, per closed-loop traffic class, how many requests its users did not send because they were stuck waiting
    for a response, at the rate of the users who were served. Counting only sent requests would hide the outage (Tene's
    "coordinated omission")."""
    S, start_s = tables.state, tables.model.run.warmup_s
    if not S["source"]["users"][: len(tables.model.sources)].any():
        return {}
    rows, found = open_calls(tables), {}
    calls = S["call"][rows]
    for number, source in enumerate(tables.model.sources):
        users = int(S["source"][number]["users"])
        mine = (calls["user"] != NONE) & (S["user"]["source"][calls["user"]] == number) & (calls["started"] <= end_s)
        waited_s = end_s - np.maximum(calls["started"][mine], start_s)
        sent = sum(
            int(S["stat"][int(S["edge"][row]["stat"])]["offered"][COHORT]) for row in _root_edges(tables, source.name)
        )
        served_s = users * (end_s - start_s) - float(waited_s.sum())
        if users and sent and served_s > 0.0 and len(waited_s):
            found[source.name] = float(np.maximum(waited_s * sent / served_s - 1.0, 0.0).sum())
    return found


def _root_edges(tables: KernelTables, source: str) -> Iterator[int]:
    """Return the call edges that carry a traffic class's requests."""
    return (row for row, edge in enumerate(tables.edges) if edge.is_root and edge.client == f"source:{source}")


def count_calls_to_dead_hosts(tables: KernelTables) -> dict[str, int]:
    """Count the calls that wait for a dead host without a timeout or deadline, by `caller → service.endpoint`."""
    S = tables.state
    tasks = S["task"][: int(S["tasks"]["length"])]
    calls = tasks["call"][(tasks["state"] == SILENT) & (tasks["call"] != NONE)]
    if not len(calls):
        return {}
    calls = np.unique(calls)
    calls = calls[S["call"]["ticket"][calls] >= NONE]  # a broker's deliveries end with the connection
    edges = S["call"]["edge"][calls]
    for_ever = (S["edge"]["timer"][edges] == NONE) & np.isinf(S["call"]["due"][calls])
    return dict(Counter(tables.edges[edge].name for edge in edges[for_ever].tolist()))


def deadlocked_worker_pools(tables: KernelTables) -> list[str]:
    """Return the deadlocked instances: all their workers wait, without a timeout and perhaps indirectly, for a free
    worker of the same instance."""
    S = tables.state
    instances = S["instance"][: len(tables.instance_row)]
    full = (instances["model"] == THREADS) & (instances["busy_workers"] >= instances["workers"])
    stuck = set(np.flatnonzero(full & (instances["queue_length"] > 0)).tolist())
    if not stuck:
        return []
    tasks = S["task"][: int(S["tasks"]["length"])]
    holders = np.flatnonzero((tasks["holds_worker"] == 1) & (tasks["state"] != FREE) & (tasks["parent"] == NONE))
    waits = [
        (at, _awaited_instance(S, task)) for at, task in zip(tasks["instance"][holders], holders.tolist(), strict=True)
    ]
    before = None
    while stuck and stuck != before:
        before = stuck
        stuck = stuck - {at for at, awaited in waits if awaited not in before}
    next_to = {at: {awaited for where, awaited in waits if where == at} for at in stuck}
    return [name for name, row in tables.instance_row.items() if row in stuck and _is_on_cycle(row, next_to)]


def _is_on_cycle(start: int, next_to: dict[int, set[int]]) -> bool:
    reached, left = set[int](), set(next_to[start])
    while left:
        reached |= left
        left = {further for at in left for further in next_to[at]} - reached
    return start in reached


def _awaited_instance(S: Any, task: int) -> int:
    """Return the instance at which a task's call is queued for a free worker with no timeout, or -1 if there is
    none."""
    state = S["task"]["state"][task]
    if state == IN_JOIN:
        branch = int(S["task"]["first_branch"][task])
        while branch != NONE:
            if (found := _awaited_instance(S, branch)) != NONE:
                return found
            branch = int(S["task"]["sibling_next"][branch])
    if state != IN_CALL:
        return NONE
    call = int(S["task"]["awaits"][task])
    attempt = int(S["call"]["first_attempt"][call])
    has_limit = S["edge"]["timer"][S["call"]["edge"][call]] != NONE or not np.isinf(S["call"]["due"][call])
    if attempt == NONE or has_limit:
        return NONE
    return (
        int(S["task"]["instance"][attempt]) if S["task"]["state"][attempt] == QUEUED else _awaited_instance(S, attempt)
    )
