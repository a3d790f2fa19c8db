"""The life of a message in SQS: sent, hidden by a receive, visible again, and deleted or dead-lettered."""

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.messaging import repeats
from sim.kernel.messaging.completion import free_message, release_message_from_request
from sim.kernel.messaging.deliveries import (
    begin_retry,
    count_dead_letter,
    count_delivery,
    expect_delivery,
    flow_of,
    is_redelivery,
)
from sim.kernel.metrics import meters
from sim.kernel.metrics.measure import count_offered_request, count_outcome
from sim.kernel.resources.processors import update_accounting
from sim.kernel.state.codes import ERROR, NONE, OK
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.tables import STATE
from sim.systems.stores.environment import NEVER
from sim.systems.stores.sqs import tables
from sim.systems.stores.sqs.tables import SQS, message_timeout, queue_state, schedule_event

MAX_IN_FLIGHT = 120_000
"""The number of hidden messages at which a queue answers receives with nothing."""
POLL_DELAY_S = 1e-6
"""A long poll is answered this long after a message arrives, so that simultaneous messages share one response."""

append_new, remove_new = doubly_linked_list("ready_head", "ready_tail", "after", "before")
append_expired, remove_expired = doubly_linked_list("returned_head", "returned_tail", "after", "before")
append_hidden, remove_hidden = doubly_linked_list("hidden_head", "hidden_tail", "after", "before")


@kernel(i8, STATE, i8)
def first_visible(S, q):
    """Return the message that a receive finds next, or -1. Expired messages come first, since they are older."""
    queue = S.queue[q]
    return queue.ready_head if queue.returned_head == NONE else queue.returned_head


@kernel(void, STATE, SQS, i8)
def update_queue_gauges(S, own, q):
    """Bring the integrals of a queue's length, its consumers' load and its oldest waiting message's age up to date.

    The hidden messages are not those that consumers hold: a failed message stays hidden until its timeout, and a slow
    handler keeps its message after the timeout.
    """
    queue, extra, since_s = S.queue[q], queue_state(S, own, q), repeats.oldest_repeat_s(S, q)
    queue.held_excess_area += (extra.held - extra.hidden + extra.idle) * (S.now - queue.aged)
    if queue.ready_head != NONE:
        since_s = min(since_s, S.message[queue.ready_head].since)
    if since_s < S.now:
        mean_age_s = (S.now + queue.aged) / 2.0 - since_s
        S.instance[queue.place].busy_area += mean_age_s * (S.now - queue.aged)
    queue.aged = S.now
    update_accounting(S, queue.place)


@kernel(void, STATE, SQS, i8)
def set_levels(S, own, q):
    """Set a queue's backlog and its meter after a change. The backlog includes the hidden messages that are idle."""
    queue, extra = S.queue[q], queue_state(S, own, q)
    gauge, in_progress = S.instance[queue.place], extra.hidden - extra.idle
    gauge.queue_length = gauge.in_system - in_progress
    meters.set_level(S, queue.meter, meters.WAITING, extra.idle)
    meters.set_level(S, queue.meter, meters.HELD, extra.held - in_progress)


@kernel(void, STATE, SQS, i8)
def count_if_idle(S, own, m):
    """Add a hidden message to the backlog if no consumer holds it."""
    message = S.message[m]
    if message.command == tables.HIDDEN and message.calls == 0:
        update_queue_gauges(S, own, message.queue)
        queue_state(S, own, message.queue).idle += 1
        repeats.add_repeat(S, m)
        set_levels(S, own, message.queue)


@kernel(void, STATE, SQS, i8, i8)
def set_message_state(S, own, m, state):
    """Move a message from the list of its present state to the end of the list of `state`."""
    message = S.message[m]
    queue, extra, before = S.queue[message.queue], queue_state(S, own, message.queue), message.command
    update_queue_gauges(S, own, message.queue)
    if before == tables.NEW:
        remove_new(queue, S.message, m)
    elif before == tables.EXPIRED:
        remove_expired(queue, S.message, m)
    elif before == tables.HIDDEN:
        remove_hidden(extra, S.message, m)
        extra.hidden -= 1
        extra.idle -= repeats.waits_for_repeat(S, m)
    elif before == tables.DELAYED:
        extra.hidden -= 1
        extra.idle -= 1
    elif before == tables.ACKNOWLEDGED:
        extra.hidden -= 1
    if state == tables.NEW:
        append_new(queue, S.message, m)
    elif state == tables.EXPIRED:
        append_expired(queue, S.message, m)
    elif state == tables.HIDDEN:
        append_hidden(extra, S.message, m)
        extra.hidden += 1
    elif state == tables.DELAYED:
        extra.hidden += 1
        extra.idle += 1
    elif state == tables.ACKNOWLEDGED:
        extra.hidden += 1
    if state in (tables.EXPIRED, tables.DELAYED):
        repeats.add_repeat(S, m)
    else:
        repeats.remove_repeat(S, m)
    message.command, message.present = state, int(state != tables.GONE)
    S.instance[queue.place].in_system += message.present - int(before != tables.GONE)
    set_levels(S, own, message.queue)


