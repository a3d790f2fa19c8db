"""The bounded buffers of proxies, for the bodies that they stream (`sim.kernel.links.proxies`).

A body can have a *limit*: a number of bytes that are left to send, at which its transfer has an event. An upload that
no worker reads yet stalls there. A download wakes the attempt that waits for it. A `first_come` link takes a body in
one piece, so a limit has no effect on its path.
"""

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.links import messages, sharing, timers, transfers
from sim.kernel.state.bodies import STALLED_RATE, body_bytes, body_row, body_under_way, has_waiter, is_stalled
from sim.kernel.state.codes import NONE, REQUEST
from sim.kernel.state.payloads import attempt_before_proxy
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets

_SHORTEST_WAIT_S = 1e-6
"""Without it, rounding could let an attempt wait for the same bytes again and again."""


@kernel(b1, STATE, i8, f8)
def is_too_large(S, owner, buffered_bytes):
    """Return whether more of a download's body is left to send than some buffers can take."""
    p = body_under_way(S, owner)
    envelope = annex(S).envelope[p]
    if envelope.transfer == 0 or envelope.has_first_come:
        return S.packet[p].bytes > buffered_bytes
    transfer = annex(S).transfer[envelope.transfer - 1]
    return transfer.left - transfer.rate * (S.now - transfer.updated + _SHORTEST_WAIT_S) > buffered_bytes


@kernel(void, STATE, i8, f8)
def set_limit(S, owner, left_bytes):
    """Set the limit of an attempt's body. With 0 or less, it has none."""
    annex(S).body[body_row(S, owner)].buffered = left_bytes
    t = annex(S).envelope[body_under_way(S, owner)].transfer - 1
    if t != NONE:
        sharing.advance(annex(S).transfer[t], S.now)
        timers.reschedule(S, t)
        timers.set_timer(S)


@kernel(void, STATE, i8)
def handle_limit(S, t):
    """Stall an upload, or wake the waiter of a download, whose transfer has reached its limit."""
    p = annex(S).transfer[t].packet
    owner, envelope = S.packet[p].task, annex(S).envelope[p]
    annex(S).body[body_row(S, owner)].buffered = 0.0
    sharing.advance(annex(S).transfer[t], S.now)
    timers.reschedule(S, t)
    if envelope.has_first_come:
        return
    if S.packet[p].kind == REQUEST:
        envelope.max_rate, annex(S).progress[owner].moved = STALLED_RATE, S.now
        transfers.apply_window(S, t)
    else:
        packets.wake_waiter(S, owner)


@kernel(b1, STATE, i8, inline=True)
def is_uploading(S, row):
    return body_under_way(S, row) != NONE and body_bytes(S, row, REQUEST) > 0.0


@kernel(void, STATE, i8)
def limit_uploads(S, row):
    """Let the uploads that proxies forward as an attempt stall when they have filled the buffers of those proxies."""
    owner, buffered_bytes = attempt_before_proxy(S, row), 0.0
    while owner != NONE and annex(S).edge_messages[S.task[row].edge].proxy_buffer > 0.0:
        buffered_bytes += annex(S).edge_messages[S.task[row].edge].proxy_buffer
        if is_uploading(S, owner):
            if has_waiter(S, owner):  # another attempt reads it
                return
            set_limit(S, owner, S.packet[body_under_way(S, owner)].bytes - buffered_bytes)
        row, owner = owner, attempt_before_proxy(S, owner)


@kernel(void, STATE, i8)
def resume_uploads(S, owner):
    """Undo `limit_uploads` for an attempt's upload, and for those that proxies forward as it."""
    while owner != NONE:
        if is_uploading(S, owner) and annex(S).body[body_row(S, owner)].buffered > 0.0:
            set_limit(S, owner, 0.0)
        if is_stalled(S, owner):
            p = body_under_way(S, owner)
            messages.address_packet(S, p)  # this restores the rate of its call
            transfers.apply_window(S, annex(S).envelope[p].transfer - 1)
            sharing.rebalance(S)
        owner = attempt_before_proxy(S, owner)
