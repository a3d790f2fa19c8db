"""The result types of `explain`. Times are in seconds, rates per second; values are means unless stated otherwise."""

from dataclasses import asdict, dataclass
from typing import Any, Literal

from sim.core.equality import equal_nan
from sim.scenario.analysis.system_summary import SystemSummary

StationKind = Literal[
    "node",
    "instance",
    "event loop",
    "workers",
    "disk",
    "link",
    "queue",
    "rate limit",
    "pool",
    "lock",
    "partition",
    "connections",
    "concurrency limit",
    "batch",
    "ports",
]
"""The kind of a queueing station. `sim.core.station_kinds` has their labels.

- `node`: a node's cores.
- `instance`, `event loop`: the cores that one instance may use, if fewer.
- `workers`: a thread pool.
- `disk`: a node's disk.
- `link`: the bandwidth of a link, or of a node's or an instance's network interface, in one direction.
- `queue`: the messages that consumers may hold at once.
- `rate limit`: the request rate that an instance accepts, or that its callers send.
- `pool`: the calls that callers may have in flight at once, or that a function platform runs at once.
- `lock`: a mutex, a row or table of a database, or a distributed lock.
- `partition`: the request rate that the hottest partition of a store accepts.
- `connections`: the connections that a server or its pooler serves at once.
- `concurrency limit`: the maximum of an adaptive limit, or the operations that a store's replica runs at once.
- `batch`: the one batch that an instance runs at a time.
"""


@equal_nan
@dataclass(frozen=True, slots=True)
class SourceLoad:
    """The load, latency and saturation rate of a traffic source.

    For closed-loop users, `rate_per_s` is the asymptotic bound users / (latency + think), which no system exceeds, and
    `knee_users` is the number of users at which it meets `saturation_per_s` (Denning & Buzen 1978, section 4).
    """

    name: str
    arrivals: str
    targets: dict[str, float]
    """Share of the requests, by endpoint."""
    rate_per_s: float
    peak_per_s: float
    """The highest expected request rate during the run, per second. For steady traffic, this is the mean rate."""
    what_peaks: str
    latency_s: float
    """Mean latency without contention; NaN if requests recurse endlessly."""
    saturation_per_s: float
    """The traffic source's request rate at which the first resource saturates, if all sources grow in proportion.
    Infinity if nothing saturates."""
    alone_per_s: float
    """The traffic source's request rate at which the first resource that it uses saturates, if the other sources stay
    unchanged. NaN with load-aware balancers, which would redistribute the other sources' traffic."""
    slo_latency_s: float | None = None
    users: int | None = None
    think_s: float | None = None
    knee_users: float | None = None


@dataclass(frozen=True, slots=True)
class EndpointLoad:
    """The load of an endpoint. `visits` is its executions per request, by source, including retries of declared
    failures."""

    name: str
    visits: dict[str, float]
    rate_per_s: float
    failing: float
    """Share of the executions that fail through a declared `fail`."""
    cpu_s: float
    """CPU time per execution, in core-seconds at speed 1."""
    residence_s: float
    """Duration of the handler without contention."""


@dataclass(frozen=True, slots=True)
class CallLoad:
    """The load of the calls from one caller to one endpoint. `caller` is the name of a traffic source, or
    `service.endpoint`."""

    caller: str
    callee: str
    filters: tuple[str, ...]
    """The filters that a call passes before its balancer, in order."""
    balance: str
    calls_per_s: float
    attempts_per_s: float
    attempt_s: float
    """Time from an attempt's start to its response, including the network, without contention."""
    timeout_s: float | None
    hits: float = 0.0
    """The steady-state hit ratio of the caller's cache."""
    bandwidth_bps: float | None = None
    """The highest rate of each call, or the bandwidth of each client of a traffic source."""
    read_timeout_s: float | None = None
    """The longest silence of an attempt."""
    total_timeout_s: float | None = None
    """The time limit of all attempts together."""


@dataclass(frozen=True, slots=True)
class StationLoad:
    """The demand and utilization of a queueing station.

    `demands_s` is the seconds of a core or a worker per request, by source. `utilization` is at the declared mean load,
    `peak_utilization` with every source at its peak. For workers both are lower bounds, since workers are also held
    while their requests queue elsewhere. Load-aware balancers are taken to divide their calls as at saturation.
    """

    kind: StationKind
    name: str
    capacity: float
    demands_s: dict[str, float]
    utilization: float
    peak_utilization: float
    limits: bool
    """Whether this resource is a bottleneck, that is, among the first to saturate as the load grows."""
    worker_noun: str = "worker"
    """What one slot of a `workers` station is called: `connection` in a database."""


@dataclass(frozen=True, slots=True)
class InstancePlacement:
    """An instance, and the share of its service's attempts that it gets at low load and at the saturation load."""

    instance: str
    service: str
    node: str
    zone: str
    cores: float
    share: float
    saturated_share: float
    bandwidth_bps: float | None = None
    """The bandwidth of the instance's own network interface."""


