"""Queues of messages: what a broker keeps, and how services consume."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from sim.moved import keep_old_classes
from sim.parameters import Settings, choice, setting

MOST_PREFETCH = 2000
"""To which quorum queues limit consumers that ask for more, or for no limit."""


@dataclass(frozen=True, slots=True)
class Consume(Settings):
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


@dataclass(frozen=True, slots=True)
class Consumption:
    """One queue that a service consumes, with its endpoint that handles the messages."""

    broker: str
    queue: str
    endpoint: str
    how: Consume


class BrokerRules(ABC):
    """What makes a service a broker: its queues, each of which is an endpoint too, and its rules for them.

    The kernel has the tables, and follows each request until its messages are done (`sim.kernel.queues`). When a
    message is confirmed, who gets it, and what a crash loses, is said by compiled code in the broker's own folder.
    """

    __slots__ = ()
    queues: Mapping[str, Any]
    """Its settings of each queue, by name."""

    def last_resorts(self) -> Collection[str]:
        """Queues that it fills itself, and that need no consumer."""
        return ()

    @abstractmethod
    def deliveries(self, queue: str, consumers: Sequence[tuple[int, Consume]]) -> list[tuple[float, int]]:
        """For each service that consumes a queue, given by its number of instances and its settings: the share of the
        messages that it gets, and how often at most it gets one that fails. `explain` calculates with these."""

    @abstractmethod
    def lower(self, S: Any, row: int, queues: Mapping[str, int], key: Any) -> None:
        """Give its row of the kernel's brokers its `rules` and its `own` record, and complete the rows of its `queues`
        and their consumers. `key` is that of its random numbers."""


keep_old_classes(__name__)
