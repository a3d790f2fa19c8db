"""Which server a session went to last: caches whose entries hold a server in place of an answer."""

from __future__ import annotations

from sim.core.compiled.jit import i8, kernel, u8, void
from sim.kernel.rpc.caches import drop, find, keep, link, unlink
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import entries_of
from sim.kernel.state.tables import STATE


@kernel(i8, STATE, i8, u8)
def recall(S, table, key):
    """The server of a key; -1: there is none. The time of its entry begins anew."""
    entry, entries = find(S, table, key), entries_of(S)
    if entry == 0:
        return NONE
    if entries[entry].expires <= S.now:
        drop(S, table, entry)
        return NONE
    entries[entry].expires = S.now + S.cache[table].ttl
    unlink(S.cache[table], entries, entry)
    link(S.cache[table], entries, entry)
    return entries[entry].visited


@kernel(void, STATE, i8, u8, i8)
def remember(S, table, key, server):
    """From now on this is the server of a key. A full table forgets the key that it has not seen for the longest
    time."""
    if recall(S, table, key) == NONE:
        keep(S, table, key, 1.0)
    entries_of(S)[find(S, table, key)].visited = server
