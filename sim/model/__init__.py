"""The machine model: one variant of a scenario with nothing left to decide.

The resolver (`sim.scenario`) builds it, the engine (`sim.engine`) runs it. Every default has been applied, every
name checked, every quantity is in SI units (seconds, requests per second, cores). Times are absolute simulated
seconds from 0. Names are unique within their kind; cross references are by name.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, Literal

from sim.core.distributions import Distribution
from sim.core.parameters import Settings, choice, needed, setting, words
from sim.core.traffic import Arrivals, Keys
from sim.model.clients import Accepting as Accepting
from sim.model.clients import HealthCheck as HealthCheck
from sim.model.clients import Ideal as Ideal
from sim.model.clients import Tcp as Tcp
from sim.model.clients import Transport as Transport
from sim.model.clients import Udp as Udp
from sim.model.machines import Cgroup, ContainerProbe, DisruptionBudget, ReadinessProbe, Scheduler, Stop
from sim.model.machines import Clock as Clock
from sim.model.machines import Concurrency as Concurrency
from sim.model.machines import Disk as Disk
from sim.model.machines import EventLoop as EventLoop
from sim.model.machines import Goroutines as Goroutines
from sim.model.machines import Memory as Memory
from sim.model.machines import Start as Start
from sim.model.machines import Threads as Threads
from sim.model.machines import WarmUp as WarmUp
from sim.model.messaging import BrokerRules
from sim.model.messaging import Consumption as Consumption

Outcome = Literal["ok", "error", "timeout", "refused", "reset", "shed", "unavailable", "too_deep", "cancelled"]
FAILURES: tuple[Outcome, ...] = ("error", "timeout", "refused", "reset", "shed", "unavailable", "too_deep")
RETRIED = FAILURES[:-1]
"""Those after which another attempt may go better."""
Failure = Outcome | Literal["connect_timeout"]
CONNECT_TIMEOUT: Failure = "connect_timeout"
"""A timeout of an attempt whose connection was not open in time: no server has seen it."""
Draw = Literal["attempt", "request"]
TargetKind = Literal["node", "instance", "service", "zone", "rack", "region", "link", "traffic", "several"]
"""What a fault may strike; `traffic` are messages between some places, `several` are several of the others at once."""


@dataclass(frozen=True, slots=True)
class Node:
    """A machine. `speed` divides work: a burst of w core-seconds alone on a free core takes w / speed seconds."""

    name: str
    zone: str
    cores: float
    speed: float = 1.0
    site: str = ""
    """Where it stands in the network: its zone, its rack, or a vertex of a graph."""
    rack: str | None = None
    region: str | None = None
    disk: Disk | None = None
    memory_bytes: float | None = None
    clock: Clock | None = None
    """None: true."""
    reserve: bool = False
    """Are its instances used only while no other is healthy?"""

    def __post_init__(self) -> None:
        if not self.site:
            object.__setattr__(self, "site", self.zone)


def zones_of(nodes: Iterable[Node]) -> list[str]:
    """Each zone once, in their order."""
    return list(dict.fromkeys(node.zone for node in nodes))


@dataclass(frozen=True, slots=True)
class Instance:
    """A process of a service on a node. `cores` is what it may use of the node: on average where its `cgroup` has a
    limit, and else at any moment."""

    name: str
    node: str
    cores: float
    cgroup: Cgroup | None = None
    scheduler: Scheduler | None = None
    """None: all its bursts run at once, and share its cores."""

    @property
    def is_limited(self) -> bool:
        return self.cgroup is not None and self.cgroup.limit is not None


@dataclass(frozen=True, slots=True)
class Balance:
    """A registered balancing policy with its checked parameters."""

    policy: str
    params: dict[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Use:
    """A registered class with its checked parameters: a filter of calls, or a limit at a server."""

    name: str
    params: dict[str, Any] = field(default_factory=dict)


JITTERS = {"full": (0.0, 1.0), "equal": (0.5, 1.0), "none": (1.0, 1.0)}
"""Between which shares of the back-off a wait is drawn."""


@dataclass(frozen=True, slots=True)
class Retry(Settings):
    """`attempts` counts all tries, the first included. Retry n (1, 2 …) waits b = min(max_s, initial_s·factor^(n-1)),
    made U(0, b) by jitter `full`, b/2 + U(0, b/2) by `equal`, b by `none`, b·U(1 - s, 1 + s) by a share s. With jitter
    `decorrelated` it waits min(max_s, U(initial_s, factor·the wait before)), where the first is initial_s. `on` lists
    the outcomes that are retried. `server` says where a retry goes: to `any` server that the balancer picks; to
    `another` than the one that has just failed, or to an `untried` one, if there is one; or to each only `once`, and
    then it fails. `usual` is what the balancer's own system does."""

    attempts: int = needed("integer", "all attempts, the first included", at_least=2, at_most=1000, example="3")
    initial_s: float = setting("duration", "before the second attempt", 0.025, above=0, example="10ms")
    factor: float = setting("number", "how much longer each wait is than the one before", 2.0, at_least=1)
    max_s: float = setting("duration", "the longest wait", 1.0, above=0)
    jitter: str | float = setting(
        "percentage", "how waits are drawn", "full", at_least=0.0, at_most=1.0, words=words(*JITTERS, "decorrelated")
    )
    on: tuple[Failure, ...] = setting(
        "failures", "failures after which another attempt follows", RETRIED, example="[timeout, refused]"
    )
    server: str = choice("which server a retry may go to", "usual", "any", "another", "untried", "once")

    @property
    def spread(self) -> tuple[float, float]:
        """The least and the greatest share of the back-off that a retry waits, unless its jitter is `decorrelated`."""
        if isinstance(self.jitter, str):
            return JITTERS.get(self.jitter, (1.0, 1.0))
        return 1.0 - self.jitter, 1.0 + self.jitter


