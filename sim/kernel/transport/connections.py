"""Connection pools: acquiring, reusing and releasing connections.

A client keeps one pool per server. A request takes a connection with a free stream, or waits in FIFO order. A
connection with one stream carries one request at a time (HTTP/1.1), and each request that has to wait dials, whatever
other dials are pending (Go 1.26, `Transport.getConn`). With more streams it multiplexes (HTTP/2, gRPC), and requests
share a pending dial. In Go's database/sql, a request that dials waits for that very connection (`DB.conn`).

Without idle connections, each request dials and closes its own, however many are waiting (nginx without `keepalive`;
net/http with `DisableKeepAlives`). With per-connection balancing, all servers share one address: the connection limit
applies to all of them together, and a waiting request takes the first free connection to any server.

If a process crashes on a live host, its connections are closed, and clients notice on their next use. A dead host
closes nothing: clients find out by a timeout, or by a reset after the host is back.
"""

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.core.compiled.keys import PROCESS_WORD
from sim.kernel.state import codes, traces
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.events import schedule
from sim.kernel.state.rows import crash_count, is_instance_up
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport.backoff import cancel_backoff
from sim.kernel.transport.connection_state import (
    abort_connection,
    bind_attempt,
    close_connection,
    count_failure_cause,
    is_connection_replaced,
    mark_available,
    mark_unavailable,
    unbind_attempt,
)
from sim.kernel.transport.dials import (
    abort_dial,
    dial_connection,
    dial_extra_connection,
    dial_for_waiting_attempts,
    may_dial_connection,
    next_attempt_to_dial_for,
    remove_from_connection_queue,
    wait_for_connection,
)
from sim.kernel.transport.packets import client_location, is_reachable

_FAIL_FAST_S = 1e-4
"""The assumed time of a call during a back-off. Without any, a user who never pauses would stop the clock."""
FILL_EVERY_S = 1.0
"""Minimum interval, in seconds, between a pool's attempts to open connections in advance."""


@kernel(void, STATE, i8)
def retire_connection(S, c):
    """Stop new requests on a connection. Its current requests finish, and waiting ones get a new connection."""
    connection = annex(S).connection[c]
    pool_row = connection.pool
    if connection.state != codes.OPEN or connection.retired:
        return
    if connection.streams == 0:
        close_connection(S, c)
    else:
        mark_unavailable(S, pool_row, c)
        connection.retired = 1
        S.pool[pool_row].open -= is_connection_replaced(S, c)
    dial_for_waiting_attempts(S, pool_row)


@kernel(void, STATE, i8, i8)
def use_connection(S, c, row):
    """Send an attempt over a connection, and retire the connection if it has reached its limit of requests."""
    connection, task = annex(S).connection[c], S.task[row]
    if task.instance != connection.server:
        edge = S.edge[task.edge]
        endpoint = connection.server - S.service[edge.service].first_instance
        task.instance = connection.server
        task.stat = S.instance[task.instance].stats + edge.endpoint
        task.pc = edge.entry if endpoint < S.service[edge.service].first_new else annex(S).handler_entry[task.stat]
        S.call[task.call].endpoint = endpoint
        traces.trace_event(S, traces.MOVED, row, task.instance)
    bind_attempt(S, c, row)
    connection.requests += 1
    if connection.requests == S.listener[task.instance].most_requests:
        connection.client_closes = 0
    if connection.requests in (
        S.transport[connection.transport].most_requests,
        S.listener[task.instance].most_requests,
    ):
        retire_connection(S, c)


@kernel(void, STATE, i8)
def serve_waiting_attempts(S, c):
    """Give a connection's free streams to waiting attempts. If it stays idle, keep it, or close it beyond the idle
    limit."""
    connection = annex(S).connection[c]
    pool_row = connection.pool
    pool, rules = S.pool[pool_row], S.transport[connection.transport]
    while pool.waiting_head != NONE and connection.streams < rules.streams and not connection.retired:
        if rules.own_dial and pool.waiting <= pool.dialling:
            break
        row = next_attempt_to_dial_for(S, pool_row, connection.transport) if rules.own_dial else pool.waiting_head
        remove_from_connection_queue(S, pool_row, row)
        use_connection(S, c, row)
    if connection.streams < rules.streams and not connection.retired:
        mark_available(S, c)
        if connection.streams == 0:
            connection.idle_since = S.now
            if S.pool[pool.keeper].idle > rules.most_idle:
                close_connection(S, c)


