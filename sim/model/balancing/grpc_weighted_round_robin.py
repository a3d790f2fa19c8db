"""gRPC's weighted round robin: weights follow each server's reported requests per unit of CPU."""

from sim.core.compiled.draws import uniform
from sim.core.parameters import Parameter
from sim.kernel.state.codes import REFUSED, RESET
from sim.model.balancing.policy import Policy, register
from sim.model.balancing.shared import is_new_server

MAX_WEIGHT = 65_535
TIMING_PARAMETERS = {
    "blackout": Parameter(
        "duration", "how long a server must report before its weight is used", default=10.0, at_least=0
    ),
    "expiration": Parameter("duration", "age at which a report expires", default=180.0, above=0),
    "update": Parameter("duration", "interval between weight updates", default=1.0, at_least=0.1),
}
REPORT_FIELDS = {"weight": "f8", "since_s": "f8", "heard_s": "f8", "reports": "i8"}


def record_weight(server, now, weight):
    """Store the weight computed from a server's load report."""
    server.weight = weight
    server.since_s = server.since_s if server.reports else now
    server.heard_s = now
    server.reports = 1


def has_valid_weight(client, server, now):
    """Return whether a server's weight is past its blackout period. An expired weight restarts that period."""
    if now - server.heard_s >= client.expiration:
        server.reports = 0
    return server.reports == 1 and now - server.since_s >= client.blackout


def scale_weights(client, view, servers, now):
    """Scale the weights to the number of rounds out of 65,535 in which each server is picked."""
    count, total, most = 0, 0.0, 0.0
    for endpoint in view:
        if has_valid_weight(client, servers[endpoint], now):
            count += 1
            total += servers[endpoint].weight
            most = max(most, servers[endpoint].weight)
    for endpoint in view:
        server = servers[endpoint]
        weight = server.weight if has_valid_weight(client, server, now) else total / max(count, 1)
        server.share = MAX_WEIGHT if count < 2 else max(int(MAX_WEIGHT * weight / most + 0.5), 1)


@register
class GrpcWeightedRoundRobin(Policy):
    """gRPC's weighted round robin, which derives the weights from the load report in each response.

    A server's weight is its requests per second ÷ (CPU utilization + failures ÷ requests · penalty). The weight is used
    once reports have been arriving for `blackout`, and until the last report is older than `expiration`. A server
    without a weight gets the mean; with fewer than two weights, plain round robin is used. Each `update` scales the
    weights so that the largest is 65,535. A *static stride scheduler* cycles through the servers, and picks a server of
    weight w in w of 65,535 rounds. A server starts afresh after a lost connection, or after it was missing from the
    client's view.

    Source: gRFC A58 and grpc-go 1.85 (`balancer/weightedroundrobin`).
    """

    name = "grpc_weighted_round_robin"
    _follows_load = True
    parameters = TIMING_PARAMETERS | {
        "error_penalty": Parameter("ratio", "CPU utilization added per unit of error rate", default=1.0, at_least=0)
    }
    client_state = {"next_s": "f8", "sequence": "i8", "views": "i8"}
    server_state = REPORT_FIELDS | {"share": "i8", "seen": "i8"}

    def pick(client, view, servers, now, seed):
        if client.next_s < 0.0:
            client.sequence = int(uniform(seed, 0) * 2.0**32)
        if now >= client.next_s:
            client.next_s = now + client.update
            scale_weights(client, view, servers, now)
        while True:
            client.sequence += 1
            index, turn = client.sequence % len(view), client.sequence // len(view)
            share = servers[view[index]].share
            if (share * turn + index * (MAX_WEIGHT // 2)) % MAX_WEIGHT >= MAX_WEIGHT - share:
                return view[index]

    def on_response(client, servers, now, endpoint, outcome, report):
        if outcome in (REFUSED, RESET):
            servers[endpoint].reports = 0
        if report.utilization > 0.0 and report.rate > 0.0:
            penalty = report.errors / report.rate * client.error_penalty
            record_weight(servers[endpoint], now, report.rate / (report.utilization + penalty))

    def on_view_change(client, view, servers):
        client.next_s = -1.0
        client.views += 1
        for endpoint in view:
            if is_new_server(client, servers[endpoint]):
                servers[endpoint].reports = 0
                servers[endpoint].share = MAX_WEIGHT
