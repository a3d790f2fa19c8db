"""Facts extracted from the data of a real system.

Each reader returns one `SystemFacts`; `sim.importers.fitting` merges them and writes a scenario. Values are plain data
in scenario syntax (`"500ms"`, `{"limit": "200m"}`). Nothing here may hold a secret, a client's address or a query
string: readers extract names and numbers, never the text of an environment variable.
"""

import math
from dataclasses import dataclass, field
from enum import IntEnum
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

if TYPE_CHECKING:
    import numpy as np


class Basis(IntEnum):
    """Strength of the evidence for a fact. If two facts conflict, the one with the higher basis wins."""

    ASSUMED = 0
    GUESSED = 1
    CONFIGURED = 2
    OBSERVED = 3

    @property
    def label(self) -> str:
        """The name of this basis in the `origins` section of a scenario."""
        return ("assumed", "inferred", "configured", "measured")[self]


@dataclass(frozen=True)
class Fact:
    """A value with its provenance. `why` becomes its YAML comment, and starts with the source location
    (`cart.yaml:12`)."""

    value: Any
    why: str
    basis: Basis = Basis.CONFIGURED
    is_block: bool = False
    """Whether the value is written on several lines, however short it is."""


Keys = dict[str, Fact]
Role = Literal["service", "proxy", "database", "broker", "split", "load", "tool"]
"""The function of a part in the system. A `proxy` forwards each request to one of its backends. A `database` is any
data store, including caches. A `split` is a virtual name whose calls go to other parts according to its `weights`. A
`load` is a load generator. A `tool` is outside the request path, such as a dashboard or a one-off job."""
Background = Literal["scheduler", "chore"]
"""Work outside the request path. A `scheduler` runs or enqueues jobs by the clock; a `chore` is a migration, a backup
or the like."""


@dataclass(frozen=True)
class QueueConsumer:
    """How a service takes jobs from a queue."""

    program: Fact
    """The name of the worker program, such as `Celery`; empty if only a name suggests a worker. The basis is ASSUMED
    for an ambiguous name, such as `jobs`."""
    concurrency: Fact | None = None
    """The number of jobs that one replica runs at once."""
    prefetch_factor: int = 1
    """The number of jobs that it reserves for each job that it can run."""
    queues: frozenset[str] = frozenset()
    """The queue names in its command. They only tell which workers compete for the same jobs."""
    keeps_jobs_in: str = ""
    """The product that holds its queue, or `database`, if the program or its autoscaler tells."""
    broker: str = ""
    """The part that holds its queue, if the user named it."""
    profile: str = field(default="", kw_only=True)
    """The built-in profile of its program, if there is one."""
    settings: Keys = field(default_factory=dict, kw_only=True, hash=False)
    """The keys of `consume` in which it differs from that profile."""


@dataclass(frozen=True)
class Messaging:
    """What a service's settings say about its messages. Topic names are only compared, and never written."""

    consumer_evidence: str = ""
    """The setting that only a consumer has, such as `compose.yaml:9 KAFKA_GROUP_ID`."""
    is_producer: bool = False
    inputs: frozenset[str] = frozenset()
    outputs: frozenset[str] = frozenset()
    topics: frozenset[str] = frozenset()
    """The topics and queues whose direction the settings do not give."""
    group: str = ""
    never_publishes: bool = False
    """Whether its code was searched in full, and only consumes."""
    has_no_client: bool = False
    """Whether its code was searched in full, and names no broker."""
    has_routes: bool | None = None
    """Whether its code has request handlers other than probes; None if that is not known."""


@dataclass(frozen=True, eq=False)
class LatencySample:
    """A latency sample of completed requests. `sample_s` is sorted and equally weighted, and its mean is the measured
    mean."""

    sample_s: np.ndarray
    seen_s: tuple[float, float] = (0.0, math.inf)
    """The measured range. Values outside it, such as those below the first bucket of a histogram, are estimates."""

    @property
    def mean_s(self) -> float:
        return float(self.sample_s.mean())