@dataclass(frozen=True, slots=True)
class Mirror:
    """A share of the calls goes to another endpoint too; nobody waits for the copies' answers."""

    service: str
    endpoint: str
    share: float
    policy: CallPolicy


@dataclass(frozen=True, slots=True)
class CallPolicy:
    """How a caller calls. `timeout_s` bounds each attempt, `deadline_s` the call with all its attempts (both None: the
    caller waits for ever)."""

    balance: Balance
    timeout_s: float | None = None
    retry: Retry | None = None
    transport: Transport = Ideal()
    health: HealthCheck | None = None
    filters: Mapping[str, tuple[Use, ...]] = field(default_factory=dict)
    """What else stands between the caller and the wire, by stage (`sim.model.filters.FILTERS`)."""
    deadline_s: float | None = None
    mirror: Mirror | None = None
    by_connection: bool = False
    """Is a server picked for each connection, and not for each attempt?"""
    recalls: bool = False
    """Is the callee told when the caller has stopped waiting?"""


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
        from sim.kernel.replication.log import LOG, log

        group.rules, group.broken_after = LOG.address(log), self.broken_after_s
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


@dataclass(frozen=True, slots=True)
class Target:
    """One endpoint of a traffic mix; weights are positive and sum to 1."""

    service: str
    endpoint: str
    weight: float


RESOLVERS = 10
"""Crowds of a region: its clients ask so many resolvers for names, whose answers expire at different times."""


def clients_site(region: str) -> str:
    """Where the clients of a region stand: in none of its zones."""
    return f"region {region}"


def crowds_of(source: str, region: str = "") -> list[str]:
    """Names of the clients who send the requests of a source, or those from one of its regions."""
    return [f"source:{source}@{region}-{n}" for n in range(1, RESOLVERS + 1)] if region else [f"source:{source}"]


@dataclass(frozen=True, slots=True)
class Crowd:
    """Clients of a source who stand in one place and know the same: they share a resolver and a balancer's state. The
    control plane knows them by `name`. `site` None: at the service's door."""

    name: str
    site: str | None
    region: str = ""
    """Empty where clients stand in one zone."""
    share: float = 1.0
    """Of the source's requests."""


