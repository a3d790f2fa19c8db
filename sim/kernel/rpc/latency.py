"""One-way latencies, where the network is nothing else. A message's latency is a pure function of its key, so a cancel
message can ask again."""

from __future__ import annotations

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, f8, i8, kernel, u8
from sim.core.compiled.keys import NETWORK_BACK, NETWORK_OUT
from sim.core.distributions import sample
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import data_of
from sim.kernel.state.tables import NODES, STATE


@kernel(i8, STATE, i8)
def site_of(S, place):
    """Where a node or a source stands; -1: a source at the door."""
    if place < NODES:
        return S.node[place].zone
    return S.source[place - NODES].zone


@kernel(f8, STATE, i8, i8, b1, u8, i8, inline=True)
def plain_latency(S, sender_zone, receiver_zone, is_near, key, index):
    """Seconds from one zone to another, or within one node (`is_near`)."""
    law = S.same_node if is_near else NONE
    if law == NONE:
        law = S.latency[sender_zone * S.zones + receiver_zone]
    return 0.0 if law == NONE else sample(S.distribution[law], data_of(S), key, index)


@kernel(f8, STATE, i8, i8, inline=True)
def attempt_latency(S, row, back):
    """Seconds that an attempt's request message (back 0) or response message (back 1) takes."""
    task = S.task[row]
    server, client, is_near = S.instance[task.instance], task.client_instance, False
    if client == NONE:
        client_zone = S.source[task.source].zone
        if client_zone == NONE:
            return 0.0
    else:
        client_zone = S.instance[client].zone
        is_near = S.instance[client].node == server.node
    key = derive(task.fresh, NETWORK_BACK if back else NETWORK_OUT)
    if back:
        return plain_latency(S, server.zone, client_zone, is_near, key, task.index)
    return plain_latency(S, client_zone, server.zone, is_near, key, task.index)


@kernel(f8, STATE, i8, i8, u8)
def instance_latency(S, sender, receiver, key):
    """Seconds that a message from one instance to another takes."""
    one, other = S.instance[sender], S.instance[receiver]
    return plain_latency(S, one.zone, other.zone, one.node == other.node, key, 0)
