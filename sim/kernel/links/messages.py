"""Send packets over shared resources: let them wait in buffers, and start and end their transfers."""

import numpy as np

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.core.distributions import sample
from sim.kernel.links import resources, transfers, usage, windows
from sim.kernel.replication.messages import peer_row
from sim.kernel.rpc.latency import network_site
from sim.kernel.state import codes, path_codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import distribution_data
from sim.kernel.state.link_tables import CONTROL_PLANE, INTERRUPTED, TRANSFERRED, WAITED
from sim.kernel.state.rows import allocate_row, crash_count, free_row
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets, progress, routes, tracing

OUT, BACK = 0, 1
JITTER_WORD = 1 << 32
"""The position of the draw that delays a retransmission, beyond those of latencies."""


@kernel(void, STATE, i8, b1)
def address_to_task(S, p, is_response):
    """Fill in the envelope of a packet between the client and the server of its task."""
    task, envelope = S.task[S.packet[p].task], annex(S).envelope[p]
    envelope.sender_instance = task.instance if is_response else task.client_instance
    envelope.receiver_instance = task.client_instance if is_response else task.instance
    envelope.owner = task.edge
    if annex(S).edge_messages[task.edge].max_rate > 0.0:
        envelope.max_rate = annex(S).edge_messages[task.edge].max_rate


@kernel(void, STATE, i8)
def address_packet(S, p):
    """Fill in the envelope of a packet that is not a parcel."""
    packet, envelope = S.packet[p], annex(S).envelope[p]
    envelope.sender_instance = envelope.receiver_instance = NONE
    envelope.owner, envelope.max_rate, envelope.expires = CONTROL_PLANE, np.inf, np.inf
    if packet.kind == codes.PEER_PACKET:
        server = S.replica[S.peer_message[packet.peer_message].sender].instance
        envelope.sender_instance, envelope.owner = server, routes.service_as_owner(S.instance[server].service)
    elif packet.task != NONE and S.task[packet.task].generation == packet.task_generation:
        address_to_task(S, p, packet.kind in (codes.RESPONSE, codes.RESETTING))
    elif packet.connection != NONE:
        envelope.owner = annex(S).connection[packet.connection].edge


@kernel(b1, STATE, i8)
def trace_packet_path(S, p):
    """Trace the path of a packet, and return whether it works."""
    packet, envelope = S.packet[p], annex(S).envelope[p]
    key = routes.connection_key(S, p)
    routes.trace_path(S, packet.sender, packet.receiver, envelope.sender_instance, envelope.receiver_instance, key)
    return not (S.path.is_broken or packets.is_partitioned(S, packet.sender, packet.receiver))


@kernel(b1, STATE, i8, inline=True)
def uses_path_window(S, p):
    """Return whether a packet follows TCP's rules without a connection, and so uses the window of its path."""
    return S.packet[p].connection == NONE and S.transport[S.packet[p].transport].kind != codes.UDP


@kernel(b1, STATE, i8, inline=True)
def has_path_window(S, p):
    """Return whether that window can limit a packet, because its path can have a latency or a loss."""
    packet = S.packet[p]
    crosses_network = network_site(S, packet.sender) != NONE and network_site(S, packet.receiver) != NONE
    return uses_path_window(S, p) and crosses_network and packet.sender != packet.receiver


@kernel(b1, STATE, i8, inline=True)
def is_shared(S, p):
    """Return whether anything but a `first_come` link limits the rate on a packet's traced path."""
    return S.path.capacity < np.inf or annex(S).envelope[p].max_rate < np.inf or has_path_window(S, p)


@kernel(b1, STATE, i8)
def is_receiver_gone(S, p):
    packet, receiver = S.packet[p], annex(S).envelope[p].receiver_instance
    return packets.is_host_down(S, packet.receiver) or (receiver != NONE and S.instance[receiver].down > 0)


