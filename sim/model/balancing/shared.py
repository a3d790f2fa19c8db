"""What several policies share: weights, which servers are new to a client, and lists of servers."""

from __future__ import annotations

from typing import Any, ClassVar

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.model.balancing.policy import Policy

WEIGHTS = Parameter(
    "list[ratio]", "weight of each instance, in order", 1.0, above=0, example="[3, 1]", words={"equal": 1.0}
)


class Counting(Policy):
    """Counts the client's requests that are under way at each server."""

    server_state: ClassVar[dict[str, str]] = {"outstanding": "i8"}

    def on_send(servers, endpoint):
        servers[endpoint].outstanding += 1

    def on_response(servers, endpoint):
        servers[endpoint].outstanding -= 1


@kernel()
def draw_by_weight(client, view, servers, seed, first):
    """A random server; one with twice the weight comes twice as often. Uses the draws from number `first` on.

    Any server is drawn, and taken with the chance weight ÷ `client.heaviest`; so it takes no longer with more servers.
    """
    draw = first
    while True:
        endpoint = view[int(uniform(seed, draw) * len(view))]
        if uniform(seed, draw + 1) * client.heaviest < servers[endpoint].weights:
            return endpoint
        draw += 2


@kernel()
def is_new(client, server):
    """Was this server missing in the client's last view? Ask once for each server of a view, after `client.views` has
    grown by one."""
    known = server.seen == client.views - 1 and client.views > 1
    server.seen = client.views
    return not known


def fewest(field: str) -> Any:
    """A function (view, records, seed) → endpoint with the least of a field; of several, one at random."""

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


fewest_outstanding = fewest("outstanding")


@kernel()
def drawn(seed, number, count):
    """The `number`-th of `count` positions that are drawn one after the other, none of them twice."""
    position = number + int(uniform(seed, number) * (count - number))
    for earlier in range(number - 1, -1, -1):
        if position == earlier + int(uniform(seed, earlier) * (count - earlier)):
            position = earlier
    return position


@kernel()
def is_among(view, endpoint):
    """Does a view have an endpoint? At once if it lists all endpoints in their order, as most views do."""
    found = endpoint < len(view) and view[endpoint] == endpoint
    place = 0
    while not found and place < len(view):
        found = view[place] == endpoint
        place += 1
    return found
