"""Session affinity tables: caches that map a session key to the server that it last used."""

from sim.core.compiled.jit import i8, kernel, u8, void
from sim.kernel.rpc.caches import drop_entry, find_entry, link_entry, store_entry, unlink_entry
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import cache_entries
from sim.kernel.state.tables import STATE


@kernel(i8, STATE, i8, u8)
def look_up_session(S, table, key):
    """Return the server for a session key and renew its TTL, or return -1 if there is none."""
    entry, entries = find_entry(S, table, key), cache_entries(S)
    if entry == 0:
        return NONE
    if entries[entry].expires <= S.now:
        drop_entry(S, table, entry)
        return NONE
    entries[entry].expires = S.now + S.cache[table].ttl
    unlink_entry(S.cache[table], entries, entry)
    link_entry(S.cache[table], entries, entry)
    return entries[entry].visited


@kernel(void, STATE, i8, u8, i8)
def store_session(S, table, key, server):
    """Assign a session key to a server. A full table evicts the least recently used key."""
    if look_up_session(S, table, key) == NONE:
        store_entry(S, table, key, 1.0)
    cache_entries(S)[find_entry(S, table, key)].visited = server
