"""Packets: over links, one after the other; what is lost on the way, and what faults do to those who talk.

A packet is a piece of a message that travels as one: up to a window of segments. On each link it occupies the
transmitter (where the link has a bandwidth), loses segments, and takes the link's latency. A transmitter is a station
like any other: an event loop (first come) or goroutines (fair shares) on a node whose speed is the bandwidth in bytes
per second, and the packet's errand there is a burst of so many bytes.
"""

from __future__ import annotations

import math

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, u8, void
from sim.core.distributions import sample
from sim.kernel.resources.io_jobs import occupy
from sim.kernel.rpc.latency import plain_latency, site_of
from sim.kernel.rpc.responses import fall_silent
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import data_of
from sim.kernel.state.rows import give_back, take
from sim.kernel.state.tables import NODES, STATE, annex

AT_ONCE, NO_WAY = -1, -2
"""Instead of a next link."""
SENDS, RECEIVES = 1, 2
HOP_SALT, LOSS_SALT, JITTER_SALT, FAULT_SALT = (np.uint64(n << 48) for n in (1, 2, 3, 4))
_TRY_SHIFT = np.uint64(16)


@kernel(i8, STATE, i8, i8, i8, i8, u8, i8)
def new_packet(S, what, transport, sender, receiver, key, index):
    """A packet of no bytes, in one segment."""
    p = take(S.packets, S.packet)
    packet = S.packet[p]
    packet.what = what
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
    packet.link = NONE
    return p


@kernel(void, STATE, i8)
def free_if_done(S, c):
    """A connection that its client has left ends with its last packet."""
    connection = annex(S).connection[c]
    if connection.state == codes.CLOSING and connection.packets == 0:
        connection.generation += 1
        connection.state = codes.CLOSED
        give_back(S.connections, annex(S).connection, c)


@kernel(void, STATE, i8, i8)
def attach(S, p, c):
    """A packet belongs to a connection, which stays for as long as it does."""
    S.packet[p].connection = c
    annex(S).connection[c].packets += 1


@kernel(void, STATE, i8)
def free_packet(S, p):
    packet = S.packet[p]
    packet.generation += 1
    give_back(S.packets, S.packet, p)
    if packet.connection != NONE:
        annex(S).connection[packet.connection].packets -= 1
        free_if_done(S, packet.connection)


@kernel(i8, STATE, i8)
def client_place(S, row):
    """Where an attempt's messages leave: its client's node, or a source."""
    task = S.task[row]
    return NODES + task.source if task.client_instance == NONE else S.instance[task.client_instance].node


@kernel(b1, STATE, i8)
def is_dead(S, place):
    return place < NODES and S.node[place].down > 0


@kernel(b1, STATE, i8)
def has_forgotten(S, p):
    """Is a packet's sender dead, or up again without a memory of it?"""
    packet = S.packet[p]
    if is_dead(S, packet.sender):
        return True
    if packet.what != codes.RESPONSE:
        return False
    c = packet.connection
    server = S.task[packet.task].instance if c == NONE else annex(S).connection[c].server
    return S.instance[server].silent_deaths != packet.deaths


@kernel(void, STATE, i8, i8)
def count_segments(S, p, transport):
    packet = S.packet[p]
    packet.segments = max(1, math.ceil(packet.bytes / S.transport[transport].segment))


@kernel(u8, STATE, i8)
def hop_key(S, p):
    """The key of a packet's present hop; of the first try's first hop its own, which a message has without a wire."""
    packet = S.packet[p]
    if packet.hops == 0 and packet.tries == 0:
        return packet.key
    return derive(packet.key, HOP_SALT + (np.uint64(packet.tries) << _TRY_SHIFT) + np.uint64(packet.hops))


# Losses -------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, f8, u8)
def lose(S, p, share, key):
    """Each segment that is left is lost with a probability, by itself: from one lost one to the next in one draw."""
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
def is_hit(S, slot, sender, receiver):
    """Does a fault concern who sends to whom?"""
    if S.impairment[slot].used == 0:
        return False
    return (S.side[slot, sender] & SENDS) != 0 and (S.side[slot, receiver] & RECEIVES) != 0


@kernel(b1, STATE, i8, i8)
def is_cut(S, sender, receiver):
    """Does nothing pass at all?"""
    if S.impairments == 0 or sender == receiver or site_of(S, sender) == NONE or site_of(S, receiver) == NONE:
        return False
    slot = 0
    while slot < S.impairments and not (S.impairment[slot].loss >= 1.0 and is_hit(S, slot, sender, receiver)):
        slot += 1
    return slot < S.impairments


