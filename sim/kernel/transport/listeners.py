"""Server-side connection limits, which count idle connections too.

A connection over the limit is refused (PostgreSQL 17, `max_connections`: "sorry, too many clients already"). With a
session limit, further connections wait in FIFO order (PgBouncer 1.18, `pool_mode = session`). A slot is freed as soon
as the client closes its connection, or its process crashes on a live host.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.metrics import meters
from sim.kernel.metrics.meters import measure_accept_queue, measure_connections
from sim.kernel.resources.pauses import is_paused
from sim.kernel.state import codes, path_codes
from sim.kernel.state.codes import LATE, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import fifo_list
from sim.kernel.state.rows import crash_count
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets, tracing
from sim.kernel.transport.fast_path.handshakes import answer_handshake
from sim.kernel.transport.setup_work import lose_setup_work, start_setup_work

UNCOUNTED, DIALLED, ACCEPTED, SERVED = range(4)
"""States of a connection at the server's connection limit: not counted; being opened, and counted only by load
balancers; accepted by the server; holding one of the server's sessions."""
DIAL_SALT = np.uint64(0x4449414C)
append_handshake, take_handshake = fifo_list("first", "last", "next")


@kernel(void, STATE, i8, i8)
def send_syn_ack(S, p, is_taken):
    """Send the server's handshake reply, which accepts the connection if `is_taken` and otherwise refuses it."""
    packet = S.packet[p]
    packet.kind = codes.SYN_ACK
    packet.ends = is_taken
    packet.key = derive(packet.key, DIAL_SALT)
    packet.known = 1 if packet.tries > 0 else packet.known
    tracing.trace_dial_continues(S, packet.connection)
    answer_handshake(S, p)


@kernel(void, STATE, i8)
def assign_free_sessions(S, server):
    """Give a server's free session slots, as in PgBouncer's session pooling, to the connections that are queued for
    one."""
    listener = S.listener[server]
    while listener.first != NONE and (listener.most_sessions == 0 or listener.sessions < listener.most_sessions):
        p = take_handshake(listener, S.packet)
        connection = annex(S).connection[S.packet[p].connection]
        if connection.state == codes.CLOSING:
            packets.free_packet(S, p)
            continue
        if connection.slot_state == ACCEPTED:
            connection.slot_state = SERVED
            listener.sessions += 1
        connection.cause = NONE
        if listener.accept_cpu > 0.0:
            listener.in_setup += 1
            tracing.trace_dial(S, S.packet[p].connection, path_codes.ACCEPT_QUEUE)
            start_setup_work(S, p, server, listener.accept_cpu)
        else:
            send_syn_ack(S, p, 1)
    measure_connections(S, server)
    measure_accept_queue(S, server)


@kernel(b1, STATE, i8)
def is_accept_queue_full(S, server):
    """Return whether a server drops handshakes. The queue holds `backlog` + 1 (Linux, `sk_acceptq_is_full`).

    Requests that wait for a worker count as connections in it, as in a server whose workers call accept(2).
    """
    listener, instance = S.listener[server], S.instance[server]
    if listener.backlog == 0:
        return False
    if not is_paused(S, server):
        listener.in_pause = 0
    waiting = instance.queue_length if instance.workers > 0 else 0
    return waiting + max(listener.in_setup, listener.in_pause) > listener.backlog


@kernel(void, STATE, i8)
def _drop_handshake(S, p):
    """Ignore a SYN at a full accept queue. It counts as waiting for that queue until its client sends it again."""
    connection = annex(S).connection[S.packet[p].connection]
    listener, resent_s = S.listener[connection.server], S.now + packets.retransmission_timeout(S, p)
    connection.cause = codes.BACKLOG_FULL
    S.edge[connection.edge].dropped += 1
    listener.dropped_until = max(listener.dropped_until, resent_s)
    packets.ignore_packet(S, p)
    measure_accept_queue(S, connection.server)
    meters.count_use(S, listener.meter)
    meters.change_level(S, listener.meter, meters.WAITING, 1)
    tracing.trace_stalled_dial(S, p, path_codes.FULL_ACCEPT_QUEUE, resent_s)