@kernel(b1, STATE, i8)
def lacks_acknowledgements(S, p):
    """Return whether the way back is cut, so that the sender of a call's message gets no further than one window."""
    packet = S.packet[p]
    if packet.task == NONE or S.transport[packet.transport].kind == codes.UDP:
        return False
    if network_site(S, packet.sender) == NONE or network_site(S, packet.receiver) == NONE:
        return False
    return not packets.is_reachable(S, packet.receiver, packet.sender)


@kernel(b1, STATE, i8, inline=True)
def is_retransmission(S, p):
    """Return whether a packet with a transfer is one that TCP has already counted as sent."""
    return S.packet[p].connection != NONE and annex(S).envelope[p].is_stream == 0


@kernel(void, STATE, i8, i8, f8)
def schedule_departure(S, p, stage, time):
    annex(S).envelope[p].stage = stage
    schedule(S, time, DATA, codes.DEPARTURE, p, S.packet[p].generation)


# Transfers ------------------------------------------------------------------------------------------------------------


@kernel(f8, STATE, i8)
def path_loss(S, p):
    """Return the share of segments that a packet's traced path loses, with the faults in force."""
    packet, survival = S.packet[p], S.path.survival
    for slot in range(S.impairments if packet.sender != packet.receiver else 0):
        if packets.impairment_applies(S, slot, packet.sender, packet.receiver):
            survival *= 1.0 - S.impairment[slot].loss
    return 1.0 - survival


@kernel(f8, STATE, i8)
def measure_round_trip(S, p):
    """Return the round-trip time of a packet's traced path, in seconds. This traces the way back."""
    packet, time_s = S.packet[p], S.path.latency_s
    routes.trace_path(S, packet.receiver, packet.sender, NONE, NONE, routes.connection_key(S, p))
    time_s += S.path.latency_s
    for slot in range(S.impairments if packet.sender != packet.receiver else 0):
        fault, is_outward = S.impairment[slot], packets.impairment_applies(S, slot, packet.sender, packet.receiver)
        directions = int(is_outward) + int(packets.impairment_applies(S, slot, packet.receiver, packet.sender))
        if fault.latency != NONE:
            time_s += directions * sample(S.distribution[fault.latency], distribution_data(S), packet.key, packet.index)
    return 0.0 if S.transport[packet.transport].kind == codes.UDP else time_s


@kernel(i8, STATE, i8, inline=True)
def direction_of(S, p):
    return OUT if S.packet[p].kind == codes.REQUEST else BACK


@kernel(void, STATE, i8)
def share_connection_window(S, t):
    """Let the streams of a multiplexed connection share its window, as a resource of their own."""
    transfer = annex(S).transfer[t]
    flow = annex(S).connection[S.packet[transfer.packet].connection].flow[direction_of(S, transfer.packet)]
    if flow.window_resource == 0:
        flow.window_resource = 1 + allocate_row(S.resources, annex(S).resource)
        resource = annex(S).resource[flow.window_resource - 1]
        resource.station = resource.first = resource.last = NONE
        resource.level, resource.settled, resource.backlog = np.inf, S.now, 0.0
    window_rate = transfers.steady_window(S, t) / transfer.round_trip
    resources.set_capacity(S, flow.window_resource - 1, window_rate)
    transfers.attach(S, t, flow.window_resource - 1)


@kernel(void, STATE, i8)
def route_transfer(S, t):
    """Put a transfer on the traced path."""
    transfer = annex(S).transfer[t]
    packet = S.packet[transfer.packet]
    for position in range(S.path.length):
        if not annex(S).resource[annex(S).path_resource[position]].is_first_come:
            transfers.attach(S, t, annex(S).path_resource[position])
    transfer.capacity, transfer.forwarding = S.path.capacity, routes.forwarding_time(S, np.inf)
    transfer.max_window, transfer.loss = S.transport[packet.transport].window, path_loss(S, transfer.packet)
    transfer.round_trip = measure_round_trip(S, transfer.packet)
    is_multiplexed = annex(S).envelope[transfer.packet].is_stream != 0 and S.transport[packet.transport].streams > 1
    if is_multiplexed and transfer.round_trip > 0.0:
        share_connection_window(S, t)
    if not is_retransmission(S, transfer.packet):
        progress.note_bytes(S, transfer.packet, True)
    transfers.apply_window(S, t)


