"""TCP congestion control (RFC 5681) and round-trip time estimation (RFC 6298)."""

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.state.tables import STATE, annex

MIN_WINDOW = 2.0
_TIMER_SLACK_S = 0.008
"""Linux rounds the round trip up to a tick of its timers, and fires one tick late. A tick is 4 ms at HZ=250."""
_DELAYED_ACK_S = 0.04
"""How long Linux holds an acknowledgement back in the hope of a reply (`TCP_DELACK_MIN`)."""


@kernel(void, STATE, i8, i8, f8)
def update_rtt(S, c, direction, round_trip):
    """Update the retransmission timeout from an RTT sample (RFC 6298, section 2).

    As in Linux, the lower bound applies to the variance term.
    """
    flow, rules = annex(S).connection[c].flow[direction], S.transport[annex(S).connection[c].transport]
    if flow.smooth == 0.0:
        flow.smooth = round_trip
        flow.deviation = round_trip / 2.0
    else:
        flow.deviation += (abs(flow.smooth - round_trip) - flow.deviation) / 4.0
        flow.smooth += (round_trip - flow.smooth) / 8.0
    spare = max(4.0 * flow.deviation, rules.resend_least)
    flow.resend = min(flow.smooth + spare + _TIMER_SLACK_S, rules.resend_most)


@kernel(void, STATE, i8, i8, inline=True)
def apply_samples(S, c, direction):
    """Update the retransmission timeout from the round trips that the fast path has measured."""
    flow = annex(S).connection[c].flow[direction]
    while flow.samples > 0:
        update_rtt(S, c, direction, flow.sampled_s + flow.ack_delay)
        flow.samples -= 1


@kernel(void, STATE, i8, i8)
def learn_ack_delay(S, c, direction):
    """Note that the receiver of a direction replies now. A quick reply carries the acknowledgement, so its time counts
    in the round trips that the sender measures. HTTP/2 answers at once with frames of its own."""
    connection = annex(S).connection[c]
    flow = connection.flow[direction]
    if flow.sampled_at < S.now:  # that acknowledgement has not waited for this reply
        apply_samples(S, c, direction)
    waited_s = S.now - flow.arrived
    flow.ack_delay = waited_s if waited_s < _DELAYED_ACK_S and S.transport[connection.transport].streams == 1 else 0.0


@kernel(f8, f8, f8, f8, f8, f8, inline=True)
def grown_window(window, threshold, flight, bytes_, segment):
    """Return the congestion window after an acknowledgement. It grows only if the sender is limited by it. As in Linux,
    a segment counts in full however few bytes it has."""
    is_full = flight + segment > int(window) * segment
    if not (is_full or (window < threshold and 2.0 * flight >= window * segment)):
        return window
    acknowledged = max(bytes_ / segment, 1.0)
    return min(window + acknowledged, threshold) if window < threshold else window + acknowledged / window


@kernel(void, STATE, i8, i8, f8)
def grow_window(S, c, direction, bytes_):
    """Grow the congestion window of a direction after an acknowledgement."""
    connection = annex(S).connection[c]
    flow, segment = connection.flow[direction], S.transport[connection.transport].segment
    flow.window = grown_window(flow.window, flow.threshold, flow.flight, bytes_, segment)


@kernel(void, STATE, i8, i8, f8)
def shrink_window(S, p, direction, window):
    """Shrink the congestion window after a loss, at most once per round trip: to `window` if positive, otherwise by
    half."""
    packet = S.packet[p]
    flow = annex(S).connection[packet.connection].flow[direction]
    if packet.sent >= flow.cut:
        flow.threshold = max(flow.window / 2.0, MIN_WINDOW)
        flow.cut = S.now
        flow.window = window if window > 0.0 else flow.threshold
