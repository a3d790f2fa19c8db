"""`envoy`: prefers nearby servers, and fails over to more distant ones when too few of them are healthy."""

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.distributions import Parameter
from sim.model.filters.filter import Filter, inputs_changed, register

LEVELS = 4
"""Number of priority levels: the client's zone, the rest of its region, all other servers, and reserve instances."""


@kernel()
def distribute_priority_load(client):
    """Compute each priority level's percentage of the requests, and whether it is in panic mode.

    This follows Envoy's `recalculatePerPriorityState`, `recalculatePerPriorityPanic` and `recalculateLoadInTotalPanic`.
    """
    factor, total, servers, not_panicking = round(100.0 * client.overprovisioning), 0, 0, 0
    for level in range(LEVELS):
        servers += client.servers[level]
        client.load[level] = min(100, factor * client.healthy[level] // max(client.servers[level], 1))
        total += client.load[level]
    total = min(total, 100)
    for level in range(LEVELS):
        has_few = client.healthy[level] < client.panic * max(client.servers[level], 1)
        client.panics[level] = int(total < 100 and has_few)
        not_panicking += 1 - client.panics[level]
    left, first = 100, -1
    for level in range(LEVELS):
        if first < 0 and (client.servers[level] if not_panicking == 0 else client.load[level]) > 0:
            first = level
        if not_panicking == 0:
            client.load[level] = 100 * client.servers[level] // max(servers, 1)
        else:
            client.load[level] = min(left, client.load[level] * 100 // max(total, 1))
        left -= client.load[level]
    client.load[max(first, 0)] += left


@kernel()
def _weigh_levels(client, servers, view, peers):
    for level in range(LEVELS):
        client.servers[level] = client.healthy[level] = 0
    for endpoint in peers:
        client.servers[servers[endpoint].level] += 1
    for endpoint in view:
        client.healthy[servers[endpoint].level] += 1
    distribute_priority_load(client)


@kernel()
def _draw_level(client, seed):
    drawn, chosen = int(100.0 * uniform(seed, 0)), 0
    while drawn >= client.load[chosen]:
        drawn -= client.load[chosen]
        chosen += 1
    return chosen


@register
class EnvoyPriorityLevels(Filter):
    """Envoy's priority levels, which fail over to more distant servers as nearby servers become unhealthy.

    Levels are assigned as in Istio's locality failover: the client's own zone is level 0, the rest of its region level
    1, all other servers level 2, and reserve instances level 3.

    A level's health is 1.4 times the share of its servers that pass the client's health checks, capped at 100 %. Each
    level takes a share of the load equal to its health, and the following levels take the rest. If the total health is
    below 100 %, a level with fewer than half of its servers healthy enters panic mode: it uses all its servers, healthy
    or not. If all levels panic, the load is split by their numbers of servers. Servers that the client's registry no
    longer lists do not count, as with Istio on Kubernetes.

    Source: `LoadBalancerBase` in load_balancer_impl.cc, January 2026; "Priority levels" and "Panic threshold" in
    Envoy's documentation.
    """

    name, stage = "envoy", "locality"
    _is_stateless = True
    parameters = {
        "overprovisioning": Parameter(
            "number",
            "overprovisioning factor: multiplies the healthy share of a priority level",
            default=1.4,
            at_least=1.0,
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
        "inputs": "i8",
        "load": f"{LEVELS}i8",  # percent; this and the following fields are indexed by level
        "servers": f"{LEVELS}i8",
        "healthy": f"{LEVELS}i8",
        "panics": f"{LEVELS}i8",
        "first_panic": "f8",  # for the event log
    }
    server_state = {"level": "i8"}  # filled in for each client (`sim.engine.lowering.filters`)

    def _cache_key(client, servers, view, peers, inputs, seed):
        if inputs_changed(client, inputs):
            _weigh_levels(client, servers, view, peers)
        return _draw_level(client, seed)

    def candidates(client, servers, view, peers, room, seed, now=0.0):
        _weigh_levels(client, servers, view, peers)
        chosen = _draw_level(client, seed)
        if client.panics[chosen] and client.first_panic == 0.0:
            client.first_panic = now
        count = 0
        for endpoint in peers if client.panics[chosen] else view:
            if servers[endpoint].level == chosen:
                room[count] = endpoint
                count += 1
        return count


@register
class OwnRegion(EnvoyPriorityLevels):
    """Prefers the servers in the client's region, whatever their zones, and fails over to the other regions.

    These are Envoy's priority levels, with the whole region as the first level. The rules are those of `envoy`.
    """

    name = "region"
    _ignores_zones = True
