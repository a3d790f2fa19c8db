"""A summary (outline) of a model: the facts that are needed to interpret its results, small enough to store with
them."""

import math
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import pairwise
from typing import Any

from sim.core.equality import equal_nan
from sim.core.names import BacklogName, Endpoint, ShardName
from sim.engine.observed.amplifiers import (
    CacheOutline,
    RetryOutline,
    hottest_key_share,
    outline_caches,
    outline_retries,
)
from sim.engine.observed.demands import costed_endpoints, cpu_by_call, cpu_demands
from sim.engine.observed.hazards import ConnectionHazard, find_connection_hazards
from sim.engine.observed.pools import (
    ClientLimit,
    all_client_calls,
    find_client_limits,
    function_limits,
    reconnecting_services,
)
from sim.engine.observed.random_outages import RandomOutages
from sim.engine.observed.regions import RegionOutline, outline_regions
from sim.engine.observed.time_limits import attempt_limit_s, call_limit_s
from sim.model import RESOLVERS, RunPlan
from sim.model.limits import LIMITS
from sim.model.reporting.billing import BILLING, Billing
from sim.model.system import RUN_PLAN

STATIONARY = frozenset({"poisson", "constant", "renewal", "mmpp", "closed"})
"""The arrival processes whose expected rate does not follow the clock."""
DISK_STEP = "disk_operation"
DISCOVERY_FIELDS = ("registered", "services", "watches")
"""The fields whose presence shows that a control-plane component does service discovery for clients."""


@dataclass(frozen=True, slots=True)
class PlacedName:
    """The name of an instance with its `node`, or the name of a node."""

    name: str
    node: str = ""


@equal_nan
@dataclass(frozen=True)
class ServiceOutline:
    name: str
    instances: tuple[PlacedName, ...]
    spare: tuple[PlacedName, ...] = ()
    workers: int | None = None
    """Number of threads per instance, or None without a thread pool."""
    is_elastic: bool = False
    """Whether the service's instances can be started and stopped during a run."""
    new: tuple[PlacedName, ...] = ()
    """The instances that are off until a rollout starts them with a new version."""
    channel_workers: tuple[tuple[str, int], ...] = ()
    """The name and the count per instance of each pool of Go-channel workers."""
    rate_limit_per_s: float | None = None
    """The sustained rate limit of each instance, or None."""
    uses_disk: bool = False
    """Whether the service's handlers have disk steps, or it writes each message to disk. Log flushes do not count,
    because one flush commits all waiting writes."""
    standby: int | None = None
    """Number of extra instances that exist only as slots among which the scheduler chooses; None if it never does."""
    carries: bool = False
    """Whether the service is a broker whose latency includes its messages' waits at links and disks
    (`Enqueue.copies`)."""
    consumes: Mapping[str, int] = field(default_factory=dict, hash=False)
    """The number of messages that each consumer instance may hold at once (its prefetch), by queue name."""
    rate_limit_burst: float | None = None
    """The size of the token bucket of each instance, if it has one."""
    cpu_s: Mapping[str, float] = field(default_factory=dict, compare=False)
    """The declared mean core seconds of a request, by endpoint (`api.main`); nan or missing where not known."""
    request_cores: float = 0.0
    """The cores that each instance requests; 0 if the scenario gives none."""
    is_rescheduled: bool = field(default=False, kw_only=True)
    """Whether Kubernetes replaces its pods on other nodes when theirs is lost."""
    is_provider: bool = False
    """Whether someone else operates the service, so that its instances are no cost."""
    function_limit: int | None = None
    """The limit on concurrent requests if the service is a function (`autoscale: lambda`), else None."""
    usable_cpu: Mapping[str, float] = field(default_factory=dict, compare=False, kw_only=True)
    """The share of its cores that an instance can use at once, for each instance whose scheduler limits that."""
    secondaries: frozenset[str] = field(default=frozenset(), kw_only=True)
    """The instances that start as replicas or on reserve nodes, and so get other calls than the rest, or none."""
    has_replicas: bool = field(default=False, kw_only=True)
    """Whether calls go to a primary, and not to all instances."""
    worker_noun: str = field(default="worker", kw_only=True)
    """What one of `workers` is called: `connection` in a database."""
    collected: int = field(default=0, kw_only=True)
    """The most messages that an instance collects for its next batches."""
    regional_consumers: Mapping[str, frozenset[str]] | None = field(default=None, kw_only=True, hash=False)
    """The instances that consume each backlog of a broker's copy: those in its region."""

    def consuming(self, backlog: str) -> ServiceOutline:
        """Return the service with only the instances that consume a backlog."""
        if (names := (self.regional_consumers or {}).get(backlog)) is None:
            return self

        def among(places: Sequence[PlacedName]) -> tuple[PlacedName, ...]:
            return tuple(place for place in places if place.name in names)

        standby = self.standby and len(among(self.spare[: len(self.spare) - len(self.new)][-self.standby :]))
        return replace(
            self, instances=among(self.instances), spare=among(self.spare), new=among(self.new), standby=standby
        )

    @property
    def all_placed_instances(self) -> tuple[PlacedName, ...]:
        """Return all instances that may ever run."""
        return self.instances + self.spare

    @property
    def max_running_instances(self) -> int:
        """Maximum number of instances that run at once, without those of a new version."""
        return len(self.all_instances) - len(self.new) - (self.standby or 0)

    @property
    def all_instances(self) -> tuple[str, ...]:
        """The names of all instances that may ever run."""
        return tuple(place.name for place in self.instances + self.spare)

    @property
    def has_changing_instances(self) -> bool:
        """Whether an autoscaler, a rollout or a node drain starts and stops the service's instances."""
        return self.is_elastic or bool(self.new) or self.standby is not None


