"""Attempts that wait for a connection, and the dialling of new connections for `sim.kernel.transport.connections`."""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, f8, i8, kernel, u8, void
from sim.kernel.metrics import meters
from sim.kernel.rpc import channels
from sim.kernel.state import codes, path_codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.rows import allocate_row, crash_count
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import trace_event
from sim.kernel.transport import listeners, packets, tracing
from sim.kernel.transport.connection_state import count_failure_cause
from sim.kernel.transport.fast_path.handshakes import send_handshake, set_connect_timer
from sim.kernel.transport.listeners import DIAL_SALT
from sim.kernel.transport.ports import has_free_port

NEVER = np.inf
LOOKUP_S = 5.0
"""DNS response timeout in seconds (resolv.conf(5): timeout)."""
append_waiting, remove_waiting = doubly_linked_list("waiting_head", "waiting_tail", "next", "previous")


# Waiting attempts ---------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def remove_from_connection_queue(S, pool_row, row):
    """Remove an attempt from its pool's wait queue."""
    remove_waiting(S.pool[pool_row], S.task, row)
    S.pool[pool_row].waiting -= 1
    meters.change_level(S, annex(S).flow[S.task[row].edge].pool_meter, meters.WAITING, -1)
    S.task[row].connection = NONE


@kernel(void, STATE, i8, i8)
def wait_for_connection(S, pool_row, row):
    S.task[row].state = codes.DIALLING
    trace_event(S, path_codes.TASK_WAITS, row, tracing.wait_of_pool(S, pool_row))
    S.edge[S.task[row].edge].unsent += 1
    append_waiting(S.pool[pool_row], S.task, row)
    S.pool[pool_row].waiting += 1
    meters.change_level(S, annex(S).flow[S.task[row].edge].pool_meter, meters.WAITING, 1)


@kernel(void, STATE, i8, i8, i8, i8)
def fail_waiting_attempt(S, pool_row, row, outcome, cause):
    """Fail an attempt that is waiting for a connection."""
    count_failure_cause(S, row, cause)
    remove_from_connection_queue(S, pool_row, row)
    task = S.task[row]
    has_server_answered = outcome == codes.REFUSED and cause != codes.NO_PORT and cause != codes.HOST_UNREACHABLE
    if has_server_answered:
        S.edge[task.edge].unsent -= 1
    task.state = codes.REPLYING
    task.result = outcome
    schedule(S, S.now, DATA, codes.REPLY, row, task.generation)


# Dialling -----------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8, i8)
def allocate_connection(S, pool_row, transport):
    """Allocate a connection that nothing counts or waits for yet. The caller fills in its two ends."""
    c = allocate_row(S.connections, annex(S).connection)
    connection, rules = annex(S).connection[c], S.transport[transport]
    connection.state = codes.PLANNED
    connection.pool = pool_row
    connection.transport = transport
    connection.slot_state = listeners.UNCOUNTED
    connection.cause = NONE
    connection.requests = 0
    connection.retired = 0
    connection.alarm = connection.gives_up = NEVER
    connection.has_planned_handshake = 0
    connection.streams = 0
    connection.first_stream = NONE
    connection.listed = 0
    connection.packets = 0
    connection.client_deaths = S.pool[pool_row].client_deaths
    connection.dialled_for = 0
    connection.dialled_generation = NONE
    connection.rounds = 0
    connection.setup_packet = NONE
    connection.client_closes = 1
    for direction in range(2):
        flow = connection.flow[direction]
        flow.window = rules.initial
        flow.threshold = NEVER
        flow.flight = 0.0
        flow.cut = -1.0
        flow.torn = flow.has_probed = flow.samples = 0
        flow.arrived = flow.sampled_at = -NEVER
        flow.smooth = flow.queued_s = flow.latency_s = flow.ack_delay = 0.0
        flow.resend = rules.resend_first
        flow.first = NONE
        flow.last = NONE
        flow.backlog_head = NONE
        flow.backlog_tail = NONE
        flow.first_plan = NONE
    return c


@kernel(void, STATE, i8)
def mark_opening(S, c):
    connection = annex(S).connection[c]
    connection.state, connection.slot_state = codes.OPENING, listeners.DIALLED
    S.instance[connection.server].connections += 1
    for direction in range(2):
        connection.flow[direction].busy = S.now


@kernel(i8, STATE, i8, i8, i8, i8)
def new_connection(S, pool_row, transport, row, server):
    """Allocate and initialize a connection row for an attempt's client."""
    c = allocate_connection(S, pool_row, transport)
    connection, task = annex(S).connection[c], S.task[row]
    connection.server, connection.caller = server, task.client_instance
    connection.client = packets.client_location(S, row)
    connection.dialled_for, connection.dialled_generation = row, task.generation
    connection.edge, connection.source, connection.index = task.edge, task.source, task.index
    mark_opening(S, c)
    return c


@kernel(b1, STATE, i8)
def is_single_use(S, transport):
    """Return whether a transport's connections carry only the request that they were dialled for."""
    return S.transport[transport].streams == 1 and S.transport[transport].most_idle == 0


