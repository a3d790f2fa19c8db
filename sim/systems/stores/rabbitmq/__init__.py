"""`rabbitmq`: a broker that keeps messages in queues until a consumer has acknowledged them.

Follows RabbitMQ 4.3, quorum queues with one member: every message is written and flushed before it is confirmed to its
publisher, and survives a broker crash (docs/quorum-queues; blog/2025-01-17-how-are-the-messages-stored). Prefetch
applies per consumer (docs/consumer-prefetch.md). By default a queue gives up a message after its 21st failed delivery
(`delivery-limit`). The model also holds for 4.2, which differs in counting deliberate returns as failures; the model
has none.

The acknowledgement timeout follows docs/consumers.md (rabbitmq-website 04ccbecc): 30 minutes, checked once a minute; it
closes the channel. Here each timeout counts as a failed delivery, which in 4.3 it does not (rabbitmq-server, discussion
18226), so there a job that always outlasts the timeout is never given up.

A message costs the broker 0.1 ms of CPU time: 53 µs to publish and 50 µs to deliver, measured with RabbitMQ 4.2.5 and 1
kB messages. Here all of it is spent before the message is enqueued.

Not modelled: several members, classic queues and transient messages, exchanges, priorities, TTLs and length limits.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, ClassVar

from sim.core.distributions import Constant
from sim.core.errors import InputProblem
from sim.core.parameters import NEVER, SIZE, required_setting, setting
from sim.core.tuning import INTERVAL, LEASE
from sim.model import Endpoint, Service
from sim.model.steps.cpu import Cpu
from sim.model.steps.enqueue import Enqueue
from sim.systems.base import RegistryScope
from sim.systems.stores.placement import PlacedStore
from sim.systems.stores.rabbitmq.rules import MAX_MESSAGE_BYTES, MessageQueue, QuorumQueues
from sim.systems.stores.store import BrokerStore


@dataclass(frozen=True, kw_only=True)
class Rabbitmq(PlacedStore, BrokerStore):
    kind = "rabbitmq"
    _product_defaults: ClassVar = {"RabbitMQ": ("heartbeat", "consumer_timeout")}
    _holds_data = True
    versions: ClassVar = {"4.3": {}, "4.2": {}}
    uses_disk = True
    traced_as = images = "rabbitmq"
    example = "{rabbitmq: {queues: {mail: {}}}}"

    nodes: tuple[str, ...] | None = setting("names", "the broker's placement: the group of nodes that it runs on", None)
    queues: Mapping[str, MessageQueue] = required_setting("named", "its queues", of=MessageQueue)
    cpu_s: float = setting("duration", "the broker's CPU time per message", 0.0001, above=0, example="100us")
    heartbeat_s: float = setting(
        "duration",
        "heartbeat timeout; a silent consumer is dropped after two to three such timeouts",
        60.0,
        above=0,
        tuning=LEASE.lasting(periods=3),
    )
    reconnect_s: float = setting(
        "duration", "how often consumers try to reach a broker that is gone", 5.0, above=0, tuning=INTERVAL
    )
    consumer_timeout_s: float | None = setting(
        "duration",
        "a consumer that holds a message for longer loses its channel, and all its messages are delivered again",
        1800.0,
        at_least=60.0,
        words=NEVER,
        example="2h",
        also=("ack timeout", "acknowledgement timeout"),
        tuning=LEASE,
    )
    max_message_size_bytes: float = setting(
        "size", "largest message that a process can send", MAX_MESSAGE_BYTES, **SIZE
    )

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        for name, queue in self.queues.items():
            others = [other for other in self.queues if other != name]
            if queue.dead_letters is not None and queue.dead_letters not in others:
                text = f"got {queue.dead_letters}, which is not another queue of this broker; add it, or remove this"
                yield InputProblem(("queues", name, "dead_letters"), text)

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        return (scope.servers(1, self.nodes),)

    def endpoints(self) -> tuple[Endpoint, ...]:
        enqueue = Enqueue(
            uncounted="disk flushes of the queue's log are not counted: each flush writes all waiting messages"
        )
        return tuple(Endpoint(name, (Cpu(Constant(self.cpu_s)), enqueue)) for name in self.queues)

    def serving(self, servers: Service) -> Service:
        rules = QuorumQueues(
            self.queues, self.heartbeat_s, self.reconnect_s, self.consumer_timeout_s, self.max_message_size_bytes
        )
        return replace(super().serving(servers), broker=rules)

    @classmethod
    def stand_in(cls, queues: Sequence[str], is_busy: bool) -> dict[str, Any]:
        fast: dict[str, Any] = {"cpu": "1us"} if is_busy else {}
        return {cls.kind: {"queues": {queue: {} for queue in queues}} | fast}
