"""Let the commands of processes (`sim.systems.stores.redis.data`) use a server's entries, memory and role."""

import numpy as np

from sim.kernel.rpc.hooked import register_hook_plugin
from sim.kernel.state.hooks import cache_entries
from sim.model.steps.draws import step_random_key
from sim.model.steps.hooked import STEPS
from sim.systems.stores.commands import EntryCommand, cache_row_of
from sim.systems.stores.redis.commands import (
    MEMORY,
    before_command,
    count_entry,
    count_write,
    delete_key,
    find_unexpired,
    replace_entry,
    role_at,
    updated_access_stamp,
)

BEGIN_READ, BEGIN_WRITE, COUNT_WRITE, PUT, CHECK_MEMORY, FIND, REMOVE = range(7)
"""PUT returns whether the table had a free row. The last two return whether the key exists; FIND counts as a use."""
ACCEPTED, REFUSED, OUT_OF_MEMORY = range(3)
"""The results of the first two, and of CHECK_MEMORY."""


class EntryHook(EntryCommand):
    name = "redis_entries"
    client_state = MEMORY

    def enter(S, task, host, memory, hashed, size, expires, operation):
        row, seed = cache_row_of(S, host), step_random_key(S, task) if task >= 0 else hashed
        if operation <= COUNT_WRITE and memory.role:
            role = role_at(np.uint64(memory.role))
            if operation == COUNT_WRITE:
                count_write(S, role, np.uint64(0), np.float64(size))
            if not role.serves or (operation == BEGIN_WRITE and not role.takes_writes):
                return REFUSED
        if operation <= BEGIN_WRITE:
            before_command(S, row, memory, seed)
        if operation <= COUNT_WRITE or operation == CHECK_MEMORY:
            return OUT_OF_MEMORY if memory.used > memory.memory else ACCEPTED
        entry, entries = find_unexpired(S, row, memory, hashed), cache_entries(S)
        if operation == PUT and (entry != 0 or memory.count < S.cache[row].buckets):
            entry = replace_entry(S, row, memory, hashed, np.float64(size), seed)
            entries[entry].expires, entries[entry].retention, entries[entry].version = expires, 0.0, 0
            count_entry(S, row, memory, entry)
        elif entry != 0 and operation == FIND:
            entries[entry].visited = updated_access_stamp(S, memory, entries[entry].visited, seed)
        elif entry != 0 and operation == REMOVE:
            delete_key(S, row, memory, entry)
        return 1 if entry != 0 else 0


register_hook_plugin(EntryHook, STEPS)  # type: ignore[misc]
