"""Turn plans into the packets that would exist now. Call this before the network or a connection is changed."""

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.rpc.latency import network_site
from sim.kernel.state import codes, link_tables, path_codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.plan_tables import PLAN
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import progress, streams
from sim.kernel.transport.congestion import update_rtt
from sim.kernel.transport.fast_path import routes, timing, waits
from sim.kernel.transport.fast_path.arrival import note_arrival, take_plan
from sim.kernel.transport.streams import BACK, OUT


@kernel(void, STATE, i8, f8)
def put_on_route(S, p, departs_s):
    """Put a packet that has not arrived into the buffers of its path, or onto the link that it has reached."""
    packet = S.packet[p]
    if departs_s <= S.now:
        packet.wait, packet.queued_s = path_codes.NETWORK, departs_s - packet.sent
        arrives_s = routes.walk_route(S, p, departs_s, S.now)
        schedule(S, max(arrives_s, S.now), DATA, codes.HOP, p, packet.generation)
        return
    packet.at, packet.goal, packet.hops = network_site(S, packet.sender), network_site(S, packet.receiver), 0
    packet.wait, packet.queued_s = path_codes.BANDWIDTH, -packet.sent
    annex(S).envelope[p].stage, annex(S).envelope[p].is_stream = link_tables.WAITED, 0
    schedule(S, departs_s, DATA, codes.DEPARTURE, p, packet.generation)


@kernel(void, STATE, i8)
def withdraw_plan(S, p):
    waits.trace_waits_so_far(S, p)
    S.packet[p].is_planned = 0
    S.packet[p].generation += 1  # its arrival is now a stale event


@kernel(void, STATE, i8)
def expand_without_connection(S, p):
    withdraw_plan(S, p)
    put_on_route(S, p, annex(S).plan[p].last_departs)


@kernel(void, STATE, i8, i8, PLAN)
def restore_piece(S, p, number, plan):
    """Give the packet `p` the state that the piece `number` of a plan has by now."""
    packet, piece, direction = S.packet[p], S.pieces[number], timing.direction_of(S, p)
    connection = annex(S).connection[packet.connection]
    flow = connection.flow[direction]
    packet.sent = packet.since = piece.sent
    flow.busy = max(flow.busy, piece.sent)
    streams.append_sent(flow, S.packet, p)
    if piece.arrives >= S.now:
        if piece.departs > S.now:
            flow.queued_until = piece.departs
        put_on_route(S, p, piece.departs)
        return
    packet.here = 1
    note_arrival(S, packet.connection, direction, piece.arrives)
    if S.read_timeouts and not (direction == OUT and packet.ends):
        progress.note_bytes_at(S, p, False, piece.arrives)
    if piece.acked >= S.now:
        schedule(S, piece.acked, DATA, codes.ACKED, p, packet.generation)
        return
    packet.known = 1
    flow.flight -= piece.bytes
    if not plan.is_random:  # otherwise its sender has done that
        update_rtt(S, packet.connection, direction, piece.acked - piece.sent + flow.ack_delay)
    if plan.final_window > plan.window:
        flow.window = max(flow.window, piece.window)
    if direction == OUT:
        connection.heard = max(connection.heard, piece.acked)


@kernel(void, STATE, i8)
def expand_message(S, p):
    """Split a planned TCP message into the packets that have been sent, and put the rest into the backlog."""
    packet, plan = S.packet[p], annex(S).plan[p]
    flow = annex(S).connection[packet.connection].flow[timing.direction_of(S, p)]
    count, started_s = timing.list_pieces(S, p), packet.sent
    withdraw_plan(S, p)
    S.planned_packets -= plan.pieces - 1
    for number in range(count):
        piece = S.pieces[number]
        if piece.sent >= S.now and piece.sent > started_s:
            flow.flight -= packet.bytes
            streams.append_message(flow, S.packet, p)
            if plan.byte_s > 0.0:
                key = packet.key
                call_by_address(S.links_unit, address_of(S), p, key, count - number, 0.0, link_tables.GIVE_BACK)
            return
        sent_packet = p if number == count - 1 else streams.split_packet(S, p, piece.bytes)
        restore_piece(S, sent_packet, number, plan)


@kernel(void, STATE, i8, i8)
def expand_flow(S, c, direction):
    flow = annex(S).connection[c].flow[direction]
    while flow.first_plan != NONE:
        expand_message(S, take_plan(flow, S.packet))
        streams.deliver_in_order(S, c, direction)


@kernel(void, STATE, i8, inline=True)
def expand_connection(S, c):
    for direction in (OUT, BACK):
        if annex(S).connection[c].flow[direction].first_plan != NONE:
            expand_flow(S, c, direction)


@kernel(void, STATE, i8)
def expand_connections_of(S, instance):
    """Expand the plans on the connections of an instance that has crashed."""
    for c in range(S.connections.length):
        connection = annex(S).connection[c]
        if connection.state == codes.OPEN and instance in (connection.server, connection.caller):
            expand_connection(S, c)


@kernel(void, STATE)
def expand_all(S):
    for p in range(S.packets.length):
        if S.packet[p].is_planned and S.packet[p].connection == NONE:
            expand_without_connection(S, p)
        elif S.packet[p].is_planned:
            expand_connection(S, S.packet[p].connection)
