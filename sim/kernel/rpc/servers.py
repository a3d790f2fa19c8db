"""End the requests (tasks) at a server by completion, cancellation or crash. `sim.kernel.rpc.admission` starts them."""

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.resources.processors import (
    adjust_running_bursts,
    dequeue_task,
    remove_running_burst,
    update_accounting,
)
from sim.kernel.rpc import tied_requests, versions
from sim.kernel.rpc.admission import count_unserved_request, finish_handler, remove_from_instance
from sim.kernel.rpc.caches import clear_caches
from sim.kernel.rpc.call_completion import cancel_attempts, cancel_call, cancel_mirrored_calls, resume_task
from sim.kernel.rpc.channels import reset_channel
from sim.kernel.rpc.filters import reset_filter_state
from sim.kernel.rpc.responses import drop_response, send_response
from sim.kernel.state import client_tables, codes, path_codes, payloads, reactions
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.effect_tables import TASK_KILLED
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.rows import detach_from_instance, free_task, signal_control_plane
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import trace_event


@kernel(void, STATE, i8, i8, i8)
def send_behaviour_signal(S, kind, row, outcome):
    """Notify Python about a task that runs a user-written handler (a behaviour). For SIGNAL_DONE, `row` is the branch.

    A branch may run a behaviour of its own, such as a `guard` among the steps of a `lock`.
    """
    operation = S.task[row].operation if kind == codes.SIGNAL_DONE else NONE
    task = row if operation == NONE else S.task[row].parent
    signal_control_plane(S, kind, task, S.task[task].generation, operation, outcome)


# Cancellation -------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def cancel_current_step(S, row):
    """Cancel a task's current step, locally and, by a cancel message, at its callee.

    A service that declares `stop` only closes its connection, which not every callee notices.
    """
    task = S.task[row]
    if task.state == codes.ON_CPU:
        remove_running_burst(S, row)
    elif task.state in (codes.CPU_WAIT, codes.QUEUED, codes.INTERRUPTED):
        update_accounting(S, task.instance)
        dequeue_task(S, task.instance, row)
    elif task.state == codes.HELD_BACK:
        update_accounting(S, task.instance)
        S.instance[task.instance].held_back -= 1
    elif task.state == codes.IN_CALL:
        only_closes = S.service[S.instance[task.instance].service].caller_reaction == reactions.STOP
        if only_closes and not S.edge[S.call[task.awaits].edge].recalls:
            cancel_attempts(S, task.awaits, 0)
        cancel_call(S, task.awaits, 1)
    elif task.state == codes.IN_BEHAVIOUR:
        send_behaviour_signal(S, codes.SIGNAL_GONE, row, codes.CANCELLED)
    elif task.state == codes.AT_CHANNEL:
        call_compiled_unit(S, S.go_channels, codes.WITHDRAW, row, 0)


@kernel(void, STATE, i8)
def cancel_branches(S, row):
    """Cancel the concurrent branches of a request handler recursively, using their concatenated sibling lists as the
    worklist."""
    branch = S.task[row].first_branch
    S.task[row].first_branch = NONE
    while branch != NONE:
        cancel_current_step(S, branch)
        detach_from_instance(S, branch)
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
def handle_cancel(S, row):
    """Handle a cancel message at an instance: end its task without a response, unless its service carries on.

    If the caller is still waiting, a tied copy has started elsewhere. The task is then cancelled only if it has not
    started.
    """
    task = S.task[row]
    if task.call != NONE:
        if task.state == codes.QUEUED:
            update_accounting(S, task.instance)
            dequeue_task(S, task.instance, row)
            remove_from_instance(S, row, codes.CANCELLED)
            send_response(S, row, codes.CANCELLED)
        else:
            tied_requests.receive_tied_cancel(S, row)
        return
    if task.state == codes.FLYING or task.state == codes.REPLYING or task.state == codes.SILENT:
        return
    reaction = S.service[S.instance[task.instance].service].caller_reaction
    has_started = task.state != codes.QUEUED and task.state != codes.HELD_BACK
    if reaction == reactions.CONTINUE or (reaction == reactions.SKIP_QUEUED and has_started):
        return
    cancel_branches(S, row)
    cancel_current_step(S, row)
    finish_handler(S, row, codes.CANCELLED)
    free_task(S, row)


