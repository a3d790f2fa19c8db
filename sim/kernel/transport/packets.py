"""Packet forwarding over links, with loss and network faults.

A packet is a message, or a piece of one, that travels as a unit. It first passes the shared bandwidths of its whole
path (`sim.kernel.links`). On each link it may then lose segments, and takes the link's latency. The transmitter of a
`first_come` link is modelled as an instance with one queue, on a node whose speed is the bandwidth in bytes per second.
The packet is an I/O job there whose work is its size in bytes.
"""

import math

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, u8, void
from sim.core.distributions import sample
from sim.kernel.resources.io_jobs import start_io_job
from sim.kernel.rpc.latency import network_site, sample_zone_latency
from sim.kernel.rpc.resends import doubled_timeout
from sim.kernel.rpc.responses import drop_response
from sim.kernel.state import codes, link_tables, path_codes
from sim.kernel.state.bodies import body_row
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import distribution_data
from sim.kernel.state.rows import allocate_row, free_row, signal_operation_ended
from sim.kernel.state.tables import NODES, STATE, annex
from sim.kernel.state.traces import trace_event
from sim.kernel.transport import routes, tracing
from sim.kernel.transport.routes import AT_ONCE, NO_ROUTE

SENDS, RECEIVES = 1, 2
HOP_SALT, LOSS_SALT, JITTER_SALT, FAULT_SALT = (np.uint64(n << 48) for n in (1, 2, 3, 4))
_TRY_SHIFT = np.uint64(16)


@kernel(i8, STATE, i8, i8, i8, i8, u8, i8)
def new_packet(S, kind, transport, sender, receiver, key, index):
    """Allocate an empty packet of one segment."""
    p = allocate_row(S.packets, S.packet)
    packet = S.packet[p]
    packet.kind = kind
    packet.transport = transport
    packet.sender = sender
    packet.receiver = receiver
    packet.key = key
    packet.index = index
    packet.bytes = 0.0
    packet.segments = 1
    packet.next = NONE
    packet.connection = NONE
    packet.task = NONE
    packet.hops = 0
    packet.lost = 0
    packet.tries = 0
    packet.ends = 1
    packet.here = 0
    packet.known = 0
    packet.delivered = 0
    packet.begun = 0
    packet.waits = 0
    packet.is_body = 0
    packet.link = NONE
    packet.wait = path_codes.NETWORK
    return p


@kernel(void, STATE, i8)
def free_connection_if_drained(S, c):
    """Free a closed connection once it has no packets left."""
    connection = annex(S).connection[c]
    if connection.state == codes.CLOSING and connection.packets == 0:
        connection.generation += 1
        connection.state = codes.CLOSED
        free_row(S.connections, annex(S).connection, c)


@kernel(void, STATE, i8, i8)
def attach_to_connection(S, p, c):
    """Attach a packet to a connection, whose row then stays allocated until the packet is freed."""
    S.packet[p].connection = c
    annex(S).connection[c].packets += 1


@kernel(void, STATE, i8)
def wake_waiter(S, owner):
    """Let the attempt that waits for the body of the attempt `owner` go on, unless it has been lost since."""
    body = annex(S).body[body_row(S, owner)]
    if body.waiter != NONE and S.task[body.waiter].state == body.waiter_state:
        schedule(S, S.now + body.delay, DATA, body.event, body.waiter, body.waiter_generation)
        if body.delay > 0.0 and S.task[body.waiter].generation == body.waiter_generation:
            trace_event(S, path_codes.TASK_WAITS, body.waiter, path_codes.NETWORK)
    body.waiter = NONE


@kernel(void, STATE, i8)
def free_packet(S, p):
    packet = S.packet[p]
    if packet.is_body and annex(S).body[body_row(S, packet.task)].packet == p + 1:
        body = annex(S).body[body_row(S, packet.task)]
        body.packet = 0
        if packet.kind == codes.REQUEST:
            body.uploaded = S.now
        wake_waiter(S, packet.task)
    packet.generation += 1
    free_row(S.packets, S.packet, p)
    if packet.connection != NONE:
        annex(S).connection[packet.connection].packets -= 1
        free_connection_if_drained(S, packet.connection)


