"""Connections: dialled, pooled, shared by requests; and what their two ends know of each other.

A client keeps a pool for each server. A request takes a connection that has room, or waits; one is dialled where those
that are being dialled do not suffice for those who wait, and whoever waits first takes the first that is free (as Go's
net/http does). With one stream a connection carries one request at a time (HTTP/1.1), with more many (HTTP/2, gRPC).
Where none is kept, each request dials its own and closes it, however many wait (nginx without `keepalive`; net/http
with `DisableKeepAlives`).

A process that dies on a living host closes its connections: clients know when they next look. A dead host closes
nothing: its clients find out by silence, or by a reset once it is back.
"""

from __future__ import annotations

import numpy as np

from sim.compiled.draws import derive
from sim.compiled.jit import b1, i8, kernel, void
from sim.kernel import codes, packets
from sim.kernel.codes import DATA, NONE, OK
from sim.kernel.events import schedule
from sim.kernel.lists import linked
from sim.kernel.rows import deaths_of, take
from sim.kernel.streams import BACK, OUT, bind, close, cut_off, enlist, is_server_gone, measure, unbind
from sim.kernel.tables import STATE

FAR = np.inf
DIAL_SALT, PROBE_SALT = np.uint64(0x4449414C), np.uint64(0x50524F42)
LOOKUP_S, LOOKUPS = 5.0, 2
"""How long a resolver waits for an answer, and how often it asks (resolv.conf(5): timeout, attempts)."""
append_waiting, remove_waiting = linked("waiting_head", "waiting_tail", "next", "previous")


# Those who wait -----------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def leave_queue(S, pool_row, row):
    """An attempt does not wait for a connection any more."""
    remove_waiting(S.pool[pool_row], S.task, row)
    S.pool[pool_row].waiting -= 1
    S.task[row].connection = NONE


@kernel(void, STATE, i8, i8)
def enqueue(S, pool_row, row):
    S.task[row].state = codes.DIALLING
    append_waiting(S.pool[pool_row], S.task, row)
    S.pool[pool_row].waiting += 1


@kernel(void, STATE, i8, i8, i8)
def fail(S, pool_row, row, outcome):
    """An attempt that waits for a connection gets none."""
    leave_queue(S, pool_row, row)
    task = S.task[row]
    task.state = codes.REPLYING
    task.result = outcome
    schedule(S, S.now, DATA, codes.REPLY, row, task.generation)


# Dialling -----------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8, i8, i8)
def new_connection(S, pool_row, transport, row):
    """A connection row for an attempt's server."""
    c = take(S.connections, S.connection)
    connection, rules, task = S.connection[c], S.transport[transport], S.task[row]
    connection.state = codes.OPENING
    connection.pool = pool_row
    connection.transport = transport
    connection.server = task.instance
    connection.streams = 0
    connection.first_stream = NONE
    connection.listed = 0
    connection.packets = 0
    connection.client_deaths = S.pool[pool_row].client_deaths
    connection.dialled_for = row
    connection.dialled_generation = task.generation
    connection.rounds = 0
    for way in range(2):
        flow = connection.flow[way]
        flow.window = rules.initial
        flow.threshold = FAR
        flow.flight = 0.0
        flow.cut = -1.0
        flow.busy = S.now
        flow.torn = 0
        flow.smooth = 0.0
        flow.resend = rules.resend_first
        flow.first = NONE
        flow.last = NONE
        flow.backlog_head = NONE
        flow.backlog_tail = NONE
    return c


@kernel(b1, STATE, i8)
def is_single_use(S, transport):
    """Does a connection carry the one request that it was dialled for, and no other?"""
    return S.transport[transport].streams == 1 and S.transport[transport].most_idle == 0


