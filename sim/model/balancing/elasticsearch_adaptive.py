"""`elasticsearch_adaptive@9.4`: Elasticsearch's variant of C3, which ranks servers by queue length, service time and
response time. `elasticsearch_adaptive@9.5`: ranks servers by queue length and service time only."""

from sim.kernel.state.codes import OK
from sim.model.balancing.policy import register
from sim.model.balancing.shared import CountsOutstanding

ALPHA = 0.3


def server_rank(server, known, with_response):
    """Return a server's score under the C3 replica selection algorithm; the server with the smallest score is
    preferred."""
    if server.answers == 0:
        return -1e300
    queue = 1.0 + server.outstanding * known + int(server.queue)
    other_ms = server.response_ms - server.service_ms if with_response else 0.0
    return other_ms + queue**3 * server.service_ms


def update_averages(server, queue, response_ms, service_ms):
    """Add a sample to a server's moving averages. The first sample initializes them."""
    weight = ALPHA if server.answers else 1.0
    server.queue += weight * (queue - server.queue)
    server.response_ms += weight * (response_ms - server.response_ms)
    server.service_ms = service_ms
    server.answers += 1


def make_pick_hook(with_response):
    """Return the `pick` hook for a version that ranks with or without the response time."""

    def pick(client, view, servers):
        known = 0
        for endpoint in view:
            known += servers[endpoint].answers > 0
        client.turn += 1
        best, least = view[0], 0.0
        for number in range(len(view)):
            endpoint = view[(client.turn + number) % len(view)]
            found = server_rank(servers[endpoint], known, with_response)
            if number == 0 or found < least:
                best, least = endpoint, found
        winner = servers[best]
        for endpoint in view:
            server = servers[endpoint]
            if endpoint != best and server.answers > 0 and winner.answers > 0:
                queue, response_ms = int(server.queue), server.response_ms
                service_ms = server.service_ms + ALPHA * (winner.service_ms - server.service_ms) / 2.0
                update_averages(
                    server, (int(winner.queue) + queue) // 2, (winner.response_ms + response_ms) / 2.0, service_ms
                )
        return best

    return pick


@register
class ElasticsearchAdaptive(CountsOutstanding):
    """Source: *adaptive replica selection* in Elasticsearch 7 to 9.4 (`ResponseCollectorService`,
    `IndexShardRoutingTable`), based on C3 (Suresh et al., NSDI 2015) without its rate control.

    Rank = R − s + q³ · s in milliseconds, with q = 1 + the client's outstanding requests · servers + queue length. The
    lowest rank wins. R (response time) and the queue length are moving averages at the client, and the server reports s
    (service time). A server without data ranks first, and ties rotate. Each pick also moves the other servers' averages
    towards the winner's, so that a slow server is eventually tried again.
    """

    name = "elasticsearch_adaptive@9.4"
    _follows_load = True
    client_state = {"turn": "i8"}
    server_state = {"outstanding": "i8", "answers": "i8", "queue": "f8", "response_ms": "f8", "service_ms": "f8"}
    pick = make_pick_hook(with_response=True)

    def on_response(servers, now, started, endpoint, outcome, report):
        servers[endpoint].outstanding -= 1
        if outcome == OK:
            update_averages(servers[endpoint], report.waiting, 1000.0 * (now - started), 1000.0 * report.service_s)


@register
class ElasticsearchAdaptive95(ElasticsearchAdaptive):
    """Adaptive replica selection without the term R − s, as in Elasticsearch 9.5 (pull request 152793)."""

    name = "elasticsearch_adaptive@9.5"
    pick = make_pick_hook(with_response=False)
