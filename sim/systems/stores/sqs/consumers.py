"""The consumers of an SQS queue: they receive messages, run a handler for each, and delete those that succeeded.

An instance receives until it holds `prefetch` messages whenever one of its handlers ends. It also keeps a long poll
open while it has a free worker. A message's timeout runs while the message waits for a worker.
"""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.messaging.completion import free_message
from sim.kernel.messaging.deliveries import flow_of, has_retries_left, new_delivery
from sim.kernel.messaging.stopping import REQUEUE_AT_EXIT, is_stopping
from sim.kernel.rpc.call_completion import cancel_call
from sim.kernel.rpc.calls import start_call
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.lists import fifo_list
from sim.kernel.state.rows import is_instance_up
from sim.kernel.state.tables import STATE, annex
from sim.systems.stores.environment import (
    CONTROL_MESSAGE_BYTES,
    KINDS,
    NEVER,
    are_mutually_reachable,
    is_running,
    schedule_arrival,
)
from sim.systems.stores.sqs import tables
from sim.systems.stores.sqs.messages import (
    MAX_IN_FLIGHT,
    answer_polls_soon,
    count_if_idle,
    delay_retry,
    delete_message,
    first_visible,
    move_to_dead_letters,
    receive_message,
    set_levels,
    set_message_state,
    update_queue_gauges,
)
from sim.systems.stores.sqs.tables import SQS, message_delay, queue_state, schedule_event

MAX_BATCH = 10
"""The number of messages that one long poll returns at most, before it is the next consumer's turn."""
append_poller, take_poller = fifo_list("idle_head", "idle_tail", "next")


@kernel(b1, STATE, SQS, i8)
def can_receive(S, own, c):
    """Return whether a consumer has room for a message, and both it and the store are running and connected."""
    consumer, server = S.consumer[c], S.broker[own.row].instance
    if consumer.subscribed == 0 or consumer.room <= 0:
        return False
    if not (is_running(S, consumer.instance) and is_running(S, server)):
        return False
    return are_mutually_reachable(S, S.instance[consumer.instance].node, S.instance[server].node)


@kernel(void, STATE, SQS, i8, i8)
def adjust_held_messages(S, own, c, change):
    """Add `change` to the number of deliveries that occupy a consumer's prefetch."""
    consumer = S.consumer[c]
    update_queue_gauges(S, own, consumer.queue)
    queue_state(S, own, consumer.queue).held += change
    set_levels(S, own, consumer.queue)
    consumer.room -= change


@kernel(void, STATE, SQS, i8)
def start_long_poll(S, own, c):
    """Let a consumer wait for messages if it has a free worker."""
    consumer = S.consumer[c]
    workers = S.instance[consumer.instance].workers
    if (
        consumer.listed == 0
        and (workers == 0 or consumer.prefetch - consumer.room < workers * consumer.batch_size)
        and can_receive(S, own, c)
    ):
        consumer.listed = 1
        append_poller(S.queue[consumer.queue], S.consumer, c)


@kernel(void, STATE, SQS, i8, i8)
def receive_batch(S, own, c, limit):
    """Give a consumer up to `limit` visible messages in one response. A lost response leaves them hidden."""
    consumer, delay_s = S.consumer[c], 0.0
    server_node, consumer_node = S.instance[S.broker[own.row].instance].node, S.instance[consumer.instance].node
    for number in range(min(limit, consumer.room) if can_receive(S, own, c) else 0):
        m = receive_message(S, own, consumer.queue)
        if m == NONE:
            break
        if number == 0:
            delay_s = message_delay(S, own, server_node, consumer_node, S.message[m].bytes)
        S.message[m].call = NONE  # earlier receipt handles are now old
        if delay_s < NEVER:
            S.message[m].calls += 1
            adjust_held_messages(S, own, c, 1)
            size_bytes, event = S.message[m].bytes, tables.RECEIVED + KINDS * c
            schedule_arrival(S, own.row, server_node, consumer_node, NONE, c, size_bytes, delay_s, m, event)
        else:
            count_if_idle(S, own, m)
    start_long_poll(S, own, c)


