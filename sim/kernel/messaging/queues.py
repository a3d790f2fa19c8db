"""Message queues between services: the logic shared by all brokers, and the interface to broker-specific rules.

This module is compiled separately and called by address, so scenarios without a queue neither compile nor run it. A
broker's `rules` are one function with the signature HOOK, also called by address. It receives these operations:

    operation            row       value
    PUBLISH              message             a new message; its `task` waits until the broker wakes it
    PUBLISH_ASYNC        call                start this call, which carries a message that no task waits for
    ACKNOWLEDGE          message   outcome   the message's latest delivery has ended
    HANDLED              call      outcome   a delivery over an IN_PROCESS edge has ended
    JOB_BEGINS           message   consumer  a consumer with `ack: before` begins the message's job
    WRITTEN              broker *  custom    one of the broker's I/O jobs (QUEUE_PC) is done
    ALARM                broker *  custom    one of the broker's timers fires (`schedule_broker_timer`)
    LAPSED … SILENCED    consumer  custom    an event that the broker scheduled
    SIGN_OFF             consumer            the consumer's instance is about to stop
    SHUT_DOWN            broker    instance  one of the broker's instances is about to stop
    CHECK_LIVENESS       broker              a process crashed, restarted, paused, resumed or was partitioned;
    WATCH                consumer            this follows for each consumer,
    DISPATCH             queue               and then this for each queue
    UPDATE_AGES          queue               the age of the oldest message is about to be read

* Combined with a row of the broker's own tables: see `pack_broker_and_row`.

If the edges to a broker are BY_LIBRARY, a publisher's request never leaves its process. The rules get the message
immediately, send it as the broker's client library would, and answer the request themselves.
"""

from sim.core.compiled.addresses import prefetch
from sim.core.compiled.jit import CompilationUnit, f8, i8, kernel, void
from sim.kernel.messaging import stopping
from sim.kernel.messaging.completion import (
    find_completion_tracker,
    finish_async_part,
    free_message,
    record_tracked_request_outcome,
    start_completion_tracking,
)
from sim.kernel.messaging.deliveries import count_delivery, flow_of
from sim.kernel.messaging.request_starts import start_of_request
from sim.kernel.rpc.calls import new_call_for_step
from sim.kernel.rpc.shards import queue_offset
from sim.kernel.state import codes, payloads
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import HOOK, call_compiled_unit, state_at
from sim.kernel.state.rows import allocate_row
from sim.kernel.state.tables import CAPACITY, STATE, annex
from sim.kernel.state.traces import COPIED, PUBLISHED
from sim.kernel.state.tracing import trace_if

UNCONFIRMED = -2 - CAPACITY["message"]
"""Value of `call.ticket` for a call that publishes a message without waiting for confirmation. For a delivery, that
field is -2 minus the message row."""
DUPLICATE_SEARCH_LIMIT = 1000
"""Number of a request's newest messages that are searched for a duplicate. Consumers that publish may create
millions."""
BROKERS = CAPACITY["broker"]


@kernel(i8, i8, i8, inline=True)
def pack_broker_and_row(broker, row):
    """Pack a broker's index and a row index in that broker's own tables (below 2^21) into one number, which an event or
    an I/O job can carry."""
    return row * BROKERS + broker


@kernel(void, STATE, f8, i8, i8, i8, inline=True)
def schedule_broker_timer(S, time, broker, row, value):
    """Schedule a timer event (ALARM) for a message broker at `time`, in seconds."""
    schedule(S, time, DATA, codes.ALARM, pack_broker_and_row(broker, row), value)


@kernel(void, STATE, i8, i8, i8, i8, inline=True)
def call_broker_hook(S, q, operation, row, value):
    """Call the broker-specific logic of queue `q` to perform an operation, such as publishing a message."""
    call_compiled_unit(S, S.broker[S.queue[q].broker].rules, operation, row, value)


