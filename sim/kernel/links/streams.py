"""Replication streams. Each is one connection, so it gets one share of a link, however far it lags behind.

The messages of a replica group wait while an earlier one is a transfer. The stream of Redis, whose messages are not
simulated one by one, adds its bytes to that transfer.
"""

import numpy as np

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.links import resources, transfers
from sim.kernel.links.messages import send, stream_of, trace_packet_path
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.rows import crash_count
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets, routes


@kernel(b1, STATE, i8)
def waits_in_stream(S, p):
    """Queue a message between the members of a replica group if its stream is busy, and return whether it was."""
    stream = annex(S).peer_stream[stream_of(S, p)]
    if not stream.is_busy:
        return False
    S.packet[p].next = NONE
    if stream.first == 0:
        stream.first = p + 1
    else:
        S.packet[stream.last].next = p
    stream.last = p
    return True


@kernel(void, STATE, i8)
def resume_stream(S, row):
    """Send the messages that have waited for a transfer, until one becomes the next. A crash has lost them."""
    stream = annex(S).peer_stream[row]
    stream.is_busy = 0
    while stream.first != 0 and not stream.is_busy:
        p = stream.first - 1
        stream.first = S.packet[p].next + 1
        message = S.peer_message[S.packet[p].peer_message]
        if message.void or crash_count(S, S.replica[message.sender].instance) != message.deaths:
            packets.lose_packet(S, p)
        elif not send(S, p):
            packets.enter_link(S, p)


@kernel(f8, STATE, i8, f8)
def expected_wait_s(S, p, size_bytes):
    """Return how long the bytes of a parcel would take if the other transfers on its path kept their number."""
    trace_packet_path(S, p)
    resources.settle_path(S)
    is_new, wait_s = annex(S).envelope[p].transfer == 0, 0.0
    first_bytes = min(size_bytes, routes.first_window_bytes(S, 0)) if is_new else 0.0
    for position in range(S.path.length):
        r = annex(S).path_resource[position]
        resource = annex(S).resource[r]
        if resource.is_first_come:
            station = S.instance[resource.station]
            own_s = (station.in_system + 1) * size_bytes / S.node[station.node].speed
        else:
            shared_bytes = (size_bytes - first_bytes) * (resource.count + is_new)
            own_s = (resource.backlog + first_bytes + shared_bytes) / resource.capacity
            own_s += resources.standing_queue_s(S, r) if is_new else 0.0
        wait_s = max(wait_s, own_s)
    return wait_s


@kernel(i8, STATE, i8)
def open_transfer(S, stream):
    """Return the transfer that still carries earlier bytes of a stream, or -1."""
    p = S.arena[stream] - 1
    if p == NONE or S.packet[p].kind != codes.PARCEL or S.packet[p].key != np.uint64(stream):
        return NONE
    return annex(S).envelope[p].transfer - 1


@kernel(f8, STATE, i8, i8)
def append_to_stream(S, p, stream):
    """Send a parcel, or add its bytes to the stream's transfer, so that one connection gets one share. Return the
    seconds that they are expected to wait."""
    packet, t = S.packet[p], open_transfer(S, stream)
    if t == NONE:
        packet.key, S.arena[stream] = np.uint64(stream), p + 1
        wait_s = expected_wait_s(S, p, packet.bytes)
        packets.start_at_sender(S, p)
        if not send(S, p):
            packets.enter_link(S, p)
        return wait_s
    transfer = annex(S).transfer[t]
    transfers.apply_window(S, t)
    transfer.size += packet.bytes
    transfer.left += packet.bytes
    S.packet[transfer.packet].bytes += packet.bytes
    transfers.apply_window(S, t)
    packets.free_packet(S, p)
    return expected_wait_s(S, transfer.packet, transfer.left)
