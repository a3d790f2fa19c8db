"""Let the commands of processes (`sim.systems.stores.memcached.data`) use a server's items."""

import numpy as np

from sim.kernel.rpc.hooked import register_hook_plugin
from sim.kernel.state.hooks import cache_entries
from sim.model.steps.hooked import STEPS
from sim.systems.stores.commands import EntryCommand, cache_row_of
from sim.systems.stores.memcached.commands import MEMORY, balance_class_of, delete_item, fetch_item, replace_item

PUT, FIND, REMOVE = range(3)
"""Each returns whether it has succeeded."""
TABLE_FULL = -1


class ItemHook(EntryCommand):
    name = "memcached_entries"
    client_state = MEMORY

    def enter(S, host, memory, hashed, size, expires, operation):
        row = cache_row_of(S, host)
        if operation != PUT:
            entry = fetch_item(S, row, memory, hashed)
            if entry != 0 and operation == REMOVE:
                delete_item(S, row, memory, entry)
            return 1 if entry != 0 else 0
        if S.cache[row].free == 0 and S.cache[row].touched >= S.cache[row].buckets:
            return TABLE_FULL
        entry = replace_item(S, row, memory, hashed, np.float64(size))
        if entry != 0:
            item = cache_entries(S)[entry]
            item.expires, item.retention, item.version = expires, 0.0, 0
            balance_class_of(S, row, memory, entry)
        return 1 if entry != 0 else 0


register_hook_plugin(ItemHook, STEPS)  # type: ignore[misc]
