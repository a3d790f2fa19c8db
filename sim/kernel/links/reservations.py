"""The bandwidth of planned messages (`sim.kernel.transport.fast_path`), on paths that have room for them.

A message joins the backlogs of its path as a whole, when it is sent. If it needs several round trips, its later windows
thus get there too early. So it is planned only if the path sends it, and all that is queued, in a small part of one.
"""

import numpy as np

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.links import backlogs, messages, resources, usage, windows
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import routes
from sim.kernel.transport.fast_path import timing

ROUND_TRIP_SHARE = 0.05
"""That part of a round trip. It bounds the error in the waits of this message and of others."""
NO_ROOM = -1.0


@kernel(f8, STATE, i8, inline=True)
def passing_s(S, p):
    """Trace a packet's path, and return the seconds until it would have passed the backlogs, or NO_ROOM."""
    messages.address_packet(S, p)
    packet, envelope, longest_s = S.packet[p], annex(S).envelope[p], 0.0
    key = routes.connection_key(S, p)
    routes.trace_path(S, packet.sender, packet.receiver, envelope.sender_instance, envelope.receiver_instance, key)
    for position in range(S.path.length):
        resource = annex(S).resource[annex(S).path_resource[position]]
        if resource.count or resource.is_first_come:
            return NO_ROOM
        resources.settle(resource, S.now)
        if not resource.is_passive:
            if resource.backlog + packet.bytes > backlogs.PACKET_SHARE * resource.buffer:
                return NO_ROOM
            longest_s = max(longest_s, (resource.backlog + packet.bytes) / resource.capacity)
    return longest_s


@kernel(b1, STATE, i8)
def find_wait(S, p):
    """Put the wait of an empty packet into its plan, and return whether its path has room."""
    annex(S).plan[p].buffer_s = passing_s(S, p)
    return annex(S).plan[p].buffer_s != NO_ROOM


@kernel(b1, STATE, i8, f8, inline=True)
def is_small_for_path(S, p, queued_s):
    """Return whether the packet model would send a timed message as packets, and no window of it comes too early."""
    packet, plan = S.packet[p], annex(S).plan[p]
    round_trip_s = plan.latency_s + plan.ack_latency_s
    if plan.last_sent > S.now and queued_s > ROUND_TRIP_SHARE * round_trip_s:
        return False
    if packet.bytes <= routes.first_window_bytes(S, packet.transport) or not messages.is_shared(S, p):
        return True
    if packet.connection == NONE or backlogs.is_long(S, p):
        return False
    rules, window = S.transport[packet.transport], plan.final_window if plan.last_sent > S.now else plan.window
    return not min(window * rules.segment, rules.window) >= S.path.capacity * round_trip_s


@kernel(void, STATE, i8, inline=True)
def occupy_path(S, p):
    """Add a timed message to the backlogs and the gauges of its traced path, as `enqueue_on_path` would its pieces."""
    size_bytes, pieces, own_bytes = S.packet[p].bytes, annex(S).plan[p].pieces, annex(S).plan[p].own_bytes
    for position in range(S.path.length):
        resource = annex(S).resource[annex(S).path_resource[position]]
        waiting_bytes = pieces * resource.backlog + own_bytes - size_bytes
        resource.waiting_area += waiting_bytes / resource.capacity
        resource.present_area += (waiting_bytes + size_bytes) / resource.capacity
        resource.backlog += size_bytes
        resources.average_packet_size(resource, size_bytes / pieces)
    usage.charge_packets(S, annex(S).envelope[p].owner, size_bytes, pieces)


@kernel(b1, STATE, i8)
def reserve_path(S, p):
    """Time a message on a path with a bandwidth, and queue it there. Return False if it needs packets or a transfer."""
    packet, plan, queued_s = S.packet[p], annex(S).plan[p], passing_s(S, p)
    if queued_s == NO_ROOM or annex(S).envelope[p].max_rate < np.inf:
        return False
    plan.byte_s = 1.0 / S.path.capacity
    plan.buffer_s = max(queued_s - packet.bytes / S.path.capacity, 0.0)
    plan.forwarding_byte_s = max(S.path.byte_s - plan.byte_s, 0.0)
    if not (timing.time_message(S, p) and is_small_for_path(S, p, queued_s)):
        return False
    if packet.bytes > 0.0:
        occupy_path(S, p)
        if messages.uses_path_window(S, p) and messages.is_shared(S, p):
            windows.keep_path_busy(S, p)
    return True


@kernel(void, STATE, i8, i8)
def give_back(S, p, pieces):
    """Stop counting the rest of an expanded message. It is counted again if it is sent."""
    messages.trace_packet_path(S, p)
    if S.packet[p].sent >= S.cohort_start:
        usage.charge_packets(S, annex(S).envelope[p].owner, -S.packet[p].bytes, -pieces)
