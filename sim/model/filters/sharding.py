"""`shards`, `cells` and `shuffle`: each request key, or tenant, uses a fixed subset of the servers.

The assignment ignores which servers are up, since moving a poisonous tenant would spread its harm. A service that
starts with n instances has n slots, one for each. The scheduler gives a later instance the slot that has the fewest.
"""

from collections.abc import Mapping
from typing import Any

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import kernel
from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import WRITTEN
from sim.kernel.rpc.hash_tables import shell_sort
from sim.model.filters.filter import Filter, inputs_changed, register
from sim.model.filters.subset import server_hash

SIZE = {"size": Parameter("integer", "servers of each key", default=2, at_least=1)}


@kernel()
def salted(state, key):
    """Return a key's hash in this replication, so that intervals cover the luck of the assignment."""
    return derive(state.lookup_key, np.uint64(key))


@kernel()
def group_of_key(key, groups):
    return server_hash(key, np.uint64(0)) % groups


@kernel()
def filter_to_group(view, room, key, groups, state, first_instance):
    """Write the servers of the key's group to `room`, and return their number."""
    group, count = group_of_key(salted(state, key), groups), 0
    for endpoint in view:
        if state.instance[first_instance + endpoint].key_slot % groups == group:
            room[count] = endpoint
            count += 1
    return count


@kernel()
def list_by_slot(servers, view, slots, state, first_instance):
    """Link the positions in `view` that have the same slot."""
    for slot in range(slots):
        servers[slot].first = -1
    for position in range(len(view)):
        slot = state.instance[first_instance + view[position]].key_slot
        servers[position].next, servers[position].in_view = servers[slot].first, view[position]
        servers[slot].first = position


@kernel()
def draw_shuffle_shard(client, servers, room, key, slots):
    """Write a key's servers to `room` in the order of the view, and return their number."""
    client.round += 1
    count = 0
    for last in range(max(slots - client.size, 0), slots):  # Floyd's sampling without replacement
        drawn = server_hash(key, np.uint64(last)) % (last + 1)
        slot = last if servers[drawn].chosen_in == client.round else drawn
        servers[slot].chosen_in = client.round
        position = servers[slot].first
        while position >= 0:
            room[count] = position
            count, position = count + 1, servers[position].next
    shell_sort(room[:count])
    for index in range(count):
        room[index] = servers[room[index]].in_view
    return count


class KeySubset(Filter):
    stage = "subset"
    excludes = "locality"
    _combines = True

    @classmethod
    def idles(cls, params: Mapping[str, Any], servers: int, calls_per_s: float) -> str:
        return f"each key uses all {servers} servers" if params.get("size", 1) >= servers else ""


@register
class Shards(KeySubset):
    """Disjoint shards of `size` servers, or a few more if the size does not divide their number."""

    name = "shards"
    parameters = SIZE

    def _cache_key(client, key, slots, state):
        return group_of_key(salted(state, key), max(slots // client.size, 1))

    def candidates(client, view, room, key, slots, state, first_instance):
        return filter_to_group(view, room, key, max(slots // client.size, 1), state, first_instance)


@register
class Cells(KeySubset):
    """`count` disjoint cells. A key has the same cell in every service that is divided into as many."""

    name = "cells"
    parameters = {"count": Parameter("integer", "cells that the servers are divided into", default=2, at_least=1)}

    def _cache_key(client, key, slots, state):
        return group_of_key(salted(state, key), min(client.count, slots))

    def candidates(client, view, room, key, slots, state, first_instance):
        return filter_to_group(view, room, key, min(client.count, slots), state, first_instance)


@register
class ShuffleShards(KeySubset):
    """Shuffle sharding: each key gets its own random `size` servers, so that few keys share all of theirs."""

    name = "shuffle"
    parameters = SIZE
    client_state = {"round": "i8", "inputs": "i8"}
    server_state = {"chosen_in": "i8", "first": "i8", "next": "i8", "in_view": "i8"}  # two by slot, two by position

    def _cache_key(client, servers, view, room, key, slots, state, first_instance, inputs):
        if inputs_changed(client, inputs):
            list_by_slot(servers, view, slots, state, first_instance)
        return WRITTEN - draw_shuffle_shard(client, servers, room, salted(state, key), slots)

    def candidates(client, servers, view, room, key, slots, state, first_instance):
        client.inputs = 0  # the lists that `_cache_key` has made are overwritten
        list_by_slot(servers, view, slots, state, first_instance)
        return draw_shuffle_shard(client, servers, room, salted(state, key), slots)
