"""The roles of ready-made systems, as protocols. Each lists what other code may ask of a system with that role.

A system declares a role with the flag in `ROLE_FLAGS`, and `System.has_role` tests for it. One system may have several:
etcd has `Discovery`, `Locks` and `ReplicatedLog`.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, Protocol, runtime_checkable

from sim.model.messaging import Consuming
from sim.model.steps.step import Step


@dataclass(frozen=True, slots=True)
class BrokerCounter:
    """A number that a broker reports for each queue (`BrokerRules.counts`), and that the answer prints."""

    name: str
    label: str
    """The words that follow the number, such as `out of order`."""
    singular_label: str = ""
    """The words that follow a count of one, if they differ from `label`."""
    is_given_up: bool = False
    """Whether the counted messages are among those that the queue gave up, so that they are not reported twice."""


@dataclass(frozen=True, slots=True)
class PartitionLayout:
    """How one topic or table is divided and replicated. A request's key selects its partition."""

    partitions: int
    replicas: int
    """The number of copies of each partition."""
    write_quorum: int
    """The smallest number of replicas that have a write when it is acknowledged."""
    read_quorum: int = 1
    """The number of replicas that a read consults."""
    capacity_per_s: float | None = None
    """The request rate above which one partition throttles, or None if it has no such limit."""


@dataclass(frozen=True, slots=True)
class PartitionedOperation:
    """The limits of an endpoint that sends each request to the replicas of its key."""

    endpoint: str
    layout: PartitionLayout
    """The layout of the data, with the capacity of a partition for this operation."""
    partition_of: Callable[[int], int]
    servers: int
    replicas_asked: int
    replica_work: tuple[Step, ...]
    concurrency: int
    """The number of these operations that a server runs at once."""


class Discovery(Protocol):
    """A system that tells clients which instances of a service exist."""

    @property
    def registered(self) -> tuple[str, ...]:
        """The services that are discovered through this system."""

    def parties(self, cluster: Any) -> Iterator[Any]:
        """Yield the processes that are registered, or that call registered services."""


class Locks(Protocol):
    """A system in which `lock` steps take leased locks. Its running component has the attribute `locks`."""

    keeps_alive: ClassVar[bool]
    shortest_lease_s: ClassVar[float]


class Cache(Protocol):
    """A system in which calls can cache their responses."""

    @property
    def room_bytes(self) -> float:
        """The capacity of one server for cached values, in bytes."""

    def commands(self) -> tuple[Sequence[Step], Sequence[Step]]:
        """Return the steps of `get` and of `set`."""


class Broker(Protocol):
    """A system whose endpoints are queues, to which steps publish and from which services consume."""

    consuming: ClassVar[type[Consuming]]
    counters: ClassVar[tuple[BrokerCounter, ...]]


class ReplicatedLog(Protocol):
    """A system whose servers copy the log of an elected leader. Its running component has the method `leader()`.

    If only some servers copy that leader, the component's `replica_set()` returns them, with the leader.
    """

    @property
    def hosts(self) -> tuple[str, ...]:
        """The instances that may become the leader."""


class Partitioned(Protocol):
    """A system that divides its data by key into partitions, each with its own replicas."""

    def partition_layouts(self) -> Mapping[str, PartitionLayout]:
        """Return the layout of each topic or table, by name."""


@runtime_checkable
class TunableQuorums(Protocol):
    """A store whose reads and writes each wait for a configurable number of replicas. It needs no flag.

    A consistency level is a number, `quorum`, `all`, `local_one` or `local_quorum`. The endpoints are `read` and
    `write`.
    """

    kind: str
    name: str
    nodes: tuple[str, ...] | None
    replication_factor: int
    """The number of replicas of a key in each region."""
    read_consistency: int | str
    write_consistency: int | str
    data_hosts: tuple[str, ...]


@runtime_checkable
class VisibilityTimeoutQueue(Protocol):
    """The settings of a queue that hides a received message for some time, and then delivers it again."""

    visibility_timeout_s: float
    max_receives: int | None


ROLE_FLAGS: Mapping[type, str] = {
    Discovery: "is_registry",
    Locks: "has_locks",
    Cache: "is_cache",
    Broker: "has_queues",
    ReplicatedLog: "has_leader",
    Partitioned: "is_partitioned",
}
"""The class attribute of `System` that declares each role."""
