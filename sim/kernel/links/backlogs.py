"""Decide how a large message in the backlog of a TCP connection is sent: as packets, or as a transfer.

As long as the connection's window limits the message, it is sent as packets, just as on a path without a bandwidth. So
an ample bandwidth changes nothing. It becomes a transfer once the bandwidth is its limit.
"""

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.links import messages, resources, transfers
from sim.kernel.state.link_tables import AFTER_DEPARTURE, AS_PACKETS, AS_TRANSFER
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import routes

LONG_WINDOWS = 20.0
"""A message of more receive windows than this is always a transfer, so that its cost does not grow with its size. That
changes its duration by less than one of its many round trips."""
PACKET_SHARE = 0.5
"""The share of a buffer that the packets of large messages may fill. The rest is for small messages."""


@kernel(b1, STATE, i8, inline=True)
def is_long(S, p):
    """Return whether a message is too long for packets. On a multiplexed connection, they would hold up other
    streams."""
    rules = S.transport[S.packet[p].transport]
    return S.packet[p].bytes > rules.window * (1.0 if rules.streams > 1 else LONG_WINDOWS)


@kernel(b1, STATE, i8, f8)
def fills_path(S, p, window_bytes):
    """Return whether a window reaches the bandwidth-delay product of a packet's traced path."""
    rate = min(S.path.capacity, annex(S).envelope[p].max_rate)
    round_trip_s = messages.measure_round_trip(S, p)
    messages.trace_packet_path(S, p)
    return window_bytes >= rate * round_trip_s


@kernel(void, STATE, i8, f8)
def start_stream(S, p, window_bytes):
    """Turn a message into a transfer. Its last window returns to the backlog afterwards."""
    packet, last_bytes = S.packet[p], routes.first_window_bytes(S, S.packet[p].transport)
    flow = annex(S).connection[packet.connection].flow[messages.direction_of(S, p)]
    annex(S).envelope[p].is_stream = 1
    t = messages.start_transfer(S, p, packet.bytes - last_bytes, window_bytes)
    transfer = annex(S).transfer[t]
    transfer.is_warm = flow.window != S.transport[packet.transport].initial
    if messages.path_loss(S, p) == 0.0:
        transfer.burst = max(window_bytes - flow.flight - last_bytes, 0.0)
    messages.route_transfer(S, t)


@kernel(i8, STATE, i8)
def offer_message(S, p):
    """Return how the first message of a backlog goes on (`AS_PACKETS` …), and start its transfer if it is to be one."""
    packet = S.packet[p]
    messages.address_packet(S, p)
    if not messages.trace_packet_path(S, p) or not messages.is_shared(S, p) or S.path.first_come_byte_s > 0.0:
        return AS_PACKETS
    if messages.is_receiver_gone(S, p) or messages.lacks_acknowledgements(S, p):
        return AS_PACKETS
    rules = S.transport[packet.transport]
    flow = annex(S).connection[packet.connection].flow[messages.direction_of(S, p)]
    window_bytes = min(flow.window * rules.segment, rules.window)
    if not is_long(S, p) and not fills_path(S, p, window_bytes):
        if resources.settle_path(S) <= PACKET_SHARE:
            return AS_PACKETS
        # A window leaves at the rate of its link, so it does not overflow a buffer by itself.
        if flow.queued_until > S.now:
            return AFTER_DEPARTURE
    if not transfers.has_room_for_path(S):
        return AS_PACKETS
    start_stream(S, p, window_bytes)
    return AS_TRANSFER
