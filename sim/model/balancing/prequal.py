"""Prequal: picks the fastest of the recently probed servers that have few requests in flight."""

from sim.core.compiled.draws import uniform
from sim.core.parameters import Parameter
from sim.model.balancing.policy import Policy, register
from sim.model.balancing.shared import draw_without_replacement, is_in_view

RECENT, MOST_USES = 64, 16.0


@register
class Prequal(Policy):
    """Prequal, a load balancer that picks servers by probing their latency and their requests in flight.

    After each request, the client probes some random servers and keeps the responses in a pool, one entry per server. A
    server is hot if its request count exceeds the `hot` quantile of recent probe responses. The client picks the cold
    server with the lowest latency or, if all are hot, the server with the fewest requests, and adds one request to that
    entry. With fewer than two entries, it picks a random server.

    Each request also removes `evict` entries, alternating between the oldest and the worst. An entry is used for (1 +
    reuse) ÷ ((1 − pool ÷ servers) · probes − evict) requests, at least 1 and at most 16. Where the paper leaves this
    number undefined it is 16, as in the crate prequal-core. A failure removes the server's entry, because a server that
    fails immediately looks idle.

    Source: Wydrowski et al., "Load is not what you should balance: Introducing Prequal", NSDI 2024, section 4.
    """

    name = "prequal"
    _follows_load = True
    parameters = {
        "probes": Parameter("integer", "servers probed after each request", default=3, at_least=1, at_most=64),
        "pool": Parameter("integer", "probe responses that a client keeps", default=16, at_least=2, at_most=64),
        "age": Parameter("duration", "age at which a probe response is dropped", default=1.0, above=0),
        "evict": Parameter("integer", "probe responses that each request removes", default=1, at_least=0, at_most=64),
        "hot": Parameter(
            "ratio", "quantile of in-flight requests at a server that marks it hot", default=0.84, at_most=1.0
        ),
        "reuse": Parameter(
            "ratio", "reuse factor: higher values reuse a probe response for more requests", default=1.0, at_least=0
        ),
    }
    client_state = {"size": "i8", "entries": "64i8", "uses": "f8", "evicted": "i8"}
    client_state |= {"heard": "i8", "recent": f"{RECENT}i8", "ordered": f"{RECENT}i8"}
    server_state = {"present": "i8", "latency_s": "f8", "heard_s": "f8", "uses": "f8"}

    def pick(client, view, servers, now, seed):
        index = 0
        while index < client.size:
            if now - servers[client.entries[index]].heard_s > client.age:
                remove_pool_entry(client, index)
            else:
                index += 1
        count = min(client.heard, RECENT)
        limit = client.ordered[int(client.hot * (count - 1))] if count else 0
        best = -1
        for index in range(client.size):
            if is_in_view(view, client.entries[index]) and (
                best < 0 or is_better_probe_result(client, servers, index, best, limit)
            ):
                best = index
        if best < 0 or client.size < 2:
            picked = view[int(uniform(seed, 0) * len(view))]
        else:
            picked = client.entries[best]
            server = servers[picked]
            server.present += 1
            server.uses -= 1.0
            if server.uses < uniform(seed, 1):
                remove_pool_entry(client, best)
        for _ in range(min(client.evict, client.size)):
            worst = 0
            for index in range(1, client.size):
                older = servers[client.entries[index]].heard_s < servers[client.entries[worst]].heard_s
                if older if client.evicted % 2 == 0 else is_better_probe_result(client, servers, worst, index, limit):
                    worst = index
            remove_pool_entry(client, worst)
            client.evicted += 1
        return picked

    def probe(client, view, seed, number):
        return view[draw_without_replacement(seed, number, len(view))] if number < min(client.probes, len(view)) else -1

    def on_report(client, servers, now, endpoint, report):
        record_requests_in_flight(client, report.present)
        index, oldest = 0, 0
        while index < client.size and client.entries[index] != endpoint:
            if servers[client.entries[index]].heard_s < servers[client.entries[oldest]].heard_s:
                oldest = index
            index += 1
        if index == client.pool:
            index = oldest
        client.size = max(client.size, index + 1)
        client.entries[index] = endpoint
        server = servers[endpoint]
        server.present = report.present
        server.latency_s = report.latency_s
        server.heard_s = now
        server.uses = client.uses

    def on_response(client, endpoint, outcome):
        for index in range(client.size if outcome else 0):
            if client.entries[index] == endpoint:
                remove_pool_entry(client, index)
                break

    def on_view_change(client, view):
        supply = (1.0 - client.pool / max(len(view), 1)) * client.probes - client.evict
        client.uses = min(max((1.0 + client.reuse) / supply, 1.0), MOST_USES) if supply > 0.0 else MOST_USES


def remove_pool_entry(client, index):
    client.size -= 1
    client.entries[index] = client.entries[client.size]


def is_better_probe_result(client, servers, index, other, limit):
    """Return whether one probe result in Prequal's pool is better than another: lightly loaded (cold) servers come
    first, by latency, and then heavily loaded (hot) ones, by requests in flight."""
    one, two = servers[client.entries[index]], servers[client.entries[other]]
    if one.present > limit and two.present > limit:
        return one.present < two.present
    if one.present > limit or two.present > limit:
        return two.present > limit
    return one.latency_s < two.latency_s


def record_requests_in_flight(client, present):
    """Add a sample of requests in flight to the sliding window and its sorted copy, replacing the oldest."""
    index, last = client.heard % RECENT, min(client.heard, RECENT - 1)
    hole = last
    if client.heard >= RECENT:
        while client.ordered[hole] != client.recent[index]:
            hole -= 1
    while hole > 0 and client.ordered[hole - 1] > present:
        client.ordered[hole] = client.ordered[hole - 1]
        hole -= 1
    while hole < last and client.ordered[hole + 1] < present:
        client.ordered[hole] = client.ordered[hole + 1]
        hole += 1
    client.ordered[hole] = present
    client.recent[index] = present
    client.heard += 1
