"""Weights of servers as HAProxy has them: in sixteenths, of which a server that returns has few at first."""

from __future__ import annotations

from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.model.balancing.shared import is_new

POINTS = 16
"""What a weight of 1 counts (`BE_WEIGHT_SCALE`)."""
HEAVIEST = 256
SLOW_START = {
    "slow_start": Parameter(
        "duration",
        "time in which the weight of a server that returns grows (`slowstart`)",
        default=0.0,
        above=0.0,
        words={"none": 0.0},
    )
}
CLIENT_FIELDS = {"views": "i8", "warm": "f8"}
"""`warm`: when the last server has all its weight, s; 0 if all have."""
SERVER_FIELDS = {"seen": "i8", "since": "f8", "missing": "i8"}
"""`missing`: sixteenths of its weight that the server does not have yet."""


@kernel()
def points_of(server):
    """Its present weight, in sixteenths."""
    return max(1, int((POINTS - server.missing) * server.weights + 0.5))


@kernel()
def notice(client, view, servers, now):
    """Servers that return, or are new, begin with little weight. When the client starts, all have theirs."""
    client.views += 1
    for endpoint in view:
        server = servers[endpoint]
        if is_new(client, server) and client.views > 1 and client.slow_start > 0.0:
            server.since, client.warm = now, now + client.slow_start
            server.missing = POINTS


@kernel()
def warm_up(client, servers, now):
    """Has the weight of a server grown since the last request (`server_recalc_eweight`)?"""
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
