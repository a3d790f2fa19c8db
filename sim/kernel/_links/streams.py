"""Replication streams whose messages are not simulated one by one, such as that of Redis."""

from __future__ import annotations

import numpy as np

from sim.core.compiled.jit import f8, i8, kernel
from sim.kernel._links import resources, transfers
from sim.kernel._links.messages import send, trace_packet_path
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import _routes, packets


@kernel(f8, STATE, i8, f8)
def expected_wait_s(S, p, size_bytes):
    """Return how long the bytes of a parcel would take if the other transfers on its path kept their number."""
    trace_packet_path(S, p)
    resources.settle_path(S)
    is_new, wait_s = annex(S).envelope[p].transfer == 0, 0.0
    first_bytes = min(size_bytes, _routes.first_window_bytes(S, 0)) if is_new else 0.0
    for position in range(S.path.length):
        resource = annex(S).resource[annex(S).path_resource[position]]
        if resource.is_first_come:
            station = S.instance[resource.station]
            own_s = (station.in_system + 1) * size_bytes / S.node[station.node].speed
        else:
            shared_bytes = (size_bytes - first_bytes) * (resource.count + is_new)
            own_s = (resource.backlog + first_bytes + shared_bytes) / resource.capacity
            own_s += resources.standing_queue_s(resource, S.now) if is_new else 0.0
        wait_s = max(wait_s, own_s)
    return wait_s


@kernel(i8, STATE, i8)
def open_transfer(S, stream):
    """Return the transfer that still carries earlier bytes of a stream, or -1."""
    p = S.arena[stream] - 1
    if p == NONE or S.packet[p].kind != codes._PARCEL or S.packet[p].key != np.uint64(stream):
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
        packets._start_at_sender(S, p)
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
