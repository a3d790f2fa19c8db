"""The kernel's entry point to the transport model: packets, streams and connections.

This module is compiled separately and called by address, so scenarios with a latency-only network neither compile nor
run it. There are three transports:

- `udp`: a message is lost if any of its segments is.
- `ideal`: connections are always open; windows and retransmissions follow TCP's rules.
- `tcp`: see `sim.kernel.transport.streams` and `sim.kernel.transport.connections`.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import CompilationUnit, i8, kernel, void
from sim.core.compiled.keys import NETWORK_OUT
from sim.kernel.metrics.meters import measure_accept_queue
from sim.kernel.rpc.filters import attempt_server_ordinal
from sim.kernel.state import codes, link_tables, path_codes
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import HOOK, call_compiled_unit, state_at
from sim.kernel.state.rows import crash_count, schedule_disconnect
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import (
    backoff,
    connection_state,
    connections,
    dials,
    handshakes,
    lifetimes,
    listeners,
    neighbours,
    packets,
    progress,
    ready_servers,
    routes,
    streams,
    tracing,
)
from sim.kernel.transport.fast_path import expansion, sending
from sim.kernel.transport.fast_path.handshakes import end_handshake_plan, expand_handshakes, set_connect_timer


@kernel(i8, STATE, i8)
def attempt_connection_pool(S, row):
    """Return an attempt's connection pool, or -1 if its transport has no connections."""
    channel = S.channel[S.call[S.task[row].call].channel]
    if S.transport[channel.transport].kind != codes.TCP:
        return NONE
    return channel.pools + (0 if S.pool[channel.pools].shared else attempt_server_ordinal(S, row))


@kernel(void, STATE, i8)
def send_request(S, row):
    task = S.task[row]
    task.recalled = 0
    task.connection = NONE
    pool = attempt_connection_pool(S, row)
    if pool == NONE:
        sending.send_without_connection(S, row, codes.REQUEST)
    else:
        connections.acquire_connection(S, pool, row)


@kernel(void, STATE, i8)
def send_response(S, row):
    """Send a task's response, or a TCP reset if its process has crashed."""
    task = S.task[row]
    answered = task.result in (OK, codes.ERROR, codes.SHED)
    pool = attempt_connection_pool(S, row)
    if pool != NONE and answered and task.connection >= 0:
        if S.listener[task.instance].in_pause:
            S.listener[task.instance].in_pause = 0
            measure_accept_queue(S, task.instance)
        sending.send_on_connection(S, task.connection, row, codes.RESPONSE)
        return
    if pool == NONE:
        sending.send_without_connection(S, row, codes.RESPONSE)
        return
    p = streams.new_message(S, row, codes.RESPONSE)
    S.packet[p].kind = codes.RESETTING
    if task.connection >= 0:
        packets.attach_to_connection(S, p, task.connection)
    packets.send_packet(S, p)


@kernel(void, STATE, i8)
def disconnect_attempt(S, row):
    """Abort an attempt's connection, with all attempts that share it, or end the attempt's wait for one."""
    pool, c = attempt_connection_pool(S, row), S.task[row].connection
    if pool == NONE:
        schedule_disconnect(S, row)
    elif S.task[row].state == codes.DIALLING:
        dials.fail_waiting_attempt(S, pool, row, codes.RESET, NONE)
        if c >= 0:
            dials.abort_dial(S, c)
            dials.dial_for_waiting_attempts(S, pool)
    elif c >= 0:
        connection_state.abort_connection(S, c)


@kernel(void, STATE, i8)
def send_cancel(S, row):
    """Send a cancel message with the same latency as its request. It has no size and is not retransmitted."""
    task = S.task[row]
    sender, receiver = packets.client_location(S, row), S.instance[task.instance].node
    p = packets.new_packet(S, codes.CANCELLATION, 0, sender, receiver, derive(task.fresh, NETWORK_OUT), task.index)
    S.packet[p].task = row
    S.packet[p].task_generation = task.generation
    packets.send_packet(S, p)


