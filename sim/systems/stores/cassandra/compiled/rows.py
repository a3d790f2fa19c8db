"""The data of a store: which servers hold each key, which version each of them has, and the limits of partitions.

A version is a write's timestamp; the highest wins. A row is forgotten once its replicas agree and nothing refers to it.
"""

import numpy as np

from sim.core.compiled.draws import uniform, word
from sim.core.compiled.jit import b1, i8, kernel, u8, void
from sim.kernel.state.codes import NONE
from sim.kernel.state.lists import singly_linked_list
from sim.kernel.state.rows import free_row
from sim.kernel.state.tables import STATE
from sim.systems.stores.cassandra.compiled import tables
from sim.systems.stores.cassandra.compiled.tables import STORE

remove_from_bucket = singly_linked_list("next")


@kernel(void, STORE, i8)
def place_partition(store, partition):
    """Choose a partition's replicas. As with many virtual nodes, each partition has its own order of the servers.
    Each region takes its first servers in that order, and uses a zone twice only after it has used all."""
    servers, chosen, first = tables.servers(store), tables.placements(store), partition * store.replicas
    for slot in range(first, first + store.replicas):
        best_rank = np.inf
        for server in range(store.data_servers):
            rank, in_region = uniform(servers[server].token, partition), 0
            for earlier in range(first, slot):
                other = chosen[earlier]
                in_region += servers[other].region == servers[server].region
                if servers[other].zone == servers[server].zone:
                    rank += np.inf if other == server else 1.0
            if in_region < store.factor and rank < best_rank:
                best_rank, chosen[slot] = rank, server


@kernel(i8, STORE, i8, i8, inline=True)
def server_of(store, row, position):
    """Return the server of one of a row's replicas."""
    return tables.placements(store)[tables.rows(store)[row].partition * store.replicas + position]


@kernel(i8, STORE, u8, inline=True)
def bucket_of(store, key):
    return np.int64(word(key, np.uint64(1)) & np.uint64(store.hash_bucket.capacity - 1))


@kernel(void, STORE, i8, inline=True)
def add_to_bucket(store, row):
    bucket = bucket_of(store, tables.rows(store)[row].key)
    tables.rows(store)[row].next = tables.hash_buckets(store)[bucket]
    tables.hash_buckets(store)[bucket] = row


@kernel(void, STORE)
def rehash(store):
    """Add all rows to the hash buckets, which must be empty."""
    for row in range(store.row.rows.length):
        if tables.rows(store)[row].partition != NONE:
            add_to_bucket(store, row)


@kernel(i8, STATE, STORE, u8, i8, inline=True)
def row_of(S, store, key, partition):
    """Return a key's row. A forgotten row returns with a version that is at least as new as all earlier writes."""
    rows, row = tables.rows(store), tables.hash_buckets(store)[bucket_of(store, key)]
    while row != NONE:
        if rows[row].key == key:
            return row
        row = rows[row].next
    if tables.placements(store)[partition * store.replicas] == NONE:
        place_partition(store, partition)
    row = tables.allocate(S, store, store.row, rows)
    added = rows[row]
    added.key, added.partition, added.acknowledged, added.hints = key, partition, store.timestamp, NONE
    for position in range(store.replicas):
        tables.versions(store)[row * store.replicas + position] = store.timestamp
    add_to_bucket(store, row)
    return row


@kernel(void, STORE, i8, inline=True)
def release_row(store, row):
    rows, first = tables.rows(store), row * store.replicas
    rows[row].references -= 1
    if rows[row].references > 0 or rows[row].hints != NONE:
        return
    for position in range(1, store.replicas):
        if tables.versions(store)[first + position] != tables.versions(store)[first]:
            return
    buckets, bucket = tables.hash_buckets(store), bucket_of(store, rows[row].key)
    buckets[bucket] = remove_from_bucket(buckets[bucket], rows, row)
    rows[row].partition = NONE
    free_row(store.row.rows, rows, row)


@kernel(b1, STATE, STORE, i8, i8, inline=True)
def take_token(S, store, partition, operation):
    """Return whether a partition accepts a request. Its token bucket starts full."""
    limit, bucket = store.operation[operation], tables.token_buckets(store)[2 * partition + operation]
    if limit.rate_per_s == 0.0:
        return True
    bucket.used = max(bucket.used - (S.now - bucket.counted_s) * limit.rate_per_s, 0.0)
    bucket.counted_s = S.now
    if bucket.used + 1.0 > limit.burst:
        return False
    bucket.used += 1.0
    return True
