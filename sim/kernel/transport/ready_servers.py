"""gRPC's balancers connect to their servers in the background, and send calls only to those that are READY.

While none is, a call waits for the dial of the server that was picked. A server that leaves the view loses its
connections, and is dialled anew if it returns. Source: grpc-go 1.60.1, `UpdateClientConnState`, `regeneratePicker` and
`updateSubConnState` in balancer/base. gRPC dials as soon as a connection has closed; here the next call that would go
to that server starts the dial, and goes elsewhere.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, i8, kernel, u8, void
from sim.kernel.rpc import filters
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import NODES, STATE, annex
from sim.kernel.transport import connections, dials
from sim.kernel.transport.listeners import DIAL_SALT


@kernel(b1, STATE, i8, i8, u8)
def dial_if_unconnected(S, call_row, endpoint, key):
    """Dial a server for no call in particular, and return True, unless it has a connection, a dial or a back-off."""
    call = S.call[call_row]
    channel = S.channel[call.channel]
    pool_row, rules = channel.pools + endpoint, S.transport[channel.transport]
    connections.empty_after_restart(S, pool_row, call.client)
    connections.find_available_connection(S, pool_row)  # this closes the connections of a dead process
    if S.pool[pool_row].open > 0 or S.pool[pool_row].failed_dials > 0:
        return False
    c = dials.allocate_connection(S, pool_row, channel.transport)
    connection = annex(S).connection[c]
    connection.server, connection.caller = S.service[channel.service].first_instance + endpoint, call.client
    connection.client = NODES + call.source if call.client == NONE else S.instance[call.client].node
    connection.edge, connection.source, connection.index = call.edge, call.source, call.index
    connection.key = derive(key, DIAL_SALT + np.uint64(endpoint))
    dials.mark_opening(S, c)
    dials.start_dial(S, c, max(rules.dial_for, rules.backoff))
    return True


@kernel(i8, STATE, i8, i8, u8)
def connect_ahead(S, call_row, endpoint, key):
    """Check the server that a call's balancer has picked. Return 1 if it turns out not to be ready, so that the
    balancer must pick again.

    If the server needs a dial, so may all others of the view. Filters such as a subset know which of them the client
    uses, so with those each one is dialled when it is picked.
    """
    call = S.call[call_row]
    channel = S.channel[call.channel]
    view, pool = S.listing[channel.listing], S.pool[channel.pools + endpoint]
    if view.count < 2:
        return 0
    has_dialled = dial_if_unconnected(S, call_row, endpoint, key)
    if has_dialled and not S.edge[call.edge].hooks & filters.HIDES:
        for index in range(view.start, view.start + view.count):
            dial_if_unconnected(S, call_row, S.member[index], key)
    is_news = has_dialled or (pool.open == pool.dialling and pool.failed_dials == 0 and not channel.is_connecting)
    if is_news:
        channel.is_connecting = 1
    return int(is_news)


@kernel(void, STATE, i8)
def close_removed_servers(S, channel_row):
    """Close a channel's connections to the servers outside its view, once their calls have ended."""
    channel = S.channel[channel_row]
    view = S.listing[channel.listing]
    for index in range(view.start, view.start + view.count):
        S.pool[channel.pools + S.member[index]].is_in_view = 1
    for pool_row in range(channel.pools, channel.pools + S.service[channel.service].instance_count):
        pool = S.pool[pool_row]
        if pool.is_in_view:
            pool.is_in_view = 0
            continue
        while pool.first != NONE:
            connections.retire_connection(S, pool.first)
        if pool.open > pool.dialling:  # the pool does not list its connections without a free stream
            for c in range(S.connections.length):
                if annex(S).connection[c].pool == pool_row and not dials.is_orphaned_connection(S, c):
                    connections.retire_connection(S, c)