@kernel(void, STATE, i8)
def accept_connection(S, p):
    """Accept, queue or refuse a connection whose SYN has reached a live host."""
    c = S.packet[p].connection
    connection = annex(S).connection[c]
    server, listener = S.instance[connection.server], S.listener[connection.server]
    slots, is_carrier = annex(S).slots[connection.server], annex(S).is_carrier[connection.edge]
    connection.server_deaths = server.deaths
    connection.server_silent = server.silent_deaths
    if connection.cause == codes.BACKLOG_FULL:
        connection.cause = NONE
    if server.down > 0:
        send_syn_ack(S, p, 0)
    elif connection.slot_state != DIALLED or crash_count(S, connection.caller) != connection.client_deaths:
        send_syn_ack(S, p, 1)
    elif is_accept_queue_full(S, connection.server):
        _drop_handshake(S, p)
    elif 0 < listener.most_accepted <= listener.accepted + (0 if is_carrier else slots.held - slots.carriers):
        if is_paused(S, connection.server):  # a paused process cannot refuse
            packets.lose_packet(S, p)
        else:
            connection.cause = codes.TOO_MANY
            send_syn_ack(S, p, 0)
    else:
        connection.slot_state = ACCEPTED
        listener.accepted += 1
        slots.carriers += is_carrier
        listener.in_pause += is_paused(S, connection.server)
        listener.peak = max(listener.peak, listener.accepted)
        if 0 < listener.most_sessions <= listener.sessions:
            connection.cause = codes.NO_SESSION
            S.packet[p].known = 1  # the wait must not count as an RTT sample
            schedule(S, S.now + listener.session_wait, LATE, codes.GIVE_UP, c, connection.generation)
        append_handshake(listener, S.packet, p)
        assign_free_sessions(S, connection.server)


@kernel(void, STATE, i8)
def remove_connection_from_counts(S, c):
    connection = annex(S).connection[c]
    listener = S.listener[connection.server]
    S.instance[connection.server].connections -= connection.slot_state >= DIALLED
    listener.accepted -= connection.slot_state >= ACCEPTED
    if connection.slot_state >= ACCEPTED:
        annex(S).slots[connection.server].carriers -= annex(S).is_carrier[connection.edge]
    listener.sessions -= connection.slot_state == SERVED
    connection.slot_state = UNCOUNTED
    measure_connections(S, connection.server)


@kernel(void, STATE, i8)
def release_slot(S, c):
    """Free a connection's slot at its server, and pass its session to the next waiting connection."""
    remove_connection_from_counts(S, c)
    assign_free_sessions(S, annex(S).connection[c].server)


@kernel(void, STATE, i8, i8)
def release_slots_after_crash(S, host, silent):
    """Release the connection slots of a crashed process.

    As a server, it forgets its connections, and waiting clients dial again. As a client, it frees its slots, unless its
    host is down too, in which case no server notices.
    """
    listener = S.listener[host]
    listener.stopping = listener.in_setup = listener.in_pause = 0
    measure_accept_queue(S, host)
    while listener.first != NONE:
        p = take_handshake(listener, S.packet)
        annex(S).connection[S.packet[p].connection].cause = NONE
        packets.schedule_retransmission(S, p)
    for c in range(S.connections.length):
        connection = annex(S).connection[c]
        lose_setup_work(S, c, host)
        if connection.server == host and connection.slot_state >= ACCEPTED:
            remove_connection_from_counts(S, c)
            if connection.state == codes.OPENING:
                connection.slot_state = DIALLED
                S.instance[host].connections += 1
        elif connection.caller == host and connection.slot_state != UNCOUNTED and not silent:
            release_slot(S, c)
