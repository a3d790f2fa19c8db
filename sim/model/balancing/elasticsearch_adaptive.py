"""`elasticsearch_adaptive@9.4`: C3 as Elasticsearch has it: the server that ranks best by its queue, its service time
and its answers so far. `elasticsearch_adaptive@9.5`: the same, by queue and service time alone."""

from __future__ import annotations

from sim.kernel.state.codes import OK
from sim.model.balancing.policy import register
from sim.model.balancing.shared import Counting

ALPHA = 0.3


def rank(server, known, with_response):
    """Smaller is better."""
    if server.answers == 0:
        return -1e300
    queue = 1.0 + server.outstanding * known + int(server.queue)
    other_ms = server.response_ms - server.service_ms if with_response else 0.0
    return other_ms + queue**3 * server.service_ms


def learn(server, queue, response_ms, service_ms):
    """Take new numbers into a server's averages; the first ones as they are."""
    weight = ALPHA if server.answers else 1.0
    server.queue += weight * (queue - server.queue)
    server.response_ms += weight * (response_ms - server.response_ms)
    server.service_ms = service_ms
    server.answers += 1


def choosing(with_response):
    """The hook `pick` of a version."""

    def pick(client, view, servers):
        known = 0
        for endpoint in view:
            known += servers[endpoint].answers > 0
        client.turn += 1
        best, least = view[0], 0.0
        for number in range(len(view)):
            endpoint = view[(client.turn + number) % len(view)]
            found = rank(servers[endpoint], known, with_response)
            if number == 0 or found < least:
                best, least = endpoint, found
        winner = servers[best]
        for endpoint in view:
            server = servers[endpoint]
            if endpoint != best and server.answers > 0 and winner.answers > 0:
                queue, response_ms = int(server.queue), server.response_ms
                service_ms = server.service_ms + ALPHA * (winner.service_ms - server.service_ms) / 2.0
                learn(server, (int(winner.queue) + queue) // 2, (winner.response_ms + response_ms) / 2.0, service_ms)
        return best

    return pick


@register
class ElasticsearchAdaptive(Counting):
    """Source: *adaptive replica selection* in Elasticsearch 7 to 9.4 (`ResponseCollectorService`,
    `IndexShardRoutingTable`), after C3 (Suresh et al., NSDI 2015) without its rate control.

    Rank = R − s + q³ · s in milliseconds, with q = 1 + own open requests · servers + queue. The least wins. R (response
    time) and the queue are moving averages at the client, s (service time) is the server's own. A server without data
    ranks first, and ties go round. Each pick also moves the others' data towards the winner's, so that a server that
    did badly is tried again.
    """

    name = "elasticsearch_adaptive@9.4"
    client_state = {"turn": "i8"}
    server_state = {"outstanding": "i8", "answers": "i8", "queue": "f8", "response_ms": "f8", "service_ms": "f8"}
    pick = choosing(with_response=True)

    def on_response(servers, now, started, endpoint, outcome, report):
        servers[endpoint].outstanding -= 1
        if outcome == OK:
            learn(servers[endpoint], report.waiting, 1000.0 * (now - started), 1000.0 * report.service_s)


@register
class ElasticsearchAdaptive95(ElasticsearchAdaptive):
    """The same without R − s, as in Elasticsearch 9.5 (pull request 152793)."""

    name = "elasticsearch_adaptive@9.5"
    pick = choosing(with_response=False)
