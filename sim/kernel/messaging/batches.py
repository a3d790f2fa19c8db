"""Batches of messages and of work items.

Each item arrives as a task of its own, so its broker or channel needs to know nothing of batches. The task waits in a
*collector*, without a worker. When the batch is full or due, its oldest task gets a worker and runs the handler's steps
once, in a branch. Then all tasks of the batch end with that outcome.
"""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.messaging.completion import find_completion_tracker, finish_async_part, new_origin, wait_for_batch
from sim.kernel.messaging.go_channels import next_choice_key, receive_next_work
from sim.kernel.resources.processors import enqueue_task, update_accounting
from sim.kernel.rpc.admission import release_worker
from sim.kernel.state import codes, path_codes, traces
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.events import schedule, wake_task
from sim.kernel.state.flow_tables import FIRST_BATCH_INDEX
from sim.kernel.state.lists import fifo_list
from sim.kernel.state.rows import crash_count, detach_from_instance, free_task, new_branch, new_subtask
from sim.kernel.state.tables import STATE, annex

RUN_OFFSET, FINISH_OFFSET, DUE_OFFSET, BODY_OFFSET = range(1, 5)
"""The positions of a batched handler's instructions after the first one, at which tasks join and wait."""

append_item, take_item = fifo_list("head", "tail", "next")


# Workers ------------------------------------------------------------------------------------------------------------


@kernel(b1, STATE, i8, inline=True)
def is_work_item(S, row):
    """Return whether an item comes from a channel, and not from a broker."""
    return S.task[row].edge == NONE


@kernel(i8, STATE, i8, inline=True)
def pool_of(S, row):
    """Return the row in `S.instance` that has the workers and the gauges for an item."""
    return S.go_channel[S.task[row].holds_worker - 1].workers if is_work_item(S, row) else S.task[row].instance


@kernel(void, STATE, i8, i8, i8)
def adjust_gauges(S, row, waiting, present):
    """Change the numbers of waiting and of present requests. Collected items wait, and a running batch counts once."""
    host = pool_of(S, row)
    update_accounting(S, host)
    S.instance[host].held_back += waiting
    S.instance[host].in_system += present


@kernel(void, STATE, i8)
def free_worker(S, row):
    """Let the worker of a task that now waits in a collector take the next item."""
    task = S.task[row]
    if is_work_item(S, row):
        annex(S).job[row].has_worker = 0
        receive_next_work(S, task.holds_worker - 1, next_choice_key(S, row))
    elif task.holds_worker:
        task.holds_worker = 0
        release_worker(S, task.instance)


@kernel(void, STATE, i8, i8)
def pass_worker(S, holder, row):
    if is_work_item(S, row):
        annex(S).job[holder].has_worker = 0
        annex(S).job[row].has_worker = 1
    elif S.task[holder].holds_worker:
        S.task[holder].holds_worker = 0
        S.task[row].holds_worker = 1


@kernel(b1, STATE, i8)
def take_idle_worker(S, row):
    """Give a task an idle worker, and return whether it may run."""
    task, host = S.task[row], pool_of(S, row)
    pool = S.instance[host]
    if pool.workers == 0:
        return True
    if pool.busy_workers == pool.workers:
        return False
    update_accounting(S, host)
    pool.busy_workers += 1
    if is_work_item(S, row):
        pool.share += 1.0
        annex(S).job[row].has_worker = 1
    else:
        task.holds_worker = 1
    return True


# Collecting ---------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def start_timer(S, k):
    """Start the task that wakes when the oldest item of a collector has waited long enough."""
    collector = annex(S).collector[k]
    row = collector.timer = new_subtask(S, collector.head)
    timer = S.task[row]
    timer.state, timer.pc = codes.IN_IO, S.task[collector.head].pc + DUE_OFFSET
    annex(S).job[row].collector = k
    # It comes after the other events of its moment, so that simultaneous items share a batch even without a wait.
    due_s = max(annex(S).job[collector.head].joined + collector.wait, S.now)
    schedule(S, due_s, codes.LATE, codes.STEP, row, timer.generation)


@kernel(void, STATE, i8)
def stop_timer(S, k):
    collector = annex(S).collector[k]
    if collector.timer != NONE:
        detach_from_instance(S, collector.timer)
        free_task(S, collector.timer)
        collector.timer = NONE


@kernel(b1, STATE, i8, inline=True)
def can_close(S, k):
    """Return whether the next batch of a collector is full or due, and may run."""
    collector = annex(S).collector[k]
    has_room = collector.most_running == 0 or collector.running < collector.most_running
    return has_room and (collector.count >= collector.size or collector.is_due != 0)