@kernel(i8, STATE, i8)
def client_location(S, row):
    """Return the network location of the client that made a call attempt: its node, or its traffic class."""
    task = S.task[row]
    return NODES + task.source if task.client_instance == NONE else S.instance[task.client_instance].node


@kernel(b1, STATE, i8)
def is_host_down(S, location):
    return location < NODES and S.node[location].down > 0


@kernel(b1, STATE, i8)
def has_sender_crashed(S, p):
    """Return whether a packet's sender is down, or has restarted and lost its state."""
    packet = S.packet[p]
    if is_host_down(S, packet.sender):
        return True
    if packet.kind != codes.RESPONSE:
        return False
    c = packet.connection
    server = S.task[packet.task].instance if c == NONE else annex(S).connection[c].server
    return S.instance[server].silent_deaths != packet.deaths


@kernel(void, STATE, i8, i8)
def count_segments(S, p, transport):
    packet = S.packet[p]
    packet.segments = max(1, math.ceil(packet.bytes / S.transport[transport].segment))


@kernel(u8, STATE, i8)
def hop_random_key(S, p):
    """Return the random key of a packet's current hop.

    The first hop of the first try uses the packet's own key, as a message does in a latency-only network.
    """
    packet = S.packet[p]
    if packet.hops == 0 and packet.tries == 0:
        return packet.key
    return derive(packet.key, HOP_SALT + (np.uint64(packet.tries) << _TRY_SHIFT) + np.uint64(packet.hops))


# Losses -------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, f8, u8)
def lose_segments(S, p, share, key):
    """Lose each remaining segment independently with probability `share`, using one geometric draw per loss."""
    packet = S.packet[p]
    if share >= 1.0:
        packet.lost = packet.segments
        return
    left = packet.segments - packet.lost
    scale, position, draw = 1.0 / math.log1p(-share), 0, 0
    while True:
        position += 1 + int(math.log(uniform(key, draw)) * scale)
        if position > left:
            return
        packet.lost += 1
        draw += 1


@kernel(b1, STATE, i8, i8, i8)
def impairment_applies(S, slot, sender, receiver):
    """Return whether the injected network fault (packet loss or delay) in `slot` applies to traffic from `sender` to
    `receiver`."""
    if S.impairment[slot].used == 0:
        return False
    return (S.side[slot, sender] & SENDS) != 0 and (S.side[slot, receiver] & RECEIVES) != 0


@kernel(b1, STATE, i8, i8)
def is_partitioned(S, sender, receiver):
    """Return whether an injected network fault drops all traffic from `sender` to `receiver`."""
    if S.impairments == 0 or sender == receiver or network_site(S, sender) == NONE or network_site(S, receiver) == NONE:
        return False
    slot = 0
    while slot < S.impairments and not (
        S.impairment[slot].loss >= 1.0 and impairment_applies(S, slot, sender, receiver)
    ):
        slot += 1
    return slot < S.impairments


@kernel(b1, STATE, i8)
def is_link_down(S, link):
    return link >= 0 and S.link[link].down > 0


@kernel(b1, STATE, i8, i8)
def is_reachable(S, sender, receiver):
    """Return whether a message from one node to another has any chance of arriving now."""
    if S.transport_unit == 0 or sender == receiver:
        return True
    if is_partitioned(S, sender, receiver):
        return False
    at, goal = network_site(S, sender), network_site(S, receiver)
    while True:
        link = routes.next_link(S, at, goal, routes.pair_key(S, sender, receiver))
        if link == AT_ONCE:
            return True
        if link == NO_ROUTE or is_link_down(S, link):
            return False
        at = S.link[link].receiver
        if at == goal:
            return True