@kernel(i8, STATE, i8, i8)
def new_message(S, q, origin_row):
    """Allocate a message for a queue without enqueuing it. The request that caused it, if any, is not complete until
    the message is handled."""
    m = allocate_row(S.messages, S.message)
    prefetch(S.message, S.messages.free)  # rows are freed long after their last use, so the next one is not cached
    prefetch(annex(S).delivery, S.messages.free)
    message = S.message[m]
    message.queue = q
    message.present = 0
    message.consumer = NONE
    message.call = NONE
    message.calls = 0
    message.deliveries = 0
    message.handled = 0
    message.settled = 0
    message.path = 0
    message.origin = origin_row
    annex(S).delivery[m].sent = S.now if origin_row == NONE else S.origin[origin_row].started
    annex(S).delivery[m].stat, annex(S).delivery[m].payload, annex(S).delivery[m].job = NONE, 0, 0
    annex(S).delivery[m].item = 0
    if origin_row != NONE:
        origin = S.origin[origin_row]
        origin.open += 1
        message.kin = origin.messages
        origin.messages = m
    return m


@kernel(i8, STATE, i8, i8)
def copy_message(S, original_row, q):
    """Return a new copy of a message, addressed to queue `q`."""
    original = S.message[original_row]
    m = new_message(S, q, original.origin)
    message = S.message[m]
    message.task = NONE
    message.source = original.source
    message.measured = original.measured
    message.depth = original.depth
    message.index = original.index
    message.key = original.key
    message.fresh = original.fresh
    message.kept = original.kept
    message.bytes = original.bytes
    annex(S).delivery[m].sent = annex(S).delivery[original_row].sent
    annex(S).delivery[m].payload = annex(S).delivery[original_row].payload
    annex(S).delivery[m].job = annex(S).delivery[original_row].job
    annex(S).delivery[m].item = annex(S).delivery[original_row].item
    trace_if(S, original.path, COPIED, m, original_row)
    return m


@kernel(void, STATE, i8)
def publish_message(S, task_row):
    """Create a message from a publisher's request that has reached the broker. The request waits for confirmation."""
    task = S.task[task_row]
    q = S.step[task.pc].a + queue_offset(S, S.step[task.pc].a, task.key)
    m = new_message(S, q, find_completion_tracker(S, task.source, task.index))
    message = S.message[m]
    message.task = task_row
    message.task_generation = task.generation
    message.source = task.source
    message.measured = task.measured
    message.depth = task.depth
    message.index = task.index
    message.key = task.key
    message.fresh = task.fresh
    message.kept = task.kept
    if task.path or task.source == NONE:
        call_compiled_unit(S, S.tracer, PUBLISHED, m, task_row)
    message.bytes = payloads.request_bytes(S, task_row)
    annex(S).delivery[m].sent = start_of_request(S, message.origin, task.source, task.index, S.now)
    annex(S).delivery[m].payload = max(task.carries, 0)
    annex(S).delivery[m].job = S.edge[task.edge].job
    if S.has_payloads:
        annex(S).delivery[m].item = annex(S).task_payload[task_row].item
    task.pc += 1
    call_broker_hook(S, message.queue, codes.PUBLISH, m, 0)


@kernel(void, STATE, i8)
def publish_async(S, task_row):
    """Publish a message without blocking the task. The request's end-to-end completion still waits for it."""
    task = S.task[task_row]
    row = new_call_for_step(S, task_row)
    S.call[row].ticket = UNCONFIRMED
    task.pc += 1
    origin = find_completion_tracker(S, task.source, task.index)
    if origin != NONE:
        S.origin[origin].open += 1
    for b in range(S.brokers):
        if S.instance[S.broker[b].instance].service == S.edge[S.call[row].edge].service:
            call_compiled_unit(S, S.broker[b].rules, codes.PUBLISH_ASYNC, row, 0)


@kernel(void, STATE, i8)
def count_handled_message(S, m):
    """Count a handled message.

    It is a duplicate if this message, or another that the same step of the same request published, was handled before.
    """
    message = S.message[m]
    done_before = message.handled
    if message.origin != NONE:
        other, left = S.origin[message.origin].messages, DUPLICATE_SEARCH_LIMIT
        while other != NONE and left > 0:
            if other != m and S.message[other].kept == message.kept:
                done_before += S.message[other].handled
            other, left = S.message[other].kin, left - 1
    message.handled += 1
    if not S.queue[message.queue].has_windows:
        count_delivery(S, m, OK)
    if done_before:
        S.queue[message.queue].doubled += 1
        flow_of(S, m).duplicates += message.measured


