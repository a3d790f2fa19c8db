"""`shards`, `cells` and `shuffle`: each request key, or tenant, uses a fixed subset of the servers.

The assignment ignores which servers are up, since moving a poisonous tenant would spread its harm. A service that
starts with n instances has n slots, and instance i has slot i mod n, also if it is added later.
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
def filter_to_group(view, room, key, slots, groups):
    """Write the servers of the key's group to `room`, and return their number."""
    group, count = group_of_key(key, groups), 0
    for endpoint in view:
        if endpoint % slots % groups == group:
            room[count] = endpoint
            count += 1
    return count


@kernel()
def draw_shuffle_shard(client, servers, view, room, key, slots, inputs):
    """Write a key's servers to `room` in the order of `view`, and return their number."""
    if inputs_changed(client, inputs):
        for endpoint in range(len(servers)):
            servers[endpoint].position = -1
        for position in range(len(view)):
            servers[view[position]].position, servers[position].in_view = position, view[position]
    client.round += 1
    count = 0
    for last in range(max(slots - client.size, 0), slots):  # Floyd's sampling without replacement
        drawn = server_hash(key, np.uint64(last)) % (last + 1)
        slot = last if servers[drawn].chosen_in == client.round else drawn
        servers[slot].chosen_in = client.round
        for endpoint in range(slot, len(servers), slots):
            if servers[endpoint].position >= 0:
                room[count] = servers[endpoint].position
                count += 1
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

    def candidates(client, view, room, key, slots, state):
        return filter_to_group(view, room, salted(state, key), slots, max(slots // client.size, 1))


@register
class Cells(KeySubset):
    """`count` disjoint cells. A key has the same cell in every service that is divided into as many."""

    name = "cells"
    parameters = {"count": Parameter("integer", "cells that the servers are divided into", default=2, at_least=1)}

    def _cache_key(client, key, slots, state):
        return group_of_key(salted(state, key), min(client.count, slots))

    def candidates(client, view, room, key, slots, state):
        return filter_to_group(view, room, salted(state, key), slots, min(client.count, slots))


@register
class ShuffleShards(KeySubset):
    """Shuffle sharding: each key gets its own random `size` servers, so that few keys share all of theirs."""

    name = "shuffle"
    parameters = SIZE
    client_state = {"round": "i8", "inputs": "i8"}
    server_state = {"chosen_in": "i8", "position": "i8", "in_view": "i8"}  # `in_view` is a copy of the view

    def _cache_key(client, servers, view, room, key, slots, state, inputs):
        return WRITTEN - draw_shuffle_shard(client, servers, view, room, salted(state, key), slots, inputs)

    def candidates(client, servers, view, room, key, slots, state):
        return draw_shuffle_shard(client, servers, view, room, salted(state, key), slots, 0)
