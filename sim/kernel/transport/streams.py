"""What travels in a connection, each way: windows, order, acknowledgements, retransmission.

A message is cut into packets as the window allows; an acknowledgement lets the next ones out. So a long message goes by
rounds, one window each round trip: slow start and additive increase (RFC 5681), halved by a loss that three later
segments tell of, down to one segment by one that only the timer tells of (RFC 6298). What arrives is handed over in
order: a lost segment holds up what was sent after it. Selective acknowledgements are taken to be perfect, their own
losses to be covered by later ones, and no timer to strike too early.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.core.compiled.keys import NETWORK_BACK, NETWORK_OUT
from sim.kernel.rpc.responses import fall_silent
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import first_in_first_out
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets
from sim.kernel.transport.congestion import LEAST_WINDOW, grow, measure, shrink  # noqa: F401 (re-exported)

OUT, BACK = 0, 1
TELLING = 3
"""Segments behind a lost one that tell of it (RFC 5681, three duplicate acknowledgements)."""
MOST_SEGMENTS = 8.0
"""In one packet: as with segmentation offload, a window goes in bursts; acknowledgements come in between."""
RESET_SALT = np.uint64(0x525354)
append_sent, take_sent = first_in_first_out("first", "last", "next")
append_message, take_message = first_in_first_out("backlog_head", "backlog_tail", "next")


@kernel(i8, STATE, i8, i8)
def new_message(S, row, what):
    """A packet that holds the whole of a task's message."""
    task = S.task[row]
    edge, server, client = S.edge[task.edge], S.instance[task.instance].node, packets.client_place(S, row)
    transport = S.channel[S.call[task.call].channel].transport
    if what == codes.REQUEST:
        p = packets.new_packet(S, what, transport, client, server, derive(task.fresh, NETWORK_OUT), task.index)
        S.packet[p].bytes = np.ceil(edge.request_bytes)
    else:
        p = packets.new_packet(S, what, transport, server, client, derive(task.fresh, NETWORK_BACK), task.index)
        S.packet[p].deaths = S.instance[task.instance].silent_deaths
        if task.result == OK or task.result == codes.ERROR:
            S.packet[p].bytes = np.ceil(edge.response_bytes)
    S.packet[p].task = row
    S.packet[p].task_generation = task.generation
    packets.count_segments(S, p, transport)
    return p


@kernel(b1, STATE, i8)
def is_server_gone(S, c):
    """Has the process at a connection's far end died since it was dialled, alone or with its host? Or has it closed
    its end?"""
    connection = annex(S).connection[c]
    if connection.cause == codes.CLOSED_IDLE:
        return True
    server = S.instance[connection.server]
    return server.deaths != connection.server_deaths or server.silent_deaths != connection.server_silent


@kernel(b1, STATE, i8)
def is_torn(S, p):
    """Was something before a packet given up?"""
    packet = S.packet[p]
    return annex(S).connection[packet.connection].flow[OUT if packet.what == codes.REQUEST else BACK].torn > 0


@kernel(void, STATE, i8)
def hand_over(S, p):
    """A message is complete. Nobody takes one if a part of it, or what was sent before it, was given up, or if it
    waited for a process that is dead by now."""
    packet = S.packet[p]
    if packet.task == NONE or S.task[packet.task].generation != packet.task_generation:
        return
    state = S.task[packet.task].state
    if packet.what == codes.REQUEST and state == codes.FLYING:
        if packet.connection != NONE and (is_torn(S, p) or is_server_gone(S, packet.connection)):
            fall_silent(S, packet.task)
            return
        schedule(S, S.now, DATA, codes.DELIVER, packet.task, packet.task_generation)
        if S.task[packet.task].recalled:
            schedule(S, S.now, DATA, codes.CANCEL, packet.task, packet.task_generation)
    elif packet.what == codes.RESPONSE and state == codes.REPLYING:
        if packet.connection != NONE and is_torn(S, p):
            fall_silent(S, packet.task)
            return
        schedule(S, S.now, DATA, codes.REPLY, packet.task, packet.task_generation)