@kernel(void, STATE, i8)
def handle_partial_loss(S, p):
    """Handle lost segments of a message that is sent without a connection: UDP loses the whole message.
    Otherwise these segments, which belong to its last window, are sent again after a timeout."""
    packet = S.packet[p]
    rules = S.transport[packet.transport]
    if rules.kind != codes.UDP:
        packet.bytes = min(np.ceil(packet.bytes * packet.lost / packet.segments), packet.lost * rules.segment)
        packet.segments = packet.lost
    packets.lose_packet(S, p)


@kernel(void, STATE, i8)
def send_peer_packet(S, n):
    """Send a message between members of a replica group as one packet."""
    message = S.peer_message[n]
    sender, receiver = S.instance[S.replica[message.sender].instance], S.instance[S.replica[message.receiver].instance]
    p = packets.new_packet(S, codes.PEER_PACKET, 0, sender.node, receiver.node, message.key, 0)
    S.packet[p].peer_message = n
    S.packet[p].bytes = np.ceil(message.bytes)
    packets.count_segments(S, p, 0)
    packets.send_packet(S, p)


@kernel(void, STATE, i8)
def receive_peer_packet(S, p):
    """Deliver a packet that carries a message between members of a replica group. If the receiving host is dead, the
    packet counts as lost."""
    packet = S.packet[p]
    if packets.is_host_down(S, packet.receiver):
        packets.lose_packet(S, p)
    elif packet.lost > 0:
        handle_partial_loss(S, p)
    else:
        schedule(
            S, S.now, DATA, codes.PEER_MESSAGE, packet.peer_message, S.peer_message[packet.peer_message].generation
        )
        packets.free_packet(S, p)


@kernel(void, STATE, i8)
def resend_peer_packet(S, p):
    """Retransmit a message between members of a replica group, unless its sender has crashed or its connection has
    timed out."""
    packet = S.packet[p]
    message = S.peer_message[packet.peer_message]
    replica = S.replica[message.sender]
    has_died = crash_count(S, replica.instance) != message.deaths
    if has_died or message.void or S.now - message.sent >= S.group[replica.group].broken_after:
        message.void = 1
        schedule(S, S.now, DATA, codes.PEER_MESSAGE, packet.peer_message, message.generation)
        packets.free_packet(S, p)
    else:
        packet.tries += 1
        packets.send_packet(S, p)


@kernel(void, STATE, i8)
def receive_packet(S, p):
    """Dispatch a packet that has reached its receiver, possibly with some segments lost."""
    packet = S.packet[p]
    task, generation = packet.task, packet.task_generation
    if S.read_timeouts:
        progress.note_arrival(S, p)
    if packet.kind == codes.PARCEL:
        packets.finish_parcel(S, p, True)
    elif packet.kind == codes.PEER_PACKET:
        receive_peer_packet(S, p)
    elif packet.kind >= codes.SYN:
        handshakes.receive_handshake(S, p)
    elif packet.kind >= codes.PROBE:
        lifetimes.receive_keep_alive_probe(S, p)
    elif packet.kind >= codes.GOAWAY:
        lifetimes.receive_control_frame(S, p)
    elif packet.kind == codes.RESETTING:
        if task != NONE and S.task[task].generation == generation:
            schedule(S, S.now, DATA, codes.REPLY, task, generation)
        elif packet.connection != NONE:
            connection_state.abort_connection(S, packet.connection)
        packets.free_packet(S, p)
    elif packet.kind == codes.CANCELLATION:
        if S.task[task].generation == generation:
            if S.task[task].state == codes.FLYING:
                S.task[task].recalled = 1
            # A request that a paused process has not read yet is still in flight, and is delivered before this event.
            if S.task[task].state != codes.FLYING or S.edge[S.task[task].edge].is_watched:
                schedule(S, S.now, DATA, codes.CANCEL, task, generation)
        packets.free_packet(S, p)
    elif packet.connection != NONE:
        streams.receive_data_packet(S, p)
    elif packet.lost > 0:
        handle_partial_loss(S, p)
    else:
        if not packet.is_body:  # freeing a body wakes the attempt that waits for it
            streams.deliver_message(S, p)
        packets.free_packet(S, p)


