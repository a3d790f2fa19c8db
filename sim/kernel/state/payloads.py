"""Pass the arguments and results of processes along calls and tasks. Python keeps the data; these are its numbers.

A task gives its arguments to its branches and to the calls of its steps. Its result is the last one that they returned.
A payload also carries the size of a batch, and the flow and the item of its work.
Callers check `S.has_payloads` first.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import f8, i8, kernel, u8, void
from sim.core.distributions import sample
from sim.kernel.state.codes import ERROR, NONE, OK
from sim.kernel.state.effect_tables import CALL_STARTS_ITEM
from sim.kernel.state.hooks import call_compiled_unit, distribution_data
from sim.kernel.state.tables import STATE, annex

REQUEST_FOLLOWS, RESPONSE_FOLLOWS, REQUEST_GROWS = 1, 2, 4
"""The bits of `edge_sizing`: a size is that of the content, or the larger of that and the edge's own."""
REQUEST_SIZE_SALT, RESPONSE_SIZE_SALT = np.uint64(0x53495A4531), np.uint64(0x53495A4532)


@kernel()
def start_payload(payload, message, request_bytes):
    payload.message, payload.request_bytes = message, request_bytes
    payload.reply, payload.reply_bytes, payload.children = 0, 0.0, 0


@kernel()
def clear_payload(payload, flow):
    start_payload(payload, 0, 0.0)
    payload.items, payload.flow, payload.item = 1, flow, 0


@kernel()
def pass_arguments(parent, child):
    start_payload(child, parent.message, parent.request_bytes)
    child.items, child.flow, child.item = parent.items, parent.flow, parent.item
    parent.children += 1


@kernel(void, STATE, i8, i8, inline=True)
def load_delivery(S, call_row, m):
    """Give the call that delivers a queue's message its key, its content and its item."""
    S.call[call_row].key = S.message[m].key
    if S.has_payloads:
        annex(S).call_payload[call_row].message = annex(S).delivery[m].payload
        annex(S).call_payload[call_row].item = annex(S).delivery[m].item
        number = annex(S).edge_item[S.call[call_row].edge]
        if number != 0:
            call_compiled_unit(S, S.effects_unit, CALL_STARTS_ITEM, call_row, number)


@kernel(void, STATE, i8, i8, i8)
def return_from_attempt(S, call_row, row, outcome):
    call = annex(S).call_payload[call_row]
    call.reply = 0
    if row != NONE and outcome in (OK, ERROR):
        call.reply, call.reply_bytes = annex(S).task_payload[row].reply, annex(S).task_payload[row].reply_bytes


@kernel()
def pass_result(child, parent, is_only_attempt):
    """Pass a result up. It becomes negative if other work for the same message may have had an effect."""
    if child.reply:
        is_alone = is_only_attempt and parent.children == 1
        parent.reply, parent.reply_bytes = child.reply if is_alone else -abs(child.reply), child.reply_bytes


@kernel(void, STATE, i8, i8)
def return_from_call(S, call_row, outcome):
    """Give the result of a step's call to its task. That of a process's call goes to the code instead."""
    call = S.call[call_row]
    if call.message == NONE and (outcome == OK or not S.step[S.task[call.task].pc].optional):
        pass_result(annex(S).call_payload[call_row], annex(S).task_payload[call.task], call.attempt <= 1)


@kernel(void, STATE, i8, i8)
def return_from_branch(S, row, succeeded):
    parent = annex(S).task_payload[S.task[row].parent]
    if succeeded or parent.reply == 0:
        pass_result(annex(S).task_payload[row], parent, True)


@kernel(i8, STATE, i8)
def attempt_before_proxy(S, row):
    """Return the attempt that a proxy has forwarded as this one, or -1 if its caller is no proxy."""
    if not annex(S).edge_messages[S.task[row].edge].is_forwarded or S.task[row].call == NONE:
        return NONE
    handler = S.call[S.task[row].call].task
    while handler != NONE and S.task[handler].edge == NONE:  # a branch
        handler = S.task[handler].parent
    return handler


@kernel(i8, STATE, i8)
def attempt_before_proxies(S, row):
    """Return the attempt that proxies have forwarded as this one, or this one if its caller is no proxy."""
    earlier = attempt_before_proxy(S, row)
    while earlier != NONE:
        row, earlier = earlier, attempt_before_proxy(S, earlier)
    return row


@kernel(f8, STATE, i8, i8, u8)
def drawn_bytes(S, row, distribution, salt):
    """Return a size from a distribution. All attempts of a call have the same, on both sides of a proxy."""
    task = S.task[attempt_before_proxies(S, row)]
    return max(sample(S.distribution[distribution], distribution_data(S), derive(task.kept, salt), task.index), 1.0)


@kernel(f8, STATE, i8, inline=True)
def request_bytes(S, row):
    edge = S.task[row].edge
    if annex(S).edge_messages[edge].request_sizes:
        return drawn_bytes(S, row, annex(S).edge_messages[edge].request_sizes - 1, REQUEST_SIZE_SALT)
    content = annex(S).task_payload[row].request_bytes if S.has_payloads else 0.0
    if content and annex(S).edge_sizing[edge] & REQUEST_FOLLOWS:
        return content
    if content and annex(S).edge_sizing[edge] & REQUEST_GROWS and S.task[row].carries != NONE:
        return max(content, S.edge[edge].request_bytes)
    return S.edge[edge].request_bytes


@kernel(f8, STATE, i8, inline=True)
def response_bytes(S, row):
    edge = S.task[row].edge
    if annex(S).edge_messages[edge].response_sizes:
        return drawn_bytes(S, row, annex(S).edge_messages[edge].response_sizes - 1, RESPONSE_SIZE_SALT)
    content = annex(S).task_payload[row].reply_bytes if S.has_payloads else 0.0
    return content if content and annex(S).edge_sizing[edge] & RESPONSE_FOLLOWS else S.edge[edge].response_bytes