@kernel(void, STATE, i8, i8)
def dial(S, pool_row, row):
    """Open a connection, on account of an attempt that waits."""
    task = S.task[row]
    transport = S.channel[S.call[task.call].channel].transport
    c = new_connection(S, pool_row, transport, row)
    pool = S.pool[pool_row]
    pool.open += 1
    pool.dialling += 1
    sender, receiver = packets.client_place(S, row), S.instance[task.instance].node
    p = packets.new_packet(S, codes.SYN, transport, sender, receiver, derive(task.fresh, DIAL_SALT), task.index)
    packet = S.packet[p]
    S.connection[c].client = packet.sender
    S.connection[c].key = packet.key
    if is_single_use(S, transport):
        task.connection = c
    packets.attach(S, p, c)
    limit = S.transport[transport].dial_for
    if limit < FAR:
        schedule(S, S.now + limit, 1, codes.GIVE_UP, c, S.connection[c].generation)
    if S.service[S.instance[task.instance].service].unresolved > 0:
        packet.what = codes.LOOKUP
        schedule(S, S.now + LOOKUP_S, DATA, codes.RESEND, p, packet.generation)
    else:
        packets.launch(S, p)


@kernel(i8, STATE, i8, i8)
def next_to_dial(S, pool_row, transport):
    """The attempt that the next connection is dialled for: the last one, or the first that has none of its own."""
    row = S.pool[pool_row].waiting_tail
    if is_single_use(S, transport) and S.transport[transport].most_open >= 0:
        row = S.pool[pool_row].waiting_head
        while S.task[row].connection != NONE:
            row = S.task[row].next
    return row


@kernel(void, STATE, i8)
def dial_for_waiting(S, pool_row):
    """Dial, where those that are being dialled do not suffice for those who wait."""
    pool = S.pool[pool_row]
    if pool.waiting_head == NONE or deaths_of(S, S.task[pool.waiting_head].client_instance) != pool.client_deaths:
        return
    transport = S.channel[S.call[S.task[pool.waiting_head].call].channel].transport
    rules = S.transport[transport]
    while pool.dialling * rules.streams < pool.waiting and (rules.most_open < 0 or pool.open < rules.most_open):
        dial(S, pool_row, next_to_dial(S, pool_row, transport))


@kernel(b1, STATE, i8)
def is_orphan(S, c):
    """Did another life of its client dial it? Its pool does not count it any more."""
    connection = S.connection[c]
    return connection.client_deaths != S.pool[connection.pool].client_deaths


@kernel(void, STATE, i8)
def end_dial(S, c):
    """A connection that is being dialled is not wanted any more, or cannot be had."""
    connection = S.connection[c]
    connection.state = codes.CLOSING
    if not is_orphan(S, c):
        S.pool[connection.pool].open -= 1
        S.pool[connection.pool].dialling -= 1
    packets.free_if_done(S, c)


@kernel(void, STATE, i8, i8)
def dial_failed(S, c, outcome):
    """The attempt that had it dialled fails with it; where requests share connections, all that wait do."""
    connection = S.connection[c]
    pool_row = connection.pool
    pool, row = S.pool[pool_row], connection.dialled_for
    end_dial(S, c)
    if is_orphan(S, c):
        return
    if S.transport[connection.transport].streams > 1:
        while pool.waiting_head != NONE:
            fail(S, pool_row, pool.waiting_head, outcome)
    elif S.task[row].generation == connection.dialled_generation and S.task[row].state == codes.DIALLING:
        fail(S, pool_row, row, outcome)
    dial_for_waiting(S, pool_row)


# Use ----------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def serve(S, c):
    """A connection has room: those who wait take it; else it is kept, or is one too many."""
    connection = S.connection[c]
    pool_row = connection.pool
    pool, rules = S.pool[pool_row], S.transport[connection.transport]
    while pool.waiting_head != NONE and connection.streams < rules.streams:
        row = pool.waiting_head
        leave_queue(S, pool_row, row)
        bind(S, c, row)
    if connection.streams < rules.streams:
        enlist(S, c)
        if connection.streams == 0:
            connection.idle_since = S.now
            if S.pool[pool.keeper].idle > rules.most_idle:
                close(S, c)