@kernel(void, STATE, i8, f8)
def start_dial(S, c, timeout_s):
    """Count a connection in its pool, and start its DNS lookup or its handshake."""
    connection = annex(S).connection[c]
    pool, server = S.pool[connection.pool], connection.server
    pool.open += 1
    pool.dialling += 1
    pool.dials += 1
    pool.server = server
    sender, receiver = connection.client, S.instance[server].node
    p = packets.new_packet(S, codes.SYN, connection.transport, sender, receiver, connection.key, connection.index)
    packet = S.packet[p]
    packets.attach_to_connection(S, p, c)
    connection.gives_up = S.now + timeout_s
    resolver = annex(S).resolver[pool.resolver]
    if not has_free_port(S, c):
        annex(S).connection[c].cause = codes.NO_PORT
        schedule(S, S.now, DATA, codes.RESEND, p, packet.generation)
    elif resolver.count > 0:
        packet.kind = codes.LOOKUP
        schedule(S, S.now, DATA, codes.RESEND, p, packet.generation)
    elif S.service[S.instance[server].service].unresolved > 0:
        packet.kind = codes.LOOKUP
        schedule(S, S.now + LOOKUP_S, DATA, codes.RESEND, p, packet.generation)
    else:
        send_handshake(S, p)
    set_connect_timer(S, c)
    if packet.kind == codes.LOOKUP:
        tracing.trace_dial(S, c, path_codes.DNS_LOOKUP)


@kernel(i8, STATE, i8, i8, i8, u8)
def dial_connection(S, pool_row, row, server, key):
    """Start opening a connection to `server` for an attempt, and return its row."""
    transport = S.channel[S.call[S.task[row].call].channel].transport
    c, rules = new_connection(S, pool_row, transport, row, server), S.transport[transport]
    annex(S).connection[c].key = derive(key, DIAL_SALT)
    if rules.own_dial:
        S.task[row].connection = c
    start_dial(S, c, max(rules.dial_for, rules.backoff))
    return c


@kernel(i8, STATE, i8, i8)
def dial_extra_connection(S, pool_row, row):
    """Open an additional connection. If the servers share one address, the balancer picks the server."""
    pool, task = S.pool[pool_row], S.task[row]
    server, key = task.instance, derive(task.fresh, DIAL_SALT + np.uint64(pool.dials + 1))
    if pool.shared:
        call = S.call[task.call]
        attempts, call.first_attempt = call.first_attempt, NONE  # not a hedge, so it need not avoid their servers
        endpoint = channels.pick_server(S, task.call, key)
        call.first_attempt = attempts
        if endpoint != NONE:
            server = S.service[S.edge[task.edge].service].first_instance + endpoint
    return dial_connection(S, pool_row, row, server, key)


@kernel(b1, STATE, i8, i8)
def may_dial_connection(S, pool_row, transport):
    return S.transport[transport].most_open < 0 or S.pool[pool_row].open < S.transport[transport].most_open


@kernel(i8, STATE, i8, i8)
def next_attempt_to_dial_for(S, pool_row, transport):
    """Return the queued call attempt on whose behalf a pool opens its next connection: the newest, or the oldest for
    which none is being opened yet."""
    row = S.pool[pool_row].waiting_tail
    if S.transport[transport].own_dial and S.transport[transport].most_open >= 0:
        row = S.pool[pool_row].waiting_head
        while S.task[row].connection != NONE:
            row = S.task[row].next
    return row


@kernel(void, STATE, i8)
def dial_for_waiting_attempts(S, pool_row):
    """Dial until the pending connections can serve all waiting attempts, or the connection limit is reached."""
    pool = S.pool[pool_row]
    if pool.waiting_head == NONE or crash_count(S, S.task[pool.waiting_head].client_instance) != pool.client_deaths:
        return
    transport = S.channel[S.call[S.task[pool.waiting_head].call].channel].transport
    while pool.dialling * S.transport[transport].streams < pool.waiting and may_dial_connection(S, pool_row, transport):
        row = next_attempt_to_dial_for(S, pool_row, transport)
        if pool.shared:
            dial_extra_connection(S, pool_row, row)
        else:
            dial_connection(S, pool_row, row, S.task[row].instance, S.task[row].fresh)


@kernel(b1, STATE, i8)
def is_orphaned_connection(S, c):
    """Return whether a connection was dialled before its client last crashed, so that its pool no longer counts it."""
    connection = annex(S).connection[c]
    return connection.client_deaths != S.pool[connection.pool].client_deaths


@kernel(void, STATE, i8)
def abort_dial(S, c):
    """Abort a pending connection that is no longer needed or has failed."""
    connection = annex(S).connection[c]
    listeners.release_slot(S, c)
    connection.state = codes.CLOSING
    if not is_orphaned_connection(S, c):
        S.pool[connection.pool].open -= 1
        S.pool[connection.pool].dialling -= 1
    packets.free_connection_if_drained(S, c)


@kernel(void, STATE, i8, i8)
def handle_dial_failure(S, c, outcome):
    """Fail the attempt that a connection was dialled for; with multiplexing, fail all waiting attempts."""
    connection = annex(S).connection[c]
    pool_row = connection.pool
    pool, row = S.pool[pool_row], connection.dialled_for
    cause = connection.cause
    abort_dial(S, c)
    if is_orphaned_connection(S, c):
        return
    if S.transport[connection.transport].streams > 1:
        while pool.waiting_head != NONE:
            fail_waiting_attempt(S, pool_row, pool.waiting_head, outcome, cause)
    elif S.task[row].generation == connection.dialled_generation and S.task[row].state == codes.DIALLING:
        fail_waiting_attempt(S, pool_row, row, outcome, cause)
    dial_for_waiting_attempts(S, pool_row)
