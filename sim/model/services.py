"""Services, with their endpoints, background workers and replicated logs."""

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any, ClassVar

from sim.core.distributions import Distribution
from sim.model.jobs import ItemBatch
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
from sim.model.nodes.instances import Instance
from sim.model.policies.calls import (
    PluginChoice,
)
from sim.model.policies.clients import ServerConnectionLimits
from sim.model.policies.departures import CallerReaction

_LEADER_ROLE = "leader"
"""The `role` of an endpoint that only the leader of a Raft group serves."""
NEAREST_ROLE = "nearest"
"""The `role` of an endpoint that the healthy servers in the caller's nearest region serve, whether or not they lead."""


@dataclass(frozen=True, slots=True)
class Endpoint:
    name: str
    steps: tuple[Any, ...]
    """Instances of the step classes in `sim.model.steps` (Cpu, Io, Call, Parallel, Choose, Repeat, Fail, Behaviour)."""
    request_bytes: float = 1000.0
    response_bytes: float = 1000.0
    role: str = ""
    """Role (such as replica) of the instances that serve this endpoint, if only some do. Clients balance over a
    separate server list named SERVICE/ROLE."""
    _unsized: tuple[str, ...] | None = None
    """Those of `request` and `response` whose size follows the data of processes. None in a store, where larger data
    only raises the size of a request, and in a model without processes."""
    _request_sizes: Distribution | None = None
    _response_sizes: Distribution | None = None
    """The distributions of sizes that vary, in bytes. `request_bytes` and `response_bytes` are then their means."""
    _forwarded: tuple[str, ...] = ()
    """Those of `request` and `response` whose size is that of the endpoints that it calls, as in a proxy."""


class Log(ABC):
    """Rules by which the instances of a service replicate writes (`sim.model.steps.replicate`).

    The kernel holds their logs and carries their messages, and the control plane chooses the leader
    (`sim.engine.control.groups`).
    """

    __slots__ = ()
    has_primary: ClassVar[bool] = False
    """Whether calls go only to the leader (initially the first instance), unless an endpoint's `role` selects
    others."""

    @property
    def waits_for_replay(self) -> bool:
        """Whether a commit waits until replicas have applied it."""
        return False

    def commit_s(self, flushes_s: Sequence[float], round_trips_s: Sequence[float]) -> float:
        """Return the least time of a commit, given each member's flush time and its round trip from the leader, which
        is the first member."""
        return 0.0

    @abstractmethod
    def lower(self, group: Any) -> None:
        """Write these settings into a row of the kernel's table of replicated groups. The row's `rules` field gets the
        address of the compiled function that the group's members run."""


