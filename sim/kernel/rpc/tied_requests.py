"""Tied requests: two copies of a request go to two servers, and the one that starts first cancels the other.

Each copy carries the other's address. The server that starts its copy notifies the other server, which drops its own
unless it has already started (Dean & Barroso, "The Tail at Scale", CACM 2013, "Tied requests"). These notifications
take the plain network latency and are never lost.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.rpc.filters import TIES
from sim.kernel.rpc.latency import instance_latency
from sim.kernel.state.codes import CANCEL, DATA, FLYING, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.tables import STATE

UNNOTIFIED, NOTIFIED, STARTED = range(3)
"""States of a tied copy: no cancellation in flight; a cancellation is on its way to its server; it has started."""
TIE_SALT = np.uint64(0x544945)


@kernel(void, STATE, i8)
def cancel_tied_copies(S, row):
    """Mark an attempt as started, and send cancellations to the servers that hold its tied copies."""
    task = S.task[row]
    if task.call == NONE or not S.edge[task.edge].hooks & TIES:
        return
    task.tied = STARTED
    other = S.call[task.call].first_attempt
    while other != NONE:
        if S.task[other].tied == UNNOTIFIED:
            S.task[other].tied = NOTIFIED
            latency = instance_latency(S, task.instance, S.task[other].instance, derive(task.fresh, TIE_SALT))
            schedule(S, S.now + latency, DATA, CANCEL, other, S.task[other].generation)
        other = S.task[other].sibling_next


@kernel(b1, STATE, i8)
def has_started_elsewhere(S, row):
    """Return whether the server of an arriving attempt already knows that a tied copy has started elsewhere.

    It knows if the cancellation overtook the attempt, or if the copy started before the attempt was sent.
    """
    task = S.task[row]
    if task.call == NONE or task.tied != UNNOTIFIED or not S.edge[task.edge].hooks & TIES:
        return False
    other = S.call[task.call].first_attempt
    while other != NONE and S.task[other].tied != STARTED:
        other = S.task[other].sibling_next
    return other != NONE


@kernel(void, STATE, i8)
def receive_tied_cancel(S, row):
    """Record a tied cancellation that reaches a server before the copy that it cancels."""
    if S.task[row].state == FLYING:
        S.task[row].tied = UNNOTIFIED
