"""`haproxy_roundrobin`: in turn by weight."""

from __future__ import annotations

from sim.core.compiled.jit import kernel
from sim.model.balancing.haproxy_weights import (
    CLIENT_FIELDS,
    HEAVIEST,
    POINTS,
    SERVER_FIELDS,
    SLOW_START,
    notice,
    points_of,
    warm_up,
)
from sim.model.balancing.policy import NOBODY, Policy, register
from sim.model.balancing.shared import WEIGHTS


@kernel()
def rank(server):
    """Of servers that are due at the same place, the heavier comes first (`fwrr_queue_srv`)."""
    return HEAVIEST * server.due + (HEAVIEST * POINTS + server.rest - points_of(server)) // POINTS


@kernel()
def begin(client, servers):
    """A new round, of all servers that the client knows."""
    client.round = 0
    for endpoint in range(len(servers)):
        server = servers[endpoint]
        client.round += points_of(server) if server.seen == client.views else 0
        server.due = server.rest = 0
    client.place = client.round


@kernel()
def next_in_round(client, view, servers):
    """The server that is due; if none is, the heaviest that has had no place yet; then the next one that is due in this
    round."""
    due = fresh = NOBODY
    for endpoint in view:
        server = servers[endpoint]
        if server.due == 0:
            least = servers[max(fresh, 0)]
            if fresh == NOBODY or (-points_of(server), server.picked) < (-points_of(least), least.picked):
                fresh = endpoint
        elif server.due < 2 * client.round:
            least = servers[max(due, 0)]
            if due == NOBODY or (rank(server), server.picked) < (rank(least), least.picked):
                due = endpoint
    return due if due != NOBODY and (servers[due].due <= client.place or fresh == NOBODY) else fresh


@register
class HaproxyRoundRobin(Policy):
    """HAProxy 2.6, `balance roundrobin`: `fwrr_get_next_server` in src/lb_fwrr.c.

    A round has as many places as the weights have in sum, times 16. Each server is due again after sum ÷ weight places.
    Weights 4, 3, 2, 1 give a b a c b a d a b c. When a server leaves, returns or gets more weight, this model begins a
    new round.
    """

    name = "haproxy_roundrobin"
    parameters = {"weights": WEIGHTS, **SLOW_START}
    client_state = {"place": "i8", "round": "i8", "picks": "i8", **CLIENT_FIELDS}
    server_state = {
        "weights": "f8",
        "due": "i8",  # its next place; 0: it has had none in this round
        "rest": "i8",  # what the division of places by its weight has left
        "picked": "i8",  # number of the last pick
        **SERVER_FIELDS,
    }
    compares = 1
    retries_at = "another"

    def on_view_change(client, view, servers, now):
        notice(client, view, servers, now)
        begin(client, servers)

    def pick(client, view, servers, now):
        if warm_up(client, servers, now):
            begin(client, servers)
        best = NOBODY
        while best == NOBODY:
            best = next_in_round(client, view, servers)
            if best == NOBODY:
                begin(client, servers)
        server, points = servers[best], points_of(servers[best])
        if server.due == 0:
            server.due = client.place
        server.rest += client.round % points
        server.due += client.round // points + server.rest // points
        server.rest %= points
        client.place += 1
        client.picks += 1
        server.picked = client.picks
        return best