@dataclass(eq=False)
class MeasuredLoad:
    """Measurements of a group of requests. A field is None if it was not measured."""

    why: str
    count: float
    per_s: float | None = None
    latency: LatencySample | None = None
    errors: float | None = None
    own: LatencySample | None = None
    """Self time (latency minus downstream calls), if it was recorded for each request."""
    rate_series: tuple[np.ndarray, np.ndarray] | None = None
    """Request rate as a time series: Unix timestamps in seconds, and the rate in each interval between them."""
    times_s: np.ndarray | None = None
    """Arrival time of each request."""


class RequestTimes(NamedTuple):
    """The start, the duration and a number for the route of each successful user request."""

    start_s: np.ndarray
    duration_s: np.ndarray
    route: np.ndarray


@dataclass(frozen=True, eq=False)
class CpuCounter:
    """One measurement of a workload's mean number of busy cores. The most complete kind has the lowest `rank`."""

    workload: str
    busy: Fact
    rank: int
    series: tuple[np.ndarray, np.ndarray] | None = None


@dataclass(frozen=True)
class ServerRuntime:
    """The concurrency model of one replica, from its command line and environment. A field is None if they do not set
    it."""

    language: str = ""
    """The language as named by OpenTelemetry's `telemetry.sdk.language`: `python`, `ruby`, `nodejs`, `php`, `java`,
    `go`."""
    processes: Fact | None = None
    """Worker processes of one replica."""
    threads: Fact | None = None
    """Number of requests that one process serves concurrently."""
    is_event_loop: bool = False
    """Whether each process runs an event loop, as Node.js, uvicorn and gevent do."""

    @property
    def is_interpreted(self) -> bool:
        """Whether a process computes on one core, so that the runtime needs several processes to use more."""
        return self.language in ("python", "ruby", "nodejs", "php")


@dataclass(frozen=True)
class SharedHost:
    """Cores that several parts may share: a machine, or the `cpuset` of containers."""

    name: str
    why: str
    cores: int | None = None


@dataclass(frozen=True)
class UncertainRange:
    """The plausible values of a key that the data cannot decide. An end that is None is the scenario's own value."""

    pessimistic: Any
    optimistic: Any
    about: str
    """The open question as a noun phrase, such as `whether web is CPU-bound`."""
    narrow: str
    """The measurement that would narrow the range, such as `its CPU metric or one load test`."""


@dataclass(frozen=True)
class ObservedConcurrency:
    """The concurrency of a service as observed in traces. Configured values that contradict it are ignored."""

    most_at_once: int
    """The highest number of concurrent requests in all instances together."""
    slowest_s: dict[str, float]
    """The slowest successful call to each service that it calls."""
    attempts: dict[str, int]
    """The highest observed number of attempts per call, by called service."""
    has_instances: bool
    """Whether the spans identify the instance that served them."""
    limit: str
    """A description of the concurrency limit that was found, or of why none was."""
    has_limit: bool
    pools: dict[str, str]
    """Descriptions of the service's connection pools, by called service."""


@dataclass
class FittedHandler:
    """An endpoint of a service, as the scenario will have it."""

    steps: list[Any]
    basis: Basis
    comment: str = ""
    is_block: bool = True
    """Whether each step is written on a line of its own."""
    route: str = ""
    """The endpoint's name in the input data, such as `GET /rooms/*`."""
    recorded: MeasuredLoad | None = None
    """The measurements against which the simulated endpoint is validated."""
    label: str = ""
    """The endpoint's label in the table of recorded and simulated values; empty if it has no row there."""
    unseen_s: np.ndarray | None = None
    """A sample of the time that requests spend at the service outside of the recorded spans."""
    callees: tuple[str, ...] = ()
    """The endpoints that it calls, as `service.endpoint`."""
    suspicion: str = ""
    """The most likely explanation if the simulated endpoint differs from the recorded one."""


