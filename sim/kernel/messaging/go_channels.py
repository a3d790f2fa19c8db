"""Go's channels between the workers of an instance, as kernel traffic. The kernel's entry to them.

The rules are those of Go 1.24 (`src/runtime/chan.go`, `select.go`). A send hands its work to a worker that waits; else
it goes into the buffer; else the sender waits. Work is taken first in, first out, and when the buffer gets room, the
work of the sender that has waited longest moves into it. A select chooses at random among the cases that are ready.

A *pipe* is one channel in one instance. Its list holds the buffer, and behind it the work of the senders that wait. All
workers that range over a pipe are alike, so those that wait are a number. Work is a task row that a worker runs; it
belongs to the request that sent it. Compiled apart from the main loop, as the wire is.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import Unit, b1, f8, i8, kernel, u8, void
from sim.core.compiled.keys import step_key
from sim.kernel.resources.processors import settle
from sim.kernel.rpc.call_completion import resume
from sim.kernel.state import codes
from sim.kernel.state.codes import AT_PIPE, IN_IO, IN_WORK, LATE, NONE, STEP
from sim.kernel.state.events import schedule, wake
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.lists import linked
from sim.kernel.state.rows import free_task, move_out, new_part
from sim.kernel.state.tables import STATE

RUN_DOWN = -1
"""In place of the program row of a select's clock: the clock itself."""
WORK = np.uint64(0x574F524B)
"""Salt by which the key of a worker's choice derives from that of its last work."""
add_last, take_out = linked("head", "tail", "next", "previous")

# The list of a pipe -------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def append(S, p, row):
    """Work goes to the end."""
    pipe = S.pipe[p]
    workers = S.instance[pipe.workers]
    settle(S, pipe.workers)
    workers.in_system += 1
    workers.queue_length += 1
    add_last(pipe, S.task, row)
    pipe.length += 1


@kernel(void, STATE, i8, i8)
def remove(S, p, row):
    """Work leaves, wherever it stands."""
    pipe = S.pipe[p]
    settle(S, pipe.workers)
    S.instance[pipe.workers].queue_length -= 1
    if pipe.parked == row:
        pipe.parked = S.task[row].next
    take_out(pipe, S.task, row)
    pipe.length -= 1


# Senders ------------------------------------------------------------------------------------------------------------


@kernel(b1, STATE, i8)
def is_ready(S, p):
    """Can a send go on at once?"""
    workers = S.instance[S.pipe[p].workers]
    return workers.busy_workers < workers.workers or S.pipe[p].length < S.pipe[p].buffer


@kernel(b1, STATE, i8)
def is_awaited(S, row):
    """Does a task still wait for the reply of some work?"""
    work = S.task[row]
    return work.carries != NONE and S.task[work.carries].generation == work.carries_generation


@kernel(i8, STATE, i8, i8)
def new_work(S, sender, p):
    """Work that a task sends into a pipe. If a worker sends it on, the first sender's reply waits for that too."""
    step = S.step[S.task[sender].pc]
    row = new_part(S, sender)
    work = S.task[row]
    work.visit = derive(S.task[sender].visit, step.salt)
    work.pc = S.pipe[p].entry
    work.holds_worker = p + 1
    work.state = AT_PIPE
    work.sibling_next = NONE
    work.carries = NONE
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
def go_on(S, sender, row):
    """A task's work was taken: on to the next step, or to wait for the reply."""
    task = S.task[sender]
    if S.step[task.pc].b:
        task.state = IN_WORK
        task.join_open = 1
        task.join_needed = 0
        return
    if is_awaited(S, row):
        S.task[S.task[row].carries].join_open += 1
    task.pc += 1
    wake(S, sender)


@kernel(void, STATE, i8, f8)
def count_working(S, sender, by):
    """A worker that waits to send is blocked: it does not work, and is not free."""
    task = S.task[sender]
    if task.edge == NONE and task.holds_worker:
        workers = S.pipe[task.holds_worker - 1].workers
        settle(S, workers)
        S.instance[workers].share += by


@kernel(void, STATE, i8, i8)
def withdraw(S, sender, taken):
    """A task does not wait to send any more: all that it offered goes, but for what was taken (or -1)."""
    count_working(S, sender, 1.0)
    row = S.task[sender].awaits
    S.task[sender].awaits = NONE
    while row != NONE:
        work = S.task[row]
        following = work.sibling_next
        if row != taken:
            if work.holds_worker:
                remove(S, work.holds_worker - 1, row)
                S.instance[S.pipe[work.holds_worker - 1].workers].in_system -= 1
            move_out(S, row)
            free_task(S, row)
        row = following


