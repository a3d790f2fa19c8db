"""Queues of messages: what a broker keeps, and how services consume."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from sim.parameters import NEVER, Settings, choice, setting

MOST_PREFETCH = 2000
"""To which quorum queues limit consumers that ask for more, or for no limit."""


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


@dataclass(frozen=True, slots=True)
class Broker:
    """What makes a service a broker: its queues, each of which is an endpoint too. After `heartbeat_s` of silence it
    gives a consumer up; consumers that lost it try to connect again every `reconnect_s`."""

    queues: Mapping[str, MessageQueue] = field(default_factory=dict)
    heartbeat_s: float = 60.0
    reconnect_s: float = 5.0
