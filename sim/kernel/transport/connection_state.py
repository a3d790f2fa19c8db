"""The state of an open connection: bind attempts to it, list it in its pool, and close it or time it out."""

from __future__ import annotations

import numpy as np

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.lists import linked
from sim.kernel.state.rows import sever_later
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import listeners, packets
from sim.kernel.transport.congestion import shrink
from sim.kernel.transport.streams import BACK, OUT, abandon_packet, empty_backlog, repeat_lost, send_message

put_first, take_out = linked("last", "first", "previous", "next")
"""Of a pool's connections with room: the list from its end."""


@kernel(void, STATE, i8, i8)
def bind(S, c, row):
    """Send an attempt's request through a connection that has room."""
    connection, task = annex(S).connection[c], S.task[row]
    pool_row = connection.pool
    if connection.listed and connection.streams == 0:
        S.pool[S.pool[pool_row].keeper].idle -= 1
    task.state = codes.FLYING
    task.connection = c
    task.stream_previous = NONE
    task.stream_next = connection.first_stream
    if connection.first_stream != NONE:
        S.task[connection.first_stream].stream_previous = row
    connection.first_stream = row
    connection.streams += 1
    if connection.streams >= S.transport[connection.transport].streams:
        unlist(S, pool_row, c)
    send_message(S, c, row, codes.REQUEST)


@kernel(void, STATE, i8, i8)
def unbind(S, c, row):
    """An attempt's time with a connection is over."""
    task, connection = S.task[row], annex(S).connection[c]
    if task.stream_previous == NONE:
        connection.first_stream = task.stream_next
    else:
        S.task[task.stream_previous].stream_next = task.stream_next
    if task.stream_next != NONE:
        S.task[task.stream_next].stream_previous = task.stream_previous
    connection.streams -= 1
    task.connection = NONE
    if connection.listed and connection.streams == 0:
        S.pool[S.pool[connection.pool].keeper].idle += 1


@kernel(void, STATE, i8)
def enlist(S, c):
    """A connection has room: it heads its pool's list."""
    connection = annex(S).connection[c]
    pool = S.pool[connection.pool]
    if connection.listed:
        return
    connection.listed = 1
    put_first(pool, annex(S).connection, c)
    if connection.streams == 0:
        S.pool[pool.keeper].idle += 1


@kernel(void, STATE, i8, i8)
def unlist(S, pool_row, c):
    """Take a connection out of its pool's list of those with room."""
    pool, connection = S.pool[pool_row], annex(S).connection[c]
    if connection.listed == 0:
        return
    connection.listed = 0
    if connection.streams == 0:
        S.pool[pool.keeper].idle -= 1
    take_out(pool, annex(S).connection, c)


@kernel(b1, STATE, i8)
def is_replaced(S, c):
    """Has a connection given its place in the pool to another, while its last streams end?"""
    return annex(S).connection[c].retired > 0 and S.transport[annex(S).connection[c].transport].streams > 1


@kernel(void, STATE, i8, i8)
def blame(S, row, cause):
    """Count why an attempt fails, if that is known."""
    if cause != NONE:
        S.edge[S.task[row].edge].cause[cause] += 1


@kernel(void, STATE, i8)
def close(S, c):
    """The client leaves a connection: no message enters it any more, what is on its way may arrive."""
    connection = annex(S).connection[c]
    unlist(S, connection.pool, c)
    if not is_replaced(S, c):
        S.pool[connection.pool].open -= 1
    listeners.release(S, c)
    connection.state = codes.CLOSING
    empty_backlog(S, c, OUT)
    empty_backlog(S, c, BACK)
    packets.free_if_done(S, c)


@kernel(void, STATE, i8)
def cut_off(S, c):
    """A connection is gone, with all attempts that are bound to it: their callers learn it at once."""
    connection = annex(S).connection[c]
    if connection.state == codes.CLOSING:
        return
    while connection.first_stream != NONE:
        row = connection.first_stream
        unbind(S, c, row)
        blame(S, row, connection.cause)
        sever_later(S, row)
    close(S, c)


@kernel(void, STATE, i8, i8)
def time_out_packet(S, p, way):
    """The retransmission timer of a packet strikes."""
    packet = S.packet[p]
    c = packet.connection
    connection = annex(S).connection[c]
    rules = S.transport[connection.transport]
    if connection.state == codes.CLOSING or packets.has_forgotten(S, p):
        abandon_packet(S, p)
    elif S.now >= packets.given_up_at(S, p):
        connection.cause = codes.GIVEN_UP
        cut_off(S, c)
        abandon_packet(S, p)
    elif packet.tries >= rules.tries and packets.given_up_at(S, p) == np.inf:
        cut_off(S, c)
        abandon_packet(S, p)
    else:
        flow = connection.flow[way]
        if packet.sent >= flow.cut:
            flow.resend = min(2.0 * flow.resend, rules.resend_most)
        shrink(S, p, way, 1.0)
        if packet.here:
            packet.tries += 1
            packets.launch(S, p)
        else:
            repeat_lost(S, p, way)
