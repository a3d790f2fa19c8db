"""Servers count their connections, idle ones too, and take no more than so many.

One too many is refused (PostgreSQL 17, `max_connections`: "sorry, too many clients already"). Where only some can be
served, the others wait in their order (PgBouncer 1.18, `pool_mode = session`). A place is free as soon as the client
closes its connection, or its process dies on a living host.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.resources.pauses import is_paused
from sim.kernel.state import codes
from sim.kernel.state.codes import LATE, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import first_in_first_out
from sim.kernel.state.rows import deaths_of
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets

UNCOUNTED, DIALLED, ACCEPTED, SERVED = range(4)
"""A connection's seat: it has none any more; only a balancer knows of it; its server counts it; it has a session."""
DIAL_SALT = np.uint64(0x4449414C)
append_handshake, take_handshake = first_in_first_out("first", "last", "next")


@kernel(void, STATE, i8, i8)
def answer_dial(S, p, is_taken):
    """The server's half of a handshake."""
    packet = S.packet[p]
    packet.what = codes.SYN_ACK
    packet.ends = is_taken
    packet.key = derive(packet.key, DIAL_SALT)
    packet.known = 1 if packet.tries > 0 else packet.known
    packets.turn_round(S, p)


@kernel(void, STATE, i8)
def call_next(S, server):
    """Those who wait for a session get the free ones."""
    door = S.door[server]
    while door.first != NONE and (door.most_sessions == 0 or door.sessions < door.most_sessions):
        p = take_handshake(door, S.packet)
        connection = annex(S).connection[S.packet[p].connection]
        if connection.state == codes.CLOSING:
            packets.free_packet(S, p)
            continue
        if connection.seat == ACCEPTED:
            connection.seat = SERVED
            door.sessions += 1
        connection.cause = NONE
        answer_dial(S, p, 1)


@kernel(void, STATE, i8)
def knock(S, p):
    """A dial reaches a living host."""
    c = S.packet[p].connection
    connection = annex(S).connection[c]
    server, door = S.instance[connection.server], S.door[connection.server]
    connection.server_deaths = server.deaths
    connection.server_silent = server.silent_deaths
    if server.down > 0:
        answer_dial(S, p, 0)
    elif connection.seat != DIALLED or deaths_of(S, connection.caller) != connection.client_deaths:
        answer_dial(S, p, 1)
    elif 0 < door.most_accepted <= door.accepted:
        if is_paused(S, connection.server):  # it takes the process to say no
            packets.vanish(S, p)
        else:
            connection.cause = codes.TOO_MANY
            answer_dial(S, p, 0)
    else:
        connection.seat = ACCEPTED
        door.accepted += 1
        door.peak = max(door.peak, door.accepted)
        if 0 < door.most_sessions <= door.sessions:
            connection.cause = codes.NO_SESSION
            S.packet[p].known = 1  # its wait is no round trip
            schedule(S, S.now + door.session_wait, LATE, codes.GIVE_UP, c, connection.generation)
        append_handshake(door, S.packet, p)
        call_next(S, connection.server)


@kernel(void, STATE, i8)
def uncount(S, c):
    connection = annex(S).connection[c]
    door = S.door[connection.server]
    S.instance[connection.server].connections -= connection.seat >= DIALLED
    door.accepted -= connection.seat >= ACCEPTED
    door.sessions -= connection.seat == SERVED
    connection.seat = UNCOUNTED


@kernel(void, STATE, i8)
def release(S, c):
    """A connection's place at its server is free."""
    uncount(S, c)
    call_next(S, annex(S).connection[c].server)


@kernel(void, STATE, i8, i8)
def died(S, host, silent):
    """A process is dead. As a server it forgets its connections, and those who wait dial again. As a client it leaves
    its places, unless its host is dead too: then no server hears of it."""
    door = S.door[host]
    door.stopping = 0
    while door.first != NONE:
        p = take_handshake(door, S.packet)
        annex(S).connection[S.packet[p].connection].cause = NONE
        packets.send_later(S, p)
    for c in range(S.connections.length):
        connection = annex(S).connection[c]
        if connection.server == host and connection.seat >= ACCEPTED:
            uncount(S, c)
            if connection.state == codes.OPENING:
                connection.seat = DIALLED
                S.instance[host].connections += 1
        elif connection.caller == host and connection.seat != UNCOUNTED and not silent:
            release(S, c)