@dataclass(frozen=True)
class SourceOutline:
    """A summary of a traffic class. `slo_latency_s` and `slo_availability` are its objectives, or None."""

    name: str
    slo_latency_s: float | None
    slo_availability: float | None = None
    is_closed: bool = False
    """Whether the traffic class is a closed loop: its users wait for a response before they send again."""
    varies: bool = False
    """Whether the traffic class's request rate changes over time, as that of a ramp, a spike or a trace does."""
    burst_s: float | None = None
    """Seconds within which each batch of periodic arrivals (`every` or `cron`) is sent; None for other arrival
    processes."""
    rounds: tuple[float, float] | None = None
    """The time of the first batch of periodic (`every`) arrivals and the period between batches, in seconds."""
    hottest_key_share: float = 0.0
    spikes: tuple[tuple[float, float], ...] = ()
    """The start and the end of each load spike, in seconds."""
    users: int = 0
    """The number of closed-loop users."""
    is_scheduled: bool = field(default=False, kw_only=True)
    """Whether each request is a job that starts alone, and is judged by its duration (`Source.is_scheduled`)."""
    slo_period_s: float | None = field(default=None, kw_only=True)
    """The period over which `slo_availability` is judged; None for the measured time."""
    groups_per_region: int = field(default=RESOLVERS, kw_only=True)

    def burst_start_times(self, time_s: float) -> Iterator[float]:
        """Yield the start time of the first batch of periodic (`every`) arrivals at or after `time_s`; nothing for
        other arrival processes."""
        if self.rounds:
            first_s, period_s = self.rounds
            yield first_s + max(math.ceil((time_s - first_s) / period_s), 0) * period_s


@dataclass(frozen=True, slots=True)
class FaultOutline:
    """A summary of one injected fault, stored with the results.

    `name` names its episodes, `cause` is its entry in `failures`, and `condition` the state of its target. `takes_down`
    lists the nodes and instances that it stops, as (kind, name). `at_random` is False for a scheduled fault.
    """

    name: str
    cause: str
    condition: str
    target: tuple[str, str]
    """The target of the fault, as (kind, name)."""
    takes_down: tuple[tuple[str, str], ...]
    at_random: bool
    kind: str = ""
    """Kind of fault, such as `crash` or `slow`."""
    repeat_s: float = math.inf
    """The time from one start to the next, if it is planned work that recurs."""