@dataclass(frozen=True, slots=True)
class Source:
    """A class of traffic. `zone` None: the clients stand at the service's door (no network between), or in `regions`,
    each with its share of the requests."""

    name: str
    arrivals: Arrivals
    targets: tuple[Target, ...]
    zone: str | None
    policy: CallPolicy
    keys: Keys | None = None
    """What its requests are about; None: what the trace says, or each about something of its own."""
    priorities: tuple[tuple[int, float], ...] = ((0, 1.0),)
    """Each priority of its requests, and the share of them that has it. Higher is more important."""
    labels: tuple[str, ...] = ()
    slo_latency_s: float | None = None
    slo_availability: float | None = None
    """The share of requests that has to be good: answered well, and within `slo_latency_s` where that is declared."""
    regions: tuple[tuple[str, float], ...] = ()

    @property
    def crowds(self) -> tuple[Crowd, ...]:
        if not self.regions:
            return (Crowd(crowds_of(self.name)[0], self.zone),)
        return tuple(
            Crowd(name, clients_site(region), region, share / RESOLVERS)
            for region, share in self.regions
            for name in crowds_of(self.name, region)
        )

    @property
    def sites(self) -> dict[str, float]:
        """Where its clients stand in the network, and the share of each place; empty at the service's door."""
        if not self.regions:
            return {} if self.zone is None else {self.zone: 1.0}
        return {clients_site(region): share for region, share in self.regions}


@dataclass(frozen=True, slots=True)
class Once:
    """During [at_s, at_s + for_s); for_s None: until the end."""

    at_s: float
    for_s: float | None = None


@dataclass(frozen=True, slots=True)
class Renewal:
    """At random, from 0 on: well for a time drawn from `mtbf`, struck for one drawn from `mttr`, and so on: an
    alternating renewal process. The share of time struck tends to mttr / (mtbf + mttr), with their means."""

    mtbf: Distribution
    mttr: Distribution


When = Once | Renewal
Undo = Callable[[], object]
"""Takes back what a fault did."""


def all_of(undos: Iterable[Undo]) -> Undo:
    """Carries out several in their order."""
    kept = list(undos)
    return lambda: [undo() for undo in kept]


@dataclass(frozen=True, slots=True)
class Fault(ABC):
    """Something breaks; what, the kinds in `sim.systems.failures` say. `cause` is the entry of `failures` that it comes
    from; `name` has the target beside it where one entry strikes several. `target` is the name of a thing of
    `target_kind`, or says in words which it is (`between zone a and zone b`)."""

    name: str
    cause: str
    target_kind: TargetKind
    target: str
    when: When

    @property
    def subject(self) -> str:
        """What it strikes, as the subject of a sentence: `node app-2`."""
        return f"{self.target_kind} {self.target}"

    @property
    def stream(self) -> str:
        """Name of the stream that its times are drawn from, if they are."""
        return f"fault:{self.cause}:{self.target_kind}:{self.target}"

    @property
    def nodes(self) -> tuple[str, ...]:
        """Names of the hosts that it strikes as such."""
        return (self.target,) if self.target_kind == "node" else ()

    @property
    def instances(self) -> tuple[str, ...]:
        """Names of the processes that it strikes as such."""
        return (self.target,) if self.target_kind == "instance" else ()

    @property
    def kills(self) -> bool:
        """Are its nodes and instances dead meanwhile?"""
        return False

    def has_target(self, cluster: Any) -> bool:
        """Is there anything to strike now? Else the episode does not happen."""
        return True

    touches_network: ClassVar[bool] = False
    """Does it need more of the network than latencies?"""

    @property
    @abstractmethod
    def condition(self) -> str:
        """What the target then is: `down`."""

    @property
    def takes_down(self) -> tuple[tuple[TargetKind, str], ...]:
        """The nodes and instances that serve nobody while it is in force, as (kind, name)."""
        return ()

    @abstractmethod
    def start(self, cluster: Any) -> Undo:
        """Strike, through the control plane's handle (`sim.engine.cluster.Cluster`). Returns what ends it. Faults may
        overlap."""


@dataclass(frozen=True, slots=True)
class Probe:
    """Requests that daemons at the instances of `client` (a service, or `source:NAME`) may send to a service, beside
    all traffic (`Cluster.issue`). `policy` bounds and carries them."""

    name: str
    client: str
    service: str
    endpoint: str
    policy: CallPolicy


@dataclass(frozen=True, slots=True)
class Chaos:
    """What `chaos` drew with `seed`: names of entries of `failures`, and what would stand there in a scenario file."""

    seed: int
    entries: tuple[tuple[str, str], ...]


@dataclass(frozen=True, slots=True)
class Link:
    """One direction from a site to another: one-way `latency`, to which `jitter` adds; each packet is lost with the
    probability `loss`; messages occupy the `bandwidth_bps` (bits per second) one after the other (`first_come`) or
    all at once in equal shares (`fair`)."""

    latency: Distribution
    jitter: Distribution | None = None
    loss: float = 0.0
    bandwidth_bps: float | None = None
    sharing: Literal["first_come", "fair"] = "first_come"


