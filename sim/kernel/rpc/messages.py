"""The calls and CPU work of a `sim.Process`. Python keeps the data; the kernel knows each message by its number.

An operation runs in a branch of the request that caused it. Background work has a branch without a parent. Messages
with an odd number are one-way: their end is not signalled.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.resources.processors import start_burst
from sim.kernel.rpc.call_completion import cancel_attempts, finish_call, resume_task
from sim.kernel.rpc.calls import new_call_for_step, start_call
from sim.kernel.rpc.servers import detach_branches
from sim.kernel.state import codes, path_codes, payloads
from sim.kernel.state.codes import NONE
from sim.kernel.state.effect_tables import TASK_STARTS_ITEM
from sim.kernel.state.events import wake_task
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.requests import take_given_key
from sim.kernel.state.rows import attach_to_instance, new_branch, new_task
from sim.kernel.state.tables import STATE, annex


@kernel(i8, STATE, i8, i8, i8)
def new_operation(S, owner, generation, number):
    """Return a branch of the task `owner`, or background work at the instance `owner` if `generation` is -1."""
    if generation != NONE:
        row = new_branch(S, owner)
    else:
        row = new_task(S)
        task = S.task[row]
        task.edge, task.client_instance, task.source = NONE, NONE, NONE
        task.instance, task.depth, task.index, task.due = owner, 0, number, np.inf
        task.key = np.uint64(number)
        task.measured = S.cohort_start <= S.now <= S.cohort_end
        task.fresh = task.kept = derive(S.lookup_key, np.uint64(owner))
        if S.given_request[0]:
            task.source, task.index, task.measured = S.given_request[0] - 1, S.given_request[1], S.given_request[2]
            S.given_request[0] = 0
            annex(S).task_payload[row].item = S.given_item[0]
        if S.effects_unit:
            annex(S).task_context[row] = 0
        call_compiled_unit(S, S.tracer, path_codes.BACKGROUND_BEGINS, row, 0)
        attach_to_instance(S, row)
    S.task[row].result, S.task[row].visit = codes.OK, np.uint64(number)
    return row


@kernel(void, STATE, i8, i8, f8)
def start_work(S, row, message, work):
    S.task[row].pc, S.task[row].operation = codes.OK_PC, codes.UNREPORTED - message
    start_burst(S, row, work)


@kernel(void, STATE, i8, i8, i8, i8)
def send_message(S, row, pc, message, pinned):
    """Make the call of the step `pc`, to the instance with the ordinal `pinned`, or -1 for the balancer's choice."""
    task = S.task[row]
    task.pc, task.operation, task.state = pc, codes.UNREPORTED, codes.IN_CALL
    task.key = take_given_key(S, task.key)
    if S.given_item[1] != 0:
        call_compiled_unit(S, S.effects_unit, TASK_STARTS_ITEM, row, S.given_item[1])
        S.given_item[1] = 0
    task.awaits = new_call_for_step(S, row)
    call = S.call[task.awaits]
    call.task, call.message, call.pinned = row, message, pinned
    payloads.start_payload(annex(S).call_payload[task.awaits], message, S.given_bytes)
    start_call(S, task.awaits)


@kernel(void, STATE, i8, i8, f8)
def give_up(S, message, outcome, before):
    """End the call of a message, and of all one-way messages that were sent before a time. No server is told."""
    for row in range(S.calls.length):
        call = S.call[row]
        if call.message > 0 and (call.message == message or (call.message & 1 and call.started < before)):
            cancel_attempts(S, row, 0)
            finish_call(S, row, outcome)


@kernel(void, STATE, i8, i8, i8)
def start_steps(S, row, pc, message):
    """Run the steps at `pc`. Their end is that of the message."""
    S.task[row].pc, S.task[row].operation, S.task[row].state = pc, codes.UNREPORTED - message, codes.IN_IO
    wake_task(S, row)


@kernel(void, STATE, i8, i8, i8, f8)
def end_coroutine(S, row, succeeded, reply, reply_bytes):
    """Go on with the next step. The coroutine's unfinished operations continue on their own."""
    payload = annex(S).task_payload[row]
    if reply or payload.reply == 0:
        payload.reply, payload.reply_bytes = reply, reply_bytes
    detach_branches(S, row)
    resume_task(S, row, succeeded)