@dataclass(frozen=True, slots=True)
class NodeSummary:
    name: str
    zone: str
    cores: float
    speed: float
    bandwidth_bps: float | None = None


@dataclass(frozen=True, slots=True)
class LinkSummary:
    """A one-way link between two sites. If both are None, it is the link within a node."""

    sender: str | None
    receiver: str | None
    latency_s: float
    """Mean latency, including jitter."""
    bandwidth_bps: float | None = None
    loss: float = 0.0
    estimated_range_s: tuple[float, float] | None = None
    """The plausible range of a latency that was estimated from distance, without jitter."""
    sharing: str = "fair"
    buffer_bytes: float | None = None
    """The size of the queue, if the scenario gives it."""


@dataclass(frozen=True, slots=True)
class FaultSummary:
    name: str
    target: str
    condition: str
    """The state of the target during the fault."""
    when: str
    """The fault's schedule in words."""
    cause: str = ""
    """The entry of `failures` that it comes from."""


@equal_nan
@dataclass(frozen=True)
class Explanation:
    """The operational analysis of one variant, without simulation.

    `factor` is the largest multiple of the declared load, for all sources alike, at which no station exceeds 100 %
    utilization. 2 means that twice the load can just be served, infinity that nothing saturates, and NaN that requests
    recurse endlessly. `verdict` states this in sentences; `limits` lists what was not counted.
    """

    scenario: str
    variant: str
    title: str
    factor: float
    even_factor: float
    """The multiple of the scenario's load at which the system would saturate if no load balancer reacted to load."""
    most_factor: float
    """The multiple of the scenario's load at which the system would saturate if parallel branches that can be cancelled
    did no work. The true multiple lies between this value and `factor`."""
    sources: tuple[SourceLoad, ...]
    stations: tuple[StationLoad, ...]
    """The resources at which requests queue (cores, worker pools, disks, links), the most utilized first."""
    endpoints: tuple[EndpointLoad, ...]
    calls: tuple[CallLoad, ...]
    placement: tuple[InstancePlacement, ...]
    nodes: tuple[NodeSummary, ...]
    links: tuple[LinkSummary, ...]
    faults: tuple[FaultSummary, ...]
    """The declared faults, without those that `chaos` drew."""
    chaos_seed: int | None = None
    drawn: tuple[tuple[str, str], ...] = ()
    """The faults that `chaos` drew, each as a name and an entry of `failures`."""
    routed: bool = False
    """Whether the network is a graph, in which messages are routed over several links."""
    directories: tuple[str, ...] = ()
    """Sentences that describe service discovery."""
    idle: tuple[str, ...] = ()
    """Sentences on the policies that have no effect in this system."""
    verdict: tuple[str, ...] = ()
    limits: tuple[str, ...] = ()
    outlook: tuple[str, ...] = ()
    """Sentences printed before the bottleneck verdict. They give the range of the saturation load over the scenario's
    uncertain values, and the effect of CPU contention on worker pools."""
    saturation_per_s: dict[str, float] | None = None
    """The saturation load in requests per second: its most plausible `value`, and its `low` and `high` ends over the
    uncertain values. None if a model was explained without its scenario."""
    _unseen_code: str = ""
    """A phrase that names the processes and handlers in Python. With any, `factor` is only an upper bound."""
    convergence_s: float = 0.0
    """The time after a link has failed or recovered until the routes change."""
    system: SystemSummary | None = None
    """The parts, locks, caches, timeouts and retries as dsim has understood them. None if a model was explained without
    its scenario."""

    def __repr__(self) -> str:
        return str(self)

    @property
    def bottleneck(self) -> tuple[StationLoad, ...]:
        """The resources that saturate first as the load grows."""
        return tuple(station for station in self.stations if station.limits)

    @property
    def is_steered(self) -> bool:
        """Whether load-aware balancers raise the saturation load."""
        return self.factor > self.even_factor * (1.0 + 1e-6)

    @property
    def is_least(self) -> bool:
        """Whether the saturation load is only a lower bound, because cancelled branches are counted in full."""
        return self.most_factor > self.factor * (1.0 + 1e-6)

    def source(self, name: str) -> SourceLoad:
        return next(source for source in self.sources if source.name == name)

    def station(self, name: str, kind: StationKind = "node") -> StationLoad:
        return next(station for station in self.stations if (station.kind, station.name) == (kind, name))

    def endpoint(self, name: str) -> EndpointLoad:
        return next(endpoint for endpoint in self.endpoints if endpoint.name == name)

    def to_dict(self) -> dict[str, Any]:
        """Return the explanation as plain data. Numbers may be infinite or NaN."""
        return {key: value for key, value in asdict(self).items() if not key.startswith("_")}

    def __str__(self) -> str:
        from sim.scenario.analysis.text import explanation_as_text

        return explanation_as_text(self)