@dataclass(frozen=True, slots=True)
class Network:
    """Links by (site of the sender, site of the receiver), both directions listed.

    A site is what the nodes' `site` names: a zone, or a vertex of a graph. Without `routed` a message takes the link
    of its pair of sites, and where there is none no time at all; with it, the links on the way of least mean latency.
    A message within one node takes `same_node`; where that is None, what the pair of sites says.
    """

    links: dict[tuple[str, str], Link] = field(default_factory=dict)
    same_node: Distribution | None = None
    routed: bool = False


@dataclass(frozen=True, slots=True)
class RunPlan:
    """What is measured: requests whose intended arrival lies in [warmup_s, duration_s]. The run then drains for at
    most `drain_s`. With `warmup_auto`, `warmup_s` is 0 and who reads the runs finds the cut (MSER-5).
    `window_s` is the step of the time series. `record` writes a row a request: none, all, or the
    share `record_share` of them. `max_in_flight` stops an overload. `spans` are parts of the run, [from, to) in
    seconds, whose traffic is measured once more by itself. `judged_by` names the measure that the question is about,
    and `judged_as` has the file's words for it; both may be empty."""

    duration_s: float
    warmup_s: float
    drain_s: float
    window_s: float
    seed: int
    replications: int
    record: Literal["none", "sample", "all"] = "none"
    record_share: float = 0.01
    max_in_flight: int = 100_000
    depth_limit: int = 64
    warmup_auto: bool = False
    spans: tuple[tuple[float, float], ...] = ()
    judged_by: str = ""
    judged_as: str = ""

    def span(self, after_s: float | None, before_s: float | None) -> tuple[float, float] | None:
        """The part of the run that a claim names; None where it names none. It begins with the measurement and ends
        with the run, unless it says otherwise."""
        if after_s is None and before_s is None:
            return None
        return self.warmup_s if after_s is None else after_s, self.duration_s if before_s is None else before_s


@dataclass(frozen=True, slots=True)
class Directory:
    """A registry or a store, for readers: what of it runs is among the components. `services` are found through it
    (none through a store), `members` are its own, of the service that it adds first."""

    name: str
    kind: str
    version: str
    services: tuple[str, ...]
    members: tuple[str, ...]
    keeps: str = "keys"
    settings: Component | None = None
    """The object of its kind, which knows all else about it."""


class Component(ABC):
    """Something of the control plane that runs through the whole simulation: a registry, a store, health checks."""

    name: str

    @abstractmethod
    def start(self, cluster: Any) -> None:
        """Make its daemons and give clients their first views, before time 0."""


@dataclass(frozen=True, slots=True)
class Model:
    scenario: str
    variant: str
    title: str
    run: RunPlan
    nodes: tuple[Node, ...]
    network: Network
    services: tuple[Service, ...]
    sources: tuple[Source, ...]
    faults: tuple[Fault, ...] = ()
    """All that breaks, what `chaos` drew at the end."""
    chaos: Chaos | None = None
    components: tuple[Component, ...] = ()
    """The registry, if there is one, the stores, and health checks."""
    directories: tuple[Directory, ...] = ()
    probes: tuple[Probe, ...] = ()
    checks: tuple[str, ...] = ()
    """What runs are held against while they go on: `raft`, `linearizable`."""

    @property
    def crowds(self) -> list[tuple[Crowd, int]]:
        """All that send requests, and the numbers of their sources: first one of each source, then the others."""
        found = [(crowd, number) for number, source in enumerate(self.sources) for crowd in source.crowds]
        first = {number: crowd for crowd, number in reversed(found)}
        return [*((first[n], n) for n in range(len(self.sources))), *(of for of in found if of[0] is not first[of[1]])]


def prefetch_of(services: Sequence[Service], with_spare: bool = False) -> dict[str, int]:
    """By queue (`jobs.mail`): the messages that all its consumers together may have at once."""
    found = Counter[str]()
    brokers = {service.name: service.broker for service in services if service.broker is not None}
    for service in services:
        for one in (one for one in service.consumes if one.broker in brokers):  # else nobody publishes there
            name, count = one.backlog(service.name), len(service.all_instances if with_spare else service.instances)
            found[name] = int(min(found[name] + one.how.at_once * count, brokers[one.broker].most_at_once(one.queue)))
    return found
