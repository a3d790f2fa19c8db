"""`envoy_least_request`: picks the less loaded of two random servers. `envoy_round_robin`: picks servers in turn; each
client starts at a different server."""

import math
from collections.abc import Mapping
from typing import Any, ClassVar

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.model.balancing.policy import Policy, register, specialized
from sim.model.balancing.shared import WEIGHTS, CountsOutstanding, fewest_outstanding, is_new_server

MIN_WEIGHT_SHARE = 0.1
"""Minimum share of its weight that a new server gets during slow start (`min_weight_percent`)."""
AGGRESSION = "slow-start curve: above 1, a new server reaches its full weight sooner; below 1, later"
SLOW_START = {
    "slow_start": Parameter(
        "duration", "ramp-up time of a new server's weight", default=0.0, above=0.0, words={"none": 0.0}
    ),
    "aggression": Parameter("number", AGGRESSION, default=1.0, above=0.0, needs="slow_start"),
}
EDF_CLIENT_FIELDS = {
    "slow_start": "f8",
    "aggression": "f8",
    "bias": "f8",
    "views": "i8",  # number of server lists that the client has had
    "newest": "f8",  # when the newest server was added
    "by_turns": "i8",  # 1: weights differ, or a server is new
    "skip": "i8",  # 1: the first turn is still to be drawn
    "clock": "f8",
    "turns": "i8",
}
EDF_SERVER_FIELDS = {"weights": "f8", "outstanding": "i8", "seen": "i8", "since": "f8", "due": "f8", "turn": "i8"}


@kernel()
def schedule_server(client, server, now):
    """Set a server's next deadline in the earliest-deadline-first schedule (`hostWeight`, `applySlowStartFactor`).

    It is sooner for a high weight and few active requests, and later during slow start.
    """
    weight = server.weights / math.pow(server.outstanding + 1.0, client.bias)
    age = now - server.since
    if age < client.slow_start:
        weight *= max(MIN_WEIGHT_SHARE, math.pow(max(age, 0.001) / client.slow_start, 1.0 / client.aggression))
    client.turns += 1
    server.turn = client.turns
    server.due = client.clock + 1.0 / weight


@kernel()
def pop_earliest_deadline(client, view, servers, now):
    """Return and reschedule the server with the earliest deadline. Ties go to the one scheduled first."""
    best = view[0]
    for endpoint in view:
        server, first = servers[endpoint], servers[best]
        if server.due < first.due or (server.due == first.due and server.turn < first.turn):
            best = endpoint
    client.clock = max(client.clock, servers[best].due)
    schedule_server(client, servers[best], now)
    return best


@kernel()
def pick_by_edf(client, view, servers, now, seed):
    """Pick by weighted round robin. Each client starts at a random offset, so that clients do not synchronize."""
    if client.skip:
        client.skip = 0
        for _ in range(int(uniform(seed, 0) * len(view))):
            pop_earliest_deadline(client, view, servers, now)
    return pop_earliest_deadline(client, view, servers, now)


@kernel()
def rebuild_schedule(client, view, servers, now):
    """Rebuild the schedule after the client's server list has changed (`EdfLoadBalancerBase::refresh`)."""
    client.views += 1
    least, most = math.inf, 0.0
    for endpoint in view:
        server = servers[endpoint]
        least, most = min(least, server.weights), max(most, server.weights)
        if is_new_server(client, server):
            server.since = client.newest = now if client.views > 1 else now - client.slow_start
    client.clock, client.skip = 0.0, 1
    client.by_turns = int(least < most or now - client.newest < client.slow_start)
    for endpoint in view:
        schedule_server(client, servers[endpoint], now)


@kernel()
def _least_of_choices(client, view, servers, seed):
    if client.choices == 0:
        return fewest_outstanding(view, servers, seed)
    best = view[int(uniform(seed, 0) * len(view))]
    for draw in range(1, client.choices):
        endpoint = view[int(uniform(seed, draw) * len(view))]
        if servers[endpoint].outstanding < servers[best].outstanding:
            best = endpoint
    return best


@register
class EnvoyLeastRequest(CountsOutstanding):
    """Envoy's least-request load balancer.

    With equal weights, candidate servers are drawn with replacement, and the first with the fewest requests is picked.
    With `choices: all`, all servers are compared, and one of the least loaded is picked at random. If weights differ or
    servers are new, it uses weighted round robin instead, with weight ÷ (requests + 1)^bias. Such a pick takes O(log n)
    in Envoy and O(n) in this model.

    Source: Envoy, early 2026, source/extensions/load_balancing_policies/least_request, common/load_balancer_impl.cc.
    """

    name = "envoy_least_request"
    also = ("LEAST_REQUEST", "LEAST_CONN", "least connections")  # Istio has the second
    parameters = {
        "choices": Parameter("integer", "servers compared", default=2, at_least=2, words={"all": 0}),
        "weights": WEIGHTS,
        "bias": Parameter("number", "exponent on active requests, if weights differ", default=1.0, at_least=0),
        **SLOW_START,
    }
    client_state = EDF_CLIENT_FIELDS
    server_state = EDF_SERVER_FIELDS
    compares: ClassVar[int | str] = "choices"
    repeats = True

    @classmethod
    def _implementation(cls, params: Mapping[str, Any], servers: int) -> type[Policy]:
        is_unweighted = params.get("weights") == 1.0 and not params.get("slow_start")
        return _UnweightedLeastRequest if cls is EnvoyLeastRequest and is_unweighted else cls

    def pick(client, view, servers, now, seed):
        if client.by_turns:
            return pick_by_edf(client, view, servers, now, seed)
        return _least_of_choices(client, view, servers, seed)

    def on_view_change(client, view, servers, now):
        rebuild_schedule(client, view, servers, now)


@specialized
class _UnweightedLeastRequest(CountsOutstanding):
    """Needs no schedule, and so a sixth of the memory for each pair of client and server."""

    name = EnvoyLeastRequest.name
    parameters = {"choices": EnvoyLeastRequest.parameters["choices"]}

    def pick(client, view, servers, seed):
        return _least_of_choices(client, view, servers, seed)


@register
class EnvoyRoundRobin(EnvoyLeastRequest):
    """Envoy's round-robin load balancer. Each client starts at a different server. If weights differ or servers are
    new, the rotation is weighted.

    Source: Envoy, early 2026, source/extensions/load_balancing_policies/round_robin.
    """

    name = "envoy_round_robin"
    parameters = {"weights": WEIGHTS, **SLOW_START}
    client_state = {"cursor": "i8", **EDF_CLIENT_FIELDS}
    compares = 1
    repeats = False

    def pick(client, view, servers, now, seed):
        if client.by_turns:
            return pick_by_edf(client, view, servers, now, seed)
        if client.cursor == 0:
            client.cursor = 1 + int(uniform(seed, 0) * len(view))
        client.cursor += 1
        return view[client.cursor % len(view)]
