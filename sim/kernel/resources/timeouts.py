"""Attempt timeouts: one list for each distinct timeout and clock drift, sorted by deadline and linked through tasks.

With a constant timeout, deadlines are in the order in which attempts start. Appending therefore keeps a list sorted,
removal takes two writes, and only the head needs an event in the heap. That event is not moved when the head is
removed: when it fires, it is rescheduled for the new head. It keeps the order word of its attempt, so that equal
deadlines expire in the order in which they were set.

Call deadlines can be inherited, so they are in no particular order. An attempt whose call deadline comes before its
timeout gets a removable entry in the processors' `armed` heap instead. So does an attempt with a read timeout.
"""

import numpy as np

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.resources.processors import sift_heap_entry, unschedule_burst_end
from sim.kernel.state.codes import BOUND, EXPIRE, LATE, NONE, TIMED, UNTIMED
from sim.kernel.state.events import pack_event_order, schedule_in_order
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.tables import ATTEMPTS, STATE

append, remove = doubly_linked_list("head", "tail", "timer_next", "timer_previous")


@kernel(i8, STATE, i8, i8, inline=True)
def timeout_list_for_attempt(S, edge, row):
    """Return the timer list for an attempt's timeout. Clients with the same clock drift share a list."""
    timer = S.edge[edge].timer
    if S.drifts:
        client = S.task[row].client_instance
        if client != NONE:
            timer += S.instance[client].drift
    return timer


@kernel(f8, STATE, i8, f8, inline=True)
def apply_clock_drift(S, client, wait_s):
    """Return the simulated seconds in which a client's clock advances by `wait_s`. The clocks of external users do not
    drift."""
    if S.drifts and client != NONE:
        return wait_s * S.instance[client].stretch
    return wait_s


@kernel(void, STATE, i8, i8, inline=True)
def start_timer(S, timer, row):
    """Add a call attempt, whose deadline is already set, to a list of pending timeouts. Among events at the same time,
    the timeout is ordered like the request message that was just sent."""
    task, list_ = S.task[row], S.timer[timer]
    task.timed = TIMED
    append(list_, S.task, row)
    task.expiry = pack_event_order(LATE, S.sequence, EXPIRE)
    if list_.armed == 0:
        list_.armed = 1
        schedule_in_order(S, task.deadline, task.expiry, timer)


@kernel(void, STATE, i8, i8)
def stop_timer(S, timer, row):
    """Remove an attempt from its timer list."""
    S.task[row].timed = UNTIMED
    remove(S.timer[timer], S.task, row)


@kernel(i8, STATE, i8, inline=True)
def pop_expired_attempt(S, timer):
    """Remove and return the attempt that has timed out, or -1, and schedule the list's next event."""
    list_ = S.timer[timer]
    row = list_.head
    if row != NONE and S.task[row].deadline <= S.now:
        stop_timer(S, timer, row)
    else:
        row = NONE
    if list_.head == NONE:
        list_.armed = 0
    else:
        first = S.task[list_.head]
        schedule_in_order(S, first.deadline, first.expiry, timer)
    return row


@kernel(void, STATE, i8, f8)
def start_timer_at(S, row, due_s):
    """Schedule attempt `row` to time out at a time of its own. `stop_deadline_timer` undoes this."""
    S.task[row].timed = BOUND
    S.armed_length += 1
    order = pack_event_order(LATE, S.sequence, EXPIRE)
    sift_heap_entry(S, S.armed_length - 1, np.float64(due_s).view(np.int64), order, ATTEMPTS + row)


@kernel(void, STATE, i8)
def start_deadline_timer(S, row):
    """Schedule attempt `row` to time out at its call's deadline."""
    start_timer_at(S, row, S.call[S.task[row].call].due)


@kernel(void, STATE, i8)
def stop_deadline_timer(S, row):
    S.task[row].timed = UNTIMED
    unschedule_burst_end(S, ATTEMPTS + row)
