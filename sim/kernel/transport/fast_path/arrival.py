"""Deliver a planned message, and leave its connection as its packets and their acknowledgements would have."""

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.lists import fifo_list
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets, progress
from sim.kernel.transport.fast_path import waits
from sim.kernel.transport.fast_path.timing import direction_of
from sim.kernel.transport.streams import OUT

append_plan, take_plan = fifo_list("first_plan", "last_plan", "next")


@kernel(void, STATE, i8, i8, f8, inline=True)
def note_arrival(S, c, direction, time_s):
    """Let the receiver of a direction have got a packet at `time_s`."""
    connection = annex(S).connection[c]
    connection.flow[direction].arrived = max(connection.flow[direction].arrived, time_s)
    if direction == OUT:
        connection.asked = 1
    else:
        connection.heard, connection.read = max(connection.heard, time_s), max(connection.read, time_s)


@kernel(void, STATE, i8, inline=True)
def acknowledge_at_once(S, p):
    """Apply the acknowledgements of a message now, although they are still on their way."""
    packet, plan = S.packet[p], annex(S).plan[p]
    connection, direction = annex(S).connection[packet.connection], direction_of(S, p)
    flow = connection.flow[direction]
    if plan.final_window > plan.window:
        flow.window = plan.final_window
    flow.flight -= packet.bytes
    flow.has_probed = 0
    if direction == OUT:
        connection.heard = max(connection.heard, plan.acked)
    packets.free_packet(S, p)


@kernel(void, STATE, i8, inline=True)
def arrive_on_connection(S, p):
    packet, plan = S.packet[p], annex(S).plan[p]
    connection, direction = annex(S).connection[packet.connection], direction_of(S, p)
    flow = connection.flow[direction]
    take_plan(flow, S.packet)
    S.planned_packets -= plan.pieces - 1
    flow.busy = max(flow.busy, plan.last_sent)
    flow.queued_s, flow.latency_s = plan.last_departs - plan.last_sent, S.now - plan.last_departs
    note_arrival(S, packet.connection, direction, S.now)
    if S.read_timeouts and (direction != OUT or plan.pieces > 1):
        progress.note_bytes_at(S, p, False, plan.earlier_arrive if direction == OUT else S.now)
    flow.sampled_s, flow.sampled_at = plan.round_trip_s, plan.acked
    flow.samples += 1 if plan.is_random else plan.pieces
    # Without multiplexing, the next message in this direction is a reply to the reply. It comes no earlier than the
    # acknowledgement, or with random latencies finds room beside this one. One packet takes little of a window.
    if S.transport[packet.transport].streams == 1 or (connection.streams <= 1 and plan.pieces == 1):
        acknowledge_at_once(S, p)
    else:
        flow.samples -= 1  # the event has one of its own
        packet.here, packet.delivered, packet.sent = 1, 1, max(plan.acked, S.now) - plan.round_trip_s
        schedule(S, max(plan.acked, S.now), DATA, codes.ACKED, p, packet.generation)


@kernel(b1, STATE, i8, i8)
def arrive(S, p, generation):
    """End the plan of a message, and return whether its task gets it now. The packet's row may be free afterwards."""
    packet = S.packet[p]
    if packet.generation != generation:
        return False
    c = packet.connection
    if c != NONE:
        flow = annex(S).connection[c].flow[direction_of(S, p)]
        if flow.first != NONE or flow.torn:  # it has overtaken packets, and has to wait for them
            call_compiled_unit(S, S.transport_unit, codes.EXPAND_CONNECTION, c, 0)
            return False
    task = S.task[packet.task]
    if task.path:
        waits.trace_waits_so_far(S, p)
    packet.is_planned = 0
    if c == NONE:
        if S.read_timeouts and packet.kind == codes.RESPONSE:
            progress.note_bytes_at(S, p, False, S.now)
        packets.free_packet(S, p)
    else:
        arrive_on_connection(S, p)
    if task.generation != packet.task_generation:
        return False
    if packet.kind == codes.RESPONSE:
        return task.state == codes.REPLYING
    if task.state == codes.FLYING and task.recalled:
        schedule(S, S.now, DATA, codes.CANCEL, packet.task, packet.task_generation)
    return task.state == codes.FLYING
