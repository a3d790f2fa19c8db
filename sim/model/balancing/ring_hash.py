"""Ring hash: each key has its own server, the next one on a ring on which every server stands many times."""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any

import numpy as np

from sim.core.compiled.draws import derive, word
from sim.core.compiled.jit import i8, kernel, u8
from sim.core.parameters import Parameter
from sim.kernel.rpc.hash_tables import shell_sort
from sim.model.balancing.hashing import HashPolicy, first_with_room
from sim.model.balancing.policy import register

MOST = 1 << 23
"""Hashes on a ring."""
SERVER_BITS = 17
"""Of a place on the ring, the lowest: which server stands there. Above them stands its hash."""
_CUT, _SHIFT, _ZERO = np.uint64(SERVER_BITS + 1), np.uint64(SERVER_BITS), np.uint64(0)


@kernel(i8, u8, u8)
def place_of(key, number):
    """Where something stands on the ring."""
    return np.int64(word(key, number) >> _CUT << _SHIFT)


@register
class RingHash(HashPolicy):
    """Consistent hashing (Karger et al., STOC 1997) as Envoy's `ring_hash` does it (ring_hash_lb.cc, 2026).

    The server with the least weight gets so many places that all together have at least `ring_size`, others get more by
    their weight. With V places each, a server's share of the keys varies by about 1/√V. If the number of servers
    changes, so may their places, and then a few more keys move than those of the lost server. With `virtual_nodes`, as
    in HAProxy, Cassandra and ketama, only its own keys move.

    With `balance_factor` (Mirrokni, Thorup & Zadimoghaddam, "Consistent Hashing with Bounded Loads", SODA 2018) a
    server never has more than this share of the mean of the client's attempts under way, rounded up. HAProxy keeps to
    the same bound; Envoy lets one more pass.
    """

    name = "ring_hash"
    also = ("consistent hash", "consistent hashing")
    parameters = {
        "ring_size": Parameter(
            "integer", "least number of places on the ring, all servers together", 1024, at_least=1, at_most=MOST
        ),
        "virtual_nodes": Parameter(
            "integer",
            "places of each server instead, whatever their number",
            0,
            at_least=1,
            at_most=100_000,
            example="160",
            words={"none": 0},
        ),
        **HashPolicy.parameters,
    }

    @classmethod
    def table_words(cls, params: Mapping[str, Any], server_count: int) -> int:
        weights = np.broadcast_to(params["weights"], server_count)
        servers = weights.sum() / weights.min(initial=np.inf)
        return 2 + server_count + min(MOST, math.ceil((params["virtual_nodes"] or 1) * servers) + params["ring_size"])

    def fill(client, view, servers, table, seed):
        total, least = 0.0, math.inf
        for endpoint in view:
            total += servers[endpoint].weights
            least = min(least, servers[endpoint].weights)
        each = client.virtual_nodes if client.virtual_nodes > 0 else math.ceil(client.ring_size * least / total)
        each, count = min(1.0 * each, MOST * least / total), 0
        for endpoint in view:
            key = derive(seed, np.uint64(endpoint))
            for number in range(round(each * servers[endpoint].weights / least)):
                table[2 + count] = place_of(key, np.uint64(number)) | endpoint
                count += 1
        table[0] = count
        table[1:2].view(np.float64)[0] = total
        shell_sort(table[2 : 2 + count])

    def pick(client, view, servers, key, table):
        wanted, low, high = place_of(key, _ZERO), 2, 2 + table[0]
        while low < high:
            middle = (low + high) // 2
            if table[middle] < wanted:
                low = middle + 1
            else:
                high = middle
        chosen = table[low if low < 2 + table[0] else 2] & ((1 << SERVER_BITS) - 1)
        return first_with_room(client, view, servers, key, table[1:2].view(np.float64)[0], chosen)
