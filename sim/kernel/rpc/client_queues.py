"""Delayed attempts: calls that wait for a backoff, or in a client-side queue.

An edge with a filter that `queues` has one queue for each client, stored in that filter's cell.
"""

import numpy as np

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.metrics import meters
from sim.kernel.resources.timeouts import apply_clock_drift
from sim.kernel.rpc.filters import KEEPS_SLOT, first_filter_cell
from sim.kernel.rpc.read_timeouts import longest_silence_s
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.tables import STATE, annex

MIN_WAIT_S = 1e-8
"""Smallest wait, in seconds, that still advances the clock in a run of up to three years."""
COLD_START_POLL_S = 0.05
"""Polling interval, in seconds, of an attempt that waits for a service's first instance."""
append, remove = doubly_linked_list("first", "last", "after", "before")


@kernel(void, STATE, i8, f8)
def schedule_attempt(S, call_row, wait_s):
    """Schedule a call's next attempt in `wait_s` seconds or at its deadline, replacing any earlier schedule."""
    call = S.call[call_row]
    call.generation += 1
    call.copies = 0
    time = min(S.now + apply_clock_drift(S, call.client, wait_s), call.due)
    if time < np.inf:
        schedule(S, time, codes.LATE if call.due <= time else DATA, codes.RETRY, call_row, call.generation)


@kernel(f8, STATE, i8)
def cold_start_wait(S, call_row):
    """Return the seconds until a call to a service scaled to zero polls again, as in Knative's activator.

    0 means that the call may proceed, and a negative value that it has timed out.
    """
    call = S.call[call_row]
    edge = S.edge[call.edge]
    service = S.service[edge.service]
    held, call.held = call.held, 0
    if S.listing[S.channel[call.channel].listing].count > 0 or (call.attempt == 0 and call.endpoint != NONE):
        return 0.0
    left = min(service.holds_for, longest_silence_s(S, call.edge)) - held * COLD_START_POLL_S
    if left < MIN_WAIT_S:
        return -1.0 - codes.TIMEOUT
    wait_s = min(COLD_START_POLL_S, left)
    call.held = held + 1
    service.held_area += wait_s
    return wait_s


@kernel(i8, STATE, i8)
def client_queue_cell(S, call_row):
    """Return the row of the filter state table that holds the client-side queue in which a call waits before it is
    sent."""
    return first_filter_cell(S, call_row) + S.edge[S.call[call_row].edge].client_queue


@kernel(i8, STATE, i8, inline=True)
def _limit_meter(S, call_row):
    return annex(S).flow[S.call[call_row].edge].limit_meter


@kernel(void, STATE, i8)
def count_attempt_sent(S, call_row):
    """Count an attempt as in flight for its client-side queue, unless its call has a slot already."""
    waiter = annex(S).waiter[call_row]
    if waiter.has_slot:
        return
    waiter.has_slot = S.edge[S.call[call_row].edge].hooks & KEEPS_SLOT != 0
    S.cell[client_queue_cell(S, call_row)].out += 1
    meters.change_level(S, _limit_meter(S, call_row), meters.HELD, 1)
    meters.count_use(S, _limit_meter(S, call_row))


@kernel(void, STATE, i8, i8)
def count_attempt_ended(S, call_row, server):
    """Count an attempt to `server` as finished, and wake the first queued call that may use that server."""
    if annex(S).waiter[call_row].has_slot:
        return
    queue = S.cell[client_queue_cell(S, call_row)]
    queue.out -= 1
    meters.change_level(S, _limit_meter(S, call_row), meters.HELD, -1)
    wake_next_waiter(S, queue.first, server)


@kernel(void, STATE, i8, i8)
def wake_next_waiter(S, row, server):
    """Wake the first queued call, starting at `row`, that is not waiting for a server other than `server`."""
    while row != NONE and server != NONE and annex(S).waiter[row].server not in (NONE, server):
        row = annex(S).waiter[row].after
    if row != NONE:
        schedule_attempt(S, row, 0.0)


@kernel(void, STATE, i8, f8, i8)
def wait_in_client_queue(S, call_row, wait_s, server):
    """Queue a call at its client, optionally for one specific server.

    It tries again after `wait_s` seconds, or when it is first in the queue and an attempt ends.
    """
    waiter = annex(S).waiter[call_row]
    if waiter.since == 0.0:
        queue = S.cell[client_queue_cell(S, call_row)]
        waiter.since = max(S.now, 1e-300)
        queue.waiting += 1
        meters.change_level(S, _limit_meter(S, call_row), meters.WAITING, 1)
        append(queue, annex(S).waiter, call_row)
    elif waiter.server not in (NONE, server):  # its session has moved, so others may have too
        wake_next_waiter(S, waiter.after, waiter.server)
    waiter.server = server
    schedule_attempt(S, call_row, max(wait_s, MIN_WAIT_S))


@kernel(void, STATE, i8)
def leave_client_queue(S, call_row):
    """Remove a call from its client-side queue, if queued. Wake the next if it was first or waited for one server."""
    waiter = annex(S).waiter[call_row]
    if waiter.since == 0.0:
        return
    queue = S.cell[client_queue_cell(S, call_row)]
    if queue.first == call_row or waiter.server != NONE:
        wake_next_waiter(S, waiter.after, waiter.server)
    waiter.since = 0.0
    queue.waiting -= 1
    meters.change_level(S, _limit_meter(S, call_row), meters.WAITING, -1)
    remove(queue, annex(S).waiter, call_row)


@kernel(void, STATE, i8)
def count_call_ended(S, call_row):
    """Remove a call that ends from its client-side queue, and free the slot that it has kept."""
    leave_client_queue(S, call_row)
    if annex(S).waiter[call_row].has_slot:
        annex(S).waiter[call_row].has_slot = 0
        count_attempt_ended(S, call_row, NONE)


@kernel(i8, STATE, i8)
def count_in_flight(S, call_row):
    """Return the number of attempts in flight of all calls that share this call's queue."""
    return S.cell[client_queue_cell(S, call_row)].out


@kernel(i8, STATE, i8)
def count_queued_ahead(S, call_row):
    """Return the number of calls queued ahead of this one."""
    if annex(S).waiter[call_row].since == 0.0:
        return S.cell[client_queue_cell(S, call_row)].waiting
    count, row = 0, annex(S).waiter[call_row].before
    while row != NONE:
        count += 1
        row = annex(S).waiter[row].before
    return count


@kernel(i8, STATE, i8)
def count_other_waiters(S, call_row):
    """Return the number of calls in this call's queue, excluding itself."""
    return S.cell[client_queue_cell(S, call_row)].waiting - (annex(S).waiter[call_row].since > 0.0)


@kernel(f8, STATE, i8)
def time_queued_s(S, call_row):
    """Return the seconds that a call has been queued, by its client's clock."""
    if annex(S).waiter[call_row].since == 0.0:
        return 0.0
    return (S.now - annex(S).waiter[call_row].since) / apply_clock_drift(S, S.call[call_row].client, 1.0)
