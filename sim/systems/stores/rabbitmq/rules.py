"""Quorum queues on one node, as the kernel asks for them (`sim.kernel.messaging.queues`).

Read in RabbitMQ 4.3, deps/rabbit/src/rabbit_fifo.erl. All that happens to a message is first written to the broker's
log and flushed, as one write with whatever else came during the last one: that it was published, handled, or put back.
Then it takes effect: the publisher is told, or the consumer has room for another message (`checkout`). Messages that
were put back are delivered before the others (`take_next_msg`); consumers with room take turns (`service_queue`).

A broker that dies keeps what is in its log. What consumers had then is put back, as it is when a consumer is gone. What
their handlers go on to finish is done twice, since nobody takes their word for it.

Departures: one member a queue, so no quorum; a consumer's deliveries travel as calls of their own, not on one stream.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np

from sim.core.compiled.jit import Unit
from sim.core.parameters import NEVER, Settings, setting
from sim.kernel.rpc.calls import start_call
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import HOOK, state_at
from sim.model.messaging import BrokerRules, Consume
from sim.systems.stores.rabbitmq.consumers import (
    acknowledge,
    give_up,
    lose_consumer,
    sign_off,
    subscribe,
    watch_broker,
    watch_consumer,
    watch_silence,
)
from sim.systems.stores.rabbitmq.deliveries import add_up_age, append_idle, check_out
from sim.systems.stores.rabbitmq.log import end_write, log_command
from sim.systems.stores.rabbitmq.tables import NODE, PUT

ENDLESS = 1_000_000
"""Deliveries of a message that always fails, where the broker never gives it up."""


@dataclass(frozen=True, slots=True)
class MessageQueue(Settings):
    """A queue of a broker. A message whose delivery has failed more often than `delivery_limit` (None: whatever
    happens) is given up: it goes to the queue `dead_letters`, or is dropped."""

    delivery_limit: int | None = setting(
        "integer", "failed deliveries after which it gives a message up", 20, at_least=0, words=NEVER
    )
    dead_letters: str | None = setting(
        "name", "queue for messages that it gives up", None, words=NEVER, example="failed"
    )


@dataclass(frozen=True, slots=True)
class QuorumQueues(BrokerRules):
    """After `heartbeat_s` of silence it gives a consumer up; consumers that lost it try again every `reconnect_s`."""

    queues: Mapping[str, MessageQueue]
    heartbeat_s: float = 60.0
    reconnect_s: float = 5.0

    def last_resorts(self) -> Collection[str]:
        return {queue.dead_letters for queue in self.queues.values() if queue.dead_letters is not None}

    def deliveries(self, queue: str, consumers: Sequence[tuple[int, Consume]]) -> list[tuple[float, int]]:
        """All instances that consume a queue share its messages, evenly while there are enough."""
        limit, everybody = self.queues[queue].delivery_limit, sum(count for count, _ in consumers)
        most = ENDLESS if limit is None else limit + 1
        return [(count / everybody, most if how.failed == "requeue" else 1) for count, how in consumers]

    def lower(self, S: Any, row: int, queues: Mapping[str, int], key: Any) -> None:
        from sim.engine.devices import store_in_arena  # reading a scenario needs no engine

        node = np.zeros(1, NODE)
        node["instance"], node["up"], node["key"] = S.broker[row].instance, 1, key
        node["writing"] = node["pending_head"] = node["pending_tail"] = NONE
        node["heartbeat"], node["reconnect"] = self.heartbeat_s, self.reconnect_s
        S.broker[row].own, S.broker[row].rules = store_in_arena(S, node.view(np.int64)), RULES.address(rules)
        for name, queue in self.queues.items():
            to = S.queue[queues[name]]
            to.limit = NONE if queue.delivery_limit is None else queue.delivery_limit
            to.dead_letters = NONE if queue.dead_letters is None else queues[queue.dead_letters]
            for end in ("returned", "ready", "idle"):
                to[f"{end}_head"] = to[f"{end}_tail"] = NONE
            for c in np.flatnonzero(S.consumer["queue"][: int(S.consumers)] == queues[name]):
                _connect(S, int(c))


def _connect(S: Any, c: int) -> None:
    """Consumers that run are connected at time 0, and take turns in their order."""
    consumer = S.consumer[c]
    consumer.first = consumer.last = consumer.next = NONE
    consumer.subscribed = consumer.listed = consumer.up
    if consumer.up:
        consumer.room = consumer.prefetch
        append_idle(S.queue[consumer.queue], S.consumer, c)


RULES = Unit("rabbitmq", Path(__file__).read_bytes())


@RULES.entry(*HOOK)
def rules(address, row, key, value, unused, what):
    """The `value` of an event is the number of its consumer's connection, dial or silence."""
    S = state_at(address)
    if what == codes.PUBLISH:
        log_command(S, row, PUT)
    elif what == codes.PUBLISH_ASYNC:
        start_call(S, row)
    elif what == codes.ACKNOWLEDGE:
        acknowledge(S, row, value)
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
    elif what == codes.CHECK_LIVENESS:
        watch_broker(S, row)
    elif what == codes.WATCH:
        watch_consumer(S, row)
        watch_silence(S, row)
    elif what == codes.DISPATCH:
        check_out(S, row)
    elif what == codes.UPDATE_AGES:
        add_up_age(S, row)
    return 0
