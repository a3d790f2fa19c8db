"""Requests until all that they caused is done: the request itself is answered, and its messages are handled.

A message finds the request that caused it by source and number, which all its tasks carry. A request of which a message
was lost or given up is never done: it counts as an error, as one that failed does by its outcome.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.metrics.measure import count_offered, count_outcome
from sim.kernel.state.codes import ERROR, NONE, OK
from sim.kernel.state.lists import chain
from sim.kernel.state.rows import give_back, take
from sim.kernel.state.tables import CAPACITY, STATE

BUCKETS = CAPACITY["bucket"]
without = chain("next")


@kernel(i8, i8, i8)
def bucket_of(source, index):
    return (index + source * 65537) % BUCKETS


@kernel(i8, STATE, i8, i8)
def find_origin(S, source, index):
    """The row of a request; -1: it is over, or it was never traffic's."""
    if source == NONE:
        return NONE
    row = S.bucket[bucket_of(source, index)] - 1
    while row != NONE and (S.origin[row].index != index or S.origin[row].source != source):
        row = S.origin[row].next
    return row


@kernel(void, STATE, i8)
def open_origin(S, call_row):
    """A request begins."""
    call = S.call[call_row]
    row = take(S.origins, S.origin)
    origin, bucket = S.origin[row], bucket_of(call.source, call.index)
    origin.source = call.source
    origin.index = call.index
    origin.open = 1
    origin.failed = OK
    origin.measured = call.measured
    origin.messages = NONE
    origin.started = S.now
    origin.next = S.bucket[bucket] - 1
    S.bucket[bucket] = row + 1
    count_offered(S, S.source[call.source].done, call.measured)


@kernel(void, STATE, i8)
def close_origin(S, row):
    """Nothing of a request is left to do. Its messages' rows are free, but for deliveries that are still under way."""
    origin = S.origin[row]
    count_outcome(S, S.source[origin.source].done, origin.failed, origin.measured, S.now - origin.started, np.inf, -1)
    message = origin.messages
    while message != NONE:
        following = S.message[message].kin
        S.message[message].origin = NONE
        free_message(S, message)
        message = following
    bucket = bucket_of(origin.source, origin.index)
    S.bucket[bucket] = without(S.bucket[bucket] - 1, S.origin, row) + 1
    give_back(S.origins, S.origin, row)


@kernel(void, STATE, i8)
def free_message(S, row):
    """Give a message's row back, if neither its request nor a delivery needs it any more."""
    message = S.message[row]
    if message.present == 0 and message.origin == NONE and message.calls == 0 and message.command == 0:
        give_back(S.messages, S.message, row)


@kernel(void, STATE, i8, i8)
def answer_origin(S, call_row, outcome):
    """A request has its outcome. If its messages are still to be handled, the run waits for them."""
    call = S.call[call_row]
    row = find_origin(S, call.source, call.index)
    origin = S.origin[row]
    if outcome != OK:
        origin.failed = outcome
    origin.open -= 1
    if origin.open == 0:
        close_origin(S, row)
    else:
        S.cohort_open += origin.measured


@kernel(void, STATE, i8, i8)
def release_origin(S, message_row, is_done):
    """One of its messages is handled, or will never be. What happens to a dead letter changes nothing any more."""
    message = S.message[message_row]
    if message.origin == NONE:
        free_message(S, message_row)
    elif message.settled == 0:
        message.settled = 1
        end_part(S, message.origin, is_done)


@kernel(void, STATE, i8, i8)
def end_part(S, row, is_done):
    """Something that a request caused has ended."""
    origin = S.origin[row]
    if not is_done and origin.failed == OK:
        origin.failed = ERROR
    origin.open -= 1
    if origin.open == 0:
        S.cohort_open -= origin.measured
        if S.draining and S.cohort_open == 0:
            S.unchecked = 0
        close_origin(S, row)