@kernel(i8, STATE, i8)
def stream_of(S, p):
    """Return the replication stream that carries a message between the members of a replica group."""
    message = S.peer_message[S.packet[p].peer_message]
    return peer_row(S, message.sender, message.receiver)


@kernel(i8, STATE, i8, f8, f8)
def start_transfer(S, p, size_bytes, window_bytes):
    """Return a new transfer of a packet, which `route_transfer` then starts."""
    packet, envelope = S.packet[p], annex(S).envelope[p]
    t = transfers.new_transfer(S, p, size_bytes, window_bytes)
    annex(S).transfer[t].sender_deaths = crash_count(S, envelope.sender_instance)
    if packet.kind == codes.PEER_PACKET:
        annex(S).peer_stream[stream_of(S, p)].is_busy = 1
    annex(S).transfer[t].expires = max(envelope.expires, S.now)
    if packet.task != NONE and not is_retransmission(S, p):
        annex(S).task_transfer[packet.task] = t + 1
    return t


@kernel(f8, STATE, i8)
def end_transfer(S, t):
    """Free a transfer, and return the time at which its last byte has passed its path."""
    transfer = annex(S).transfer[t]
    packet = S.packet[transfer.packet]
    passed_s = max(S.now + transfers.detach(S, t) + transfer.forwarding, transfer.earliest)
    passed_s, sent_bytes = max(passed_s, transfer.unshared_end), packet.bytes - transfer.left
    if transfer.path != NONE:
        window = max(annex(S).path_window[transfer.path].window, transfers.final_window(S, t, sent_bytes))
        timeout_s = transfer.round_trip + S.transport[packet.transport].resend_least
        windows.leave_path(S, transfer.path, min(window, transfers.steady_window(S, t)), timeout_s)
    if packet.task != NONE and annex(S).task_transfer[packet.task] == t + 1:
        annex(S).task_transfer[packet.task] = 0
        progress.end_flow(S, packet.task)
        if packet.is_body:
            annex(S).progress[packet.task].moved = S.now
    if annex(S).envelope[transfer.packet].is_stream:
        flow = annex(S).connection[packet.connection].flow[direction_of(S, transfer.packet)]
        window = transfers.final_window(S, t, sent_bytes) / transfers.segment_bytes(S, t)
        flow.window, flow.busy = max(window, 1.0), S.now
        if flow.window_resource and annex(S).resource[flow.window_resource - 1].count == 0:
            free_row(S.resources, annex(S).resource, flow.window_resource - 1)
            flow.window_resource = 0
    if packet.kind == codes.PEER_PACKET:
        schedule(S, S.now, DATA, codes.STREAM_FREE, stream_of(S, transfer.packet), 0)
    transfers.free_transfer(S, t)
    return passed_s


@kernel(void, STATE, i8)
def _note_first_come_flow(S, p):
    """Count a large message that the transmitter of a `first_come` link sends in one piece as a continuous flow."""
    packet = S.packet[p]
    if S.read_timeouts == 0 or annex(S).envelope[p].has_first_come == 0 or packet.connection != NONE:
        return
    if packet.bytes > routes.first_window_bytes(S, packet.transport) and not is_receiver_gone(S, p):
        progress.note_bytes(S, p, True)


@kernel(void, STATE, i8)
def complete_transfer(S, t):
    p, earliest_s = annex(S).transfer[t].packet, annex(S).transfer[t].earliest
    is_paced = annex(S).envelope[p].max_rate < annex(S).transfer[t].capacity
    passed_s = end_transfer(S, t)
    _note_first_come_flow(S, p)
    kind = path_codes.CALL_BANDWIDTH if is_paced and passed_s == earliest_s else path_codes.BANDWIDTH
    tracing.trace_wait(S, p, kind)
    # The last window of a stream waits in the buffers as packets.
    schedule_departure(S, p, TRANSFERRED, S.now if annex(S).envelope[p].is_stream else passed_s)