@kernel(void, STATE, i8)
def opened(S, c):
    connection = S.connection[c]
    if is_orphan(S, c):
        end_dial(S, c)
        return
    connection.state = codes.OPEN
    connection.heard = S.now
    connection.probes = 0
    S.pool[connection.pool].dialling -= 1
    rules = S.transport[connection.transport]
    if rules.probes > 0:
        schedule(S, S.now + rules.probe_after, DATA, codes.KEEP_ALIVE, c, connection.generation)
    if is_single_use(S, connection.transport):
        leave_queue(S, connection.pool, connection.dialled_for)
        bind(S, c, connection.dialled_for)
    else:
        serve(S, c)


@kernel(i8, STATE, i8)
def with_room(S, pool_row):
    """A connection with room that its client believes to be alive; -1. Those that are not are closed."""
    pool = S.pool[pool_row]
    while pool.last != NONE:
        connection = S.connection[pool.last]
        rules = S.transport[connection.transport]
        if connection.streams > 0 or S.now - connection.idle_since <= rules.idle_for:
            break
        close(S, pool.last)
    while pool.first != NONE:
        c = pool.first
        connection = S.connection[c]
        if S.instance[connection.server].deaths == connection.server_deaths:
            return c
        cut_off(S, c)
    return NONE


@kernel(i8, STATE, i8)
def connected_server(S, call_row):
    """The server, by ordinal in its service, to which a call's client has a connection with room, the most recently
    used one; else one that it dials already, if others may share it; -1: it has to dial another one."""
    call = S.call[call_row]
    channel, deaths = S.channel[call.channel], deaths_of(S, call.client)
    streams, chosen, used = S.transport[channel.transport].streams, NONE, -1.0
    for endpoint in range(S.service[channel.service].instance_count):
        pool = S.pool[channel.pools + endpoint]
        if pool.client_deaths != deaths:
            continue
        c = with_room(S, channel.pools + endpoint)
        if c != NONE and S.connection[c].idle_since > used:
            chosen, used = endpoint, S.connection[c].idle_since
        elif chosen == NONE and pool.dialling * streams > pool.waiting:
            chosen = endpoint
    return chosen


@kernel(void, STATE, i8, i8)
def take_connection(S, pool_row, row):
    """An attempt's request needs a connection. A client that has been dead since begins with none."""
    pool, deaths = S.pool[pool_row], deaths_of(S, S.task[row].client_instance)
    if pool.client_deaths != deaths:
        while pool.first != NONE:
            close(S, pool.first)
        pool.client_deaths = deaths
        pool.open = 0
        pool.dialling = 0
    c = with_room(S, pool_row)
    if c != NONE:
        bind(S, c, row)
    else:
        enqueue(S, pool_row, row)
        dial_for_waiting(S, pool_row)


@kernel(void, STATE, i8, i8, i8)
def let_go(S, pool_row, row, outcome):
    """An attempt has ended for its caller. An answered one leaves its connection to others, if any are kept. One that
    was given up takes it along, where it carried nothing else."""
    task = S.task[row]
    c = task.connection
    if task.state == codes.DIALLING:
        leave_queue(S, pool_row, row)
        task.state = codes.SILENT
        if c != NONE:
            end_dial(S, c)
            dial_for_waiting(S, pool_row)
        return
    if c < 0:
        if c == codes.GONE:
            dial_for_waiting(S, pool_row)
        return
    unbind(S, c, row)
    connection = S.connection[c]
    rules = S.transport[connection.transport]
    if connection.state == codes.CLOSING:
        return
    is_answered = outcome in (OK, codes.ERROR, codes.SHED)
    if outcome == codes.RESET or deaths_of(S, task.client_instance) != S.pool[pool_row].client_deaths:
        cut_off(S, c)
        dial_for_waiting(S, pool_row)
    elif (connection.streams > 0 or rules.most_idle > 0) and (is_answered or rules.streams > 1):
        serve(S, c)
    else:
        close(S, c)
        dial_for_waiting(S, pool_row)


