"""TCP data transfer in each direction of a connection: windows, ordering, acknowledgements and retransmission.

A message is split into packets as the window allows, and each acknowledgement releases more. A long message therefore
sends one window per round trip, with slow start and additive increase (RFC 5681). Any segment that was sent later and
arrives reveals a loss (RACK, RFC 8985). The fast retransmit halves the window; a timeout reduces it to one segment
(RFC 6298). Data is delivered in order, so a lost segment blocks later ones.

The model assumes perfect selective acknowledgements, that later acknowledgements cover lost ones, and no spurious
timeouts.
"""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.core.compiled.keys import NETWORK_BACK, NETWORK_OUT
from sim.kernel.rpc.responses import drop_response
from sim.kernel.state import codes, link_tables, payloads
from sim.kernel.state.bodies import body_bytes
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.lists import fifo_list
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import congestion, packets, routes, tracing
from sim.kernel.transport.congestion import grow_window, shrink_window, update_rtt

OUT, BACK = 0, 1
DUPLICATE_ACKS = 1
"""Number of later segments that trigger a fast retransmit."""
MAX_SEGMENTS = 8.0
"""Maximum segments per packet. As with segmentation offload, a window is sent in bursts with acknowledgements in
between."""
_MAX_ERROR_BYTES = 1000.0
"""An error carries a message instead of the content that was asked for."""
RESET_SALT, _TAIL_SALT = np.uint64(0x525354), np.uint64(0x5441494C)
append_sent, take_sent = fifo_list("first", "last", "next")
append_message, take_message = fifo_list("backlog_head", "backlog_tail", "next")


@kernel(i8, STATE, i8, i8)
def whole_message(S, row, kind):
    """Allocate a packet that holds a task's whole request, or its whole response if it succeeds."""
    task = S.task[row]
    server, client = S.instance[task.instance].node, packets.client_location(S, row)
    transport = S.channel[S.call[task.call].channel].transport
    if kind == codes.REQUEST:
        p = packets.new_packet(S, kind, transport, client, server, derive(task.fresh, NETWORK_OUT), task.index)
        S.packet[p].bytes = np.ceil(payloads.request_bytes(S, row))
    else:
        p = packets.new_packet(S, kind, transport, server, client, derive(task.fresh, NETWORK_BACK), task.index)
        S.packet[p].deaths = S.instance[task.instance].silent_deaths
        S.packet[p].bytes = np.ceil(payloads.response_bytes(S, row))
    S.packet[p].task = row
    S.packet[p].task_generation = task.generation
    return p


@kernel(f8, STATE, i8, i8, inline=True)
def streamed_bytes(S, row, kind):
    """Let proxies stream a message that is sent now, and return the bytes that do not travel with it."""
    edge = annex(S).edge_messages[S.task[row].edge]
    if kind == codes.REQUEST and edge.streams_uploads:
        call_compiled_unit(S, S.links_unit, link_tables.STREAM_UPLOAD, row, 0)
    elif kind == codes.RESPONSE and edge.is_forwarded:
        call_compiled_unit(S, S.links_unit, link_tables.STREAM_DOWNLOAD, row, 0)
    return body_bytes(S, row, kind)


@kernel(i8, STATE, i8, i8)
def new_message(S, row, kind):
    """Allocate the packet of a task's request or response, without the bytes that a worker or a proxy moves."""
    task, p = S.task[row], whole_message(S, row, kind)
    transport = S.packet[p].transport
    if kind == codes.RESPONSE and task.result != OK:
        S.packet[p].bytes = min(S.packet[p].bytes, _MAX_ERROR_BYTES) if task.result == codes.ERROR else 0.0
    elif S.links_unit:
        S.packet[p].bytes -= streamed_bytes(S, row, kind)
    is_unbuffered = S.links_unit != 0 and annex(S).edge_messages[task.edge].is_unbuffered != 0
    if is_unbuffered and (kind == codes.REQUEST or task.result == OK):
        S.packet[p].bytes = min(S.packet[p].bytes, routes.first_window_bytes(S, transport))
    if S.links_unit and annex(S).edge_messages[task.edge].max_rate > 0.0:
        annex(S).task_paced[row] = S.now
    packets.count_segments(S, p, transport)
    return p


@kernel(b1, STATE, i8)
def is_server_gone(S, c):
    """Return whether a connection's server has closed it, or has crashed since it was dialled."""
    connection = annex(S).connection[c]
    if connection.cause == codes.CLOSED_IDLE:
        return True
    server = S.instance[connection.server]
    return server.deaths != connection.server_deaths or server.silent_deaths != connection.server_silent


