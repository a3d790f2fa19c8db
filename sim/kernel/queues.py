"""Queues of messages between services, as RabbitMQ's quorum queues keep them on one node. The kernel's entry to them.

Compiled apart from the main loop, which knows it by its address only: scenarios without a queue neither compile it nor
pay for it.

Read in RabbitMQ 4.3, deps/rabbit/src/rabbit_fifo.erl. All that happens to a message is first written to the broker's
log and flushed, as one write with whatever else came during the last one: that it was published, handled, or put back.
Then it takes effect: the publisher is told, or the consumer has room for another message (`checkout`). Messages that
were put back are delivered before the others (`take_next_msg`); consumers with room take turns (`service_queue`).

A broker that dies keeps what is in its log. What consumers had then is put back, as it is when a consumer is gone. What
their handlers go on to finish is done twice, since nobody takes their word for it.

Departures: one member a queue, so no quorum; a consumer's deliveries travel as calls of their own, not on one stream.
"""

from __future__ import annotations

from sim.compiled.jit import Unit, i8, kernel, void
from sim.kernel import codes
from sim.kernel.calls import call_of_step, start_call
from sim.kernel.codes import NONE, OK
from sim.kernel.consumers import give_up, look, lose_consumer, sign_off, subscribe, subscribe_later
from sim.kernel.deliveries import add_up_age
from sim.kernel.hooks import HOOK, ask, state_at
from sim.kernel.origins import answer_origin, end_part, find_origin, free_message, open_origin
from sim.kernel.queue_log import end_write, log_command
from sim.kernel.rows import take
from sim.kernel.tables import CAPACITY, STATE
from sim.kernel.traces import PUBLISHED

UNCONFIRMED = -2 - CAPACITY["message"]
"""The ticket of a call that carries a message which nobody asks about. Those of deliveries are -2 - message."""
KIN = 1000
"""Among so many of a request's newest messages a twin is looked for. Consumers that publish may make millions."""


@kernel(void, STATE, i8)
def publish(S, task_row):
    """A request of a publisher has come to its queue; it waits for the log."""
    task = S.task[task_row]
    m = take(S.messages, S.message)
    message = S.message[m]
    message.queue = S.step[task.pc].a
    message.present = 0
    message.consumer = NONE
    message.call = NONE
    message.calls = 0
    message.deliveries = 0
    message.handled = 0
    message.settled = 0
    message.task = task_row
    message.task_generation = task.generation
    message.source = task.source
    message.measured = task.measured
    message.depth = task.depth
    message.index = task.index
    message.fresh = task.fresh
    message.kept = task.kept
    ask(S, S.tracer, PUBLISHED, m, task_row)
    message.bytes = S.edge[task.edge].request_bytes
    message.origin = find_origin(S, task.source, task.index)
    if message.origin != NONE:
        origin = S.origin[message.origin]
        origin.open += 1
        message.kin = origin.messages
        origin.messages = m
    task.pc += 1
    log_command(S, m, codes.PUT)


@kernel(void, STATE, i8)
def send_off(S, task_row):
    """A task sends a message to its broker and does not wait for the confirmation. Its request does."""
    task = S.task[task_row]
    row = call_of_step(S, task_row)
    S.call[row].ticket = UNCONFIRMED
    task.pc += 1
    origin = find_origin(S, task.source, task.index)
    if origin != NONE:
        S.origin[origin].open += 1
    start_call(S, row)


@kernel(void, STATE, i8)
def count_handled(S, m):
    """A handler has done what a message asks for: once more, if one had done so for it, or for another that the same
    step of the same request published."""
    message = S.message[m]
    done_before = message.handled
    if message.origin != NONE:
        other, left = S.origin[message.origin].messages, KIN
        while other != NONE and left > 0:
            if other != m and S.message[other].kept == message.kept:
                done_before += S.message[other].handled
            other, left = S.message[other].kin, left - 1
    message.handled += 1
    S.queue[message.queue].doubled += 1 if done_before else 0


@kernel(void, STATE, i8, i8)
def acknowledge(S, call_row, outcome):
    """A delivery has ended, well or not. Of earlier connections the broker takes no word."""
    call = S.call[call_row]
    if call.ticket == codes.MIRRORED:
        return
    if call.ticket == UNCONFIRMED:
        origin = find_origin(S, call.source, call.index)
        if origin != NONE:
            end_part(S, origin, outcome == OK)
        return
    m = -2 - call.ticket
    message = S.message[m]
    message.calls -= 1
    if outcome == OK:
        count_handled(S, m)
    if message.call != call_row:
        free_message(S, m)
        return
    message.call = NONE
    consumer = S.consumer[message.consumer]
    if outcome == OK:
        log_command(S, m, codes.SETTLE)
    elif outcome == codes.RESET or outcome == codes.REFUSED:
        lost = message.consumer
        consumer.subscribed = 0
        log_command(S, m, codes.PUT_BACK)
        lose_consumer(S, lost)
        if consumer.dialling == 0:
            subscribe_later(S, lost, S.broker[S.queue[consumer.queue].broker].reconnect)
    else:
        log_command(S, m, codes.PUT_BACK if consumer.puts_back and outcome != codes.TOO_DEEP else codes.DISCARD)


QUEUES = Unit("queues")


@QUEUES.entry(*HOOK)
def queues(address, row, key, value, unused, what):
    """The kernel's one way in. `row` is a task that publishes; a call that delivers, or that is a request, with its
    outcome as `value`; a broker whose write is done; or a consumer, with the number of its connection."""
    S = state_at(address)
    if what == codes.PUBLISH:
        publish(S, row)
    elif what == codes.SEND_OFF:
        send_off(S, row)
    elif what == codes.ACKNOWLEDGE:
        acknowledge(S, row, value)
    elif what == codes.REQUESTED:
        open_origin(S, row)
    elif what == codes.ANSWERED:
        answer_origin(S, row, value)
    elif what == codes.WRITTEN:
        end_write(S, row)
    elif what == codes.SUBSCRIBED:
        subscribe(S, row, value)
    elif what == codes.LAPSED:
        if S.consumer[row].epoch == value:
            lose_consumer(S, row)
    elif what == codes.SILENCED:
        give_up(S, row, value)
    elif what == codes.SIGN_OFF:
        sign_off(S, row)
    elif what == codes.SIGNED_OFF:
        if S.consumer[row].epoch == value:
            S.consumer[row].subscribed = 0
    elif what == codes.LOOK:
        look(S)
    elif what == codes.ADD_UP:
        for q in range(S.queue_count):
            add_up_age(S, q)
    return 0
