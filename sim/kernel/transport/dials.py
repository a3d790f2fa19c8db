"""Who waits for a connection, and when another one is dialled. The pools are those of
`sim.kernel.transport.connections`."""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, i8, kernel, u8, void
from sim.kernel.rpc import channels
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import linked
from sim.kernel.state.rows import deaths_of, take
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import listeners, packets
from sim.kernel.transport.connection_state import blame
from sim.kernel.transport.listeners import DIAL_SALT

FAR = np.inf
LOOKUP_S = 5.0
"""How long a resolver waits for an answer (resolv.conf(5): timeout)."""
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


@kernel(void, STATE, i8, i8, i8, i8)
def fail(S, pool_row, row, outcome, cause):
    """An attempt that waits for a connection gets none."""
    blame(S, row, cause)
    leave_queue(S, pool_row, row)
    task = S.task[row]
    task.state = codes.REPLYING
    task.result = outcome
    schedule(S, S.now, DATA, codes.REPLY, row, task.generation)


# Dialling -----------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8, i8, i8, i8)
def new_connection(S, pool_row, transport, row, server):
    """A connection row for an attempt's client."""
    c = take(S.connections, annex(S).connection)
    connection, rules, task = annex(S).connection[c], S.transport[transport], S.task[row]
    connection.state = codes.OPENING
    connection.pool = pool_row
    connection.transport = transport
    connection.server = server
    connection.caller = task.client_instance
    connection.seat = listeners.DIALLED
    S.instance[server].connections += 1
    connection.cause = NONE
    connection.requests = 0
    connection.retired = 0
    connection.alarm = FAR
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


@kernel(i8, STATE, i8, i8, i8, u8)
def dial(S, pool_row, row, server, key):
    """Open a connection, on account of an attempt."""
    task = S.task[row]
    transport = S.channel[S.call[task.call].channel].transport
    c = new_connection(S, pool_row, transport, row, server)
    pool = S.pool[pool_row]
    pool.open += 1
    pool.dialling += 1
    pool.dials += 1
    pool.server = server
    sender, receiver = packets.client_place(S, row), S.instance[server].node
    p = packets.new_packet(S, codes.SYN, transport, sender, receiver, derive(key, DIAL_SALT), task.index)
    packet = S.packet[p]
    annex(S).connection[c].client = packet.sender
    annex(S).connection[c].key = packet.key
    if is_single_use(S, transport):
        task.connection = c
    packets.attach(S, p, c)
    limit = S.transport[transport].dial_for
    if limit < FAR:
        schedule(S, S.now + limit, 1, codes.GIVE_UP, c, annex(S).connection[c].generation)
    resolver = S.resolver[pool.resolver]
    if resolver.count > 0:
        packet.what = codes.LOOKUP
        schedule(S, S.now, DATA, codes.RESEND, p, packet.generation)
    elif S.service[S.instance[server].service].unresolved > 0:
        packet.what = codes.LOOKUP
        schedule(S, S.now + LOOKUP_S, DATA, codes.RESEND, p, packet.generation)
    else:
        packets.launch(S, p)
    return c


@kernel(i8, STATE, i8, i8)
def dial_another(S, pool_row, row):
    """Open a connection that no pick has been made for. Behind one address the balancer picks its server."""
    pool, task = S.pool[pool_row], S.task[row]
    server, key = task.instance, derive(task.fresh, DIAL_SALT + np.uint64(pool.dials + 1))
    if pool.shared:
        call = S.call[task.call]
        attempts, call.first_attempt = call.first_attempt, NONE  # it is no copy that has to avoid their servers
        endpoint = channels.pick(S, task.call, key)
        call.first_attempt = attempts
        if endpoint != NONE:
            server = S.service[S.edge[task.edge].service].first_instance + endpoint
    return dial(S, pool_row, row, server, key)


@kernel(b1, STATE, i8, i8)
def may_dial(S, pool_row, transport):
    return S.transport[transport].most_open < 0 or S.pool[pool_row].open < S.transport[transport].most_open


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
    while pool.dialling * S.transport[transport].streams < pool.waiting and may_dial(S, pool_row, transport):
        row = next_to_dial(S, pool_row, transport)
        if pool.shared:
            dial_another(S, pool_row, row)
        else:
            dial(S, pool_row, row, S.task[row].instance, S.task[row].fresh)


@kernel(b1, STATE, i8)
def is_orphan(S, c):
    """Did another life of its client dial it? Its pool does not count it any more."""
    connection = annex(S).connection[c]
    return connection.client_deaths != S.pool[connection.pool].client_deaths


@kernel(void, STATE, i8)
def end_dial(S, c):
    """A connection that is being dialled is not wanted any more, or cannot be had."""
    connection = annex(S).connection[c]
    listeners.release(S, c)
    connection.state = codes.CLOSING
    if not is_orphan(S, c):
        S.pool[connection.pool].open -= 1
        S.pool[connection.pool].dialling -= 1
    packets.free_if_done(S, c)


@kernel(void, STATE, i8, i8)
def dial_failed(S, c, outcome):
    """The attempt that had it dialled fails with it; where requests share connections, all that wait do."""
    connection = annex(S).connection[c]
    pool_row = connection.pool
    pool, row = S.pool[pool_row], connection.dialled_for
    cause = connection.cause
    end_dial(S, c)
    if is_orphan(S, c):
        return
    if S.transport[connection.transport].streams > 1:
        while pool.waiting_head != NONE:
            fail(S, pool_row, pool.waiting_head, outcome, cause)
    elif S.task[row].generation == connection.dialled_generation and S.task[row].state == codes.DIALLING:
        fail(S, pool_row, row, outcome, cause)
    dial_for_waiting(S, pool_row)