@kernel(b1, STATE, i8)
def follows_abandoned_packet(S, p):
    """Return whether an earlier packet in the same direction of the connection was abandoned."""
    packet = S.packet[p]
    return annex(S).connection[packet.connection].flow[OUT if packet.kind == codes.REQUEST else BACK].torn > 0


@kernel(void, STATE, i8)
def deliver_message(S, p):
    """Deliver a complete message to its receiver.

    It is dropped if part of it or earlier data was abandoned, or if the receiving process has crashed in the meantime.
    """
    packet = S.packet[p]
    if packet.task == NONE or S.task[packet.task].generation != packet.task_generation:
        return
    state = S.task[packet.task].state
    if packet.kind == codes.REQUEST and state == codes.FLYING:
        if packet.connection != NONE and (follows_abandoned_packet(S, p) or is_server_gone(S, packet.connection)):
            drop_response(S, packet.task)
            return
        schedule(S, S.now, DATA, codes.DELIVER, packet.task, packet.task_generation)
        if S.task[packet.task].recalled:
            schedule(S, S.now, DATA, codes.CANCEL, packet.task, packet.task_generation)
    elif packet.kind == codes.RESPONSE and state == codes.REPLYING:
        if packet.connection != NONE and follows_abandoned_packet(S, p):
            drop_response(S, packet.task)
            return
        schedule(S, S.now, DATA, codes.REPLY, packet.task, packet.task_generation)


# Sending ------------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8, f8)
def split_packet(S, p, taken):
    """Split off the first `taken` bytes of a message and return them as a new packet."""
    whole = S.packet[p]
    first = packets.new_packet(S, whole.kind, whole.transport, whole.sender, whole.receiver, whole.key, whole.index)
    packet = S.packet[first]
    packet.task = whole.task
    packet.task_generation = whole.task_generation
    packet.deaths = whole.deaths
    packet.bytes = taken
    packet.ends = 0
    whole.key = derive(whole.key, np.uint64(1))
    whole.bytes -= taken
    whole.begun = 1
    packets.attach_to_connection(S, first, whole.connection)
    packets.count_segments(S, first, packet.transport)
    packets.count_segments(S, p, packet.transport)
    return first


@kernel(void, STATE, i8, i8)
def drop_backlog_head(S, c, direction):
    """Drop the first message of a send backlog, which is unsent or partly sent."""
    p = take_message(annex(S).connection[c].flow[direction], S.packet)
    packets.drop_message(S, p)
    packets.free_packet(S, p)


@kernel(void, STATE, i8, i8)
def clear_backlog(S, c, direction):
    """Drop all unsent messages in one direction of a connection."""
    while annex(S).connection[c].flow[direction].backlog_head != NONE:
        drop_backlog_head(S, c, direction)


@kernel(i8, STATE, i8)
def _offer_to_links(S, p):
    """Return how a message goes on (`link_tables.AS_PACKETS` …). All but the last window of a large one may become a
    transfer, which later messages can overtake."""
    c = S.packet[p].connection
    if not S.links_unit or S.packet[p].bytes <= routes.first_window_bytes(S, S.packet[p].transport):
        return link_tables.AS_PACKETS
    if follows_abandoned_packet(S, p) or (S.packet[p].kind == codes.REQUEST and is_server_gone(S, c)):
        return link_tables.AS_PACKETS
    return packets.hand_to_links(S, link_tables.START_STREAM, p)


@kernel(void, STATE, i8, i8)
def send_backlog(S, c, direction):
    """Send as much of the backlog as the congestion and receive windows allow."""
    connection = annex(S).connection[c]
    flow, rules = connection.flow[direction], S.transport[connection.transport]
    while flow.backlog_head != NONE:
        p = flow.backlog_head
        packet = S.packet[p]
        if packets.has_sender_crashed(S, p):
            drop_backlog_head(S, c, direction)
            continue
        room = min(np.floor(flow.window) * rules.segment, rules.window) - flow.flight
        if packet.begun == 0 and S.task[packet.task].call == NONE:
            drop_backlog_head(S, c, direction)
            continue
        sending = _offer_to_links(S, p)
        if sending == link_tables.AFTER_DEPARTURE:
            break
        if sending == link_tables.AS_TRANSFER:
            take_message(flow, S.packet)
            connection.asked = 1  # a transfer has no packets in flight, but its connection is not idle
            continue
        piece = min(room, MAX_SEGMENTS * rules.segment)
        if piece < packet.bytes:
            if room < rules.segment:
                break
            p = split_packet(S, p, piece)
        else:
            take_message(flow, S.packet)
        append_sent(flow, S.packet, p)
        flow.flight += S.packet[p].bytes
        flow.busy = S.now
        S.packet[p].since = S.now
        packets.send_packet(S, p)
    tracing.trace_backlog(S, flow.backlog_head, direction)


