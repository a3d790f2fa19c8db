"""Connections between consumers and their broker: setup, failure detection and reconnection.

A process that dies resets its connections. A dead host is silent, as is a paused or partitioned process: the broker
checks once per `heartbeat` whether it has received anything, and closes the connection after two silent checks
(`rabbit_heartbeat.erl`). In both cases it requeues the consumer's unacknowledged messages. Handlers that still finish
are duplicated work, because their acknowledgements are ignored. Consumers monitor the broker in the same way.

A message that was acknowledged when its job began stays in its consumer's list, so that its outcome can be counted. The
real broker has forgotten it, so nothing that happens to the connection or to the broker brings it back.
"""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.messaging.deliveries import KILLED_AFTER_ACK, flow_of, has_retries_left
from sim.kernel.messaging.queues import count_handled_message
from sim.kernel.messaging.stopping import is_stopping
from sim.kernel.resources.pauses import is_paused
from sim.kernel.rpc.call_completion import cancel_call
from sim.kernel.rpc.latency import instance_latency
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.rows import is_instance_up
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport.packets import is_reachable
from sim.systems.stores.rabbitmq.deliveries import (
    detach_from_consumer,
    dispatch_messages,
    offer_credit,
    start_ack_timer,
)
from sim.systems.stores.rabbitmq.log import apply_command, discard_unwritten_commands, log_command, requeue
from sim.systems.stores.rabbitmq.tables import (
    DISCARD,
    DROP,
    NO_COMMAND,
    PUT_BACK,
    RETRY_LATER,
    SETTLE,
    broker_state,
    consumer_broker_state,
)

CONSUMER = np.uint64(2**40)
"""Salt that derives the random keys of a broker's consumers from the broker's own key."""
SILENCE = np.uint64(2**41)
"""Salt for the random draw of how long the broker takes to detect that a consumer's host is dead."""
STANDSTILL = np.uint64(2**42)
"""Salt for the random draw of how long the broker takes to detect a paused or unreachable consumer."""


@kernel(void, STATE, i8)
def abandon_delivery(S, m):
    """Stop waiting for a message's acknowledgement.

    The delivery call is cancelled if the consumer is down or the message was lost. Otherwise it continues, and its
    outcome is only counted.
    """
    message = S.message[m]
    row = message.call
    message.call = NONE
    consumer, attempt = S.consumer[message.consumer], S.call[row].first_attempt
    is_lost = attempt != NONE and S.task[attempt].state == codes.SILENT
    if attempt != NONE and S.task[attempt].state in (codes.FLYING, codes.DIALLING):
        is_lost = not is_paused(S, consumer.instance)
    if consumer.up == 0 or is_lost:
        message.calls -= 1
        cancel_call(S, row, 0)


@kernel(i8, STATE, i8, i8)
def _command_after_job(S, m, outcome):
    """Return what becomes of a message whose consumer has finished it, failed it or given it back."""
    c = S.message[m].consumer
    consumer, may_repeat = S.consumer[c], outcome != codes.TOO_DEEP
    if outcome == codes.OK:
        return SETTLE
    if outcome == codes.CANCELLED or (may_repeat and consumer.puts_back and not consumer.attempts):
        return PUT_BACK
    if may_repeat and has_retries_left(S, m, c):
        return RETRY_LATER
    return DROP if consumer.acks_failures else DISCARD


@kernel(void, STATE, i8, i8)
def _end_acknowledged_job(S, m, outcome):
    """Count the outcome of a job that was acknowledged when it began. If its process has died, it is lost."""
    message = S.message[m]
    if outcome == codes.RESET:
        flow_of(S, m).lost_jobs += message.measured
        message.command = DROP
    else:
        message.command = _command_after_job(S, m, outcome)
    apply_command(S, m)


@kernel(void, STATE, i8)
def _end_unless_running(S, m):
    """Stop waiting for the response of an acknowledged job that has ended, if that response cannot arrive."""
    message = S.message[m]
    row = message.call
    attempt = S.task[S.call[row].first_attempt]
    consumer = S.consumer[message.consumer]
    is_cut_off = consumer.silent or S.node[S.instance[consumer.instance].node].down
    if attempt.state != codes.SILENT and not (attempt.state == codes.REPLYING and is_cut_off):
        return
    outcome = codes.RESET if annex(S).delivery[m].is_acknowledged == KILLED_AFTER_ACK else attempt.result
    message.call = NONE
    message.calls -= 1
    cancel_call(S, row, 0)
    if outcome == codes.OK:
        count_handled_message(S, m)
    _end_acknowledged_job(S, m, outcome)


