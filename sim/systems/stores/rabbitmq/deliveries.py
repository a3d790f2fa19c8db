"""A queue's messages, and how they leave it: consumers with room take turns (`checkout` and `service_queue` in
rabbit_fifo.erl)."""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.resources.pauses import is_paused
from sim.kernel.resources.processors import update_accounting
from sim.kernel.rpc.calls import start_call
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import call_unit
from sim.kernel.state.lists import doubly_linked_list, fifo_list
from sim.kernel.state.rows import new_call
from sim.kernel.state.tables import STATE
from sim.kernel.state.traces import DELIVERED
from sim.systems.stores.rabbitmq.tables import node_of

append_ready, take_ready = fifo_list("ready_head", "ready_tail", "next")
append_returned, take_returned = fifo_list("returned_head", "returned_tail", "next")
"""Messages that wait: new ones, and before them those that were delivered and put back."""
append_idle, take_idle = fifo_list("idle_head", "idle_tail", "next")
append_delivered, remove_delivered = doubly_linked_list("first", "last", "after", "before")

# Messages -----------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def add_up_age(S, q):
    """Add the age of the oldest message that waits, from the last time on, to the area of its queue's place."""
    queue = S.queue[q]
    since = np.inf
    if queue.returned_head != NONE:
        since = S.message[queue.returned_head].since
    if queue.ready_head != NONE:
        since = min(since, S.message[queue.ready_head].since)
    if since < S.now:
        before, now = queue.aged - since, S.now - since
        S.instance[queue.place].busy_area += (now * now - before * before) / 2.0
    queue.aged = S.now


@kernel(void, STATE, i8, i8)
def count_waiting(S, q, by):
    """One message more (1) or fewer (-1) waits in a queue, whose lists are about to change."""
    add_up_age(S, q)
    place = S.queue[q].place
    update_accounting(S, place)
    S.instance[place].queue_length += by
    S.instance[place].in_system += by


@kernel(i8, STATE, i8)
def take_next(S, q):
    """The message that is to be delivered next; there is one."""
    queue = S.queue[q]
    count_waiting(S, q, -1)
    S.instance[queue.place].in_system += 1
    return take_returned(queue, S.message) if queue.returned_head != NONE else take_ready(queue, S.message)


@kernel(void, STATE, i8)
def unhand(S, m):
    """A consumer has a message no more."""
    message = S.message[m]
    if message.consumer == NONE:
        return
    remove_delivered(S.consumer[message.consumer], S.message, m)
    message.consumer = NONE
    place = S.queue[message.queue].place
    update_accounting(S, place)
    S.instance[place].in_system -= 1


# Consumers ----------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def line_up_consumer(S, c):
    """A consumer with room waits for its turn."""
    consumer = S.consumer[c]
    if consumer.listed or consumer.room <= 0 or consumer.subscribed == 0:
        return
    consumer.listed = 1
    append_idle(S.queue[consumer.queue], S.consumer, c)


@kernel(i8, STATE, i8)
def next_consumer(S, q):
    """Whose turn it is, among those with room; -1: nobody's."""
    queue = S.queue[q]
    while queue.idle_head != NONE:
        c = take_idle(queue, S.consumer)
        S.consumer[c].listed = 0
        if S.consumer[c].subscribed:
            return c
    return NONE


@kernel(void, STATE, i8, i8)
def hand_over(S, m, c):
    """Send a message to a consumer. The outcome of the call is its acknowledgement."""
    message, consumer = S.message[m], S.consumer[c]
    queue = S.queue[message.queue]
    consumer.room -= 1
    message.consumer = c
    message.epoch = consumer.epoch
    append_delivered(consumer, S.message, m)
    queue.deliveries += 1
    queue.redeliveries += 1 if message.failures else 0
    row = new_call(S, S.broker[queue.broker].instance, message.source, consumer.edge)
    message.call = row
    message.calls += 1
    call = S.call[row]
    call.ticket = -2 - m
    call.endpoint = consumer.ordinal
    call.measured = message.measured
    call.depth = message.depth + 1
    call.index = message.index
    call.fresh = derive(message.fresh, np.uint64(message.deliveries))
    call.kept = message.kept
    message.deliveries += 1
    call_unit(S, S.tracer, DELIVERED, row, m)
    start_call(S, row)


@kernel(void, STATE, i8)
def check_out(S, q):
    """Deliver for as long as there are messages, and consumers with room."""
    queue = S.queue[q]
    broker = node_of(S, queue.broker)
    if broker.up == 0 or (S.paused and is_paused(S, broker.instance)):
        return
    while queue.returned_head != NONE or queue.ready_head != NONE:
        c = next_consumer(S, q)
        if c == NONE:
            return
        hand_over(S, take_next(S, q), c)
        line_up_consumer(S, c)
