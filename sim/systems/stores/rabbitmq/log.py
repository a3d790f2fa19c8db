"""A broker's write-ahead log: each command on a message is written and flushed before it takes effect.

Commands that arrive during a write are batched into the next one, with a single flush (Ra, ra_log_wal.erl).
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.messaging import repeats
from sim.kernel.messaging.completion import release_message_from_request
from sim.kernel.messaging.deliveries import begin_retry, count_dead_letter, count_delivery, expect_delivery
from sim.kernel.messaging.queues import schedule_broker_timer
from sim.kernel.metrics.measure import count_offered_request, count_outcome
from sim.kernel.resources.io_jobs import disk_time, start_io_job
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.events import wake_task
from sim.kernel.state.lists import fifo_list
from sim.kernel.state.tables import STATE, annex
from sim.systems.stores.rabbitmq.deliveries import (
    append_ready,
    append_returned,
    count_delayed,
    count_waiting,
    detach_from_consumer,
    dispatch_messages,
    offer_credit,
)
from sim.systems.stores.rabbitmq.tables import (
    DISCARD,
    DROP,
    NO_COMMAND,
    PUT,
    RETRY_DUE,
    RETRY_LATER,
    SETTLE,
    broker_state,
)

NO_SLO = np.inf
ENTRY_BYTES = 100.0
"""Size of a log entry without the message body."""
append_pending, _ = fifo_list("pending_head", "pending_tail", "log_next")


@kernel(void, STATE, i8)
def send_publisher_confirm(S, m):
    """Send the publisher confirm: resume the publish request at the broker, if it still exists."""
    message = S.message[m]
    if message.task != NONE and S.task[message.task].generation == message.task_generation:
        wake_task(S, message.task)
    message.task = NONE


@kernel(void, STATE, i8, i8)
def leave_queue(S, m, outcome):
    """Remove a handled (OK) or dropped message from its queue and record its outcome."""
    message = S.message[m]
    count_outcome(
        S, S.queue[message.queue].stat, outcome, message.measured, S.now - annex(S).delivery[m].entered, NO_SLO, -1
    )
    count_delivery(S, m, outcome)
    message.present = 0
    release_message_from_request(S, m, outcome == OK)


@kernel(void, STATE, i8)
def enter_queue(S, m):
    message = S.message[m]
    message.present = 1
    message.since = S.now
    message.failures = 0
    count_offered_request(S, S.queue[message.queue].stat, message.measured)
    expect_delivery(S, m)
    count_waiting(S, message.queue, 1)
    append_ready(S.queue[message.queue], S.message, m)


@kernel(void, STATE, i8)
def dead_letter(S, m):
    """Move a permanently failed message to the dead-letter queue, or drop it if there is none."""
    message = S.message[m]
    to = S.queue[message.queue].dead_letters
    if to == NONE:
        leave_queue(S, m, codes.ERROR)
        return
    count_outcome(
        S, S.queue[message.queue].stat, codes.ERROR, message.measured, S.now - annex(S).delivery[m].entered, NO_SLO, -1
    )
    count_dead_letter(S, m)
    message.queue = to
    enter_queue(S, m)
    release_message_from_request(S, m, 0)


@kernel(void, STATE, i8)
def requeue(S, m):
    """Requeue a message ahead of undelivered ones, or dead-letter it if it exceeds the delivery limit."""
    message = S.message[m]
    queue = S.queue[message.queue]
    message.failures += 1
    if queue.limit >= 0 and message.failures > queue.limit:
        dead_letter(S, m)
    else:
        count_waiting(S, message.queue, 1)
        repeats.add_repeat(S, m)
        append_returned(queue, S.message, m)


@kernel(void, STATE, i8)
def enqueue_retry(S, m):
    """Put a message whose delay is over behind all others."""
    message = S.message[m]
    count_delayed(S, message.queue, -1)
    count_waiting(S, message.queue, 1)
    message.since = S.now
    append_ready(S.queue[message.queue], S.message, m)
    dispatch_messages(S, message.queue)


@kernel(void, STATE, i8)
def apply_command(S, m):
    """Apply a message's command once its log entry is on disk."""
    message = S.message[m]
    q, command = message.queue, message.command
    message.command = NO_COMMAND
    if command == PUT:
        enter_queue(S, m)
        send_publisher_confirm(S, m)
        dispatch_messages(S, q)
        return
    c = message.consumer
    if c != NONE and message.epoch == S.consumer[c].epoch:
        S.consumer[c].room += 1
    detach_from_consumer(S, m)
    if command == SETTLE:
        leave_queue(S, m, OK)
    elif command == DROP:
        leave_queue(S, m, codes.ERROR)
    elif command == DISCARD:
        dead_letter(S, m)
    elif command == RETRY_LATER and c != NONE:
        count_delayed(S, q, 1)
        repeats.add_repeat(S, m)
        schedule_broker_timer(S, S.now + begin_retry(S, m, c), S.queue[q].broker, m, RETRY_DUE)
    else:
        requeue(S, m)
    if c != NONE:
        offer_credit(S, c)
    dispatch_messages(S, q)
    if S.queue[q].dead_letters != NONE:
        dispatch_messages(S, S.queue[q].dead_letters)


@kernel(void, STATE, i8)
def apply_written_commands(S, b):
    """Apply all commands of the current write."""
    broker = broker_state(S, b)
    m = broker.writing
    broker.writing = NONE
    while m != NONE:
        following = S.message[m].log_next
        apply_command(S, m)
        m = following


@kernel(void, STATE, i8)
def write_log(S, b):
    """Write and flush the pending commands as one batch, unless a write is in progress."""
    broker = broker_state(S, b)
    node = S.instance[broker.instance].node
    while broker.working == codes.IDLE and broker.pending_head != NONE:
        broker.writing = broker.pending_head
        broker.pending_head = NONE
        broker.working = codes.RUNS_FLUSH
        if S.node[node].disk == NONE:
            apply_written_commands(S, b)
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
    """Append a command for a message to the broker's log."""
    message = S.message[m]
    b = S.queue[message.queue].broker
    message.command = command
    append_pending(broker_state(S, b), S.message, m)
    write_log(S, b)


@kernel(void, STATE, i8)
def discard_unwritten_commands(S, b):
    """Discard a crashed broker's pending commands, and its current write if its host is down too."""
    broker = broker_state(S, b)
    if S.node[S.instance[broker.instance].node].down:
        broker.working = codes.IDLE
        discard_commands(S, broker.writing)
        broker.writing = NONE
    discard_commands(S, broker.pending_head)
    broker.pending_head = NONE


@kernel(void, STATE, i8)
def discard_commands(S, m):
    """Discard the unwritten commands in the list that starts at message `m`."""
    while m != NONE:
        message = S.message[m]
        following, was = message.log_next, message.command
        message.command = NO_COMMAND
        if was == PUT:  # never enqueued or confirmed, so no request waits for it
            release_message_from_request(S, m, 1)
        m = following


@kernel(void, STATE, i8)
def end_write(S, b):
    """Apply the commands of a completed write and start the next write."""
    apply_written_commands(S, b)
    broker_state(S, b).working = codes.IDLE
    write_log(S, b)
