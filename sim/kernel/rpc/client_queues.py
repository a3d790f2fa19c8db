"""When calls start their next attempt: after a wait, or when their turn comes in a line at their client.

An edge with a filter that `queues` has a line for each of its clients. It stands in that filter's cell.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.resources.timeouts import on_clock
from sim.kernel.rpc.filters import cells_of
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import linked
from sim.kernel.state.tables import STATE

LEAST_WAIT_S = 1e-8
"""Moves the clock of any run of up to three years."""
HOLD_S = 0.05
"""An attempt that waits for a service's first instance looks so often whether there is one."""
append, remove = linked("first", "last", "after", "before")


@kernel(void, STATE, i8, f8)
def plan_attempt(S, call_row, wait_s):
    """The call's next attempt starts after so many seconds, whatever was planned before, or at its deadline."""
    call = S.call[call_row]
    call.generation += 1
    call.copies = 0
    time = min(S.now + on_clock(S, call.client, wait_s), call.due)
    if time < np.inf:
        schedule(S, time, codes.LATE if call.due <= time else DATA, codes.RETRY, call_row, call.generation)


@kernel(f8, STATE, i8)
def hold(S, call_row):
    """How many seconds a call to a service that scales to zero waits before it looks again, as at Knative's activator.
    0: it may go; below 0: its time is up."""
    call = S.call[call_row]
    edge = S.edge[call.edge]
    service = S.service[edge.service]
    held, call.held = call.held, 0
    if S.listing[S.channel[call.channel].listing].count > 0 or (call.attempt == 0 and call.endpoint != NONE):
        return 0.0
    left = (service.holds_for if edge.timer == NONE else min(service.holds_for, edge.timeout)) - held * HOLD_S
    if left < LEAST_WAIT_S:
        return -1.0 - codes.TIMEOUT
    wait_s = min(HOLD_S, left)
    call.held = held + 1
    service.held_area += wait_s
    return wait_s


@kernel(i8, STATE, i8)
def line_of(S, call_row):
    """The cell that has the line of a call."""
    return cells_of(S, call_row) + S.edge[S.call[call_row].edge].line


@kernel(void, STATE, i8)
def count_sent(S, call_row):
    """An attempt of a call has left."""
    S.cell[line_of(S, call_row)].out += 1


@kernel(void, STATE, i8, i8)
def count_ended(S, call_row, server):
    """An attempt of a call at a server has ended: the first in its line that may go there is asked."""
    line = S.cell[line_of(S, call_row)]
    line.out -= 1
    ask_next(S, line.first, server)


@kernel(void, STATE, i8, i8)
def ask_next(S, row, server):
    """Ask a call that stands in line again, now; or the next one behind it that does not wait for another server."""
    while row != NONE and server != NONE and S.place[row].server not in (NONE, server):
        row = S.place[row].after
    if row != NONE:
        plan_attempt(S, row, 0.0)


@kernel(void, STATE, i8, f8, i8)
def wait_in_line(S, call_row, wait_s, server):
    """The call stands in line, and asks again after so many seconds, or when an attempt has ended and it is first.
    It may wait for one server."""
    place = S.place[call_row]
    if place.since == 0.0:
        line = S.cell[line_of(S, call_row)]
        place.since = max(S.now, 1e-300)
        line.waiting += 1
        append(line, S.place, call_row)
    elif place.server not in (NONE, server):  # its session has moved: so may those of others
        ask_next(S, place.after, place.server)
    place.server = server
    plan_attempt(S, call_row, max(wait_s, LEAST_WAIT_S))


@kernel(void, STATE, i8)
def leave_line(S, call_row):
    """The call does not wait any more, if it did. If it was the first, or waited for one server, the next is asked."""
    place = S.place[call_row]
    if place.since == 0.0:
        return
    line = S.cell[line_of(S, call_row)]
    if line.first == call_row or place.server != NONE:
        ask_next(S, place.after, place.server)
    place.since = 0.0
    line.waiting -= 1
    remove(line, S.place, call_row)


@kernel(i8, STATE, i8)
def count_out(S, call_row):
    """How many attempts of calls that share a line are under way."""
    return S.cell[line_of(S, call_row)].out


@kernel(i8, STATE, i8)
def count_before(S, call_row):
    """How many calls stand in line before this one."""
    if S.place[call_row].since == 0.0:
        return S.cell[line_of(S, call_row)].waiting
    count, row = 0, S.place[call_row].before
    while row != NONE:
        count += 1
        row = S.place[row].before
    return count


@kernel(i8, STATE, i8)
def count_others(S, call_row):
    """How many calls stand in line beside this one."""
    return S.cell[line_of(S, call_row)].waiting - (S.place[call_row].since > 0.0)


@kernel(f8, STATE, i8)
def waited_s(S, call_row):
    """For how long a call has stood in line, by its client's clock."""
    if S.place[call_row].since == 0.0:
        return 0.0
    return (S.now - S.place[call_row].since) / on_clock(S, S.call[call_row].client, 1.0)
