"""Client-side caches, and coalescing of concurrent calls for the same key (single flight).

A cache is a chained hash table whose entries are also linked from newest to oldest. Compiled hooks choose the entry to
evict (`sim.model.filters.eviction`).

A call that misses becomes the *leader* and goes to the servers. Later calls of the same client for the same key wait
for it, in a circular list that starts at the leader.
"""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address, prefetch
from sim.core.compiled.draws import GOLDEN, derive
from sim.core.compiled.jit import f8, i8, kernel, u8, void
from sim.kernel.rpc.versions import count_hit, note_stored
from sim.kernel.state.codes import DATA, LATE, NONE, OK, RETRY
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import cache_buckets, cache_entries
from sim.kernel.state.lists import doubly_linked_list, singly_linked_list
from sim.kernel.state.requests import _key_in_table, response_size_bytes, table_of
from sim.kernel.state.tables import CAPACITY, STATE, annex

ALONE, LEADS, WAITS, ANSWERED = range(4)
"""Roles of a call in request coalescing (single flight): not coalesced; leader whose response others can share; waiting
for the leader; about to receive the leader's response."""
_ZERO, _HALF = np.uint64(0), np.uint64(32)
LEADERS = np.uint64(CAPACITY["leader"])
link_entry, remove = doubly_linked_list("oldest", "newest", "newer", "older", none=0)
remove_from_chain = singly_linked_list("next")


# Entries ------------------------------------------------------------------------------------------------------------


@kernel()
def unlink_entry(cache, entries, row):
    """Remove an entry from the cache's recency list."""
    if cache.hand == row:
        cache.hand = entries[row].newer
    remove(cache, entries, row)


@kernel(i8, STATE, i8, u8)
def cache_hash_bucket(S, row, key):
    """Return the hash bucket of a key."""
    cache = S.cache[row]
    return cache.first + np.int64((key * GOLDEN >> _HALF) * np.uint64(cache.buckets) >> _HALF)


@kernel(i8, STATE, i8, u8)
def find_entry(S, row, key):
    """Return the entry for a key, or 0 if there is none."""
    entries, entry = cache_entries(S), cache_buckets(S)[cache_hash_bucket(S, row, key)]
    while entry != 0 and entries[entry].key != key:
        entry = entries[entry].next
    return entry


@kernel(void, STATE, i8, i8, inline=True)
def erase_entry(S, row, entry):
    """Remove an entry from the hash table. It must already be unlinked from the recency list."""
    cache, entries, buckets = S.cache[row], cache_entries(S), cache_buckets(S)
    bucket = cache_hash_bucket(S, row, entries[entry].key)
    buckets[bucket] = remove_from_chain(buckets[bucket], entries, entry)
    cache.held -= entries[entry].size
    entries[entry].next = cache.free
    cache.free = entry


@kernel(i8, STATE, i8, u8, f8, inline=True)
def insert_entry(S, row, key, size):
    """Add and return an entry for a key that is not in the hash table. The caller links it into the recency list."""
    cache, entries, buckets = S.cache[row], cache_entries(S), cache_buckets(S)
    entry = cache.free
    if entry != 0:
        cache.free = entries[entry].next
    else:
        entry = cache.first + cache.touched
        cache.touched += 1
    bucket = cache_hash_bucket(S, row, key)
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
def drop_entry(S, row, entry):
    """Remove an entry from the cache."""
    unlink_entry(S.cache[row], cache_entries(S), entry)
    erase_entry(S, row, entry)


@kernel(void, STATE, i8, u8, f8)
def store_entry(S, row, key, size):
    """Cache the response for a new key, evicting entries as needed. A response larger than the cache is not stored."""
    cache = S.cache[row]
    if size > cache.limit:
        return
    while cache.held + size > cache.limit:
        drop_entry(S, row, call_by_address(cache.evict, address_of(S), row, _ZERO, NONE, 0.0, NONE))
    link_entry(cache, cache_entries(S), insert_entry(S, row, key, size))


@kernel(void, STATE, i8)
def clear_caches(S, host):
    """Clear the caches of an instance whose process has crashed."""
    for row in range(S.caches):
        cache = S.cache[row]
        if cache.client == host:
            cache_buckets(S)[cache.first : cache.first + cache.buckets] = 0
            cache.touched = cache.free = cache.newest = cache.oldest = cache.hand = 0
            cache.held = 0.0


# Calls --------------------------------------------------------------------------------------------------------------


@kernel(u8, STATE, i8, i8)
def response_cache_key(S, task, about):
    """Return a task's key, combined with the endpoint and table of the edge `about`, or with -1 its own table."""
    key = _key_in_table(S.task[task].key, table_of(S, task) if about == NONE else S.edge[about].table)
    return key if about == NONE else derive(key, np.uint64(S.edge[about].service << 32 | S.edge[about].endpoint))


