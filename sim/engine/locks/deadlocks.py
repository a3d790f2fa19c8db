"""Detect calls that wait for each other forever.

Calls of one process that miss the same cache key share one request. If serving that request calls back into the same
process, it waits for itself. Go's `singleflight` and peers of `groupcache` have this deadlock too. Only a timeout or a
deadline ends it.
"""

from graphlib import CycleError, TopologicalSorter
from typing import Any

import numpy as np

from sim.core.names import CallName
from sim.engine.tables.lowered import KernelTables
from sim.kernel.rpc.caches import LEADS
from sim.kernel.state.codes import NONE


def find_deadlock(tables: KernelTables) -> list[str]:
    """Return the calls of one deadlock cycle, such as `shop.main → stock.main`, or an empty list."""
    S = tables.state
    calls, flights = S["call"], S["flight"]
    before: dict[int, set[int]] = {}
    """For each call that leads a group of coalesced calls, the other leading calls that must end before it can end."""
    for leader in np.flatnonzero(flights["role"][: int(S["calls"]["length"])] == LEADS).tolist():
        waiting = int(flights["after"][leader])
        while waiting != leader:
            for call in _waiting_single_flight_leaders(S, waiting):
                before.setdefault(call, set()).add(leader)
            waiting = int(flights["after"][waiting])
    try:
        TopologicalSorter(before).prepare()
    except CycleError as error:
        edges = [tables.edges[calls["edge"][call]] for call in error.args[1][1:]]
        return list(dict.fromkeys(str(CallName(edge.caller, edge.callee_endpoint)) for edge in edges))
    return []


def _waiting_single_flight_leaders(S: Any, call: int) -> list[int]:
    """Return the calls that wait for `call` and on which other coalesced (single-flight) calls wait, up to the first
    that has a timeout or deadline."""
    calls, tasks, found = S["call"], S["task"], []
    while calls["due"][call] == np.inf and (task := int(calls["task"][call])) != NONE:
        while (waiting := _waiting_task(tasks, task)) != NONE:
            task = waiting
        call = int(tasks["call"][task])
        if call == NONE or S["edge"]["timer"][calls["edge"][call]] != NONE:
            break
        if S["flight"]["role"][call] == LEADS:
            found.append(call)
    return found


def _waiting_task(tasks: np.ndarray, row: int) -> int:
    """Return the parent of a branch, or the sender that awaits the reply to a channel's work item; otherwise NONE."""
    task = tasks[row]
    if task["parent"] != NONE:
        return int(task["parent"])
    is_work_item, sender = task["edge"] == NONE and task["holds_worker"] > 0, int(task["carries"])
    is_awaited = is_work_item and sender != NONE and tasks["generation"][sender] == task["carries_generation"]
    return sender if is_awaited else NONE