@dataclass(frozen=True)
class Outline:
    """A summary of one variant's model, stored with the results: what was measured, and the settings of the run."""

    scenario: str
    run: RunPlan
    sources: tuple[SourceOutline, ...]
    services: tuple[ServiceOutline, ...]
    nodes: tuple[PlacedName, ...]
    faults: tuple[FaultOutline, ...] = ()
    patience_s: float = 0.0
    """The longest time that callers wait for a request; a fault's failures can end this much later than the fault."""
    tells_clients: bool = False
    """Whether a dynamic service registry or health checks update the clients' lists of servers."""
    pools: tuple[ClientLimit, ...] = ()
    dispensable: frozenset[tuple[str, str]] = frozenset()
    """The (caller, service) pairs whose calls can all fail without failing a request, such as calls to a cache."""
    hazards: tuple[ConnectionHazard, ...] = ()
    caches: tuple[CacheOutline, ...] = ()
    retries: tuple[RetryOutline, ...] = ()
    billing: Billing = field(default_factory=Billing, hash=False)
    sites: Mapping[str, str] = field(default_factory=dict, compare=False, kw_only=True)
    """The location of each node in the network."""
    statements: Mapping[tuple[str, str], float] = field(default_factory=dict, compare=False, kw_only=True)
    """The share of the call steps that are inside a transaction, by (calling endpoint, database endpoint)."""
    call_cpu_s: Mapping[tuple[str, str], float] = field(default_factory=dict, compare=False, kw_only=True)
    """The CPU time of endpoints that some calls replace with `server_cpu`, by (calling endpoint, endpoint)."""
    copying_shards: frozenset[str] = field(default=frozenset(), compare=False, kw_only=True)
    """The shards that send their data to others during a resharding."""
    outages: tuple[RandomOutages, ...] = field(default=(), compare=False, kw_only=True)
    """The frequency and length of each random fault."""
    regions: RegionOutline | None = field(default=None, compare=False, kw_only=True)

    def service(self, name: str) -> ServiceOutline:
        return self._services_by_name[name]

    @cached_property
    def _services_by_name(self) -> dict[str, ServiceOutline]:
        return {service.name: service for service in self.services}

    @cached_property
    def sources_by_name(self) -> dict[str, SourceOutline]:
        return {source.name: source for source in self.sources}

    @cached_property
    def has_spikes(self) -> bool:
        return any(source.spikes for source in self.sources)

    @cached_property
    def scheduled(self) -> frozenset[str]:
        """The names of the traffic classes that are scheduled jobs."""
        return frozenset(source.name for source in self.sources if source.is_scheduled)

    def consumers_of(self, backlog: str) -> list[ServiceOutline]:
        """Return the services that consume a backlog such as `jobs.mail` or `log.orders/billing`, each with only
        the instances that do."""
        return list(self._consumers_by_backlog.get(backlog, ()))

    @cached_property
    def _consumers_by_backlog(self) -> dict[str, list[ServiceOutline]]:
        found: dict[str, list[ServiceOutline]] = {}
        for service in self.services:
            for backlog in set(service.consumes):
                found.setdefault(backlog, []).append(service.consuming(backlog))
        return found

    @property
    def instances(self) -> dict[str, tuple[str, ...]]:
        """Names of instances by service."""
        return {service.name: tuple(instance.name for instance in service.instances) for service in self.services}


