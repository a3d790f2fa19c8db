"""Calls that were still open when the run ended, and those among them that nobody will ever answer.

A dead host says nothing, so a call to it without a timeout waits for ever (`SILENT`). And where requests hold a worker
while they wait for another worker of the same pool, all of them may do so at once: then none goes on
(github.com/r2dbc/r2dbc-pool, issue 213, shows it for connections).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from sim.engine.lowered import Lowered
from sim.engine.scopes import Grouping
from sim.kernel.state.codes import COHORT, FREE, IN_CALL, IN_JOIN, NONE, QUEUED, SILENT, THREADS


def open_calls(tables: Lowered) -> np.ndarray:
    """Rows of all calls and requests that have not ended."""
    calls, rows = tables.state["call"], tables.state["calls"]
    is_open = np.ones(int(rows["length"]), bool)
    following, row = calls["next"][: len(is_open)].tolist(), int(rows["free"])
    while row != NONE:
        is_open[row], row = False, following[row]
    return np.flatnonzero(is_open)


def unanswered(tables: Lowered, groupings: Sequence[Grouping], ends_s: np.ndarray) -> np.ndarray:
    """Calls that have not ended, by the window in which they began and by thing, shape (windows, things of all
    groupings). `ends_s` begins with the start of the first window."""
    calls, rows = tables.state["call"], open_calls(tables)
    found = np.zeros((len(ends_s) - 1, sum(len(of.names) for of in groupings)), np.int64)
    stats = tables.state["edge"]["stat"][calls["edge"][rows]]
    windows = np.searchsorted(ends_s, calls["started"][rows], side="right") - 1
    first = 0
    for of in groupings:
        inside = (of.group[stats] >= 0) & (windows < len(found))
        np.add.at(found, (windows[inside], first + of.group[stats[inside]]), 1)
        first += len(of.names)
    return found


def unasked(tables: Lowered, end_s: float) -> dict[str, float]:
    """By closed source, the requests of the cohort that its users did not send because they waited for ever: one for
    each time in which a user who is served sends one. Counting only what was sent would hide an outage from its users
    (Tene's "coordinated omission")."""
    S, start_s = tables.state, tables.model.run.warmup_s
    rows, found = open_calls(tables), {}
    calls = S["call"][rows]
    for number, source in enumerate(tables.model.sources):
        users = int(S["source"][number]["users"])
        mine = (calls["user"] != NONE) & (S["user"]["source"][calls["user"]] == number) & (calls["started"] <= end_s)
        waited_s = end_s - np.maximum(calls["started"][mine], start_s)
        sent = sum(
            int(S["stat"][int(S["edge"][row]["stat"])]["offered"][COHORT]) for row in _roots(tables, source.name)
        )
        served_s = users * (end_s - start_s) - float(waited_s.sum())
        if users and sent and served_s > 0.0 and len(waited_s):
            found[source.name] = float(np.maximum(waited_s * sent / served_s - 1.0, 0.0).sum())
    return found


def _roots(tables: Lowered, source: str) -> Iterator[int]:
    """Edges along which its requests go."""
    return (row for row, edge in enumerate(tables.edges) if edge.is_root and edge.client == f"source:{source}")


def never_answered(tables: Lowered) -> dict[str, int]:
    """How many calls wait for a dead host without any limit of time, by `caller → service.endpoint`."""
    S = tables.state
    tasks = S["task"][: int(S["tasks"]["length"])]
    calls = np.unique(tasks["call"][(tasks["state"] == SILENT) & (tasks["call"] != NONE)])
    calls = calls[S["call"]["ticket"][calls] >= NONE]  # a broker's deliveries end with the connection
    edges = S["call"]["edge"][calls]
    for_ever = (S["edge"]["timer"][edges] == NONE) & np.isinf(S["call"]["due"][calls])
    return dict(Counter(tables.edges[edge].name for edge in edges[for_ever].tolist()))


def stuck_pools(tables: Lowered) -> list[str]:
    """Instances all of whose workers wait, without a limit of time, for a free worker of the same instance, perhaps by
    way of others."""
    S = tables.state
    instances = S["instance"][: len(tables.instance_row)]
    full = (instances["model"] == THREADS) & (instances["busy_workers"] >= instances["workers"])
    stuck = set(np.flatnonzero(full & (instances["queue_length"] > 0)).tolist())
    if not stuck:
        return []
    tasks = S["task"][: int(S["tasks"]["length"])]
    holders = np.flatnonzero((tasks["holds_worker"] == 1) & (tasks["state"] != FREE) & (tasks["parent"] == NONE))
    waits = [(at, _awaited(S, task)) for at, task in zip(tasks["instance"][holders], holders.tolist(), strict=True)]
    before = None
    while stuck and stuck != before:
        before = stuck
        stuck = stuck - {at for at, awaited in waits if awaited not in before}
    next_to = {at: {awaited for where, awaited in waits if where == at} for at in stuck}
    return [name for name, row in tables.instance_row.items() if row in stuck and _comes_back(row, next_to)]


def _comes_back(start: int, next_to: dict[int, set[int]]) -> bool:
    reached, left = set[int](), set(next_to[start])
    while left:
        reached |= left
        left = {further for at in left for further in next_to[at]} - reached
    return start in reached


def _awaited(S: Any, task: int) -> int:
    """The instance for whose worker a task waits without a limit of time; -1: for none."""
    state = S["task"]["state"][task]
    if state == IN_JOIN:
        branch = int(S["task"]["first_branch"][task])
        while branch != NONE:
            if (found := _awaited(S, branch)) != NONE:
                return found
            branch = int(S["task"]["sibling_next"][branch])
    if state != IN_CALL:
        return NONE
    call = int(S["task"]["awaits"][task])
    attempt = int(S["call"]["first_attempt"][call])
    has_limit = S["edge"]["timer"][S["call"]["edge"][call]] != NONE or not np.isinf(S["call"]["due"][call])
    if attempt == NONE or has_limit:
        return NONE
    return int(S["task"]["instance"][attempt]) if S["task"]["state"][attempt] == QUEUED else _awaited(S, attempt)
