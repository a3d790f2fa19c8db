"""Go channels between the workers of an instance, and the kernel's entry point to them.

The rules are those of Go 1.24 (`src/runtime/chan.go`, `select.go`). A send hands its work to a waiting worker;
otherwise the work goes into the buffer; otherwise the sender blocks. Work is received in FIFO order. When the buffer
has room again, the work of the longest-blocked sender moves into it. A select chooses at random among the ready cases.

A `go_channel` row is one channel in one instance. Its list holds the buffered work, followed by the work of blocked
senders. All workers that range over a channel are identical, so idle workers are only counted. A work item is a task
row that a worker runs; it belongs to the request that sent it. This module is compiled separately from the main loop.
"""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import CompilationUnit, b1, f8, i8, kernel, u8, void
from sim.core.compiled.keys import step_key
from sim.kernel.messaging.work_items import accept_work_item, count_work_item
from sim.kernel.resources.processors import update_accounting
from sim.kernel.rpc.call_completion import resume_task
from sim.kernel.state import codes
from sim.kernel.state.codes import AT_CHANNEL, IN_IO, IN_WORK, LATE, NONE, STEP
from sim.kernel.state.events import schedule, wake_task
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.rows import detach_from_instance, free_task, new_subtask
from sim.kernel.state.tables import STATE, annex

SELECT_TIMER = -1
"""Sentinel in the field `step.d` that marks a handler instruction as the timeout case of a Go `select`."""
WORK_SALT = np.uint64(0x574F524B)
"""Salt that derives the random key of a worker's next choice from the key of its last work item."""
add_last, unlink_work = doubly_linked_list("head", "tail", "next", "previous")

# A channel's work list ----------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def append_work_item(S, p, row):
    """Append a work item to a channel."""
    channel = S.go_channel[p]
    workers = S.instance[channel.workers]
    update_accounting(S, channel.workers)
    workers.in_system += 1
    workers.queue_length += 1
    add_last(channel, S.task, row)
    channel.length += 1


@kernel(void, STATE, i8, i8)
def remove_work_item(S, p, row):
    """Remove a work item from any position in a channel."""
    channel = S.go_channel[p]
    update_accounting(S, channel.workers)
    S.instance[channel.workers].queue_length -= 1
    if channel.parked == row:
        channel.parked = S.task[row].next
    unlink_work(channel, S.task, row)
    channel.length -= 1


# Senders ------------------------------------------------------------------------------------------------------------


@kernel(b1, STATE, i8)
def can_send(S, p):
    """Return whether a send to this channel can proceed without blocking."""
    workers = S.instance[S.go_channel[p].workers]
    return workers.busy_workers < workers.workers or S.go_channel[p].length < S.go_channel[p].buffer


@kernel(b1, STATE, i8)
def is_reply_awaited(S, row):
    """Return whether a task still waits for the reply to this work item."""
    work = S.task[row]
    return work.carries != NONE and S.task[work.carries].generation == work.carries_generation


@kernel(i8, STATE, i8, i8)
def new_work_item(S, sender, p):
    """Create the work item that a task sends into a channel.

    If the sender is itself a worker, the original sender's reply also waits for the new item.
    """
    step = S.step[S.task[sender].pc]
    row = new_subtask(S, sender)
    work = S.task[row]
    work.visit = derive(S.task[sender].visit, step.salt)
    work.pc = S.go_channel[p].entry
    work.holds_worker = p + 1
    work.state = AT_CHANNEL
    work.sibling_next = NONE
    work.carries = NONE
    annex(S).job[row].flow = NONE
    root = sender
    while S.task[root].parent != NONE:
        root = S.task[root].parent
    if step.b:
        work.carries = sender
        work.carries_generation = S.task[sender].generation
    elif S.task[root].edge == NONE and S.task[root].holds_worker:
        work.carries = S.task[root].carries
        work.carries_generation = S.task[root].carries_generation
    return row


