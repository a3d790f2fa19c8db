"""Records on their way: they queue at each link that has a bandwidth, with all other traffic.

A cargo first takes the latency of its whole way, and then passes the transmitters one after the other.
"""

from __future__ import annotations

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.rpc.latency import site_of
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex
from sim.systems.stores.kafka import tables
from sim.systems.stores.kafka.environment import NEVER, message_delay, schedule_after_work, schedule_event
from sim.systems.stores.kafka.tables import KAFKA

CARGOS = tables.TABLES["cargo"][1]


@kernel(i8, STATE, i8, i8, inline=True)
def beyond(S, link, goal):
    """The site at the end of a link; -1: that is the goal."""
    return NONE if S.link[link].receiver == goal else S.link[link].receiver


@kernel(i8, STATE, i8, i8)
def narrow_link(S, site, goal):
    """The next link with a bandwidth between two sites, which may be the same zone; -1: there is none."""
    while site != NONE and goal != NONE:
        link = annex(S).route[site * S.sites + goal]
        if link < 0:
            break
        if S.link[link].station != NONE:
            return link
        site = beyond(S, link, goal)
    return NONE


@kernel(i8, STATE, i8, i8)
def first_link(S, sender, receiver):
    """The same between two places."""
    return (
        NONE
        if S.transport_unit == 0 or sender == receiver
        else narrow_link(S, site_of(S, sender), site_of(S, receiver))
    )


@kernel(void, STATE, KAFKA, f8, i8, i8, f8, i8, i8, i8)
def carry(S, K, time, sender, receiver, size_bytes, what, row, stamp):
    """Let something happen when bytes, which set out at a time, have passed the links between two places."""
    if first_link(S, sender, receiver) == NONE or (K.spare == NONE and K.cargos == CARGOS):
        schedule_event(S, K, time, what, row, stamp)
        return
    c = K.spare
    if c == NONE:
        c, K.cargos = K.cargos, K.cargos + 1
    else:
        K.spare = K.cargo[c].row
    cargo = K.cargo[c]
    cargo.site, cargo.goal, cargo.bytes = site_of(S, sender), site_of(S, receiver), size_bytes
    cargo.what, cargo.row, cargo.stamp = what, row, stamp
    schedule_event(S, K, time, tables.CARRIED, c, 0)


@kernel(void, STATE, KAFKA, i8)
def go_on(S, K, c):
    """A cargo queues at its next link, or has arrived."""
    cargo = K.cargo[c]
    link = narrow_link(S, cargo.site, cargo.goal)
    if link == NONE:
        schedule_event(S, K, S.now, cargo.what, cargo.row, cargo.stamp)
        cargo.row, K.spare = K.spare, c
    else:
        cargo.site = beyond(S, link, cargo.goal)
        schedule_after_work(S, K, S.link[link].station, cargo.bytes, tables.CARRIED, c, 0)


@kernel(b1, STATE, KAFKA, i8, i8, f8, i8, i8, i8)
def ship(S, K, sender, receiver, size_bytes, what, row, stamp):
    """Let something happen when bytes have got from one place to another. Returns whether they will."""
    time_s = message_delay(S, K, sender, receiver, size_bytes)
    if time_s == NEVER:
        return False
    link, goal = first_link(S, sender, receiver), site_of(S, receiver)
    while link != NONE:  # `travel` has counted what the links take
        time_s -= size_bytes / S.node[S.instance[S.link[link].station].node].speed
        link = narrow_link(S, beyond(S, link, goal), goal)
    carry(S, K, S.now + max(time_s, 0.0), sender, receiver, size_bytes, what, row, stamp)
    return True
