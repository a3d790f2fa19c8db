"""Least outstanding: the instance with the fewest open requests from this client."""

from collections.abc import Mapping
from typing import Any

from sim.core.compiled.addresses import trailing_zeros
from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.model.balancing.policy import Policy, register, specialized
from sim.model.balancing.shared import CountsOutstanding, fewest_outstanding

_BLOCKS, _MIN_INDEXED = 32, 48
"""Number of blocks into which the index divides a view, and the shortest view that gets one."""


@register
class LeastOutstanding(CountsOutstanding):
    """Source: textbook; real ones are `haproxy_leastconn` and `nginx_least_conn`. Ties are broken at random.

    With one client it is join-the-shortest-queue; with many, each sees its own attempts only.
    """

    name = "least_outstanding"
    by_connection = "fewest_connections"
    also = ("least outstanding requests",)  # of AWS
    compares = 0

    @classmethod
    def _implementation(cls, params: Mapping[str, Any], servers: int) -> type[Policy]:
        return _IndexedLeastOutstanding if cls is LeastOutstanding and servers >= _MIN_INDEXED else cls

    def pick(view, servers, seed):
        return fewest_outstanding(view, servers, seed)


@kernel()
def _update_blocks(client, view, servers, size):
    """Find the least count, and how many servers have it, in each block that has changed."""
    while client.changed:
        block, least, ties = trailing_zeros(client.changed), 1 << 62, 0
        client.changed &= client.changed - 1
        for position in range(block * size, min(block * size + size, len(view))):
            server = servers[view[position]]
            server.block = block
            ties = ties * (server.outstanding >= least) + (server.outstanding <= least)
            least = min(least, server.outstanding)
        client.least[block], client.ties[block] = least, ties


@kernel()
def _pick_by_blocks(client, view, servers, seed):
    """Return the same server as `fewest_outstanding`."""
    size = (len(view) + _BLOCKS - 1) // _BLOCKS
    _update_blocks(client, view, servers, size)
    least, ties = client.least[0], 0
    for block in range(_BLOCKS):
        least = min(least, client.least[block])
    for block in range(_BLOCKS):
        ties += client.ties[block] * (client.least[block] == least)
    chosen, block = int(uniform(seed, 0) * ties), 0
    while chosen >= client.ties[block] * (client.least[block] == least):
        chosen -= client.ties[block] * (client.least[block] == least)
        block += 1
    position = block * size - 1
    while chosen >= 0:
        position += 1
        chosen -= servers[view[position]].outstanding == least
    return view[position]


@specialized
class _IndexedLeastOutstanding(LeastOutstanding):
    """Keeps the minimum of each block of the view, so that a pick reads only a few blocks."""

    client_state = {"view_id": "i8", "changed": "i8", "least": f"{_BLOCKS}i8", "ties": f"{_BLOCKS}i8"}
    server_state = LeastOutstanding.server_state | {"block": "i8"}

    def pick(client, view, servers, seed, view_id):
        if len(view) < _MIN_INDEXED:
            return fewest_outstanding(view, servers, seed)
        if view_id == 0 or view_id != client.view_id:
            client.view_id, client.changed = view_id, (1 << _BLOCKS) - 1
        return _pick_by_blocks(client, view, servers, seed)

    def on_send(client, servers, endpoint):
        servers[endpoint].outstanding += 1
        client.changed |= 1 << servers[endpoint].block

    def on_response(client, servers, endpoint):
        servers[endpoint].outstanding -= 1
        client.changed |= 1 << servers[endpoint].block
