"""memcached's `get` and `set` commands, and eviction by its segmented LRU.

Follows `items.c` of memcached 1.6. Each slab class has three queues. New items enter HOT. An item that was fetched
twice is active and moves to WARM; inactive items move to COLD when HOT holds more than 20 % of the class, or WARM more
than 40 %. Only COLD items are evicted, so rarely used keys do not push out popular ones.

Departures from memcached: items move immediately instead of in a background thread, and never because of their age. An
expired item stays until it is requested or reaches the end of its queue, whereas a crawler would find it sooner. TTLs
are exact, not whole seconds.
"""

from collections.abc import Mapping
from typing import Any

from sim.core.compiled.jit import kernel
from sim.kernel.rpc import hooked
from sim.kernel.rpc.caches import erase_entry, find_entry, insert_entry
from sim.kernel.state.hooks import cache_entries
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
from sim.systems.stores.memcached.slabs import ITEM_BYTES, MAX_SLAB_CLASSES, allocated_bytes, page_bytes, slab_class_of

HOT, WARM, COLD, SEGMENTS = 0, 1, 2, 3
HOT_SHARE, WARM_SHARE = 0.2, 0.4
"""Maximum shares of a slab class in HOT and WARM (`hot_lru_pct`, `warm_lru_pct`)."""
QUEUES = SEGMENTS * MAX_SLAB_CLASSES
"""Number of LRU queues. A queue's index is SEGMENTS × its slab class + its segment."""
QUEUE, FETCHED, ACTIVE = 255, 256, 512
"""Bit masks for a cache entry's `visited` field: the number of its LRU queue, and the flags FETCHED and ACTIVE."""

MEMORY = {
    "chunks": f"{MAX_SLAB_CLASSES}f8",  # bytes, by class
    "largest": "f8",  # bytes of an answer
    "pages": "i8",  # that no class has yet
    "has_page": f"{MAX_SLAB_CLASSES}i8",
    "free": f"{MAX_SLAB_CLASSES}f8",  # bytes of a class's chunks that hold no item
    "oldest": f"{QUEUES}i8",  # entries at the ends of each queue; 0: it is empty
    "newest": f"{QUEUES}i8",
    "count": f"{QUEUES}i8",
    "first_eviction": "f8",  # s; 0: none yet
}


@kernel()
def link_item(memory, entries, entry, queue):
    """Append an item to an LRU queue. It is inactive until it is fetched again."""
    item, newest = entries[entry], memory.newest[queue]
    item.visited = (item.visited & FETCHED) | queue
    item.older, item.newer = newest, 0
    if newest == 0:
        memory.oldest[queue] = entry
    else:
        entries[newest].newer = entry
    memory.newest[queue] = entry
    memory.count[queue] += 1


@kernel()
def unlink_item(memory, entries, entry):
    """Remove an item from its LRU queue."""
    item, queue = entries[entry], entries[entry].visited & QUEUE
    if item.older == 0:
        memory.oldest[queue] = item.newer
    else:
        entries[item.older].newer = item.newer
    if item.newer == 0:
        memory.newest[queue] = item.older
    else:
        entries[item.newer].older = item.older
    memory.count[queue] -= 1