# Sending ------------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8, f8)
def split(S, p, taken):
    """The first `taken` bytes of a message as a packet of their own."""
    whole = S.packet[p]
    first = packets.new_packet(S, whole.what, whole.transport, whole.sender, whole.receiver, whole.key, whole.index)
    packet = S.packet[first]
    packet.task = whole.task
    packet.task_generation = whole.task_generation
    packet.deaths = whole.deaths
    packet.bytes = taken
    packet.ends = 0
    whole.key = derive(whole.key, np.uint64(1))
    whole.bytes -= taken
    whole.begun = 1
    packets.attach(S, first, whole.connection)
    packets.count_segments(S, first, packet.transport)
    packets.count_segments(S, p, packet.transport)
    return first


@kernel(void, STATE, i8, i8)
def drop_backlog_head(S, c, way):
    """A message of which nothing has been sent, or not all, goes no further."""
    p = take_message(annex(S).connection[c].flow[way], S.packet)
    packets.drop_message(S, p)
    packets.free_packet(S, p)


@kernel(void, STATE, i8, i8)
def empty_backlog(S, c, way):
    """What has not been sent is not sent any more."""
    while annex(S).connection[c].flow[way].backlog_head != NONE:
        drop_backlog_head(S, c, way)


@kernel(void, STATE, i8, i8)
def pump(S, c, way):
    """Send what the window allows."""
    connection = annex(S).connection[c]
    flow, rules = connection.flow[way], S.transport[connection.transport]
    while flow.backlog_head != NONE:
        p = flow.backlog_head
        packet = S.packet[p]
        if packets.has_forgotten(S, p):
            drop_backlog_head(S, c, way)
            continue
        room = min(np.floor(flow.window) * rules.segment, rules.window) - flow.flight
        if packet.begun == 0 and S.task[packet.task].call == NONE:
            drop_backlog_head(S, c, way)
            continue
        piece = min(room, MOST_SEGMENTS * rules.segment)
        if piece < packet.bytes:
            if room < rules.segment:
                return
            p = split(S, p, piece)
        else:
            take_message(flow, S.packet)
        append_sent(flow, S.packet, p)
        flow.flight += S.packet[p].bytes
        flow.busy = S.now
        S.packet[p].since = S.now
        packets.launch(S, p)


@kernel(void, STATE, i8, i8, i8)
def send_message(S, c, row, what):
    """Send a task's message through a connection."""
    p = new_message(S, row, what)
    packets.attach(S, p, c)
    way = OUT if what == codes.REQUEST else BACK
    connection = annex(S).connection[c]
    flow = connection.flow[way]
    if way == BACK:
        connection.asked = 0
    if flow.flight <= 0.0 and S.now - flow.busy > flow.resend:
        flow.window = min(flow.window, S.transport[connection.transport].initial)
    append_message(flow, S.packet, p)
    pump(S, c, way)


# Arrival ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def deliver_in_order(S, c, way):
    flow = annex(S).connection[c].flow[way]
    while flow.first != NONE and S.packet[flow.first].here:
        p = take_sent(flow, S.packet)
        packet = S.packet[p]
        packet.delivered = 1
        if packet.ends:
            hand_over(S, p)
        if packet.known:
            packets.free_packet(S, p)


@kernel(i8, STATE, i8)
def told_behind(S, p):
    """Segments that have arrived of a packet and of those sent after it."""
    packet = S.packet[p]
    told = packet.segments - packet.lost
    later = packet.next
    while later != NONE and told < TELLING:
        if S.packet[later].here:
            told += S.packet[later].segments
        later = S.packet[later].next
    return told


