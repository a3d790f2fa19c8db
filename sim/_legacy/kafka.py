"""The released functions with which Kafka's records passed one `first_come` link after the other."""

from __future__ import annotations

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.core.compiled.row_types import row
from sim.kernel.rpc.latency import network_site
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import CAPACITY, STATE
from sim.kernel.transport._routes import next_link, pair_key
from sim.systems.stores.kafka.tables import KAFKA
from sim.systems.stores.kafka.transfers import _send_records

CARGO = row(("site", "i4"), ("goal", "i4"), ("what", "i4"), ("row", "i4"), ("stamp", "i4"), ("bytes", "f8"))
CARGOS = CAPACITY["message"]


@kernel(i8, STATE, i8, i8, inline=True)
def next_site(S, link, goal):
    """Return the site at the far end of a link, or -1 if that is the destination."""
    return NONE if S.link[link].receiver == goal else S.link[link].receiver


@kernel(i8, STATE, i8, i8)
def next_limited_link(S, site, goal):
    """Return the next link with a bandwidth between two sites, or -1 if there is none."""
    while site != NONE and goal != NONE:
        link = next_link(S, site, goal, pair_key(S, site, goal))
        if link < 0:
            break
        if S.link[link].resource != NONE:
            return link
        site = next_site(S, link, goal)
    return NONE


@kernel(i8, STATE, i8, i8)
def first_limited_link(S, sender, receiver):
    """Return the first link with a bandwidth between two network locations, or -1 if there is none."""
    if S.transport_unit == 0 or sender == receiver:
        return NONE
    return next_limited_link(S, network_site(S, sender), network_site(S, receiver))


@kernel(void, STATE, KAFKA, f8, i8, i8, f8, i8, i8, i8)
def start_transfer(S, K, time, sender, receiver, size_bytes, event, row, stamp):
    """Schedule an event for when bytes have passed the links between two network locations, and not before `time`."""
    _send_records(S, K, sender, receiver, NONE, NONE, size_bytes, time - S.now, event, row, stamp)


@kernel(void, STATE, KAFKA, i8)
def advance_transfer(S, K, c):
    """Do nothing, since a transfer now passes all its links by itself."""