def build_outline(model: Mapping[str, Any]) -> Outline:
    """Summarize a model description (`sim.scenario.description`). Raises KeyError or TypeError for other data."""
    calls = list(call_steps_by_service(model))  # looking for them takes longer than all the rest
    client_calls = all_client_calls(model, calls)
    speeds = {node["name"]: node.get("speed", 1.0) for node in model["nodes"]}
    reserve = {node["name"] for node in model["nodes"] if node.get("reserve")}
    billing = BILLING.read(model.get("billing", {}))
    services = (_service_outline(service, speeds, reserve) for service in model["services"])
    services = (
        replace(service, is_provider=True) if service.name in billing.providers else service for service in services
    )
    limits = function_limits(model)
    services = (replace(service, function_limit=limits.get(service.name)) for service in services)
    churn = reconnecting_services(model, calls)  # their handlers declare only a part of their CPU time
    services = (replace(one, cpu_s={}) if one.name in churn else one for one in services)
    costed = costed_endpoints(calls)
    services = (
        replace(one, cpu_s={name: math.nan if name in costed else cpu_s for name, cpu_s in one.cpu_s.items()})
        if costed
        else one
        for one in services
    )
    return Outline(
        model["scenario"],
        RUN_PLAN.read(model["run"]),
        tuple(map(_source_outline, model["sources"])),
        tuple(services),
        _placed_names(model["nodes"]),
        tuple(_fault_outline(kind, fields) for fault in model["faults"] for kind, fields in fault.items()),
        max_client_wait_s(model),
        any(
            fields.get(key)
            for component in model["components"]
            for fields in component.values()
            for key in DISCOVERY_FIELDS
        ),
        find_client_limits(model, calls),
        _optional_calls(calls),
        find_connection_hazards(model, calls),
        outline_caches(model, client_calls),
        outline_retries(client_calls),
        billing,
        statements=_statements(model, {name for name, call in calls if call["policy"].get("in_transaction")}),
        call_cpu_s=cpu_by_call(model["services"], _calls_by_handler(model["services"]), costed) if costed else {},
        outages=tuple(_random_outages(model["faults"])),
        copying_shards=_resharded_services(model),
        regions=outline_regions(model),
        sites={node["name"]: node.get("site", "") for node in model["nodes"]},
    )


def _calls_by_handler(services: Iterable[Mapping[str, Any]]) -> Iterator[tuple[str, Mapping[str, Any]]]:
    for service in services:
        for handler in (*service["endpoints"], *service["workers"]):
            yield from ((f"{service['name']}.{handler['name']}", call) for call in _nested_call_steps(handler))


def _statements(model: Mapping[str, Any], clients: set[str]) -> dict[tuple[str, str], float]:
    inside: dict[tuple[str, str], list[bool]] = {}
    for caller, call in _calls_by_handler(service for service in model["services"] if service["name"] in clients):
        ends = caller, f"{call['service']}.{call['endpoint']}"
        inside.setdefault(ends, []).append(bool(call["policy"].get("in_transaction")))
    return {ends: sum(flags) / len(flags) for ends, flags in inside.items() if any(flags)}


def _resharded_services(model: Mapping[str, Any]) -> frozenset[str]:
    maps = [component["resharding"]["shard_map"] for component in model["components"] if "resharding" in component]
    return frozenset(
        str(ShardName(one["name"], number + 1))
        for one in maps
        for number in range(sum(max(stage[key] for stage in one["stages"]) for key in ("count", "dedicated")))
    )


def _optional_calls(steps: Iterable[tuple[str, Mapping[str, Any]]]) -> frozenset[tuple[str, str]]:
    calls = [((caller, call["service"]), call.get("optional")) for caller, call in steps]
    return frozenset({pair for pair, _ in calls} - {pair for pair, is_optional in calls if not is_optional})


