"""Send the packets of a handshake over a healthy path, each with one event.

A connect timeout is long, and would stay in the event heap well after its connection has closed. So its timer is set
only once a handshake leaves this path, or has to wait for anything but the network.
"""

import numpy as np

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.state import codes, link_tables, path_codes
from sim.kernel.state.codes import DATA
from sim.kernel.state.events import schedule
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets
from sim.kernel.transport.fast_path import expansion, routes, timing


@kernel(void, STATE, i8)
def set_connect_timer(S, c):
    """Set the timer of a connection that is being opened, unless it has one, or a planned handshake is on its way."""
    connection = annex(S).connection[c]
    if connection.state == codes.OPENING and connection.gives_up < np.inf and not connection.has_planned_handshake:
        schedule(S, connection.gives_up, codes.LATE, codes.GIVE_UP, c, connection.generation)
        connection.gives_up = np.inf


@kernel(b1, STATE, i8, inline=True)
def make_handshake_plan(S, p):
    packet, plan = S.packet[p], annex(S).plan[p]
    packet.sent, plan.is_random, plan.buffer_s = S.now, 0, 0.0
    health = routes.survey_route(S, p, False)
    if health == routes.UNHEALTHY:
        return False
    if S.links_unit:
        has_interface = routes.has_interface(S, packet.sender, codes.NONE)
        is_limited = health == routes.LIMITED or has_interface or routes.has_interface(S, packet.receiver, codes.NONE)
        if is_limited and not packets.hand_to_links(S, link_tables.FIND_WAIT, p):
            return False
    plan.last_departs = S.now + plan.buffer_s
    plan.arrives = timing.arrival_time(S, p, plan.last_departs)
    return plan.arrives < annex(S).connection[packet.connection].gives_up


@kernel(void, STATE, i8)
def send_handshake(S, p):
    """Send a handshake packet for the first time."""
    packet = S.packet[p]
    if routes.has_plan_row(S, p) and make_handshake_plan(S, p):
        packet.lost, packet.waits, packet.wait = 0, 0, path_codes.NETWORK
        packet.is_planned = annex(S).connection[packet.connection].has_planned_handshake = 1
        schedule(S, annex(S).plan[p].arrives, DATA, codes.HOP, p, packet.generation)
    else:
        packets.send_packet(S, p)


@kernel(void, STATE, i8)
def answer_handshake(S, p):
    """Send the reply to a handshake packet, reusing its row."""
    packet = S.packet[p]
    packet.sender, packet.receiver, packet.tries = packet.receiver, packet.sender, 0
    send_handshake(S, p)


@kernel(void, STATE, i8, inline=True)
def end_handshake_plan(S, p):
    S.packet[p].is_planned = annex(S).connection[S.packet[p].connection].has_planned_handshake = 0


@kernel(void, STATE)
def expand_handshakes(S):
    for p in range(S.packets.length):
        packet = S.packet[p]
        if packet.is_planned and packet.kind >= codes.SYN:
            end_handshake_plan(S, p)
            packet.generation += 1  # its arrival is now a stale event
            expansion.put_on_route(S, p, annex(S).plan[p].last_departs)
            set_connect_timer(S, packet.connection)