@kernel(f8, STATE, i8, u8)
def apply_impairments(S, p, key):
    """Apply the packet loss of all matching network faults to a departing packet, and return the latency that they add,
    in seconds."""
    packet, more = S.packet[p], 0.0
    for slot in range(S.impairments):
        if impairment_applies(S, slot, packet.sender, packet.receiver):
            fault, draws = S.impairment[slot], derive(key, FAULT_SALT + np.uint64(slot))
            if fault.loss > 0.0:
                lose_segments(S, p, fault.loss, derive(draws, LOSS_SALT))
            if fault.latency != NONE:
                more += sample(S.distribution[fault.latency], distribution_data(S), draws, packet.index)
    return more


@kernel(f8, STATE, i8)
def retransmission_timeout(S, p):
    """Return the seconds after which a lost packet is retransmitted (RFC 6298; Linux, `tcp_retransmit_timer`).

    The later rounds of a handshake are those of TLS. They are data to TCP, as pings and GOAWAY are.
    """
    packet, rules = S.packet[p], S.transport[S.packet[p].transport]
    if packet.connection == NONE:
        return doubled_timeout(rules.resend_least, packet.tries, rules.resend_most)
    connection = annex(S).connection[packet.connection]
    is_handshake = packet.kind == codes.SYN or packet.kind == codes.SYN_ACK
    if is_handshake and connection.rounds == 0:
        return doubled_timeout(rules.resend_first, packet.tries - rules.linear_dials, rules.resend_most)
    if is_handshake or codes.GOAWAY <= packet.kind <= codes.PONG:
        return doubled_timeout(connection.flow[0].resend, packet.tries - rules.probes_tail, rules.resend_most)
    return connection.flow[0 if packet.kind == codes.REQUEST else 1].resend


@kernel(f8, STATE, i8)
def user_timeout_at(S, p):
    """Return the time at which a client aborts the connection of an unacknowledged packet (tcp(7),
    TCP_USER_TIMEOUT)."""
    packet = S.packet[p]
    limit = S.transport[packet.transport].user_timeout
    return packet.since + limit if limit > 0.0 and packet.kind == codes.REQUEST and not packet.is_body else np.inf


@kernel(void, STATE, i8)
def drop_message(S, p):
    """Mark the message that a packet belongs to as lost, unless it has already been delivered."""
    packet = S.packet[p]
    if packet.task == NONE or packet.delivered or S.task[packet.task].generation != packet.task_generation:
        return
    awaited = codes.FLYING if packet.kind == codes.REQUEST else codes.REPLYING
    if S.task[packet.task].state == awaited and packet.kind != codes.CANCELLATION:
        drop_response(S, packet.task)


@kernel(void, STATE, i8)
def discard_packet(S, p):
    """Drop a packet and its message without retransmission."""
    drop_message(S, p)
    free_packet(S, p)


@kernel(void, STATE, i8)
def schedule_retransmission(S, p):
    """Schedule a lost packet's retransmission timer."""
    packet = S.packet[p]
    packet.waits = 1
    due = min(packet.sent + retransmission_timeout(S, p), user_timeout_at(S, p))
    schedule(S, max(S.now, due), DATA, codes.RESEND, p, packet.generation)


@kernel(void, STATE, i8, b1)
def finish_parcel(S, p, is_complete):
    """Trigger a parcel's event. A task whose upload or download is incomplete fails."""
    packet, envelope = S.packet[p], annex(S).envelope[p]
    if not is_complete and packet.task != NONE and S.task[packet.task].generation == packet.task_generation:
        S.task[packet.task].pc = codes.FAILED_PC
    if envelope.event == link_tables.SIGNAL:
        signal_operation_ended(S, envelope.slot, codes.OK if is_complete else codes.LOST)
    elif envelope.event != link_tables.NO_EVENT:
        schedule(S, S.now + envelope.delay, DATA, envelope.event, envelope.slot, envelope.generation)
    free_packet(S, p)


