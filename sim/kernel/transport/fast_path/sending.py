"""Send a request or a response: with a plan if its path is healthy, and otherwise as packets."""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.rpc.latency import network_site
from sim.kernel.state import codes, link_tables
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets, streams
from sim.kernel.transport.congestion import update_rtt
from sim.kernel.transport.fast_path import routes, timing, waits
from sim.kernel.transport.fast_path.arrival import append_plan
from sim.kernel.transport.fast_path.expansion import expand_flow
from sim.kernel.transport.routes import AT_ONCE


@kernel(b1, STATE, i8, inline=True)
def has_own_limit(S, row):
    """Return whether an interface or the call's bandwidth can limit an attempt's messages."""
    task = S.task[row]
    if annex(S).edge_messages[task.edge].max_rate > 0.0:
        return True
    if routes.has_interface(S, S.instance[task.instance].node, task.instance):
        return True
    return routes.has_interface(S, packets.client_location(S, row), task.client_instance)


@kernel(b1, STATE, i8)
def make_plan(S, p):
    """Fill in the plan of a message, and take its bandwidth. Return False if it needs packets."""
    packet, plan = S.packet[p], annex(S).plan[p]
    packet.sent, plan.is_random = S.now, 0
    health = routes.survey_route(S, p, False)
    if health == routes.UNHEALTHY:
        return False
    if packet.connection != NONE:
        if routes.survey_route(S, p, True) == routes.UNHEALTHY:
            return False
        plan.window = annex(S).connection[packet.connection].flow[timing.direction_of(S, p)].window
    has_window = annex(S).edge_messages[S.task[packet.task].edge].has_window != 0
    if S.links_unit and (health == routes.LIMITED or has_window or has_own_limit(S, packet.task)):
        return packets.hand_to_links(S, link_tables.RESERVE, p) != 0
    plan.buffer_s = plan.byte_s = plan.forwarding_byte_s = 0.0
    return timing.time_message(S, p)


@kernel(void, STATE, i8, inline=True)
def start_plan(S, p):
    S.packet[p].is_planned = 1
    if S.task[S.packet[p].task].path:
        waits.trace_main_wait(S, p)
    schedule(S, annex(S).plan[p].arrives, DATA, codes.ARRIVAL, p, S.packet[p].generation)


@kernel(b1, STATE, i8, i8, inline=True)
def takes_no_time(S, row, kind):
    """Return whether a message without a connection arrives at once, so that nothing can happen to it on its way."""
    task = S.task[row]
    client, server = packets.client_location(S, row), S.instance[task.instance].node
    sender, receiver = (client, server) if kind == codes.REQUEST else (server, client)
    site, goal = network_site(S, sender), network_site(S, receiver)
    if site != NONE and goal != NONE and (sender == receiver or annex(S).route[site * S.sites + goal] != AT_ONCE):
        return False
    if S.needs_packets or (S.impairments and routes.is_impaired(S, sender, receiver)):
        return False
    is_reported = S.read_timeouts and annex(S).edge_messages[task.edge].is_forwarded
    return not (is_reported or (S.links_unit and has_own_limit(S, row)))


@kernel(void, STATE, i8, i8)
def send_without_connection(S, row, kind):
    """Send a task's request or response by the transport `ideal` or `udp`."""
    if takes_no_time(S, row, kind):
        schedule(S, S.now, DATA, codes.DELIVER if kind == codes.REQUEST else codes.REPLY, row, S.task[row].generation)
        return
    p = streams.new_message(S, row, kind)
    if routes.has_plan_row(S, p) and make_plan(S, p):
        start_plan(S, p)
    else:
        packets.send_packet(S, p)


@kernel(b1, STATE, i8, i8, inline=True)
def is_flow_clear(S, p, direction):
    """Return whether nothing on a message's connection can hold it up, or is held up by it."""
    packet = S.packet[p]
    connection = annex(S).connection[packet.connection]
    flow = connection.flow[direction]
    if flow.backlog_head != NONE or flow.torn or flow.window_resource or connection.state != codes.OPEN:
        return False
    if packets.is_host_down(S, packet.sender) or packets.is_host_down(S, packet.receiver):
        return False
    if streams.is_server_gone(S, packet.connection):
        return False
    is_alone = S.transport[packet.transport].streams == 1 and flow.flight == 0.0 and flow.first == NONE
    return is_alone or timing.leaves_window_alone(S, p, flow.window, flow.flight)


@kernel(void, STATE, i8, i8)
def sample_early_round_trips(S, p, direction):
    """Update the retransmission timeout from all pieces of a message that was just timed, except the last to be
    acknowledged. Their mean would hide the variance of random latencies, on which that timeout rests."""
    c = S.packet[p].connection
    for rank in range(annex(S).plan[p].pieces - 1):
        piece = S.pieces[S.pieces[rank].acked_at_rank]
        update_rtt(S, c, direction, piece.acked - piece.sent + annex(S).connection[c].flow[direction].ack_delay)


@kernel(void, STATE, i8, i8, i8)
def send_on_connection(S, c, row, kind):
    """Send a task's request or response through a connection."""
    p = streams.begin_message(S, c, row, kind)
    direction = timing.direction_of(S, p)
    if not (routes.has_plan_row(S, p) and is_flow_clear(S, p, direction) and make_plan(S, p)):
        expand_flow(S, c, direction)
        streams.queue_message(S, c, p, direction)
        return
    flow, plan = annex(S).connection[c].flow[direction], annex(S).plan[p]
    if flow.first_plan != NONE:  # TCP delivers in order
        plan.arrives = max(plan.arrives, annex(S).plan[flow.last_plan].arrives)
    if plan.is_random:
        sample_early_round_trips(S, p, direction)
    append_plan(flow, S.packet, p)
    flow.flight += S.packet[p].bytes
    flow.busy = S.now
    S.planned_packets += plan.pieces - 1
    start_plan(S, p)
