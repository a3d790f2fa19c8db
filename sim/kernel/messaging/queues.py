"""Queues of messages between services: what is the same with all brokers, and how the kernel asks each for the rest.

Compiled apart from the main loop, which knows it by its address only: scenarios without a queue neither compile it nor
pay for it. A broker's `rules` are one function of the signature HOOK, known by its address too. It is told:

    what                 row       value
    PUBLISH              message             a new one, whose `task` waits until the broker wakes it
    SEND_OFF             call                to be started: it carries a message that no task waits for
    ACKNOWLEDGE          message   outcome   its latest delivery has ended
    HANDLED              call      outcome   any delivery has ended whose edge is IN_PROCESS
    WRITTEN              broker *  its own   an errand of its own (QUEUE_PC) is done
    ALARM                broker *  its own   an event of its own (`set_alarm`)
    LAPSED … SILENCED    consumer  its own   an event that it has scheduled
    SIGN_OFF             consumer            its instance is about to end
    SHUT_DOWN            broker    instance  one of its own instances is about to end
    LOOK                 broker              somebody has died, come back, been paused, cut off, or gone on;
    WATCH                consumer            then this for each consumer,
    DISPATCH             queue               and then this for each queue
    ADD_UP               queue               the age of its oldest message is about to be read

* With a row of the broker's own beside it: see `own_slot`.

Where the edges to a broker are BY_LIBRARY, a publisher's request never leaves its process. The rules get the message at
once, carry it as the broker's client library would, and answer the request themselves.
"""

from __future__ import annotations

from sim.core.compiled.jit import Unit, f8, i8, kernel, void
from sim.kernel.messaging.completion import answer_origin, end_part, find_origin, free_message, open_origin
from sim.kernel.rpc.calls import call_of_step
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import HOOK, ask, state_at
from sim.kernel.state.rows import take
from sim.kernel.state.tables import CAPACITY, STATE
from sim.kernel.state.traces import COPIED, PUBLISHED

UNCONFIRMED = -2 - CAPACITY["message"]
"""The ticket of a call that carries a message which nobody asks about. Those of deliveries are -2 - message."""
KIN = 1000
"""Among so many of a request's newest messages a twin is looked for. Consumers that publish may make millions."""
BROKERS = CAPACITY["broker"]


@kernel(i8, i8, i8, inline=True)
def own_slot(broker, row):
    """One number for a broker and a row of its own tables, below 2^21, which events and errands carry."""
    return row * BROKERS + broker


@kernel(void, STATE, f8, i8, i8, i8, inline=True)
def set_alarm(S, time, broker, row, value):
    """Have a broker told at a time, in seconds."""
    schedule(S, time, DATA, codes.ALARM, own_slot(broker, row), value)


@kernel(void, STATE, i8, i8, i8, i8, inline=True)
def ask_queue(S, q, what, row, value):
    """Let the broker of a queue do something."""
    ask(S, S.broker[S.queue[q].broker].rules, what, row, value)


@kernel(i8, STATE, i8, i8)
def new_message(S, q, origin_row):
    """A message for a queue, and not in it yet. Its request, if it has one, waits for it."""
    m = take(S.messages, S.message)
    message = S.message[m]
    message.queue = q
    message.present = 0
    message.consumer = NONE
    message.call = NONE
    message.calls = 0
    message.deliveries = 0
    message.handled = 0
    message.settled = 0
    message.origin = origin_row
    if origin_row != NONE:
        origin = S.origin[origin_row]
        origin.open += 1
        message.kin = origin.messages
        origin.messages = m
    return m


@kernel(i8, STATE, i8, i8)
def copy_message(S, of, q):
    """The same message once more, for a queue."""
    original = S.message[of]
    m = new_message(S, q, original.origin)
    message = S.message[m]
    message.task = NONE
    message.source = original.source
    message.measured = original.measured
    message.depth = original.depth
    message.index = original.index
    message.fresh = original.fresh
    message.kept = original.kept
    message.bytes = original.bytes
    ask(S, S.tracer, COPIED, m, of)
    return m


@kernel(void, STATE, i8)
def publish(S, task_row):
    """A request of a publisher has come to its queue; it waits for the confirmation."""
    task = S.task[task_row]
    m = new_message(S, S.step[task.pc].a, find_origin(S, task.source, task.index))
    message = S.message[m]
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
    task.pc += 1
    ask_queue(S, message.queue, codes.PUBLISH, m, 0)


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
    for b in range(S.brokers):
        if S.instance[S.broker[b].instance].service == S.edge[S.call[row].edge].service:
            ask(S, S.broker[b].rules, codes.SEND_OFF, row, 0)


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
    if S.edge[call.edge].way == codes.IN_PROCESS:
        ask_queue(S, message.queue, codes.HANDLED, call_row, outcome)
        return
    if message.call != call_row:
        free_message(S, m)
        return
    message.call = NONE
    ask_queue(S, message.queue, codes.ACKNOWLEDGE, m, outcome)


@kernel(void, STATE)
def look(S):
    for b in range(S.brokers):
        ask(S, S.broker[b].rules, codes.LOOK, b, 0)
    for c in range(S.consumers):
        ask_queue(S, S.consumer[c].queue, codes.WATCH, c, 0)
    for q in range(S.queue_count):
        ask_queue(S, q, codes.DISPATCH, q, 0)


@kernel(void, STATE, i8)
def sign_off(S, instance):
    """An instance is about to end: as a consumer, or as a part of a broker."""
    for c in range(S.consumers):
        if S.consumer[c].instance == instance:
            ask_queue(S, S.consumer[c].queue, codes.SIGN_OFF, c, 0)
    for b in range(S.brokers):
        if S.instance[S.broker[b].instance].service == S.instance[instance].service:
            ask(S, S.broker[b].rules, codes.SHUT_DOWN, b, instance)


QUEUES = Unit("queues")


@QUEUES.entry(*HOOK)
def queues(address, row, key, value, unused, what):
    """The kernel's one way in. `row` is a task that publishes; a call that delivers, or that is a request, with its
    outcome as `value`; a broker with an errand or an alarm; an instance that signs off; or the consumer of an event."""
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
    elif what == codes.WRITTEN or what == codes.ALARM:
        ask(S, S.broker[row % BROKERS].rules, what, row, value)
    elif what == codes.SIGN_OFF:
        sign_off(S, row)
    elif what == codes.LOOK:
        look(S)
    elif what == codes.ADD_UP:
        for q in range(S.queue_count):
            ask_queue(S, q, what, q, 0)
    else:
        ask_queue(S, S.consumer[row].queue, what, row, value)
    return 0
