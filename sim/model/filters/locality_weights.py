"""`envoy_weighted`: splits calls among zones by weight, with less for a zone that has too few healthy servers."""

from sim.core.compiled.jit import kernel
from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import UNCACHED
from sim.model.filters.filter import Filter, inputs_changed, register

ZONES = 32
"""Maximum number of zones of a service."""


@kernel()
def _count_servers(client, servers, view, peers):
    for zone in range(ZONES):
        client.servers[zone] = client.healthy[zone] = 0
    for endpoint in peers:
        client.servers[servers[endpoint].zone] += 1
    for endpoint in view:
        client.healthy[servers[endpoint].zone] += 1


@kernel()
def _next_zone(client):
    """Advance the rotation and return its zone, or -1 if none has a healthy server."""
    total, best = 0.0, -1
    for zone in range(ZONES):
        if client.healthy[zone] > 0:
            share = client.healthy[zone] / client.servers[zone]
            weight = client.weights[zone] * min(1.0, client.overprovisioning * share)
            client.current[zone] += weight
            total += weight
            if best < 0 or client.current[zone] > client.current[best]:
                best = zone
    if best >= 0:
        client.current[best] -= total
    return best


@register
class EnvoyWeighted(Filter):
    """Envoy's locality-weighted load balancing, which splits requests among zones by weight.

    A zone's effective weight is its weight times min(100 %, 1.4 × the share of its servers that are healthy). Zones are
    picked in rotation by these weights, and the balancer then picks a server in the zone. If the client considers fewer
    than half of all servers healthy, it enters panic mode and uses all servers, regardless of zone. Envoy picks zones
    by earliest deadline first, this model by smooth weighted round robin; the shares are the same.

    Source: "Locality weighted load balancing" in Envoy's documentation, January 2026.
    """

    name, stage = "envoy_weighted", "locality"
    parameters = {
        "weights": Parameter(
            "list[ratio]", "weight of each zone, in the order of the service's instances", above=0, example="[3, 1]"
        ),
        "overprovisioning": Parameter(
            "number", "overprovisioning factor: multiplies the healthy share of a zone", default=1.4, at_least=1.0
        ),
        "panic": Parameter(
            "percentage",
            "panic threshold: healthy share below which unhealthy servers get calls too",
            default=0.5,
            at_least=0.0,
            at_most=1.0,
        ),
    }
    client_state = {
        "weights": f"{ZONES}f8",
        "current": f"{ZONES}f8",  # what each zone has gained, less what it has paid for its turns
        "servers": f"{ZONES}i8",  # this and `healthy` are indexed by zone
        "healthy": f"{ZONES}i8",
        "inputs": "i8",  # 0: `candidates` picks the zone itself
        "zone": "i8",
        "first_panic": "f8",  # for the event log
    }
    server_state = {"zone": "i8"}  # filled in (`sim.engine.lowering.filters`)

    def _cache_key(client, servers, view, peers, inputs):
        if len(view) < client.panic * len(peers):
            return ZONES + 1
        if inputs_changed(client, inputs):
            if inputs == 0:
                return UNCACHED
            _count_servers(client, servers, view, peers)
        client.zone = _next_zone(client)
        return client.zone + 1

    def candidates(client, servers, view, peers, room, now=0.0):
        if len(view) < client.panic * len(peers):
            if client.first_panic == 0.0:
                client.first_panic = now
            for index in range(len(peers)):
                room[index] = peers[index]
            return len(peers)
        if client.inputs == 0:
            _count_servers(client, servers, view, peers)
            client.zone = _next_zone(client)
        count = 0
        for endpoint in view:
            if servers[endpoint].zone == client.zone:
                room[count] = endpoint
                count += 1
        return count
