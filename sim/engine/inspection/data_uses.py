"""How the events of a log relate to the keys of stores and the messages of queues."""

from collections.abc import Hashable
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import NamedTuple

from sim.engine.processes.commands import Channel, KeyRange


@dataclass(frozen=True)
class LeaseKey(Channel):
    """A lease or a session, named by its id."""


@dataclass(frozen=True)
class MessageKey(Channel):
    """One published message, named by its content."""

    number: int


class Key(NamedTuple):
    store: str
    """The same for all shards."""
    name: Hashable

    def __str__(self) -> str:
        match self.name:
            case KeyRange(prefix):
                return f"{prefix}*"
            case Channel(name):
                return name
            case (table, row):
                return f"{table}[{row!r}]"
        return repr(self.name)

    @property
    def is_range(self) -> bool:
        return isinstance(self.name, KeyRange)

    def covers(self, other: Key) -> bool:
        is_inside = isinstance(self.name, KeyRange) and self.name.covers(other.name)
        return self == other or (is_inside and self.store == other.store)


class Role(Enum):
    COMMAND = auto()
    """A request to a store, or its reply."""
    NOTICE = auto()
    """A delivery, a pushed event, or something else that a client or a server has seen or done."""
    CHANGE = auto()
    """A new value at the first server that has it."""
    LOSS = auto()
    """An expiry, an eviction, or a value that a server lacks."""
    COPY = auto()
    """A change that has reached another replica."""
    CHECKED = auto()
    """A value in the data that the failed check has read."""


@dataclass(eq=False)
class DataUse:
    """A request, its retries and their replies share one."""

    role: Role
    keys: set[Key] = field(default_factory=set)
    origin: tuple[str, float] | None = None
    """As `Event.origin`, but also for work that outlives its request. Background work has none."""
    task: int | None = None
    transaction: int | None = None
    is_setup: bool = False
    is_converted: bool = False
    """Whether the client turns the reply into another result."""

    @property
    def flow(self) -> Hashable:
        """The operation or the background task to which it belongs, or None for an event of a server."""
        return self.origin or self.task
