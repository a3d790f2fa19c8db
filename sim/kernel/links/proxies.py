"""Let a proxy forward a message while it receives it, so that both legs carry its bytes at the same time.

A handler still responds only after its call has ended. So the bytes are split instead: all but one segment of the
message between the client and the proxy travel as a separate packet, its *body*.

- A download's body leaves the proxy when the first bytes of the server's response get there. The client has the
  response when both its body and its last segment have arrived.
- An upload's body follows its first segment, with which the proxy starts its handler. The server has the forwarded
  request when that has arrived, and the body has reached the proxy.

The rates of the two legs are not coupled, and the slower leg decides the time. A slow client causes backpressure only
at the end: the forwarded attempt, and a worker that sends its response, wait until the rest of the body fits into the
buffers on its way. An upload stalls when it has filled those buffers, until a worker reads it.
"""

import numpy as np

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.links import buffers, messages
from sim.kernel.rpc.latency import attempt_latency
from sim.kernel.state import codes, link_tables, path_codes, payloads
from sim.kernel.state.bodies import (
    body_bytes,
    body_row,
    body_under_way,
    claim_body_row,
    has_waiter,
    is_downloading,
    upload_before_proxy,
)
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import trace_event
from sim.kernel.transport import packets, progress, routes, streams

SEND_BUFFER_BYTES = 4.0 * 2**20
"""What a worker's socket takes on a fast path to a proxy: the largest size in `net.ipv4.tcp_wmem` of Linux 7.3."""


@kernel(b1, STATE, i8)
def takes_time(S, p):
    """Return whether a bandwidth or a window holds up a whole message beyond its first segments."""
    packet, rules = S.packet[p], S.transport[S.packet[p].transport]
    if rules.kind == codes.UDP or packet.bytes <= 2.0 * rules.segment:
        return False
    messages.address_packet(S, p)
    messages.trace_packet_path(S, p)
    has_bandwidth = S.path.length > 0 or annex(S).envelope[p].max_rate < np.inf
    is_beyond_window = packet.bytes > routes.first_window_bytes(S, packet.transport)
    return has_bandwidth or (is_beyond_window and S.path.latency_s > 0.0)


@kernel(void, STATE, i8, f8)
def send_as_body(S, p, delay_s):
    """Make the packet of a whole message its body, and let that leave after a delay."""
    packet = S.packet[p]
    packet.bytes -= S.transport[packet.transport].segment
    packets.count_segments(S, p, packet.transport)
    packet.is_body, packet.tries = 1, -1  # its first try uses the timer of retransmissions
    body = annex(S).body[claim_body_row(S, packet.task)]
    if body.packet:  # that of an earlier attempt in this row, which has ended
        packets.wake_waiter(S, packet.task)
    if body.generation != packet.task_generation or body.bytes == 0.0:
        body.uploaded = -np.inf
    body.generation, body.packet, body.kind, body.bytes = packet.task_generation, p + 1, packet.kind, packet.bytes
    body.waiter, body.buffered = NONE, 0.0
    schedule(S, S.now + delay_s, DATA, codes.RESEND, p, packet.generation)


@kernel(void, STATE, i8)
def stream_upload(S, row):
    """Send the body of a request to a proxy that forwards uploads at once, unless an earlier try still does."""
    if body_under_way(S, row) != NONE:
        return
    p = streams.whole_message(S, row, codes.REQUEST)
    if takes_time(S, p):
        send_as_body(S, p, 0.0)
    else:
        packets.free_packet(S, p)


