"""Compute when the packets of a message would be sent, arrive and be acknowledged on a healthy path.

The windows follow `streams.send_backlog` and `congestion.grown_window`, and the random draws are those of the packets.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.resources.timeouts import apply_clock_drift
from sim.kernel.state import codes, payloads
from sim.kernel.state.codes import NONE
from sim.kernel.state.plan_tables import MAX_PIECES
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets
from sim.kernel.transport.congestion import grown_window
from sim.kernel.transport.fast_path.routes import walk_route
from sim.kernel.transport.streams import BACK, MAX_SEGMENTS, OUT
from sim.kernel.transport.tracing import limit_of_window

PIECE_SEGMENTS = int(MAX_SEGMENTS)


@kernel(i8, STATE, i8, inline=True)
def direction_of(S, p):
    return OUT if S.packet[p].kind == codes.REQUEST else BACK


@kernel(f8, STATE, i8, f8, inline=True)
def arrival_time(S, p, departs_s):
    plan = annex(S).plan[p]
    return walk_route(S, p, departs_s, np.inf) if plan.is_random else departs_s + plan.latency_s


@kernel(f8, STATE, i8, f8, inline=True)
def forwarding_s(S, p, size_bytes):
    return min(size_bytes, S.transport[0].segment) * annex(S).plan[p].forwarding_byte_s


@kernel(f8, STATE, i8, inline=True)
def ack_latency_s(S, p):
    """Return the latency of the acknowledgement of the piece whose arrival was computed last."""
    if not annex(S).plan[p].is_random:
        return annex(S).plan[p].ack_latency_s
    S.packet[p].hops += 1
    return packets.acknowledgement_latency(S, p)


@kernel(void, STATE, i8, inline=True)
def time_one_piece(S, p):
    """Fill in the plan of a message that travels as one packet, without its acknowledgement."""
    packet, plan = S.packet[p], annex(S).plan[p]
    plan.pieces, plan.last_sent, plan.own_bytes = 1, packet.sent, packet.bytes
    plan.last_departs = packet.sent + (plan.buffer_s + packet.bytes * plan.byte_s + forwarding_s(S, p, packet.bytes))
    plan.arrives = arrival_time(S, p, plan.last_departs)


@kernel(void, STATE, i8, inline=True)
def time_one_window(S, p):
    """Fill in the plan of a TCP message that leaves its window alone, and has one piece or constant latencies."""
    packet, plan = S.packet[p], annex(S).plan[p]
    time_one_piece(S, p)
    plan.final_window, plan.acked = plan.window, plan.arrives + ack_latency_s(S, p)
    plan.round_trip_s = plan.acked - packet.sent
    if packet.segments > PIECE_SEGMENTS:
        full_pieces = (packet.segments - 1) // PIECE_SEGMENTS
        full_bytes = full_pieces * PIECE_SEGMENTS * S.transport[packet.transport].segment
        plan.pieces, plan.earlier_arrive = full_pieces + 1, plan.arrives - (packet.bytes - full_bytes) * plan.byte_s
        plan.own_bytes += full_bytes * (full_pieces + 1) / 2.0


@kernel(void, STATE, i8, i8, inline=True)
def rank_acknowledgement(S, number, first_unacknowledged):
    """Sort the newest piece in among those whose acknowledgements are still to come."""
    rank = number
    while rank > first_unacknowledged and S.pieces[S.pieces[rank - 1].acked_at_rank].acked > S.pieces[number].acked:
        S.pieces[rank].acked_at_rank = S.pieces[rank - 1].acked_at_rank
        rank -= 1
    S.pieces[rank].acked_at_rank = number


@kernel(i8, STATE, i8)
def list_pieces(S, p):
    """Fill `S.pieces` with the packets of a TCP message. Return their number, or 0 if there are too many."""
    packet, plan = S.packet[p], annex(S).plan[p]
    segment, receive_window = S.transport[packet.transport].segment, S.transport[packet.transport].window
    threshold = annex(S).connection[packet.connection].flow[direction_of(S, p)].threshold
    first_key, window, left, flight = packet.key, plan.window, packet.bytes, 0.0
    time_s, passed_s, own_s, sent, acked = packet.sent, 0.0, 0.0, 0, 0
    while True:
        room = min(int(window) * segment, receive_window) - flight
        while (left > 0.0 or sent == 0) and room >= min(left, segment):
            if sent == MAX_PIECES:
                packet.key = first_key
                return 0
            piece = S.pieces[sent]
            piece.bytes, piece.sent = min(left, min(room, MAX_SEGMENTS * segment)), time_s
            passed_s = max(passed_s, time_s + plan.buffer_s) + piece.bytes * plan.byte_s
            own_s += passed_s - time_s - plan.buffer_s
            piece.departs = passed_s + forwarding_s(S, p, piece.bytes)
            piece.arrives = arrival_time(S, p, piece.departs)
            piece.acked = piece.arrives + ack_latency_s(S, p)
            rank_acknowledgement(S, sent, acked)
            if plan.is_random:
                packet.key = derive(packet.key, np.uint64(1))
            left, room, flight, sent = left - piece.bytes, room - piece.bytes, flight + piece.bytes, sent + 1
        if acked == sent:
            packet.key, plan.final_window = first_key, window
            plan.own_bytes = max(own_s / plan.byte_s, packet.bytes) if plan.byte_s > 0.0 else packet.bytes
            return sent if left == 0.0 else 0
        piece = S.pieces[S.pieces[acked].acked_at_rank]
        window = piece.window = grown_window(window, threshold, flight, piece.bytes, segment)
        time_s, flight, acked = piece.acked, flight - piece.bytes, acked + 1


@kernel(b1, STATE, i8)
def outlasts_read_timeout(S, p):
    """Return whether a read timeout depends on the early packets of a message, which a plan does not report."""
    row = S.packet[p].task
    while row != NONE:
        task = S.task[row]
        timeout_s = apply_clock_drift(S, task.client_instance, S.edge[task.edge].read_timeout)
        if timeout_s > 0.0 and annex(S).progress[row].moved + timeout_s <= annex(S).plan[p].arrives:
            return True
        row = payloads.attempt_before_proxy(S, row)
    return False


@kernel(b1, STATE, i8)
def time_pieces(S, p):
    """Fill in the plan of a TCP message, and return whether it can have one."""
    plan, count = annex(S).plan[p], list_pieces(S, p)
    if count == 0:
        return False
    last = S.pieces[count - 1]
    earlier_arrive, round_trips_s = 0.0, last.acked - last.sent
    for number in range(count - 1):
        earlier_arrive = max(earlier_arrive, S.pieces[number].arrives)
        round_trips_s += S.pieces[number].acked - S.pieces[number].sent
    plan.pieces, plan.last_sent, plan.last_departs = count, last.sent, last.departs
    plan.earlier_arrive, plan.arrives = earlier_arrive, max(earlier_arrive, last.arrives)
    latest = S.pieces[last.acked_at_rank]
    plan.acked = latest.acked
    plan.round_trip_s = latest.acked - latest.sent if plan.is_random else round_trips_s / count
    return True


@kernel(b1, STATE, i8, f8, f8, inline=True)
def leaves_window_alone(S, p, window, flight):
    """Return whether a TCP message and the bytes in flight before it neither fill the window nor make it grow."""
    packet = S.packet[p]
    rules, total = S.transport[packet.transport], flight + packet.bytes
    fits = total + rules.segment <= min(int(window) * rules.segment, rules.window)
    return fits and 2.0 * total < window * rules.segment


@kernel(b1, STATE, i8, inline=True)
def changes_limit(S, p):
    """Return whether a timed message waits for a window that leaves slow start, or reaches the receive window. A plan
    names only one cause for that wait."""
    plan, c, direction = annex(S).plan[p], S.packet[p].connection, direction_of(S, p)
    if plan.last_sent == S.packet[p].sent:
        return False
    return limit_of_window(S, c, direction, plan.window) != limit_of_window(S, c, direction, plan.final_window)


@kernel(b1, STATE, i8, inline=True)
def time_message(S, p):
    """Fill in the plan of a message whose route and resources are known, and return whether it can have one."""
    packet, plan = S.packet[p], annex(S).plan[p]
    if packet.connection == NONE:
        time_one_piece(S, p)
        return True
    most_segments = PIECE_SEGMENTS if plan.is_random else PIECE_SEGMENTS * MAX_PIECES
    has_room = leaves_window_alone(S, p, plan.window, 0.0)
    if has_room and packet.segments <= most_segments:
        time_one_window(S, p)
    elif not has_room and plan.is_random and S.transport[packet.transport].most_idle > 0:
        return False  # a late acknowledgement could hold up the next message on its connection
    elif not time_pieces(S, p) or changes_limit(S, p):
        return False
    return not (plan.pieces > 1 and S.read_timeouts and outlasts_read_timeout(S, p))
