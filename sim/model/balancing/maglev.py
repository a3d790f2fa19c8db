"""Maglev hashing: maps each key to a server with a lookup table in which all servers have equal shares."""

import math
from collections.abc import Mapping
from typing import Any

import numpy as np

from sim.core.compiled.draws import derive, word
from sim.core.compiled.jit import i8, kernel, u8
from sim.core.parameters import Parameter
from sim.model.balancing.hashing import HashPolicy, apply_load_bound
from sim.model.balancing.policy import register

_ZERO, _ONE = np.uint64(0), np.uint64(1)


@kernel(i8, u8, u8, i8)
def hash_below(key, number, size):
    """Return hash number `number` of a key, as an integer from 0 to `size` - 1."""
    return np.int64(word(key, number) % np.uint64(size))


def next_prime(number: int) -> int:
    """Return the smallest prime that is at least `number`."""
    while number < 2 or any(number % divisor == 0 for divisor in range(2, math.isqrt(number) + 1)):
        number += 1
    return number


@register
class Maglev(HashPolicy):
    """Maglev consistent hashing, which maps keys to servers through a lookup table.

    To fill the table, the servers take turns, each claiming the next free entry in its own permutation of the table.
    When a server is lost, its keys move, and so do a few others. `balance_factor` works as in `ring_hash`.

    Source: Eisenbud et al., "Maglev: A Fast and Reliable Software Network Load Balancer" (NSDI 2016), section 3.4 and
    listing 1. Weights and table size follow Envoy (maglev_lb.cc, 2026).
    """

    name = "maglev"
    also = ("consistent hash", "consistent hashing")
    parameters = {
        "table_size": Parameter(
            "integer",
            "the size of the lookup table, or the next prime number above it",
            65_537,
            at_least=2,
            at_most=5_000_011,
        ),
        **HashPolicy.parameters,
    }

    @classmethod
    def image(cls, params: Mapping[str, Any], server_count: int) -> np.ndarray:
        return super().image({**params, "table_size": next_prime(params["table_size"])}, server_count)

    @classmethod
    def table_words(cls, params: Mapping[str, Any], server_count: int) -> int:
        return 1 + (next_prime(params["table_size"]) + 1) // 2 + 2 * server_count

    def fill(client, view, servers, table, seed):
        size, total, most = client.table_size, 0.0, 0.0
        for endpoint in view:
            total += servers[endpoint].weights
            most = max(most, servers[endpoint].weights)
        table[0:1].view(np.float64)[0] = total
        entries = table[1:].view(np.int32)  # endpoint + 1; 0: free
        first = 1 + (size + 1) // 2
        positions, taken = table[first : first + len(view)], table[first + len(view) : first + 2 * len(view)]
        for number in range(len(view)):
            positions[number] = hash_below(derive(seed, np.uint64(view[number])), _ZERO, size)
        turn, filled = 0, 0
        while filled < size:
            turn += 1
            for number in range(len(view)):
                weight = servers[view[number]].weights
                if turn * weight < taken[number] * most or filled == size:
                    continue
                step = 1 + hash_below(derive(seed, np.uint64(view[number])), _ONE, size - 1)
                slot = positions[number]
                while entries[slot] != 0:
                    slot = (slot + step) % size
                entries[slot] = view[number] + 1
                positions[number] = slot
                taken[number] += 1
                filled += 1

    def pick(client, view, servers, key, table):
        chosen = table[1:].view(np.int32)[hash_below(key, _ZERO, client.table_size)] - 1
        return apply_load_bound(client, view, servers, key, table[0:1].view(np.float64)[0], chosen)
