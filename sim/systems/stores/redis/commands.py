"""Redis's `GET`, `SET` and `DEL` commands: memory accounting, expiry and eviction.

Follows `evict.c`, `expire.c`, `db.c` and `dict.c` of Redis 7.4, with two departures: sampled keys are drawn
independently, whereas Redis takes neighbours in its hash table; and the search for expired keys takes no time.
"""

import math
from collections.abc import Mapping
from typing import Any

import numpy as np

from sim.core.compiled.addresses import make_record_accessor
from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import f8, kernel
from sim.core.compiled.row_types import row as row_type
from sim.kernel.rpc import hooked
from sim.kernel.rpc.caches import drop_entry, find_entry, store_entry
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import cache_buckets, cache_entries
from sim.kernel.state.payloads import request_bytes
from sim.kernel.state.tables import annex
from sim.kernel.transport.parcels import append_to_stream
from sim.model.reasons import Reason, Reasons
from sim.model.steps.hooked import STEPS
from sim.systems.stores.commands import (
    Command,
    DeleteCommand,
    command_cache_key,
    find_entry_to_delete,
    instance_cache_row,
    report_cache_lookup,
    set_entry_lifetime,
    value_bytes,
)

SAMPLES, POOL = 5, 16
"""Keys per eviction sample (`maxmemory-samples`), and size of the pool of best candidates (`EVPOOL_SIZE`)."""
FREE = -1
"""Marker for an unused cache entry, stored in its `visited` field, which otherwise holds the time of last use."""
SWEEP_S, SWEEP_KEYS, SWEEP_BUCKETS = 0.1, 20, 400
"""Interval of active expiry (`hz 10`), and the most keys and buckets checked per round (`activeExpireCycle`)."""
STRING_BYTES = 6.0
"""Size of a string's header and terminator."""
NEVER, LRU, LFU, RANDOM, TTL = range(5)
NEW_COUNT, LOG_FACTOR = 5, 10
"""Initial LFU counter (`LFU_INIT_VAL`) and `lfu-log-factor`.

With LFU, an entry's `visited` holds the minute of its last use, above an 8-bit counter.
"""

_MAX_REPLICAS = 9

ROLE = row_type(
    ("serves", "i8"),  # 0: it is a replica, or its cluster is down
    ("takes_writes", "i8"),  # 0: too few replicas follow it
    ("confirms", "i8"),  # 0: WAIT ends with too few replicas
    ("wait_s", "f8"),  # how long WAIT takes
    ("offset", "i8"),  # writes so far
    ("confirmed", "i8"),  # the last one of them that a client was told is done
    ("touched", "i8"),  # entries that were ever used
    ("was_full", "i8"),  # 1: it has refused a write for lack of memory
    ("log", "i8"),  # the address of its ring of writes; 0: it has no replicas
    ("logged", "i8"),  # rows that were ever written to that ring
    ("streams", "i8"),  # replicas whose streams share a bandwidth with other traffic; 0 if nothing has one
    ("stream_words", "i8"),  # arena offset of a word for each (`sim.kernel.transport.parcels.append_to_stream`)
    ("replica", "i8", (_MAX_REPLICAS,)),  # their instances
    ("round_trip_s", "f8", (_MAX_REPLICAS,)),  # to them, on an idle network
    ("confirmation_s", "f8", (_MAX_REPLICAS,)),  # of the latest write, in ascending order
    ("wanted", "i8"),  # replicas that WAIT waits for
    ("timeout_s", "f8"),  # of WAIT
)
"""Replication state of a server in a multi-server store (`sim.systems.stores.redis.server`). It survives a crash."""
role_at = make_record_accessor(ROLE)

WRITE = row_type(
    ("time_s", "f8"),
    ("bytes", "f8"),
    ("key", "u8"),  # of the entry that a step has stored, or 0
    ("offset", "i8"),  # the primary's offset before it
)
"""A write on its way to the replicas (`sim.systems.stores.redis.replication`)."""
_write_at = make_record_accessor(WRITE)
LOGGED_WRITES, _WRITE_ROW_BYTES = 1 << 16, WRITE.itemsize

MEMORY = {
    "role": "i8",  # its address; 0: the server is alone
    "memory": "f8",  # maxmemory, bytes
    "evicts": "i8",  # NEVER …
    "volatile": "i8",  # 1: only keys with a TTL are evicted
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
    "first_eviction": "f8",  # s; 0: none yet
}


@kernel(f8, f8)
def jemalloc_size(size):
    """Return the bytes that jemalloc allocates for `size`: multiples of 16 up to 128, then four sizes per doubling."""
    step = 16.0
    while size > 8.0 * step:
        step *= 2.0
    return step * math.ceil(size / step)


@kernel()
def entry_bytes_used(memory, size, expires):
    return memory.entry + jemalloc_size(size + STRING_BYTES) + (memory.expiry if expires < np.inf else 0.0)


@kernel()
def delete_key(S, row, memory, entry):
    """Delete a key."""
    kept = cache_entries(S)[entry]
    memory.used -= entry_bytes_used(memory, kept.size, kept.expires)
    memory.count -= 1
    memory.expiring -= kept.expires < np.inf
    drop_entry(S, row, entry)
    kept.visited = FREE


