"""The wire: how messages travel where latency is not all. The kernel's entry to packets, streams and connections.

Compiled apart from the main loop, which knows it by its address only, as it knows balancing policies: scenarios whose
network is nothing but latencies neither compile it nor pay for it.

Three transports. `udp`: a message of which any segment is lost is lost. `ideal`: connections are always open and their
windows never full; what is lost is sent again when its timer strikes. `tcp`: see `sim.kernel.transport.streams` and
`sim.kernel.transport.connections`.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import Unit, i8, kernel, void
from sim.core.compiled.keys import NETWORK_OUT
from sim.kernel.rpc.filters import endpoint_of
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.rows import deaths_of, sever_later
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import (
    connection_state,
    connections,
    dials,
    handshakes,
    lifetimes,
    listeners,
    packets,
    streams,
)


@kernel(i8, STATE, i8)
def pool_of(S, row):
    """The pool of an attempt's connections; -1: its transport has none."""
    channel = S.channel[S.call[S.task[row].call].channel]
    if S.transport[channel.transport].kind != codes.TCP:
        return NONE
    return channel.pools + (0 if S.pool[channel.pools].shared else endpoint_of(S, row))


@kernel(void, STATE, i8)
def send_request(S, row):
    task = S.task[row]
    task.recalled = 0
    task.connection = NONE
    pool = pool_of(S, row)
    if pool == NONE:
        packets.launch(S, streams.new_message(S, row, codes.REQUEST))
    else:
        connections.take_connection(S, pool, row)


@kernel(void, STATE, i8)
def send_response(S, row):
    """A response, or word of a process that is no more."""
    task = S.task[row]
    answered = task.result in (OK, codes.ERROR, codes.SHED)
    pool = pool_of(S, row)
    if pool != NONE and answered and task.connection >= 0:
        streams.send_message(S, task.connection, row, codes.RESPONSE)
        return
    p = streams.new_message(S, row, codes.RESPONSE)
    if pool != NONE:
        S.packet[p].what = codes.RESETTING
        if task.connection >= 0:
            packets.attach(S, p, task.connection)
    packets.launch(S, p)


@kernel(void, STATE, i8)
def cut_off(S, row):
    """Close an attempt's connection, or the way to one. Others that share it go too."""
    pool, c = pool_of(S, row), S.task[row].connection
    if pool == NONE:
        sever_later(S, row)
    elif S.task[row].state == codes.DIALLING:
        dials.fail(S, pool, row, codes.RESET, NONE)
    elif c >= 0:
        connection_state.cut_off(S, c)


@kernel(void, STATE, i8)
def send_cancel(S, row):
    """A cancel message, as fast as its request was; it has no size, and is not sent again."""
    task = S.task[row]
    sender, receiver = packets.client_place(S, row), S.instance[task.instance].node
    p = packets.new_packet(S, codes.CANCELLATION, 0, sender, receiver, derive(task.fresh, NETWORK_OUT), task.index)
    S.packet[p].task = row
    S.packet[p].task_generation = task.generation
    packets.launch(S, p)


@kernel(void, STATE, i8)
def vanish_rest(S, p):
    """A part of a message without connection is lost: all of it, by udp; else that part is sent again."""
    packet = S.packet[p]
    if S.transport[packet.transport].kind == codes.IDEAL:
        packet.bytes = np.ceil(packet.bytes * packet.lost / packet.segments)
        packet.segments = packet.lost
    packets.vanish(S, p)


@kernel(void, STATE, i8)
def send_letter(S, n):
    """A note between members of a group, in a packet of its own."""
    note = S.note[n]
    sender, receiver = S.instance[S.replica[note.sender].instance], S.instance[S.replica[note.receiver].instance]
    p = packets.new_packet(S, codes.LETTER, 0, sender.node, receiver.node, note.key, 0)
    S.packet[p].note = n
    S.packet[p].bytes = np.ceil(note.bytes)
    packets.count_segments(S, p, 0)
    packets.launch(S, p)


@kernel(void, STATE, i8)
def reach_letter(S, p):
    """A dead host answers nothing: to its sender that is a loss."""
    packet = S.packet[p]
    if packets.is_dead(S, packet.receiver):
        packets.vanish(S, p)
    elif packet.lost > 0:
        vanish_rest(S, p)
    else:
        schedule(S, S.now, DATA, codes.NOTE, packet.note, S.note[packet.note].generation)
        packets.free_packet(S, p)


