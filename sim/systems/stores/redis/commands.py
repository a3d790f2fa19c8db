"""What Redis does on `GET` and `SET`: entries in memory, their clock, and which ones go when there is no room.

Read in `evict.c`, `expire.c`, `db.c` and `dict.c` of Redis 7.4. Departs from them in two ways: a sample of keys is
drawn one by one, where Redis takes neighbours in its hash table; and the search for expired keys takes no time.
"""

from __future__ import annotations

import math

import numpy as np

from sim.core.compiled.addresses import record_at
from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import f8, kernel
from sim.core.compiled.row_types import row as row_type
from sim.kernel.rpc import hooked
from sim.kernel.rpc.caches import drop_entry, find_entry, store_entry
from sim.kernel.state.hooks import buckets_of, entries_of
from sim.model.steps.hooked import STEPS
from sim.systems.stores.commands import Command, expiry_of, memory_row, name_of, tell_found, value_bytes

SAMPLES, POOL = 5, 16
"""`maxmemory-samples`, and `EVPOOL_SIZE`: keys drawn at a time, and the best candidates so far."""
FREE = -1
"""In place of the second in which an entry was last used: there is none."""
SWEEP_S, SWEEP_KEYS, SWEEP_BUCKETS = 0.1, 20, 400
"""`hz 10`; keys that are looked at in one go, and buckets at most (`activeExpireCycle`)."""
STRING_BYTES = 6.0
"""Header and end of a text."""
NEVER, LRU, LFU, RANDOM = range(4)
NEW_COUNT, LOG_FACTOR = 5, 10
"""LFU_INIT_VAL and `lfu-log-factor`. With LFU, an entry's `visited` is the minute of its last use, and below that its
counter in 8 bits."""

ROLE = row_type(
    ("serves", "i8"),  # 0: it is a replica, or its cluster is down
    ("takes_writes", "i8"),  # 0: too few replicas follow it
    ("confirms", "i8"),  # 0: WAIT ends with too few replicas
    ("wait_s", "f8"),  # how long WAIT takes
    ("offset", "i8"),  # writes so far
    ("confirmed", "i8"),  # the last one of them that a client was told is done
    ("touched", "i8"),  # entries that were ever used
)
"""Of a server among others (`sim.systems.stores.redis.server`). It outlives a crash."""
role_at = record_at(ROLE)

MEMORY = {
    "role": "i8",  # its address; 0: the server is alone
    "memory": "f8",  # maxmemory, bytes
    "evicts": "i8",  # NEVER …
    "used": "f8",  # bytes: at first those of an empty server
    "entry": "f8",  # bytes of an entry beside its value
    "expiry": "f8",  # more bytes of one that expires
    "count": "i8",
    "expiring": "i8",
    "buckets": "i8",  # of its hash table, and of that of the keys that expire
    "expiring_buckets": "i8",
    "pooled": "i8",
    "pool_idle": f"{POOL}i8",  # s, as they were when the keys were drawn; the longest last
    "pool_key": f"{POOL}i8",
    "swept": "f8",  # s
    "cursor": "i8",
}


@kernel(f8, f8)
def allocated(size):
    """What jemalloc takes for so many bytes: multiples of 16 up to 128, then four sizes in each doubling."""
    step = 16.0
    while size > 8.0 * step:
        step *= 2.0
    return step * math.ceil(size / step)


@kernel()
def bytes_of(memory, size, expires):
    return memory.entry + allocated(size + STRING_BYTES) + (memory.expiry if expires < np.inf else 0.0)


@kernel()
def forget(S, row, memory, entry):
    """Delete a key."""
    kept = entries_of(S)[entry]
    memory.used -= bytes_of(memory, kept.size, kept.expires)
    memory.count -= 1
    memory.expiring -= kept.expires < np.inf
    drop_entry(S, row, entry)
    kept.visited = FREE


@kernel()
def count_of(S, visited):
    """An entry's counter, less one for each minute without use (`LFUDecrAndReturn`)."""
    return max((visited & 255) - (int(S.now / 60.0) - (visited >> 8)), 0)


@kernel()
def used_now(S, memory, visited, seed):
    """`visited` of an entry that is used now; FREE: that is new (`updateLFU`, `LFULogIncr`)."""
    if memory.evicts != LFU:
        return int(S.now)
    count = NEW_COUNT if visited == FREE else count_of(S, visited)
    if visited != FREE and count < 255 and uniform(seed, 1 << 40) * (max(count - NEW_COUNT, 0) * LOG_FACTOR + 1) < 1.0:
        count += 1
    return int(S.now / 60.0) << 8 | count


