"""Hinted handoff: a coordinator keeps the writes that a replica has missed, and sends them when it is back.

A hint is written for a replica that is down or does not confirm in time, unless it has been down for longer than the
hint window (docs.datastax.com, Cassandra 3.0, "Hinted Handoff: repair during write path"). Hints survive a restart.

Departures: only the newest hint of a key is kept, and delivery is tried every 10 s and is limited by a batch size
instead of a byte rate.
"""

import numpy as np

from sim.core.compiled.draws import word
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.resources.timeouts import apply_clock_drift
from sim.kernel.state.codes import NONE
from sim.kernel.state.lists import singly_linked_list
from sim.kernel.state.rows import free_row
from sim.kernel.state.tables import STATE
from sim.systems.stores.cassandra.compiled import tables
from sim.systems.stores.cassandra.compiled.replica import ask_replica
from sim.systems.stores.cassandra.compiled.requests import append, open_request, peer_of, remove
from sim.systems.stores.cassandra.compiled.tables import STORE, schedule_event

RETRY_S, BATCH = 10.0, 128
remove_from_row = singly_linked_list("sibling")


@kernel(void, STATE, STORE, i8)
def schedule_delivery(S, store, p):
    peer, server = tables.peers(store)[p], p // store.data_servers
    if peer.hints.head != NONE and peer.retry_s == 0.0:
        peer.retry_s = S.now + apply_clock_drift(S, tables.servers(store)[server].instance, RETRY_S)
        schedule_event(S, store, peer.retry_s, server, tables.HINT_RETRY, p)


@kernel(void, STATE, STORE, i8, i8)
def add_hint(S, store, r, position):
    """Keep a request's write for a replica that has missed it."""
    request, hints, p = tables.requests(store)[r], tables.hints(store), peer_of(store, r, position)
    peer, row = tables.peers(store)[p], tables.rows(store)[request.row]
    down_s = S.now - peer.down_since_s if peer.is_down else 0.0
    if down_s >= apply_clock_drift(S, tables.servers(store)[request.coordinator].instance, store.hint_window_s):
        return
    h = row.hints
    while h != NONE and hints[h].peer != p:
        h = hints[h].sibling
    if h == NONE:
        h = tables.allocate(S, store, store.hint, hints)
        hint = hints[h]
        hint.row, hint.position, hint.peer, hint.version = request.row, position, p, 0
        hint.sibling, row.hints = row.hints, h
        append(peer.hints, hints, h)
    hints[h].version = max(hints[h].version, request.version)
    schedule_delivery(S, store, p)


@kernel(void, STATE, STORE, i8)
def deliver_batch(S, store, p):
    """Send the next hints, unless the replica is down or a batch is under way."""
    peer = tables.peers(store)[p]
    if peer.unanswered or peer.is_down:
        return
    h, peer.has_failed = peer.hints.head, 0
    while h != NONE and peer.unanswered < BATCH:
        hint, store.key = tables.hints(store)[h], word(store.key, np.uint64(0))
        r = open_request(S, store, p // store.data_servers, tables.WRITE, hint.row, store.key)
        request = tables.requests(store)[r]
        request.phase, request.hint, request.version = tables.HINTING, h, hint.version
        request.owner = store.operation[tables.WRITE].edge
        request.value_bytes = S.edge[request.owner].request_bytes
        ask_replica(S, store, r, hint.position)
        peer.unanswered += 1
        h = hint.next


@kernel(void, STATE, STORE, i8)
def retry_delivery(S, store, p):
    peer = tables.peers(store)[p]
    if 0.0 < peer.retry_s <= S.now:  # otherwise the timer was set before a crash
        peer.retry_s = 0.0
        deliver_batch(S, store, p)
        schedule_delivery(S, store, p)


@kernel(void, STATE, STORE, i8, b1)
def finish_delivery(S, store, r, succeeded):
    """Delete a delivered hint, unless a newer write has replaced it. A batch without failures starts the next."""
    request, hints = tables.requests(store)[r], tables.hints(store)
    h, p = request.hint, hints[request.hint].peer
    peer, row = tables.peers(store)[p], tables.rows(store)[request.row]
    request.phase = tables.OVER
    peer.unanswered -= 1
    if not succeeded:
        peer.has_failed = 1
    elif hints[h].version == request.version:
        row.hints = remove_from_row(row.hints, hints, h)
        remove(peer.hints, hints, h)
        free_row(store.hint.rows, hints, h)
    if not peer.has_failed:
        deliver_batch(S, store, p)
