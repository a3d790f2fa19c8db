"""HAProxy's effective server weights, counted in sixteenths, with slow start for returning servers."""

from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.model.balancing.shared import is_new_server

POINTS = 16
"""HAProxy's internal value for a server weight of 1 (`BE_WEIGHT_SCALE`)."""
MAX_WEIGHT = 256
SLOW_START = {
    "slow_start": Parameter(
        "duration",
        "ramp-up time of a recovered server's weight (`slowstart`)",
        default=0.0,
        above=0.0,
        words={"none": 0.0},
    )
}
CLIENT_FIELDS = {"views": "i8", "warm": "f8"}
"""Client state for slow start. `warm` is the time in seconds when the last slow start ends, or 0 if none is running."""
SERVER_FIELDS = {"seen": "i8", "since": "f8", "missing": "i8"}
"""Server state for slow start. `missing` is the number of sixteenths of its weight that it does not have yet."""


@kernel()
def effective_weight(server):
    """Return a server's current weight, in sixteenths."""
    return max(1, int((POINTS - server.missing) * server.weights + 0.5))


@kernel()
def begin_slow_starts(client, view, servers, now):
    """Begin the slow start of new and returning servers. Servers in a client's first list have their full weight."""
    client.views += 1
    for endpoint in view:
        server = servers[endpoint]
        if is_new_server(client, server) and client.views > 1 and client.slow_start > 0.0:
            server.since, client.warm = now, now + client.slow_start
            server.missing = POINTS


@kernel()
def advance_slow_starts(client, servers, now):
    """Update the weights of servers in slow start, and return whether any has grown (`server_recalc_eweight`)."""
    if client.warm == 0.0:
        return False
    has_grown = False
    for endpoint in range(len(servers)):
        server = servers[endpoint]
        if server.missing > 0:
            missing = max(0, POINTS - 1 - int(POINTS * (now - server.since) / client.slow_start))
            has_grown |= missing < server.missing
            server.missing = missing
    if now >= client.warm:
        client.warm = 0.0
    return has_grown
