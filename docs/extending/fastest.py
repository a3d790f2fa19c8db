"""A balancing policy: `balance: fastest` — the server that answered fastest lately, and now and then another."""

from sim.core.distributions import Parameter
from sim.model.balancing import Policy, register, uniform


@register
class Fastest(Policy):
    """The least moving average of latencies. Without looking around, it would never learn of a better one."""

    name = "fastest"
    parameters = {"look_around": Parameter("ratio", "share of requests that go anywhere", default=0.1, at_least=0)}
    server_state = {"latency_s": "f8"}

    def pick(client, view, servers, seed):
        if uniform(seed, 0) < client.look_around:
            return view[int(uniform(seed, 1) * len(view))]
        best = view[0]
        for endpoint in view:
            if servers[endpoint].latency_s < servers[best].latency_s:
                best = endpoint
        return best

    def on_response(servers, now, started, endpoint):
        servers[endpoint].latency_s += 0.1 * (now - started - servers[endpoint].latency_s)
