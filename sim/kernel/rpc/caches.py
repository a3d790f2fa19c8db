"""What a client has kept of earlier answers, and calls that wait for an answer that is on its way.

A cache is a hash table with chains, whose entries also stand in a list from the newest to the oldest. Which entry goes
when it is full is said by compiled hooks (`sim.model.filters.eviction`).

A call that finds nothing leads: it goes to the servers. Calls of the same client about the same key wait until it ends,
in a ring that begins with it.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.addresses import address_of, invoke
from sim.core.compiled.draws import GOLDEN, derive
from sim.core.compiled.jit import f8, i8, kernel, u8, void
from sim.kernel.state.codes import DATA, LATE, NONE, OK, RETRY
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import buckets_of, entries_of
from sim.kernel.state.lists import chain, linked
from sim.kernel.state.requests import key_of, size_of
from sim.kernel.state.tables import CAPACITY, STATE

ALONE, LEADS, WAITS, ANSWERED = range(4)
"""Roles of a call: nobody can wait for it; others may; it waits; it is about to get the answer of another."""
_ZERO, _HALF = np.uint64(0), np.uint64(32)
LEADERS = np.uint64(CAPACITY["leader"])
link, remove = linked("oldest", "newest", "newer", "older", none=0)
without = chain("next")


# Entries ------------------------------------------------------------------------------------------------------------


@kernel()
def unlink(cache, entries, row):
    """Take an entry out of the list."""
    if cache.hand == row:
        cache.hand = entries[row].newer
    remove(cache, entries, row)


@kernel(i8, STATE, i8, u8)
def bucket_of(S, row, key):
    """Where the chain of a key begins."""
    cache = S.cache[row]
    return cache.first + np.int64((key * GOLDEN >> _HALF) * np.uint64(cache.buckets) >> _HALF)


@kernel(i8, STATE, i8, u8)
def find(S, row, key):
    """A key's entry; 0: there is none."""
    entries, entry = entries_of(S), buckets_of(S)[bucket_of(S, row, key)]
    while entry != 0 and entries[entry].key != key:
        entry = entries[entry].next
    return entry


@kernel(void, STATE, i8, i8, inline=True)
def erase(S, row, entry):
    """Take an entry out of the hash table. It stands in no list."""
    cache, entries, buckets = S.cache[row], entries_of(S), buckets_of(S)
    bucket = bucket_of(S, row, entries[entry].key)
    buckets[bucket] = without(buckets[bucket], entries, entry)
    cache.held -= entries[entry].size
    entries[entry].next = cache.free
    cache.free = entry


@kernel(i8, STATE, i8, u8, f8, inline=True)
def insert(S, row, key, size):
    """A new entry in the hash table, for a key that it does not have. The entry stands in no list yet."""
    cache, entries, buckets = S.cache[row], entries_of(S), buckets_of(S)
    entry = cache.free
    if entry != 0:
        cache.free = entries[entry].next
    else:
        entry = cache.first + cache.touched
        cache.touched += 1
    bucket = bucket_of(S, row, key)
    kept = entries[entry]
    kept.key = key
    kept.expires = S.now + cache.ttl
    kept.size = size
    kept.visited = 0
    kept.next = buckets[bucket]
    buckets[bucket] = entry
    cache.held += size
    return entry


@kernel(void, STATE, i8, i8)
def drop(S, row, entry):
    """Forget an answer."""
    unlink(S.cache[row], entries_of(S), entry)
    erase(S, row, entry)


@kernel(void, STATE, i8, u8, f8)
def keep(S, row, key, size):
    """Keep the answer about a key that the cache does not have. An answer larger than the cache is not kept."""
    cache = S.cache[row]
    if size > cache.limit:
        return
    while cache.held + size > cache.limit:
        drop(S, row, invoke(cache.evict, address_of(S), row, _ZERO, NONE, 0.0, NONE))
    link(cache, entries_of(S), insert(S, row, key, size))


@kernel(void, STATE, i8)
def empty_caches(S, host):
    """The process of an instance has died, and its caches with it."""
    for row in range(S.caches):
        cache = S.cache[row]
        if cache.client == host:
            buckets_of(S)[cache.first : cache.first + cache.buckets] = 0
            cache.touched = cache.free = cache.newest = cache.oldest = cache.hand = 0
            cache.held = 0.0


# Calls --------------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8)
def cache_of(S, call_row):
    """The cache of a call's client."""
    call = S.call[call_row]
    row = S.edge[call.edge].cache
    return row if call.client == NONE else row + call.client - S.service[S.instance[call.client].service].first_instance


@kernel(i8, STATE, i8, u8)
def leader_bucket(S, row, key):
    return np.int64(derive(key, np.uint64(row)) % LEADERS)


@kernel(i8, STATE, i8)
def ask_cache(S, call_row):
    """A call starts. Is it answered (ANSWERED), does it wait for another one (WAITS), or must it go (LEADS)?"""
    call, flight, row = S.call[call_row], S.flight[call_row], cache_of(S, call_row)
    key = key_of(S, call.source, call.index)
    entry = find(S, row, key)
    if entry != 0:
        if entries_of(S)[entry].expires > S.now:
            if S.cache[row].on_hit:
                invoke(S.cache[row].on_hit, address_of(S), row, _ZERO, entry, 0.0, NONE)
            S.edge[call.edge].hits += call.measured
            return ANSWERED
        drop(S, row, entry)
    bucket = leader_bucket(S, row, key)
    leader = S.leader[bucket]
    while leader != NONE and (S.flight[leader].key != key or S.flight[leader].cache != row):
        leader = S.flight[leader].next
    if leader == NONE:
        flight.role, flight.cache, flight.key = LEADS, row, key
        flight.before = flight.after = call_row
        flight.next = S.leader[bucket]
        S.leader[bucket] = call_row
        return LEADS
    last = S.flight[leader].before
    flight.role, flight.before, flight.after = WAITS, last, leader
    S.flight[last].after = S.flight[leader].before = call_row
    S.edge[call.edge].joined += call.measured
    if call.due < np.inf:
        call.generation += 1
        schedule(S, max(call.due, S.now), LATE, RETRY, call_row, call.generation)
    return WAITS


@kernel(void, STATE, i8, i8)
def leave(S, call_row, outcome):
    """A call ends. Those that wait for it get its outcome, each by an event of its own; a good answer is kept."""
    flight = S.flight[call_row]
    role = flight.role
    flight.role = ALONE
    if role == WAITS:
        S.flight[flight.before].after = flight.after
        S.flight[flight.after].before = flight.before
    if role != LEADS:
        return
    bucket = leader_bucket(S, flight.cache, flight.key)
    S.leader[bucket] = without(S.leader[bucket], S.flight, call_row)
    if outcome == OK:
        call, size = S.call[call_row], 1.0
        if S.cache[flight.cache].weighs:
            size = size_of(S, call.source, call.index, S.edge[call.edge].response_bytes)
        keep(S, flight.cache, flight.key, size)
    waiting = flight.after
    while waiting != call_row:
        S.flight[waiting].role, S.flight[waiting].outcome = ANSWERED, outcome
        S.call[waiting].generation += 1
        schedule(S, S.now, DATA, RETRY, waiting, S.call[waiting].generation)
        waiting = S.flight[waiting].after
