"""Shared parts of hash-based policies: weights, and consistent hashing with bounded loads."""

import math

import numpy as np

from sim.core.compiled.draws import word
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.model.balancing.policy import Policy
from sim.model.balancing.shared import WEIGHTS

_ONE, _TWO = np.uint64(1), np.uint64(2)


class HashPolicy(Policy):
    """Base class of hash-based policies, which counts attempts in flight for the load bound."""

    parameters = {
        "balance_factor": Parameter(
            "ratio",
            "maximum attempts in flight per server, relative to the mean",
            0.0,
            at_least=1.0,
            at_most=100.0,
            example="150%",
            words={"none": 0.0},
        ),
        "weights": WEIGHTS,
    }
    client_state = {"active": "i8"}
    server_state = {"weights": "f8", "active": "i8"}

    def on_send(client, servers, endpoint):
        client.active += 1
        servers[endpoint].active += 1

    def on_response(client, servers, endpoint):
        client.active -= 1
        servers[endpoint].active -= 1


@kernel()
def is_below_load_bound(client, server, total):
    """Return whether a server may take another request under consistent hashing with bounded loads. `total` is the sum
    of all servers' weights."""
    slots = ((client.active + 1) * round(100.0 * client.balance_factor) + 99) // 100
    return server.active < max(math.ceil(slots * server.weights / total), 1)


@kernel()
def apply_load_bound(client, view, servers, key, total, chosen):
    """Return `chosen` if it is below its load bound, and otherwise the first such server in a key-specific order.

    If all keys overflowed to the same next server, that server would fill up in turn.
    """
    if client.balance_factor == 0.0 or is_below_load_bound(client, servers[chosen], total):
        return chosen
    count = len(view)
    index, step = int(word(key, _ONE) >> _ONE) % count, int(word(key, _TWO) >> _ONE) % count
    while math.gcd(step, count) != 1:
        step += 1
    for _ in range(count):
        if is_below_load_bound(client, servers[view[index]], total):
            return view[index]
        index = (index + step) % count
    return chosen
