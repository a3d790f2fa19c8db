"""`prefer_close`: clients use the servers of their own zone as long as there is one. `kubernetes`: each zone gets
servers by its share of the CPU, if that can be even enough."""

import math

from sim.core.compiled.jit import kernel
from sim.model.filters.filter import Filter, register

ZONES = 32
"""Maximum number of zones in a cluster. With more, no topology hints are given."""
OVERLOAD = 0.2
"""Maximum overload of a server, relative to its fair share, that topology hints allow."""


@register
class PreferClose(Filter):
    """Restricts a client to the servers in its own zone as long as there is one, however few and busy they are.

    Source: `trafficDistribution: PreferClose`, now also called PreferSameZone (Kubernetes 1.34, trafficdist.go and
    pkg/proxy/topology.go).
    """

    name, stage = "prefer_close", "locality"
    server_state = {"level": "i8"}  # 0: in the client's zone; filled in for each client (`sim.engine.lowering.filters`)

    def _cache_key(client):
        return 0

    def candidates(servers, view, room):
        count = 0
        for endpoint in view:
            if servers[endpoint].level == 0:
                room[count] = endpoint
                count += 1
        return count if count > 0 else len(view)


@kernel()
def allocate_servers_to_zones(client, count):
    """Store how many of `count` servers each zone should have, and return whether that allocation is feasible."""
    zones, least = 0, 0
    for zone in range(ZONES):
        desired = client.cpu[zone] * count
        minimum = math.ceil(desired / (1.0 + OVERLOAD))
        client.missing[zone] = max(desired, 1.0 * minimum)
        zones += int(client.cpu[zone] > 0.0)
        least += minimum
    return zones >= 2 and least <= count


@kernel()
def plan_zone_transfers(client):
    """Compute how many servers each zone gives to or gets from other zones for topology hints, from the zone's surplus
    or deficit in `missing`."""
    for zone in range(ZONES):
        client.gives[zone] = client.gets[zone] = 0
    while True:
        rich = poor = 0
        for zone in range(ZONES):
            rich = zone if client.missing[zone] < client.missing[rich] else rich
            poor = zone if client.missing[zone] > client.missing[poor] else poor
        spare, missing = -client.missing[rich], client.missing[poor]
        if min(spare, missing) < 0.5 or max(spare, missing) < 1.0:
            return
        client.gives[rich] += 1
        client.gets[poor] += 1
        client.missing[rich] += 1.0
        client.missing[poor] -= 1.0


@kernel()
def assign_zone_hints(client, servers, listed):
    client.hinted = int(allocate_servers_to_zones(client, len(listed)))
    if client.hinted == 0:
        return
    for endpoint in listed:
        client.missing[servers[endpoint].cluster_zone] -= 1.0
    plan_zone_transfers(client)
    for endpoint in listed:
        server = servers[endpoint]
        server.hint = server.cluster_zone
        if client.gives[server.cluster_zone] > 0:
            zone = 0
            while client.gets[zone] == 0:
                zone += 1
            client.gives[server.cluster_zone] -= 1
            client.gets[zone] -= 1
            server.hint = zone


@register
class TopologyAwareRouting(Filter):
    """Kubernetes' topology-aware routing (`service.kubernetes.io/topology-mode: Auto`).

    The control plane assigns servers to zones in proportion to the CPU of each zone's nodes, if necessary to a zone
    other than their own. A client uses the servers assigned to its zone. All clients use all servers if there are fewer
    servers than zones, or if some server would get more than 20 % above its share of the load. Only the worker
    nodes count (`Node.is_worker`), while they are ready. Unlike in Kubernetes, those that an autoscaler adds do not.

    Source: Kubernetes 1.34, topologycache.go and pkg/proxy/topology.go.
    """

    name, stage = "kubernetes", "locality"
    client_state = {
        "home": "i8",  # index of its zone; this and `cpu` are set by `sim.engine.lowering.filters`
        "cpu": f"{ZONES}f8",  # share of each zone
        "version": "i8",  # of the list for which the hints are, plus 1
        "generation": "i8",  # of `cpu`, which changes with the ready nodes (`sim.engine.control.topology_hints`)
        "hinted": "i8",
        "missing": f"{ZONES}f8",  # deficit of servers by zone; negative for a surplus
        "gives": f"{ZONES}i8",
        "gets": f"{ZONES}i8",
    }
    server_state = {"cluster_zone": "i8", "hint": "i8"}

    def _cache_key(client):
        return client.generation

    def candidates(client, servers, view, listed, version, room):
        if client.version != version + 1:
            client.version = version + 1
            assign_zone_hints(client, servers, listed)
        count = 0
        for endpoint in view:
            if client.hinted == 1 and servers[endpoint].hint == client.home:
                room[count] = endpoint
                count += 1
        return count if count > 0 else len(view)