@kernel(void, STATE, i8, i8)
def resume_sender(S, sender, row):
    """Resume a task whose send on a Go channel was accepted: it runs its next step, or waits for the worker's reply."""
    task = S.task[sender]
    accept_work_item(S, row)
    if S.step[task.pc].b:
        task.state = IN_WORK
        task.join_open = 1
        task.join_needed = 0
        return
    if is_reply_awaited(S, row):
        S.task[S.task[row].carries].join_open += 1
    task.pc += 1
    wake_task(S, sender)


@kernel(void, STATE, i8, f8)
def adjust_active_workers(S, sender, by):
    """Adjust the number of active workers when a worker blocks on a send or resumes. A blocked worker is not idle."""
    task = S.task[sender]
    if task.edge == NONE and task.holds_worker:
        workers = S.go_channel[task.holds_worker - 1].workers
        update_accounting(S, workers)
        S.instance[workers].share += by


@kernel(void, STATE, i8, i8)
def withdraw_blocked_send(S, sender, taken):
    """Unblock a task that is blocked sending on Go channels, and withdraw all work items that it offered except `taken`
    (-1 for none)."""
    adjust_active_workers(S, sender, 1.0)
    row = S.task[sender].awaits
    S.task[sender].awaits = NONE
    while row != NONE:
        work = S.task[row]
        following = work.sibling_next
        if row != taken:
            if work.holds_worker:
                remove_work_item(S, work.holds_worker - 1, row)
                S.instance[S.go_channel[work.holds_worker - 1].workers].in_system -= 1
            detach_from_instance(S, row)
            free_task(S, row)
        row = following


@kernel(void, STATE, i8)
def block_sender(S, sender):
    """Block a task because none of the Go channels in its `select` is ready, and offer its work item to all of them
    until its timeout."""
    task = S.task[sender]
    step = S.step[task.pc]
    task.state = AT_CHANNEL
    task.awaits = NONE
    adjust_active_workers(S, sender, -1.0)
    if step.x > 0.0:
        clock = new_subtask(S, sender)
        S.task[clock].state = IN_IO
        S.task[clock].pc = step.d
        S.task[clock].awaits = sender
        S.task[clock].sibling_next = NONE
        task.awaits = clock
        schedule(S, S.now + step.x, LATE, STEP, clock, S.task[clock].generation)
    for case in range(step.a, step.a + step.c):
        p = S.instance[task.instance].go_channels + S.branch[case].pc
        row = new_work_item(S, sender, p)
        S.task[row].awaits = sender
        S.task[row].sibling_next = task.awaits
        task.awaits = row
        append_work_item(S, p, row)
        if S.go_channel[p].parked == NONE:
            S.go_channel[p].parked = row


@kernel(void, STATE, i8)
def take_fallback_branch(S, sender):
    """Continue a sender with its fallback steps, because no channel accepted its work."""
    task = S.task[sender]
    step = S.step[task.pc]
    task.pc = S.branch[step.a + step.c].pc
    wake_task(S, sender)


@kernel(void, STATE, i8, i8)
def enqueue_work(S, sender, p):
    """Put a task's work into a ready channel, and start a worker if one is idle."""
    row = new_work_item(S, sender, p)
    resume_sender(S, sender, row)
    append_work_item(S, p, row)
    workers = S.instance[S.go_channel[p].workers]
    if workers.busy_workers < workers.workers:
        workers.busy_workers += 1
        workers.share += 1.0
        start_next_work_item(S, p)


@kernel(void, STATE, i8)
def run_send_step(S, row):
    """Run a task's send step, or handle the timeout of a blocked sender."""
    task = S.task[row]
    step = S.step[task.pc]
    if step.d == SELECT_TIMER:
        sender = task.awaits
        withdraw_blocked_send(S, sender, NONE)
        take_fallback_branch(S, sender)
        return
    channels, ready = S.instance[task.instance].go_channels, 0
    for case in range(step.a, step.a + step.c):
        ready += can_send(S, channels + S.branch[case].pc)
    if ready == 0:
        if step.x == 0.0:
            take_fallback_branch(S, row)
        else:
            block_sender(S, row)
        return
    chosen = int(uniform(step_key(task.fresh, step.salt, task.visit), 0) * ready)
    for case in range(step.a, step.a + step.c):
        p = channels + S.branch[case].pc
        if can_send(S, p):
            if chosen == 0:
                enqueue_work(S, row, p)
                return
            chosen -= 1


