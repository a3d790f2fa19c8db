"""The next event of each transfer, in an indexed binary heap.

One change of a rate can move the ends of many transfers. The kernel's own queue cannot remove events, so it only gets
one for the earliest of them.
"""

import numpy as np

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state import codes
from sim.kernel.state.bodies import body_row
from sim.kernel.state.codes import DATA
from sim.kernel.state.events import schedule
from sim.kernel.state.link_tables import TIMER_STACK
from sim.kernel.state.tables import STATE, annex


@kernel(void, STATE, i8, i8, i8)
def place_in_heap(S, t, hole, length):
    """Insert a transfer at a hole in the heap, and move it up or down as far as needed."""
    heap, transfers = annex(S).transfer_heap, annex(S).transfer
    due = transfers[t].due
    while hole > 0 and transfers[heap[(hole - 1) >> 1]].due > due:
        heap[hole] = heap[(hole - 1) >> 1]
        transfers[heap[hole]].position = hole
        hole = (hole - 1) >> 1
    while 2 * hole + 1 < length:
        child = 2 * hole + 1
        if child + 1 < length and transfers[heap[child + 1]].due < transfers[heap[child]].due:
            child += 1
        if transfers[heap[child]].due >= due:
            break
        heap[hole] = heap[child]
        transfers[heap[hole]].position = hole
        hole = child
    heap[hole] = t
    transfers[t].position = hole


@kernel(void, STATE, i8)
def reschedule(S, t):
    """Set the next event of a transfer whose progress is up to date."""
    transfer = annex(S).transfer[t]
    transfer.ends = S.now + transfer.left / transfer.rate if transfer.rate > 0.0 else np.inf
    if transfer.burst > 0.0:
        unsent = max(transfer.burst - (transfer.size - transfer.left), 0.0)
        transfer.grows = S.now + unsent / transfer.rate if transfer.rate > 0.0 and unsent < transfer.left else np.inf
    due = min(transfer.ends, min(transfer.grows, transfer.expires))
    if S.packet[transfer.packet].is_body and transfer.rate > 0.0:
        body = annex(S).body[body_row(S, S.packet[transfer.packet].task)]
        if body.packet == transfer.packet + 1 and body.buffered > 0.0:
            due = min(due, S.now + max(transfer.left - body.buffered, 0.0) / transfer.rate)
    if due != transfer.due:
        transfer.due = due
        place_in_heap(S, t, transfer.position, S.transfers.used)


@kernel(void, STATE, i8)
def add_to_heap(S, t):
    """Add the transfer that was allocated last, without an event."""
    annex(S).transfer[t].due = np.inf
    place_in_heap(S, t, S.transfers.used - 1, S.transfers.used)


@kernel(void, STATE, i8)
def remove_from_heap(S, t):
    """Remove the transfer that was freed last."""
    length, hole = S.transfers.used, annex(S).transfer[t].position
    if hole < length:
        place_in_heap(S, annex(S).transfer_heap[length], hole, length)


@kernel(void, STATE)
def forget_fired_timers(S):
    network = S.network
    while network.timers > 0 and network.timer_s[network.timers - 1] <= S.now:
        network.timers -= 1


@kernel(void, STATE)
def set_timer(S):
    """Schedule an event for the earliest transfer, unless a pending one comes no later."""
    if S.transfers.used == 0:
        return
    network, due = S.network, annex(S).transfer[annex(S).transfer_heap[0]].due
    if due < (network.timer_s[network.timers - 1] if network.timers > 0 else np.inf):
        network.timers = min(network.timers + 1, TIMER_STACK)  # a forgotten event only fires in vain
        network.timer_s[network.timers - 1] = due
        schedule(S, max(due, S.now), DATA, codes.TRANSFER_DUE, 0, 0)