@kernel(b1, STATE, i8)
def is_down(S, link):
    return link >= 0 and S.link[link].down > 0


@kernel(b1, STATE, i8, i8)
def has_way(S, sender, receiver):
    """May a message from one node to another arrive now, by chance or surely?"""
    if S.wire == 0 or sender == receiver:
        return True
    if is_cut(S, sender, receiver):
        return False
    at, goal = site_of(S, sender), site_of(S, receiver)
    while True:
        link = annex(S).route[at * S.sites + goal]
        if link == AT_ONCE:
            return True
        if link == NO_WAY or is_down(S, link):
            return False
        at = S.link[link].receiver
        if at == goal:
            return True


@kernel(f8, STATE, i8, u8)
def suffer(S, p, key):
    """What faults between the two ends do to a packet that leaves: loses segments; returns seconds more."""
    packet, more = S.packet[p], 0.0
    for slot in range(S.impairments):
        if is_hit(S, slot, packet.sender, packet.receiver):
            fault, draws = S.impairment[slot], derive(key, FAULT_SALT + np.uint64(slot))
            if fault.loss > 0.0:
                lose(S, p, fault.loss, derive(draws, LOSS_SALT))
            if fault.latency != NONE:
                more += sample(S.distribution[fault.latency], data_of(S), draws, packet.index)
    return more


@kernel(f8, STATE, i8)
def patience(S, p):
    """Seconds after which a lost packet is sent again (RFC 6298)."""
    packet = S.packet[p]
    rules, doubled = S.transport[packet.transport], 2.0 ** min(packet.tries, 30)
    if packet.what == codes.SYN or packet.what == codes.SYN_ACK:
        return min(rules.resend_first * doubled, rules.resend_most)
    if codes.GOAWAY <= packet.what <= codes.PONG:
        return min(annex(S).connection[packet.connection].flow[0].resend * doubled, rules.resend_most)
    if rules.kind == codes.TCP:
        return annex(S).connection[packet.connection].flow[0 if packet.what == codes.REQUEST else 1].resend
    return min(rules.resend_least * doubled, rules.resend_most)


@kernel(f8, STATE, i8)
def given_up_at(S, p):
    """When a client ends the connection of a packet that is not acknowledged (tcp(7), TCP_USER_TIMEOUT)."""
    packet = S.packet[p]
    limit = S.transport[packet.transport].user_timeout
    return packet.since + limit if limit > 0.0 and packet.what == codes.REQUEST else np.inf


@kernel(void, STATE, i8)
def drop_message(S, p):
    """The message that a packet is (a part of) will never arrive, unless it has."""
    packet = S.packet[p]
    if packet.task == NONE or packet.delivered or S.task[packet.task].generation != packet.task_generation:
        return
    awaited = codes.FLYING if packet.what == codes.REQUEST else codes.REPLYING
    if S.task[packet.task].state == awaited and packet.what != codes.CANCELLATION:
        fall_silent(S, packet.task)


@kernel(void, STATE, i8)
def give_up(S, p):
    """A packet is not sent again."""
    drop_message(S, p)
    free_packet(S, p)


@kernel(void, STATE, i8)
def send_later(S, p):
    """What is lost is sent again, once its sender has waited for long enough."""
    packet = S.packet[p]
    packet.waits = 1
    due = min(packet.sent + patience(S, p), given_up_at(S, p))
    schedule(S, max(S.now, due), DATA, codes.RESEND, p, packet.generation)


@kernel(void, STATE, i8)
def vanish(S, p):
    """Nothing of a packet arrives."""
    packet = S.packet[p]
    packet.lost = packet.segments
    kind = S.transport[packet.transport].kind
    if kind == codes.UDP or packet.what in (codes.CANCELLATION, codes.RESETTING, codes.PROBE, codes.PROBED):
        give_up(S, p)
    else:
        send_later(S, p)


# Hops ---------------------------------------------------------------------------------------------------------------


@kernel(f8, STATE, i8, u8, i8)
def link_latency(S, link_row, key, index):
    link = S.link[link_row]
    time = 0.0
    if link.latency != NONE:
        time += sample(S.distribution[link.latency], data_of(S), key, index)
    if link.jitter != NONE:
        time += sample(S.distribution[link.jitter], data_of(S), derive(key, JITTER_SALT), index)
    return time * link.slowness