# Workers ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def start_next_work_item(S, p):
    """Start a worker on a channel's oldest work item, and unblock the first blocked sender."""
    channel = S.go_channel[p]
    row, moved = channel.head, channel.parked
    if moved != NONE:
        channel.parked = S.task[moved].next
    remove_work_item(S, p, row)
    wake_task(S, row)
    if moved != NONE:
        sender = S.task[moved].awaits
        S.task[moved].awaits = NONE
        withdraw_blocked_send(S, sender, moved)
        resume_sender(S, sender, moved)


@kernel(void, STATE, i8, u8)
def receive_next_work(S, p, key):
    """Let a free worker receive from a random non-empty channel that it ranges over, or mark it idle."""
    first, count, ready = S.go_channel[p].first, S.go_channel[p].count, 0
    for other in range(first, first + count):
        ready += S.go_channel[other].length > 0
    if ready == 0:
        S.instance[S.go_channel[p].workers].busy_workers -= 1
        S.instance[S.go_channel[p].workers].share -= 1.0
        return
    chosen = int(uniform(key, 0) * ready)
    for other in range(first, first + count):
        if S.go_channel[other].length > 0:
            if chosen == 0:
                start_next_work_item(S, other)
                return
            chosen -= 1


@kernel(u8, STATE, i8, inline=True)
def next_choice_key(S, row):
    """Return the random key with which the worker of a work item chooses its next channel."""
    return derive(derive(S.task[row].fresh, S.task[row].visit), WORK_SALT)


@kernel(void, STATE, i8, i8)
def finish_work_item(S, row, succeeded):
    """Complete a work item: reply to its sender, and let the worker receive the next item."""
    work = S.task[row]
    p = work.holds_worker - 1
    if is_reply_awaited(S, row):
        waiting = S.task[work.carries]
        waiting.join_open -= 1
        waiting.join_needed += 1 - succeeded
        if waiting.join_open == 0:
            resume_task(S, work.carries, waiting.join_needed == 0)
    count_work_item(S, row, succeeded)
    key, has_worker = next_choice_key(S, row), annex(S).job[row].has_worker
    update_accounting(S, S.go_channel[p].workers)
    S.instance[S.go_channel[p].workers].in_system -= 1
    detach_from_instance(S, row)
    free_task(S, row)
    if has_worker:
        receive_next_work(S, p, key)


@kernel(void, STATE, i8)
def clear_channels(S, host):
    """Clear the channels and workers of an instance that has crashed."""
    first = S.instance[host].go_channels
    for p in range(first, first + S.service[S.instance[host].service].go_channel_count):
        channel = S.go_channel[p]
        update_accounting(S, channel.workers)
        workers = S.instance[channel.workers]
        workers.in_system = 0
        workers.queue_length = 0
        workers.held_back = 0
        workers.busy_workers = 0
        workers.share = 0.0
        channel.length = 0
        channel.head = NONE
        channel.tail = NONE
        channel.parked = NONE


GO_CHANNELS = CompilationUnit("pipes")


@GO_CHANNELS.entry(*HOOK)
def handle_go_channel_operation(address, row, key, value, unused, operation):
    """Handle a kernel operation on Go channels. `row` is a task, or an instance for CLEAR_CHANNELS."""
    S = state_at(address)
    if operation == codes.SEND:
        run_send_step(S, row)
    elif operation == codes.WITHDRAW:
        withdraw_blocked_send(S, row, NONE)
    elif operation == codes.WORK_DONE:
        finish_work_item(S, row, value)
    elif operation == codes.CLEAR_CHANNELS:
        clear_channels(S, row)
    return 0
