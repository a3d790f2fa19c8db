"""What policies that hash have in common: weights, and a bound on the load of each server."""

from __future__ import annotations

import math

import numpy as np

from sim.core.compiled.draws import word
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.model.balancing.policy import Policy
from sim.model.balancing.shared import WEIGHTS

_ONE, _TWO = np.uint64(1), np.uint64(2)


class HashPolicy(Policy):
    """Counts the attempts that are under way."""

    parameters = {
        "balance_factor": Parameter(
            "ratio",
            "most attempts under way at a server, as a share of the mean",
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
def has_room(client, server, total):
    """May the server get one more attempt? `total`: the weights of all servers."""
    slots = ((client.active + 1) * round(100.0 * client.balance_factor) + 99) // 100
    return server.active < max(math.ceil(slots * server.weights / total), 1)


@kernel()
def first_with_room(client, view, servers, key, total, chosen):
    """The server of a key. If that has as much work as it may have: the first that has less, in an order of the key's
    own.

    If all keys went on to the same next server, it would be the next one to be full.
    """
    if client.balance_factor == 0.0 or has_room(client, servers[chosen], total):
        return chosen
    count = len(view)
    place, step = int(word(key, _ONE) >> _ONE) % count, int(word(key, _TWO) >> _ONE) % count
    while math.gcd(step, count) != 1:
        step += 1
    for _ in range(count):
        if has_room(client, servers[view[place]], total):
            return view[place]
        place = (place + step) % count
    return chosen