@kernel(void, STATE, i8)
def close_connection(S, c):
    """Close a consumer's connection at the broker and requeue its unacknowledged messages."""
    consumer = S.consumer[c]
    consumer.subscribed = 0
    consumer.epoch += 1
    m = consumer.first
    while m != NONE:
        following = S.message[m].after
        if annex(S).delivery[m].is_acknowledged:
            _end_unless_running(S, m)
        elif S.message[m].call != NONE:
            abandon_delivery(S, m)
            log_command(S, m, PUT_BACK)
        m = following


@kernel(void, STATE, i8, f8)
def subscribe_later(S, c, wait_s):
    """Schedule a live consumer to connect after `wait_s` seconds plus the network delay."""
    consumer = S.consumer[c]
    broker = consumer_broker_state(S, c)
    if consumer.up and broker.up:
        consumer.dialling = 1
        consumer.dials += 1
        wait_s += delay_to_broker(S, c)
        schedule(S, S.now + wait_s, DATA, codes.SUBSCRIBED, c, consumer.dials)


@kernel(f8, STATE, i8)
def delay_to_broker(S, c):
    consumer = S.consumer[c]
    broker = consumer_broker_state(S, c)
    key = derive(derive(broker.key, CONSUMER + np.uint64(c)), np.uint64(consumer.dials))
    return instance_latency(S, consumer.instance, broker.instance, key)


@kernel(void, STATE, i8, i8)
def subscribe(S, c, dial):
    """Establish a consumer's connection, closing any earlier one first."""
    consumer = S.consumer[c]
    if consumer.dials != dial or consumer.up == 0 or consumer_broker_state(S, c).up == 0:
        return
    consumer.dialling = 0
    if consumer.silent:
        consumer.lapsed = 1
        return
    close_connection(S, c)
    consumer.subscribed = 1
    consumer.room = consumer.prefetch
    offer_credit(S, c)
    dispatch_messages(S, consumer.queue)


@kernel(void, STATE, i8)
def cancel_subscription(S, c):
    """Cancel the subscription of an instance that shuts down (basic.cancel). It still handles its delivered
    messages."""
    if S.consumer[c].up:
        schedule(S, S.now + delay_to_broker(S, c), DATA, codes.SIGNED_OFF, c, S.consumer[c].epoch)


@kernel(void, STATE, i8)
def handle_consumer_lifecycle(S, c):
    """React to a consumer's crash or restart. A live host notifies the broker; a dead one is detected by heartbeats."""
    consumer = S.consumer[c]
    up = is_instance_up(S, consumer.instance)
    if up == consumer.up:
        return
    consumer.up = up
    consumer.dials += 1
    consumer.dialling = 0
    if up:
        subscribe_later(S, c, 0.0)
        return
    broker = consumer_broker_state(S, c)
    wait_s = broker.heartbeat * (2.0 + uniform(derive(broker.key, SILENCE + np.uint64(c)), consumer.dials))
    if S.node[S.instance[consumer.instance].node].down == 0:
        wait_s = delay_to_broker(S, c)
    schedule(S, S.now + wait_s, DATA, codes.LAPSED, c, consumer.epoch)


@kernel(b1, STATE, i8)
def is_connection_blocked(S, c):
    """Return whether a pause or a network partition blocks all traffic between a consumer and its broker."""
    host, broker = S.consumer[c].instance, consumer_broker_state(S, c).instance
    if S.paused and (is_paused(S, host) or is_paused(S, broker)):
        return True
    here, there = S.instance[host].node, S.instance[broker].node
    return not (is_reachable(S, here, there) and is_reachable(S, there, here))


@kernel(void, STATE, i8)
def handle_silence_change(S, c):
    """React when traffic between a consumer and its broker stops or resumes."""
    consumer = S.consumer[c]
    broker, silent = consumer_broker_state(S, c), is_connection_blocked(S, c)
    if silent == (consumer.silent > 0):
        return
    consumer.silent = 1 if silent else 0
    consumer.silences += 1
    if silent:
        wait_s = broker.heartbeat * (2.0 + uniform(derive(broker.key, STANDSTILL + np.uint64(c)), consumer.silences))
        schedule(S, S.now + wait_s, DATA, codes.SILENCED, c, consumer.silences)
    elif consumer.lapsed:  # a resumed broker first reads what the consumer had sent
        consumer.lapsed = 0
        schedule(S, S.now, DATA, codes.LAPSED, c, consumer.epoch)
        subscribe_later(S, c, broker.reconnect)