@dataclass
class SystemPart:
    """A component of the real system, named as in the input. `origin` locates it, as in `Deployment cart,
    app.yaml:3`."""

    name: str
    origin: str
    role: Role = "service"
    also: list[str] = field(default_factory=list)
    """Aliases of the part: host names, and names used in traces and metrics."""
    keys: Keys = field(default_factory=dict)
    """The settings of the corresponding service in the scenario."""
    store: Fact | None = None
    """The part's entry under `stores`, if dsim has a built-in model of this product."""
    called: Keys = field(default_factory=dict)
    """The call policy that all callers of this part use, including users."""
    mesh_policy: Keys = field(default_factory=dict)
    """The call policy that a service mesh adds for the callers of this part that are in the mesh."""
    is_outside_mesh: bool = False
    """Whether the system has a mesh in which this part has no sidecar, so that its calls ignore `mesh_policy`."""
    is_behind_gateway: bool = False
    """Whether users reach this part through a gateway, which applies its `mesh_policy`."""
    calling: Keys = field(default_factory=dict)
    """The call policy for all outgoing calls of this part."""
    is_entry: bool = False
    """Whether the part is reachable from outside the system."""
    entry_evidence: str = ""
    """What makes the part reachable, such as `compose.yaml:7 ports`."""
    is_loopback_only: bool = False
    """Whether all its ports are published on the loopback interface: for a proxy on the host, or for debugging."""
    listens: bool = False
    """Whether anything shows that it accepts connections: an exposed port, a Service, or a known server."""
    program: str = ""
    """Its image or build context. Parts with the same program are processes of one application. It is never written."""
    product: str = ""
    """The short name of its image, if that is a known store or proxy."""
    is_pooler: bool = False
    """Whether it is a connection pooler in front of a database."""
    consumer: QueueConsumer | None = None
    background: Background | None = None
    """The work that its name or command suggests. It counts only if neither users nor services call the part."""
    weights: dict[str, float] = field(default_factory=dict)
    """Traffic weights of a `split`, by the name of the target part."""
    rollout: Fact | None = None
    """The value of `by` in the part's rollouts."""
    remarks: list[str] = field(default_factory=list)
    """Remarks for the YAML comment on this part."""
    caveats: list[str] = field(default_factory=list)
    """The settings of a built-in store that the scenario only approximates."""
    lock_timeout: Fact | None = None
    """How long a statement in this database waits for a lock, if that is limited."""
    routes: dict[str, MeasuredLoad] = field(default_factory=dict)
    """The requests that the part served, by route (`GET /cart/*`); under "" if routes are unknown."""
    outside: MeasuredLoad | None = None
    """The requests that came from users, if the data identifies callers."""
    cpu_s: Fact | None = None
    """CPU time per request, in core-seconds."""
    server: ServerRuntime = ServerRuntime()
    host: SharedHost | None = None
    handlers: dict[str, FittedHandler] = field(default_factory=dict)
    """The part's endpoints by name. Only parts with handlers become services."""
    calls: dict[str, Keys] = field(default_factory=dict)
    """Outgoing call policies, by service or `service.endpoint`. Every called service has an entry."""
    unknowns: dict[str, UncertainRange] = field(default_factory=dict)
    """Uncertain settings of the service, by scenario key."""
    observed: ObservedConcurrency | None = None
    per_s: float = math.nan
    """Requests per second in the scenario, or NaN if no rate is known."""
    max_connections: Fact | None = field(default=None, kw_only=True)
    """The configured connection limit of a database."""
    messaging: Messaging = field(default=Messaging(), kw_only=True)
    is_gateway: bool = field(default=False, kw_only=True)
    """Whether it is an application whose name or configuration says that it routes requests to other services."""
    has_outside_jobs: bool = field(default=False, kw_only=True)
    """Whether it is a queue whose publishers are known to be outside the files."""
    queue_settings: dict[str, Any] = field(default_factory=dict, kw_only=True)
    """The scenario keys of each queue of this broker."""
    ports: list[str] = field(default_factory=list, kw_only=True)
    """The ports that it publishes on Docker's host, or its container ports in Kubernetes."""
    is_internal: bool = field(default=False, kw_only=True)
    """Whether its image, name or gRPC port suggests that it serves other services, not users."""
    has_only_port: bool = field(default=False, kw_only=True)
    """Whether nothing but a published port makes it an entry point. Behind a gateway, that port is for debugging."""
    unknown_settings: list[str] = field(default_factory=list, kw_only=True)
    """The settings whose value is hidden, a placeholder or invalid, such as `--workers at Procfile:1`."""
    is_registered: bool = field(default=False, kw_only=True)
    """Whether it is a client of the system's `registry`."""
    as_declared: SystemPart | None = field(default=None, kw_only=True)
    """Its limits according to the manifest alone, if a guessed Dockerfile has added to them."""

    @property
    def instance_count(self) -> int:
        return int(self.keys["instances"].value) if "instances" in self.keys else 1

    @property
    def cpu_limit(self) -> Fact | None:
        """The CPU limit of one replica in cores, if a manifest sets one."""
        fact = self.keys.get("cores")
        limit = fact.value.get("limit") if fact and isinstance(fact.value, dict) else None
        if fact is None or limit is None:
            return None
        return Fact(int(limit[:-1]) / 1000 if isinstance(limit, str) else float(limit), fact.why)