# The handshake ------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def reach_handshake(S, p):
    """A packet of a handshake comes in: at the server, which answers; at the client, which goes on."""
    packet = S.packet[p]
    c = packet.connection
    connection = S.connection[c]
    if packets.is_dead(S, packet.receiver):
        packets.vanish(S, p)
    elif connection.state == codes.CLOSING:
        packets.free_packet(S, p)
    elif packet.what == codes.SYN:
        server = S.instance[connection.server]
        packet.what = codes.SYN_ACK
        packet.ends = 0 if server.down > 0 else 1
        connection.server_deaths = server.deaths
        connection.server_silent = server.silent_deaths
        packet.key = derive(packet.key, DIAL_SALT)
        packet.known = 1 if packet.tries > 0 else packet.known
        packets.turn_round(S, p)
    elif packet.ends == 0:
        dial_failed(S, c, codes.REFUSED)
        packets.free_packet(S, p)
    else:
        if packet.tries == 0 and packet.known == 0 and connection.rounds == 0:
            measure(S, c, OUT, S.now - connection.flow[OUT].busy)
            measure(S, c, BACK, S.now - connection.flow[OUT].busy)
        connection.rounds += 1
        if connection.rounds < S.transport[connection.transport].rounds:
            packet.what = codes.SYN
            packet.key = derive(packet.key, DIAL_SALT)
            packets.turn_round(S, p)
        else:
            packets.free_packet(S, p)
            connection.flow[OUT].busy = S.now
            connection.flow[BACK].busy = S.now
            opened(S, c)


@kernel(void, STATE, i8)
def resend_handshake(S, p):
    """A packet of a handshake was lost."""
    packet = S.packet[p]
    c = packet.connection
    connection = S.connection[c]
    if connection.state == codes.CLOSING:
        packets.free_packet(S, p)
    elif packet.what != codes.SYN_ACK and packets.is_dead(S, packet.sender):
        dial_failed(S, c, codes.CONNECT_TIMEOUT)
        packets.free_packet(S, p)
    elif packet.what == codes.LOOKUP:
        packet.tries += 1
        if S.service[S.instance[connection.server].service].unresolved == 0:
            packet.what = codes.SYN
            packet.tries = 0
            packet.known = 1
            packets.launch(S, p)
        elif packet.tries < LOOKUPS:
            schedule(S, S.now + LOOKUP_S, DATA, codes.RESEND, p, packet.generation)
        else:
            dial_failed(S, c, codes.UNAVAILABLE)
            packets.free_packet(S, p)
    elif packet.tries >= S.transport[packet.transport].dials:
        dial_failed(S, c, codes.CONNECT_TIMEOUT)
        packets.free_packet(S, p)
    else:
        packet.tries += 1
        if packet.what == codes.SYN_ACK and is_server_gone(S, c):
            packet.what = codes.SYN
            packets.turn_round(S, p)
        else:
            packets.launch(S, p)


# Keep-alive ---------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def probe(S, c):
    """Send a keep-alive probe."""
    connection = S.connection[c]
    server, key = S.instance[connection.server].node, derive(derive(connection.key, PROBE_SALT), np.uint64(S.now * 1e6))
    p = packets.new_packet(S, codes.PROBE, connection.transport, connection.client, server, key, connection.probes)
    packets.attach(S, p, c)
    packets.launch(S, p)


@kernel(void, STATE, i8, i8)
def keep_alive(S, c, generation):
    """See whether the other end of a connection lives, if nothing was heard of it and nothing is on its way to it."""
    connection = S.connection[c]
    if connection.generation != generation or connection.state == codes.CLOSING:
        return
    rules = S.transport[connection.transport]
    due = connection.heard + rules.probe_after
    if connection.flow[OUT].flight > 0.0 or due > S.now:
        connection.probes = 0
        schedule(S, due if due > S.now else S.now + rules.probe_after, DATA, codes.KEEP_ALIVE, c, generation)
    elif connection.probes >= rules.probes:
        cut_off(S, c)
    else:
        connection.probes += 1
        schedule(S, S.now + rules.probe_every, DATA, codes.KEEP_ALIVE, c, generation)
        probe(S, c)


@kernel(void, STATE, i8)
def reach_probe(S, p):
    """A probe, or its answer, comes in; it is not sent again when it is lost."""
    packet = S.packet[p]
    connection = S.connection[packet.connection]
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
