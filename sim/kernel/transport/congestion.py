"""TCP congestion control (RFC 5681) and round-trip time estimation (RFC 6298)."""

from __future__ import annotations

import numpy as np

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.state.tables import STATE, annex

LEAST_WINDOW = 2.0


@kernel(void, STATE, i8, i8, f8)
def measure(S, c, way, round_trip):
    """A measured round trip: the retransmission timeout follows (RFC 6298, section 2; the lower bound is on what the
    deviation adds, as in Linux)."""
    flow, rules = annex(S).connection[c].flow[way], S.transport[annex(S).connection[c].transport]
    if flow.smooth == 0.0:
        flow.smooth = round_trip
        flow.deviation = round_trip / 2.0
    else:
        flow.deviation += (abs(flow.smooth - round_trip) - flow.deviation) / 4.0
        flow.smooth += (round_trip - flow.smooth) / 8.0
    spare = max(4.0 * flow.deviation, rules.resend_least)
    flow.resend = min(flow.smooth + spare, rules.resend_most)


@kernel(void, STATE, i8, i8, f8)
def grow(S, c, way, bytes_):
    """The window after an acknowledgement: only what fills it makes it grow."""
    connection = annex(S).connection[c]
    flow, segment = connection.flow[way], S.transport[connection.transport].segment
    acknowledged = bytes_ / segment
    if flow.window < flow.threshold:
        if 2.0 * flow.flight >= flow.window * segment:
            flow.window = min(flow.window + acknowledged, max(flow.threshold, flow.window))
    elif flow.flight + segment > np.floor(flow.window) * segment:
        flow.window += acknowledged / flow.window


@kernel(void, STATE, i8, i8, f8)
def shrink(S, p, way, window):
    """A loss halves the window (once a round trip); the timer leaves one segment of it."""
    packet = S.packet[p]
    flow = annex(S).connection[packet.connection].flow[way]
    if packet.sent >= flow.cut:
        flow.threshold = max(flow.window / 2.0, LEAST_WINDOW)
        flow.cut = S.now
        flow.window = window if window > 0.0 else flow.threshold
