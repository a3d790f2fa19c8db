"""One-way latencies of a latency-only network.

A message's latency is a pure function of its random key, so a cancel message can reuse the latency of its request.
"""

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, f8, i8, kernel, u8
from sim.core.compiled.keys import NETWORK_BACK, NETWORK_OUT
from sim.core.distributions import sample
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import distribution_data
from sim.kernel.state.tables import NODES, STATE


@kernel(i8, STATE, i8)
def network_site(S, location):
    """Return the network site of a node or a traffic class, or -1 for a traffic class with no network between it and
    the system."""
    if location < NODES:
        return S.node[location].zone
    return S.source[location - NODES].zone


@kernel(f8, STATE, i8, i8, b1, u8, i8, inline=True)
def sample_zone_latency(S, sender_zone, receiver_zone, same_node, key, index):
    """Return a latency sample between two zones, or within one node if `same_node`, in seconds."""
    distribution = S.same_node if same_node else NONE
    if distribution == NONE:
        distribution = S.latency[sender_zone * S.zones + receiver_zone]
    return 0.0 if distribution == NONE else sample(S.distribution[distribution], distribution_data(S), key, index)


@kernel(f8, STATE, i8, i8, inline=True)
def attempt_latency(S, row, back):
    """Return the latency of an attempt's request (`back` is 0) or response (`back` is 1), in seconds."""
    task = S.task[row]
    server, client, same_node = S.instance[task.instance], task.client_instance, False
    if client == NONE:
        client_zone = S.source[task.source].zone
        if client_zone == NONE:
            return 0.0
    else:
        client_zone = S.instance[client].zone
        same_node = S.instance[client].node == server.node
    key = derive(task.fresh, NETWORK_BACK if back else NETWORK_OUT)
    if back:
        return sample_zone_latency(S, server.zone, client_zone, same_node, key, task.index)
    return sample_zone_latency(S, client_zone, server.zone, same_node, key, task.index)


@kernel(f8, STATE, i8, i8, u8)
def instance_latency(S, sender, receiver, key):
    """Return the latency of a message between two instances, in seconds."""
    one, other = S.instance[sender], S.instance[receiver]
    return sample_zone_latency(S, one.zone, other.zone, one.node == other.node, key, 0)