@kernel(void, STATE, i8)
def wait_to_send(S, sender):
    """No channel of a task's is ready: it offers its work to all of them, for as long as its patience lasts."""
    task = S.task[sender]
    step = S.step[task.pc]
    task.state = AT_PIPE
    task.awaits = NONE
    count_working(S, sender, -1.0)
    if step.x > 0.0:
        clock = new_part(S, sender)
        S.task[clock].state = IN_IO
        S.task[clock].pc = step.d
        S.task[clock].awaits = sender
        S.task[clock].sibling_next = NONE
        task.awaits = clock
        schedule(S, S.now + step.x, LATE, STEP, clock, S.task[clock].generation)
    for case in range(step.a, step.a + step.c):
        p = S.instance[task.instance].pipes + S.branch[case].pc
        row = new_work(S, sender, p)
        S.task[row].awaits = sender
        S.task[row].sibling_next = task.awaits
        task.awaits = row
        append(S, p, row)
        if S.pipe[p].parked == NONE:
            S.pipe[p].parked = row


@kernel(void, STATE, i8)
def give_up(S, sender):
    """Nobody takes a task's work: it goes on with what it does instead."""
    task = S.task[sender]
    step = S.step[task.pc]
    task.pc = S.branch[step.a + step.c].pc
    wake(S, sender)


@kernel(void, STATE, i8, i8)
def hand_over(S, sender, p):
    """A pipe that is ready takes a task's work."""
    row = new_work(S, sender, p)
    go_on(S, sender, row)
    append(S, p, row)
    workers = S.instance[S.pipe[p].workers]
    if workers.busy_workers < workers.workers:
        workers.busy_workers += 1
        workers.share += 1.0
        begin(S, p)


@kernel(void, STATE, i8)
def send(S, row):
    """A task has reached a send, or the clock of one that waits has run down."""
    task = S.task[row]
    step = S.step[task.pc]
    if step.d == RUN_DOWN:
        sender = task.awaits
        withdraw(S, sender, NONE)
        give_up(S, sender)
        return
    pipes, ready = S.instance[task.instance].pipes, 0
    for case in range(step.a, step.a + step.c):
        ready += is_ready(S, pipes + S.branch[case].pc)
    if ready == 0:
        if step.x == 0.0:
            give_up(S, row)
        else:
            wait_to_send(S, row)
        return
    chosen = int(uniform(step_key(task.fresh, step.salt, task.visit), 0) * ready)
    for case in range(step.a, step.a + step.c):
        p = pipes + S.branch[case].pc
        if is_ready(S, p):
            if chosen == 0:
                hand_over(S, row, p)
                return
            chosen -= 1


# Workers ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def begin(S, p):
    """A worker takes the oldest work of a pipe; the first sender that waits has its own in the buffer, or taken."""
    pipe = S.pipe[p]
    row, moved = pipe.head, pipe.parked
    if moved != NONE:
        pipe.parked = S.task[moved].next
    remove(S, p, row)
    wake(S, row)
    if moved != NONE:
        sender = S.task[moved].awaits
        S.task[moved].awaits = NONE
        withdraw(S, sender, moved)
        go_on(S, sender, moved)


@kernel(void, STATE, i8, u8)
def take_next(S, p, key):
    """A worker of a pipe's is free: it takes work from one of its pipes that have some, or waits."""
    first, count, ready = S.pipe[p].first, S.pipe[p].count, 0
    for other in range(first, first + count):
        ready += S.pipe[other].length > 0
    if ready == 0:
        S.instance[S.pipe[p].workers].busy_workers -= 1
        S.instance[S.pipe[p].workers].share -= 1.0
        return
    chosen = int(uniform(key, 0) * ready)
    for other in range(first, first + count):
        if S.pipe[other].length > 0:
            if chosen == 0:
                begin(S, other)
                return
            chosen -= 1


@kernel(void, STATE, i8, i8)
def finish(S, row, succeeded):
    """A worker has done its work: its sender gets the reply, and the worker takes the next work."""
    work = S.task[row]
    p = work.holds_worker - 1
    if is_awaited(S, row):
        waiting = S.task[work.carries]
        waiting.join_open -= 1
        waiting.join_needed += 1 - succeeded
        if waiting.join_open == 0:
            resume(S, work.carries, waiting.join_needed == 0)
    key = derive(derive(work.fresh, work.visit), WORK)
    settle(S, S.pipe[p].workers)
    S.instance[S.pipe[p].workers].in_system -= 1
    move_out(S, row)
    free_task(S, row)
    take_next(S, p, key)


@kernel(void, STATE, i8)
def empty(S, host):
    """All that an instance's pipes and workers had died with it."""
    first = S.instance[host].pipes
    for p in range(first, first + S.service[S.instance[host].service].pipe_count):
        pipe = S.pipe[p]
        settle(S, pipe.workers)
        workers = S.instance[pipe.workers]
        workers.in_system = 0
        workers.queue_length = 0
        workers.busy_workers = 0
        workers.share = 0.0
        pipe.length = 0
        pipe.head = NONE
        pipe.tail = NONE
        pipe.parked = NONE


PIPES = Unit("pipes")


@PIPES.entry(*HOOK)
def pipes(address, row, key, value, unused, what):
    """The kernel's one way in. `row` is a task; for EMPTY_PIPES an instance."""
    S = state_at(address)
    if what == codes.SEND:
        send(S, row)
    elif what == codes.WITHDRAW:
        withdraw(S, row, NONE)
    elif what == codes.WORK_DONE:
        finish(S, row, value)
    elif what == codes.EMPTY_PIPES:
        empty(S, row)
    return 0
