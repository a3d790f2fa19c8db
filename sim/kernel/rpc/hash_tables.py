"""Lookup tables that map keys to servers, for hash-based balancing policies.

A policy fills a table from a client's server list. Clients with the same policy and servers share a table. Tables are
kept in a fixed-size set-associative cache; an evicted table is filled again when it is needed.
"""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address, integers_at
from sim.core.compiled.draws import derive, word
from sim.core.compiled.jit import i8, kernel, u8
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE

ASSOCIATIVITY = 8
"""Associativity of the table cache: the number of slots in which a table may be stored."""
_ZERO, _ONE = np.uint64(0), np.uint64(1)


@kernel()
def lookup_tables(S):
    """Return all key-to-server lookup tables as one int64 array, `S.lookup_words` words each. A table's first word
    identifies its inputs."""
    return integers_at(S.lookups_address, S.lookups_length)


@kernel()
def table_servers(S, channel_row, start):
    """Return the list of servers from which a hash balancer's lookup table was filled, in order. It is stored at the
    end of that table."""
    count = S.listing[S.channel[channel_row].listing].count
    end = start + S.lookup_words
    return lookup_tables(S)[end - count : end]


@kernel()
def shell_sort(values):
    """Sort an array in place (Shell's method)."""
    gap = len(values)
    while gap > 1:
        gap = max(5 * gap // 11, 1)
        for start in range(gap, len(values)):
            value, index = values[start], start
            while index >= gap and values[index - gap] > value:
                values[index] = values[index - gap]
                index -= gap
            values[index] = value


@kernel(u8, STATE, i8)
def server_set_hash(S, listing):
    """Return an order-independent hash of the servers in a list."""
    known = S.listing[listing]
    if known.mark == _ZERO:
        for index in range(known.start, known.start + known.count):
            known.mark += word(_ONE, np.uint64(S.member[index]))
        known.mark |= _ONE
    return known.mark


@kernel(i8, STATE, i8)
def find_table(S, channel_row):
    """Return the offset of the key-to-server lookup table for a load balancer's current servers, filling the table if
    necessary."""
    channel = S.channel[channel_row]
    tables, words = lookup_tables(S), S.lookup_words
    mark = np.int64(derive(server_set_hash(S, channel.listing), np.uint64(channel.template)) >> _ONE) | 1
    count = S.lookups_length // words
    first, free = mark % count, NONE
    for offset in range(min(ASSOCIATIVITY, count)):
        start = (first + offset) % count * words
        if tables[start] == mark:
            return start
        if free == NONE and tables[start] == 0:
            free = start
    start = first * words if free == NONE else free
    tables[start : start + words] = 0
    tables[start] = mark
    known = S.listing[channel.listing]
    servers = table_servers(S, channel_row, start)
    for index in range(known.count):
        servers[index] = S.member[known.start + index]
    shell_sort(servers)
    call_by_address(S.policy[channel.policy].fill, address_of(S), channel_row, S.lookup_key, start, 0.0, NONE)
    return start
