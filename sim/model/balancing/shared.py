"""Helpers shared by balancing policies: weights, detection of new servers, and random selection."""

from typing import Any, ClassVar

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.model.balancing.policy import Policy

WEIGHTS = Parameter(
    "list[ratio]", "weight of each instance, in order", 1.0, above=0, example="[3, 1]", words={"equal": 1.0}
)


class CountsOutstanding(Policy):
    """Base class of policies that count the client's outstanding requests to each server."""

    server_state: ClassVar[dict[str, str]] = {"outstanding": "i8"}

    def on_send(servers, endpoint):
        servers[endpoint].outstanding += 1

    def on_response(servers, endpoint):
        servers[endpoint].outstanding -= 1


@kernel()
def draw_by_weight(client, view, servers, seed, first):
    """Return a random server with probability proportional to its weight, using the draws from number `first` on.

    This is rejection sampling against `client.heaviest`, so its cost does not grow with the number of servers.
    """
    draw = first
    while True:
        endpoint = view[int(uniform(seed, draw) * len(view))]
        if uniform(seed, draw + 1) * client.heaviest < servers[endpoint].weights:
            return endpoint
        draw += 2


@kernel()
def is_new_server(client, server):
    """Return whether a server was missing from the client's previous list of servers (its view).

    Call it once for each server of a new view, after incrementing `client.views`.
    """
    known = server.seen == client.views - 1 and client.views > 1
    server.seen = client.views
    return not known


def make_minimum_picker(field: str) -> Any:
    """Return a function (view, records, seed) that picks, from a client's list of servers, the one with the smallest
    `field`. Ties are broken at random."""

    @kernel()
    def choose(view, records, seed):
        least = records[view[0]][field]
        ties = 0
        for endpoint in view:
            count = records[endpoint][field]
            if count < least:
                least = count
                ties = 0
            if count == least:
                ties += 1
        chosen = int(uniform(seed, 0) * ties)
        for endpoint in view:
            if records[endpoint][field] == least:
                if chosen == 0:
                    return endpoint
                chosen -= 1
        return view[0]

    return choose


fewest_outstanding = make_minimum_picker("outstanding")


@kernel()
def draw_without_replacement(seed, number, count):
    """Return draw number `number` of a random sample without replacement from the positions 0 to `count` - 1."""
    position = number + int(uniform(seed, number) * (count - number))
    for earlier in range(number - 1, -1, -1):
        if position == earlier + int(uniform(seed, earlier) * (count - earlier)):
            position = earlier
    return position


@kernel()
def is_in_view(view, endpoint):
    """Return whether a client's list of servers (`view`) contains a server. This takes constant time for the usual list
    of all servers in order."""
    found = endpoint < len(view) and view[endpoint] == endpoint
    index = 0
    while not found and index < len(view):
        found = view[index] == endpoint
        index += 1
    return found
