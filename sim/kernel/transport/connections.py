"""Connections: dialled, pooled, shared by requests; and what their two ends know of each other.

A client keeps a pool for each server. A request takes a connection that has room, or waits; one is dialled where those
that are being dialled do not suffice for those who wait, and whoever waits first takes the first that is free (as Go's
net/http does). With one stream a connection carries one request at a time (HTTP/1.1), with more many (HTTP/2, gRPC).
Where none is kept, each request dials its own and closes it, however many wait (nginx without `keepalive`; net/http
with `DisableKeepAlives`). Where a server is picked for each connection, all servers have one address: a bound on
connections holds for all together, and whoever waits takes the first free one, wherever it leads.

A process that dies on a living host closes its connections: clients know when they next look. A dead host closes
nothing: its clients find out by silence, or by a reset once it is back.
"""

from __future__ import annotations

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state import codes, traces
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.hooks import ask
from sim.kernel.state.rows import deaths_of
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport.connection_state import bind, blame, close, cut_off, enlist, is_replaced, unbind, unlist
from sim.kernel.transport.dials import (
    dial,
    dial_another,
    dial_for_waiting,
    end_dial,
    enqueue,
    leave_queue,
    may_dial,
    next_to_dial,
)

FILL_EVERY_S = 1.0
"""How often a pool tries to open connections in advance."""


@kernel(void, STATE, i8)
def retire(S, c):
    """A connection takes no more requests. Those that it has go on; for further ones another is dialled."""
    connection = annex(S).connection[c]
    pool_row = connection.pool
    if connection.state != codes.OPEN or connection.retired:
        return
    if connection.streams == 0:
        close(S, c)
    else:
        unlist(S, pool_row, c)
        connection.retired = 1
        S.pool[pool_row].open -= is_replaced(S, c)
    dial_for_waiting(S, pool_row)


@kernel(void, STATE, i8, i8)
def use(S, c, row):
    """An attempt goes where a connection leads. It may be the last that the client or the server allows."""
    connection, task = annex(S).connection[c], S.task[row]
    if task.instance != connection.server:
        edge = S.edge[task.edge]
        endpoint = connection.server - S.service[edge.service].first_instance
        task.instance = connection.server
        task.stat = S.instance[task.instance].stats + edge.endpoint
        task.pc = edge.entry if endpoint < S.service[edge.service].first_new else edge.new_entry
        S.call[task.call].endpoint = endpoint
        ask(S, S.tracer, traces.MOVED, row, task.instance)
    bind(S, c, row)
    connection.requests += 1
    if connection.requests in (S.transport[connection.transport].most_requests, S.door[task.instance].most_requests):
        retire(S, c)


@kernel(void, STATE, i8)
def serve(S, c):
    """A connection has room: those who wait take it; else it is kept, or is one too many."""
    connection = annex(S).connection[c]
    pool_row = connection.pool
    pool, rules = S.pool[pool_row], S.transport[connection.transport]
    while pool.waiting_head != NONE and connection.streams < rules.streams and not connection.retired:
        row = pool.waiting_head
        leave_queue(S, pool_row, row)
        use(S, c, row)
    if connection.streams < rules.streams and not connection.retired:
        enlist(S, c)
        if connection.streams == 0:
            connection.idle_since = S.now
            if S.pool[pool.keeper].idle > rules.most_idle:
                close(S, c)


@kernel(i8, STATE, i8)
def with_room(S, pool_row):
    """A connection with room that its client believes to be alive; -1. Those that are not are closed."""
    pool = S.pool[pool_row]
    while pool.last != NONE:
        connection = annex(S).connection[pool.last]
        rules = S.transport[connection.transport]
        if connection.streams > 0 or S.now - connection.idle_since <= rules.idle_for or pool.open <= rules.least_open:
            break
        close(S, pool.last)
    while pool.first != NONE:
        c = pool.first
        connection = annex(S).connection[c]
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
    pool, first = S.pool[channel.pools], S.service[channel.service].first_instance
    if pool.shared:
        if pool.client_deaths != deaths:
            return NONE
        c = with_room(S, channel.pools)
        if c != NONE:
            return annex(S).connection[c].server - first
        has_to_wait = pool.dialling * streams > pool.waiting or not may_dial(S, channel.pools, channel.transport)
        return pool.server - first if has_to_wait else NONE
    for endpoint in range(S.service[channel.service].instance_count):
        pool = S.pool[channel.pools + endpoint]
        if pool.client_deaths != deaths:
            continue
        c = with_room(S, channel.pools + endpoint)
        if c != NONE and annex(S).connection[c].idle_since > used:
            chosen, used = endpoint, annex(S).connection[c].idle_since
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
        pool.filled = 0.0
    c, transport = with_room(S, pool_row), S.channel[S.call[S.task[row].call].channel].transport
    rules = S.transport[transport]
    if c != NONE:
        use(S, c, row)
    else:
        enqueue(S, pool_row, row)
        if pool.shared and pool.dialling * rules.streams < pool.waiting and may_dial(S, pool_row, transport):
            dial(S, pool_row, next_to_dial(S, pool_row, transport), S.task[row].instance, S.task[row].fresh)
        dial_for_waiting(S, pool_row)
    if pool.open < rules.least_open and S.now >= pool.filled:
        pool.filled = S.now + FILL_EVERY_S
        while pool.open < rules.least_open:
            annex(S).connection[dial_another(S, pool_row, row)].dialled_generation = NONE  # nobody fails with it


@kernel(i8, STATE, i8, i8)
def why_late(S, pool_row, row):
    """The cause of an attempt's timeout, if it is with its connection; -1."""
    task = S.task[row]
    channel = S.channel[S.call[task.call].channel]
    if task.state == codes.DIALLING:
        if S.now < S.resolver[S.pool[pool_row].resolver].stalled_until:
            return codes.SLOW_LOOKUP
        return codes.NO_SESSION if S.pool[pool_row].dialling > 0 and S.door[task.instance].first != NONE else NONE
    if task.connection < 0 or S.transport[channel.transport].streams == 1:
        return NONE
    return (
        codes.DEAD_END
        if S.instance[task.instance].silent_deaths != annex(S).connection[task.connection].server_silent
        else NONE
    )


@kernel(void, STATE, i8, i8, i8)
def let_go(S, pool_row, row, outcome):
    """An attempt has ended for its caller. An answered one leaves its connection to others, if any are kept. One that
    was given up takes it along, where it carried nothing else."""
    task = S.task[row]
    c = task.connection
    if outcome == codes.TIMEOUT:
        blame(S, row, why_late(S, pool_row, row))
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
    connection = annex(S).connection[c]
    rules = S.transport[connection.transport]
    if connection.state == codes.CLOSING:
        return
    is_answered = outcome in (OK, codes.ERROR, codes.SHED)
    if outcome == codes.RESET or deaths_of(S, task.client_instance) != S.pool[pool_row].client_deaths:
        cut_off(S, c)
        dial_for_waiting(S, pool_row)
    elif connection.streams > 0 or (
        rules.most_idle > 0 and not connection.retired and (is_answered or rules.streams > 1)
    ):
        serve(S, c)
    else:
        close(S, c)
        dial_for_waiting(S, pool_row)
