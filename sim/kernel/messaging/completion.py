"""End-to-end completion: a request is complete when it has been answered and all messages it caused are handled.

An *origin* row tracks one such request. A message finds its origin by the source and request index that all tasks
carry. If a message is lost or abandoned, the request counts as an error; a request that failed counts by its outcome.

A batch has an origin of its own for the work that it hands on. The origins of its items wait for that one.
"""

from sim.core.compiled.addresses import prefetch
from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.messaging.request_starts import remember_start
from sim.kernel.metrics import periods
from sim.kernel.state.codes import ERROR, NONE, OK
from sim.kernel.state.flow_tables import FIRST_BATCH_INDEX
from sim.kernel.state.lists import singly_linked_list
from sim.kernel.state.rows import allocate_row, free_row
from sim.kernel.state.tables import CAPACITY, STATE, annex

BUCKETS = CAPACITY["bucket"]
remove_from_chain = singly_linked_list("next")


@kernel(i8, i8, i8)
def completion_hash_bucket(source, index):
    return (index + source * 65537) % BUCKETS


@kernel(i8, STATE, i8, i8)
def find_completion_tracker(S, source, index):
    """Return the table row that tracks a request's asynchronous work, or -1 if the request is complete or did not come
    from a traffic class."""
    if source == NONE:
        return NONE
    row = S.bucket[completion_hash_bucket(source, index)] - 1
    while row != NONE and (S.origin[row].index != index or S.origin[row].source != source):
        row = S.origin[row].next
    return row


@kernel(i8, STATE, i8, i8, i8, f8, inline=True)
def new_origin(S, source, index, measured, started_s):
    row = allocate_row(S.origins, S.origin)
    origin, bucket = S.origin[row], completion_hash_bucket(source, index)
    prefetch(S.bucket, bucket + 32)
    prefetch(S.origin, S.origins.free)
    origin.source = source
    origin.index = index
    origin.open = 1
    origin.failed = OK
    origin.measured = measured
    origin.messages = NONE
    origin.waiters = NONE
    origin.started = started_s
    annex(S).origin_version[row] = 0
    origin.next = S.bucket[bucket] - 1
    S.bucket[bucket] = row + 1
    return row


@kernel(void, STATE, i8)
def start_completion_tracking(S, call_row):
    """Start tracking the end-to-end completion of a new request."""
    call = S.call[call_row]
    new_origin(S, call.source, call.index, call.measured, S.now)
    periods.begin_work(S, S.source[call.source].done, call.source, call.measured, S.now)


@kernel(void, STATE, i8, i8)
def wait_for_batch(S, row, batch):
    """Keep the origin in `row` open until the work that a batch has handed on is done."""
    waiter = allocate_row(S.origins, S.origin)
    S.origin[row].open += 1
    S.origin[waiter].source, S.origin[waiter].index, S.origin[waiter].measured = NONE, row, 0
    S.origin[waiter].next = S.origin[batch].waiters
    S.origin[batch].waiters = waiter


@kernel(void, STATE, i8)
def finish_completion_tracking(S, row):
    """Count a request whose asynchronous work is complete, and free its rows, except for messages whose delivery is
    still in flight."""
    origin = S.origin[row]
    if origin.index < FIRST_BATCH_INDEX:
        stat = S.source[origin.source].done
        periods.end_work(S, stat, origin.source, origin.measured, origin.started, origin.failed)
    remember_start(S, row)
    message = origin.messages
    while message != NONE:
        following = S.message[message].kin
        S.message[message].origin = NONE
        free_message(S, message)
        message = following
    bucket = completion_hash_bucket(origin.source, origin.index)
    S.bucket[bucket] = remove_from_chain(S.bucket[bucket] - 1, S.origin, row) + 1
    free_row(S.origins, S.origin, row)


@kernel(void, STATE, i8)
def free_message(S, row):
    """Free a message's row if neither its request nor a delivery still needs it."""
    message = S.message[row]
    if message.present == 0 and message.origin == NONE and message.calls == 0 and message.command == 0:
        free_row(S.messages, S.message, row)


@kernel(void, STATE, i8, i8)
def record_tracked_request_outcome(S, call_row, outcome):
    """Record a request's outcome. If it has unhandled messages, the run keeps waiting for them."""
    call = S.call[call_row]
    row = find_completion_tracker(S, call.source, call.index)
    origin = S.origin[row]
    if outcome != OK:
        origin.failed = outcome
    origin.open -= 1
    if origin.open == 0:
        finish_completion_tracking(S, row)
    else:
        S.cohort_open += origin.measured


@kernel(void, STATE, i8, i8)
def release_message_from_request(S, message_row, is_done):
    """Record that a message was handled, or never will be, for the request that caused it. Repeated calls for one
    message (dead letters) are ignored."""
    message = S.message[message_row]
    if message.origin == NONE:
        free_message(S, message_row)
    elif message.settled == 0:
        message.settled = 1
        finish_async_part(S, message.origin, is_done)


@kernel(i8, STATE, i8, i8, i8, inline=True)
def _finish_part(S, row, is_done, pending):
    """End one part of an origin. If it was the last, add the origin's waiters to the list `pending`. Return that."""
    origin = S.origin[row]
    if not is_done and origin.failed == OK:
        origin.failed = ERROR
    origin.open -= 1
    if origin.open != 0:
        return pending
    S.cohort_open -= origin.measured
    if S.draining and S.cohort_open == 0:
        S.unchecked = 0
    while origin.waiters != NONE:
        waiter = origin.waiters
        origin.waiters = S.origin[waiter].next
        S.origin[waiter].failed, S.origin[waiter].next = origin.failed, pending
        pending = waiter
    finish_completion_tracking(S, row)
    return pending


@kernel(void, STATE, i8, i8)
def finish_async_part(S, row, is_done):
    """Record that one piece of a request's asynchronous work has ended, and close the request if it was the last."""
    pending = _finish_part(S, row, is_done, NONE)
    while pending != NONE:  # a list instead of recursion, since batches may feed batches
        waiter = S.origin[pending]
        waiting, following, has_succeeded = waiter.index, waiter.next, waiter.failed == OK
        free_row(S.origins, S.origin, pending)
        pending = _finish_part(S, waiting, has_succeeded, following)