@kernel(void, STATE, i8)
def resend_letter(S, p):
    """A note is sent again, unless its sender has died since, or its connection counts as broken."""
    packet = S.packet[p]
    note = S.note[packet.note]
    replica = S.replica[note.sender]
    has_died = deaths_of(S, replica.instance) != note.deaths
    if has_died or note.void or S.now - note.sent >= S.group[replica.group].broken_after:
        note.void = 1
        schedule(S, S.now, DATA, codes.NOTE, packet.note, note.generation)
        packets.free_packet(S, p)
    else:
        packet.tries += 1
        packets.launch(S, p)


@kernel(void, STATE, i8)
def reach(S, p):
    """A packet, or what is left of it, comes in at its receiver."""
    packet = S.packet[p]
    task, generation = packet.task, packet.task_generation
    if packet.what == codes.LETTER:
        reach_letter(S, p)
    elif packet.what >= codes.SYN:
        handshakes.reach_handshake(S, p)
    elif packet.what >= codes.PROBE:
        lifetimes.reach_probe(S, p)
    elif packet.what >= codes.GOAWAY:
        lifetimes.hear(S, p)
    elif packet.what == codes.RESETTING:
        if task != NONE and S.task[task].generation == generation:
            schedule(S, S.now, DATA, codes.REPLY, task, generation)
        elif packet.connection != NONE:
            connection_state.cut_off(S, packet.connection)
        packets.free_packet(S, p)
    elif packet.what == codes.CANCELLATION:
        if S.task[task].generation == generation:
            if S.task[task].state == codes.FLYING:
                S.task[task].recalled = 1
            else:
                schedule(S, S.now, DATA, codes.CANCEL, task, generation)
        packets.free_packet(S, p)
    elif packet.connection != NONE:
        streams.reach_stream(S, p)
    elif packet.lost > 0:
        vanish_rest(S, p)
    else:
        streams.hand_over(S, p)
        packets.free_packet(S, p)


@kernel(void, STATE, i8)
def resend(S, p):
    """A retransmission timer strikes."""
    packet = S.packet[p]
    if packet.what == codes.LETTER:
        resend_letter(S, p)
    elif packet.what >= codes.SYN:
        handshakes.resend_handshake(S, p)
    elif packet.what >= codes.GOAWAY:
        lifetimes.say_again(S, p)
    elif packet.connection != NONE:
        connection_state.time_out_packet(S, p, streams.OUT if packet.what == codes.REQUEST else streams.BACK)
    elif S.task[packet.task].generation != packet.task_generation:
        packets.free_packet(S, p)
    elif S.task[packet.task].call == NONE or packets.has_forgotten(S, p):
        packets.give_up(S, p)
    else:
        packet.tries += 1
        packets.launch(S, p)


@kernel(void, STATE, i8)
def ring(S, c):
    """A time of a connection is over, unless its alarm was set anew since."""
    if annex(S).connection[c].state == codes.OPENING:
        dials.dial_failed(S, c, codes.CONNECT_TIMEOUT)
    elif annex(S).connection[c].state == codes.OPEN and S.now >= annex(S).connection[c].alarm:
        lifetimes.look(S, c)


WIRE = Unit("wire")


@WIRE.entry(*HOOK)
def wire(address, row, key, value, unused, what):
    """The kernel's one way in: an event of the wire (`row` is a packet or a connection, `value` its generation), or
    something that the kernel wants of it (`row` is a task, `value` an outcome), or news of an instance."""
    S = state_at(address)
    if what == codes.HOP:
        if S.packet[row].generation == value and packets.comes_in(S, row):
            reach(S, row)
    elif what == codes.SEND_REQUEST:
        send_request(S, row)
    elif what == codes.SEND_RESPONSE:
        send_response(S, row)
    elif what == codes.LET_GO:
        pool = pool_of(S, row)
        if pool != NONE:
            connections.let_go(S, pool, row, value)
    elif what == codes.TRANSMITTED:
        if S.packet[row].generation == value:
            packets.propagate(S, row)
    elif what == codes.ACKED:
        if S.packet[row].generation == value:
            streams.acknowledge(S, row)
    elif what == codes.RESEND:
        if S.packet[row].generation == value:
            resend(S, row)
    elif what == codes.SEND_CANCEL:
        send_cancel(S, row)
    elif what == codes.SEND_NOTE:
        send_letter(S, row)
    elif what == codes.GIVE_UP:
        if annex(S).connection[row].generation == value:
            ring(S, row)
    elif what == codes.KEEP_ALIVE:
        lifetimes.keep_alive(S, row, value)
    elif what == codes.CUT_OFF:
        cut_off(S, row)
    elif what == codes.FIND_CONNECTED:
        return connections.connected_server(S, row)
    elif what == codes.STOPPING:
        lifetimes.stopping(S, row)
    elif what == codes.DIED:
        listeners.died(S, row, value)
    return 0