@kernel(void, STATE, i8)
def receive_planned_handshake(S, p):
    c = S.packet[p].connection
    end_handshake_plan(S, p)
    handshakes.receive_handshake(S, p)
    set_connect_timer(S, c)


@kernel(void, STATE, i8)
def handle_retransmission_timer(S, p):
    """Handle a packet's retransmission timer."""
    packet = S.packet[p]
    if packet.kind == codes.PEER_PACKET:
        resend_peer_packet(S, p)
    elif packet.kind >= codes.SYN:
        handshakes.resend_handshake(S, p)
    elif packet.kind >= codes.GOAWAY:
        lifetimes.resend_control_frame(S, p)
    elif packet.connection != NONE:
        connection_state.time_out_packet(S, p, streams.OUT if packet.kind == codes.REQUEST else streams.BACK)
    elif S.task[packet.task].generation != packet.task_generation:
        packets.free_packet(S, p)
    elif S.task[packet.task].call == NONE or packets.has_sender_crashed(S, p):
        packets.discard_packet(S, p)
    elif packet.kind == codes.REQUEST and packet.tries >= S.transport[packet.transport].tries:  # TCP gives up
        row = packet.task
        packets.discard_packet(S, p)
        schedule_disconnect(S, row)
    else:
        progress.end_flow(S, packet.task)
        packet.tries += 1
        packets.send_packet(S, p)


@kernel(void, STATE, i8)
def fire_connection_timer(S, c):
    """Handle a connection's timer for ARP, connecting, back-off or its lifetime, unless that has been rescheduled."""
    if annex(S).connection[c].state == codes.OPENING and S.now == annex(S).connection[c].alarm:
        neighbours.end_resolution(S, c)
    elif annex(S).connection[c].state == codes.OPENING:
        backoff.fail_dial(S, c, codes.CONNECT_TIMEOUT)
    elif annex(S).connection[c].state == codes.PLANNED:
        backoff.redial(S, c)
    elif annex(S).connection[c].state == codes.OPEN and S.now >= annex(S).connection[c].alarm:
        lifetimes.check_lifetime(S, c)


@kernel(void, STATE, i8)
def resume_packet(S, p):
    """Continue with a packet that has waited for a link's transmitter, or for the CPU work of a handshake."""
    c = S.packet[p].connection
    if c != NONE and annex(S).connection[c].setup_packet == p:
        handshakes.resume_handshake(S, p)
    else:
        tracing.trace_wait(S, p, path_codes.NETWORK)
        packets.propagate_over_link(S, p)


@kernel(void, STATE, i8)
def _keep_what_is_left(S, p):
    """Let the packet of a message stand for what its transfer has left. If that is complete, this is the last window,
    since only a loss there needs a timeout. UDP can lose any datagram, and a `first_come` link sends all bytes."""
    packet, envelope, rules = S.packet[p], annex(S).envelope[p], S.transport[S.packet[p].transport]
    whole_bytes = packet.bytes
    if envelope.stage == link_tables.TRANSFERRED and rules.kind != codes.UDP:
        packet.bytes = min(packet.bytes, routes.first_window_bytes(S, packet.transport))
    packets.count_segments(S, p, packet.transport)
    if envelope.has_first_come and not envelope.is_stream:
        packet.bytes = whole_bytes
    packet.sent = S.now