@dataclass
class ServiceLink:
    """A dependency: one part calls another. `keys` is the call policy."""

    caller: str
    callee: str
    why: str
    basis: Basis = Basis.GUESSED
    keys: Keys = field(default_factory=dict)
    load: MeasuredLoad | None = None
    each: float | None = None
    """Number of calls per request of the caller, if one source counted both."""
    routes: dict[str, float] = field(default_factory=dict)
    """For a proxy, the share of each route's requests that it forwards to this callee."""
    is_awaited: bool = True
    is_doubtful: bool = False
    """Whether the evidence, such as the start order, is too weak for a call. The user is asked instead."""
    holds_jobs: bool = False
    """Whether the callee's address is that of a job queue, as in `CELERY_BROKER_URL`."""
    cache: Fact | None = None
    """The keys of `cache.shared`, except `in`, if the caller is a proxy that caches the callee's responses."""
    is_in_code: bool = field(default=False, kw_only=True)
    """Whether the caller's source code uses the address, so that it is not only a shared setting."""
    is_for_browsers: bool = field(default=False, kw_only=True)
    """Whether a front end passes the address to browsers. It is a call if nothing else reaches the callee."""
    pool: str = field(default="", kw_only=True)
    """The location of the proxy's list of servers. The callees in one list are replicas of one service."""


@dataclass
class SystemFacts:
    """Everything that one or more input sources reveal about a real system."""

    read: list[str] = field(default_factory=list)
    """Descriptions of the inputs, such as `12 Compose services`."""
    parts: dict[str, SystemPart] = field(default_factory=dict)
    links: list[ServiceLink] = field(default_factory=list)
    denied_calls: set[tuple[str, str]] = field(default_factory=set)
    """The (caller, callee) pairs that the user has ruled out, so that no later guess adds them."""
    sections: dict[tuple[str, ...], Fact] = field(default_factory=dict)
    """Other values of the scenario, by their paths: `("registry",)`, `("nodes", "zoned")`."""
    busy_cores: dict[str, Fact] = field(default_factory=dict)
    """Mean number of busy cores, by workload name. A workload need not be a part."""
    cpu_series: dict[str, tuple[np.ndarray, np.ndarray]] = field(default_factory=dict)
    """CPU usage as a time series: Unix timestamps in seconds, and the busy cores in each interval between them."""
    machine_cores: Fact | None = None
    """The number of cores, where the metrics describe exactly one machine."""
    traffic: dict[str, Fact] = field(default_factory=dict)
    """The scenario's sources by name; each value is a mapping with `to` and `arrivals`."""
    unknowns: dict[tuple[str, ...], UncertainRange] = field(default_factory=dict)
    """Uncertain values other than service settings, by key path."""
    warnings: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    cpu_counters: list[CpuCounter] = field(default_factory=list)
    """All measurements of CPU usage, from which `busy_cores` is chosen."""
    runtimes: dict[str, Fact] = field(default_factory=dict, kw_only=True)
    """The language of each workload according to its metrics."""
    registry: Fact | None = field(default=None, kw_only=True)
    """The service registry that its applications use, other than Kubernetes, as a value of the key `registry`."""
    cpu_conflicts: dict[str, list[float]] = field(default_factory=dict)
    """The factors on a workload's CPU time per request that other evidence implies."""
    logged_at_s: np.ndarray | None = None
    """The Unix times of all logged requests, ascending."""
    requests: RequestTimes | None = None