@kernel()
def delete_item(S, row, memory, entry):
    """Delete a cache item. Its memory chunk stays assigned to its slab class."""
    item = cache_entries(S)[entry]
    memory.free[(item.visited & QUEUE) // SEGMENTS] += allocated_bytes(memory.chunks, item.size + ITEM_BYTES)
    unlink_item(memory, cache_entries(S), entry)
    erase_entry(S, row, entry)


@kernel()
def balance_lru(S, row, memory, slab):
    """Move or delete the oldest items in a slab class's HOT, WARM and COLD queues until the queues are within their
    size limits (memcached's `lru_maintainer_juggle`)."""
    entries, first = cache_entries(S), SEGMENTS * slab
    items = memory.count[first + HOT] + memory.count[first + WARM] + memory.count[first + COLD]
    for segment in range(SEGMENTS):
        most = items * (HOT_SHARE if segment == HOT else WARM_SHARE if segment == WARM else 1.0)
        while memory.oldest[first + segment] != 0:
            entry = memory.oldest[first + segment]
            is_active = (entries[entry].visited & ACTIVE) != 0
            if entries[entry].expires <= S.now:
                delete_item(S, row, memory, entry)
            elif is_active or memory.count[first + segment] > most:
                unlink_item(memory, entries, entry)
                link_item(memory, entries, entry, first + (WARM if is_active else COLD))
            else:
                break


@kernel()
def allocate_or_evict(S, row, memory, slab, needed_bytes):
    """Free space by taking a new page or evicting. Return False if the slab class has nothing left to evict."""
    while memory.free[slab] < needed_bytes:
        if memory.pages > 0 or memory.has_page[slab] == 0:
            memory.pages -= 1
            memory.has_page[slab] = 1
            memory.free[slab] += page_bytes(memory.chunks[slab])
            continue
        balance_lru(S, row, memory, slab)
        if memory.free[slab] < needed_bytes:
            if memory.oldest[SEGMENTS * slab + COLD] == 0:
                return False
            if memory.first_eviction == 0.0:
                memory.first_eviction = S.now
            delete_item(S, row, memory, memory.oldest[SEGMENTS * slab + COLD])
    return True


@kernel()
def fetch_item(S, row, memory, key):
    """Return a key's item, or 0. A second fetch makes it active, which moves it from COLD to WARM (`do_item_bump`)."""
    entries, entry = cache_entries(S), find_entry(S, row, key)
    if entry != 0 and entries[entry].expires <= S.now:
        delete_item(S, row, memory, entry)
        entry = 0
    if entry != 0:
        item, queue = entries[entry], entries[entry].visited & QUEUE
        item.visited |= ACTIVE if item.visited & FETCHED else FETCHED
        if item.visited & ACTIVE and queue % SEGMENTS == COLD:
            unlink_item(memory, entries, entry)
            link_item(memory, entries, entry, queue - COLD + WARM)
    return entry


@kernel()
def replace_item(S, row, memory, key, size):
    """Return a key's new item, or 0 if it is too large or finds no space. The old one is deleted in any case."""
    entry = find_entry(S, row, key)
    if entry != 0:
        delete_item(S, row, memory, entry)
    slab, taken = slab_class_of(memory.chunks, size + ITEM_BYTES), allocated_bytes(memory.chunks, size + ITEM_BYTES)
    if size > memory.largest or not allocate_or_evict(S, row, memory, slab, taken):
        return 0
    memory.free[slab] -= taken
    entry = insert_entry(S, row, key, size)
    link_item(memory, cache_entries(S), entry, SEGMENTS * slab + HOT)
    return entry


@kernel()
def balance_class_of(S, row, memory, entry):
    balance_lru(S, row, memory, (cache_entries(S)[entry].visited & QUEUE) // SEGMENTS)


class MemcachedGet(Command):
    name = "memcached_get"
    client_state = MEMORY

    def enter(S, task, memory):
        report_cache_lookup(S, task, fetch_item(S, instance_cache_row(S, task), memory, command_cache_key(S, task)))
        return 0.0


class MemcachedSet(Command):
    name = "memcached_set"
    client_state = MEMORY

    @classmethod
    def _reasons(cls, params: Mapping[str, Any]) -> Reasons:
        return (Reason("no_room"),)

    def enter(S, task, memory):
        row = instance_cache_row(S, task)
        entry = replace_item(S, row, memory, command_cache_key(S, task), value_bytes(S, task))
        if entry == 0:
            return -1.0
        set_entry_lifetime(S, task, entry)
        balance_class_of(S, row, memory, entry)
        return 0.0


class MemcachedDelete(DeleteCommand):
    name = "memcached_delete"
    client_state = MEMORY

    def enter(S, task, memory):
        """Delete all items of the request's key."""
        row = instance_cache_row(S, task)
        entry = find_entry_to_delete(S, task, row)
        while entry != 0:
            delete_item(S, row, memory, entry)
            entry = find_entry_to_delete(S, task, row)
        return 0.0


for command in (MemcachedGet, MemcachedSet, MemcachedDelete):
    hooked.register_hook_plugin(command, STEPS)
