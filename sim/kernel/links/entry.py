"""The entry points of the model of bandwidth. The kernel and the transport call them by address."""

import numpy as np

from sim.core.compiled.jit import CompilationUnit, kernel, void
from sim.kernel.links import (
    backlogs,
    buffers,
    messages,
    proxies,
    reservations,
    resources,
    sharing,
    streams,
    timers,
    transfers,
)
from sim.kernel.state import codes, link_tables, payloads
from sim.kernel.state.bodies import body_bytes, body_under_way, upload_before_proxy
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets, parcels, routes


@kernel(void, STATE)
def handle_due_transfers(S):
    timers.forget_fired_timers(S)
    while S.transfers.used > 0:
        t = annex(S).transfer_heap[0]
        transfer = annex(S).transfer[t]
        if transfer.due > S.now:
            break
        if transfer.ends <= S.now:
            messages.complete_transfer(S, t)
        elif transfer.expires <= S.now:
            messages.interrupt_transfer(S, t)
        elif transfer.grows <= S.now:
            transfers.grow_window(S, t)
        else:
            buffers.handle_limit(S, t)


@kernel(void, STATE)
def review_transfers(S):
    for t in range(S.transfers.length):
        if annex(S).envelope[annex(S).transfer[t].packet].transfer == t + 1:
            messages.review_transfer(S, t)


@kernel(void, STATE)
def read_gauges(S):
    resources.write_gauges(S)
    for position in range(S.transfers.used):
        transfers.charge_progress(S, annex(S).transfer_heap[position])


LINKS_UNIT = CompilationUnit("links")


@LINKS_UNIT.entry(*HOOK)
def handle_link_operation(address, row, key, value, amount, operation):
    """Handle an event or an operation.

    - SEND: the packet `row` leaves its sender. The result is 0 if it may depart at once.
    - RESERVE, FIND_WAIT: plan the message, or the handshake packet, `row`. The result is 0 if it cannot have a plan.
    - GIVE_BACK: the last `value` pieces of the planned message `row` have not been sent.
    - START_STREAM: the packet `row` is a large message in a TCP backlog. The result says how it goes on.
    - APPEND: the parcel `row` belongs to the stream `value`. The result has the bits of its wait in seconds.
    - ABORT: the caller of the attempt `row` has stopped waiting for it.
    - SET_CAPACITY: the resource `row` now sends `amount` bytes per second.
    - REVIEW: the network has changed, or a process has crashed.
    - READ_GAUGES: the gauges and the usages will be read.
    - STREAM_UPLOAD, STREAM_DOWNLOAD: the attempt `row` sends a message, which a proxy may forward at once.
    - HOLD_REQUEST, HOLD_RESPONSE: a message of the attempt `row` has arrived. The result is 1 if it waits for a body.
    """
    S, result = state_at(address), 0
    if link_tables.STREAM_UPLOAD <= operation <= link_tables.HOLD_RESPONSE:
        return proxies.handle_proxy_operation(S, row, operation)
    if operation == link_tables.RESERVE:
        return 1 if reservations.reserve_path(S, row) else 0
    if operation == link_tables.FIND_WAIT:
        return 1 if reservations.find_wait(S, row) else 0
    if operation == link_tables.SEND:
        is_waiting = S.packet[row].kind == codes.PEER_PACKET and streams.waits_in_stream(S, row)
        result = 1 if is_waiting or messages.send(S, row) else 0
    elif operation == codes.TRANSFER_DUE:
        handle_due_transfers(S)
    elif operation == codes.DRAINED:
        resources.end_draining(S, row)
    elif operation == codes.STREAM_FREE:
        streams.resume_stream(S, row)
    elif operation == link_tables.START_STREAM:
        result = backlogs.offer_message(S, row)
    elif operation == link_tables.APPEND:
        result = np.float64(streams.append_to_stream(S, row, value)).view(np.int64)
    elif operation == link_tables.ABORT:
        messages.abort_transfer(S, annex(S).task_transfer[row] - 1)
    elif operation == link_tables.SET_CAPACITY:
        resources.set_capacity(S, row, amount)
    elif operation == link_tables.GIVE_BACK:
        reservations.give_back(S, row, value)
    elif operation == link_tables.REVIEW:
        review_transfers(S)
    else:
        read_gauges(S)
        return 0
    sharing.rebalance(S)
    return result


@LINKS_UNIT.entry(*HOOK)
def run_body_step(address, row, key, value, amount, operation):
    """Let the task `row` receive its request or send its response, apart from the first window, which travels as the
    message itself. Return 1 if the task now waits."""
    S = state_at(address)
    task = S.task[row]
    is_upload = S.step[task.pc].a != 0
    task.pc += 1
    is_unbuffered = S.links_unit != 0 and annex(S).edge_messages[task.edge].is_unbuffered != 0
    if not is_unbuffered or S.edge[task.edge].route != codes.BY_NETWORK:
        return 0
    owner = NONE if annex(S).edge_messages[task.edge].streams_uploads or not is_upload else upload_before_proxy(S, row)
    if not is_upload and body_under_way(S, row) != NONE:
        owner = row
    if owner != NONE:  # it runs this step again when the body that a proxy streams has arrived
        task.state = codes.IN_IO
        if proxies.wait_for_body(S, row, owner, codes.STEP, 0.0):
            task.pc -= 1
            return 1
    size_bytes = payloads.request_bytes(S, row) if is_upload else payloads.response_bytes(S, row)
    size_bytes -= body_bytes(S, row, codes.REQUEST if is_upload else codes.RESPONSE)
    transport = 0 if task.call == NONE else S.channel[S.call[task.call].channel].transport
    size_bytes -= routes.first_window_bytes(S, transport)
    if size_bytes <= 0.0:
        return 0
    if task.call == NONE:  # the caller has closed its connection
        task.pc = codes.FAILED_PC
        return 0
    if not is_upload:
        proxies.stream_download(S, row)
    client, server = packets.client_location(S, row), S.instance[task.instance].node
    p = parcels.new_parcel(S, client if is_upload else server, server if is_upload else client, size_bytes, task.edge)
    packet, envelope = S.packet[p], annex(S).envelope[p]
    packet.task, packet.task_generation, packet.key, packet.transport = row, task.generation, task.fresh, transport
    messages.address_to_task(S, p, not is_upload)
    envelope.event, envelope.slot, envelope.generation = codes.STEP, row, task.generation
    task.state = codes.IN_IO
    packets.send_packet(S, p)
    return 1


@LINKS_UNIT.entry(*HOOK)
def run_backpressure_step(address, row, key, value, amount, operation):
    """Hold the task `row`, which has sent its response, while the proxies before it cannot take the rest of that.
    Return 1 if the task now waits, and then runs this step again."""
    S = state_at(address)
    task = S.task[row]
    if S.links_unit != 0 and annex(S).edge_messages[task.edge].is_unbuffered != 0:
        if task.call == NONE and payloads.response_bytes(S, row) > proxies.SEND_BUFFER_BYTES:
            task.pc = codes.FAILED_PC  # the proxy has closed its connection
            return 0
        task.state = codes.IN_IO
        if proxies.wait_for_slow_client(S, row, codes.STEP, proxies.SEND_BUFFER_BYTES):
            return 1
    task.pc += 1
    return 0
