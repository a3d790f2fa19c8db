"""A broker's log: what happens to a message is written and flushed first, then it takes effect.

What comes during a write goes into the next one, as one write with one flush (Ra, ra_log_wal.erl).
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.messaging.completion import release_origin
from sim.kernel.metrics.measure import count_offered, count_outcome
from sim.kernel.resources.io_jobs import disk_time, start_io_job
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.events import wake
from sim.kernel.state.lists import fifo_list
from sim.kernel.state.tables import STATE
from sim.systems.stores.rabbitmq.deliveries import (
    append_ready,
    append_returned,
    check_out,
    count_waiting,
    line_up_consumer,
    unhand,
)
from sim.systems.stores.rabbitmq.tables import DISCARD, NO_COMMAND, PUT, SETTLE, node_of

NO_SLO = np.inf
ENTRY_BYTES = 100.0
"""Of what the log says beside a message itself."""
append_pending, _ = fifo_list("pending_head", "pending_tail", "log_next")


@kernel(void, STATE, i8)
def confirm(S, m):
    """The publisher's request at the broker goes on, if it is still there."""
    message = S.message[m]
    if message.task != NONE and S.task[message.task].generation == message.task_generation:
        wake(S, message.task)
    message.task = NONE


@kernel(void, STATE, i8, i8)
def leave_queue(S, m, outcome):
    """A message is handled (OK), or given up."""
    message = S.message[m]
    count_outcome(S, S.queue[message.queue].stat, outcome, message.measured, S.now - message.since, NO_SLO, -1)
    message.present = 0
    release_origin(S, m, outcome == OK)


@kernel(void, STATE, i8)
def enter_queue(S, m):
    message = S.message[m]
    message.present = 1
    message.since = S.now
    message.failures = 0
    count_offered(S, S.queue[message.queue].stat, message.measured)
    count_waiting(S, message.queue, 1)
    append_ready(S.queue[message.queue], S.message, m)


@kernel(void, STATE, i8)
def give_up(S, m):
    """A message has failed for good: it goes to the queue for such messages, or is dropped."""
    message = S.message[m]
    to = S.queue[message.queue].dead_letters
    if to == NONE:
        leave_queue(S, m, codes.ERROR)
        return
    count_outcome(S, S.queue[message.queue].stat, codes.ERROR, message.measured, S.now - message.since, NO_SLO, -1)
    message.queue = to
    enter_queue(S, m)
    release_origin(S, m, 0)


@kernel(void, STATE, i8)
def put_back(S, m):
    """A message returns to its queue, ahead of those that were never delivered; unless it has failed too often."""
    message = S.message[m]
    queue = S.queue[message.queue]
    message.failures += 1
    if queue.limit >= 0 and message.failures > queue.limit:
        give_up(S, m)
    else:
        count_waiting(S, message.queue, 1)
        append_returned(queue, S.message, m)


@kernel(void, STATE, i8)
def carry_out(S, m):
    """What the log says of a message is on the disk, and takes effect."""
    message = S.message[m]
    q, command = message.queue, message.command
    message.command = NO_COMMAND
    if command == PUT:
        enter_queue(S, m)
        confirm(S, m)
        check_out(S, q)
        return
    c = message.consumer
    if c != NONE and message.epoch == S.consumer[c].epoch:
        S.consumer[c].room += 1
    unhand(S, m)
    if command == SETTLE:
        leave_queue(S, m, OK)
    elif command == DISCARD:
        give_up(S, m)
    else:
        put_back(S, m)
    if c != NONE:
        line_up_consumer(S, c)
    check_out(S, q)
    if S.queue[q].dead_letters != NONE:
        check_out(S, S.queue[q].dead_letters)


@kernel(void, STATE, i8)
def carry_out_all(S, b):
    """All that the present write holds."""
    broker = node_of(S, b)
    m = broker.writing
    broker.writing = NONE
    while m != NONE:
        following = S.message[m].log_next
        carry_out(S, m)
        m = following


@kernel(void, STATE, i8)
def write_log(S, b):
    """Write what has come since the last write, and flush it; then go on with what came meanwhile."""
    broker = node_of(S, b)
    node = S.instance[broker.instance].node
    while broker.working == codes.IDLE and broker.pending_head != NONE:
        broker.writing = broker.pending_head
        broker.pending_head = NONE
        broker.working = codes.RUNS_FLUSH
        if S.node[node].disk == NONE:
            carry_out_all(S, b)
            broker.working = codes.IDLE
            continue
        size_bytes, m = 0.0, broker.writing
        while m != NONE:
            size_bytes += ENTRY_BYTES
            if S.message[m].command == PUT:
                size_bytes += S.message[m].bytes
            m = S.message[m].log_next
        broker.writes += 1
        work = disk_time(S, node, size_bytes, 1, derive(broker.key, np.uint64(broker.writes)), 0)
        start_io_job(S, b, 0, S.node[node].disk, codes.QUEUE_PC, work)


@kernel(void, STATE, i8, i8)
def log_command(S, m, command):
    """Let the log say something of a message."""
    message = S.message[m]
    b = S.queue[message.queue].broker
    message.command = command
    append_pending(node_of(S, b), S.message, m)
    write_log(S, b)


@kernel(void, STATE, i8)
def lose_unwritten(S, b):
    """The broker has died: what it had not begun to write is lost, and so is the present write if its host is dead."""
    broker = node_of(S, b)
    if S.node[S.instance[broker.instance].node].down:
        broker.working = codes.IDLE
        forget_commands(S, broker.writing)
        broker.writing = NONE
    forget_commands(S, broker.pending_head)
    broker.pending_head = NONE


@kernel(void, STATE, i8)
def forget_commands(S, m):
    """The log will never say these, from a message on."""
    while m != NONE:
        message = S.message[m]
        following, was = message.log_next, message.command
        message.command = NO_COMMAND
        if was == PUT:  # it never came to be: nobody has confirmed it, and no request waits for it
            release_origin(S, m, 1)
        m = following


@kernel(void, STATE, i8)
def end_write(S, b):
    """What was written is on the disk."""
    carry_out_all(S, b)
    node_of(S, b).working = codes.IDLE
    write_log(S, b)
