"""`random`: each client uses a random subset of the servers, so that it needs fewer connections. `deterministic`: each
client uses a subset of the servers, and each server gets the same number of clients."""

from collections.abc import Mapping
from typing import Any

import numpy as np

from sim.core.compiled.draws import word
from sim.core.compiled.jit import i8, kernel, u8
from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import UNCACHED
from sim.model.filters.filter import Filter, register

HIGHEST = 1 << 62


@kernel(i8, u8, u8)
def server_hash(salt, endpoint):
    """Return a server's salted hash, from 0 to HIGHEST - 1."""
    return np.int64(word(salt, endpoint) >> np.uint64(2))


@kernel()
def hash_at_rank(listed, servers, rank):
    """Return the hash threshold below which exactly `rank` of the listed servers' hashes lie."""
    low, high = 0, HIGHEST
    while high - low > 1:
        middle = (low + high) // 2
        below = 0
        for endpoint in listed:
            below += int(servers[endpoint].hash < middle)
        if below == rank:
            return middle
        if below < rank:
            low = middle
        else:
            high = middle
    return high


@kernel()
def choose_subset(client, servers, listed, salt, first):
    """Shuffle the listed servers by hash, and select `size` of them starting at position `first`."""
    for endpoint in listed:
        servers[endpoint].hash = server_hash(salt, np.uint64(endpoint))
    client.least, client.end = hash_at_rank(listed, servers, first), HIGHEST
    if first + client.size < len(listed):
        client.end = hash_at_rank(listed, servers, first + client.size)


@kernel()
def server_list_changed(client, peers, version):
    """Return whether the client's server list has changed since the previous call. Canary instances have their own
    list, and so their own subset."""
    if len(peers) == 0 or (client.version == version + 1 and client.first == peers[0]):
        return False
    client.version, client.first = version + 1, peers[0]
    return True


@kernel()
def filter_to_subset(client, servers, view, room):
    """Write the available servers of the client's subset to the output array `room`, and return their number. Ejected
    or unhealthy servers are not replaced."""
    count = 0
    for endpoint in view:
        if client.least <= servers[endpoint].hash < client.end:
            room[count] = endpoint
            count += 1
    return count


class SubsetFilter(Filter):
    """A filter that lets each client use only some of the servers."""

    stage = "subset"
    excludes = "locality"
    _combines = True
    is_shared = True
    parameters = {"size": Parameter("integer", "servers that each client uses", default=20, at_least=1)}
    client_state = {
        "version": "i8",  # of the list from which it chose, plus 1
        "first": "i8",  # the first server in this list
        "least": "i8",  # the subset's hashes are in [least, end)
        "end": "i8",
    }
    server_state = {"hash": "i8"}

    @classmethod
    def idles(cls, params: Mapping[str, Any], servers: int, calls_per_s: float) -> str:
        return (
            f"a client may use {params['size']} servers, and there are {servers}" if params["size"] >= servers else ""
        )


@register
class RandomSubset(SubsetFilter):
    """gRPC's `random_subsetting` (gRFC A68), in which each client uses a random subset of the servers.

    Each client shuffles all servers that its registry lists, and uses the first ones. The order comes from a hash with
    a per-client salt, so a client replaces at most one server when a server joins or leaves.
    """

    name = "random"
    client_state = SubsetFilter.client_state | {"salt": "i8"}

    def _cache_key(client):
        return client.salt if client.salt else UNCACHED

    def candidates(client, servers, view, peers, version, room, seed):
        if server_list_changed(client, peers, version):
            if client.salt == 0:
                client.salt = 1 + server_hash(seed, np.uint64(0))
            choose_subset(client, servers, peers, np.uint64(client.salt), 0)
        return filter_to_subset(client, servers, view, room)


@register
class DeterministicSubset(SubsetFilter):
    """Deterministic subsetting, which gives each client a subset of the servers so that all servers get equally many
    clients.

    Clients are numbered; an instance uses the number in its name. With n servers, each round of n ÷ size clients
    shuffles the servers in the same way and divides them up. If a server joins or leaves, most clients replace most of
    their servers.

    Source: Beyer et al., "Site Reliability Engineering", 2016, chapter 20.
    """

    name = "deterministic"

    def _cache_key(client_number):
        return client_number

    def candidates(client, servers, view, peers, version, room, client_number):
        if server_list_changed(client, peers, version):
            parts = max(len(peers) // client.size, 1)
            choose_subset(
                client, servers, peers, np.uint64(client_number // parts), client_number % parts * client.size
            )
        return filter_to_subset(client, servers, view, room)