@kernel(i8, STATE, i8)
def find_available_connection(S, pool_row):
    """Return a connection with a free stream that the client believes is alive, or -1. Close expired and dead ones."""
    pool = S.pool[pool_row]
    while pool.last != NONE:
        connection = annex(S).connection[pool.last]
        rules = S.transport[connection.transport]
        if connection.streams > 0 or S.now - connection.idle_since <= rules.idle_for or pool.open <= rules.least_open:
            break
        close_connection(S, pool.last)
    while pool.first != NONE:
        c = pool.first
        connection = annex(S).connection[c]
        if S.instance[connection.server].deaths == connection.server_deaths:
            return c
        abort_connection(S, c)
    return NONE


@kernel(i8, STATE, i8)
def connected_server(S, call_row):
    """Return the index of the server behind the client's most recently used available connection.

    Failing that, return a server whose pending connection can be shared, or -1 if a new connection is needed.
    """
    call = S.call[call_row]
    channel, deaths = S.channel[call.channel], crash_count(S, call.client)
    streams, chosen, used = S.transport[channel.transport].streams, NONE, -1.0
    pool, first = S.pool[channel.pools], S.service[channel.service].first_instance
    if pool.shared:
        if pool.client_deaths != deaths:
            return NONE
        c = find_available_connection(S, channel.pools)
        if c != NONE:
            return annex(S).connection[c].server - first
        shares_dial = streams > 1 and pool.dialling * streams > pool.waiting
        has_to_wait = shares_dial or not may_dial_connection(S, channel.pools, channel.transport)
        return pool.server - first if has_to_wait or pool.failed_dials else NONE
    for endpoint in range(S.service[channel.service].instance_count):
        pool = S.pool[channel.pools + endpoint]
        if pool.client_deaths != deaths:
            continue
        c = find_available_connection(S, channel.pools + endpoint)
        if c != NONE and annex(S).connection[c].idle_since > used:
            chosen, used = endpoint, annex(S).connection[c].idle_since
        elif chosen == NONE and streams > 1 and pool.dialling * streams > pool.waiting:
            chosen = endpoint
    return chosen


@kernel(void, STATE, i8, i8)
def _fail_during_backoff(S, pool_row, row):
    """Fail an attempt without dialling. The back-off counts as the cause only if the server is up and reachable."""
    server, last_cause = S.task[row].instance, S.pool[pool_row].dial_cause
    cause = NONE
    if last_cause in (codes.TOO_MANY, codes.NO_PORT, codes.HOST_UNREACHABLE):
        cause = last_cause
    elif is_instance_up(S, server) and is_reachable(S, client_location(S, row), S.instance[server].node):
        cause = codes.BACKING_OFF
    count_failure_cause(S, row, cause)
    S.edge[S.task[row].edge].unsent += 1
    S.task[row].state, S.task[row].result = codes.REPLYING, codes.REFUSED
    schedule(S, S.now + _FAIL_FAST_S, codes.DATA, codes.REPLY, row, S.task[row].generation)


@kernel(void, STATE, i8, i8)
def empty_after_restart(S, pool_row, client):
    """Let a client that has restarted since it last used a pool begin with an empty one."""
    pool, deaths = S.pool[pool_row], crash_count(S, client)
    if pool.client_deaths != deaths:
        cancel_backoff(S, pool_row)
        while pool.first != NONE:
            close_connection(S, pool.first)
        pool.client_deaths = deaths
        pool.open = 0
        pool.dialling = 0
        pool.filled = 0.0


@kernel(b1, STATE, i8, i8, i8)
def _is_process_unconnected(S, pool_row, row, processes):
    """Draw whether an attempt comes from one of its client's processes that have no connection yet.

    The others are taken to have one each. The attempt comes from any process whose connection is not in use.
    """
    pool = S.pool[pool_row]
    unconnected = processes - pool.open
    return uniform(S.task[row].fresh, PROCESS_WORD) * (unconnected + S.pool[pool.keeper].idle) < unconnected