@kernel(void, STATE, i8, i8)
def prefetch_bucket(S, task, row):
    """Load the hash bucket that a command to a shared cache will need when it arrives."""
    key = response_cache_key(S, task, S.edge[S.task[task].edge].about)
    prefetch(cache_buckets(S), cache_hash_bucket(S, row, key))


@kernel(i8, STATE, i8)
def cache_row_for_call(S, call_row):
    """Return the cache row of a call's client."""
    call = S.call[call_row]
    row = S.edge[call.edge].cache
    return row if call.client == NONE else row + call.client - S.service[S.instance[call.client].service].first_instance


@kernel(i8, STATE, i8, u8)
def single_flight_hash_bucket(S, row, key):
    return np.int64(derive(key, np.uint64(row)) % LEADERS)


@kernel(i8, STATE, i8)
def look_up_cache(S, call_row):
    """Look up a starting call in its cache. Return ANSWERED (hit), WAITS (coalesced) or LEADS (it must be sent)."""
    call, flight, row = S.call[call_row], S.flight[call_row], cache_row_for_call(S, call_row)
    key = call.key
    entry = find_entry(S, row, key)
    if entry != 0:
        if cache_entries(S)[entry].expires > S.now:
            if S.cache[row].on_hit:
                call_by_address(S.cache[row].on_hit, address_of(S), row, _ZERO, entry, 0.0, NONE)
            S.edge[call.edge].hits += call.measured
            if S.carries_versions:
                call.version = cache_entries(S)[entry].version
                count_hit(S, call, annex(S).call_payload[call_row], key, call.version)
            return ANSWERED
        drop_entry(S, row, entry)
    bucket = single_flight_hash_bucket(S, row, key)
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
def _pass_on_expiry(S, call_row, is_fetched):
    """Limit a new entry's life to that of the server's entry, and tell the caller's client, as HTTP's `Age` does."""
    call, row = S.call[call_row], cache_row_for_call(S, call_row)
    found = find_entry(S, row, call.key)
    if found == 0:
        return
    entry, handler = cache_entries(S)[found], call.task
    if is_fetched and S.cache[row].inherits_ttl and call.answerer != NONE:
        received = annex(S).response_expiry[call.answerer]
        if received.stamp == S.task[call.answerer].generation + 1:
            entry.expires = min(entry.expires, received.expires)
    while handler != NONE:
        sent, stamp = annex(S).response_expiry[handler], S.task[handler].generation + 1
        sent.expires = min(sent.expires, entry.expires) if sent.stamp == stamp else entry.expires
        sent.stamp, handler = stamp, S.task[handler].parent


@kernel(void, STATE, i8, i8)
def finish_cached_call(S, call_row, outcome):
    """Pass a finished call's outcome to the calls coalesced with it, one event each, and cache a successful
    response."""
    flight = S.flight[call_row]
    role = flight.role
    flight.role = ALONE
    if role == WAITS:
        S.flight[flight.before].after = flight.after
        S.flight[flight.after].before = flight.before
    reports_ttl = outcome == OK and S.cache[S.edge[S.call[call_row].edge].cache].reports_ttl != 0
    if role != LEADS:
        if reports_ttl:
            _pass_on_expiry(S, call_row, 0)
        return
    bucket = single_flight_hash_bucket(S, flight.cache, flight.key)
    S.leader[bucket] = remove_from_chain(S.leader[bucket], S.flight, call_row)
    if outcome == OK:
        call, size = S.call[call_row], 1.0
        if S.cache[flight.cache].weighs:
            size = response_size_bytes(S, call.source, call.index, S.edge[call.edge].response_bytes)
        store_entry(S, flight.cache, flight.key, size)
        if size <= S.cache[flight.cache].limit:
            cache_entries(S)[S.cache[flight.cache].newest].version = call.version
            if call.version != 0:
                note_stored(S, flight.key, call.version)
    if reports_ttl:
        _pass_on_expiry(S, call_row, 1)
    waiting = flight.after
    while waiting != call_row:
        S.flight[waiting].role, S.flight[waiting].outcome = ANSWERED, outcome
        if S.carries_versions and outcome == OK:
            S.call[waiting].version = S.call[call_row].version
            count_hit(S, S.call[waiting], annex(S).call_payload[waiting], flight.key, S.call[waiting].version)
        S.call[waiting].generation += 1
        schedule(S, S.now, DATA, RETRY, waiting, S.call[waiting].generation)
        waiting = S.flight[waiting].after
