"""Queues of messages between services: what is the same with all brokers, and how the kernel asks each for the rest.

Compiled apart from the main loop, which knows it by its address only: scenarios without a queue neither compile it nor
pay for it. A broker's `rules` are one function of the signature HOOK, known by its address too. It is told:

    what                 row       value
    PUBLISH              message             a new one, whose `task` waits until the broker wakes it
    SEND_OFF             call                to be started: it carries a message that no task waits for
    ACKNOWLEDGE          message   outcome   its latest delivery has ended
    WRITTEN              broker              its errand at the disk (QUEUE_PC) is done
    LAPSED … SILENCED    consumer  its own   an event that it has scheduled
    SIGN_OFF             consumer            its instance is about to end
    LOOK                 broker              somebody has died, come back, been paused, cut off, or gone on;
    WATCH                consumer            then this for each consumer,
    DISPATCH             queue               and then this for each queue
    ADD_UP               queue               the age of its oldest message is about to be read
"""

from __future__ import annotations

from sim.compiled.jit import Unit, i8, kernel, void
from sim.kernel import codes
from sim.kernel.calls import call_of_step
from sim.kernel.codes import NONE, OK
from sim.kernel.hooks import HOOK, ask, state_at
from sim.kernel.origins import answer_origin, end_part, find_origin, free_message, open_origin
from sim.kernel.rows import take
from sim.kernel.tables import CAPACITY, STATE
from sim.kernel.traces import PUBLISHED

UNCONFIRMED = -2 - CAPACITY["message"]
"""The ticket of a call that carries a message which nobody asks about. Those of deliveries are -2 - message."""
KIN = 1000
"""Among so many of a request's newest messages a twin is looked for. Consumers that publish may make millions."""


@kernel(void, STATE, i8, i8, i8, i8, inline=True)
def ask_queue(S, q, what, row, value):
    """Let the broker of a queue do something."""
    ask(S, S.broker[S.queue[q].broker].rules, what, row, value)


@kernel(void, STATE, i8)
def publish(S, task_row):
    """A request of a publisher has come to its queue; it waits for the confirmation."""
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


QUEUES = Unit("queues")


@QUEUES.entry(*HOOK)
def queues(address, row, key, value, unused, what):
    """The kernel's one way in. `row` is a task that publishes; a call that delivers, or that is a request, with its
    outcome as `value`; a broker whose write is done; an instance that signs off; or the consumer of an event."""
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
        ask(S, S.broker[row].rules, what, row, 0)
    elif what == codes.SIGN_OFF:
        for c in range(S.consumers):
            if S.consumer[c].instance == row:
                ask_queue(S, S.consumer[c].queue, what, c, 0)
    elif what == codes.LOOK:
        look(S)
    elif what == codes.ADD_UP:
        for q in range(S.queue_count):
            ask_queue(S, q, what, q, 0)
    else:
        ask_queue(S, S.consumer[row].queue, what, row, value)
    return 0
