"""The state of an open connection: bind attempts to it, list it in its pool, and close it or time it out."""

import numpy as np

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.metrics import meters
from sim.kernel.rpc.read_timeouts import reset_progress
from sim.kernel.state import codes, path_codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.rows import schedule_disconnect
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import trace_event
from sim.kernel.transport import listeners, packets
from sim.kernel.transport.congestion import shrink_window
from sim.kernel.transport.fast_path.expansion import expand_connection
from sim.kernel.transport.fast_path.sending import send_on_connection
from sim.kernel.transport.ports import enter_time_wait
from sim.kernel.transport.streams import BACK, OUT, abandon_packet, clear_backlog, retransmit_lost_segments

put_first, unlink_connection = doubly_linked_list("last", "first", "previous", "next")
"""List operations for a pool's available connections. The links are reversed, so appending inserts at the front."""


@kernel(void, STATE, i8, i8)
def bind_attempt(S, c, row):
    """Send an attempt's request over a connection that has a free stream."""
    connection, task = annex(S).connection[c], S.task[row]
    pool_row = connection.pool
    if connection.listed and connection.streams == 0:
        S.pool[S.pool[pool_row].keeper].idle -= 1
    if task.state == codes.DIALLING:
        S.edge[task.edge].unsent -= 1
    if S.read_timeouts:
        reset_progress(S, row)
    task.state = codes.FLYING
    trace_event(S, path_codes.TASK_WAITS, row, path_codes.NETWORK)
    task.connection = c
    task.stream_previous = NONE
    task.stream_next = connection.first_stream
    if connection.first_stream != NONE:
        S.task[connection.first_stream].stream_previous = row
    connection.first_stream = row
    connection.streams += 1
    meters.change_level(S, annex(S).flow[task.edge].pool_meter, meters.HELD, 1)
    if connection.streams >= S.transport[connection.transport].streams:
        mark_unavailable(S, pool_row, c)
    send_on_connection(S, c, row, codes.REQUEST)


@kernel(void, STATE, i8, i8)
def unbind_attempt(S, c, row):
    """Remove an attempt from its connection's streams."""
    task, connection = S.task[row], annex(S).connection[c]
    if task.stream_previous == NONE:
        connection.first_stream = task.stream_next
    else:
        S.task[task.stream_previous].stream_next = task.stream_next
    if task.stream_next != NONE:
        S.task[task.stream_next].stream_previous = task.stream_previous
    connection.streams -= 1
    meters.change_level(S, annex(S).flow[task.edge].pool_meter, meters.HELD, -1)
    task.connection = NONE
    if connection.listed and connection.streams == 0:
        S.pool[S.pool[connection.pool].keeper].idle += 1


@kernel(void, STATE, i8)
def mark_available(S, c):
    """Put a connection with a free stream at the front of its pool's list."""
    connection = annex(S).connection[c]
    pool = S.pool[connection.pool]
    if connection.listed:
        return
    connection.listed = 1
    put_first(pool, annex(S).connection, c)
    if connection.streams == 0:
        S.pool[pool.keeper].idle += 1


@kernel(void, STATE, i8, i8)
def mark_unavailable(S, pool_row, c):
    """Remove a connection from its pool's list of available connections."""
    pool, connection = S.pool[pool_row], annex(S).connection[c]
    if connection.listed == 0:
        return
    connection.listed = 0
    if connection.streams == 0:
        S.pool[pool.keeper].idle -= 1
    unlink_connection(pool, annex(S).connection, c)


@kernel(b1, STATE, i8)
def is_connection_replaced(S, c):
    """Return whether a retired connection no longer counts towards its pool's limit while its last streams finish."""
    return annex(S).connection[c].retired > 0 and S.transport[annex(S).connection[c].transport].streams > 1


@kernel(void, STATE, i8, i8)
def count_failure_cause(S, row, cause):
    """Count the connection-level cause of an attempt's failure, if it is known."""
    if cause != NONE:
        S.edge[S.task[row].edge].cause[cause] += 1
        trace_event(S, path_codes.CONNECTION_FAILS, row, cause)


@kernel(void, STATE, i8)
def close_connection(S, c):
    """Close a connection at the client. Nothing more is sent, but packets in flight may still arrive."""
    connection = annex(S).connection[c]
    expand_connection(S, c)
    mark_unavailable(S, connection.pool, c)
    if not is_connection_replaced(S, c):
        S.pool[connection.pool].open -= 1
    if connection.client_closes:
        enter_time_wait(S, c)
    listeners.release_slot(S, c)
    connection.state = codes.CLOSING
    clear_backlog(S, c, OUT)
    clear_backlog(S, c, BACK)
    packets.free_connection_if_drained(S, c)


@kernel(void, STATE, i8)
def abort_connection(S, c):
    """Close a connection and fail all attempts on it. Their callers are notified immediately."""
    connection = annex(S).connection[c]
    if connection.state == codes.CLOSING:
        return
    while connection.first_stream != NONE:
        row = connection.first_stream
        unbind_attempt(S, c, row)
        count_failure_cause(S, row, connection.cause)
        schedule_disconnect(S, row)
    connection.client_closes = 0
    close_connection(S, c)


@kernel(void, STATE, i8, i8)
def time_out_packet(S, p, direction):
    """Handle the retransmission timeout of a packet: resend it, or abort its connection.

    A direction has one timer, that of its oldest missing packet. Later ones follow once that is acknowledged. The first
    retransmission is a tail loss probe (RFC 8985, section 7), which halves the window and leaves the timeout as it is.
    """
    packet = S.packet[p]
    c = packet.connection
    connection = annex(S).connection[c]
    flow, rules = connection.flow[direction], S.transport[connection.transport]
    if connection.state == codes.CLOSING or packets.has_sender_crashed(S, p):
        abandon_packet(S, p)
    elif S.now >= packets.user_timeout_at(S, p):
        connection.cause = codes.GIVEN_UP
        abort_connection(S, c)
        abandon_packet(S, p)
    elif not packet.here and flow.first != p:
        schedule(S, S.now + flow.resend, codes.DATA, codes.RESEND, p, packet.generation)
    elif packet.tries >= rules.tries + rules.probes_tail and packets.user_timeout_at(S, p) == np.inf:
        abort_connection(S, c)
        abandon_packet(S, p)
    else:
        is_probe = rules.probes_tail and not flow.has_probed and packet.tries == 0
        if packet.sent >= flow.cut and not is_probe:
            flow.resend = min(2.0 * flow.resend, rules.resend_most)
        flow.has_probed = 1
        shrink_window(S, p, direction, 0.0 if is_probe else 1.0)
        if packet.here:
            packet.tries += 1
            packets.send_packet(S, p)
        else:
            retransmit_lost_segments(S, p, direction)
