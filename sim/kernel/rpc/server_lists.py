"""A cache of the server lists that call filters select, so that a call need not look at every server.

A list's *identity* is a 64-bit hash: of its servers in order, or of the inputs from which it was selected. Clients with
the same inputs share an entry. Nothing needs to be invalidated, and the cache is cleared when it is full.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, i8, kernel, u8, void
from sim.kernel.rpc.hash_tables import server_set_hash
from sim.kernel.state.tables import CAPACITY, STATE, annex

SLOTS = CAPACITY["cached_list"]
CACHED_MEMBERS = CAPACITY["member"] // 3
CACHE_START = CAPACITY["member"] - CACHED_MEMBERS
"""Index in the table `member` from which it holds the cached lists."""
UNKNOWN, _ONE = np.uint64(0), np.uint64(1)


@kernel(u8, STATE, i8, inline=True)
def view_identity(S, row):
    """Return the identity of a client's view, which is computed on first use."""
    view = S.listing[row]
    if view.identity == UNKNOWN:
        identity = server_set_hash(S, row)
        for index in range(view.start, view.start + view.count):
            identity = derive(identity, np.uint64(S.member[index]))
        view.identity = identity | _ONE
    return view.identity


@kernel(u8, u8, u8, inline=True)
def derived_identity(identity, salt):
    return UNKNOWN if identity == UNKNOWN else derive(identity, salt) | _ONE


@kernel()
def share_list(target, source):
    target.start, target.count, target.mark, target.identity = source.start, source.count, source.mark, source.identity


@kernel(i8, STATE, u8, inline=True)
def find_slot(S, identity):
    """Return the slot that holds a list, or the free slot for it (linear probing)."""
    lists, slot = annex(S).cached_list, np.int64(identity >> _ONE) & S.cached_mask
    while lists[slot].identity != identity and lists[slot].identity != UNKNOWN:
        slot = (slot + 1) & S.cached_mask
    return slot


@kernel(b1, STATE, i8, u8, inline=True)
def load_list(S, row, identity):
    """Make a row of `listing` refer to a cached list. Return False if there is none with this identity."""
    if identity == UNKNOWN:
        return False
    cached = annex(S).cached_list[find_slot(S, identity)]
    if cached.identity == identity:
        share_list(S.listing[row], cached)
    return cached.identity == identity


@kernel(void, STATE, i8, u8)
def store_list(S, row, identity):
    """Give a new list its identity, and copy it to the cache."""
    selected = S.listing[row]
    selected.identity, selected.mark = identity, UNKNOWN
    if identity == UNKNOWN:
        return
    if 2 * S.cached_lists > S.cached_mask or S.cached_members + selected.count > CACHED_MEMBERS:
        S.cached_lists = SLOTS  # other lists may be in use, so the next call clears the cache
        return
    server_set_hash(S, row)
    cached = annex(S).cached_list[find_slot(S, identity)]
    share_list(cached, selected)
    cached.start = CACHE_START + S.cached_members
    for index in range(selected.count):
        S.member[cached.start + index] = S.member[selected.start + index]
    S.cached_lists += 1
    S.cached_members += selected.count


@kernel(void, STATE, inline=True)
def clear_if_full(S):
    """Clear a full cache, and enlarge it. It starts small, because scattered entries take a memory page each."""
    if S.cached_lists == SLOTS or S.cached_mask == 0:
        S.cached_lists = S.cached_members = 0
        for slot in range(S.cached_mask + 1):
            annex(S).cached_list[slot].identity = UNKNOWN
        S.cached_mask = min(max(2 * S.cached_mask + 1, 127), SLOTS - 1)
