"""Lookup tables of balancing policies that hash: which server gets a key.

A policy fills a table from the servers that a client knows. Clients with the same policy that know the same servers
share it. There is room for a number of tables; where more are in use, the latest take the place of others and are
filled again when they are needed.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.addresses import address_of, integers_at, invoke
from sim.core.compiled.draws import derive, word
from sim.core.compiled.jit import i8, kernel, u8
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE

WAYS = 8
"""Places where a table may stand."""
_ZERO, _ONE = np.uint64(0), np.uint64(1)


@kernel()
def lookups_of(S):
    """All tables, int64, `S.lookup_words` after `S.lookup_words`. The first word of each says what it is made of."""
    return integers_at(S.lookups_address, S.lookups_length)


@kernel()
def servers_in(S, channel_row, start):
    """The end of a table: the servers that it is filled from, in their order."""
    count = S.listing[S.channel[channel_row].listing].count
    end = start + S.lookup_words
    return lookups_of(S)[end - count : end]


@kernel()
def sort(values):
    """Sort an array in place (Shell's method)."""
    gap = len(values)
    while gap > 1:
        gap = max(5 * gap // 11, 1)
        for start in range(gap, len(values)):
            value, place = values[start], start
            while place >= gap and values[place - gap] > value:
                values[place] = values[place - gap]
                place -= gap
            values[place] = value


@kernel(u8, STATE, i8)
def mark_of(S, listing):
    """A number for the servers of a list, in whatever order they stand."""
    known = S.listing[listing]
    if known.mark == _ZERO:
        for place in range(known.start, known.start + known.count):
            known.mark += word(_ONE, np.uint64(S.member[place]))
        known.mark |= _ONE
    return known.mark


@kernel(i8, STATE, i8)
def find_table(S, channel_row):
    """The first word of the table for the servers that a channel's client may choose from, which is filled if it has
    to be."""
    channel = S.channel[channel_row]
    tables, words = lookups_of(S), S.lookup_words
    mark = np.int64(derive(mark_of(S, channel.listing), np.uint64(channel.template)) >> _ONE) | 1
    count = S.lookups_length // words
    first, free = mark % count, NONE
    for way in range(min(WAYS, count)):
        start = (first + way) % count * words
        if tables[start] == mark:
            return start
        if free == NONE and tables[start] == 0:
            free = start
    start = first * words if free == NONE else free
    tables[start : start + words] = 0
    tables[start] = mark
    known = S.listing[channel.listing]
    servers = servers_in(S, channel_row, start)
    for place in range(known.count):
        servers[place] = S.member[known.start + place]
    sort(servers)
    invoke(S.policy[channel.policy].fill, address_of(S), channel_row, S.lookup_key, start, 0.0, NONE)
    return start
