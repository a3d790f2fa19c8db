"""Max-min fair rates of transfers, updated only where they change.

Each resource has a *level*, and a transfer's rate is the lowest level on its path, or its own limit if that is lower.
The rates are max-min fair when no resource is overloaded, and each one with a finite level is full: every transfer then
has a full resource at which no other is faster. A resource that violates this gets the level that fills it, given what
its transfers could send elsewhere. That changes some rates, and so the loads of other resources, until none is left.
"""

import numpy as np

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.links.resources import STANDING_SHARE, check_backlog, mark_dirty, settle
from sim.kernel.links.timers import reschedule, set_timer
from sim.kernel.state import path_codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.link_tables import RESOURCE, TRANSFER
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport.tracing import trace_wait

ROUNDING = 1e-9
"""The share of its capacity by which the load of a full resource may differ from it."""
CROWDED_RESOURCE, CROWDED_NETWORK, CROWDED_TOLERANCE = 256, 2000, 1.0 / 256
"""With more transfers than this at a resource, or in all, a load may be off by this share of the capacity. Otherwise
each start and end would change all their rates a little. An excess joins the backlog, so it is not sent any earlier."""
MAX_UPDATES = 1 << 22
"""A bound on the work of one `rebalance`, so that rounding cannot keep it from ending."""


@kernel(void, TRANSFER, f8, inline=True)
def advance(transfer, now):
    transfer.left = max(transfer.left - transfer.rate * (now - transfer.updated), 0.0)
    transfer.updated = now


@kernel(f8, STATE, i8, i8, inline=True)
def allowed_rate(S, t, ignored):
    """Return the rate that a transfer's limit and all its resources except `ignored` allow."""
    rate, c = annex(S).transfer[t].limit, annex(S).transfer[t].crossings
    while c != NONE:
        crossing = annex(S).crossing[c]
        if crossing.resource != ignored:
            rate = min(rate, annex(S).resource[crossing.resource].level)
        c = crossing.sibling
    return rate


@kernel(i8, STATE, i8, inline=True)
def binding_limit(S, t):
    """Return what keeps a transfer from being faster, as a kind of `path_codes`."""
    transfer = annex(S).transfer[t]
    if transfer.rate >= transfer.limit:
        return transfer.limit_kind
    # The window that the streams of a connection share is the resource that a transfer joins last.
    newest = transfer.crossings
    if newest != NONE:
        resource = annex(S).resource[annex(S).crossing[newest].resource]
        if resource.station == NONE and resource.level <= transfer.rate:
            return transfer.window_kind
    return path_codes.BANDWIDTH


@kernel(void, STATE, i8, f8)
def set_rate(S, t, rate):
    transfer = annex(S).transfer[t]
    advance(transfer, S.now)
    change, c = rate - transfer.rate, transfer.crossings
    transfer.rate = rate
    if S.tracer:
        trace_wait(S, transfer.packet, binding_limit(S, t))
    while c != NONE and change != 0.0:
        r = annex(S).crossing[c].resource
        resource = annex(S).resource[r]
        settle(resource, S.now)
        resource.load += change
        mark_dirty(S, r)
        c = annex(S).crossing[c].sibling
    reschedule(S, t)


@kernel(f8, RESOURCE, inline=True)
def available_rate(resource):
    return np.inf if resource.is_passive else resource.capacity * (1.0 - resource.yielded)


@kernel(b1, STATE, RESOURCE, inline=True)
def is_unbalanced(S, resource):
    excess = resource.load - available_rate(resource)
    is_crowded = resource.count > CROWDED_RESOURCE or S.transfers.used > CROWDED_NETWORK
    tolerance = resource.capacity * (CROWDED_TOLERANCE if is_crowded else ROUNDING)
    return excess > tolerance or (resource.level < np.inf and excess < -tolerance)


@kernel(f8, STATE, i8)
def filling_level(S, r):
    """Return the level at which a resource is full; inf if its transfers cannot fill it. Leave their demands in
    `demand`."""
    resource, demands = annex(S).resource[r], annex(S).demand
    available, total, c = available_rate(resource), 0.0, resource.first
    for position in range(resource.count):
        demands[position] = allowed_rate(S, annex(S).crossing[c].transfer, r)
        total += demands[position]
        c = annex(S).crossing[c].next
    if total <= available + ROUNDING * resource.capacity:
        return np.inf
    level, satisfied = available / resource.count, 0
    while True:
        used, below = 0.0, 0
        for position in range(resource.count):
            if demands[position] < level:
                used += demands[position]
                below += 1
        if below <= satisfied or below == resource.count:
            return level
        level, satisfied = (available - used) / (resource.count - below), below


@kernel(void, STATE, i8)
def balance(S, r):
    """Give a resource the level that fills it, and note how much the transfers that it limits can queue there."""
    resource = annex(S).resource[r]
    settle(resource, S.now)
    level = resource.level = filling_level(S, r)
    load, queued, left, limited, c = 0.0, 0.0, 0.0, 0, resource.first
    for position in range(resource.count):
        t = annex(S).crossing[c].transfer
        transfer, rate = annex(S).transfer[t], min(annex(S).demand[position], level)
        if rate != transfer.rate:
            set_rate(S, t, rate)
        if rate == level:
            own_left = transfer.left - rate * (S.now - transfer.updated)
            queued += max(min(transfer.max_window, own_left) - rate * transfer.round_trip, 0.0)
            left += own_left
            limited += 1
        load += rate
        c = annex(S).crossing[c].next
    resource.load = load
    resource.waiting = limited * (1.0 - min(level / resource.capacity, 1.0))
    if resource.yielded == 0.0:
        if resource.standing == 0.0:
            resource.limits_since = S.now
        resource.standing = min(STANDING_SHARE * resource.buffer, queued)
        resource.limits_until = S.now + left / resource.capacity


@kernel(void, STATE)
def rebalance(S):
    """Restore max-min fair rates after changes, and set the timer of the transfers."""
    updates = 0
    while S.network.first_dirty:
        r = S.network.first_dirty - 1
        resource = annex(S).resource[r]
        check_backlog(S, r)
        if updates < MAX_UPDATES and is_unbalanced(S, resource):
            balance(S, r)
            updates += 1
        S.network.first_dirty, resource.is_dirty = resource.next_dirty, 0
    set_timer(S)
