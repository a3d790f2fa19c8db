"""Services, with their endpoints, background workers and replicated logs."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar

from sim.model.calls import (
    Use,
)
from sim.model.clients import Accepting
from sim.model.machines import (
    Concurrency,
    ContainerProbe,
    DisruptionBudget,
    Memory,
    ReadinessProbe,
    Start,
    Stop,
)
from sim.model.messaging import BrokerRules, Consumption
from sim.model.nodes import Instance


@dataclass(frozen=True, slots=True)
class Endpoint:
    name: str
    steps: tuple[Any, ...]
    """Instances of the step classes in `sim.model.steps` (Cpu, Io, Call, Parallel, Choose, Repeat, Fail, Behaviour)."""
    request_bytes: float = 1000.0
    response_bytes: float = 1000.0
    role: str = ""
    """Which instances answer it, if not those that answer the others: clients have a view SERVICE/ROLE of them."""


class Log(ABC):
    """The rules by which the instances of a service replicate writes (`sim.model.steps.replicate`). The kernel has the
    tables of their logs and carries their notes; the control plane says who leads (`sim.engine.groups`)."""

    __slots__ = ()
    has_primary: ClassVar[bool] = False
    """Do calls go to the leader alone, at first the first instance, and to the others only by an endpoint's `role`?"""

    @abstractmethod
    def lower(self, group: Any) -> None:
        """Write the settings into a row of the kernel's groups, and as `rules` the address of the compiled function
        that the members run."""


@dataclass(frozen=True, slots=True)
class ReplicatedLog(Log):
    """A service's instances are the members of one group, which replicates a log (Raft, as etcd runs it). The
    control plane elects who leads. `heartbeat_s` is the leader's period; a request that has waited for `patience_s` is
    answered with an error (etcd: 5 s and two election timeouts); a connection between members on which nothing gets
    through for `broken_after_s` is given up (etcd's rafthttp: DefaultConnReadTimeout). `asks_again`: for the index of a
    read, where the question or its answer was lost."""

    heartbeat_s: float = 0.1
    patience_s: float = 7.0
    broken_after_s: float = 5.0
    asks_again: bool = True

    def lower(self, group: Any) -> None:
        from sim.kernel.replication.log import LOG, handle_raft_log

        group.rules, group.broken_after = LOG.address(handle_raft_log), self.broken_after_s
        group.heartbeat, group.patience, group.asks_again = self.heartbeat_s, self.patience_s, self.asks_again


@dataclass(frozen=True, slots=True)
class Workers:
    """In each instance `count` goroutines do the steps with all that comes out of some of its channels."""

    name: str
    count: int
    channels: tuple[str, ...]
    steps: tuple[Any, ...]


@dataclass(frozen=True, slots=True)
class Service:
    name: str
    concurrency: Concurrency
    instances: tuple[Instance, ...]
    endpoints: tuple[Endpoint, ...]
    start: Start | None = None
    """None: back at once, and warm."""
    memory: Memory | None = None
    """None: none."""
    drain_s: float = 0.0
    """How long a process that is told to stop serves on before it ends."""
    log: Log | None = None
    """None: none."""
    limits: tuple[Use, ...] = ()
    """Which requests it takes, and in which order; without any, all it has room for, as they come."""
    cache_bytes: float | None = None
    """How much each instance may keep for others, where it is a cache that they ask."""
    replicas: int = field(default=0, kw_only=True)
    """So many of `instances`, the last ones, get no calls unless one of the others fails."""
    spare: tuple[Instance, ...] = ()
    """Instances that are off until the control plane starts them, beside `instances`."""
    stoppable: int = 0
    """So many of `instances`, the last ones, may be stopped as the spare ones may."""
    slowdown: tuple[tuple[int, float], ...] = ()
    """Points of a curve that begins at (0, 1): with so many requests present, work takes so many times as long. It is
    straight between them, and level after the last."""
    broker: BrokerRules | None = None
    """Its queues, where it is a broker."""
    consumes: tuple[Consumption, ...] = ()
    version: Service | None = None
    """What a roll-out brings: the last of `spare` run this instead. They are its own `spare`."""
    canaries: int = 0
    """So many of these, the first ones, get only the requests that are meant for canaries."""
    buffers: dict[str, int] = field(default_factory=dict)
    """How much work fits into each channel (Go's) of an instance."""
    workers: tuple[Workers, ...] = ()
    """Each channel has those of one kind."""
    accepting: Accepting = field(default_factory=Accepting)
    stop: Stop | None = None
    """None: SIGTERM comes at once, and the process ends with its drain."""
    probes: dict[str, ContainerProbe] = field(default_factory=dict)
    """`liveness` and `startup`, those that it has."""
    standby: int | None = None
    """Where its nodes are drained or added: so many of `spare`, the last ones, are only further places to start in."""
    request_cores: float = 0.0
    """What a node has to have left for an instance to start there."""
    budget: DisruptionBudget | None = None
    readiness: ReadinessProbe | None = None
    """None: that of the registry."""

    @property
    def most(self) -> int:
        """How many instances may run at one time, without those of a new version."""
        return len(self.all_instances) - len(self.new_instances) - (self.standby or 0)

    @property
    def steps(self) -> tuple[Any, ...]:
        """Of all endpoints and workers."""
        endpoints = [step for endpoint in self.endpoints for step in endpoint.steps]
        return (*endpoints, *(step for workers in self.workers for step in workers.steps))

    @property
    def serves_on_s(self) -> float:
        """How long an instance takes new requests after it is told to stop."""
        if self.stop is None:
            return self.drain_s
        ignores = self.stop.on_sigterm == "ignore"
        return self.stop.grace_s if ignores else min(self.stop.pre_stop_s + self.drain_s, self.stop.grace_s)

    @property
    def has_primary(self) -> bool:
        """See `Log`."""
        return self.log is not None and self.log.has_primary

    @property
    def all_instances(self) -> tuple[Instance, ...]:
        return self.instances + self.spare

    @property
    def new_instances(self) -> tuple[Instance, ...]:
        """Those that run the new version."""
        return () if self.version is None else self.version.spare

    @property
    def seats(self) -> list[tuple[Service, Instance]]:
        """All instances, each with what it runs."""
        first_new = len(self.all_instances) - len(self.new_instances)
        return [
            (self.version if self.version is not None and number >= first_new else self, instance)
            for number, instance in enumerate(self.all_instances)
        ]

    @property
    def elastic(self) -> tuple[Instance, ...]:
        """Those that the control plane may start and stop."""
        return self.all_instances[len(self.instances) - self.stoppable if self.standby is None else 0 :]


def prefetch_of(services: Sequence[Service], with_spare: bool = False) -> dict[str, int]:
    """By queue (`jobs.mail`): the messages that all its consumers together may have at once."""
    found = Counter[str]()
    brokers = {service.name: service.broker for service in services if service.broker is not None}
    for service in services:
        for one in (one for one in service.consumes if one.broker in brokers):  # else nobody publishes there
            name, count = one.backlog(service.name), len(service.all_instances if with_spare else service.instances)
            found[name] = int(min(found[name] + one.how.at_once * count, brokers[one.broker].most_at_once(one.queue)))
    return found