@kernel(void, STATE, i8, i8, f8)
def tell_of_earlier(S, c, p, back):
    """What arrives tells of what was lost before it."""
    way = OUT if S.packet[p].what == codes.REQUEST else BACK
    q = annex(S).connection[c].flow[way].first
    while q != NONE and q != p:
        earlier = S.packet[q]
        if earlier.waits and told_behind(S, q) >= TELLING:
            earlier.waits = 0
            earlier.generation += 1
            schedule(S, S.now + back, DATA, codes.ACKED, q, earlier.generation)
        q = earlier.next


@kernel(void, STATE, i8)
def abandon_packet(S, p):
    """A packet is not sent again; what came behind it is thrown away with it."""
    packet = S.packet[p]
    c, way = packet.connection, OUT if packet.what == codes.REQUEST else BACK
    packets.drop_message(S, p)
    packet.known = 1
    if packet.delivered:
        packets.free_packet(S, p)
    else:
        if packet.here == 0:
            annex(S).connection[c].flow[way].torn = 1
            empty_backlog(S, c, way)
        packet.here = 1
        deliver_in_order(S, c, way)


@kernel(void, STATE, i8)
def refuse_segment(S, p):
    """A host gets a segment of a connection that it does not know (any more): a reset goes back. Should that be lost,
    the segment is sent again."""
    packet = S.packet[p]
    sender, receiver, key = packet.receiver, packet.sender, derive(packet.key, RESET_SALT)
    reset = packets.new_packet(S, codes.RESETTING, packet.transport, sender, receiver, key, packet.index)
    packets.attach(S, reset, packet.connection)
    packets.vanish(S, p)
    packets.launch(S, reset)


@kernel(void, STATE, i8)
def reach_stream(S, p):
    """What is left of a packet of a message comes in at its receiver."""
    packet = S.packet[p]
    if packets.is_dead(S, packet.receiver):
        packets.vanish(S, p)
        return
    c = packet.connection
    if packet.what == codes.REQUEST and is_server_gone(S, c):
        refuse_segment(S, p)
        return
    back = packets.acknowledgement_latency(S, p)
    if packet.what == codes.RESPONSE:
        annex(S).connection[c].heard = S.now
        annex(S).connection[c].read = S.now
    elif packet.here == 0:
        annex(S).connection[c].asked = 1
    if packet.lost == 0 and packet.here == 0:
        packet.here = 1
        if back < 0.0:
            packets.send_later(S, p)
        else:
            tell_of_earlier(S, c, p, back)
            schedule(S, S.now + back, DATA, codes.ACKED, p, packet.generation)
        deliver_in_order(S, c, OUT if packet.what == codes.REQUEST else BACK)
    elif back >= 0.0 and (packet.here or told_behind(S, p) >= TELLING):
        schedule(S, S.now + back, DATA, codes.ACKED, p, packet.generation)
    else:
        packets.send_later(S, p)


@kernel(void, STATE, i8, i8)
def repeat_lost(S, p, way):
    """Send the lost segments of a packet again; the others have left the network."""
    packet = S.packet[p]
    connection = annex(S).connection[packet.connection]
    left = np.ceil(packet.bytes * packet.lost / packet.segments)
    connection.flow[way].flight -= packet.bytes - left
    packet.bytes = left
    packet.segments = packet.lost
    packet.tries += 1
    packets.launch(S, p)


@kernel(void, STATE, i8)
def acknowledge(S, p):
    """An acknowledgement reaches the sender of a packet."""
    packet = S.packet[p]
    c, way = packet.connection, OUT if packet.what == codes.REQUEST else BACK
    flow = annex(S).connection[c].flow[way]
    if way == OUT:
        annex(S).connection[c].heard = S.now
    if packet.here:
        grow(S, c, way, packet.bytes)
        flow.flight -= packet.bytes
        if packet.tries == 0:
            measure(S, c, way, S.now - packet.sent)
        packet.known = 1
        if packet.delivered:
            packets.free_packet(S, p)
        pump(S, c, way)
    elif packets.has_forgotten(S, p):
        abandon_packet(S, p)
    else:
        shrink(S, p, way, 0.0)
        repeat_lost(S, p, way)
        pump(S, c, way)
