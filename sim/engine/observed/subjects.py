"""Typed keys for everything that is measured. `str` gives a key's name for users; no code reads facts from that."""

from dataclasses import dataclass
from typing import ClassVar

from sim.core.names import BacklogName, CallName, FlowName


@dataclass(frozen=True)
class TrafficClass:
    name: str
    keyword: ClassVar[str] = "source"
    """The argument of `Results.select` that names such a subject."""

    def __str__(self) -> str:
        return self.name


@dataclass(frozen=True)
class Flow:
    """The requests of a traffic class to one endpoint, or one kind of job."""

    name: FlowName
    is_job: bool
    keyword: ClassVar[str] = "flow"

    def __str__(self) -> str:
        return str(self.name)


@dataclass(frozen=True)
class Call:
    """The calls from one endpoint to another, as the caller sees them."""

    name: CallName
    keyword: ClassVar[str] = "call"

    def __str__(self) -> str:
        return str(self.name)


@dataclass(frozen=True)
class Service:
    name: str
    keyword: ClassVar[str] = "service"

    def __str__(self) -> str:
        return self.name


@dataclass(frozen=True)
class Instance:
    name: str
    service: str
    keyword: ClassVar[str] = "instance"

    def __str__(self) -> str:
        return self.name


@dataclass(frozen=True)
class Queue:
    name: BacklogName
    keyword: ClassVar[str] = "queue"

    def __str__(self) -> str:
        return str(self.name)


@dataclass(frozen=True)
class Resource:
    """A limited resource. Equal keys mean the same machines, pools or locks in every variant."""

    kind: str
    """What is limited, such as `CPU` or `workers`."""
    owner: str
    preposition: str = "of"
    keyword: ClassVar[str] = "resource"

    def __str__(self) -> str:
        return " ".join(filter(None, (self.kind, self.preposition, self.owner)))


Component = Call | Service | Instance | Queue | Resource
"""The parts of a system. They are measured in time windows, whereas flows are followed request by request."""
Subject = TrafficClass | Flow | Component
