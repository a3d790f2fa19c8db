"""Calls that wait for each other for ever.

Calls of a process that miss the same key share one call to the servers. If the work for that call comes back to the
same process, it waits for itself. Go's `singleflight` has this deadlock too, and so have servers with `groupcache` that
ask each other for a key. Only a timeout or a deadline ends it.
"""

from __future__ import annotations

from graphlib import CycleError, TopologicalSorter
from typing import Any

import numpy as np

from sim.core.names import CallName
from sim.engine.lowered import Lowered
from sim.kernel.rpc.caches import LEADS
from sim.kernel.state.codes import NONE


def deadlock(tables: Lowered) -> list[str]:
    """The calls of one cycle, such as `shop.main → stock.main`; nothing if there is none."""
    S = tables.state
    calls, flights = S["call"], S["flight"]
    before: dict[int, set[int]] = {}
    """The leading calls that must end before a leading call can end."""
    for leader in np.flatnonzero(flights["role"][: int(S["calls"]["length"])] == LEADS).tolist():
        waiting = int(flights["after"][leader])
        while waiting != leader:
            for call in _served(S, waiting):
                before.setdefault(call, set()).add(leader)
            waiting = int(flights["after"][waiting])
    try:
        TopologicalSorter(before).prepare()
    except CycleError as error:
        edges = [tables.edges[calls["edge"][call]] for call in error.args[1][1:]]
        return list(dict.fromkeys(str(CallName(edge.caller, edge.to)) for edge in edges))
    return []


def _served(S: Any, call: int) -> list[int]:
    """The leading calls that wait until this one ends, up to the first with a limit of time."""
    calls, tasks, found = S["call"], S["task"], []
    while calls["due"][call] == np.inf and (task := int(calls["task"][call])) != NONE:
        while tasks["parent"][task] != NONE:
            task = int(tasks["parent"][task])
        call = int(tasks["call"][task])
        if call == NONE or S["edge"]["timer"][calls["edge"][call]] != NONE:
            break
        if S["flight"]["role"][call] == LEADS:
            found.append(call)
    return found
