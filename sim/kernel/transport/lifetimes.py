"""How open connections end: by age, by idleness, when their server stops, or when it does not answer.

A server ends a connection in order with GOAWAY (RFC 9113, section 6.8): requests that are on their way are served, and
the client dials anew. Its greatest age is drawn from ±10 % (grpc-go 1.60, `getJitter`). But an idle connection of
HTTP/1.1 is just closed, and a request that crosses the news is reset (RFC 9112, section 9.5).

Pings are those of Go's HTTP/2 client (x/net 0.20, `ReadIdleTimeout` and `PingTimeout`): the server's process answers
them. Keep-alive probes are TCP's (tcp(7)): its host answers them.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.resources.pauses import is_paused
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, LATE
from sim.kernel.state.events import schedule
from sim.kernel.state.rows import deaths_of
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets
from sim.kernel.transport.connection_state import cut_off
from sim.kernel.transport.connections import retire
from sim.kernel.transport.streams import BACK, OUT, is_server_gone

FAR = np.inf
PROBE_SALT, AGE_SALT = np.uint64(0x50524F42), np.uint64(0x414745)
AGE_JITTER = 0.1
LONGEST_S = 60.0
"""Between two looks at a connection; so the events of closed ones do not pile up."""
PAUSED_S = 0.2
"""Between two looks at a connection whose server is paused."""


# Words between the two processes ------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def say(S, c, what):
    """Send a client's ping, or a server's GOAWAY."""
    connection = annex(S).connection[c]
    sender, receiver = connection.client, S.instance[connection.server].node
    if what == codes.GOAWAY:
        sender, receiver = receiver, sender
    key = derive(derive(connection.key, PROBE_SALT + np.uint64(what)), np.uint64(S.now * 1e6))
    p = packets.new_packet(S, what, connection.transport, sender, receiver, key, 0)
    packets.attach(S, p, c)
    packets.launch(S, p)


@kernel(void, STATE, i8)
def hear(S, p):
    """A ping, its answer or a GOAWAY comes in."""
    packet = S.packet[p]
    c = packet.connection
    connection = annex(S).connection[c]
    if connection.state == codes.CLOSING:
        packets.free_packet(S, p)
    elif packets.is_dead(S, packet.receiver):
        packets.vanish(S, p)
    elif packet.what != codes.PING:
        connection.heard = connection.read = S.now
        if connection.cause == codes.CLOSED_IDLE:
            cut_off(S, c)
        elif packet.what == codes.GOAWAY:
            retire(S, c)
        packets.free_packet(S, p)
    elif is_paused(S, connection.server) and not is_server_gone(S, c):
        packet.tries = 0
        packets.send_later(S, p)
    else:
        packet.what = codes.RESETTING if is_server_gone(S, c) else codes.PONG
        packet.key = derive(packet.key, PROBE_SALT)
        packets.turn_round(S, p)


@kernel(void, STATE, i8)
def say_again(S, p):
    """One of these was lost."""
    packet = S.packet[p]
    is_over = annex(S).connection[packet.connection].state == codes.CLOSING or packets.is_dead(S, packet.sender)
    if is_over or packet.tries >= S.transport[packet.transport].tries:
        packets.free_packet(S, p)
    else:
        packet.tries += 1
        packets.launch(S, p)


# Times --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, f8)
def set_alarm(S, c, due):
    annex(S).connection[c].alarm = min(due, S.now + LONGEST_S)
    schedule(S, annex(S).connection[c].alarm, LATE, codes.GIVE_UP, c, annex(S).connection[c].generation)


@kernel(void, STATE, i8)
def begin(S, c):
    """A connection is open. It is looked at from now on, if anything depends on its times."""
    connection = annex(S).connection[c]
    rules, door, pool = S.transport[connection.transport], S.door[connection.server], S.pool[connection.pool]
    age = door.most_age * (1.0 + AGE_JITTER * (2.0 * uniform(derive(connection.key, AGE_SALT), 0) - 1.0))
    connection.dismissed = S.now if door.stopping and pool.pinned else S.now + age if age > 0.0 else FAR
    connection.ends = S.now + rules.most_age if rules.most_age > 0.0 else FAR
    connection.read, connection.pinged, connection.asked = S.now, FAR, 0
    is_counted = door.most_accepted > 0 or pool.pinned > 0
    if is_counted or rules.ping_after + door.idle_for > 0.0 or min(connection.ends, connection.dismissed) < FAR:
        set_alarm(S, c, S.now)


@kernel(void, STATE, i8)
def stopping(S, server):
    """A server is told to stop. Clients that pick a server for each request go by their lists; the others must be
    sent away."""
    S.door[server].stopping = 1
    for c in range(S.connections.length):
        connection = annex(S).connection[c]
        is_watched = connection.alarm < FAR and S.pool[connection.pool].pinned > 0
        if connection.server == server and connection.state == codes.OPEN and is_watched:
            connection.dismissed = S.now
            set_alarm(S, c, S.now)


@kernel(f8, STATE, i8)
def server_looks(S, c):
    """The server ends a connection that is too old, or idle for too long. Returns when it has to look again."""
    connection = annex(S).connection[c]
    if is_server_gone(S, c):
        return FAR
    if is_paused(S, connection.server):
        return S.now + PAUSED_S
    idle_for, back = S.door[connection.server].idle_for, connection.flow[BACK]
    is_shared = S.transport[connection.transport].streams > 1
    is_busy = back.flight > 0.0 or (connection.streams if is_shared else connection.asked) > 0
    idle_until = (S.now if is_busy else back.busy) + idle_for if idle_for > 0.0 else FAR
    due = min(idle_until, connection.dismissed)
    if due > S.now:
        return due
    if idle_until <= S.now and not is_shared:
        connection.cause = codes.CLOSED_IDLE
    connection.dismissed = FAR
    say(S, c, codes.GOAWAY)
    return FAR


@kernel(f8, STATE, i8)
def ping(S, c):
    """The client pings a server of which it has read nothing. Returns when it has to look again; -1: no answer came."""
    connection = annex(S).connection[c]
    rules = S.transport[connection.transport]
    if rules.ping_after == 0.0 or deaths_of(S, connection.caller) != connection.client_deaths:
        return FAR
    if connection.read >= connection.pinged:
        connection.pinged = FAR
    if connection.pinged == FAR:
        if S.now < connection.read + rules.ping_after:
            return connection.read + rules.ping_after
        connection.pinged = S.now
        say(S, c, codes.PING)
    limit = connection.pinged + rules.ping_for
    return min(limit, S.now + rules.ping_after) if S.now < limit else -1.0


@kernel(void, STATE, i8)
def look(S, c):
    """An open connection's alarm rings."""
    connection = annex(S).connection[c]
    rules = S.transport[connection.transport]
    is_spare = connection.streams == 0 and S.pool[connection.pool].open > rules.least_open
    ends = min(connection.ends, (connection.idle_since if is_spare else S.now) + rules.idle_for)
    if ends <= S.now:
        connection.ends = ends = FAR
        is_unused = connection.streams == 0
        retire(S, c)
        if is_unused:
            return
    due = ping(S, c)
    if due < 0.0:
        connection.cause = codes.GIVEN_UP
        cut_off(S, c)
    else:
        set_alarm(S, c, min(due, ends, server_looks(S, c)))


