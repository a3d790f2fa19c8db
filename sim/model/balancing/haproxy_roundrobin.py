"""`haproxy_roundrobin`: picks servers in turn, by weight."""

from sim.core.compiled.jit import kernel
from sim.model.balancing.haproxy_weights import (
    CLIENT_FIELDS,
    MAX_WEIGHT,
    POINTS,
    SERVER_FIELDS,
    SLOW_START,
    advance_slow_starts,
    begin_slow_starts,
    effective_weight,
)
from sim.model.balancing.policy import NOBODY, Policy, register
from sim.model.balancing.shared import WEIGHTS


@kernel()
def queue_key(server):
    """Return a server's sort key in HAProxy's weighted round robin: the position in the round at which it is next due,
    with heavier servers first among equals (`fwrr_queue_srv`)."""
    return MAX_WEIGHT * server.due + (MAX_WEIGHT * POINTS + server.rest - effective_weight(server)) // POINTS


@kernel()
def start_round(client, servers):
    """Start a new round of HAProxy's weighted round robin over all servers in the client's list."""
    client.round = 0
    for endpoint in range(len(servers)):
        server = servers[endpoint]
        client.round += effective_weight(server) if server.seen == client.views else 0
        server.due = server.rest = 0
    client.place = client.round


@kernel()
def next_in_round(client, view, servers):
    """Return the next server of the weighted round: the one that is due; else the heaviest one not yet picked in this
    round; else the next one due in this round."""
    due = fresh = NOBODY
    for endpoint in view:
        server = servers[endpoint]
        if server.due == 0:
            least = servers[max(fresh, 0)]
            if fresh == NOBODY or (-effective_weight(server), server.picked) < (-effective_weight(least), least.picked):
                fresh = endpoint
        elif server.due < 2 * client.round:
            least = servers[max(due, 0)]
            if due == NOBODY or (queue_key(server), server.picked) < (queue_key(least), least.picked):
                due = endpoint
    return due if due != NOBODY and (servers[due].due <= client.place or fresh == NOBODY) else fresh


@register
class HaproxyRoundRobin(Policy):
    """HAProxy's `balance roundrobin`, a weighted round robin.

    A round has 16 times as many positions as the sum of the weights. Each server is due again after sum ÷ weight
    positions. Weights 4, 3, 2, 1 give the order a b a c b a d a b c. When a server leaves, returns or gains weight,
    this model starts a new round.

    Source: HAProxy 2.6, `fwrr_get_next_server` in src/lb_fwrr.c.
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
        begin_slow_starts(client, view, servers, now)
        start_round(client, servers)

    def pick(client, view, servers, now):
        if advance_slow_starts(client, servers, now):
            start_round(client, servers)
        best = NOBODY
        while best == NOBODY:
            best = next_in_round(client, view, servers)
            if best == NOBODY:
                start_round(client, servers)
        server, points = servers[best], effective_weight(servers[best])
        if server.due == 0:
            server.due = client.place
        server.rest += client.round % points
        server.due += client.round // points + server.rest // points
        server.rest %= points
        client.place += 1
        client.picks += 1
        server.picked = client.picks
        return best
