"""The entry points of the effects unit: one for the kernel, and one for the control plane."""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import CompilationUnit, i8, kernel, u8, void
from sim.kernel.effects import transactions
from sim.kernel.effects.coordinators import recover_all, run_coordinator_step
from sim.kernel.effects.items import enter_item, run_item_step
from sim.kernel.effects.log import (
    CONTINUES,
    WAITS,
    append,
    append_for_task,
    enter_block,
    is_handler,
    leave_block,
    log_of,
    newest_entry,
    newest_of_task,
    owner_of,
    sleep,
)
from sim.kernel.effects.outbox import restart_relay, run_relay_step
from sim.kernel.effects.verdicts import check_requests, mark_unfinished
from sim.kernel.effects.visibility import coordinator_of, current_state, deciding_entry
from sim.kernel.state import effect_tables as fx
from sim.kernel.state import path_codes
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import trace_event
from sim.kernel.state.tracing import trace_if

RECOVER, COUNT_UNFINISHED, CHECK_REQUESTS, STATE_OF, DECIDED_BY, NEWEST_ENTRY, BEGIN_LOCKED, END_LOCKED = range(8)
COORDINATOR_OF = 8
"""Operations of the control plane."""


@kernel(i8, STATE, i8, inline=True)
def run_step(S, row):
    """Run a task's instruction, and return whether the task now waits."""
    if S.effect_log_full:
        return sleep(S, row, 0.0)
    step = S.step[S.task[row].pc]
    S.task[row].pc += 1
    if step.a == fx.RECORD_EFFECT:
        transactions.record_effect(S, row, step.b)
    elif step.a == fx.RECORD_UNDO:
        S.effects.has_undos = 1
        log_of(S)[append_for_task(S, row, fx.UNDO, step.b)].state = step.d
    elif step.a == fx.INSERT_ROW:
        S.effects.has_rows = 1
        e = append_for_task(S, row, fx.OUTBOX_ROW, step.b)
        entry = log_of(S)[e]
        trace_if(S, S.task[row].path, path_codes.ROW_INSERTED, e, row)
        identity = derive(derive(S.task[row].kept, step.salt), S.task[row].visit)
        entry.position, entry.epoch = step.d, np.int64(identity >> np.uint64(33))
    elif step.a == fx.BEGIN:
        enter_block(S, row, fx.TRANSACTION, step.b)
    elif step.a == fx.CLAIM_KEY:
        return transactions.claim_key(S, row, step)
    elif step.a == fx.SEND_COMMIT:
        transactions.send_commit(S, row, step)
    elif step.a == fx.LEAVE_BLOCK:
        leave_block(S, row)
    elif step.a == fx.APPLY_COMMIT:
        transactions.apply_commit(S, row)
    elif step.a >= fx.ENTER_ITEM:
        run_item_step(S, row, step)
    else:
        return run_relay_step(S, row, step) if step.a >= fx.AWAIT_ROWS else run_coordinator_step(S, row, step)
    return CONTINUES


@kernel(void, STATE, i8, i8, i8, inline=True)
def follow_call(S, row, operation, outcome):
    """Log the start or the answer of a measured request that can have effects, or one of its failed attempts."""
    call, log = S.call[row], log_of(S)
    owner = owner_of(call.source, call.measured)
    if not call.measured:
        return
    if operation == fx.ATTEMPT_FAILED:
        if not S.effect_log_full and newest_entry(S, owner, call.index) != 0:
            log[append(S, owner, call.index, fx.FAILED_ATTEMPT, call.edge)].state = outcome
    elif annex(S).edge_effects[call.edge] != 0:
        if operation == fx.REQUESTED:
            annex(S).call_entry[row] = append(S, owner, call.index, fx.REQUEST, call.edge)
            S.effects.requests += 1
        else:
            request = log[annex(S).call_entry[row]]
            request.ended, request.state = S.now, outcome


@kernel(i8, STATE, i8, i8)
def end_locked_transaction(S, row, commits):
    """End the transaction of a `lock` step. Return ABORTED, COMMITTED, or PREPARED if its locks must stay held."""
    log, t = log_of(S), annex(S).task_context[row]
    leave_block(S, row)
    if not commits or not (transactions.merge_into_outer(S, t) or transactions.commit_or_prepare(S, t)):
        log[t].state = fx.ABORTED
        return fx.ABORTED
    coordinator = coordinator_of(S, t)
    return fx.PREPARED if coordinator != 0 and log[coordinator].state == fx.OPEN else fx.COMMITTED


EFFECTS_UNIT = CompilationUnit("effects")


@EFFECTS_UNIT.entry(*HOOK)
def handle_effect_operation(address, row, key, value, unused, operation):
    """Handle a notification from the kernel. `row` is a task or a call, and `value` an outcome or an item number."""
    S = state_at(address)
    if operation == fx.RUN_STEP:
        kind = S.step[S.task[row].pc].kind
        while S.step[S.task[row].pc].kind == kind:
            trace_event(S, path_codes.STEP_BEGINS, row, 0)
            if run_step(S, row):
                return WAITS
        return CONTINUES
    if operation == fx.TASK_STARTS_ITEM:
        enter_item(S, S.task[row], annex(S).task_payload[row], value)
    elif operation == fx.CALL_STARTS_ITEM:
        enter_item(S, S.call[row], annex(S).call_payload[row], value)
    elif operation != fx.TASK_KILLED:
        follow_call(S, row, operation, value)
    elif not S.effect_log_full and is_handler(S, row) and newest_of_task(S, row) != 0:
        append_for_task(S, row, fx.CRASH, 0)
    return 0


@EFFECTS_UNIT.entry(i8, u8, i8, i8, i8, u8)
def control_effects(address, operation, row, value, array):
    """Carry out an operation of the control plane. `row` is a log entry or a task."""
    S = state_at(address)
    S.goes_on = 0
    if operation == COUNT_UNFINISHED:
        return mark_unfinished(S, 0)
    if operation == CHECK_REQUESTS:
        return check_requests(S, array, np.uint64(value))
    if operation == STATE_OF:
        return current_state(S, row)
    if operation == DECIDED_BY:
        return deciding_entry(S, row)
    if operation == COORDINATOR_OF:
        return coordinator_of(S, row)
    if operation == NEWEST_ENTRY:
        return newest_entry(S, log_of(S)[row].owner, log_of(S)[row].index)
    if operation == BEGIN_LOCKED:
        return enter_block(S, row, fx.TRANSACTION, value)
    if operation == END_LOCKED:
        return end_locked_transaction(S, row, value)
    recover_all(S)
    for block in range(S.effects.blocks):
        if annex(S).effect_block[block].batch:
            restart_relay(S, annex(S).effect_block[block])
    return 0
