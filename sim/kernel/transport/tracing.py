"""Tell the critical paths which limit a message or a handshake waits for. Nothing here affects the simulation.

A request or a response is as late as its last packet, so that packet speaks for it. `packet.wait` has the kind of node
(`sim.kernel.state.path_codes`) that describes what a packet does now.
"""

import numpy as np

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.state import codes
from sim.kernel.state import path_codes as kinds
from sim.kernel.state.bodies import body_row, body_under_way, has_waiter
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import trace_event
from sim.kernel.state.tracing import trace_if
from sim.kernel.transport import routes

FILLED_SHARE = 0.9
"""A connection that sends this share of its path's bandwidth would gain next to nothing from a larger window."""


# Messages


@kernel(b1, STATE, i8, inline=True)
def is_followed(S, p):
    """Return whether a followed task waits for this very packet."""
    packet = S.packet[p]
    if packet.task == NONE or not packet.ends or packet.delivered or not S.task[packet.task].path:
        return False
    task = S.task[packet.task]
    if task.generation != packet.task_generation:
        return False
    if packet.kind == codes.PARCEL:  # the body that an unbuffered worker moves
        return task.state == codes.IN_IO
    awaited = codes.FLYING if packet.kind == codes.REQUEST else codes.REPLYING
    return packet.kind <= codes.RESPONSE and task.state == awaited


@kernel(void, STATE, i8, i8)
def trace_upload(S, p, kind):
    """Tell the paths of the records in a parcel. Their batch may have ended by now, so its count bounds the loop."""
    m = annex(S).envelope[p].first_record
    for _ in range(annex(S).envelope[p].records):
        if m != NONE:
            trace_if(S, S.message[m].path, kinds.MESSAGE_TRAVELS, m, kind)
            m = S.message[m].log_next


@kernel(void, STATE, i8, i8)
def change_wait(S, p, kind):
    packet = S.packet[p]
    packet.queued_s += S.now * (int(packet.wait == kinds.BANDWIDTH) - int(kind == kinds.BANDWIDTH))
    packet.wait = kind
    if packet.is_body and body_under_way(S, packet.task) == p and has_waiter(S, packet.task):
        trace_event(S, kinds.BODY_WAITS, annex(S).body[body_row(S, packet.task)].waiter, packet.task)
    elif is_followed(S, p) and not packet.here:
        trace_event(S, kinds.TASK_WAITS, packet.task, kind)
    elif packet.kind == codes.PARCEL:
        trace_upload(S, p, kind)


@kernel(void, STATE, i8, i8, inline=True)
def trace_wait(S, p, kind):
    """Record what a packet waits for from now on."""
    if S.packet[p].wait != kind:
        change_wait(S, p, kind)


@kernel(void, STATE, i8, i8, inline=True)
def trace_queueing(S, p, kind):
    """Record that a packet waits for a bandwidth. Only a loss makes it do so a second time."""
    trace_wait(S, p, kinds.RETRANSMISSION if S.packet[p].tries else kind)


@kernel(b1, STATE, i8, inline=True)
def is_being_repaired(S, p):
    """Return whether a packet that TCP has sent is missing at its receiver because of a loss."""
    packet = S.packet[p]
    return not packet.here and (packet.wait == kinds.RETRANSMISSION or packet.tries > 0)


@kernel(i8, STATE, i8, i8, f8)
def limit_of_path(S, p, direction, window_bytes):
    """Return the bandwidth that limits a connection although its window is full, or NONE if the window does.

    That is so if the connection fills its path, or if its round trips are mostly waits in buffers.
    """
    packet, task = S.packet[p], S.task[S.packet[p].task]
    flow = annex(S).connection[packet.connection].flow[direction]
    sender, receiver = (task.instance, task.client_instance) if direction else (task.client_instance, task.instance)
    routes.trace_path(S, packet.sender, packet.receiver, sender, receiver, routes.connection_key(S, p))
    round_trip_s = flow.queued_s + 2.0 * max(flow.latency_s, S.path.latency_s)  # a fault may add latency
    link_s = window_bytes * max(S.path.first_come_byte_s, 1.0 / S.path.capacity)
    call_rate = annex(S).edge_messages[task.edge].max_rate
    call_s = window_bytes / call_rate if call_rate > 0.0 else 0.0
    if max(link_s, call_s) > FILLED_SHARE * round_trip_s:
        return kinds.CALL_BANDWIDTH if call_s > link_s else kinds.BANDWIDTH
    return kinds.BANDWIDTH if 2.0 * flow.queued_s > round_trip_s else NONE


