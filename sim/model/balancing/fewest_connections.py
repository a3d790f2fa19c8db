"""`fewest_connections`: sends a new connection to the server with the fewest connections from all clients."""

from sim.core.compiled.draws import uniform
from sim.model.balancing.policy import Policy, register
from sim.model.balancing.shared import WEIGHTS


@register
class FewestConnections(Policy):
    """Picks the server with the fewest open connections, counted over all clients.

    All clients connect through one balancer, which also counts idle connections. Servers without connections come
    first, then those with the lowest (connections + 1) ÷ weight. Ties are broken at random. The policy is meant for
    `balance_by: connection`, where it replaces the policies that count requests. If connections are not modelled, each
    request at a server counts as one connection.

    Source: HAProxy 2.8, `balance leastconn` in `mode tcp`; Envoy 1.29, `exact_balance` of a listener.
    """

    name = "fewest_connections"
    also = ("exact balance",)
    parameters = {"weights": WEIGHTS}
    server_state = {"weights": "f8"}
    perfect_knowledge = True
    compares = 0

    def pick(view, servers, world, seed):
        best, least, ties = view[0], 0.0, 0
        for endpoint in view:
            count = world[endpoint].connections or world[endpoint].in_system
            load = (count + 1) / servers[endpoint].weights if count else 0.0
            if ties == 0 or load < least:
                least, ties = load, 0
            if load == least:
                ties += 1
                if uniform(seed, ties) * ties < 1.0:
                    best = endpoint
        return best
