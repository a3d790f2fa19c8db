"""`sqs`: managed queues that hide a received message for a visibility timeout, and show it again unless it is deleted.

Follows the standard queues of Amazon SQS (API reference: ChangeMessageVisibility, DeleteMessage) and ElasticMQ
(`ReceiveMessageOps.scala`). Each receive hides a message and raises its receive count. A receive that finds a message
which was already received `max_receives` times moves it to the dead-letter queue instead. SQS never learns that a
handler failed or a consumer died, so such messages return only when their timeout expires.

The service is one process that uses no CPU and no disk. Crashing it models an outage, in which no message is lost.

Not modelled: FIFO queues, delays of new messages, retention, extending a timeout, and duplicates and reordering within
SQS itself.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from sim.core.errors import InputProblem
from sim.core.parameters import required_setting, setting
from sim.model import Endpoint, Service
from sim.model.steps.enqueue import Enqueue
from sim.systems.base import RegistryScope
from sim.systems.roles import BrokerCounter
from sim.systems.stores.placement import PlacedStore
from sim.systems.stores.sqs.rules import SqsRules
from sim.systems.stores.sqs.settings import SqsConsumer, SqsQueue
from sim.systems.stores.store import BrokerStore


@dataclass(frozen=True, kw_only=True)
class Sqs(PlacedStore, BrokerStore):
    kind = "sqs"
    is_managed = True
    _holds_data = True
    traced_as = "aws_sqs"
    images = r"elasticmq(-native)?"
    is_fitted_from_traces = True
    consuming = SqsConsumer
    counters = (
        BrokerCounter("dead_lettered", "moved to the dead-letter queue", is_given_up=True),
        BrokerCounter("expired", "visibility timeouts expired", "visibility timeout expired"),
    )

    nodes: tuple[str, ...] | None = setting("names", "the group of nodes at which the service is reached", None)
    queues: Mapping[str, SqsQueue] = required_setting("named", "its queues", of=SqsQueue)

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        for name, queue in self.queues.items():
            if queue.dead_letters is not None and queue.dead_letters not in self.queues.keys() - {name}:
                text = f"got {queue.dead_letters}, which is not another queue of this store; add it, or remove this"
                yield InputProblem(("queues", name, "dead_letters"), text)
            elif queue.dead_letters is not None and queue.max_receives is None:
                text = "a dead-letter queue needs a maximum receive count; write e.g. max_receives: 5"
                yield InputProblem(("queues", name, "dead_letters"), text)
            elif queue.dead_letters is None and queue.max_receives is not None:
                text = "SQS limits receives only with a dead-letter queue; add a queue, and name it under dead_letters"
                yield InputProblem(("queues", name, "max_receives"), text)

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        return (scope.servers(1, self.nodes),)

    def endpoints(self) -> tuple[Endpoint, ...]:
        enqueue = Enqueue(uncounted="messages that outlast their visibility timeout are counted only once")
        return tuple(Endpoint(name, (enqueue,)) for name in self.queues)

    def serving(self, servers: Service) -> Service:
        return replace(super().serving(servers), broker=SqsRules(self.queues))

    @classmethod
    def stand_in(cls, queues: Sequence[str], is_busy: bool) -> dict[str, Any]:
        return {cls.kind: {"queues": {queue: {} for queue in queues}}}