@kernel(i8, STATE, i8, i8, i8, inline=True)
def begin_message(S, c, row, kind):
    """Return the packet of a task's message, and prepare its connection to send it."""
    p = new_message(S, row, kind)
    packets.attach_to_connection(S, p, c)
    direction = OUT if kind == codes.REQUEST else BACK
    connection = annex(S).connection[c]
    flow = connection.flow[direction]
    if direction == BACK:
        connection.asked = 0
    congestion.learn_ack_delay(S, c, BACK - direction)
    congestion.apply_samples(S, c, direction)
    if flow.flight <= 0.0 and flow.sampled_at <= S.now and S.now - flow.busy > flow.resend:
        flow.window = min(flow.window, S.transport[connection.transport].initial)
    return p


@kernel(void, STATE, i8, i8, i8)
def queue_message(S, c, p, direction):
    """Append a message to the backlog of its connection, and send as much as the windows allow."""
    flow = annex(S).connection[c].flow[direction]
    append_message(flow, S.packet, p)
    send_backlog(S, c, direction)
    if flow.backlog_head != NONE:  # it keeps this label until it is the first in the backlog
        tracing.trace_backlog(S, flow.backlog_tail, direction)


@kernel(void, STATE, i8)
def return_to_backlog(S, p):
    """Send what a message's transfer has left of it as packets."""
    packet = S.packet[p]
    c, direction = packet.connection, OUT if packet.kind == codes.REQUEST else BACK
    if annex(S).connection[c].state == codes.CLOSING or S.task[packet.task].generation != packet.task_generation:
        packets.discard_packet(S, p)
        return
    annex(S).connection[c].asked = direction == OUT
    append_message(annex(S).connection[c].flow[direction], S.packet, p)
    send_backlog(S, c, direction)


# Arrival ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def deliver_in_order(S, c, direction):
    flow = annex(S).connection[c].flow[direction]
    while flow.first != NONE and S.packet[flow.first].here:
        p = take_sent(flow, S.packet)
        packet = S.packet[p]
        packet.delivered = 1
        if packet.ends:
            deliver_message(S, p)
        if packet.known:
            packets.free_packet(S, p)


@kernel(b1, STATE, i8)
def _has_lost_only_its_tail(S, p):
    """Draw whether the lost segments of a packet are its last ones. All choices of them are equally likely."""
    packet, chance = S.packet[p], 1.0
    for count in range(packet.lost):
        chance *= (packet.lost - count) / (packet.segments - count)
    return uniform(derive(packets.hop_random_key(S, p), _TAIL_SALT), 0) < chance


@kernel(i8, STATE, i8)
def count_later_segments(S, p):
    """Return how many segments reveal the loss in a packet that has arrived in part, stopping at DUPLICATE_ACKS.

    These are its own, those of later packets, and those in the backlog, which its acknowledgement releases.
    """
    packet = S.packet[p]
    flow = annex(S).connection[packet.connection].flow[OUT if packet.kind == codes.REQUEST else BACK]
    arrived = int(flow.backlog_head != NONE or not _has_lost_only_its_tail(S, p))
    later = packet.next
    while later != NONE and arrived < DUPLICATE_ACKS:
        arrived += S.packet[later].here and S.packet[later].sent >= packet.sent
        later = S.packet[later].next
    return arrived


@kernel(void, STATE, i8, i8, f8)
def trigger_fast_retransmit(S, c, p, back):
    """Trigger a fast retransmit of the lost packets that were sent before packet `p`, whose arrival reveals them."""
    packet = S.packet[p]
    q = annex(S).connection[c].flow[OUT if packet.kind == codes.REQUEST else BACK].first
    while q != NONE and (q != p or packet.tries > 0):  # a retransmission is also later than the packets behind it
        other = S.packet[q]
        if q != p and other.waits and other.sent <= packet.sent:
            other.waits = 0
            if other.here:  # only its acknowledgement was lost, and this one echoes the later timestamp
                other.sent = packet.sent
            other.generation += 1
            schedule(S, S.now + back, DATA, codes.ACKED, q, other.generation)
        q = other.next


