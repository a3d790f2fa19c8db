"""Tied requests: two copies of a request at two servers, of which the one that begins first calls the other off.

Each copy carries the address of the other. The server that begins one tells the other server, which drops its copy if
it has not begun that by then (Dean & Barroso, "The Tail at Scale", CACM 2013, "Tied requests"). These messages take
the network's plain latency and are not lost.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.rpc.filters import TIES
from sim.kernel.rpc.latency import instance_latency
from sim.kernel.state.codes import CANCEL, DATA, FLYING, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.tables import STATE

UNTOLD, TOLD, BEGUN = range(3)
"""Of a copy: nothing is known about the other; a message about it is on its way to the server; this copy has begun."""
TIE = np.uint64(0x544945)


@kernel(void, STATE, i8)
def call_others_off(S, row):
    """A server begins an attempt: it tells those that have a copy of it."""
    task = S.task[row]
    if task.call == NONE or not S.edge[task.edge].hooks & TIES:
        return
    task.tied = BEGUN
    other = S.call[task.call].first_attempt
    while other != NONE:
        if S.task[other].tied == UNTOLD:
            S.task[other].tied = TOLD
            latency = instance_latency(S, task.instance, S.task[other].instance, derive(task.fresh, TIE))
            schedule(S, S.now + latency, DATA, CANCEL, other, S.task[other].generation)
        other = S.task[other].sibling_next


@kernel(b1, STATE, i8)
def is_called_off(S, row):
    """Does a server that an attempt reaches know already that a copy has begun elsewhere?

    It does if the message overtook the attempt, or if the copy had begun before the attempt was sent.
    """
    task = S.task[row]
    if task.call == NONE or task.tied != UNTOLD or not S.edge[task.edge].hooks & TIES:
        return False
    other = S.call[task.call].first_attempt
    while other != NONE and S.task[other].tied != BEGUN:
        other = S.task[other].sibling_next
    return other != NONE


@kernel(void, STATE, i8)
def hear(S, row):
    """A server hears that the other copy has begun, and notes it if its own copy has not arrived yet."""
    if S.task[row].state == FLYING:
        S.task[row].tied = UNTOLD
