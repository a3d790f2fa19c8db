"""The backlog and the gauges of a link or an interface, and the time that a message waits in its buffer."""

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.link_tables import RESOURCE
from sim.kernel.state.tables import STATE, annex

STANDING_SHARE = 0.75
"""The mean share of its buffer that long transfers fill. Loss-based TCP keeps it between half full and full."""
LEAST_SHARE = 0.125
"""The share of a busy resource that its backlog, and its transfers together, get at least."""
AVERAGING_WEIGHT = 0.125
"""The weight of a message in the moving average of their sizes."""


@kernel(f8, RESOURCE, f8, inline=True)
def backlog_after(resource, elapsed_s):
    return max(resource.backlog + (resource.load - resource.capacity) * elapsed_s, 0.0)


@kernel(f8, RESOURCE, f8, inline=True)
def busy_time(resource, elapsed_s):
    """Return the bytes that a resource has sent since it was settled, as seconds at its capacity."""
    return min((resource.backlog + resource.load * elapsed_s) / resource.capacity, elapsed_s)


@kernel(void, RESOURCE, f8, inline=True)
def settle(resource, now):
    """Bring a resource's backlog and integrals up to date. Call this before its load or its capacity changes."""
    elapsed_s = now - resource.settled
    if elapsed_s > 0.0:
        resource.busy_area += busy_time(resource, elapsed_s)
        resource.present_area += resource.count * elapsed_s
        resource.waiting_area += resource.waiting * elapsed_s
        resource.backlog, resource.settled = backlog_after(resource, elapsed_s), now


@kernel(void, STATE, i8, inline=True)
def mark_dirty(S, r):
    """Queue a resource for `sharing.rebalance`."""
    resource = annex(S).resource[r]
    if resource.is_dirty:
        return
    resource.is_dirty, resource.next_dirty = 1, 0
    if S.network.first_dirty == 0:
        S.network.first_dirty = r + 1
    else:
        annex(S).resource[S.network.last_dirty - 1].next_dirty = r + 1
    S.network.last_dirty = r + 1


@kernel(void, STATE, i8)
def check_backlog(S, r):
    """Throttle the transfers of a settled resource if its backlog needs the room that they leave in the buffer.

    Each message in the backlog then counts as much as a transfer, so neither kind starves the other.
    """
    resource = annex(S).resource[r]
    if resource.yielded > 0.0 or resource.count == 0 or resource.station == NONE or resource.is_passive:
        return
    if resource.backlog > (1.0 - STANDING_SHARE) * resource.buffer:
        messages = resource.backlog / max(resource.packet_bytes, 1.0)
        share = min(max(messages / (messages + resource.count), LEAST_SHARE), 1.0 - LEAST_SHARE)
        drained_s = S.now + resource.backlog / (share * resource.capacity)
        if drained_s > S.now:
            resource.yielded = share
            mark_dirty(S, r)
            schedule(S, drained_s, DATA, codes.DRAINED, r, 0)


@kernel(void, STATE, i8)
def end_draining(S, r):
    resource = annex(S).resource[r]
    settle(resource, S.now)
    resource.yielded = 0.0
    mark_dirty(S, r)
    check_backlog(S, r)


@kernel(f8, STATE, i8, inline=True)
def standing_queue_s(S, r):
    """Return the wait behind the bytes that transfers keep in the buffer of their bottleneck, in seconds.

    That queue grows at the link's rate, as in slow start, and shrinks when the transfers end. With transfers in both
    directions, each one's acknowledgements wait in the other queue, and about one buffer is full at a time.
    """
    resource = annex(S).resource[r]
    room_s = min(resource.standing, resource.buffer - resource.backlog) / resource.capacity
    if resource.opposite and annex(S).resource[resource.opposite - 1].standing > 0.0:
        room_s /= 2.0
    return max(min(room_s, min(S.now - resource.limits_since, resource.limits_until - S.now)), 0.0)


@kernel(void, RESOURCE, f8, inline=True)
def average_packet_size(resource, size_bytes):
    weight = AVERAGING_WEIGHT if resource.packet_bytes > 0.0 else 1.0
    resource.packet_bytes += weight * (size_bytes - resource.packet_bytes)


@kernel(f8, STATE, f8, b1)
def enqueue_on_path(S, size_bytes, has_transfer):
    """Add bytes to the backlogs of the traced path, which must be settled. Return the seconds until they have passed.

    The backlogs are sent at the same time, so the longest one decides. Standing queues persist, so they add up. A
    message that also has a transfer is counted in the gauges as that.
    """
    longest_s, standing_s = 0.0, 0.0
    for position in range(S.path.length):
        r = annex(S).path_resource[position]
        resource = annex(S).resource[r]
        if resource.is_first_come:
            continue
        own_standing_s = standing_queue_s(S, r) if resource.count else 0.0
        resource.backlog += size_bytes
        backlog_s = resource.backlog / resource.capacity
        if not resource.is_passive:
            longest_s, standing_s = max(longest_s, backlog_s), standing_s + own_standing_s
        if size_bytes > 0.0 and not has_transfer:
            resource.present_area += backlog_s + own_standing_s
            resource.waiting_area += backlog_s + own_standing_s - size_bytes / resource.capacity
        if size_bytes > 0.0:
            average_packet_size(resource, size_bytes)
            check_backlog(S, r)
    return longest_s + standing_s


@kernel(f8, STATE)
def settle_path(S):
    """Settle the resources of the traced path, and return the largest share of a buffer that a backlog fills."""
    filled = 0.0
    for position in range(S.path.length):
        resource = annex(S).resource[annex(S).path_resource[position]]
        settle(resource, S.now)
        if not resource.is_passive:
            filled = max(filled, resource.backlog / resource.buffer)
    return filled


@kernel(f8, STATE)
def crowded_byte_s(S):
    """Return the seconds per byte that one more transfer would need at the full buffers of the traced path."""
    byte_s = 0.0
    for position in range(S.path.length):
        resource = annex(S).resource[annex(S).path_resource[position]]
        if resource.backlog > resource.buffer:
            byte_s = max(byte_s, resource.count / resource.capacity)
    return byte_s


@kernel(void, STATE, i8, f8)
def set_capacity(S, r, bytes_per_s):
    resource = annex(S).resource[r]
    settle(resource, S.now)
    resource.capacity = bytes_per_s
    mark_dirty(S, r)


@kernel(void, STATE)
def write_gauges(S):
    """Copy the integrals of all fairly shared resources to their instance rows. Settling them here would make the last
    bits of results depend on when they are read."""
    for r in range(S.network.fixed_resources):
        resource = annex(S).resource[r]
        if not resource.is_first_come:
            station, elapsed_s = S.instance[resource.station], S.now - resource.settled
            station.busy_area = resource.busy_area + busy_time(resource, elapsed_s)
            station.in_system_area = resource.present_area + resource.count * elapsed_s
            station.queue_area = resource.waiting_area + resource.waiting * elapsed_s
