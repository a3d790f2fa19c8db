"""`prefer_close`: clients use the servers of their own zone as long as there is one. `kubernetes`: each zone gets
servers by its share of the CPU, if that can be even enough."""

from __future__ import annotations

import math

from sim.core.compiled.jit import kernel
from sim.model.filters.filter import Filter, register

ZONES = 32
"""The most that a cluster may have; with more, there are no hints."""
OVERLOAD = 0.2
"""How much more than its share a server may get."""


@register
class PreferClose(Filter):
    """`trafficDistribution: PreferClose`, now also called PreferSameZone (Kubernetes 1.34, trafficdist.go and
    pkg/proxy/topology.go).

    A client uses the servers of its own zone as long as there is one, however few and busy they are.
    """

    name, stage = "prefer_close", "locality"
    server_state = {"level": "i8"}  # 0: in the client's zone; filled in for each client (`sim.engine.filters`)

    def candidates(servers, view, room):
        count = 0
        for endpoint in view:
            if servers[endpoint].level == 0:
                room[count] = endpoint
                count += 1
        return count if count > 0 else len(view)


@kernel()
def share_out(client, count):
    """Write down how many of `count` servers each zone should have. False: it can't be done."""
    zones, least = 0, 0
    for zone in range(ZONES):
        desired = client.cpu[zone] * count
        minimum = math.ceil(desired / (1.0 + OVERLOAD))
        client.missing[zone] = max(desired, 1.0 * minimum)
        zones += int(client.cpu[zone] > 0.0)
        least += minimum
    return zones >= 2 and least <= count


@kernel()
def move_some(client):
    """Write down how many servers zones with too many give, and how many the others get. `missing` is exact."""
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
def give_hints(client, servers, listed):
    client.hinted = int(share_out(client, len(listed)))
    if client.hinted == 0:
        return
    for endpoint in listed:
        client.missing[servers[endpoint].cluster_zone] -= 1.0
    move_some(client)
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
class Kubernetes(Filter):
    """Topology-aware routing, `service.kubernetes.io/topology-mode: Auto` (Kubernetes 1.34, topologycache.go and
    pkg/proxy/topology.go).

    The control plane shares the servers out among the zones by the CPU of their nodes, and gives some of them to other
    zones if it has to. A client uses those for its zone. All clients use all servers if there are fewer servers than
    zones, or if some server would get more than 20 % above its share. All nodes of the scenario count as nodes of the
    cluster, dead ones too.
    """

    name, stage = "kubernetes", "locality"
    client_state = {
        "home": "i8",  # number of its zone; filled in (`sim.engine.filters`), so the next
        "cpu": f"{ZONES}f8",  # share of each zone
        "version": "i8",  # of the list for which the hints are, plus 1
        "hinted": "i8",
        "missing": f"{ZONES}f8",  # servers by zone; below 0: it has too many; so the next
        "gives": f"{ZONES}i8",
        "gets": f"{ZONES}i8",
    }
    server_state = {"cluster_zone": "i8", "hint": "i8"}

    def candidates(client, servers, view, listed, version, room):
        if client.version != version + 1:
            client.version = version + 1
            give_hints(client, servers, listed)
        count = 0
        for endpoint in view:
            if client.hinted == 1 and servers[endpoint].hint == client.home:
                room[count] = endpoint
                count += 1
        return count if count > 0 else len(view)
