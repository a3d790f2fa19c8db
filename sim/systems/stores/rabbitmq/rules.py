"""Single-node RabbitMQ quorum queues, implemented as kernel hooks (`sim.kernel.messaging.queues`).

Follows RabbitMQ 4.3, deps/rabbit/src/rabbit_fifo.erl. Each publish, acknowledgement and requeue is first written to the
broker's log and flushed, batched with the others that arrived during the previous write. Then it takes effect: the
publisher gets its confirm, or the consumer regains prefetch credit (`checkout`). Requeued messages are delivered first
(`take_next_msg`); consumers with credit are served round-robin (`service_queue`).

A crashed broker keeps the contents of its log. Unacknowledged messages are requeued, as when a consumer is lost.
Handlers that still finish are duplicated work, because their acknowledgements are ignored.

Departures from RabbitMQ: one member per queue, so no quorum; each delivery is a separate call, not part of one stream.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

import numpy as np

from sim.core.compiled.jit import CompilationUnit
from sim.core.parameters import NEVER, Settings, setting
from sim.kernel.messaging.deliveries import JOB_BEGINS
from sim.kernel.messaging.queues import BROKERS
from sim.kernel.rpc.calls import start_call
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.tables import annex
from sim.model.messaging import BrokerRules, Consume
from sim.systems.stores.rabbitmq.consumers import (
    cancel_subscription,
    check_ack_timeout,
    close_channel,
    close_connection,
    handle_broker_lifecycle,
    handle_consumer_lifecycle,
    handle_heartbeat_timeout,
    handle_silence_change,
    settle_delivery,
    subscribe,
)
from sim.systems.stores.rabbitmq.deliveries import append_idle, dispatch_messages, integrate_oldest_age
from sim.systems.stores.rabbitmq.log import end_write, enqueue_retry, log_command
from sim.systems.stores.rabbitmq.tables import CHANNEL_ERROR, NODE, PUT, RETRY_DUE

MAX_MESSAGE_BYTES = 2.0**24
"""The default of `max_message_size`, as measured on RabbitMQ 4.2.5."""
ENDLESS = 1_000_000
"""A large number that stands for infinitely many deliveries of an always-failing message, in a queue without a delivery
limit."""


@dataclass(frozen=True, slots=True)
class MessageQueue(Settings):
    """Settings of a broker's queue.

    A message that fails more than `delivery_limit` times (None: no limit) moves to the queue `dead_letters`, or is
    dropped.
    """

    _product_defaults: ClassVar = {"RabbitMQ": ("delivery_limit",)}

    delivery_limit: int | None = setting(
        "integer", "failed deliveries after which the queue gives up on a message", 20, at_least=0, words=NEVER
    )
    dead_letters: str | None = setting(
        "name", "dead-letter queue: receives the messages that it gives up on", None, words=NEVER, example="failed"
    )


@dataclass(frozen=True, slots=True)
class QuorumQueues(BrokerRules):
    """The quorum queues of a RabbitMQ broker. The broker drops a consumer after `heartbeat_s` seconds of silence, and
    consumers try to reconnect every `reconnect_s` seconds."""

    queues: Mapping[str, MessageQueue]
    heartbeat_s: float = 60.0
    reconnect_s: float = 5.0
    consumer_timeout_s: float | None = 1800.0
    max_message_size_bytes: float = MAX_MESSAGE_BYTES

    def message_problem(self, queue: str, value: object, value_bytes: int, key_bytes: int) -> str | None:
        if value_bytes > self.max_message_size_bytes:
            return f"the message has {value_bytes:,} bytes, but max_message_size is {self.max_message_size_bytes:,.0f}"
        return None

    def channel_error(self, consumer: int) -> tuple[int, int, int, int, float, int]:
        """Return the hook and the arguments with which a protocol error closes the channel of a consumer."""
        return RULES.address(handle_rabbitmq_event), consumer, 0, 0, 0.0, CHANNEL_ERROR

    def last_resorts(self) -> Collection[str]:
        return {queue.dead_letters for queue in self.queues.values() if queue.dead_letters is not None}

    def deliveries(self, queue: str, consumers: Sequence[tuple[int, Consume]]) -> list[tuple[float, int]]:
        """Return each consumer's share of the messages and its maximum deliveries. All instances share a queue
        evenly."""
        limit, instances = self.queues[queue].delivery_limit, sum(count for count, _ in consumers)
        most = ENDLESS if limit is None else limit + 1
        return [(count / instances, how.most_runs(most)) for count, how in consumers]

    def lower(self, S: Any, row: int, queues: Mapping[str, int], key: Any) -> None:
        from sim.engine.tables.devices import store_in_arena  # reading a scenario needs no engine

        node = np.zeros(1, NODE)
        node["instance"], node["up"], node["key"] = S.broker[row].instance, 1, key
        node["writing"] = node["pending_head"] = node["pending_tail"] = NONE
        node["heartbeat"], node["reconnect"] = self.heartbeat_s, self.reconnect_s
        node["consumer_timeout"] = self.consumer_timeout_s or np.inf
        S.broker[row].own, S.broker[row].rules = (
            store_in_arena(S, node.view(np.int64)),
            RULES.address(handle_rabbitmq_event),
        )
        for name, queue in self.queues.items():
            to = S.queue[queues[name]]
            to.limit = NONE if queue.delivery_limit is None else queue.delivery_limit
            to.dead_letters = NONE if queue.dead_letters is None else queues[queue.dead_letters]
            for end in ("returned", "ready", "idle"):
                to[f"{end}_head"] = to[f"{end}_tail"] = NONE
            for c in np.flatnonzero(S.consumer["queue"][: int(S.consumers)] == queues[name]):
                _init_consumer_connection(S, int(c))


def _init_consumer_connection(S: Any, c: int) -> None:
    """Initialize a consumer at time 0: a running one is connected and joins the round-robin list."""
    consumer = S.consumer[c]
    consumer.first = consumer.last = consumer.next = NONE
    consumer.subscribed = consumer.listed = consumer.up
    if consumer.up:
        consumer.room = consumer.prefetch
        append_idle(S.queue[consumer.queue], S.consumer, c)


RULES = CompilationUnit("rabbitmq")


@RULES.entry(*HOOK)
def handle_rabbitmq_event(address, row, key, value, unused, what):
    """Dispatch a kernel event for RabbitMQ. `value` is the sequence number of the consumer's connection, connection
    attempt or period of silence that the event concerns."""
    S = state_at(address)
    if what == codes.PUBLISH:
        log_command(S, row, PUT)
    elif what == codes.PUBLISH_ASYNC:
        start_call(S, row)
    elif what == codes.ACKNOWLEDGE:
        settle_delivery(S, row, value)
    elif what == JOB_BEGINS:
        annex(S).delivery[row].is_acknowledged = 1 - S.consumer[value].silent
    elif what == codes.WRITTEN:
        end_write(S, row)
    elif what == codes.ALARM and value == RETRY_DUE:
        enqueue_retry(S, row // BROKERS)
    elif what == codes.ALARM:
        check_ack_timeout(S, row // BROKERS)
    elif what == codes.SUBSCRIBED:
        subscribe(S, row, value)
    elif what == codes.LAPSED:
        if S.consumer[row].epoch == value:
            close_connection(S, row)
    elif what == codes.SILENCED:
        handle_heartbeat_timeout(S, row, value)
    elif what == codes.SIGN_OFF:
        cancel_subscription(S, row)
    elif what == codes.SIGNED_OFF:
        if S.consumer[row].epoch == value:
            S.consumer[row].subscribed = 0
    elif what == codes.CHECK_LIVENESS:
        handle_broker_lifecycle(S, row)
    elif what == codes.WATCH:
        handle_consumer_lifecycle(S, row)
        handle_silence_change(S, row)
    elif what == codes.DISPATCH:
        dispatch_messages(S, row)
    elif what == codes.UPDATE_AGES:
        integrate_oldest_age(S, row)
    elif what == CHANNEL_ERROR:
        close_channel(S, row)
    return 0
