"""`zone_aware`: keeps as many calls as possible in the client's zone while loading all servers equally."""

from collections.abc import Mapping
from typing import Any

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import KEEP_ALL
from sim.model.filters.filter import Filter, inputs_changed, register
from sim.model.filters.kubernetes import ZONES


@kernel()
def _measure_zones(client, servers, view):
    """Store each zone's share of the healthy servers, and return whether zone-aware routing applies."""
    zones = 0
    for zone in range(ZONES):
        client.healthy[zone] = 0.0
        zones += int(client.callers[zone] > 0.0)
    if zones < 2 or len(view) < client.servers:
        return False
    zones = 0
    for endpoint in view:
        zone = servers[endpoint].cluster_zone
        zones += int(client.healthy[zone] == 0.0)
        client.healthy[zone] += 1.0 / len(view)
    return zones >= 2


@kernel()
def _draw_zone(client, seed):
    chosen = home = client.home
    if uniform(seed, 0) * client.callers[home] >= client.healthy[home]:
        surplus = 0.0
        for zone in range(ZONES):
            if zone != home and client.healthy[zone] > client.callers[zone]:
                surplus += client.healthy[zone] - client.callers[zone]
        left = uniform(seed, 1) * surplus
        for zone in range(ZONES):
            if zone != home and client.healthy[zone] > client.callers[zone] and left >= 0.0:
                left -= client.healthy[zone] - client.callers[zone]
                chosen = zone
    return chosen


@register
class ZoneAware(Filter):
    """Envoy's zone-aware routing (`ZoneAwareLoadBalancerBase`, August 2026).

    A zone with 40 % of the callers and 25 % of the servers keeps 25/40 of its calls. The rest goes to zones that have
    more servers than callers, in proportion to the surplus. Envoy does this only with at least 6 healthy servers, and
    with callers and servers in two zones or more. Otherwise, clients use the servers of all zones. Callers that are
    down still count.
    """

    name, stage = "zone_aware", "locality"
    parameters = {
        "servers": Parameter("integer", "minimum number of healthy servers", default=6, at_least=1),
        "panic": Parameter(
            "percentage",
            "panic threshold: healthy share below which unhealthy servers get calls too",
            default=0.5,
            at_least=0.0,
            at_most=1.0,
        ),
    }
    client_state = {
        "home": "i8",  # index of its zone, or -1; this and `callers` are set by `sim.engine.lowering.filters`
        "callers": f"{ZONES}f8",  # share of the callers in each zone
        "healthy": f"{ZONES}f8",  # and of the healthy servers
        "inputs": "i8",
        "is_active": "i8",
        "first_panic": "f8",  # for the event log
    }
    server_state = {"cluster_zone": "i8"}

    @classmethod
    def idles(cls, params: Mapping[str, Any], servers: int, calls_per_s: float) -> str:
        return (
            f"it needs {params['servers']} servers, but there are only {servers}" if servers < params["servers"] else ""
        )

    def _cache_key(client, servers, view, peers, inputs, seed):
        if len(view) < client.panic * len(peers):
            return ZONES + 1
        if inputs_changed(client, inputs):
            client.is_active = _measure_zones(client, servers, view)
        return _draw_zone(client, seed) + 1 if client.is_active else KEEP_ALL

    def candidates(client, servers, view, peers, room, seed, now=0.0):
        if len(view) < client.panic * len(peers):
            if client.first_panic == 0.0:
                client.first_panic = now
            for index in range(len(peers)):
                room[index] = peers[index]
            return len(peers)
        if not _measure_zones(client, servers, view):
            return len(view)
        chosen = _draw_zone(client, seed)
        count = 0
        for endpoint in view:
            if servers[endpoint].cluster_zone == chosen:
                room[count] = endpoint
                count += 1
        return count