# Keep-alive ---------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def probe(S, c):
    """Send a keep-alive probe."""
    connection = annex(S).connection[c]
    server, key = S.instance[connection.server].node, derive(derive(connection.key, PROBE_SALT), np.uint64(S.now * 1e6))
    p = packets.new_packet(S, codes.PROBE, connection.transport, connection.client, server, key, connection.probes)
    packets.attach(S, p, c)
    packets.launch(S, p)


@kernel(void, STATE, i8, i8)
def keep_alive(S, c, generation):
    """See whether the other end of a connection lives, if nothing was heard of it and nothing is on its way to it."""
    connection = annex(S).connection[c]
    if connection.generation != generation or connection.state == codes.CLOSING:
        return
    rules = S.transport[connection.transport]
    due = connection.heard + rules.probe_after
    if connection.flow[OUT].flight > 0.0 or due > S.now:
        connection.probes = 0
        schedule(S, due if due > S.now else S.now + rules.probe_after, DATA, codes.KEEP_ALIVE, c, generation)
    elif rules.user_timeout > 0.0 and connection.probes > 0 and S.now >= connection.heard + rules.user_timeout:
        connection.cause = codes.GIVEN_UP
        cut_off(S, c)
    elif connection.probes >= rules.probes and rules.user_timeout == 0.0:
        cut_off(S, c)
    else:
        connection.probes += 1
        schedule(S, S.now + rules.probe_every, DATA, codes.KEEP_ALIVE, c, generation)
        probe(S, c)


@kernel(void, STATE, i8)
def reach_probe(S, p):
    """A probe, or its answer, comes in; it is not sent again when it is lost."""
    packet = S.packet[p]
    connection = annex(S).connection[packet.connection]
    if packets.is_dead(S, packet.receiver) or connection.state == codes.CLOSING:
        packets.free_packet(S, p)
    elif packet.what == codes.PROBED:
        connection.heard = S.now
        connection.probes = 0
        packets.free_packet(S, p)
    else:
        packet.what = codes.RESETTING if is_server_gone(S, packet.connection) else codes.PROBED
        packet.key = derive(packet.key, PROBE_SALT)
        packets.turn_round(S, p)
