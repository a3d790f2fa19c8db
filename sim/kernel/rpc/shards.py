"""Find the shard of a key.

A shard map is a run of arena words that `sim.systems.sharding.router` writes: the header, four columns by segment of
the key space, two by shard, and the version of the map that each instance knows.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import KERNEL, f8, i8, kernel, u8
from sim.kernel.state.codes import MIRRORED, NONE
from sim.kernel.state.hooks import state_at
from sim.kernel.state.tables import STATE

ROUTER = "shard router"
"""The name of the component that has the maps."""
IS_ORDERED, POSITIONS, DEDICATED, SEGMENTS, SHARDS, VERSION, PAUSED_UNTIL_NS, ROUND, PAUSED_CALLS, HEADER = range(10)
START, OWNER, PREVIOUS_OWNER, MOVED_IN_VERSION, SEGMENT_COLUMNS = range(5)
IS_ACTIVE, CHOSEN_IN_ROUND, KNOWN_VERSION = range(3)
KEY_SALT = np.uint64(0x5348415244)
MAX_ORDERED_KEY = np.uint64(1 << 53)
"""Larger keys are hashes already: those of a trace, or of traffic without `key`."""


@kernel(i8, STATE, i8, i8, i8)
def segment_field(S, table, column, segment):
    return S.arena[table + HEADER + column * S.arena[table + SEGMENTS] + segment]


@kernel(i8, STATE, i8, i8)
def shard_column(S, table, column):
    return table + HEADER + SEGMENT_COLUMNS * S.arena[table + SEGMENTS] + column * S.arena[table + SHARDS]


@kernel(i8, STATE, i8, u8)
def segment_of(S, table, key):
    if key < np.uint64(S.arena[table + DEDICATED]):
        return np.int64(key)
    is_ordered = S.arena[table + IS_ORDERED] and key < MAX_ORDERED_KEY
    position = np.int64(key if is_ordered else derive(KEY_SALT, key) % np.uint64(S.arena[table + POSITIONS]))
    low, count = 0, S.arena[table + SEGMENTS]
    while count > 1:
        half = count // 2
        low += half if S.arena[table + HEADER + low + half] <= position else 0
        count -= half
    return low


@kernel(i8, STATE, i8, u8)
def owner_of_key(S, table, key):
    """Return the ordinal of the shard that has a key now."""
    return segment_field(S, table, OWNER, segment_of(S, table, key))


@KERNEL.entry(i8, u8, i8, u8)
def find_owner(address, table, key):
    return owner_of_key(state_at(address), table, key)


@kernel(f8, STATE, i8, i8)
def cut_over_wait_s(S, table, segment):
    """Return how long a call to a segment must wait for its cut-over, and count that call as paused."""
    left_s = S.arena[table + PAUSED_UNTIL_NS] * 1e-9 - S.now
    if left_s <= 0.0 or segment_field(S, table, MOVED_IN_VERSION, segment) != S.arena[table + VERSION]:
        return 0.0
    S.arena[table + PAUSED_CALLS] += 1
    return left_s


@kernel(f8, STATE, i8)
def direct_call_wait_s(S, call_row):
    """Return `cut_over_wait_s` for a call of traffic, a mirror or a process. A step has waited before its call."""
    call = S.call[call_row]
    service = S.service[S.edge[call.edge].service]
    is_direct = call.message != NONE or (call.task == NONE and call.ticket in (NONE, MIRRORED))
    if service.shard_number == 0 or not is_direct or call.pinned != NONE:
        return 0.0
    return cut_over_wait_s(S, service.shard_map, segment_of(S, service.shard_map, call.key))


@kernel(i8, STATE, i8, i8, u8)
def route_request(S, source_row, target, key):
    """Return the branch of a traffic mix that leads to the shard of a key, given that for any shard."""
    source = S.source[source_row]
    entry = source.shard_routes + 2 * (target - source.targets)
    table, first = S.arena[entry], source.targets + S.arena[entry + 1]
    return target if table == NONE else first + owner_of_key(S, table, key)


@kernel(i8, STATE, i8, u8, inline=True)
def queue_offset(S, q, key):
    """Return how many shards after the consumer of a queue the owner of a key is; 0 if that consumer is no shard."""
    if S.queue[q].shard == 0:
        return 0
    service = S.service[S.queue[q].shard - 1]
    return 1 + owner_of_key(S, service.shard_map, key) - service.shard_number
