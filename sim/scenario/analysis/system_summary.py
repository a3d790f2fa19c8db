"""The result types that describe a system as it was built. Times are in seconds, and rates per second."""

from dataclasses import dataclass, field
from typing import Literal


@dataclass(frozen=True, slots=True)
class PartSummary:
    """A service, a store, the registry, or a helper of one of them, such as the sentinels. Shards count as one part."""

    name: str
    kind: str
    """`service`, the kind of a store or registry such as `postgres`, or the role of a helper such as `sentinel`."""
    owner: str
    """The store or registry that a helper belongs to; otherwise empty."""
    is_managed: bool
    """Whether a provider runs it, so that its instances, cores and nodes only stand for the provider's."""
    profile: str
    """The profile of a service; empty if it has none."""
    shards: int
    instances: int
    """The number of instances at the start, in all shards."""
    max_instances: int
    """The number of instances that may run at once, with those of an autoscaler."""
    reserve_instances: int
    """The number of instances that get calls only while no other one is healthy."""
    cores: tuple[float, ...]
    """The distinct numbers of cores that one instance may use."""
    workers: int | None
    """The number of requests that an instance of a service handles at once; None if it is unlimited, or for a store."""
    regions: dict[str, int]
    """The number of instances in each region, without those that are in none."""
    zones: dict[str, int]
    """The number of instances in each zone. Those that were not placed are in the zone `default`."""
    nodes: tuple[str, ...]
    primaries: dict[str, str]
    """The zone of each instance that is a primary or the leader at the start, or is in `leader_candidates`."""
    primary_role: Literal["primary", "leader"]
    """What these are called: a Raft group has a leader."""
    settings: dict[str, str]
    """A store's settings for replication, memory and its own timeouts, as a scenario would write them."""
    commit_s: float
    """The least time that the replication of a write takes; 0 without a replicated log."""
    calls_per_s: float | None
    """Its attempts at the declared load. None if no counted call reaches it, but locks or other code may use it."""
    unused_endpoints: tuple[str, ...]
    """The endpoints of a service that no traffic reaches."""
    copies: int = 1
    """The number of independent copies of a store with `per: region`. Each has the number of `shards`."""
    leader_candidates: tuple[str, ...] = ()
    """The instances among which each replication draws the leader at the start; empty if it is always the same."""


@dataclass(frozen=True, slots=True)
class UserSummary:
    """The users of a traffic class."""

    source: str
    shares: dict[str, float]
    """Their share in each region or zone; empty if they have no location."""
    round_trips_s: dict[str, float]
    """The mean round-trip time from each of these locations to the instances that it calls."""
    keys: dict[str, int]
    """The number of different keys of its requests, by the name of the key. That of the key `key` is `key`."""
    connection_route: tuple[str, ...] = ()
    """The services along its long-lived connections: any proxies, and then the one that holds them."""
    balanced_callees: tuple[str, ...] = ()
    """The services that the holder of these connections calls. A connection does not tie it to their instances."""


@dataclass(frozen=True, slots=True)
class RegionCrossing:
    """One caller's attempts at an endpoint or a lock in another region, at low load and without faults."""

    caller: str
    callee: str
    from_region: str
    to_region: str
    share: float
    """Their share of all the attempts of the caller to the callee."""
    attempts_per_s: float
    round_trip_s: float
    is_estimate: bool
    """Whether the share assumes an even spread, because the analysis does not know how the caller selects a server."""


@dataclass(frozen=True, slots=True)
class LockSummary:
    """A lock, as one service takes it."""

    name: str
    store: str
    """The store that holds it; empty for a mutex."""
    service: str
    scope: Literal["global", "key", "instance", "leader"]
    """One lock for all requests, for each key or row, or in each instance; or the lock of a leader election."""
    mode: str
    """`exclusive`, `shared` or `optimistic`."""
    count: int | None
    """The number of independent locks; None if the number of keys is not known."""
    sources_without_keys: tuple[str, ...]
    """The traffic classes that take a lock for each key, but have no keys. All their requests take the same lock."""
    lease_s: float | None
    wait_s: float | None
    """The longest wait for the lock; None if it is unlimited."""
    round_trip_s: float | None
    """The mean round-trip time from the service to the servers of the store."""
    is_per_region: bool = False
    """Whether each region has its own copy of the store, and so its own locks."""


