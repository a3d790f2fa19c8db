"""gRPC's weighted round robin: servers that answer more requests for their use of CPU get more."""

from __future__ import annotations

from sim.core.compiled.draws import uniform
from sim.core.parameters import Parameter
from sim.kernel.state.codes import REFUSED, RESET
from sim.model.balancing.policy import Policy, register
from sim.model.balancing.shared import is_new

HEAVIEST = 65_535
TIMES = {
    "blackout": Parameter("duration", "time with reports before a weight counts", default=10.0, at_least=0),
    "expiration": Parameter("duration", "age of a report at which it counts no more", default=180.0, above=0),
    "update": Parameter("duration", "time between two looks at the weights", default=1.0, at_least=0.1),
}
REPORTED = {"weight": "f8", "since_s": "f8", "heard_s": "f8", "reports": "i8"}


def hear(server, now, weight):
    """A server's report earns it a weight."""
    server.weight = weight
    server.since_s = server.since_s if server.reports else now
    server.heard_s = now
    server.reports = 1


def counts(client, server, now):
    """Does a server's weight count? Not in the blackout, which begins anew after an expiration."""
    if now - server.heard_s >= client.expiration:
        server.reports = 0
    return server.reports == 1 and now - server.since_s >= client.blackout


def share_out(client, view, servers, now):
    """Set in how many of 65,535 rounds each server is picked."""
    count, total, most = 0, 0.0, 0.0
    for endpoint in view:
        if counts(client, servers[endpoint], now):
            count += 1
            total += servers[endpoint].weight
            most = max(most, servers[endpoint].weight)
    for endpoint in view:
        server = servers[endpoint]
        weight = server.weight if counts(client, server, now) else total / max(count, 1)
        server.share = HEAVIEST if count < 2 else max(int(HEAVIEST * weight / most + 0.5), 1)


@register
class GrpcWeightedRoundRobin(Policy):
    """Source: gRFC A58 and grpc-go 1.85 (`balancer/weightedroundrobin`), with load reports in each answer.

    A server's weight is its requests per second ÷ (CPU use + failures ÷ requests · penalty). It counts once its reports
    have come for `blackout`, and no more when the last is older than `expiration`. A server without a weight gets the
    mean, and with fewer than two weights all servers take turns. Each `update` scales the weights, so that the heaviest
    is 65,535. A *static stride scheduler* goes round and round, and picks a server in as many of 65,535 rounds as its
    weight says. A server whose connection was lost, or that was missing in the view, begins anew.
    """

    name = "grpc_weighted_round_robin"
    parameters = TIMES | {
        "error_penalty": Parameter("ratio", "CPU use that a share of failures counts as", default=1.0, at_least=0)
    }
    client_state = {"next_s": "f8", "sequence": "i8", "views": "i8"}
    server_state = REPORTED | {"share": "i8", "seen": "i8"}

    def pick(client, view, servers, now, seed):
        if client.next_s < 0.0:
            client.sequence = int(uniform(seed, 0) * 2.0**32)
        if now >= client.next_s:
            client.next_s = now + client.update
            share_out(client, view, servers, now)
        while True:
            client.sequence += 1
            place, turn = client.sequence % len(view), client.sequence // len(view)
            share = servers[view[place]].share
            if (share * turn + place * (HEAVIEST // 2)) % HEAVIEST >= HEAVIEST - share:
                return view[place]

    def on_response(client, servers, now, endpoint, outcome, report):
        if outcome in (REFUSED, RESET):
            servers[endpoint].reports = 0
        if report.utilization > 0.0 and report.rate > 0.0:
            penalty = report.errors / report.rate * client.error_penalty
            hear(servers[endpoint], now, report.rate / (report.utilization + penalty))

    def on_view_change(client, view, servers):
        client.next_s = -1.0
        client.views += 1
        for endpoint in view:
            if is_new(client, servers[endpoint]):
                servers[endpoint].reports = 0
                servers[endpoint].share = HEAVIEST