@kernel(i8, STATE, i8, i8, f8)
def limit_of_window(S, c, direction, window):
    """Return which window limits a connection whose congestion window has this many segments."""
    connection = annex(S).connection[c]
    rules = S.transport[connection.transport]
    if np.floor(window) * rules.segment >= rules.window:
        return kinds.RECEIVE_WINDOW
    # After a timeout the window also starts slowly, but from below its initial size.
    is_slow_start = rules.initial <= window < connection.flow[direction].threshold
    return kinds.SLOW_START if is_slow_start else kinds.CONGESTION_WINDOW


@kernel(i8, STATE, i8, i8)
def limit_of_backlog(S, p, direction):
    """Return what keeps a message in the backlog of its connection."""
    connection = annex(S).connection[S.packet[p].connection]
    flow, rules = connection.flow[direction], S.transport[connection.transport]
    if flow.first != NONE and is_being_repaired(S, flow.first):
        return kinds.RETRANSMISSION
    window_bytes = min(np.floor(flow.window) * rules.segment, rules.window)
    if S.links_unit:
        has_room = flow.flight + rules.segment <= window_bytes  # then it is the buffers of the path that have none
        kind = kinds.BANDWIDTH if has_room else limit_of_path(S, p, direction, window_bytes)
        if kind != NONE:
            return kind
    return limit_of_window(S, S.packet[p].connection, direction, flow.window)


@kernel(void, STATE, i8, i8, inline=True)
def trace_backlog(S, p, direction):
    """Record why a message in a backlog is not sent; `p` is -1 if there is none."""
    if p != NONE and is_followed(S, p):
        trace_wait(S, p, limit_of_backlog(S, p, direction))


@kernel(void, STATE, i8, i8)
def trace_arrival(S, p, direction):
    """Record that a TCP packet has arrived. It may have to wait for earlier ones that were lost."""
    packet = S.packet[p]
    flow = annex(S).connection[packet.connection].flow[direction]
    flow.queued_s, flow.latency_s = packet.queued_s, S.now - packet.sent - packet.queued_s
    earlier = flow.first if is_followed(S, p) else NONE
    while earlier != NONE and earlier != p:
        if S.packet[earlier].lost > 0 or is_being_repaired(S, earlier):
            trace_event(S, kinds.TASK_WAITS, packet.task, kinds.RETRANSMISSION)
            return
        earlier = S.packet[earlier].next


# Handshakes


@kernel(i8, STATE, i8, inline=True)
def wait_of_pool(S, pool_row):
    """Return what an attempt waits for if it finds no connection in a pool."""
    return S.pool[pool_row].stalled_by if S.now < S.pool[pool_row].stalled_until else kinds.CONNECTION


@kernel(void, STATE, i8, i8)
def trace_dial(S, c, kind):
    """Record what a connection waits for, if the attempt for which it was dialled still waits."""
    connection = annex(S).connection[c]
    task = S.task[connection.dialled_for]
    if task.generation == connection.dialled_generation and task.state == codes.DIALLING:
        trace_event(S, kinds.TASK_WAITS, connection.dialled_for, kind)


@kernel(void, STATE, i8, inline=True)
def trace_dial_continues(S, c):
    trace_dial(S, c, wait_of_pool(S, annex(S).connection[c].pool))


@kernel(void, STATE, i8, i8, f8)
def trace_stalled_dial(S, p, kind, until_s):
    """Record that a handshake waits for its retransmission. If a pool dials no other connection in its place, because
    it multiplexes or is at its limit, all its attempts wait for it."""
    c, S.packet[p].wait = S.packet[p].connection, kind
    connection = annex(S).connection[c]
    if connection.state != codes.OPENING:
        return
    trace_dial(S, c, kind)
    pool, rules = S.pool[connection.pool], S.transport[connection.transport]
    if not rules.own_dial and (rules.streams > 1 or 0 <= rules.most_open <= pool.open):
        row = NONE if wait_of_pool(S, connection.pool) == kind else pool.waiting_head
        pool.stalled_by, pool.stalled_until = kind, max(pool.stalled_until, until_s)
        while row != NONE:
            trace_event(S, kinds.TASK_WAITS, row, kind)
            row = S.task[row].next


# Losses


@kernel(void, STATE, i8, f8)
def trace_loss(S, p, timeout_s):
    """Record that a packet, or a part of it, has to be sent again, at the latest after `timeout_s`."""
    packet = S.packet[p]
    if packet.kind == codes.SYN or packet.kind == codes.SYN_ACK:
        trace_stalled_dial(S, p, kinds.LOST_HANDSHAKE, packet.sent + timeout_s)
    elif packet.kind <= codes.RESPONSE and not packet.here:
        if is_followed(S, p):
            trace_event(S, kinds.PACKET_LOST, packet.task, 0)
        trace_wait(S, p, kinds.RETRANSMISSION)
        if packet.connection != NONE:
            direction = int(packet.kind == codes.RESPONSE)
            trace_backlog(S, annex(S).connection[packet.connection].flow[direction].backlog_head, direction)