@kernel(void, STATE, i8, i8)
def acquire_connection(S, pool_row, row):
    """Get a connection for an attempt, or queue the attempt and dial."""
    pool = S.pool[pool_row]
    empty_after_restart(S, pool_row, S.task[row].client_instance)
    S.channel[pool.channel].used_at = S.now
    if pool.failed_dials:
        _fail_during_backoff(S, pool_row, row)
        return
    c, transport = find_available_connection(S, pool_row), S.channel[S.call[S.task[row].call].channel].transport
    rules = S.transport[transport]
    if c != NONE and not (pool.open < rules.processes and _is_process_unconnected(S, pool_row, row, rules.processes)):
        use_connection(S, c, row)
    else:
        wait_for_connection(S, pool_row, row)
        needs_dial = rules.streams == 1 or pool.dialling * rules.streams < pool.waiting
        if needs_dial and may_dial_connection(S, pool_row, transport):
            dial_connection(
                S, pool_row, next_attempt_to_dial_for(S, pool_row, transport), S.task[row].instance, S.task[row].fresh
            )
        dial_for_waiting_attempts(S, pool_row)
    if pool.open < rules.least_open and S.now >= pool.filled:
        pool.filled = S.now + FILL_EVERY_S
        while pool.open < rules.least_open:
            # no attempt fails if this dial does
            annex(S).connection[dial_extra_connection(S, pool_row, row)].dialled_generation = NONE


@kernel(i8, STATE, i8, i8)
def timeout_cause(S, pool_row, row):
    """Return the connection-level cause of an attempt's timeout, or -1 if there is none."""
    task = S.task[row]
    channel = S.channel[S.call[task.call].channel]
    if task.state == codes.DIALLING:
        if S.now < annex(S).resolver[S.pool[pool_row].resolver].stalled_until:
            return codes.SLOW_LOOKUP
        if S.pool[pool_row].dialling > 0 and S.now <= S.listener[task.instance].dropped_until:
            return codes.BACKLOG_FULL
        return codes.NO_SESSION if S.pool[pool_row].dialling > 0 and S.listener[task.instance].first != NONE else NONE
    if task.connection < 0 or S.transport[channel.transport].streams == 1:
        return NONE
    return (
        codes.DEAD_END
        if S.instance[task.instance].silent_deaths != annex(S).connection[task.connection].server_silent
        else NONE
    )


@kernel(void, STATE, i8, i8, i8)
def release_connection(S, pool_row, row, outcome):
    """Release the connection of an attempt that has ended for its caller.

    After a response the connection is reused, if idle connections are kept. An abandoned attempt closes its connection,
    unless that is multiplexed.
    """
    task = S.task[row]
    c = task.connection
    if outcome == codes.TIMEOUT:
        count_failure_cause(S, row, timeout_cause(S, pool_row, row))
    if task.state == codes.DIALLING:
        remove_from_connection_queue(S, pool_row, row)
        task.state = codes.SILENT
        if c != NONE:
            abort_dial(S, c)
            dial_for_waiting_attempts(S, pool_row)
        return
    if c < 0:
        if c == codes.GONE:
            dial_for_waiting_attempts(S, pool_row)
        return
    unbind_attempt(S, c, row)
    connection = annex(S).connection[c]
    rules = S.transport[connection.transport]
    if connection.state == codes.CLOSING:
        return
    is_answered = outcome in (OK, codes.ERROR, codes.SHED)
    if outcome == codes.RESET or crash_count(S, task.client_instance) != S.pool[pool_row].client_deaths:
        abort_connection(S, c)
        dial_for_waiting_attempts(S, pool_row)
    elif connection.streams > 0 or (
        rules.most_idle > 0 and not connection.retired and (is_answered or rules.streams > 1)
    ):
        serve_waiting_attempts(S, c)
    else:
        close_connection(S, c)
        dial_for_waiting_attempts(S, pool_row)