@kernel(void, STATE, i8, i8)
def handle_heartbeat_timeout(S, c, silence):
    """Close a connection after a heartbeat timeout, unless both ends are paused."""
    consumer = S.consumer[c]
    broker_sleeps = is_paused(S, consumer_broker_state(S, c).instance)
    if consumer.silences != silence or (broker_sleeps and is_paused(S, consumer.instance)):
        return
    consumer.lapsed = 1
    if not broker_sleeps:
        close_connection(S, c)


@kernel(void, STATE, i8)
def handle_broker_lifecycle(S, b):
    """React to a broker's crash or restart."""
    broker = broker_state(S, b)
    up = is_instance_up(S, broker.instance)
    if up == broker.up:
        return
    broker.up = up
    if up == 0:
        broker.died = S.now
        discard_unwritten_commands(S, b)
    for c in range(S.consumers):
        if S.queue[S.consumer[c].queue].broker != b:
            continue
        if up:
            away_s = S.now - broker.died
            subscribe_later(S, c, np.ceil(away_s / broker.reconnect) * broker.reconnect - away_s)
        else:
            disconnect(S, c)


@kernel(void, STATE, i8)
def disconnect(S, c):
    """Drop a consumer's connection after a broker crash, and requeue its messages. Handlers that are still running
    continue, but the broker ignores their results."""
    consumer = S.consumer[c]
    consumer.subscribed = 0
    consumer.epoch += 1
    consumer.dialling = 0
    m = consumer.first
    while m != NONE:
        following = S.message[m].after
        if not annex(S).delivery[m].is_acknowledged:
            S.message[m].call = NONE
            detach_from_consumer(S, m)
            if S.message[m].command == NO_COMMAND:
                requeue(S, m)
        m = following


@kernel(void, STATE, i8, i8)
def settle_delivery(S, m, outcome):
    """Settle, requeue or discard a message according to the outcome of its delivery."""
    c = S.message[m].consumer
    consumer = S.consumer[c]
    is_acknowledged = annex(S).delivery[m].is_acknowledged
    if outcome == codes.REFUSED and is_stopping(S, c):  # it was in flight at SIGTERM
        outcome = codes.CANCELLED
    is_broken = outcome == codes.RESET or outcome == codes.REFUSED
    if is_acknowledged and S.message[m].epoch != consumer.epoch:  # its connection has been closed already
        _end_acknowledged_job(S, m, outcome)
        return
    if is_broken or (outcome == codes.CANCELLED and is_stopping(S, c)):
        consumer.subscribed = 0
    if is_acknowledged:
        _end_acknowledged_job(S, m, outcome)
    else:
        log_command(S, m, PUT_BACK if is_broken else _command_after_job(S, m, outcome))
    if is_broken:
        close_connection(S, c)
        if consumer.dialling == 0:
            subscribe_later(S, c, consumer_broker_state(S, c).reconnect)


@kernel(void, STATE, i8)
def close_channel(S, c):
    """Close the channel of a consumer that has acknowledged a message twice. It connects again."""
    consumer = S.consumer[c]
    schedule(S, S.now, DATA, codes.LAPSED, c, consumer.epoch)
    if consumer.subscribed and consumer.dialling == 0:
        subscribe_later(S, c, consumer_broker_state(S, c).reconnect)


@kernel(void, STATE, i8)
def check_ack_timeout(S, c):
    """Close the channel of a consumer that has held a message for longer than `consumer_timeout`.

    All its messages are requeued, and it connects again. Its handlers go on, but their acknowledgements are ignored.
    """
    consumer, broker = S.consumer[c], consumer_broker_state(S, c)
    consumer.has_ack_timer, m = 0, consumer.first
    while m != NONE and annex(S).delivery[m].is_acknowledged:
        m = S.message[m].after
    if m != NONE and S.message[m].call != NONE and annex(S).delivery[m].delivered + broker.consumer_timeout < S.now:
        was_subscribed = consumer.subscribed
        while m != NONE and annex(S).delivery[m].delivered + broker.consumer_timeout < S.now:
            flow_of(S, m).expired += S.message[m].measured
            m = S.message[m].after
        close_connection(S, c)
        if was_subscribed and consumer.dialling == 0:
            subscribe_later(S, c, broker.reconnect)
    if consumer.first != NONE and consumer.has_ack_timer == 0:
        start_ack_timer(S, c)
