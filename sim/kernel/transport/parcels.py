"""Parcels: the bytes of messages that are not calls, such as those of stores, brokers and daemons.

The sender of such a message decides on its latency and its loss, with `transit_time`. It then sends a parcel, which
uses the same links and interfaces as a call, and triggers an event when it has passed them. If its path breaks, the
event comes at once, and the sender must check that the message can still arrive.
"""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.state import codes, link_tables
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets, routes


@kernel(b1, STATE, i8, i8, i8, i8, f8)
def has_limited_path(S, sender, receiver, sender_instance, receiver_instance, size_bytes):
    """Return whether a bandwidth or a window limits a message between two locations, or two instances there (or -1)."""
    if S.links_unit == 0:
        return False
    routes.trace_path(S, sender, receiver, sender_instance, receiver_instance, routes.pair_key(S, sender, receiver))
    return S.path.length > 0 or (S.path.latency_s > 0.0 and size_bytes > routes.first_window_bytes(S, 0))


@kernel(i8, STATE, i8, i8, f8, i8)
def new_parcel(S, sender, receiver, size_bytes, owner):
    """Allocate a parcel between two locations. The caller may then change its envelope."""
    p = packets.new_packet(S, codes.PARCEL, 0, sender, receiver, np.uint64(0), 0)
    S.packet[p].bytes = np.ceil(size_bytes)
    envelope = annex(S).envelope[p]
    envelope.sender_instance = envelope.receiver_instance = NONE
    envelope.owner, envelope.event, envelope.delay = owner, link_tables.NO_EVENT, 0.0
    envelope.max_rate = envelope.expires = np.inf
    envelope.records = 0
    return p


@kernel(void, STATE, i8, f8, i8, i8, i8)
def send_parcel(S, p, transit_s, event, slot, generation):
    """Send a parcel, and schedule an event for its arrival. `transit_s` is its time on an idle network."""
    packet, envelope = S.packet[p], annex(S).envelope[p]
    envelope.delay = max(transit_s - routes.transmission_time(S, packet.sender, packet.receiver, packet.bytes), 0.0)
    envelope.event, envelope.slot, envelope.generation = event, slot, generation
    packets.send_packet(S, p)


@kernel(f8, STATE, i8, i8, f8, i8)
def append_to_stream(S, task_row, receiver_instance, size_bytes, stream):
    """Add a task's bytes to a replication stream that nothing waits for, and return an estimate of the seconds that
    they wait for bandwidth. `stream` is a word of the arena in which the stream's transfer is remembered."""
    task = S.task[task_row]
    p = new_parcel(S, S.instance[task.instance].node, S.instance[receiver_instance].node, size_bytes, task.edge)
    bits = call_by_address(S.links_unit, address_of(S), p, np.uint64(0), stream, 0.0, link_tables.APPEND)
    return np.int64(bits).view(np.float64)