@dataclass(frozen=True, slots=True)
class CacheSummary:
    """A cache, as one caller uses it."""

    store: str
    """The cache store, or the service that has `hits`; empty for a cache in the caller's own memory."""
    caller: str
    """An endpoint or a traffic class; empty for a service that has `hits`, or a store that no step caches in."""
    cached: str
    """What a hit saves: the endpoints that a miss calls."""
    scope: Literal["global", "region", "instance"]
    """Whether all callers share one cache, or those of a region do, or each instance has its own."""
    servers: int
    """The number of servers or instances that hold entries, without replicas."""
    ttl_s: float | None
    hits: float | None
    """The hit ratio; None if it is neither given nor calculated."""
    is_hits_given: bool
    refill_s: float | None
    """The time in which a given hit ratio is reached again after an empty start; None if the keys decide it."""
    sources_without_keys: tuple[str, ...]
    """The traffic classes whose requests never hit, because no two of them have the same key."""
    is_refill_assumed: bool = False


@dataclass(frozen=True, slots=True)
class CallLimits:
    """The timeouts and retries of the calls from a service or a traffic class to one endpoint."""

    caller: str
    """A traffic class, or `service.endpoint`."""
    callee: str
    timeout_s: float | None
    deadline_s: float | None
    attempts: int
    """The most attempts of one call, the first included."""
    backoff_s: tuple[float, float] | None
    """The first and the longest backoff; None without retries."""
    retried: tuple[str, ...]
    """The outcomes that are retried."""
    retry_server: str
    """The policy's `retry.server`; empty without retries. With `once`, `attempts` is at most the number of servers."""
    is_hedged: bool
    origins: dict[str, str]
    """Where the time limits, `attempts`, `backoff` and `on` were set, such as `defaults.calls, by --set`."""
    attempts_with_callers: int
    """The product of `attempts` along the chain of calls that leads here, for the chain where it is largest. Retry
    budgets, deadlines and loops are not counted."""
    attempt_s: float
    """The mean duration of an attempt without contention."""
    callee_timeout_s: float | None
    """The longest timeout or deadline of the callee's own calls; None if none of them has one."""
    read_timeout_s: float | None = None
    total_timeout_s: float | None = None


@dataclass(frozen=True, slots=True)
class QueueSummary:
    """A queue, with one of the services that consume it."""

    queue: str
    consumer: str
    """Empty if no service consumes it."""
    settings: dict[str, str]
    """The queue's replication and redelivery, and the consumer's prefetch, as a scenario would write them."""
    attempts: int | None
    """The most attempts of a job, by the consumer's `retry`; None without that key."""
    backoff_s: tuple[float, float] | None
    origins: dict[str, str]
    """Where `attempts` and `backoff` were set."""


@dataclass(frozen=True, slots=True)
class ProbeSummary:
    """A probe of the instances of a service."""

    service: str
    kind: str
    """`readiness`, `liveness` or `startup`; or `health check` for that of a registry such as Consul or DNS."""
    origin: str
    """The key that sets it, such as `readiness_probe` or `registry`; empty if it is the registry's default."""
    endpoint: str | None
    """The endpoint that it requests; None if it sends no request."""
    has_default_handler: bool
    """Whether the service lacks that endpoint, so that the probe runs none of its steps."""
    period_s: float
    timeout_s: float
    failures: int
    """The number of failures in a row after which the instance is taken out or restarted."""


@dataclass(frozen=True, slots=True)
class SystemSummary:
    """The system as dsim has understood it."""

    parts: tuple[PartSummary, ...]
    users: tuple[UserSummary, ...]
    regions: dict[str, tuple[str, ...]]
    """The zones that are in use in each region."""
    unplaced_round_trip_s: float | None
    """The longest round trip between a zone and the instances that are in no zone; None unless there are both."""
    crossings: tuple[RegionCrossing, ...]
    """The calls that cross regions, the most frequent first."""
    locks: tuple[LockSummary, ...]
    caches: tuple[CacheSummary, ...]
    calls: tuple[CallLimits, ...]
    """The calls that traffic can reach, callers before their callees."""
    queues: tuple[QueueSummary, ...]
    probes: tuple[ProbeSummary, ...] = ()
    default_timers: dict[str, str] = field(default_factory=dict)
    """The timers of each registry and store that the file does not set, with their origins."""