@kernel(void, STATE, SQS, i8)
def answer_polls_soon(S, own, q):
    """Schedule the responses to a queue's long polls, if a consumer is polling."""
    extra = queue_state(S, own, q)
    if S.queue[q].idle_head != NONE and extra.has_poll_timer == 0:
        extra.has_poll_timer = 1
        schedule_event(S, own, S.now + POLL_DELAY_S, tables.POLL, q, 0)


@kernel(void, STATE, SQS, i8)
def add_message(S, own, m):
    """Make a message that is in no queue visible in the queue that it names."""
    message = S.message[m]
    message.command, message.since, message.failures = tables.GONE, S.now, 0
    count_offered_request(S, S.queue[message.queue].stat, message.measured)
    expect_delivery(S, m)
    set_message_state(S, own, m, tables.NEW)
    answer_polls_soon(S, own, message.queue)


@kernel(void, STATE, SQS, i8, i8)
def remove_message(S, own, m, outcome):
    """Take a message out of its queue and count its outcome."""
    message = S.message[m]
    count_outcome(S, S.queue[message.queue].stat, outcome, message.measured, S.now - message.since, NEVER, -1)
    count_delivery(S, m, outcome)
    set_message_state(S, own, m, tables.GONE)


@kernel(void, STATE, SQS, i8, i8)
def delete_message(S, own, m, outcome):
    """Delete a message for good, after its handler has succeeded (OK) or its consumer has given it up."""
    remove_message(S, own, m, outcome)
    release_message_from_request(S, m, outcome == OK)


@kernel(void, STATE, SQS, i8)
def move_to_dead_letters(S, own, m):
    """Move a message to its queue's dead-letter queue. The request that sent it counts as not done."""
    message = S.message[m]
    queue_state(S, own, message.queue).dead_lettered += 1
    count_dead_letter(S, m)
    remove_message(S, own, m, ERROR)
    message.queue = S.queue[message.queue].dead_letters
    add_message(S, own, m)
    release_message_from_request(S, m, 0)


@kernel(void, STATE, SQS, i8)
def schedule_next_expiry(S, own, q):
    """Keep one timer per queue, for the hidden message whose timeout expires first."""
    extra = queue_state(S, own, q)
    if extra.hidden_head != NONE and extra.has_expiry_timer == 0:
        extra.has_expiry_timer = 1
        schedule_event(S, own, message_timeout(S, own, extra.hidden_head).visible_at, tables.EXPIRE, q, 0)


@kernel(i8, STATE, SQS, i8)
def receive_message(S, own, q):
    """Hide and return the next visible message, or -1. Messages at the maximum receive count are dead-lettered."""
    queue, extra = S.queue[q], queue_state(S, own, q)
    m = first_visible(S, q)
    while m != NONE and queue.limit != NONE and S.message[m].failures >= queue.limit:
        move_to_dead_letters(S, own, m)
        m = first_visible(S, q)
    if m == NONE or extra.hidden >= MAX_IN_FLIGHT:
        return NONE
    queue.deliveries += 1
    queue.redeliveries += is_redelivery(S, m)
    S.message[m].failures += 1
    set_message_state(S, own, m, tables.HIDDEN)
    message_timeout(S, own, m).visible_at = S.now + extra.visibility_timeout
    schedule_next_expiry(S, own, q)
    return m


@kernel(void, STATE, SQS, i8)
def expire_timeouts(S, own, q):
    """Make the messages visible whose visibility timeout has expired."""
    extra = queue_state(S, own, q)
    extra.has_expiry_timer = 0
    while extra.hidden_head != NONE and message_timeout(S, own, extra.hidden_head).visible_at <= S.now:
        extra.expired += 1
        flow_of(S, extra.hidden_head).expired += S.message[extra.hidden_head].measured
        set_message_state(S, own, extra.hidden_head, tables.EXPIRED)
        answer_polls_soon(S, own, q)
    schedule_next_expiry(S, own, q)


@kernel(void, STATE, SQS, i8, i8)
def delay_retry(S, own, m, c):
    """Keep a failed message hidden for the delay of its next retry (`ChangeMessageVisibility`)."""
    set_message_state(S, own, m, tables.DELAYED)
    S.message[m].calls += 1  # keeps the row until the timer fires
    schedule_event(S, own, S.now + begin_retry(S, m, c), tables.RETRY_DUE, m, 0)


@kernel(void, STATE, SQS, i8)
def end_delay(S, own, m):
    """Make a delayed message visible, unless a late delete has removed it."""
    message = S.message[m]
    message.calls -= 1
    if message.command == tables.DELAYED:
        set_message_state(S, own, m, tables.EXPIRED)
        answer_polls_soon(S, own, message.queue)
    free_message(S, m)