@kernel(void, STATE, i8)
def ignore_packet(S, p):
    """Let a TCP packet that has arrived wait for its retransmission, because its receiver has not accepted it."""
    S.packet[p].lost = S.packet[p].segments
    schedule_retransmission(S, p)


@kernel(void, STATE, i8)
def lose_packet(S, p):
    """Handle the loss of a whole packet: retransmit it later, or discard it if its kind is unreliable."""
    packet = S.packet[p]
    packet.lost = packet.segments
    kind = S.transport[packet.transport].kind
    if packet.kind == codes.PARCEL:
        finish_parcel(S, p, False)
    elif kind == codes.UDP or packet.kind in (codes.CANCELLATION, codes.RESETTING, codes.PROBE, codes.PROBED):
        discard_packet(S, p)
    else:
        schedule_retransmission(S, p)
        tracing.trace_loss(S, p, retransmission_timeout(S, p))


# Hops ---------------------------------------------------------------------------------------------------------------


@kernel(f8, STATE, i8, u8, i8)
def link_latency(S, link_row, key, index):
    link = S.link[link_row]
    time = 0.0
    if link.latency != NONE:
        time += sample(S.distribution[link.latency], distribution_data(S), key, index)
    if link.jitter != NONE:
        time += sample(S.distribution[link.jitter], distribution_data(S), derive(key, JITTER_SALT), index)
    return time * link.slowness


@kernel(f8, STATE, i8)
def traverse_link(S, p):
    """Apply a link's losses to a transmitted packet, and return its propagation time in seconds."""
    packet = S.packet[p]
    key, time = hop_random_key(S, p), 0.0
    if packet.hops == 0 and S.impairments > 0:
        time += apply_impairments(S, p, key)
    if packet.link != NONE:
        link = S.link[packet.link]
        if link.loss > 0.0:
            lose_segments(S, p, link.loss, derive(key, LOSS_SALT))
        time += link_latency(S, packet.link, key, packet.index)
        packet.cuts = link.cuts
    return time


@kernel(void, STATE, i8)
def propagate_over_link(S, p):
    """Send a packet along its link once the transmitter, if any, has finished with it."""
    packet = S.packet[p]
    if is_link_down(S, packet.link):
        lose_packet(S, p)
        return
    if packet.kind == codes.PARCEL:  # its sender has added the latency
        packet.cuts = 0 if packet.link == NONE else S.link[packet.link].cuts
        schedule(S, S.now, DATA, codes.HOP, p, packet.generation)
        return
    time = traverse_link(S, p)
    if packet.lost >= packet.segments:
        lose_packet(S, p)
    else:
        schedule(S, S.now + time, DATA, codes.HOP, p, packet.generation)


@kernel(void, STATE, i8)
def enter_link(S, p):
    """Forward a packet from its current site onto the next link of its route."""
    packet = S.packet[p]
    packet.link = NONE
    is_outside = packet.at == NONE or packet.goal == NONE
    if packet.kind == codes.PARCEL and not annex(S).envelope[p].has_first_come:
        finish_parcel(S, p, True)
        return
    if is_outside or packet.sender == packet.receiver:
        time = (
            0.0
            if is_outside
            else sample_zone_latency(S, packet.at, packet.goal, True, hop_random_key(S, p), packet.index)
        )
        schedule(S, S.now + time, DATA, codes.HOP, p, packet.generation)
        return
    link = routes.next_link_of_packet(S, p, packet.at, packet.goal)
    if link == NO_ROUTE or is_link_down(S, link):
        lose_packet(S, p)
        return
    packet.link = link
    if link == AT_ONCE or S.link[link].station == NONE:
        propagate_over_link(S, p)
    else:
        tracing.trace_queueing(S, p, path_codes.BANDWIDTH)
        start_io_job(S, p, packet.generation, S.link[link].station, codes.PACKET_PC, packet.bytes)


