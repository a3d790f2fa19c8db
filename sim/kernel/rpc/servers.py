"""The end of a server's tasks: completion, cancellation and crashes. `sim.kernel.rpc.admission` starts them."""

from __future__ import annotations

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.resources.processors import (
    change_running,
    leave_processor,
    settle,
    unqueue,
)
from sim.kernel.rpc import tied_requests
from sim.kernel.rpc.admission import (  # noqa: F401 (re-exported)
    NO_SLO,
    admit,
    ask_limit,
    ask_limits,
    begin,
    choose_next,
    deliver,
    depart,
    has_room,
    interrupt,
    least_important,
    leave,
    let_in,
    line_up,
    passes_limits,
    rank_of,
    release_worker,
    seat,
    take,
    turn_away,
)
from sim.kernel.rpc.caches import empty_caches
from sim.kernel.rpc.call_completion import drop_call, drop_copies, resume
from sim.kernel.rpc.channels import reset_channel
from sim.kernel.rpc.filters import reset_cell
from sim.kernel.rpc.responses import answer, fall_silent
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.hooks import ask
from sim.kernel.state.rows import free_task, move_out, tell_control
from sim.kernel.state.tables import STATE


@kernel(void, STATE, i8, i8, i8)
def signal(S, kind, row, outcome):
    """Tell the control plane about a behaviour's task (`row`: the branch, for SIGNAL_DONE). A branch may be in a
    behaviour of its own, as with a `guard` among the steps of a `lock`."""
    operation = S.task[row].operation if kind == codes.SIGNAL_DONE else NONE
    task = row if operation == NONE else S.task[row].parent
    tell_control(S, kind, task, S.task[task].generation, operation, outcome)


# Cancellation -------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def stop(S, row):
    """Cancel what a task does at the moment, here and (by message) at its callee."""
    task = S.task[row]
    if task.state == codes.ON_CPU:
        leave_processor(S, row)
    elif task.state in (codes.CPU_WAIT, codes.QUEUED, codes.INTERRUPTED):
        settle(S, task.instance)
        unqueue(S, task.instance, row)
    elif task.state == codes.HELD_BACK:
        settle(S, task.instance)
        S.instance[task.instance].held_back -= 1
    elif task.state == codes.IN_CALL:
        drop_call(S, task.awaits, 1)
    elif task.state == codes.IN_BEHAVIOUR:
        signal(S, codes.SIGNAL_GONE, row, codes.CANCELLED)
    elif task.state == codes.AT_PIPE:
        ask(S, S.pipes, codes.WITHDRAW, row, 0)


@kernel(void, STATE, i8)
def cancel_branches(S, row):
    """Cancel a task's branches, and theirs. The worklist is their sibling lists, strung together."""
    branch = S.task[row].first_branch
    S.task[row].first_branch = NONE
    while branch != NONE:
        stop(S, branch)
        move_out(S, branch)
        rest = S.task[branch].sibling_next
        inner = S.task[branch].first_branch
        if inner != NONE:
            last = inner
            while S.task[last].sibling_next != NONE:
                last = S.task[last].sibling_next
            S.task[last].sibling_next = rest
            rest = inner
        free_task(S, branch)
        branch = rest


@kernel(void, STATE, i8, inline=True)
def cancel(S, row):
    """A cancel message reaches the instance: its task, if it still runs there, goes without an answer.

    If the caller still waits, a tied copy has begun elsewhere. Then the task goes only if it has not begun yet.
    """
    task = S.task[row]
    if task.call != NONE:
        if task.state == codes.QUEUED:
            settle(S, task.instance)
            unqueue(S, task.instance, row)
            leave(S, row, codes.CANCELLED)
            answer(S, row, codes.CANCELLED)
        else:
            tied_requests.hear(S, row)
        return
    if task.state == codes.FLYING or task.state == codes.REPLYING or task.state == codes.SILENT:
        return
    cancel_branches(S, row)
    stop(S, row)
    depart(S, row, codes.CANCELLED)
    free_task(S, row)


# Ends ---------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def detach_branches(S, row):
    """Let a task's branches run on by themselves."""
    branch = S.task[row].first_branch
    while branch != NONE:
        S.task[branch].parent = NONE
        branch = S.task[branch].sibling_next
    S.task[row].first_branch = NONE


