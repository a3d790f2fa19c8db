"""Whether a packet's route is healthy, and how long the packet takes on it."""

from sim.core.compiled.jit import b1, f8, i8, kernel
from sim.core.distributions.base import CONSTANT
from sim.kernel.rpc.latency import network_site, sample_zone_latency
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import CAPACITY, NODES, STATE, annex
from sim.kernel.transport import packets, routes
from sim.kernel.transport.routes import AT_ONCE, NO_ROUTE

PLANS = CAPACITY["plan"]
UNHEALTHY, FREE, LIMITED = range(3)
"""A route may lose packets or is impaired; or it only delays them; or a bandwidth may hold this packet up."""


@kernel(b1, STATE, i8, inline=True)
def has_plan_row(S, p):
    return p < PLANS and not S.needs_packets


@kernel(b1, STATE, i8, i8)
def is_impaired(S, sender, receiver):
    """Return whether a network fault applies to the traffic from one location to another."""
    slot = 0
    while slot < S.impairments and not packets.impairment_applies(S, slot, sender, receiver):
        slot += 1
    return slot < S.impairments


@kernel(b1, STATE, i8, inline=True)
def is_random(S, distribution):
    return distribution != NONE and S.distribution[distribution].code != CONSTANT


@kernel(b1, STATE, i8, inline=True)
def is_resource_busy(S, r):
    resource = annex(S).resource[r]
    has_backlog = resource.backlog > (S.now - resource.settled) * resource.capacity
    return has_backlog or resource.count > 0 or resource.is_first_come != 0


@kernel(b1, STATE, i8, inline=True)
def is_link_busy(S, row):
    """Return whether even an empty packet may have to wait on a link that has a bandwidth."""
    link = S.link[row]
    return is_resource_busy(S, link.resource) or (link.trunk != NONE and is_resource_busy(S, link.trunk))


@kernel(i8, STATE, i8, b1, inline=True)
def survey_route(S, p, is_way_back):
    """Return the health of a packet's route, or of that of its acknowledgement, and add its latency to the plan."""
    packet, plan = S.packet[p], annex(S).plan[p]
    sender, receiver = (packet.receiver, packet.sender) if is_way_back else (packet.sender, packet.receiver)
    site, goal = network_site(S, sender), network_site(S, receiver)
    health, latency_s = FREE, 0.0
    if sender == receiver:
        plan.is_random, site = 1, NONE  # `walk_route` knows the latency within a node
    elif S.impairments and is_impaired(S, sender, receiver):
        return UNHEALTHY
    while site != NONE and goal != NONE:
        if is_way_back:
            row = routes.next_link(S, site, goal, routes.pair_key(S, sender, receiver))
        else:
            row = routes.next_link_of_packet(S, p, site, goal)
        if row == AT_ONCE:
            break
        if row == NO_ROUTE or S.link[row].down > 0 or S.link[row].loss > 0.0:
            return UNHEALTHY
        link = S.link[row]
        latency_s += link.mean_latency * link.slowness
        if is_random(S, link.latency) or is_random(S, link.jitter):
            plan.is_random = 1
        if link.resource != NONE and not is_way_back and (packet.bytes > 0.0 or is_link_busy(S, row)):
            health = LIMITED
        site = NONE if link.receiver == goal else link.receiver
    if is_way_back:
        plan.ack_latency_s = latency_s
    else:
        plan.latency_s = latency_s
    return health


@kernel(b1, STATE, i8, i8, inline=True)
def has_interface(S, location, instance):
    """Return whether an end of a path has a bandwidth of its own; `instance` is -1 for a client group."""
    if instance != NONE and annex(S).instance_interface[instance]:
        return True
    return location < NODES and annex(S).node_interface[location] != 0


@kernel(f8, STATE, i8, f8, f8)
def walk_route(S, p, departs_s, until_s):
    """Move a packet along its healthy route, as the packet model would, up to the link on which it is at `until_s`.

    Return when it reaches the end of that link.
    """
    packet, time_s = S.packet[p], departs_s
    packet.at, packet.goal = network_site(S, packet.sender), network_site(S, packet.receiver)
    packet.hops, packet.link = 0, NONE
    if packet.at == NONE or packet.goal == NONE:
        return time_s
    if packet.sender == packet.receiver:
        return time_s + sample_zone_latency(S, packet.at, packet.goal, True, packet.key, packet.index)
    while True:
        packet.link = routes.next_link_of_packet(S, p, packet.at, packet.goal)
        time_s += packets.traverse_link(S, p)
        if time_s >= until_s or packet.link == AT_ONCE or S.link[packet.link].receiver == packet.goal:
            return time_s
        packet.at = S.link[packet.link].receiver
        packet.hops += 1