def _source_outline(fields: Mapping[str, Any]) -> SourceOutline:
    ((kind, arrivals),) = fields["arrivals"].items()
    rounds = None
    if kind == "every":
        rounds = (arrivals["period_s"] if arrivals.get("at_s") is None else arrivals["at_s"], arrivals["period_s"])
    return SourceOutline(
        fields["name"],
        fields["slo_latency_s"],
        fields["slo_availability"],
        kind == "closed",
        kind not in STATIONARY,
        arrivals.get("within_s") if kind in ("every", "cron") else None,
        rounds,
        max(map(hottest_key_share, [fields.get("keys"), *dict(fields.get("named_keys", ())).values()])),
        tuple(_load_spikes(kind, arrivals)),
        arrivals["users"] if kind == "closed" else 0,
        is_scheduled=kind == "once" or (kind == "cron" and arrivals["requests"] == 1),
        slo_period_s=fields.get("slo_period_s"),
        groups_per_region=fields.get("groups_per_region", RESOLVERS),
    )


def _load_spikes(kind: str, arrivals: Mapping[str, Any]) -> Iterator[tuple[float, float]]:
    """Yield the start and end of a `spike`, and of each rise in `steps` after which the rate is as low as before."""
    if kind == "spike":
        yield arrivals["at_s"], arrivals["at_s"] + arrivals["for_s"]
    elif kind == "steps":
        steps = list(zip(arrivals["starts_s"], arrivals["rates_per_s"], strict=True))
        for index, ((_, before), (start_s, rate)) in enumerate(pairwise(steps)):
            ends_s = (time_s for time_s, later in steps[index + 2 :] if later <= before)
            if rate > before > 0.0 and (end_s := next(ends_s, None)) is not None:
                yield start_s, end_s