# Ends ---------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def detach_branches(S, row):
    """Detach the concurrent branches of a request handler from it, so that they continue independently."""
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
    """Finish a concurrent branch of a request handler, and resume the handler if its parallel step is now decided.

    For a behaviour's operation, signal the outcome of its last step, or of the whole body, to the control plane. A Go
    channel work item has no parent and releases its worker instead.
    """
    if S.task[row].holds_worker:
        call_compiled_unit(S, S.go_channels, codes.WORK_DONE, row, succeeded)
        return
    parent, operation = S.task[row].parent, S.task[row].operation
    detach_from_instance(S, row)
    if parent != NONE:
        unlink_branch(S, row)
        trace_event(S, path_codes.BRANCH_ENDS, row, succeeded)
        if succeeded and S.task[row].lacks_reply:
            S.task[parent].lacks_reply = 1
        if S.has_payloads:
            payloads.return_from_branch(S, row, succeeded)
        if S.carries_versions and succeeded and S.task[row].key == S.task[parent].key:  # a version is of one key
            S.task_versions[parent].received = S.task_versions[row].received
            versions.add_to_response(S, parent, S.task_versions[row].response)
        if operation > NONE:
            if succeeded == codes.BODY:
                S.task[row].result = OK
            elif not succeeded and S.task[row].result == OK:
                S.task[row].result = codes.ERROR
            send_behaviour_signal(S, codes.SIGNAL_DONE, row, S.task[row].result)
    if operation < codes.UNREPORTED:
        outcome = OK if succeeded else codes.ERROR
        signal_control_plane(S, codes.SIGNAL_MESSAGE, 0, 0, codes.UNREPORTED - operation, outcome)
    free_task(S, row)
    if parent == NONE or operation != NONE:
        return
    waiting = S.task[parent]
    waiting.join_open -= 1
    waiting.join_needed -= succeeded
    decided = waiting.join_needed == 0
    if decided or waiting.join_open < max(waiting.join_needed, 1):
        if S.step[waiting.pc].b:
            cancel_branches(S, parent)
        else:
            detach_branches(S, parent)
        resume_task(S, parent, decided)


@kernel(void, STATE, i8, i8, inline=True)
def end_task(S, row, succeeded):
    """Finish a request handler (a task) that has run all its steps."""
    if S.task[row].edge == NONE:
        end_branch(S, row, succeeded)
        return
    detach_branches(S, row)
    outcome = OK if succeeded else codes.ERROR
    finish_handler(S, row, outcome)
    send_response(S, row, outcome)


# Crash --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8, inline=True)
def kill_task(S, row, silent):
    """Kill a task whose instance has crashed."""
    task = S.task[row]
    trace_event(S, path_codes.TASK_DIES, row, 0)
    call_compiled_unit(S, S.effects_unit, TASK_KILLED, row, 0)
    if task.state == codes.IN_CALL:
        if not silent and S.edge[S.call[task.awaits].edge].is_watched:  # the host closes the process's connections
            cancel_attempts(S, task.awaits, 1)
        cancel_call(S, task.awaits, 0)
    elif task.state == codes.IN_BEHAVIOUR:
        send_behaviour_signal(S, codes.SIGNAL_GONE, row, codes.KILLED)
    if task.edge == NONE:
        free_task(S, row)
        return
    count_unserved_request(S, row, codes.KILLED)
    task.generation += 1
    task.first_branch = NONE
    task.holds_worker = 0
    if silent:
        drop_response(S, row)
    else:
        send_response(S, row, codes.RESET)


@kernel(void, STATE, i8, i8)
def crash_instance(S, host, silent):
    """Kill all tasks of an instance, in order of admission. If `silent`, its host is down too and callers get no
    reset."""
    update_accounting(S, host)
    instance = S.instance[host]
    if silent:
        instance.silent_deaths += 1
    else:
        instance.deaths += 1
    call_compiled_unit(S, S.jobs_unit, codes.KILL_JOBS, host, 0)
    row = instance.first_resident
    while row != NONE:
        following = S.task[row].resident_next
        kill_task(S, row, silent)
        row = following
    instance.closed = 0
    instance.first_resident = NONE
    instance.last_resident = NONE
    annex(S).slots[host].opening = 0
    instance.top = NONE
    instance.queue_head = NONE
    instance.queue_tail = NONE
    instance.loop_head = NONE
    instance.loop_tail = NONE
    instance.queue_length = 0
    instance.waiting_bursts = 0
    instance.held_back = 0
    instance.busy_workers = 0
    instance.in_system = 0
    instance.batcher = 0
    instance.memory_filled = 0.0
    adjust_running_bursts(S, host, -instance.running)
    if instance.service == NONE:
        return
    for channel in range(instance.channels, instance.channels + S.service[instance.service].channel_count):
        if S.channel[channel].active > 0:
            cancel_mirrored_calls(S, host)
        if S.channel[channel].client != 0:
            reset_channel(S, channel)
    for cell in range(instance.cells, instance.cells + S.service[instance.service].cell_count):
        reset_filter_state(S, cell)
    clear_caches(S, host)
    call_compiled_unit(S, S.clients_unit, client_tables.CRASHED, host, min(silent, 1))
    call_compiled_unit(S, S.transport_unit, codes.DIED, host, silent)
    if S.service[instance.service].go_channel_count:
        call_compiled_unit(S, S.go_channels, codes.CLEAR_CHANNELS, host, 0)
