"""Requests at a coordinator, and their messages to replicas.

Messages have the latencies, losses and faults of packets, and share links as parcels. A lost one is retransmitted while
the coordinator waits. The coordinator's own replica is reached without the network.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, f8, i8, kernel, u8, void
from sim.kernel.resources.timeouts import apply_clock_drift
from sim.kernel.rpc.latency import instance_latency
from sim.kernel.state.codes import NONE, TICK
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.observations import STORE_SENT, observe
from sim.kernel.state.rows import free_row
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import parcels, routes
from sim.kernel.transport.packets import transit_time
from sim.systems.stores.cassandra.compiled import tables
from sim.systems.stores.cassandra.compiled.rows import release_row, server_of
from sim.systems.stores.cassandra.compiled.tables import STORE, schedule_event

append, remove = doubly_linked_list("head", "tail", "next", "previous")


@kernel(void, STATE, STORE, i8, i8, inline=True)
def set_expiry_timer(S, store, server, operation):
    """Set the timer for a coordinator's oldest read or write. One timer suffices, as they have the same timeout."""
    stage = tables.servers(store)[server].stage[operation]
    if stage.timer_s == 0.0 and stage.pending.head != NONE:
        stage.timer_s = tables.requests(store)[stage.pending.head].expires_s
        schedule_event(S, store, stage.timer_s, server, tables.EXPIRY, operation)


@kernel(i8, STATE, STORE, i8, i8, i8, u8, inline=True)
def open_request(S, store, server, operation, row, key):
    r = tables.allocate(S, store, store.request, tables.requests(store))
    request, coordinator = tables.requests(store)[r], tables.servers(store)[server]
    request.coordinator, request.operation, request.row, request.key = server, operation, row, key
    request.messages, request.unanswered, request.is_pending, request.references = NONE, 0, 1, 1
    request.begun_s, request.version = S.now, 0
    request.expires_s = S.now + apply_clock_drift(S, coordinator.instance, store.operation[operation].timeout_s)
    tables.rows(store)[row].references += 1
    append(coordinator.stage[operation].pending, tables.requests(store), r)
    set_expiry_timer(S, store, server, operation)
    return r


@kernel(void, STORE, i8)
def free_request(store, r):
    request, messages = tables.requests(store)[r], tables.messages(store)
    while request.messages != NONE:
        free_row(store.message.rows, messages, request.messages)
        request.messages = messages[request.messages].sibling
    release_row(store, request.row)
    free_row(store.request.rows, tables.requests(store), r)


@kernel(void, STORE, i8, inline=True)
def release_request(store, r):
    """Drop a reference to a request. The last one frees it and its messages."""
    request = tables.requests(store)[r]
    request.references -= 1
    if request.references == 0:
        free_request(store, r)


@kernel(void, STORE, i8, inline=True)
def close_request(store, r):
    """Stop waiting for a request's responses."""
    request = tables.requests(store)[r]
    request.is_pending, request.phase = 0, tables.OVER
    remove(tables.servers(store)[request.coordinator].stage[request.operation].pending, tables.requests(store), r)
    release_request(store, r)


@kernel(i8, STORE, i8, i8, inline=True)
def peer_of(store, r, position):
    """Return the row in which a request's coordinator keeps what it knows about one of the replicas."""
    request = tables.requests(store)[r]
    return request.coordinator * store.data_servers + server_of(store, request.row, position)


@kernel(f8, STATE, STORE, i8, f8, inline=True)
def message_latency(S, store, m, size_bytes):
    """Return the seconds that a message takes if it is sent now, or -1 if it is lost."""
    message, servers = tables.messages(store)[m], tables.servers(store)
    sender, receiver = tables.requests(store)[message.request].coordinator, message.server
    if sender == receiver:
        return 0.0
    if message.is_response:
        sender, receiver = receiver, sender
    if S.transport_unit == 0:
        return instance_latency(S, servers[sender].instance, servers[receiver].instance, message.key)
    return transit_time(S, servers[sender].node, servers[receiver].node, size_bytes, message.key, 0)


@kernel(void, STATE, STORE, i8)
def handle_loss(S, store, m):
    message = tables.messages(store)[m]
    schedule_event(S, store, message.sent_s + message.backoff_s, NONE, tables.RETRANSMISSION, m)
    message.backoff_s = min(2.0 * message.backoff_s, store.resend_max_s)


@kernel(b1, STORE, i8, inline=True)
def carries_value(store, m):
    """Return whether a message has a row's value: a write does, and so does a read's response that is not a digest."""
    message = tables.messages(store)[m]
    if message.phase >= tables.WRITING:
        return message.is_response == 0
    is_digest = store.reads_digests != 0 and message.phase == tables.FIRST_READ and message.sibling != NONE
    return message.is_response != 0 and not is_digest


@kernel(b1, STATE, STORE, i8, f8)
def send_as_parcel(S, store, m, latency_s):
    """Send a message through the bandwidths and the window of its path. Return False if they cannot limit it."""
    message, servers = tables.messages(store)[m], tables.servers(store)
    request = tables.requests(store)[message.request]
    coordinator, replica = servers[request.coordinator], servers[message.server]
    sender, receiver = (replica.node, coordinator.node) if message.is_response else (coordinator.node, replica.node)
    size_bytes = max(store.message_bytes, request.value_bytes if carries_value(store, m) else 0.0)
    if not parcels.has_limited_path(S, sender, receiver, NONE, NONE, size_bytes):
        return False
    latency_s += routes.transmission_time(S, sender, receiver, size_bytes)
    latency_s -= routes.transmission_time(S, sender, receiver, store.message_bytes)
    p = parcels.new_parcel(S, sender, receiver, size_bytes, request.owner)
    annex(S).envelope[p].expires = request.expires_s + store.resend_s  # by then, its receiver drops it
    parcels.send_parcel(S, p, latency_s, TICK, store.first_member + NONE, m << tables.KIND_BITS | tables.ARRIVAL)
    return True


@kernel(void, STATE, STORE, i8)
def transmit(S, store, m):
    """Put a message on the network, or drop it if the coordinator no longer waits."""
    message = tables.messages(store)[m]
    if not tables.requests(store)[message.request].is_pending:
        release_request(store, message.request)
        return
    message.key, message.sent_s = derive(message.key, np.uint64(0)), S.now
    observe(S, STORE_SENT, m, store.number)
    latency_s = message_latency(S, store, m, store.message_bytes)
    if latency_s < 0.0:
        handle_loss(S, store, m)
    elif S.links_unit == 0 or not send_as_parcel(S, store, m, latency_s):
        schedule_event(S, store, S.now + latency_s, NONE, tables.ARRIVAL, m)


@kernel(i8, STATE, STORE, i8, i8, inline=True)
def new_message(S, store, r, position):
    """Return a message of a request's current phase to one replica."""
    m = tables.allocate(S, store, store.message, tables.messages(store))
    request, message = tables.requests(store)[r], tables.messages(store)[m]
    message.request, message.phase, message.position = r, request.phase, position
    message.server = server_of(store, request.row, position)
    message.is_response, message.is_answered, message.backoff_s = 0, 0, store.resend_s
    message.key = derive(request.key, np.uint64(position * tables.OVER + request.phase))
    message.sibling, request.messages = request.messages, m
    request.unanswered += 1
    request.references += 1
    return m


@kernel(void, STATE, STORE, i8, i8, inline=True)
def send_response(S, store, m, version):
    """Respond with the version that a replica has, or with -1 for a failure."""
    message = tables.messages(store)[m]
    message.is_response, message.version, message.backoff_s = 1, version, store.resend_s
    transmit(S, store, m)
