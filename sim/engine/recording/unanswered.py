"""Find the calls that were still open when the run ended, and those that can never be answered.

A call without a timeout waits for a dead host (`SILENT`) until that returns or TCP gives up, and for ever if the host
had accepted it. A worker pool deadlocks if all its workers wait for another worker of the same pool
(github.com/r2dbc/r2dbc-pool, issue 213, shows this for connections).
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from sim.engine.observed.run import Scope
from sim.engine.recording.scopes import ScopeGrouping
from sim.engine.tables.lowered import KernelTables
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


class HungUsers(NamedTuple):
    """The closed-loop users of one traffic class and region who still wait for a response at the end of a run.

    Had they been served, they would have sent further requests at the rate of the other users. Counting only the sent
    requests would hide the outage (Tene's "coordinated omission").
    """

    source: str
    edge_shares: dict[int, float]
    """The share of their requests that goes to each endpoint, by the row of its call edge."""
    rate_per_s: float
    """The request rate of one user."""
    due_s: np.ndarray
    """For each user, the time from which its next requests are missing; ascending."""

    def unsent_until(self, times_s: np.ndarray) -> np.ndarray:
        """Return the number of requests that they have not sent up to each time."""
        overdue = self.due_s.searchsorted(times_s)
        return np.asarray(self.rate_per_s * (overdue * times_s - np.append(0.0, self.due_s.cumsum())[overdue]))

    def unsent(self, end_s: float) -> float:
        return float(self.unsent_until(np.array([end_s]))[0])


def find_hung_users(tables: KernelTables, end_s: float) -> list[HungUsers]:
    state, start_s = tables.state, tables.model.run.warmup_s
    if not state["source"]["users"][: len(tables.model.sources)].any():
        return []
    calls, found = state["call"][open_calls(tables)], []
    calls = calls[(calls["user"] != NONE) & (calls["started"] <= end_s)]
    for number, source in enumerate(tables.model.sources):
        own = calls[state["user"]["source"][calls["user"]] == number]
        since_s = np.maximum(own["started"], start_s)
        sent = {row: _measured_requests(tables, row) for row in _root_edges(tables, source.name)} if len(own) else {}
        served_s = int(state["source"][number]["users"]) * (end_s - start_s) - float((end_s - since_s).sum())
        if not (any(sent.values()) and served_s > 0.0):
            continue
        rate_per_s = sum(sent.values()) / served_s
        regions = np.array([tables.edges[row].caller.region for row in own["edge"].tolist()])
        for region in dict.fromkeys(regions.tolist()):
            due_s = np.sort(since_s[regions == region]) + 1.0 / rate_per_s
            found.append(HungUsers(source.name, _endpoint_mix(tables, sent, region), rate_per_s, due_s))
    return found


def count_unsent_requests(
    tables: KernelTables, scopes: Sequence[Scope], hung: Sequence[HungUsers], end_s: float
) -> None:
    """Set `Scope.unasked` of the traffic classes, of their endpoints, and of their requests with all their work."""
    unsent = defaultdict[tuple[str, str], float](float)
    for users in hung:
        unsent["source", users.source] += users.unsent(end_s)
        unsent["done", users.source] += users.unsent(end_s)
        for row, share in users.edge_shares.items():
            unsent["request", tables.edges[row].name] += share * users.unsent(end_s)
    for scope in scopes if unsent else ():
        scope.unasked = unsent.get((scope.kind, scope.name), 0.0)


def _measured_requests(tables: KernelTables, edge: int) -> int:
    return int(tables.state["stat"][int(tables.state["edge"][edge]["stat"])]["offered"][COHORT])


def _endpoint_mix(tables: KernelTables, sent: Mapping[int, int], region: str) -> dict[int, float]:
    """Return the share of each edge from one region. If that region has sent nothing, its edges share equally."""
    own = {row: count for row, count in sent.items() if tables.edges[row].caller.region == region}
    total = sum(own.values())
    return {row: count / total if total else 1.0 / len(own) for row, count in own.items()}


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
