"""The behaviour and the policy of `everything.yaml`."""

# ruff: noqa: N805, RUF012 — hooks are compiled functions, not methods; declarations are read, never changed

from sim.core.distributions import Parameter
from sim.model.balancing import Policy, register, uniform
from sim.model.filters import SEND, SHED, Filter, refuse
from sim.model.filters import register as register_filter
from sim.model.steps import HookedStep
from sim.model.steps import register as register_step


@register
class ShortestTrueQueue(Policy):
    """The emptier of two endpoints, with perfect knowledge; one draw for ties."""

    name = "shortest_true_queue"
    perfect_knowledge = True
    client_state = {"picks": "i8"}
    server_state = {"latency_s": "f8"}

    def pick(client, view, world, seed):
        client.picks += 1
        best = view[int(uniform(seed, 0) * len(view))]
        for endpoint in view:
            if world[endpoint].in_system < world[best].in_system:
                best = endpoint
        return best

    def on_response(servers, now, started, endpoint):
        servers[endpoint].latency_s += now - started


@register_step
class Hiccup(HookedStep):
    """Each instance stops for a moment now and then."""

    name = "hiccup"
    parameters = {"every": Parameter("integer", "requests between two", default=5, at_least=1)}
    client_state = {"count": "i8"}

    def enter(client, seed):
        client.count += 1
        return 0.001 * uniform(seed, 0) if client.count % client.every == 0 else 0.0


@register_filter
class Thinning(Filter):
    """Refuses one call in five, and lets the others wait for each other."""

    name = "thinning"
    client_state = {"next_s": "f8"}

    def admit(client, now, seed):
        if uniform(seed, 0) < 0.2:
            return refuse(SHED)
        return client.next_s - now if client.next_s > now else SEND

    def on_send(client, now):
        client.next_s = now + 0.04


def handle(request):
    """CPU, a call, a wait and a failure that depend on draws and on what the call answered."""
    yield request.cpu(0.0004 * (1.0 + request.uniform(0)))
    outcome = yield request.call("store.write")
    yield request.timeout(0.001 * request.uniform(1))
    if outcome != "ok" or request.uniform(2) < 0.1:
        request.fail()
    yield request.env.any_of([request.cpu(0.0002), request.timeout(0.0003)])