@kernel(void, STATE, i8)
def interrupt_transfer(S, t):
    """End a transfer whose path is broken. Its packet keeps the bytes that are still missing."""
    transfer = annex(S).transfer[t]
    p = transfer.packet
    end_transfer(S, t)
    if not is_retransmission(S, p):
        S.packet[p].bytes -= np.floor(transfer.size - transfer.left)
    schedule_departure(S, p, INTERRUPTED, S.now)


@kernel(void, STATE, i8)
def abort_transfer(S, t):
    """End a transfer that its caller no longer waits for, and drop its message."""
    p = annex(S).transfer[t].packet
    end_transfer(S, t)
    if S.packet[p].kind == codes.PARCEL:
        packets.lose_packet(S, p)
    else:
        packets.discard_packet(S, p)


@kernel(void, STATE, i8)
def review_transfer(S, t):
    """Reroute a transfer after a change of the network or a crash, or end it if it cannot go on."""
    transfer = annex(S).transfer[t]
    p = transfer.packet
    packet, envelope = S.packet[p], annex(S).envelope[p]
    has_sender_died = crash_count(S, envelope.sender_instance) != transfer.sender_deaths
    transfers.detach(S, t)
    is_cut_off = packets.has_sender_crashed(S, p) or is_receiver_gone(S, p) or lacks_acknowledgements(S, p)
    if is_cut_off or not trace_packet_path(S, p):
        interrupt_transfer(S, t)
    elif has_sender_died and packet.kind == codes.RESPONSE and not is_retransmission(S, p):
        if S.task[packet.task].generation == packet.task_generation:
            S.task[packet.task].result = codes.RESET  # the sender's host closes the connection
        complete_transfer(S, t)
    elif has_sender_died or not transfers.has_room_for_path(S):
        interrupt_transfer(S, t)
    else:
        route_transfer(S, t)


# Packets --------------------------------------------------------------------------------------------------------------


@kernel(b1, STATE, i8)
def is_turned_away(S, p):
    """Return whether a new message would be refused or lost, so that its sender gets no further than the first
    window."""
    receiver = annex(S).envelope[p].receiver_instance
    is_closed = S.packet[p].kind == codes.REQUEST and receiver != NONE and S.instance[receiver].closed != 0
    return is_receiver_gone(S, p) or (is_closed and S.packet[p].connection == NONE)


@kernel(b1, STATE, i8, f8)
def is_crowded_out(S, p, first_bytes):
    """Return whether a call's message that meets a full buffer is lost, instead of becoming a transfer.

    It is if so many transfers wait that its first window would take longer than a retransmission timeout. Otherwise
    they would share an overloaded link until all their callers had given up. A long message is rarely lost like this,
    since its later packets reveal a loss: its patience grows with the square of its size in windows.
    """
    packet = S.packet[p]
    if packet.kind > codes.RESPONSE:
        return False
    rules, windows = S.transport[packet.transport], packet.bytes / first_bytes
    return max(first_bytes, rules.segment) * resources.crowded_byte_s(S) > rules.resend_least * windows * windows


@kernel(f8, STATE, i8, f8)
def pacing_s(S, p, size_bytes):
    """Return the seconds until the rate limit of a packet's call has let these bytes pass. The packets into which TCP
    has split a message pass one after the other."""
    packet, max_rate = S.packet[p], annex(S).envelope[p].max_rate
    if packet.connection == NONE or max_rate == np.inf or size_bytes == 0.0:
        return size_bytes / max_rate
    annex(S).task_paced[packet.task] = max(annex(S).task_paced[packet.task], S.now) + size_bytes / max_rate
    return annex(S).task_paced[packet.task] - S.now


@kernel(void, STATE, i8, f8)
def use_path_window(S, t, first_bytes):
    """Let a new transfer without a connection start from the window of its path. A retransmission starts slowly."""
    transfer = annex(S).transfer[t]
    packet = S.packet[transfer.packet]
    transfer.path = windows.join_path(S, transfer.packet)
    if transfer.path != NONE and packet.tries == 0:
        window = min(annex(S).path_window[transfer.path].window, S.transport[packet.transport].window)
        if window > transfer.window:
            transfer.window, transfer.burst = window, window - first_bytes