@kernel(void, STATE, i8, inline=True)
def start_at_sender(S, p):
    packet = S.packet[p]
    packet.at = network_site(S, packet.sender)
    packet.goal = network_site(S, packet.receiver)
    packet.hops = 0
    packet.lost = 0
    packet.waits = 0
    packet.sent = S.now
    tracing.trace_wait(S, p, path_codes.NETWORK)
    packet.queued_s = 0.0


@kernel(i8, STATE, i8, i8, inline=True)
def hand_to_links(S, operation, p):
    """Offer a packet to the model of bandwidth, and return its answer: 0 if it has left the packet alone."""
    return call_by_address(S.links_unit, address_of(S), p, np.uint64(0), 0, 0.0, operation) if S.links_unit else 0


@kernel(void, STATE, i8)
def send_packet(S, p):
    """Send a packet from its sender. Every byte that crosses the network passes this function, or, as the bulk of a
    large TCP message, `streams.send_backlog`."""
    start_at_sender(S, p)
    if not hand_to_links(S, link_tables.SEND, p):
        enter_link(S, p)


@kernel(void, STATE, i8)
def send_reply(S, p):
    """Send a reply to a packet, reusing its row."""
    packet = S.packet[p]
    packet.sender, packet.receiver = packet.receiver, packet.sender
    packet.tries = 0
    send_packet(S, p)


@kernel(b1, STATE, i8)
def arrive_at_hop(S, p):
    """Handle a packet at the end of a link. Return True at its destination; otherwise forward or lose it."""
    packet = S.packet[p]
    packet.hops += 1
    if packet.link == NONE:
        packet.at = packet.goal
    else:
        link = S.link[packet.link]
        if link.cuts != packet.cuts:
            lose_packet(S, p)
            return False
        packet.at = link.receiver
    if packet.at != packet.goal:
        enter_link(S, p)
        return False
    if is_partitioned(S, packet.sender, packet.receiver):
        lose_packet(S, p)
        return False
    return True


@kernel(f8, STATE, i8, i8, f8, u8, i8)
def transit_time(S, sender, receiver, bytes_, key, index):
    """Return the transit time in seconds of a message that is sent now and never queues, or -1 if any of it is lost.

    A packet with the same key gets the same result. An empty message, such as an acknowledgement, has no random loss.
    """
    at, goal = network_site(S, sender), network_site(S, receiver)
    sending_s = routes.transmission_time(S, sender, receiver, bytes_) if S.links_unit != 0 and bytes_ > 0.0 else 0.0
    if at == NONE or goal == NONE:
        return sending_s
    if S.transport_unit == 0 or sender == receiver:
        return sample_zone_latency(S, at, goal, sender == receiver, key, index)
    if is_partitioned(S, sender, receiver):
        return -1.0
    p = new_packet(S, codes.PEER_PACKET, 0, sender, receiver, key, index)
    packet, time = S.packet[p], sending_s
    packet.segments = math.ceil(bytes_ / S.transport[0].segment)
    while packet.hops == 0 or (at != goal and packet.link != AT_ONCE):
        packet.link = routes.next_link_of_packet(S, p, at, goal)
        if packet.link == NO_ROUTE or is_link_down(S, packet.link):
            packet.lost = 1
            break
        time += traverse_link(S, p)
        packet.hops += 1
        if packet.link != AT_ONCE:
            at = S.link[packet.link].receiver
    free_row(S.packets, S.packet, p)
    return -1.0 if packet.lost > 0 else time


@kernel(f8, STATE, i8)
def acknowledgement_latency(S, p):
    """Return the latency of a packet's acknowledgement in seconds, or -1 if it is lost. It uses no bandwidth."""
    packet = S.packet[p]
    return transit_time(S, packet.receiver, packet.sender, 0.0, derive(hop_random_key(S, p), HOP_SALT), packet.index)
