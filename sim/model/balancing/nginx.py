"""`nginx_round_robin`: picks servers in turn by weight, and pauses failing ones. `nginx_least_conn`: picks the server
with the fewest requests relative to its weight, and pauses failing ones."""

from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.core.tuning import FAILURE_THRESHOLD
from sim.model.balancing.policy import NOBODY, register
from sim.model.balancing.shared import WEIGHTS, CountsOutstanding


@kernel()
def is_marked_failed(client, server, now):
    """Return whether a server is paused for having failed too often recently. nginx counts whole seconds."""
    return 0 < client.max_fails <= server.fails and int(now) - server.checked <= client.fail_timeout


@kernel()
def add_effective_weight(server):
    """Add a server's effective weight to its current weight and return it. A weight lowered by failures recovers by
    1."""
    weight = server.weights - server.lost
    server.current += weight
    server.lost = max(0.0, server.lost - 1.0)
    return weight


@kernel()
def record_pick(client, server, total, now):
    server.current -= total
    if int(now) - server.checked > client.fail_timeout:
        server.checked = int(now)


@register
class NginxRoundRobin(CountsOutstanding):
    """nginx's smooth weighted round robin, with its passive health checks.

    Weights 5, 1, 1 give the order a a b a c a a. A failure lowers a server's weight by weight ÷ `max_fails`. After
    `max_fails` failures, the server is suspended for `fail_timeout`. It then gets a single request, which must succeed
    to end the suspension. While all servers are suspended, calls fail immediately. A client that knows only one server
    never suspends it. With `retry: nginx`, a request tries each server once.

    Source: nginx 1.31.4, `ngx_http_upstream_get_peer` and `…_free_round_robin_peer` in ngx_http_upstream_round_robin.c.
    """

    name = "nginx_round_robin"
    parameters = {
        "weights": WEIGHTS,
        "max_fails": Parameter(
            "integer", "failures that mark a server down; 0: never", default=1, at_least=0, tuning=FAILURE_THRESHOLD
        ),
        "fail_timeout": Parameter("duration", "how long the pause lasts", default=10.0, at_least=0.0),
        "on": Parameter("outcomes", "what counts as a failure", default=("timeout", "refused", "reset")),
    }
    server_state = {
        "weights": "f8",
        "lost": "f8",  # weight, after failures
        "current": "f8",
        "outstanding": "i8",
        "fails": "i8",
        "failed": "i8",  # second of the last failure
        "checked": "i8",  # second of the last failure, or of the first request after a pause
    }
    compares = 1
    retries_at = "once"

    def pick(client, view, servers, now):
        best, total = NOBODY, 0.0
        for endpoint in view:
            server = servers[endpoint]
            if not is_marked_failed(client, server, now):
                total += add_effective_weight(server)
                if best == NOBODY or server.current > servers[best].current:
                    best = endpoint
        if best != NOBODY:
            record_pick(client, servers[best], total, now)
        return best

    def on_response(client, servers, now, endpoint, outcome):
        server = servers[endpoint]
        server.outstanding -= 1
        if client.on >> outcome & 1:
            server.fails += 1
            server.failed = server.checked = int(now)
            if client.max_fails > 0:
                server.lost = min(server.weights, server.lost + server.weights // client.max_fails)
        elif server.failed < server.checked:
            server.fails = 0


@register
class NginxLeastConn(NginxRoundRobin):
    """Picks the server with the fewest requests relative to its weight. Ties are broken by weighted round robin, as in
    `nginx_round_robin`.

    Source: nginx 1.31.4, `ngx_http_upstream_get_least_conn_peer`.
    """

    name = "nginx_least_conn"
    by_connection = "fewest_connections"
    also = ("least_conn", "least connections")
    compares = 0

    def pick(client, view, servers, now):
        best, equal = NOBODY, 0
        for endpoint in view:
            server, least = servers[endpoint], servers[max(best, 0)]
            if not is_marked_failed(client, server, now):
                more = server.outstanding * least.weights - least.outstanding * server.weights
                if best == NOBODY or more < 0.0:
                    best, equal = endpoint, 0
                equal += int(best == endpoint or more == 0.0)
        if best == NOBODY:
            return best
        total, least = 0.0, servers[best]
        if equal > 1:
            for endpoint in view:
                server = servers[endpoint]
                is_equal = server.outstanding * least.weights == least.outstanding * server.weights
                if is_equal and not is_marked_failed(client, server, now):
                    total += add_effective_weight(server)
                    if server.current > servers[best].current:
                        best = endpoint
        record_pick(client, servers[best], total, now)
        return best
