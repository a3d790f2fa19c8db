"""Smooth weighted round robin: in turn, instances with a higher weight more often."""

from sim.core.parameters import Parameter
from sim.model.balancing.policy import Policy, register


@register
class WeightedRoundRobin(Policy):
    """Smooth weighted round robin. At each pick, every server's score grows by its weight; the server with the highest
    score is picked, and its score drops by the total weight. Weights 5, 1, 1 give the order a a b a c a a.

    Source: nginx's `ngx_http_upstream_get_peer`.
    """

    name = "weighted_round_robin"
    also = ("wrr",)
    parameters = {"weights": Parameter("list[ratio]", "weight of each instance, in order", above=0, example="[3, 1]")}
    server_state = {"weights": "f8", "current": "f8"}
    compares = 1

    def pick(view, servers):
        best = view[0]
        total = 0.0
        for endpoint in view:
            server = servers[endpoint]
            server.current += server.weights
            total += server.weights
            if server.current > servers[best].current:
                best = endpoint
        servers[best].current -= total
        return best
