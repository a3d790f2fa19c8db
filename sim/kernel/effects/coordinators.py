"""Sagas and two-phase commits: their progress, and their recovery after the task that ran them has died.

Both run their forward steps as one branch, so `join_needed` is 0 afterwards if all of these succeeded. Work that is
found undecided at recovery is aborted.
"""

import numpy as np

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.effects.log import (
    CONTINUES,
    append_for_task,
    assign_task,
    enter_block,
    has_crashed_since,
    is_running,
    item_of_task,
    leave_block,
    live_instance,
    log_of,
    newest_of_task,
    older_entry,
    sleep,
    start_background_task,
)
from sim.kernel.effects.visibility import shares_keys
from sim.kernel.state import effect_tables as fx
from sim.kernel.state.codes import FAILED_PC, NONE, OK_PC
from sim.kernel.state.request_tables import STEP
from sim.kernel.state.rows import is_instance_up
from sim.kernel.state.tables import STATE, TASKS, annex

ONE = np.uint64(1)


@kernel(void, STATE, i8, i8, i8, i8)
def begin(S, row, kind, block, position):
    e = enter_block(S, row, kind, block)
    log_of(S)[e].next, log_of(S)[e].position = S.effects.open, position
    S.effects.open = e


@kernel(void, STATE, i8, STEP)
def begin_saga(S, row, step):
    """Start a saga. With a log there is one per item: a duplicate succeeds only if the original has completed."""
    log = log_of(S)
    e = newest_of_task(S, row) if annex(S).effect_block[step.b].store != NONE else 0
    while e != 0:
        has_begun = log[e].state == fx.OPEN or log[e].position != 0
        if log[e].kind == fx.SAGA and log[e].item == item_of_task(S, row) and shares_keys(S, e, step.b) and has_begun:
            is_complete = log[e].state == fx.COMMITTED
            append_for_task(S, row, fx.SKIPPED if is_complete else fx.REJECTED, step.b)
            S.task[row].pc = step.d if is_complete else FAILED_PC
            return
        e = older_entry(S, e)
    begin(S, row, fx.SAGA, step.b, 0)


@kernel(void, STATE, i8, i8)
def end_saga(S, row, e):
    """Complete a saga, or fail its handler and compensate in the background."""
    task, saga = S.task[row], log_of(S)[e]
    leave_block(S, row)
    if task.join_needed == 0:
        saga.state, saga.ended = fx.COMMITTED, S.now
        return
    saga.state, task.pc = fx.ABORTED, FAILED_PC
    if saga.position == 0:
        saga.ended = S.now
    else:
        assign_task(S, e, start_background_task(S, task.instance, e, saga.position))


@kernel(i8, STATE, i8, i8)
def end_compensation(S, row, e):
    """Repeat a compensation that has failed, or go on to the one for the stage before."""
    task, saga = S.task[row], log_of(S)[e]
    block = annex(S).effect_block[saga.subject]
    if task.join_needed != 0:
        saga.epoch += 1
        if saga.epoch != block.attempts:
            task.pc = saga.position
            task.visit += ONE
            return sleep(S, row, block.interval)
        append_for_task(S, row, fx.ABANDONED, saga.subject)
    saga.position, saga.epoch = task.pc, 0
    return CONTINUES


@kernel(void, STATE, i8, i8)
def end_second_phase(S, row, e):
    """Answer with the decision. If a participant has not confirmed it, recovery sends it again."""
    task, coordinator = S.task[row], log_of(S)[e]
    leave_block(S, row)
    coordinator.task = NONE
    if task.join_needed == 0:
        coordinator.ended = S.now
    if coordinator.epoch:  # this is a recovery, which has no handler to continue
        task.pc = OK_PC
    elif coordinator.state != fx.COMMITTED:
        task.pc = FAILED_PC


@kernel(i8, STATE, i8, STEP)
def run_coordinator_step(S, row, step):
    task, e = S.task[row], abs(annex(S).task_context[row])
    entry = log_of(S)[e]
    if step.a == fx.BEGIN_SAGA:
        begin_saga(S, row, step)
    elif step.a == fx.BEGIN_STAGE:
        entry.position = step.d
    elif step.a == fx.END_SAGA:
        end_saga(S, row, e)
    elif step.a == fx.END_COMPENSATION:
        return end_compensation(S, row, e)
    elif step.a == fx.CLOSE_SAGA:
        entry.ended, task.pc = S.now, OK_PC
    elif step.a == fx.BEGIN_VOTING:
        begin(S, row, fx.COORDINATOR, step.b, step.d)
    elif step.a == fx.DECIDE:
        entry.state = fx.COMMITTED if task.join_needed == 0 else fx.ABORTED
        annex(S).task_context[row] = -e
    elif step.a == fx.END_SECOND_PHASE:
        end_second_phase(S, row, e)
    else:
        if entry.kind == fx.SAGA or entry.epoch == 0:
            append_for_task(S, row, fx.RECOVERED, entry.subject)
        if entry.kind == fx.COORDINATOR:
            annex(S).task_context[row], entry.epoch = -e, 1
        task.pc = entry.position
    return CONTINUES


@kernel(void, STATE, i8)
def recover(S, e):
    """Continue a saga or two-phase commit whose task has died.

    With a log in a database, any instance can. Without one, a saga is lost with its process, and a two-phase commit
    waits until its own instance is up again.
    """
    entry = log_of(S)[e]
    block = annex(S).effect_block[entry.subject]
    if entry.state == fx.OPEN:
        entry.state = fx.ABORTED
    if entry.position == 0 or (entry.kind == fx.SAGA and block.store == NONE and has_crashed_since(S, e)):
        entry.ended = S.now
        return
    host = entry.instance if block.store == NONE else live_instance(S, block.service, e + int(S.now))
    if host != NONE and is_instance_up(S, host):
        assign_task(S, e, start_background_task(S, host, e, block.restart))


@kernel(void, STATE)
def recover_all(S):
    """Recover all unfinished work whose task has died, and drop finished work from the list."""
    log, e = log_of(S), S.effects.open
    S.effects.open = 0
    while e != 0:
        following = log[e].next
        if log[e].ended == np.inf:
            log[e].next, S.effects.open = S.effects.open, e
            if not is_running(S, log[e].task, log[e].generation) and S.tasks.used < TASKS // 4:
                recover(S, e)
        e = following