@kernel(void, STATE, i8)
def abandon_packet(S, p):
    """Stop retransmitting a packet. If it never arrived, all later data in its direction is discarded too."""
    packet = S.packet[p]
    c, direction = packet.connection, OUT if packet.kind == codes.REQUEST else BACK
    packets.drop_message(S, p)
    packet.known = 1
    if packet.delivered:
        packets.free_packet(S, p)
    else:
        if packet.here == 0:
            annex(S).connection[c].flow[direction].torn = 1
            clear_backlog(S, c, direction)
        packet.here = 1
        deliver_in_order(S, c, direction)


@kernel(void, STATE, i8)
def reset_unknown_connection(S, p):
    """Answer a segment for an unknown connection with a reset. If the reset is lost, the segment is retransmitted."""
    packet = S.packet[p]
    sender, receiver, key = packet.receiver, packet.sender, derive(packet.key, RESET_SALT)
    reset = packets.new_packet(S, codes.RESETTING, packet.transport, sender, receiver, key, packet.index)
    packets.attach_to_connection(S, reset, packet.connection)
    packets.ignore_packet(S, p)
    packets.send_packet(S, reset)


@kernel(void, STATE, i8)
def receive_data_packet(S, p):
    """Handle the segments of a data packet that reach its receiver, and schedule the acknowledgement."""
    packet = S.packet[p]
    if packets.is_host_down(S, packet.receiver):
        packets.lose_packet(S, p)
        return
    c = packet.connection
    if packet.kind == codes.REQUEST and is_server_gone(S, c):
        reset_unknown_connection(S, p)
        return
    back = packets.acknowledgement_latency(S, p)
    if packet.kind == codes.RESPONSE:
        annex(S).connection[c].heard = S.now
        annex(S).connection[c].read = S.now
    elif packet.here == 0:
        annex(S).connection[c].asked = 1
    annex(S).connection[c].flow[OUT if packet.kind == codes.REQUEST else BACK].arrived = S.now
    if packet.lost > 0:
        tracing.trace_loss(S, p, 0.0)
    if back >= 0.0:
        trigger_fast_retransmit(S, c, p, back)
    if packet.lost == 0 and packet.here == 0:
        tracing.trace_arrival(S, p, OUT if packet.kind == codes.REQUEST else BACK)
        packet.here = 1
        if back < 0.0:
            packets.schedule_retransmission(S, p)
        else:
            schedule(S, S.now + back, DATA, codes.ACKED, p, packet.generation)
        deliver_in_order(S, c, OUT if packet.kind == codes.REQUEST else BACK)
    elif back >= 0.0 and (packet.here or count_later_segments(S, p) >= DUPLICATE_ACKS):
        schedule(S, S.now + back, DATA, codes.ACKED, p, packet.generation)
    else:
        packets.schedule_retransmission(S, p)


@kernel(void, STATE, i8, i8)
def retransmit_lost_segments(S, p, direction):
    """Retransmit a packet's lost segments, and remove the others from the bytes in flight."""
    packet = S.packet[p]
    connection = annex(S).connection[packet.connection]
    left = np.ceil(packet.bytes * packet.lost / packet.segments)
    connection.flow[direction].flight -= packet.bytes - left
    packet.bytes = left
    packet.segments = packet.lost
    packet.tries += 1
    packets.send_packet(S, p)


@kernel(void, STATE, i8)
def receive_ack(S, p):
    """Handle a packet's acknowledgement at its sender: update the window, and retransmit any lost segments."""
    packet = S.packet[p]
    c, direction = packet.connection, OUT if packet.kind == codes.REQUEST else BACK
    flow = annex(S).connection[c].flow[direction]
    if direction == OUT:
        annex(S).connection[c].heard = S.now
    if packet.here:
        grow_window(S, c, direction, packet.bytes)
        flow.flight -= packet.bytes
        flow.has_probed = 0
        update_rtt(S, c, direction, S.now - packet.sent + flow.ack_delay)  # timestamps also measure a retransmission
        packet.known = 1
        if packet.delivered:
            packets.free_packet(S, p)
        send_backlog(S, c, direction)
    elif packets.has_sender_crashed(S, p):
        abandon_packet(S, p)
    else:
        shrink_window(S, p, direction, 0.0)
        retransmit_lost_segments(S, p, direction)
        send_backlog(S, c, direction)
