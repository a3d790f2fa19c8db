"""Queues of messages: what a broker keeps, and how services consume."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, Literal

from sim.core.names import Backlog, Endpoint
from sim.core.parameters import Settings, choice, setting

MOST_PREFETCH = 2000
"""To which quorum queues limit consumers that ask for more, or for no limit."""


@dataclass(frozen=True, slots=True)
class Consuming(Settings):
    """How a service consumes a queue. Each kind of broker has a subclass with its keys."""

    @property
    def at_once(self) -> int:
        """Messages that an instance may work on at once."""
        raise NotImplementedError

    def group_of(self, service: str) -> str:
        """Where each group of consumers gets all messages of a queue: the one that a service is in."""
        return ""


@dataclass(frozen=True, slots=True)
class Consume(Consuming):
    """How the instances of a service consume a queue: each has up to `prefetch` messages that it has not acknowledged.
    If its handler fails, it puts the message back (`requeue`) or gives it up (`discard`)."""

    prefetch: int = setting(
        "integer",
        "messages that an instance may have at once",
        MOST_PREFETCH,
        at_least=1,
        at_most=MOST_PREFETCH,
        example="20",
    )
    failed: Literal["requeue", "discard"] = choice("what becomes of a message that fails", "requeue", "discard")

    @property
    def at_once(self) -> int:
        return self.prefetch


@dataclass(frozen=True, slots=True)
class Consumption:
    """One queue that a service consumes, with its endpoint that handles the messages."""

    broker: str
    queue: str
    endpoint: str
    how: Consuming

    def backlog(self, service: str) -> str:
        """The name under which the messages are counted that wait for a service which consumes so."""
        return str(Backlog(Endpoint(self.broker, self.queue), self.how.group_of(service)))


class BrokerRules(ABC):
    """What makes a service a broker: its queues, each of which is an endpoint too, and its rules for them.

    The kernel has the tables, and follows each request until its messages are done (`sim.kernel.messaging.queues`).
    When a message is confirmed, who gets it, and what a crash loses, is said by compiled code in the broker's own
    folder.
    """

    __slots__ = ()
    queues: Mapping[str, Any]
    """Its settings of each queue, by name."""
    has_library: ClassVar[bool] = False
    """Do its rules stand for its client library too? Then they carry all messages themselves, from the process of the
    publisher to that of the consumer (`sim.kernel.messaging.queues`)."""

    def read_by(self, consumers: Sequence[tuple[str, Consumption]]) -> BrokerRules:
        """The rules, once it is known which services consume what."""
        return self

    def backlogs(self, broker: str) -> list[str]:
        """What is counted by itself, and has a row of the kernel's queues: each queue, or each group that reads one."""
        return [f"{broker}.{queue}" for queue in self.queues]

    def most_at_once(self, queue: str) -> float:
        """How many consumers of one group can work on a queue at a time."""
        return float("inf")

    def last_resorts(self) -> Collection[str]:
        """Queues that it fills itself, and that need no consumer."""
        return ()

    @abstractmethod
    def deliveries(self, queue: str, consumers: Sequence[tuple[int, Any]]) -> list[tuple[float, int]]:
        """For each service that consumes a queue, given by its number of instances and its settings: the share of the
        messages that it gets, and how often at most it gets one that fails. `explain` calculates with these."""

    @abstractmethod
    def lower(self, S: Any, row: int, queues: Mapping[str, int], key: Any) -> Any:
        """Give its row of the kernel's brokers its `rules` and its `own` record, and complete the rows of its `queues`
        and their consumers. `key` is that of its random numbers. Returns its own tables, if they are not the kernel's:
        the run keeps them, and the methods below get them as `own`."""

    def lag(self, own: Any, row: int) -> int | None:
        """What an autoscaler reads of a row of the kernel's queues; None: the messages that are not handled yet."""
        return None

    def counts(self, own: Any, row: int) -> dict[str, int]:
        """What it has counted there beside deliveries: `out_of_order`, `late`, `rebalances`; and, if the queue has
        partitions, how its messages are spread over them and over their consumers at the end of the run."""
        return {}

    def news(self, own: Any, what: int, subject: int, detail: int, instances: Sequence[str]) -> tuple[str, str, str]:
        """Event, subject and detail of the journal's line for a SIGNAL_NEWS. `instances` are all names, by row."""
        raise NotImplementedError