@kernel(void, STATE, i8, i8)
def acknowledge_delivery(S, call_row, outcome):
    """Report the outcome of a delivery to the broker. Deliveries over earlier connections are not acknowledged."""
    call = S.call[call_row]
    if call.ticket == codes.MIRRORED:
        return
    if call.ticket == UNCONFIRMED:
        origin = find_completion_tracker(S, call.source, call.index)
        if origin != NONE:
            finish_async_part(S, origin, outcome == OK)
        return
    m = -2 - call.ticket
    message = S.message[m]
    message.calls -= 1
    is_dead_letter = message.queue != S.consumer[annex(S).delivery_call[call_row].consumer].queue
    if outcome == OK and is_dead_letter:  # its handler has outlived its last delivery
        annex(S).flow[annex(S).flow[call.edge].counted_at].duplicates += message.measured
    elif outcome == OK:
        count_handled_message(S, m)
    if S.edge[call.edge].route == codes.IN_PROCESS:
        call_broker_hook(S, message.queue, codes.HANDLED, call_row, outcome)
        return
    if message.call != call_row:
        free_message(S, m)
        return
    message.call = NONE
    call_broker_hook(S, message.queue, codes.ACKNOWLEDGE, m, outcome)


@kernel(void, STATE)
def check_liveness(S):
    """Let all brokers check which processes are alive and reachable, then dispatch waiting messages."""
    for b in range(S.brokers):
        call_compiled_unit(S, S.broker[b].rules, codes.CHECK_LIVENESS, b, 0)
    for c in range(S.consumers):
        call_broker_hook(S, S.consumer[c].queue, codes.WATCH, c, 0)
    for q in range(S.queue_count):
        call_broker_hook(S, q, codes.DISPATCH, q, 0)


@kernel(void, STATE, i8)
def notify_shutdown(S, instance):
    """Tell the message brokers that an instance is shutting down: sign off its consumers, and notify any broker that it
    is an instance of."""
    for c in range(S.consumers):
        if S.consumer[c].instance == instance:
            call_broker_hook(S, S.consumer[c].queue, codes.SIGN_OFF, c, 0)
            stopping.begin_stop(S, c)
    for b in range(S.brokers):
        if S.instance[S.broker[b].instance].service == S.instance[instance].service:
            call_compiled_unit(S, S.broker[b].rules, codes.SHUT_DOWN, b, instance)


QUEUES = CompilationUnit("queues")


@QUEUES.entry(*HOOK)
def handle_queue_operation(address, row, key, value, unused, operation):
    """Handle a kernel operation on message queues.

    Depending on the operation, `row` is a publishing task; a call (a delivery or a request, with its outcome in
    `value`); a broker with a finished I/O job or a timer; an instance that is stopping; or a consumer.
    """
    S = state_at(address)
    if operation == codes.PUBLISH:
        publish_message(S, row)
    elif operation == codes.PUBLISH_ASYNC:
        publish_async(S, row)
    elif operation == codes.ACKNOWLEDGE:
        acknowledge_delivery(S, row, value)
    elif operation == codes.REQUESTED:
        start_completion_tracking(S, row)
    elif operation == codes.ANSWERED:
        record_tracked_request_outcome(S, row, value)
    elif operation == codes.WRITTEN or operation == codes.ALARM:
        call_compiled_unit(S, S.broker[row % BROKERS].rules, operation, row, value)
    elif operation == codes.SIGN_OFF:
        notify_shutdown(S, row)
    elif operation == codes.SIGNED_OFF and value == stopping.STOP_TIMEOUT:
        stopping.interrupt_jobs(S, row)
    elif operation == codes.CHECK_LIVENESS:
        check_liveness(S)
    elif operation == codes.UPDATE_AGES:
        for q in range(S.queue_count):
            call_broker_hook(S, q, operation, q, 0)
    else:
        call_broker_hook(S, S.consumer[row].queue, operation, row, value)
    return 0
