"""The path, the window and the progress of a transfer.

It first sends the window that its connection or its path already has, as a burst. Then it sends one window per round
trip. In slow start that doubles each round trip, until it exceeds what the path can carry or the first loss is
expected. From then on it is the receive window, or on a lossy path sqrt(3 / 2p) segments (Mathis, Semke, Mahdavi & Ott,
CCR 27(3), 1997), if that is less. Protocol headers and acknowledgements use no bandwidth.
"""

import math

import numpy as np

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.links import timers, usage
from sim.kernel.links.resources import mark_dirty, settle
from sim.kernel.links.sharing import advance, allowed_rate, set_rate
from sim.kernel.state import path_codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.link_tables import MAX_TRANSFERS, TRANSFER
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.rows import allocate_row, free_row
from sim.kernel.state.tables import CAPACITY, STATE, annex

TRANSFER_LIMIT, CROSSINGS = min(MAX_TRANSFERS, CAPACITY["transfer"]), CAPACITY["crossing"]
MATHIS_FACTOR = 1.5
JUST_AFTER = 1.0 + 1e-15
"""The gauges are last read at the next floating-point number after the measured time."""
UNLIMITED_RATE = 1e18
"""Bytes per second. Finite rates keep the sums of loads meaningful."""
link_crossing, unlink_crossing = doubly_linked_list("first", "last", "next", "previous")


@kernel(b1, STATE)
def has_room_for_path(S):
    """Return whether the traced path fits into the tables. If not, the run stops after this event."""
    if S.transfers.used > TRANSFER_LIMIT - 1 or S.crossings.used + S.path.length + 1 > CROSSINGS:
        S.network.is_full, S.unchecked = 1, 0
        return False
    return True


@kernel(i8, STATE, i8, f8, f8)
def new_transfer(S, p, size_bytes, window_bytes):
    """Allocate the transfer of a packet. It has no path yet."""
    t = allocate_row(S.transfers, annex(S).transfer)
    transfer = annex(S).transfer[t]
    transfer.packet, transfer.crossings, transfer.path, transfer.is_warm = p, NONE, NONE, 0
    transfer.size = transfer.left = size_bytes
    transfer.rate = transfer.charged = transfer.earliest = 0.0
    transfer.burst = transfer.unshared_end = transfer.timed = 0.0
    transfer.updated, transfer.window = S.now, window_bytes
    transfer.grows = transfer.expires = np.inf
    annex(S).envelope[p].transfer = t + 1
    timers.add_to_heap(S, t)
    return t


@kernel(void, STATE, i8, i8)
def attach(S, t, r):
    """Add a resource to the path of a transfer whose rate is 0."""
    transfer, resource = annex(S).transfer[t], annex(S).resource[r]
    c = allocate_row(S.crossings, annex(S).crossing)
    crossing = annex(S).crossing[c]
    crossing.transfer, crossing.resource, crossing.sibling = t, r, transfer.crossings
    crossing.usage = 0 if resource.station == NONE else usage.find_usage(S, r, annex(S).envelope[transfer.packet].owner)
    transfer.crossings = c
    settle(resource, S.now)
    link_crossing(resource, annex(S).crossing, c)
    resource.count += 1
    mark_dirty(S, r)


@kernel(void, STATE, i8)
def charge_progress(S, t):
    """Charge what a transfer has sent since the last call, if that was in the measured time."""
    transfer = annex(S).transfer[t]
    sent = transfer.size - max(transfer.left - transfer.rate * (S.now - transfer.updated), 0.0)
    is_measured = S.cohort_start < S.now <= S.cohort_end * JUST_AFTER
    c = transfer.crossings if is_measured and sent > transfer.charged else NONE
    while c != NONE:
        usage.charge(S, annex(S).crossing[c].usage, sent - transfer.charged)
        c = annex(S).crossing[c].sibling
    transfer.charged = sent


@kernel(void, TRANSFER, inline=True)
def add_unshared_time(transfer):
    """Add the time that the bytes since the last call would have needed on an idle path. Call this before the limit
    changes.

    A transfer that a window or a rate limits loses nothing by sharing a link, but all its bytes still come later by the
    wait in the buffers.
    """
    sent = transfer.size - transfer.left
    if transfer.unshared_end > 0.0 and sent > transfer.timed:
        transfer.unshared_end += (sent - transfer.timed) / min(transfer.limit, transfer.capacity)
        transfer.timed = sent