@kernel(void, STATE, i8)
def stream_download(S, row):
    """Let the proxies before an attempt pass on the response that its server begins to send now, unless the first of
    them has all of it at once."""
    proxied = payloads.attempt_before_proxy(S, row)
    if proxied == NONE:
        return
    p = streams.whole_message(S, row, codes.RESPONSE)
    size_bytes, delay_s = S.packet[p].bytes, attempt_latency(S, row, 1)
    is_streamed = takes_time(S, p) or 0.0 < annex(S).edge_messages[S.task[row].edge].proxy_buffer < size_bytes
    packets.free_packet(S, p)
    while is_streamed and proxied != NONE and S.task[proxied].call != NONE:
        if annex(S).edge_messages[S.task[row].edge].has_first_byte_timeout:
            S.task[row].deadline = np.inf
        is_remote = S.edge[S.task[proxied].edge].route == codes.BY_NETWORK
        if is_remote and body_under_way(S, proxied) == NONE and body_bytes(S, proxied, codes.RESPONSE) == 0.0:
            p = streams.whole_message(S, proxied, codes.RESPONSE)
            S.packet[p].bytes = min(S.packet[p].bytes, size_bytes)
            if takes_time(S, p):
                send_as_body(S, p, delay_s)
            else:
                packets.free_packet(S, p)
        delay_s += attempt_latency(S, proxied, 1)
        row, proxied = proxied, payloads.attempt_before_proxy(S, proxied)


@kernel(b1, STATE, i8, i8, i8, f8)
def wait_for_body(S, row, owner, event, delay_s):
    """Repeat an event of the attempt `row` some seconds after the body of `owner` has arrived. Return whether it
    waits: a body has only one waiter, so the copy of a hedged request does not."""
    buffers.resume_uploads(S, owner)
    body = annex(S).body[body_row(S, owner)]
    if body.waiter != NONE and body.waiter != row and S.task[body.waiter].generation == body.waiter_generation:
        if has_waiter(S, owner):
            return False
        packets.wake_waiter(S, owner)  # the proxy has given that attempt up
    body.waiter, body.waiter_generation, body.waiter_state = row, S.task[row].generation, S.task[row].state
    body.event, body.delay = event, delay_s
    trace_event(S, path_codes.BODY_WAITS, row, owner)
    return True


@kernel(b1, STATE, i8, i8, f8)
def wait_for_slow_client(S, row, event, buffered_bytes):
    """Repeat an event of a forwarded attempt when the rest of its response fits into the buffers of the proxies before
    it, plus `buffered_bytes`. Return whether it waits."""
    attempt, owner = row, payloads.attempt_before_proxy(S, row)
    while owner != NONE and annex(S).edge_messages[S.task[attempt].edge].proxy_buffer > 0.0:
        buffered_bytes += annex(S).edge_messages[S.task[attempt].edge].proxy_buffer
        annex(S).progress[attempt].moved = S.now  # backpressure until now was no silence
        if is_downloading(S, owner) and buffers.is_too_large(S, owner, buffered_bytes):
            is_waiting = wait_for_body(S, row, owner, event, 0.0)
            if is_waiting:
                buffers.set_limit(S, owner, buffered_bytes)
            return is_waiting
        attempt, owner = owner, payloads.attempt_before_proxy(S, owner)
    return False


@kernel(b1, STATE, i8)
def hold_request(S, row):
    """Return whether a forwarded request has to wait for the rest of its upload. If its server is a proxy that streams
    it too, or a worker receives it, the request waits later."""
    edge = annex(S).edge_messages[S.task[row].edge]
    if edge.is_unbuffered and not edge.streams_uploads:
        buffers.limit_uploads(S, row)  # until a worker reads them
    owner = NONE if edge.streams_uploads or edge.is_unbuffered else upload_before_proxy(S, row)
    return owner != NONE and wait_for_body(S, row, owner, codes.DELIVER, attempt_latency(S, row, 0))


@kernel(b1, STATE, i8)
def hold_response(S, row):
    """Return whether a response has to wait for its body, or for the slow client of a proxy that forwards it. A failure
    ends the download at once."""
    p = body_under_way(S, row)
    if S.task[row].result != codes.OK or S.task[row].call == NONE:
        return False
    if p == NONE:
        return wait_for_slow_client(S, row, codes.REPLY, 0.0)
    if annex(S).envelope[p].transfer:
        progress.note_bytes(S, p, True)
    return wait_for_body(S, row, row, codes.REPLY, 0.0)


@kernel(i8, STATE, i8, i8)
def handle_proxy_operation(S, row, operation):
    if operation == link_tables.HOLD_REQUEST:
        return 1 if hold_request(S, row) else 0
    if operation == link_tables.HOLD_RESPONSE:
        return 1 if hold_response(S, row) else 0
    if operation == link_tables.STREAM_UPLOAD:
        stream_upload(S, row)
    else:
        stream_download(S, row)
    return 0