@dataclass(frozen=True, slots=True)
class ReplicatedLog(Log):
    """Raft replication among a service's instances, as in etcd. The control plane runs the elections.

    `heartbeat_s` is the leader's heartbeat interval. `patience_s` is the request timeout (etcd: 5 s plus two election
    timeouts). `broken_after_s` is the timeout of a stalled connection between members (DefaultConnReadTimeout in etcd's
    rafthttp). With `asks_again`, lost read index requests and responses are resent.
    """

    heartbeat_s: float = 0.1
    patience_s: float = 7.0
    broken_after_s: float = 5.0
    asks_again: bool = True
    message_cpu_s: float = 0.0
    """CPU time for sending or receiving a heartbeat or a read index message."""
    has_given_costs: bool = False
    """Whether the scenario gives CPU times, so that the control plane uses CPU even without requests."""

    def commit_s(self, flushes_s: Sequence[float], round_trips_s: Sequence[float]) -> float:
        followers_s = map(sum, zip(flushes_s[1:], round_trips_s[1:], strict=True))
        return sorted([flushes_s[0], *followers_s])[len(flushes_s) // 2]

    def lower(self, group: Any) -> None:
        from sim.kernel.replication.log import LOG, handle_raft_log_operation

        group.rules, group.broken_after = LOG.address(handle_raft_log_operation), self.broken_after_s
        group.message_cpu = self.message_cpu_s
        group.heartbeat, group.patience, group.asks_again = self.heartbeat_s, self.patience_s, self.asks_again


@dataclass(frozen=True, slots=True)
class ChannelWorkerPool:
    """A pool of `count` goroutines per instance, which run `steps` for each item received from their `channels`."""

    name: str
    count: int
    channels: tuple[str, ...]
    steps: tuple[Any, ...]
    batch: ItemBatch | None = None


@dataclass(frozen=True, slots=True)
class Service:
    name: str
    concurrency: Concurrency
    instances: tuple[Instance, ...]
    endpoints: tuple[Endpoint, ...]
    start: Start | None = None
    """Boot and warm-up settings, or None if an instance restarts instantly and warm."""
    memory: Memory | None = None
    """Memory use of each instance, or None if memory is not modelled."""
    drain_s: float = 0.0
    """Seconds for which an instance keeps serving after it is told to stop."""
    log: Log | None = None
    """Replication rules, or None if the service does not replicate writes."""
    limits: tuple[PluginChoice, ...] = ()
    """Admission limits and queue disciplines. Without any, requests are admitted in FIFO order while there is room."""
    cache_bytes: float | None = None
    """Cache capacity of each instance in bytes, if the service is a shared cache."""
    replicas: int = field(default=0, kw_only=True)
    """Number of failover replicas: the last entries of `instances`, which get calls only if another instance fails."""
    spare: tuple[Instance, ...] = ()
    """Additional instances that are off until the control plane starts them."""
    stoppable: int = 0
    """Number of initial instances that an autoscaler or rollout may stop. They are the last entries of `instances`."""
    slowdown: tuple[tuple[int, float], ...] = ()
    """Load-dependent slowdown, as points (requests present, factor on work time). The curve starts at (0, 1), is linear
    between points, and is constant after the last."""
    broker: BrokerRules | None = None
    """Queues and delivery rules, if the service is a message broker."""
    consumes: tuple[Consumption, ...] = ()
    version: Service | None = None
    """The new version of this service in a rollout. Its instances start switched off, and are the last entries of this
    service's `spare`. Its own `version` is that of the next rollout. If it has `instances`, it runs on those of the old
    version, with these settings."""
    canaries: int = 0
    """Number of the new version's instances, counted from the first, that only get canary traffic."""
    buffers: dict[str, int] = field(default_factory=dict)
    """Buffer size of each Go channel of an instance, by name."""
    workers: tuple[ChannelWorkerPool, ...] = ()
    """Worker pools. Each channel is read by one pool."""
    accepting: ServerConnectionLimits = field(default_factory=ServerConnectionLimits)
    stop: Stop | None = None
    """Shutdown settings. If None, SIGTERM is sent immediately and the process exits after draining."""
    probes: dict[str, ContainerProbe] = field(default_factory=dict)
    """The service's `liveness` and `startup` probes, if it has them."""
    standby: int | None = None
    """Number of switched-off instances, at the end of its own `spare`, that exist only so that the scheduler has a
    choice of nodes; None if it never chooses."""
    waits_for_room: bool = field(default=False, kw_only=True)
    """Whether a new pod is pending while no node has room for it, instead of overbooking one."""
    is_rescheduled: bool = field(default=False, kw_only=True)
    """Whether Kubernetes replaces its pods on other nodes when theirs is lost."""
    request_cores: float = 0.0
    """Free cores that a node needs for an instance to start on it."""
    budget: DisruptionBudget | None = None
    readiness: ReadinessProbe | None = None
    """The service's own readiness probe, or None to use the registry's."""
    bandwidth_bps: float | None = None
    """The rate at which each instance can send, and at which it can receive, in bits per second; None: unlimited."""
    streams_uploads: bool = field(default=False, kw_only=True)
    """Whether it is a proxy that forwards a request while it receives it."""
    proxy_buffer_bytes: float | None = field(default=None, kw_only=True)
    """How much of a streamed message it reads ahead of the receiver, if it is a proxy; None: unlimited."""
    buffering: bool = True
    """False if a worker is held while the request is uploaded and the response is downloaded."""
    when_caller_leaves: CallerReaction | None = None
    """What it does with a request whose caller has left; None: it stops only if it gets a cancel message."""
    counts_by_region: dict[str, int] = field(default_factory=dict)
    """The initial number of instances in each region, if it is placed by region. Moving pods keep the proportion."""
    is_per_region: bool = False
    """Whether each instance is an independent copy, which only the callers that are nearest to it use."""
    scaled_regions: tuple[str, ...] = field(default=(), kw_only=True)
    """The regions that each have their own autoscaler."""
    is_stateful: bool = False
    """Whether it is a StatefulSet, whose pods keep their places."""
    max_request_bytes: float | None = field(default=None, kw_only=True)
    """The size of the largest request that it accepts."""
    _leader_candidates: tuple[str, ...] = field(default=(), kw_only=True)
    """The instances to which the scenario pins its elected leader at time 0; empty if any may lead."""

    @property
    def initial_leaders(self) -> tuple[str, ...]:
        """The instances among which each replication draws the leader at time 0, if they elect one."""
        return self._leader_candidates or tuple(instance.name for instance in self.instances)

    @property
    def most(self) -> int:
        """Maximum number of instances that may run at once, excluding those of a new version."""
        return len(self.all_instances) - len(self.new_instances) - (self.standby or 0)

    def autoscaler_bound(self, total: int) -> int:
        """Return the `min` or `max` of its autoscaler that stands for `total` instances in all regions together."""
        return -(-total // (len(self.scaled_regions) or 1))

    @property
    def steps(self) -> tuple[Any, ...]:
        """The top-level steps of all endpoints, in all versions, and of all workers."""
        endpoints = [step for version in self.versions for endpoint in version.endpoints for step in endpoint.steps]
        return (*endpoints, *(step for workers in self.workers for step in workers.steps))

    @property
    def serves_on_s(self) -> float:
        """Seconds for which an instance accepts new requests after it is told to stop."""
        if self.stop is None:
            return self.drain_s
        ignores = self.stop.on_sigterm == "ignore"
        return self.stop.grace_s if ignores else min(self.stop.pre_stop_s + self.drain_s, self.stop.grace_s)

    @property
    def has_primary(self) -> bool:
        """Whether calls go only to the leader of the service's replicated log."""
        return self.log is not None and self.log.has_primary

    @property
    def all_instances(self) -> tuple[Instance, ...]:
        return self.instances + self.spare

    @property
    def versions(self) -> tuple[Service, ...]:
        """This version and all later ones, in the order of their rollouts."""
        return (self,) if self.version is None else (self, *self.version.versions)

    @property
    def own_spare(self) -> tuple[Instance, ...]:
        """The spare instances, without those of later versions."""
        return self.spare[: len(self.spare) - len(self.new_instances)]

    @property
    def standby_instances(self) -> tuple[Instance, ...]:
        """The slots of all versions that exist only so that the scheduler has a choice of nodes."""
        found = self.own_spare[self.most - len(self.instances) :]
        for before, version in pairwise(self.versions):
            canaries, others = version.own_spare[: before.canaries], version.own_spare[before.canaries :]
            found += canaries[len(self.instances) :] + others[self.most :]
        return found

    @property
    def has_canaries(self) -> bool:
        return any(version.canaries for version in self.versions)

    @property
    def new_instances(self) -> tuple[Instance, ...]:
        """The instances that new versions add."""
        return () if self.version is None else self.version.spare

    @property
    def versioned_instances(self) -> list[tuple[Service, Instance]]:
        """All instances, each paired with the version of the service that it runs."""
        spare = [(version, instance) for version in self.versions for instance in version.own_spare]
        return [(self, instance) for instance in self.instances] + spare

    @property
    def elastic(self) -> tuple[Instance, ...]:
        """The instances that the control plane may start and stop."""
        return self.all_instances[len(self.instances) - self.stoppable if self.standby is None else 0 :]


def total_prefetch_by_backlog(services: Sequence[Service], with_spare: bool = False) -> dict[str, int]:
    """Return, for each backlog (`jobs.emails`), how many messages all its consumers may hold at once."""
    found, slots = Counter[str](), dict[str, int]()
    brokers = {service.name: service.broker for service in services if service.broker is not None}
    for service in services:
        for one in (one for one in service.consumes if one.broker in brokers):  # else nobody publishes there
            name = one.backlog(service.name)
            count = len(one.consumers_among(service.all_instances if with_spare else service.instances))
            found[name] = int(min(found[name] + one.how.at_once * count, brokers[one.broker].most_at_once(one.queue)))
            slots[name] = max(slots.get(name, 1), one.how.slots)
    return Counter({name: count * slots[name] for name, count in found.items()})