@kernel(void, STATE, i8, inline=True)
def unlink_branch(S, row):
    task = S.task[row]
    if task.sibling_previous == NONE:
        S.task[task.parent].first_branch = task.sibling_next
    else:
        S.task[task.sibling_previous].sibling_next = task.sibling_next
    if task.sibling_next != NONE:
        S.task[task.sibling_next].sibling_previous = task.sibling_previous


@kernel(void, STATE, i8, i8)
def end_branch(S, row, succeeded):
    """A branch has run its steps: the join may be decided. Of an operation, the control plane hears what became of its
    last step, or of the whole, if it is a body of steps. Work out of a channel has no parent, but a worker."""
    if S.task[row].holds_worker:
        ask(S, S.pipes, codes.WORK_DONE, row, succeeded)
        return
    parent, operation = S.task[row].parent, S.task[row].operation
    move_out(S, row)
    if parent != NONE:
        unlink_branch(S, row)
        if operation != NONE:
            if succeeded == codes.BODY:
                S.task[row].result = OK
            elif not succeeded and S.task[row].result == OK:
                S.task[row].result = codes.ERROR
            signal(S, codes.SIGNAL_DONE, row, S.task[row].result)
    free_task(S, row)
    if parent == NONE or operation != NONE:
        return
    waiting = S.task[parent]
    waiting.join_open -= 1
    waiting.join_needed -= succeeded
    decided = waiting.join_needed == 0
    if decided or waiting.join_open < waiting.join_needed:
        if S.step[waiting.pc].b:
            cancel_branches(S, parent)
        else:
            detach_branches(S, parent)
        resume(S, parent, decided)


@kernel(void, STATE, i8, i8)
def end_task(S, row, succeeded):
    """A task falls off its program's end."""
    if S.task[row].edge == NONE:
        end_branch(S, row, succeeded)
        return
    detach_branches(S, row)
    outcome = OK if succeeded else codes.ERROR
    depart(S, row, outcome)
    answer(S, row, outcome)


# Crash --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8, inline=True)
def kill(S, row, silent):
    """A task dies with its instance."""
    task = S.task[row]
    if task.state == codes.IN_CALL:
        drop_call(S, task.awaits, 0)
    elif task.state == codes.IN_BEHAVIOUR:
        signal(S, codes.SIGNAL_GONE, row, codes.KILLED)
    if task.edge == NONE:
        free_task(S, row)
        return
    turn_away(S, row, codes.KILLED)
    task.generation += 1
    task.first_branch = NONE
    task.holds_worker = 0
    if silent:
        fall_silent(S, row)
    else:
        answer(S, row, codes.RESET)


@kernel(void, STATE, i8, i8)
def crash_instance(S, host, silent):
    """Everything at an instance ends, in order of admission; silent: its host is dead too, and nobody is told."""
    settle(S, host)
    instance = S.instance[host]
    if silent:
        instance.silent_deaths += 1
    else:
        instance.deaths += 1
    row = instance.first_resident
    while row != NONE:
        following = S.task[row].resident_next
        kill(S, row, silent)
        row = following
    instance.closed = 0
    instance.first_resident = NONE
    instance.last_resident = NONE
    instance.top = NONE
    instance.queue_head = NONE
    instance.queue_tail = NONE
    instance.loop_head = NONE
    instance.loop_tail = NONE
    instance.queue_length = 0
    instance.held_back = 0
    instance.busy_workers = 0
    instance.in_system = 0
    instance.memory_filled = 0.0
    change_running(S, host, -instance.running)
    if instance.service == NONE:
        return
    for channel in range(instance.channels, instance.channels + S.service[instance.service].channel_count):
        if S.channel[channel].active > 0:
            drop_copies(S, host)
        if S.channel[channel].client != 0:
            reset_channel(S, channel)
    for cell in range(instance.cells, instance.cells + S.service[instance.service].cell_count):
        reset_cell(S, cell)
    empty_caches(S, host)
    ask(S, S.wire, codes.DIED, host, silent)
    if S.service[instance.service].pipe_count:
        ask(S, S.pipes, codes.EMPTY_PIPES, host, 0)