@kernel(f8, STATE, i8)
def detach(S, t):
    """Take a transfer off its path. Return the seconds for which its last byte still waits behind backlogs."""
    transfer = annex(S).transfer[t]
    advance(transfer, S.now)
    add_unshared_time(transfer)
    charge_progress(S, t)
    wait_s = 0.0
    while transfer.crossings != NONE:
        c = transfer.crossings
        r = annex(S).crossing[c].resource
        resource = annex(S).resource[r]
        settle(resource, S.now)
        if not resource.is_passive:
            wait_s = max(wait_s, resource.backlog / resource.capacity)
        resource.count -= 1
        resource.load -= transfer.rate
        if resource.count == 0:
            resource.load, resource.level, resource.standing, resource.waiting = 0.0, np.inf, 0.0, 0.0
        else:
            mark_dirty(S, r)
        unlink_crossing(resource, annex(S).crossing, c)
        transfer.crossings = annex(S).crossing[c].sibling
        free_row(S.crossings, annex(S).crossing, c)
    transfer.rate = 0.0
    return wait_s


@kernel(void, STATE, i8)
def free_transfer(S, t):
    annex(S).envelope[annex(S).transfer[t].packet].transfer = 0
    free_row(S.transfers, annex(S).transfer, t)
    timers.remove_from_heap(S, t)


@kernel(f8, STATE, i8, inline=True)
def segment_bytes(S, t):
    return S.transport[S.packet[annex(S).transfer[t].packet].transport].segment


@kernel(f8, STATE, i8)
def steady_window(S, t):
    """Return a transfer's window after slow start, in bytes."""
    transfer = annex(S).transfer[t]
    if transfer.loss <= 0.0:
        return transfer.max_window
    return min(transfer.max_window, segment_bytes(S, t) * math.sqrt(MATHIS_FACTOR / transfer.loss))


@kernel(f8, STATE, i8, inline=True)
def useful_window(S, t):
    """Return the window in bytes beyond which a transfer gets no faster."""
    transfer = annex(S).transfer[t]
    max_rate = annex(S).envelope[transfer.packet].max_rate
    if transfer.round_trip == 0.0:
        return 0.0
    return min(transfer.max_window, transfer.round_trip * min(transfer.capacity, max_rate))


@kernel(f8, STATE, i8, f8)
def final_window(S, t, message_bytes):
    """Return the window that a transfer leaves to the next message, once all its bytes are acknowledged.

    As in `sim.kernel.transport.congestion.grown_window`, each acknowledged byte adds one to a window of which the
    sender uses at least half.
    """
    window = annex(S).transfer[t].window
    grown = min(min(window + message_bytes, 2.0 * message_bytes), useful_window(S, t))
    return min(max(window, grown), steady_window(S, t))


@kernel(void, STATE, i8)
def apply_window(S, t):
    """Set a transfer's limit from its window, plan the next round of slow start, and take the rate that is free."""
    transfer = annex(S).transfer[t]
    advance(transfer, S.now)
    add_unshared_time(transfer)
    max_rate = annex(S).envelope[transfer.packet].max_rate
    # With a limit equal to the capacity, no resource would count as the bottleneck, and none would have a queue.
    transfer.limit = min(min(max_rate, 2.0 * transfer.capacity), UNLIMITED_RATE)
    transfer.limit_kind = path_codes.CALL_BANDWIDTH if transfer.limit == max_rate else path_codes.BANDWIDTH
    if transfer.limit == UNLIMITED_RATE:  # it takes next to no time, and its path has no bandwidth to blame
        transfer.limit_kind = path_codes.NETWORK
    is_lossy = steady_window(S, t) < transfer.max_window
    transfer.window_kind = path_codes.CONGESTION_WINDOW if is_lossy else path_codes.RECEIVE_WINDOW
    if transfer.round_trip > 0.0 and transfer.burst == 0.0:
        lost_bytes = (transfer.size - transfer.left) * transfer.loss
        expects_loss = lost_bytes >= segment_bytes(S, t) or (transfer.is_warm != 0 and transfer.loss > 0.0)
        is_growing = transfer.window < useful_window(S, t) and not expects_loss
        transfer.grows = min(transfer.grows, S.now + transfer.round_trip) if is_growing else np.inf
        window_rate = (transfer.window if is_growing else steady_window(S, t)) / transfer.round_trip
        if window_rate < transfer.limit:
            transfer.limit = window_rate
            transfer.limit_kind = path_codes.SLOW_START if is_growing else transfer.window_kind
    set_rate(S, t, allowed_rate(S, t, NONE))


@kernel(void, STATE, i8)
def grow_window(S, t):
    """End a round of slow start, or the burst before it."""
    transfer = annex(S).transfer[t]
    if transfer.burst == 0.0:
        transfer.window *= 2.0
    if transfer.path != NONE:
        path = annex(S).path_window[transfer.path]
        path.window = max(path.window, min(transfer.window, steady_window(S, t)))
    transfer.burst, transfer.grows = 0.0, np.inf
    apply_window(S, t)