@kernel(i8, STATE, i8)
def close_batch(S, k):
    """Take the oldest items out of a collector, and return the first, from which `next` leads to the others."""
    collector = annex(S).collector[k]
    leader = last = collector.head
    count = min(collector.count, collector.size)
    for _ in range(count):
        last = take_item(collector, annex(S).job)
        traces.trace_event(S, traces.GOES_ON, last, 0)
        traces.trace_event(S, path_codes.BATCH_CLOSES, last, leader)
    annex(S).job[last].next = NONE
    adjust_gauges(S, leader, -count, 1 - count)
    collector.count -= count
    collector.running += 1
    collector.is_due = 0
    stop_timer(S, k)
    if collector.count > 0:
        start_timer(S, k)
    S.task[leader].pc += RUN_OFFSET
    return leader


@kernel(void, STATE, i8, i8)
def close_with_worker(S, k, holder):
    """Start the next batch on the worker of the task `holder`."""
    leader = close_batch(S, k)
    pass_worker(S, holder, leader)
    wake_task(S, leader)


@kernel(void, STATE, i8, i8)
def join_batch(S, row, k):
    """Let a task that has a worker wait in collector `k`."""
    task, job, collector = S.task[row], annex(S).job[row], annex(S).collector[k]
    deaths = 1 + crash_count(S, task.instance)
    if collector.deaths != deaths:  # the tasks of an earlier process are gone
        collector.deaths, collector.head, collector.timer = deaths, NONE, NONE
        collector.count = collector.running = collector.is_due = 0
    job.collector, job.joined, job.batch = k, S.now, NONE
    task.state = codes.IN_IO
    traces.trace_event(S, traces.WAITS, row, 0)
    append_item(collector, annex(S).job, row)
    collector.count += 1
    adjust_gauges(S, row, 1, 0)
    if can_close(S, k):
        close_with_worker(S, k, row)
        return
    if collector.timer == NONE and not collector.is_due:
        start_timer(S, k)
    free_worker(S, row)


@kernel(void, STATE, i8)
def handle_due_batch(S, timer):
    """Start a batch that has waited long enough, if it may run."""
    k = annex(S).job[timer].collector
    collector = annex(S).collector[k]
    stop_timer(S, k)
    collector.is_due = 1
    if not can_close(S, k):
        return
    if take_idle_worker(S, collector.head):
        wake_task(S, close_batch(S, k))
    elif not is_work_item(S, collector.head):  # the workers of a channel serve only this collector, and will come
        leader = close_batch(S, k)
        S.task[leader].state = codes.QUEUED
        enqueue_task(S, S.task[leader].instance, leader)


# Running ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def run_batch(S, leader):
    """Run the handler's steps for a closed batch. What they hand on is timed from its oldest request."""
    task, job = S.task[leader], annex(S).job[leader]
    count, items, sent_s, row = 0, 0, job.sent, leader
    while row != NONE:
        count, items = count + 1, items + annex(S).task_payload[row].items
        sent_s, row = min(sent_s, annex(S).job[row].sent), annex(S).job[row].next
    annex(S).flow[job.flow].batches += task.measured
    annex(S).flow[job.flow].batched += task.measured * count
    branch = new_branch(S, leader)
    annex(S).task_payload[branch].items = items
    S.task[branch].pc = task.pc - RUN_OFFSET + BODY_OFFSET
    S.task[branch].index = FIRST_BATCH_INDEX + S.batches
    S.batches += 1
    if task.source != NONE:
        job.batch = new_origin(S, task.source, S.task[branch].index, 0, sent_s)
    task.state, task.join_open, task.join_needed = codes.IN_JOIN, 1, 1
    wake_task(S, branch)


@kernel(void, STATE, i8)
def release_batch_origin(S, leader):
    """Let the requests of a batch's items wait for the work that it has handed on."""
    batch, row = annex(S).job[leader].batch, leader
    if batch == NONE:
        return
    annex(S).job[leader].batch = NONE
    while row != NONE and (S.origin[batch].open > 1 or S.origin[batch].failed != OK):
        origin = find_completion_tracker(S, S.task[row].source, S.task[row].index)
        if origin != NONE:
            wait_for_batch(S, origin, batch)
        row = annex(S).job[row].next
    finish_async_part(S, batch, 1)


@kernel(void, STATE, i8)
def finish_batch(S, leader):
    """End all items of a batch with its outcome, and start the next batch if one is ready."""
    k, row, count = annex(S).job[leader].collector, leader, 0
    end = codes.OK_PC if S.task[leader].join_needed == 0 else codes.FAILED_PC
    release_batch_origin(S, leader)
    while row != NONE:
        S.task[row].pc = end
        traces.trace_event(S, path_codes.BATCH_ENDS, row, leader)
        wake_task(S, row)
        row, count = annex(S).job[row].next, count + 1
    adjust_gauges(S, leader, 0, count - 1)  # each task leaves on its own
    annex(S).collector[k].running -= 1
    if can_close(S, k):
        close_with_worker(S, k, leader)