def _consumed_backlogs(fields: Mapping[str, Any]) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield the name of each backlog that a service consumes, with the entry that says so."""
    for entry in fields.get("consumes", ()):
        how, queue = entry.get("how", entry), Endpoint(entry["broker"], entry["queue"])
        yield str(BacklogName(queue, (how["group"] or fields["name"]) if "group" in how else "")), entry


def _prefetch_by_backlog(fields: Mapping[str, Any]) -> dict[str, int]:
    settings = ((name, entry.get("how", entry)) for name, entry in _consumed_backlogs(fields))
    return {name: how.get("consumers") or how.get("prefetch") or sys.maxsize for name, how in settings}


def _regional_consumers(fields: Mapping[str, Any]) -> dict[str, frozenset[str]] | None:
    return {name: frozenset(one["instances"]) for name, one in _consumed_backlogs(fields) if one.get("region")} or None


def _collected_messages(fields: Mapping[str, Any]) -> int:
    settings = (entry.get("how", entry) for entry in fields.get("consumes", ()))
    return sum(how["batch"]["size"] * how.get("consumers", 1) for how in settings if how.get("batch"))


def _service_outline(fields: Mapping[str, Any], speeds: Mapping[str, float], reserve: set[str]) -> ServiceOutline:
    workers = next(iter(fields["concurrency"].values())).get("workers")
    new = _placed_names(fields["version"]["spare"]) if fields["version"] else ()
    standby = fields.get("standby")
    is_elastic = len(fields["spare"]) > len(new) + (standby or 0) or bool(fields["stoppable"] and not new)
    places = _placed_names(fields["instances"]), _placed_names(fields["spare"])
    channel_workers = tuple((kind["name"], kind["count"]) for kind in fields["workers"])
    rates = [
        LIMITS[limit["name"]].rate_per_s(limit["params"])
        for limit in fields.get("limits", ())
        if limit["name"] in LIMITS
    ]
    buckets = [limit for limit in fields.get("limits", ()) if limit["name"] == "token_bucket"]
    carries = any(
        step.get("enqueue", {}).get("copies") for endpoint in fields["endpoints"] for step in endpoint["steps"]
    )
    has_primary = "replay_s" in (fields.get("log") or ())  # a `StreamedLog`
    replicas = places[0][1 if has_primary else len(places[0]) - fields.get("replicas", 0) :]
    return ServiceOutline(
        fields["name"],
        *places,
        workers,
        is_elastic,
        new,
        channel_workers,
        min((rate for rate in rates if rate is not None), default=None),
        carries or any(map(_has_disk_step, (*fields["endpoints"], *fields["workers"]))),
        standby,
        carries,
        _prefetch_by_backlog(fields),
        rate_limit_burst=min((limit["params"]["burst"] for limit in buckets), default=None),
        cpu_s=cpu_demands(fields, speeds),
        collected=_collected_messages(fields),
        regional_consumers=_regional_consumers(fields),
        is_rescheduled=fields.get("is_rescheduled", standby is not None),
        request_cores=fields.get("request_cores", 0.0),
        usable_cpu={
            place["name"]: at_once / place["cores"]
            for place in (*fields["instances"], *fields["spare"])
            if (at_once := (place.get("scheduler") or {}).get("at_once")) and at_once < place["cores"]
        },
        has_replicas=bool(replicas),
        secondaries=frozenset(place.name for place in replicas or (one for one in places[0] if one.node in reserve)),
        worker_noun="connection" if has_primary else "worker",
    )


def _has_disk_step(fields: Any) -> bool:
    if isinstance(fields, Mapping):
        return DISK_STEP in fields or any(map(_has_disk_step, fields.values()))
    return isinstance(fields, list | tuple) and any(map(_has_disk_step, fields))


def _placed_names(found: Iterable[Mapping[str, Any]]) -> tuple[PlacedName, ...]:
    return tuple(PlacedName(place["name"], place.get("node", "")) for place in found)


def _fault_outline(kind: str, fields: Mapping[str, Any]) -> FaultOutline:
    takes_down = tuple((kind, name) for kind, name in fields["takes_down"])
    at_random = "renewal" in fields["when"] or "recorded" in fields["when"]
    target = fields["target_kind"], fields["target"]
    repeat_s = fields["when"].get("recurring", {}).get("repeat_s", math.inf)
    names = fields["name"], fields["cause"]
    return FaultOutline(*names, fields["condition"], target, takes_down, at_random, kind, repeat_s)


def _random_outages(faults: Iterable[Mapping[str, Any]]) -> Iterator[RandomOutages]:
    for fields in (fields for fault in faults for fields in fault.values()):
        if fields.get("outages_per_s"):
            yield RandomOutages(fields["outages_per_s"], fields["outage_mean_s"])


def max_client_wait_s(model: Mapping[str, Any]) -> float:
    """Return the longest time that a client of a plain-data model waits, over all attempts and back-offs. A client
    without a timeout is taken to wait as long as the most patient internal caller that has one."""
    clients = [_longest_call_s(source["policy"]) for source in model["sources"]]
    inner = [s for _, call in call_steps_by_service(model) if math.isfinite(s := _longest_call_s(call["policy"]))]
    waiting = max(inner, default=0.0)
    return max((s if math.isfinite(s) else waiting for s in clients), default=0.0)


def _longest_call_s(policy: Mapping[str, Any]) -> float:
    timeout_s, retry = attempt_limit_s(policy), policy["retry"]
    deadline_s = call_limit_s(policy)
    if retry is None:
        return min(deadline_s, timeout_s)
    waits = (min(retry["max_s"], retry["initial_s"] * retry["factor"] ** n) for n in range(retry["attempts"] - 1))
    return min(deadline_s, float(retry["attempts"] * timeout_s + sum(waits)))


def call_steps_by_service(model: Mapping[str, Any]) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield (service name, step) for each call step of a model given as plain data."""
    return ((service["name"], call) for service in model["services"] for call in _nested_call_steps(service))


def _nested_call_steps(part: Any) -> Iterator[Mapping[str, Any]]:
    if isinstance(part, dict) and "policy" in part and "service" in part and "endpoint" in part:
        yield part
    else:
        for below in part.values() if isinstance(part, dict) else part:
            if below and isinstance(below, dict | list):
                yield from _nested_call_steps(below)