@kernel(void, STATE, SQS, i8)
def answer_long_polls(S, own, q):
    """Hand a queue's visible messages to the consumers that wait for them, longest wait first."""
    queue, extra = S.queue[q], queue_state(S, own, q)
    while queue.idle_head != NONE and first_visible(S, q) != NONE and extra.hidden < MAX_IN_FLIGHT:
        c = take_poller(queue, S.consumer)
        S.consumer[c].listed = 0
        receive_batch(S, own, c, MAX_BATCH)


@kernel(void, STATE, SQS, i8, i8, i8)
def _settle_message(S, own, m, c, kind):
    """Delete, delay, return or dead-letter a message, as its consumer has asked."""
    message = S.message[m]
    is_held = message.command == tables.HIDDEN or message.command == tables.ACKNOWLEDGED
    if kind == tables.RETRY_LATER:
        if is_held:
            delay_retry(S, own, m, c)
    elif kind == tables.RETURN:
        if is_held:
            set_message_state(S, own, m, tables.EXPIRED)
    elif kind == tables.GIVE_UP and S.queue[message.queue].dead_letters != NONE:
        move_to_dead_letters(S, own, m)
    else:
        if kind == tables.LOSE:
            flow_of(S, m).lost_jobs += message.measured
        delete_message(S, own, m, codes.OK if kind in (tables.DELETE, tables.DELETE_LATE) else codes.ERROR)


@kernel(void, STATE, SQS, i8, i8)
def delete_before_job(S, own, m, c):
    """Delete a message whose job begins, if the consumer can reach a running store."""
    message, server = S.message[m], S.broker[own.row].instance
    is_reachable = are_mutually_reachable(S, S.instance[S.consumer[c].instance].node, S.instance[server].node)
    if message.present == 1 and message.queue == S.consumer[c].queue and is_running(S, server) and is_reachable:
        set_message_state(S, own, m, tables.ACKNOWLEDGED)


@kernel(b1, STATE, i8, i8, inline=True)
def _is_acknowledged(S, m, row):
    """Return whether the delivery call `row` has deleted its message before the job."""
    return S.message[m].command == tables.ACKNOWLEDGED and S.message[m].call == row


@kernel(void, STATE, SQS, i8, i8, i8)
def end_delivery(S, own, m, c, kind):
    """Apply a consumer's delete, if `kind` is one and it reaches a running store, and let the consumer receive more."""
    message, consumer = S.message[m], S.consumer[c]
    is_ignored = kind == tables.DELETE_LATE and queue_state(S, own, consumer.queue).ignores_old_receipts == 1
    is_in_queue = message.present == 1 and message.queue == consumer.queue
    has_arrived = message.command == tables.ACKNOWLEDGED or is_running(S, S.broker[own.row].instance)
    if kind != tables.RELEASE and is_in_queue and not is_ignored and has_arrived:
        _settle_message(S, own, m, c, kind)
    message.calls -= 1
    count_if_idle(S, own, m)
    free_message(S, m)
    adjust_held_messages(S, own, c, -1)
    receive_batch(S, own, c, consumer.room)
    if first_visible(S, consumer.queue) != NONE:
        answer_polls_soon(S, own, consumer.queue)


@kernel(void, STATE, SQS, i8, i8)
def start_handler(S, own, m, c):
    """Run the handler for a message that has reached its consumer, unless the consumer has died."""
    message, consumer = S.message[m], S.consumer[c]
    if not is_instance_up(S, consumer.instance):
        end_delivery(S, own, m, c, tables.RELEASE)
        return
    message.call = row = new_delivery(S, m, c, 0)
    S.call[row].client = consumer.instance
    start_call(S, row)


@kernel(i8, STATE, i8)
def consumer_of_delivery(S, row):
    """Return the consumer that a delivery call belongs to."""
    return annex(S).delivery_call[row].consumer


