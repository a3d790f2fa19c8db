"""Note when the bytes of an attempt move, for its read timeout (`sim.kernel.rpc.read_timeouts`).

Bytes move as packets, or as a continuous flow: a transfer, or a large message at the transmitter of a `first_come`
link. A request that fits into one packet does not count, because its sender has written it at once.

A proxy passes bytes on as it gets them. So the bytes of a forwarded attempt also count for the attempts before it, as
long as their paths work. The body of a streamed message takes that role once the rest of the message is on its way.
"""

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.rpc.latency import network_site
from sim.kernel.state import codes, payloads
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets


@kernel(i8, STATE, i8)
def attempt_of_packet(S, p):
    """Return the attempt whose request or response a packet carries, or -1."""
    packet = S.packet[p]
    if packet.task == NONE or (packet.kind > codes.RESPONSE and packet.kind != codes.PARCEL):
        return NONE
    if packet.is_body and S.task[packet.task].state != codes.REPLYING:
        return NONE
    return packet.task if S.task[packet.task].generation == packet.task_generation else NONE


@kernel(b1, STATE, i8)
def can_respond(S, row):
    """Return whether the path from an attempt's server to its client works."""
    client, server = packets.client_location(S, row), S.instance[S.task[row].instance].node
    return network_site(S, client) == NONE or packets.is_reachable(S, server, client)


@kernel(b1, STATE, i8, inline=True)
def is_watched(S, row):
    """Return whether the progress of an attempt can matter to a read timeout, its own or one before a proxy."""
    edge = S.task[row].edge
    return S.edge[edge].read_timeout > 0.0 or annex(S).edge_messages[edge].is_forwarded != 0


@kernel(void, STATE, i8, b1, f8)
def note_bytes_at(S, p, is_continuous, time_s):
    """Note that bytes of a packet have moved at `time_s`. Continuous ones keep moving until `end_flow`."""
    carrier = attempt_of_packet(S, p) if S.read_timeouts else NONE
    row, is_passed_on = carrier, True
    while row != NONE:
        progress = annex(S).progress[row]
        if is_passed_on:
            progress.moved = max(progress.moved, time_s)
            if is_continuous:
                progress.carrier, progress.carrier_generation = carrier + 1, S.task[carrier].generation
        elif progress.carrier == carrier + 1:
            progress.moved, progress.carrier = S.now, 0
        row = payloads.attempt_before_proxy(S, row)
        if row == NONE or not is_watched(S, row):
            return
        is_passed_on = is_passed_on and can_respond(S, row)


@kernel(void, STATE, i8, b1, inline=True)
def note_bytes(S, p, is_continuous):
    note_bytes_at(S, p, is_continuous, S.now)


@kernel(void, STATE, i8)
def end_flow(S, carrier):
    """Note that the continuous flow of an attempt, if it has one, has ended."""
    row = carrier if S.read_timeouts else NONE
    while row != NONE:
        progress = annex(S).progress[row]
        if progress.carrier == carrier + 1:
            progress.moved, progress.carrier = S.now, 0
        row = payloads.attempt_before_proxy(S, row)


@kernel(void, STATE, i8)
def note_arrival(S, p):
    """Note a packet that has reached its receiver, possibly with some segments lost."""
    packet = S.packet[p]
    if packet.connection == NONE:
        end_flow(S, attempt_of_packet(S, p))
    is_rest_of_request = packet.kind == codes.REQUEST and packet.ends != 0 and packet.lost == 0
    if not (is_rest_of_request or packet.here != 0 or packets.is_host_down(S, packet.receiver)):
        note_bytes(S, p, False)
