"""Round-robin delivery of queued messages to consumers with prefetch credit (`checkout` and `service_queue` in
rabbit_fifo.erl)."""

import numpy as np

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.messaging import repeats
from sim.kernel.messaging.deliveries import is_redelivery, new_delivery
from sim.kernel.messaging.queues import schedule_broker_timer
from sim.kernel.metrics import meters
from sim.kernel.resources.pauses import is_paused
from sim.kernel.resources.processors import update_accounting
from sim.kernel.rpc.calls import start_call
from sim.kernel.state.codes import NONE
from sim.kernel.state.lists import doubly_linked_list, fifo_list
from sim.kernel.state.tables import STATE, annex
from sim.systems.stores.rabbitmq.tables import ACK_DUE, broker_state

_ACK_CHECK_S = 60.0
"""The interval at which the broker looks for deliveries that have timed out (docs/consumers.md)."""

append_ready, take_ready = fifo_list("ready_head", "ready_tail", "next")
append_returned, take_returned = fifo_list("returned_head", "returned_tail", "next")
"""Lists of waiting messages. Requeued messages are delivered before new ones."""
append_idle, take_idle = fifo_list("idle_head", "idle_tail", "next")
append_delivered, remove_delivered = doubly_linked_list("first", "last", "after", "before")

# Messages -----------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def integrate_oldest_age(S, q):
    """Integrate the age of a queue's oldest waiting message over the time since the last update."""
    queue = S.queue[q]
    since = repeats.oldest_repeat_s(S, q)
    if queue.ready_head != NONE:
        since = min(since, S.message[queue.ready_head].since)
    if since < S.now:
        before, now = queue.aged - since, S.now - since
        S.instance[queue.place].busy_area += (now * now - before * before) / 2.0
    queue.aged = S.now


@kernel(void, STATE, i8, i8)
def count_waiting(S, q, by):
    """Change a queue's count of waiting messages by 1 or -1. Call this before adding the message to, or removing it
    from, the queue's lists."""
    integrate_oldest_age(S, q)
    place = S.queue[q].place
    update_accounting(S, place)
    S.instance[place].queue_length += by
    S.instance[place].in_system += by


@kernel(void, STATE, i8, i8)
def count_delayed(S, q, by):
    """Change the count of messages that wait for a retry. They are backlog, but the broker does not report them."""
    integrate_oldest_age(S, q)
    place = S.queue[q].place
    update_accounting(S, place)
    S.instance[place].held_back += by
    S.instance[place].in_system += by
    meters.change_level(S, S.queue[q].meter, meters.WAITING, by)


@kernel(i8, STATE, i8)
def take_next_message(S, q):
    """Remove and return the next message to deliver. The queue must not be empty."""
    queue = S.queue[q]
    count_waiting(S, q, -1)
    S.instance[queue.place].in_system += 1
    m = take_returned(queue, S.message) if queue.returned_head != NONE else take_ready(queue, S.message)
    repeats.remove_repeat(S, m)
    return m


@kernel(void, STATE, i8)
def detach_from_consumer(S, m):
    """Remove a message from its consumer's unacknowledged messages."""
    message = S.message[m]
    if message.consumer == NONE:
        return
    remove_delivered(S.consumer[message.consumer], S.message, m)
    message.consumer = NONE
    place = S.queue[message.queue].place
    update_accounting(S, place)
    S.instance[place].in_system -= 1


# Consumers ----------------------------------------------------------------------------------------------------------


@kernel(b1, STATE, i8)
def _has_credit(S, c):
    """Return whether a consumer may get another message. What the consumers that share its prefetch hold counts too."""
    room, other = S.consumer[c].room, S.consumer[c].first_sharer - 1
    while other != NONE:
        sharer = S.consumer[other]
        if other != c and sharer.subscribed:
            room -= sharer.prefetch - sharer.room
        other = sharer.next_sharer - 1
    return room > 0


@kernel(void, STATE, i8)
def add_ready_consumer(S, c):
    """Add a consumer with prefetch credit to its queue's round-robin list."""
    consumer = S.consumer[c]
    if consumer.listed or consumer.subscribed == 0 or not _has_credit(S, c):
        return
    consumer.listed = 1
    append_idle(S.queue[consumer.queue], S.consumer, c)


@kernel(i8, STATE, i8)
def next_consumer(S, q):
    """Return the next consumer with prefetch credit, or -1 if there is none."""
    queue = S.queue[q]
    while queue.idle_head != NONE:
        c = take_idle(queue, S.consumer)
        S.consumer[c].listed = 0
        if S.consumer[c].subscribed and (S.consumer[c].first_sharer == 0 or _has_credit(S, c)):
            return c
    return NONE


@kernel(void, STATE, i8)
def start_ack_timer(S, c):
    """Schedule the first of the broker's checks at which a consumer's oldest delivery can have timed out."""
    consumer = S.consumer[c]
    b = S.queue[consumer.queue].broker
    due_s = max(annex(S).delivery[consumer.first].delivered + broker_state(S, b).consumer_timeout, S.now)
    consumer.has_ack_timer = 1
    if due_s < np.inf:
        schedule_broker_timer(S, (np.floor(due_s / _ACK_CHECK_S) + 1.0) * _ACK_CHECK_S, b, c, ACK_DUE)


@kernel(void, STATE, i8, i8)
def deliver_message(S, m, c):
    """Deliver a message to a consumer as a call. The call's outcome serves as the message's acknowledgement."""
    message, consumer = S.message[m], S.consumer[c]
    queue = S.queue[message.queue]
    consumer.room -= 1
    message.consumer = c
    message.epoch = consumer.epoch
    append_delivered(consumer, S.message, m)
    queue.deliveries += 1
    queue.redeliveries += is_redelivery(S, m)
    row = message.call = new_delivery(S, m, c, 0)
    message.calls += 1
    annex(S).delivery[m].delivered = S.now
    if consumer.has_ack_timer == 0:
        start_ack_timer(S, c)
    start_call(S, row)


@kernel(void, STATE, i8)
def dispatch_messages(S, q):
    """Deliver messages while the queue has any and a consumer has prefetch credit."""
    queue = S.queue[q]
    broker = broker_state(S, queue.broker)
    if broker.up == 0 or (S.paused and is_paused(S, broker.instance)):
        return
    while queue.returned_head != NONE or queue.ready_head != NONE:
        c = next_consumer(S, q)
        if c == NONE:
            return
        deliver_message(S, take_next_message(S, q), c)
        add_ready_consumer(S, c)


@kernel(void, STATE, i8)
def offer_credit(S, c):
    """Let a consumer take messages again. If queues share its credit (`queue_order: strict`), they get it in order."""
    other = S.consumer[c].first_sharer - 1
    if other == NONE:
        add_ready_consumer(S, c)
    while other != NONE:
        add_ready_consumer(S, other)
        dispatch_messages(S, S.consumer[other].queue)
        other = S.consumer[other].next_sharer - 1
