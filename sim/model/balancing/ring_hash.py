"""Ring hash: maps each key to the next server on a hash ring, on which every server has many points."""

import math
from collections.abc import Mapping
from typing import Any

import numpy as np

from sim.core.compiled.draws import derive, word
from sim.core.compiled.jit import i8, kernel, u8
from sim.core.parameters import Parameter
from sim.kernel.rpc.hash_tables import shell_sort
from sim.model.balancing.hashing import HashPolicy, apply_load_bound
from sim.model.balancing.policy import register

MAX_RING_SIZE = 1 << 23
"""Maximum number of points on a ring."""
SERVER_BITS = 17
"""Number of low bits of a ring entry that hold the server. The higher bits hold the hash."""
_CUT, _SHIFT, _ZERO = np.uint64(SERVER_BITS + 1), np.uint64(SERVER_BITS), np.uint64(0)


@kernel(i8, u8, u8)
def ring_position(key, number):
    """Return the position on the ring of point `number` of a key."""
    return np.int64(word(key, number) >> _CUT << _SHIFT)


@register
class RingHash(HashPolicy):
    """Consistent hashing (Karger et al., STOC 1997) as Envoy's `ring_hash` does it (ring_hash_lb.cc, 2026).

    The server with the least weight gets enough points for a total of at least `ring_size`, and others get more by
    their weight. With V points each, a server's share of the keys varies by about 1/√V. If the number of servers
    changes, so may their points, and then a few more keys move than those of the lost server. With `virtual_nodes`, as
    in HAProxy, Cassandra and ketama, only its own keys move.

    With `balance_factor` (Mirrokni, Thorup & Zadimoghaddam, "Consistent Hashing with Bounded Loads", SODA 2018) a
    server never has more than this share of the mean of the client's attempts under way, rounded up. HAProxy keeps to
    the same bound; Envoy lets one more pass.
    """

    name = "ring_hash"
    also = ("consistent hash", "consistent hashing")
    parameters = {
        "ring_size": Parameter(
            "integer", "minimum total number of points on the ring", 1024, at_least=1, at_most=MAX_RING_SIZE
        ),
        "virtual_nodes": Parameter(
            "integer",
            "fixed number of points per server, instead of `ring_size`",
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
        return (
            2
            + server_count
            + min(MAX_RING_SIZE, math.ceil((params["virtual_nodes"] or 1) * servers) + params["ring_size"])
        )

    def fill(client, view, servers, table, seed):
        total, least = 0.0, math.inf
        for endpoint in view:
            total += servers[endpoint].weights
            least = min(least, servers[endpoint].weights)
        each = client.virtual_nodes if client.virtual_nodes > 0 else math.ceil(client.ring_size * least / total)
        each, count = min(1.0 * each, MAX_RING_SIZE * least / total), 0
        for endpoint in view:
            key = derive(seed, np.uint64(endpoint))
            for number in range(round(each * servers[endpoint].weights / least)):
                table[2 + count] = ring_position(key, np.uint64(number)) | endpoint
                count += 1
        table[0] = count
        table[1:2].view(np.float64)[0] = total
        shell_sort(table[2 : 2 + count])

    def pick(client, view, servers, key, table):
        wanted, low, high = ring_position(key, _ZERO), 2, 2 + table[0]
        while low < high:
            middle = (low + high) // 2
            if table[middle] < wanted:
                low = middle + 1
            else:
                high = middle
        chosen = table[low if low < 2 + table[0] else 2] & ((1 << SERVER_BITS) - 1)
        return apply_load_bound(client, view, servers, key, table[1:2].view(np.float64)[0], chosen)