@kernel()
def lfu_counter(S, visited):
    """Return an entry's LFU counter, reduced by one per idle minute (`LFUDecrAndReturn`)."""
    return max((visited & 255) - (int(S.now / 60.0) - (visited >> 8)), 0)


@kernel()
def updated_access_stamp(S, memory, visited, seed):
    """Return an entry's `visited` value after an access; pass FREE for a new entry (`updateLFU`, `LFULogIncr`)."""
    if memory.evicts != LFU:
        return int(S.now)
    count = NEW_COUNT if visited == FREE else lfu_counter(S, visited)
    if visited != FREE and count < 255 and uniform(seed, 1 << 40) * (max(count - NEW_COUNT, 0) * LOG_FACTOR + 1) < 1.0:
        count += 1
    return int(S.now / 60.0) << 8 | count


@kernel()
def is_evictable(memory, kept):
    """Return whether an entry is in use and, under a `volatile-` policy, has a TTL."""
    return kept.visited != FREE and (memory.volatile == 0 or kept.expires < np.inf)


@kernel()
def populate_eviction_pool(S, row, memory, seed):
    """Sample keys and keep the least recently or frequently used in the eviction pool (`evictionPoolPopulate`).

    Random eviction samples a single key.
    """
    cache, entries = S.cache[row], cache_entries(S)
    draws = 0
    for _ in range(1 if memory.evicts == RANDOM else SAMPLES):
        entry = 0
        while entry == 0 or not is_evictable(memory, entries[entry]):
            entry = cache.first + int(uniform(seed, draws) * cache.touched)
            draws += 1
        visited, place = entries[entry].visited, 0
        idle = 255 - lfu_counter(S, visited) if memory.evicts == LFU else int(S.now) - visited
        if memory.evicts == TTL:
            idle = -int(1000.0 * entries[entry].expires)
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
def evict_until_within_limit(S, row, memory, seed):
    """Evict keys until the memory is within its limit (`performEvictions`), even keys used since they were sampled."""
    turn = 0
    while memory.used > memory.memory and (memory.expiring if memory.volatile else memory.count) > 0:
        populate_eviction_pool(S, row, memory, derive(seed, np.uint64(turn)))
        turn += 1
        entry = 0
        while entry == 0 and memory.pooled > 0:
            memory.pooled -= 1
            entry = find_entry(S, row, np.uint64(memory.pool_key[memory.pooled]))
        if entry != 0 and is_evictable(memory, cache_entries(S)[entry]):
            if memory.first_eviction == 0.0:
                memory.first_eviction = S.now
            delete_key(S, row, memory, entry)


@kernel()
def delete_expired_keys(S, row, memory):
    """Delete expired keys in rounds, while more than a tenth of those checked have expired. Runs ten times a second."""
    cache, entries, buckets = S.cache[row], cache_entries(S), cache_buckets(S)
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
                    delete_key(S, row, memory, entry)
                entry = following
            memory.cursor = memory.cursor + 1 if memory.cursor + 1 < cache.buckets else 0
            looked += 1


@kernel()
def before_command(S, row, memory, seed):
    """Expire and evict keys, as Redis does before every command."""
    if memory.expiring > 0 and S.now >= memory.swept + SWEEP_S:
        delete_expired_keys(S, row, memory)
    if memory.evicts:
        evict_until_within_limit(S, row, memory, seed)


@kernel()
def replace_entry(S, row, memory, key, size, seed):
    """Return a new entry for a key. The caller sets its expiry, and then counts it."""
    entry, visited = find_entry(S, row, key), FREE
    if entry != 0:
        visited = cache_entries(S)[entry].visited
        delete_key(S, row, memory, entry)
    store_entry(S, row, key, size)
    cache_entries(S)[S.cache[row].newest].visited = updated_access_stamp(S, memory, visited, seed)
    return S.cache[row].newest


@kernel()
def count_entry(S, row, memory, entry):
    """Add a new entry to the used memory, and grow the hash tables."""
    kept = cache_entries(S)[entry]
    memory.used += entry_bytes_used(memory, kept.size, kept.expires)
    memory.count += 1
    if memory.count > memory.buckets:
        memory.used += 8.0 * memory.buckets
        memory.buckets *= 2
    memory.expiring += kept.expires < np.inf
    if memory.expiring > memory.expiring_buckets:
        memory.used += 8.0 * memory.expiring_buckets
        memory.expiring_buckets *= 2
    if memory.role:
        role_at(np.uint64(memory.role)).touched = S.cache[row].touched


@kernel()
def find_unexpired(S, row, memory, key):
    entry = find_entry(S, row, key)
    if entry != 0 and cache_entries(S)[entry].expires <= S.now:
        delete_key(S, row, memory, entry)
        return 0
    return entry