@kernel(b1, STATE, i8, f8)
def pass_resources(S, p, first_bytes):
    """Queue the first bytes of a packet on its traced path, and start a transfer for the rest. Return False if it can
    depart at once."""
    packet = S.packet[p]
    has_rest = first_bytes < packet.bytes and not is_turned_away(S, p) and transfers.has_room_for_path(S)
    buffers_s = resources.enqueue_on_path(S, first_bytes, has_rest)
    queueing_s = max(buffers_s - first_bytes / S.path.capacity, 0.0)
    first_s = buffers_s + routes.forwarding_time(S, first_bytes)
    passed_s = S.now + max(first_s, queueing_s + pacing_s(S, p, packet.bytes if has_rest else first_bytes))
    if has_rest:
        t = start_transfer(S, p, packet.bytes - first_bytes, routes.first_window_bytes(S, packet.transport))
        transfer = annex(S).transfer[t]
        transfer.earliest, transfer.unshared_end = passed_s, S.now + first_s if queueing_s > 0.0 else 0.0
        if uses_path_window(S, p):
            use_path_window(S, t, first_bytes)
        route_transfer(S, t)
        return True
    if uses_path_window(S, p) and packet.bytes > 0.0:
        windows.keep_path_busy(S, p)
    if passed_s == S.now:
        return False
    if packet.connection != NONE and packet.kind <= codes.RESPONSE:
        annex(S).connection[packet.connection].flow[direction_of(S, p)].queued_until = passed_s
    is_paced = passed_s - S.now > 2.0 * first_s  # the call's own bandwidth adds more than those of its path take
    tracing.trace_queueing(S, p, path_codes.CALL_BANDWIDTH if is_paced else path_codes.BANDWIDTH)
    schedule_departure(S, p, WAITED, passed_s)
    return True


@kernel(b1, STATE, i8)
def send(S, p):
    """Pass a packet through the shared resources of its path. Return False if there are none, so that it can depart.

    At a full buffer, UDP and TCP lose the packet. Any other sender holds its first window back, and so the whole
    message becomes a transfer. So does TCP with a retransmission, since its window has shrunk by then.
    """
    packet, envelope = S.packet[p], annex(S).envelope[p]
    if packet.kind != codes.PARCEL:
        address_packet(S, p)
    if not trace_packet_path(S, p):
        is_lost = S.network.has_transfers != 0 or packet.kind == codes.PARCEL
        if is_lost:  # here, so that it cannot skip its transfer if the route changes under it
            packets.lose_packet(S, p)
        return is_lost
    envelope.is_stream, envelope.has_first_come = 0, S.path.first_come_byte_s > 0.0
    first_bytes = packet.bytes
    if packet.connection == NONE:  # TCP has split its messages itself
        first_bytes = min(packet.bytes, routes.first_window_bytes(S, packet.transport))
    if first_bytes < packet.bytes and is_shared(S, p) and lacks_acknowledgements(S, p):
        packets.lose_packet(S, p)
        return True
    if resources.settle_path(S) > 1.0 and packet.bytes > 0.0:
        if S.transport[packet.transport].kind != codes.UDP and is_crowded_out(S, p, first_bytes):
            # Without a random delay, the messages of a burst would collide again at each retransmission.
            packet.sent += uniform(packets.hop_random_key(S, p), JITTER_WORD) * packets.retransmission_timeout(S, p)
            packets.lose_packet(S, p)
            return True
        if packet.kind != codes.PARCEL and not uses_path_window(S, p):
            if packet.tries == 0:
                packets.lose_packet(S, p)
                return True
            envelope.expires = S.now + packets.retransmission_timeout(S, p)
        first_bytes = 0.0
    if packet.bytes > 0.0:
        usage.charge_message(S, envelope.owner, packet.bytes, first_bytes)
    _note_first_come_flow(S, p)
    if is_shared(S, p):
        return pass_resources(S, p, first_bytes)
    resources.enqueue_on_path(S, packet.bytes, False)  # for the gauge of a pair of zones beside a `first_come` trunk
    return False
