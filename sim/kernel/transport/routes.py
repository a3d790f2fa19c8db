"""Find the path of a message: the sender's interfaces, the links of its route, and the receiver's interfaces.

Where routes are equally short, each switch picks the next link by a hash of the connection (ECMP).
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import f8, i8, kernel, u8, void
from sim.kernel.rpc.latency import network_site
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import NODES, STATE, annex

AT_ONCE, NO_ROUTE, EQUAL_ROUTES = -1, -2, -3
"""Special values in the routing table: immediate delivery, and no route. EQUAL_ROUTES - n stands for the list at
position n of `equal_links`, which starts with its length."""
OUTBOUND, INBOUND = 0, 1
"""The offsets of the two resources of an interface."""
PAIR_SHIFT = np.uint64(32)


@kernel(u8, STATE, i8, i8, inline=True)
def pair_key(S, sender, receiver):
    """Return the hash of the one connection that servers and daemons at two locations keep to each other."""
    return derive(S.lookup_key, np.uint64(sender) << PAIR_SHIFT | np.uint64(receiver))


@kernel(u8, STATE, i8)
def connection_key(S, p):
    """Return the hash of a packet's connection. Without TCP, each attempt counts as a connection of its own."""
    packet = S.packet[p]
    if packet.connection != NONE:
        return annex(S).connection[packet.connection].key
    return pair_key(S, packet.sender, packet.receiver) if packet.task == NONE else packet.key


@kernel(i8, STATE, i8, i8, u8, inline=True)
def choose_link(S, entry, site, key):
    """Return one of the equal links for which an entry of the routing table stands."""
    start = EQUAL_ROUTES - entry
    choice = derive(key, np.uint64(site)) % np.uint64(annex(S).equal_links[start])
    return annex(S).equal_links[start + 1 + np.int64(choice)]


@kernel(i8, STATE, i8, i8, i8, inline=True)
def next_link_of_packet(S, p, site, goal):
    """Return the next link from a site towards another, or AT_ONCE or NO_ROUTE."""
    entry = annex(S).route[site * S.sites + goal]
    return entry if entry > EQUAL_ROUTES else choose_link(S, entry, site, connection_key(S, p))


@kernel(i8, STATE, i8, i8, u8, inline=True)
def next_link(S, site, goal, key):
    """Return the same for the connection with the hash `key`."""
    entry = annex(S).route[site * S.sites + goal]
    return entry if entry > EQUAL_ROUTES else choose_link(S, entry, site, key)


@kernel(void, STATE, i8, inline=True)
def add_to_path(S, r):
    path, resource = S.path, annex(S).resource[r]
    annex(S).path_resource[path.length] = r
    path.length += 1
    if resource.is_first_come:
        path.first_come_byte_s += 1.0 / S.node[S.instance[resource.station].node].speed
    elif not resource.is_passive:
        path.byte_s += 1.0 / resource.capacity
        path.capacity = min(path.capacity, resource.capacity)


@kernel(void, STATE, i8, i8, i8)
def add_interfaces(S, location, instance, direction):
    if instance != NONE and annex(S).instance_interface[instance]:
        add_to_path(S, annex(S).instance_interface[instance] - 1 + direction)
    if location < NODES and annex(S).node_interface[location]:
        add_to_path(S, annex(S).node_interface[location] - 1 + direction)


@kernel(void, STATE, i8, i8, i8, i8, u8)
def trace_path(S, sender, receiver, sender_instance, receiver_instance, key):
    """Describe the path between two locations in `S.path`, and list its resources in `path_resource`."""
    path = S.path
    path.length, path.is_broken, path.capacity, path.survival = 0, 0, np.inf, 1.0
    path.byte_s = path.first_come_byte_s = path.latency_s = 0.0
    if sender == receiver:
        return
    add_interfaces(S, sender, sender_instance, OUTBOUND)
    site, goal = network_site(S, sender), network_site(S, receiver)
    while site != NONE and goal != NONE:
        row = next_link(S, site, goal, key)
        if row < 0 or S.link[row].down > 0:
            path.is_broken = row != AT_ONCE
            break
        link = S.link[row]
        path.latency_s += link.mean_latency * link.slowness
        path.survival *= 1.0 - link.loss
        if link.resource != NONE:
            add_to_path(S, link.resource)
        if link.trunk != NONE:
            add_to_path(S, link.trunk)
        site = NONE if link.receiver == goal else link.receiver
    add_interfaces(S, receiver, receiver_instance, INBOUND)


@kernel(f8, STATE, f8, inline=True)
def forwarding_time(S, size_bytes):
    """Return the seconds that the faster resources of the traced path add, since each stores a segment before it
    forwards it."""
    return min(size_bytes, S.transport[0].segment) * max(S.path.byte_s - 1.0 / S.path.capacity, 0.0)


@kernel(f8, STATE, i8, i8, f8)
def transmission_time(S, sender, receiver, size_bytes):
    """Return the seconds that the bandwidths between two locations add to a message if nothing else is sent."""
    trace_path(S, sender, receiver, NONE, NONE, pair_key(S, sender, receiver))
    return size_bytes * (S.path.first_come_byte_s + 1.0 / S.path.capacity) + forwarding_time(S, size_bytes)


@kernel(f8, STATE, i8, inline=True)
def first_window_bytes(S, transport):
    """Return the size of the part of a message that is sent at once. The rest of it is a transfer."""
    rules = S.transport[transport]
    return min(rules.initial * rules.segment, rules.window)


@kernel(i8, i8, inline=True)
def service_as_owner(service):
    """Return the owner to which the bytes between the servers of a store are charged."""
    return codes.NONE - 1 - service