@kernel()
def count_write(S, role, key, size):
    """Advance a primary's offset, and log the write for its replicas."""
    if role.log:
        write = _write_at(np.uint64(role.log + (role.logged & (LOGGED_WRITES - 1)) * _WRITE_ROW_BYTES))
        write.time_s, write.bytes, write.key, write.offset = S.now, size, key, role.offset
        role.logged += 1
    role.offset += 1


@kernel()
def _replicate(S, task, role, size):
    """Send a write to the replicas, and return how long WAIT takes."""
    for number in range(role.streams):
        wait_s = append_to_stream(S, task, role.replica[number], size, role.stream_words + number)
        wait_s += role.round_trip_s[number]
        for earlier in range(number):
            role.confirmation_s[earlier], wait_s = (
                min(role.confirmation_s[earlier], wait_s),
                max(role.confirmation_s[earlier], wait_s),
            )
        role.confirmation_s[number] = wait_s
    if 0 < role.wanted <= role.streams:
        return min(role.confirmation_s[role.wanted - 1], role.timeout_s)
    return role.wait_s


@kernel()
def _is_served(S, task):
    """Return whether a task is the command of a process, which has used the entries itself."""
    return S.has_payloads and annex(S).task_payload[task].reply != 0


class RedisGet(Command):
    name = "redis_get"
    client_state = MEMORY

    @classmethod
    def _reasons(cls, params: Mapping[str, Any]) -> Reasons:
        return (Reason("not_primary"),)

    def enter(S, task, memory, seed):
        """Look up a key and report the hit or miss to the caller."""
        if _is_served(S, task):
            return 0.0
        if memory.role and not role_at(np.uint64(memory.role)).serves:
            return -1.0
        row = instance_cache_row(S, task)
        before_command(S, row, memory, seed)
        entry = find_unexpired(S, row, memory, command_cache_key(S, task))
        if entry != 0:
            cache_entries(S)[entry].visited = updated_access_stamp(S, memory, cache_entries(S)[entry].visited, seed)
        report_cache_lookup(S, task, entry)
        return 0.0


class RedisSet(Command):
    name = "redis_set"
    client_state = MEMORY

    @classmethod
    def _reasons(cls, params: Mapping[str, Any]) -> Reasons:
        return Reason("store_full"), Reason("not_primary")

    def enter(S, task, memory, seed):
        """Store a value, or fail if no room can be made for it. Return the duration of WAIT, if any."""
        if _is_served(S, task):
            return _replicate(S, task, role_at(np.uint64(memory.role)), request_bytes(S, task)) if memory.role else 0.0
        if memory.role and not (
            role_at(np.uint64(memory.role)).serves and role_at(np.uint64(memory.role)).takes_writes
        ):
            return -1.0
        row = instance_cache_row(S, task)
        before_command(S, row, memory, seed)
        if memory.used > memory.memory:
            if memory.role:
                role_at(np.uint64(memory.role)).was_full = 1
            return -1.0
        entry = replace_entry(S, row, memory, command_cache_key(S, task), value_bytes(S, task), seed)
        set_entry_lifetime(S, task, entry)
        count_entry(S, row, memory, entry)
        if not memory.role:
            return 0.0
        role = role_at(np.uint64(memory.role))
        count_write(S, role, cache_entries(S)[entry].key, cache_entries(S)[entry].size)
        return _replicate(S, task, role, cache_entries(S)[entry].size)


class RedisDelete(DeleteCommand):
    name = "redis_delete"
    client_state = MEMORY

    @classmethod
    def _reasons(cls, params: Mapping[str, Any]) -> Reasons:
        return (Reason("not_primary"),)

    def enter(S, task, memory, seed):
        """Delete all entries of the request's key. Return the duration of WAIT, if any."""
        if memory.role and not (
            role_at(np.uint64(memory.role)).serves and role_at(np.uint64(memory.role)).takes_writes
        ):
            return -1.0
        row = instance_cache_row(S, task)
        before_command(S, row, memory, seed)
        entry, count = find_entry_to_delete(S, task, row), memory.count
        while entry != 0:
            delete_key(S, row, memory, entry)
            entry = find_entry_to_delete(S, task, row)
        if not memory.role:
            return 0.0
        role = role_at(np.uint64(memory.role))
        if memory.count < count:
            count_write(S, role, np.uint64(0), 0.0)
        return _replicate(S, task, role, S.edge[S.task[task].edge].request_bytes)


class ConfirmReplication(Command):
    name = "redis_confirm"
    client_state = MEMORY

    @classmethod
    def _reasons(cls, params: Mapping[str, Any]) -> Reasons:
        return (Reason("not_replicated"),)

    def enter(S, task, memory):
        """Fail if WAIT has ended with too few replicas. The write is not undone."""
        if memory.role:
            role = role_at(np.uint64(memory.role))
            has_timed_out = role.streams > 0 and role.wanted > 0 and S.now >= S.task[task].arrived + role.timeout_s
            if not role.confirms or has_timed_out:
                return -1.0
            if S.task[task].call != NONE:  # the client still waits
                role.confirmed = role.offset
        return 0.0


for command in (RedisGet, RedisSet, RedisDelete, ConfirmReplication):
    hooked.register_hook_plugin(command, STEPS)