@kernel(void, STATE, i8)
def _depart(S, p):
    """Continue with a packet that has passed the shared resources of its path, or whose transfer was interrupted."""
    packet, envelope = S.packet[p], annex(S).envelope[p]
    tracing.trace_wait(S, p, path_codes.NETWORK)
    if envelope.stage != link_tables.WAITED and (packet.connection == NONE or envelope.is_stream):
        _keep_what_is_left(S, p)
    if envelope.is_stream:
        expansion.expand_connection(S, packet.connection)
        streams.return_to_backlog(S, p)
    elif envelope.stage == link_tables.INTERRUPTED:
        packets.lose_packet(S, p)
    else:
        c, kind = packet.connection, packet.kind
        packets.enter_link(S, p)
        if c != NONE and kind <= codes.RESPONSE and annex(S).connection[c].state == codes.OPEN:
            streams.send_backlog(S, c, streams.OUT if kind == codes.REQUEST else streams.BACK)


TRANSPORT_UNIT = CompilationUnit("wire")


@TRANSPORT_UNIT.entry(*HOOK)
def handle_transport_operation(address, row, key, value, unused, operation):
    """Handle a kernel operation or event of the transport model.

    For an event, `row` is a packet or connection and `value` its generation. For an operation, `row` is a task and
    `value` an outcome. For STOPPING and DIED, `row` is an instance; for _CANCEL_BACKOFFS and
    CLOSE_REMOVED, a channel; for CONNECT_AHEAD, a call; for EXPAND_CONNECTION, a connection.
    """
    S = state_at(address)
    if operation == codes.HOP:
        if S.packet[row].generation == value and S.packet[row].is_planned:
            receive_planned_handshake(S, row)
        elif S.packet[row].generation == value and packets.arrive_at_hop(S, row):
            receive_packet(S, row)
    elif operation == codes.DEPARTURE:
        if S.packet[row].generation == value:
            _depart(S, row)
    elif operation == codes.SEND_REQUEST:
        send_request(S, row)
    elif operation == codes.SEND_RESPONSE:
        send_response(S, row)
    elif operation == codes.RELEASE_CONNECTION:
        if S.links_unit and annex(S).task_transfer[row]:
            call_compiled_unit(S, S.links_unit, link_tables.ABORT, row, 0)
        pool = attempt_connection_pool(S, row)
        if pool != NONE:
            connections.release_connection(S, pool, row, value)
    elif operation == codes.TRANSMITTED:
        if S.packet[row].generation == value:
            resume_packet(S, row)
    elif operation == codes.ACKED:
        if S.packet[row].generation == value:
            streams.receive_ack(S, row)
    elif operation == codes.RESEND:
        if S.packet[row].generation == value:
            handle_retransmission_timer(S, row)
    elif operation == codes.SEND_CANCEL:
        send_cancel(S, row)
    elif operation == codes.SEND_PEER_MESSAGE:
        send_peer_packet(S, row)
    elif operation == codes.GIVE_UP:
        if annex(S).connection[row].generation == value:
            fire_connection_timer(S, row)
    elif operation == codes.KEEP_ALIVE:
        lifetimes.handle_keep_alive_timer(S, row, value)
    elif operation == codes.CUT_OFF:
        disconnect_attempt(S, row)
    elif operation == codes.FIND_CONNECTED:
        return connections.connected_server(S, row)
    elif operation == codes.CONNECT_AHEAD:
        return ready_servers.connect_ahead(S, row, value, key)
    elif operation == codes.CLOSE_REMOVED:
        ready_servers.close_removed_servers(S, row)
    elif operation == codes.STOPPING:
        lifetimes.drain_connections(S, row)
    elif operation == codes.DIED:
        expansion.expand_connections_of(S, row)
        listeners.release_slots_after_crash(S, row, value)
    elif operation == codes.EXPAND_CONNECTION:
        expansion.expand_connection(S, row)
    elif operation == codes.EXPAND_PLANS:
        expand_handshakes(S)
        expansion.expand_all(S)
    elif operation == codes.CANCEL_BACKOFFS:
        backoff.cancel_backoffs(S, row, value)
    return 0