@kernel()
def pool_candidates(S, row, memory, seed):
    """Draw some keys, and keep those that were idle for longest, or used least (`evictionPoolPopulate`). At random,
    one key is all that is drawn."""
    cache, entries = S.cache[row], entries_of(S)
    draws = 0
    for _ in range(1 if memory.evicts == RANDOM else SAMPLES):
        entry = 0
        while entry == 0 or entries[entry].visited == FREE:
            entry = cache.first + int(uniform(seed, draws) * cache.touched)
            draws += 1
        visited, place = entries[entry].visited, 0
        idle = 255 - count_of(S, visited) if memory.evicts == LFU else int(S.now) - visited
        while place < memory.pooled and memory.pool_idle[place] < idle:
            place += 1
        if memory.pooled < POOL:
            for other in range(memory.pooled, place, -1):
                memory.pool_idle[other] = memory.pool_idle[other - 1]
                memory.pool_key[other] = memory.pool_key[other - 1]
            memory.pooled += 1
        elif place == 0:
            continue
        else:
            place -= 1
            for other in range(place):
                memory.pool_idle[other] = memory.pool_idle[other + 1]
                memory.pool_key[other] = memory.pool_key[other + 1]
        memory.pool_idle[place] = idle
        memory.pool_key[place] = np.int64(entries[entry].key)


@kernel()
def make_room(S, row, memory, seed):
    """Before each command: evict until the memory suffices (`performEvictions`). A candidate goes even if it was used
    after it was drawn."""
    turn = 0
    while memory.used > memory.memory and memory.count > 0:
        pool_candidates(S, row, memory, derive(seed, np.uint64(turn)))
        turn += 1
        entry = 0
        while entry == 0 and memory.pooled > 0:
            memory.pooled -= 1
            entry = find_entry(S, row, np.uint64(memory.pool_key[memory.pooled]))
        if entry != 0:
            forget(S, row, memory, entry)


@kernel()
def sweep(S, row, memory):
    """Ten times a second: delete expired keys, and go on for as long as they are more than a tenth."""
    cache, entries, buckets = S.cache[row], entries_of(S), buckets_of(S)
    memory.swept = S.now
    seen, expired = 1, 1
    while 10 * expired > seen:
        seen, expired, looked = 0, 0, 0
        while seen < SWEEP_KEYS and looked < SWEEP_BUCKETS:
            entry = buckets[cache.first + memory.cursor]
            while entry != 0:
                following = entries[entry].next
                seen += entries[entry].expires < np.inf
                if entries[entry].expires <= S.now:
                    expired += 1
                    forget(S, row, memory, entry)
                entry = following
            memory.cursor = (memory.cursor + 1) % cache.buckets
            looked += 1


@kernel()
def begin(S, row, memory, seed):
    """What precedes every command."""
    if memory.expiring > 0 and S.now >= memory.swept + SWEEP_S:
        sweep(S, row, memory)
    if memory.evicts:
        make_room(S, row, memory, seed)


class Get(Command):
    name = "redis_get"
    client_state = MEMORY

    def enter(S, task, memory, seed):
        """Tells its caller whether there was an answer."""
        if memory.role and not role_at(np.uint64(memory.role)).serves:
            return -1.0
        row = memory_row(S, task)
        begin(S, row, memory, seed)
        entry = find_entry(S, row, name_of(S, task))
        if entry != 0 and entries_of(S)[entry].expires <= S.now:
            forget(S, row, memory, entry)
            entry = 0
        if entry != 0:
            entries_of(S)[entry].visited = used_now(S, memory, entries_of(S)[entry].visited, seed)
        tell_found(S, task, entry != 0)
        return 0.0


class Set(Command):
    name = "redis_set"
    client_state = MEMORY

    def enter(S, task, memory, seed):
        """Fails where the memory is full and nothing may go. With WAIT it returns how long that takes."""
        if memory.role and not (
            role_at(np.uint64(memory.role)).serves and role_at(np.uint64(memory.role)).takes_writes
        ):
            return -1.0
        row = memory_row(S, task)
        begin(S, row, memory, seed)
        if memory.used > memory.memory:
            return -1.0
        key = name_of(S, task)
        entry, visited = find_entry(S, row, key), FREE
        if entry != 0:
            visited = entries_of(S)[entry].visited
            forget(S, row, memory, entry)
        size, entries = value_bytes(S, task), entries_of(S)
        store_entry(S, row, key, size)
        kept = entries[S.cache[row].newest]
        kept.visited = used_now(S, memory, visited, seed)
        kept.expires = expiry_of(S, task)
        memory.used += bytes_of(memory, size, kept.expires)
        memory.count += 1
        if memory.count > memory.buckets:
            memory.used += 8.0 * memory.buckets
            memory.buckets *= 2
        memory.expiring += kept.expires < np.inf
        if memory.expiring > memory.expiring_buckets:
            memory.used += 8.0 * memory.expiring_buckets
            memory.expiring_buckets *= 2
        if not memory.role:
            return 0.0
        role = role_at(np.uint64(memory.role))
        role.offset += 1
        role.touched = S.cache[row].touched
        return role.wait_s


class Confirm(Command):
    name = "redis_confirm"
    client_state = MEMORY

    def enter(memory):
        """Fails where WAIT has ended with too few replicas. The write stays all the same."""
        if memory.role:
            role = role_at(np.uint64(memory.role))
            if not role.confirms:
                return -1.0
            role.confirmed = role.offset
        return 0.0


for command in (Get, Set, Confirm):
    hooked.register_hooked(command, STEPS)