@kernel(i8, STATE, i8, i8)
def _end_of_delivery(S, row, outcome):
    """Return what a consumer asks of the store when the handler of the delivery call `row` has ended."""
    m, c = -2 - S.call[row].ticket, consumer_of_delivery(S, row)
    consumer, is_latest = S.consumer[c], S.message[m].call == row
    if outcome == codes.OK:
        return tables.DELETE if is_latest else tables.DELETE_LATE
    if outcome == codes.CANCELLED or (outcome == codes.REFUSED and is_stopping(S, c)):
        return tables.RETURN if is_latest else tables.RELEASE
    if outcome in (codes.RESET, codes.REFUSED):
        return tables.LOSE if _is_acknowledged(S, m, row) else tables.RELEASE
    if outcome == codes.TOO_DEEP or (consumer.puts_back == 0 and consumer.attempts == 0):
        return tables.DISCARD
    if consumer.attempts == 0 or not is_latest:
        return tables.RELEASE
    if has_retries_left(S, m, c):
        return tables.RETRY_LATER
    return tables.DISCARD if consumer.acks_failures else tables.GIVE_UP


@kernel(void, STATE, SQS, i8, i8)
def finish_handler(S, own, row, outcome):
    """Send the delete for a message whose handler has ended, if the handler succeeded or failures are discarded."""
    m, c = -2 - S.call[row].ticket, consumer_of_delivery(S, row)
    kind, server_node = _end_of_delivery(S, row, outcome), S.instance[S.broker[own.row].instance].node
    delay_s = message_delay(S, own, S.instance[S.consumer[c].instance].node, server_node, CONTROL_MESSAGE_BYTES)
    if _is_acknowledged(S, m, row):
        delay_s = 0.0
    elif delay_s == NEVER:
        kind, delay_s = tables.RELEASE, 0.0
    S.message[m].calls += 1  # keeps the row until the delete arrives
    schedule_event(S, own, S.now + delay_s, kind, m, c)


@kernel(b1, STATE, i8, i8, inline=True)
def _is_delivery_call(S, row, c):
    call = S.call[row]
    return call.ticket < NONE and annex(S).flow[call.edge].counted_at != NONE and consumer_of_delivery(S, row) == c


@kernel(void, STATE, SQS, i8)
def _end_kept_deliveries(S, own, c):
    """Return the messages that a consumer has kept until its exit. A process that was killed cannot do so."""
    was_killed = False
    for row in range(S.calls.length):
        if _is_delivery_call(S, row, c) and S.call[row].first_attempt != NONE:
            attempt = S.task[S.call[row].first_attempt]
            was_killed |= attempt.state == codes.REPLYING and attempt.result == codes.RESET
    for row in range(S.calls.length):
        attempt_row = S.call[row].first_attempt
        if _is_delivery_call(S, row, c) and attempt_row != NONE and S.task[attempt_row].state == codes.SILENT:
            m = -2 - S.call[row].ticket
            kind = tables.RETURN if S.message[m].call == row and not was_killed else tables.RELEASE
            cancel_call(S, row, 0)
            end_delivery(S, own, m, c, kind)


@kernel(void, STATE, SQS, i8)
def watch_consumer(S, own, c):
    """React to a crash, restart, pause or partition. The handlers on a dead host never end by themselves."""
    consumer = S.consumer[c]
    up = is_instance_up(S, consumer.instance)
    has_ended = consumer.up == 1 and not up
    if up != consumer.up:
        consumer.up = consumer.subscribed = up
    if S.node[S.instance[consumer.instance].node].down and consumer.room < consumer.prefetch:
        for row in range(S.calls.length):
            if _is_delivery_call(S, row, c):
                m = -2 - S.call[row].ticket
                kind = tables.LOSE if _is_acknowledged(S, m, row) else tables.RELEASE
                cancel_call(S, row, 0)
                end_delivery(S, own, m, c, kind)
    elif has_ended and consumer.on_stop == REQUEUE_AT_EXIT:
        _end_kept_deliveries(S, own, c)
    start_long_poll(S, own, c)