@kernel(f8, STATE, i8)
def cross(S, p):
    """Seconds that a packet takes from the transmitter of its link (if it needs one) to the link's end. Segments get
    lost on the way."""
    packet = S.packet[p]
    key, time = hop_key(S, p), 0.0
    if packet.hops == 0 and S.impairments > 0:
        time += suffer(S, p, key)
    if packet.link != NONE:
        link = S.link[packet.link]
        if link.loss > 0.0:
            lose(S, p, link.loss, derive(key, LOSS_SALT))
        time += link_latency(S, packet.link, key, packet.index)
        packet.cuts = link.cuts
    return time


@kernel(void, STATE, i8)
def propagate(S, p):
    """A packet leaves the transmitter of its link (or needed none)."""
    packet = S.packet[p]
    if is_down(S, packet.link):
        vanish(S, p)
        return
    time = cross(S, p)
    if packet.lost >= packet.segments:
        vanish(S, p)
    else:
        schedule(S, S.now + time, DATA, codes.HOP, p, packet.generation)


@kernel(void, STATE, i8)
def enter_link(S, p):
    """A packet goes on from where it is."""
    packet = S.packet[p]
    packet.link = NONE
    is_outside = packet.at == NONE or packet.goal == NONE
    if is_outside or packet.sender == packet.receiver:
        time = 0.0 if is_outside else plain_latency(S, packet.at, packet.goal, True, hop_key(S, p), packet.index)
        schedule(S, S.now + time, DATA, codes.HOP, p, packet.generation)
        return
    link = annex(S).route[packet.at * S.sites + packet.goal]
    if link == NO_WAY or is_down(S, link):
        vanish(S, p)
        return
    packet.link = link
    if link == AT_ONCE or S.link[link].station == NONE:
        propagate(S, p)
    else:
        occupy(S, p, packet.generation, S.link[link].station, codes.PACKET_PC, packet.bytes)


@kernel(void, STATE, i8)
def launch(S, p):
    """Send a packet, from its sender."""
    packet = S.packet[p]
    packet.at = site_of(S, packet.sender)
    packet.goal = site_of(S, packet.receiver)
    packet.hops = 0
    packet.lost = 0
    packet.waits = 0
    packet.sent = S.now
    enter_link(S, p)


@kernel(void, STATE, i8)
def turn_round(S, p):
    """Let a packet's answer travel in its row."""
    packet = S.packet[p]
    packet.sender, packet.receiver = packet.receiver, packet.sender
    packet.tries = 0
    launch(S, p)


@kernel(b1, STATE, i8)
def comes_in(S, p):
    """A packet reaches the end of a link. Is it where it is to go? If not, it goes on, or is lost."""
    packet = S.packet[p]
    packet.hops += 1
    if packet.link == NONE:
        packet.at = packet.goal
    else:
        link = S.link[packet.link]
        if link.cuts != packet.cuts:
            vanish(S, p)
            return False
        packet.at = link.receiver
    if packet.at != packet.goal:
        enter_link(S, p)
        return False
    if is_cut(S, packet.sender, packet.receiver):
        vanish(S, p)
        return False
    return True


@kernel(f8, STATE, i8, i8, f8, u8, i8)
def transit(S, sender, receiver, bytes_, key, index):
    """Seconds that a message takes that leaves now and waits for no other; -1: it, or a part of it, is lost. A packet
    of the same key has the same fate. A message without bytes, such as an acknowledgement, is never lost by chance."""
    at, goal = site_of(S, sender), site_of(S, receiver)
    if at == NONE or goal == NONE:
        return 0.0
    if S.wire == 0 or sender == receiver:
        return plain_latency(S, at, goal, sender == receiver, key, index)
    if is_cut(S, sender, receiver):
        return -1.0
    p = new_packet(S, codes.LETTER, 0, sender, receiver, key, index)
    packet, time = S.packet[p], 0.0
    packet.segments = math.ceil(bytes_ / S.transport[0].segment)
    while packet.hops == 0 or (at != goal and packet.link != AT_ONCE):
        packet.link = annex(S).route[at * S.sites + goal]
        if packet.link == NO_WAY or is_down(S, packet.link):
            packet.lost = 1
            break
        time += cross(S, p)
        packet.hops += 1
        if packet.link != AT_ONCE:
            link = S.link[packet.link]
            at = link.receiver
            if link.station != NONE:
                time += bytes_ / S.node[S.instance[link.station].node].speed
    give_back(S.packets, S.packet, p)
    return -1.0 if packet.lost > 0 else time


@kernel(f8, STATE, i8)
def acknowledgement_latency(S, p):
    """Seconds that the acknowledgement of a packet takes, too small for links to notice; -1: none gets back."""
    packet = S.packet[p]
    return transit(S, packet.receiver, packet.sender, 0.0, derive(hop_key(S, p), HOP_SALT), packet.index)
