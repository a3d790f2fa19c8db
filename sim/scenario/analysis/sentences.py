"""The text of `dsim explain`: sentences on the bottleneck and the saturation load, and on the effects that the analysis
ignores."""

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from graphlib import CycleError, TopologicalSorter

from sim.core.names import Endpoint
from sim.core.numbers import format_configured_duration
from sim.core.station_kinds import resource_kind
from sim.core.traffic import Renewal
from sim.core.traffic.keys import Keys
from sim.core.words import listed
from sim.model import Model, Tcp
from sim.model.bandwidths import bandwidths_bps
from sim.model.filters import FILTERS
from sim.model.limits import LIMITS
from sim.model.steps.step import EndpointName, calls_in
from sim.scenario.analysis import connections, words
from sim.scenario.analysis.explanation import Explanation, SourceLoad, StationLoad
from sim.scenario.analysis.handlers import HandlerDemand
from sim.scenario.analysis.limit_demand import HOT_KEY
from sim.scenario.analysis.spread import has_known_distribution, is_hashed
from sim.systems.scaling import Autoscaling
from sim.systems.stores.store import Store

MAX_OF_A_KIND = 4
"""Maximum number of sentences that `dsim explain` prints on one topic."""


def verdict_sentences(found: Explanation) -> tuple[str, ...]:
    """Return the sentences on the bottleneck, the saturation load, and anything notable below it."""
    return (
        *_saturation_sentences(found),
        *_balancing_sentences(found),
        *_peak_load_sentences(found),
        *_slow_without_contention(found),
        *_deadlock_risks(found),
    )


def _saturation_sentences(found: Explanation) -> Iterator[str]:
    if math.isnan(found.factor):
        yield "Requests recurse endlessly on average, so there is no saturation load."
    elif found._unseen_code and found.factor > 0.0:
        yield from _upper_bound_sentences(found)
    elif found.factor == math.inf:
        yield "Nothing limits the load: no request needs a core, and no pool of workers is bounded."
    elif found.factor == 0.0:
        yield f"{name_stations(found.bottleneck)} can carry no load for long: the mean demand is infinite."
    else:
        yield _bottleneck_sentence(found)
        yield from _saturation_rate_sentences(found)
        yield from _blocking_sentences(found)


def _upper_bound_sentences(found: Explanation) -> Iterator[str]:
    """Yield what is known about a system of which only a part can be analysed."""
    yield f"The bottleneck is not known: this analysis cannot see {found._unseen_code}. `dsim run` measures it."
    if math.isfinite(factor := max(found.factor, found.most_factor)):
        declared_per_s = sum(source.rate_per_s for source in found.sources)
        yield (
            f"Throughput is at most {words.format_rate(factor * declared_per_s)}, {words.format_factor(factor)} "
            f"the declared {words.format_rate(declared_per_s)}, because of "
            f"{lower_first(name_stations(found.bottleneck))}."
        )


def _blocking_sentences(found: Explanation) -> Iterator[str]:
    """Yield a warning if the bottleneck is one of several channel pools (`INSTANCE POOL`) of an instance."""
    pools = [(one.name.split()[0], one.limits) for one in found.stations if one.kind == "workers" and " " in one.name]
    counts = Counter(instance for instance, _ in pools)
    if any(limits and counts[instance] > 1 for instance, limits in pools):
        yield "That is an upper bound: full channels can block workers; `dsim capacity` finds the saturation load."


def _bottleneck_sentence(found: Explanation) -> str:
    limiting = found.bottleneck
    busy = max(station.utilization for station in limiting)
    kind, capacity = limiting[0].kind, limiting[0].capacity
    is_one = kind not in ("node", "instance", "workers") or (kind != "node" and capacity == 1)
    verb, them = ("is", "it") if len(limiting) == 1 and is_one else ("are", "them")
    subject = name_stations(limiting)
    are_closed = all(source.users is not None for source in found.sources)
    if are_closed and found.factor < 1.0 and not found.is_least:
        return f"{subject} {verb} saturated: the declared users demand more."
    if found.factor < 1.0:
        is_sure = found.most_factor < 1.0 or not found.is_least
        at_most = "at most " if found.is_least else ""
        return (
            f"{subject} {verb if is_sure else 'may be'} overloaded: the declared load demands "
            f"{at_most}{words.format_percentage(busy)} of {them}."
        )
    # Balancers even out the load only near saturation, so the busiest instance can have more before that.
    bounds = {(True, True): "about ", (True, False): "at least ", (False, True): "at most "}
    bound = bounds.get((found.is_steered, found.is_least), "")
    return (
        f"Bottleneck: {lower_first(subject)}, {bound}{words.format_percentage(busy)} utilization at the declared load."
    )


def _saturation_rate_sentences(found: Explanation) -> Iterator[str]:
    or_more = " or more" if found.is_least else ""
    opened = [source for source in found.sources if source.users is None and source.rate_per_s > 0.0]
    if len(opened) == 1 and len(found.sources) == 1:
        source = opened[0]
        yield (
            f"Throughput saturates at {words.format_rate(source.saturation_per_s)}{or_more}, "
            f"{words.format_factor(found.factor)} "
            f"the declared {words.format_rate(source.rate_per_s)}."
        )
    elif opened:
        active = [source for source in found.sources if source.rate_per_s > 0.0]
        each = words.join_first_few(
            [f"{source.name} at {words.format_rate(source.saturation_per_s)}" for source in active]
        )
        total = words.format_rate(sum(source.saturation_per_s for source in active))
        times = f"{words.format_factor(found.factor)} the load{or_more}"
        yield f"With all sources growing alike, throughput saturates at {total} in all, {times}: {each}."
    for source in found.sources:
        if source.users is not None:
            yield _closed_users_sentence(source, alone=len(found.sources) == 1)


def _closed_users_sentence(source: SourceLoad, alone: bool) -> str:
    assert source.users is not None and source.knee_users is not None
    users = "1 user asks" if source.users == 1 else f"{source.users:,} users ask"
    most = "the most that can be served" if alone else "its most, all sources growing alike"
    return (
        f"{source.name}: {users} for at most {words.format_rate(source.rate_per_s)}; "
        f"{words.format_rate(source.saturation_per_s)} is {most}. "
        f"Beyond {words.format_number(source.knee_users, 2)} users, additional users add waiting time but no "
        f"throughput."
    )


def _balancing_sentences(found: Explanation) -> Iterator[str]:
    if found.is_steered:
        yield (
            "Load-aware balancers send less to nearly saturated instances; without that, the first station would "
            f"saturate at {words.format_factor(found.even_factor)} the declared load."
        )


def _peak_load_sentences(found: Explanation) -> Iterator[str]:
    peaks = [s for s in found.sources if s.peak_per_s > s.rate_per_s * (1.0 + 1e-9)]
    if not peaks or not found.stations:
        return
    busiest = max(found.stations, key=lambda station: station.peak_utilization)
    when = words.join_first_few([f"{s.name} {s.what_peaks} ({words.format_rate(s.peak_per_s)})" for s in peaks])
    share = words.format_percentage(busiest.peak_utilization)
    after = ", so queues grow meanwhile" if busiest.peak_utilization >= 1.0 else ""
    yield f"With {when}, {lower_first(name_stations([busiest]))} would be at {share} utilization{after}."


def _slow_without_contention(found: Explanation) -> Iterator[str]:
    """Yield a sentence for each latency that exceeds its objective or timeout even without contention."""
    for source in found.sources:
        if source.slo_latency_s is not None and source.latency_s > source.slo_latency_s:
            yield (
                f"{source.name}: the mean latency is {format_configured_duration(source.latency_s)} even "
                f"without contention, "
                f"above the objective of {format_configured_duration(source.slo_latency_s)}."
            )
    limits = ((call, call.timeout_s or call.total_timeout_s) for call in found.calls if call.calls_per_s > 0.0)
    slow = [(call, limit_s) for call, limit_s in limits if limit_s is not None and call.attempt_s > limit_s]
    for call, limit_s in slow[:MAX_OF_A_KIND]:
        yield (
            f"{call.caller} → {call.callee}: an attempt takes {format_configured_duration(call.attempt_s)} on "
            f"average without "
            f"contention, longer than its timeout of {format_configured_duration(limit_s)}."
        )


def _reentered_services(found: Explanation) -> set[str]:
    """Return at least the services whose calls can lead back to themselves; none if there are no such cycles."""
    callees: dict[str, set[str]] = {}
    for call in found.calls:
        callees.setdefault(Endpoint.parse(call.caller).service, set()).add(Endpoint.parse(call.callee).service)
    graph = TopologicalSorter(callees)
    with suppress(CycleError):  # the sorter still yields all services that do not lead to a cycle
        graph.prepare()
    acyclic: set[str] = set()
    while ready := graph.get_ready():
        acyclic.update(ready)
        graph.done(*ready)
    return callees.keys() - acyclic


def _deadlock_risks(found: Explanation) -> Iterator[str]:
    """Yield a sentence for each call that may deadlock by waiting for itself (`sim.engine.locks.deadlocks`,
    `sim.engine.recording.unanswered`)."""
    callees: dict[str, list[str]] = {}
    for call in found.calls:
        callees.setdefault(call.caller, []).append(call.callee)
    service_of = {placed.instance: placed.service for placed in found.placement}
    workers = {service_of.get(s.name, s.name): s.capacity for s in found.stations if s.kind == "workers"}
    reentered = _reentered_services(found)
    for call in (call for call in found.calls if Endpoint.parse(call.caller).service in reentered):
        reached, left = set[str](), [call.callee]
        while left:
            reached.add(name := left.pop())
            left += [callee for callee in callees.get(name, ()) if callee not in reached]
        service = Endpoint.parse(call.caller).service
        inner = sorted(name for name in reached if Endpoint.parse(name).service == service)
        if service in workers and inner and not (call.timeout_s or call.read_timeout_s or call.total_timeout_s):
            many = f"{workers[service]:,.0f}"
            yield (
                f"{service}: a request holds one of its {many} workers while it waits for another one ({call.caller} → "
                f"{inner[0]}). When {many} requests do so at once, they deadlock. Only a timeout ends that."
            )
        if "cache: local" in call.filters and call.caller in reached:
            yield (
                f"{call.caller} → {call.callee}: if a request makes this call twice, the second one may wait for the "
                "first in the cache, and the first for the second. Only a timeout ends that."
            )


def analysis_caveats(
    model: Model,
    found: Explanation,
    handlers: Mapping[EndpointName, HandlerDemand],
    endless: Mapping[str, Sequence[EndpointName]],
) -> tuple[str, ...]:
    """Return a sentence for each effect that the analysis ignores or only approximates."""
    return (
        "Queueing, timeouts, full queues and crashes, and the retries that they cause, are not counted.",
        *_scaling_caveats(model),
        *_probe_sentences(model),
        *_limit_caveats(model),
        *_slowdown_sentences(model),
        *_hot_partitions(model),
        *_cpu_quota_sentences(model),
        *_failure_sentences(handlers),
        *_recursion_sentences(model, endless),
        *_step_caveats(handlers),
        *_worker_pool_sentences(found),
        *_policy_sentences(model),
        *_filter_sentences(found),
        *(
            ["Load-aware balancing is assumed perfect: throughput saturates between the two loads."]
            if found.is_steered
            else []
        ),
        *_arrival_sentences(model, found),
        *_network_sentences(model, handlers),
        *connections.connection_caveats(model),
    )


def _scaling_caveats(model: Model) -> Iterator[str]:
    if names := [
        i.name for service in model.services for i in service.instances[len(service.instances) - service.stoppable :]
    ]:
        yield f"All instances that an autoscaler may start are counted: {words.compact_name_list(names)}."
    if names := [
        component.service
        for component in model.components
        if isinstance(component, Autoscaling) and component.scaler.params.get("min") == 0
    ]:
        yield f"The wait for a first instance is not counted: {words.compact_name_list(names)} may have none."
    if names := [service.name for service in model.services if service.version is not None]:
        yield (
            f"The analysis ignores the rollout: it uses the load and limits of the old version of "
            f"{words.compact_name_list(names)}."
        )


def _cpu_quota_sentences(model: Model) -> Iterator[str]:
    alike: dict[tuple[float, float], list[str]] = {}
    for service in model.services:
        if service.instances and (cgroup := service.instances[0].cgroup) and cgroup.limit is not None:
            alike.setdefault((cgroup.limit, cgroup.period_s), []).append(service.name)
    for (limit, period_s), names in alike.items():
        quota = (
            f"{format_configured_duration(limit * period_s)} of CPU time in a period of "
            f"{format_configured_duration(period_s)}"
        )
        yield (
            f"Throttling is not counted: after {quota}, an instance of {words.compact_name_list(names)} waits "
            f"for the next period."
        )


def _probe_sentences(model: Model) -> Iterator[str]:
    if names := [service.name for service in model.services if "liveness" in service.probes]:
        yield (
            f"Restarts by liveness probes are not counted: {words.compact_name_list(names)} may lose "
            f"instances when it is slow."
        )
    for service in model.services:
        for runs in service.versions:
            whose = service.name if runs is service else f"The new version of {service.name}"
            if runs.probes and runs.start is not None and runs.start.boot is not None:
                kind = "startup" if "startup" in runs.probes else "liveness"
                probe, boot_s = runs.probes[kind], runs.start.boot.mean()
                least_s = probe.initial_delay_s + (probe.failures - 1) * probe.period_s
                if boot_s > least_s:
                    yield (
                        f"{whose} boots for {format_configured_duration(boot_s)}, but its {kind} probe gives up after "
                        f"{format_configured_duration(least_s)} to "
                        f"{format_configured_duration(least_s + probe.period_s)}: it may never start."
                    )


def _limit_caveats(model: Model) -> Iterator[str]:
    limits = [(service.name, limit) for service in model.services for limit in service.limits]
    if names := [name for name, limit in limits if limit.name == "limit_req"]:
        yield f"Bursts that limit_req rejects at {words.compact_name_list(names)} are not counted."
    if names := [name for name, limit in limits if LIMITS[limit.name].max_concurrent(limit.params)]:
        yield f"The adaptive concurrency limit of {words.compact_name_list(names)} is taken at its maximum."
    for store in model.components:
        if isinstance(store, Store) and (omitted := store.unanalysed_limits()):
            yield f"Limits of {store.name} that are not counted: {listed(omitted)}."


def _slowdown_sentences(model: Model) -> Iterator[str]:
    if names := [service.name for service in model.services if service.slowdown]:
        yield f"Slowdowns are not counted: {words.compact_name_list(names)} may saturate much earlier."


def _hot_partitions(model: Model) -> Iterator[str]:
    groups = [
        service.name
        for service in model.services
        if any(entry.how.group_of(service.name) for entry in service.consumes)
    ]
    calls = [(call.service, call.policy) for service in model.services for call in calls_in(service.steps)]
    calls += [(target.service, source.policy) for source in model.sources for target in source.targets]
    several = {service.name for service in model.services if len(service.instances) - service.replicas > 1}
    hashed = sorted({name for name, policy in calls if name in several and is_hashed(policy.balance)})
    ranges = (source.keys.ranges() for source in model.sources if (groups or hashed) and isinstance(source.keys, Keys))
    if (hottest := max((float((rows[:, 0] / rows[:, 2]).max()) for rows in ranges), default=0.0)) > HOT_KEY:
        share = f"one key has {words.format_percentage(hottest)} of a source's requests"
        if groups:
            yield (
                f"The load of partitions is estimated, and {share}: a consumer of "
                f"{words.compact_name_list(groups)} that gets several hot keys saturates earlier. "
                "`dsim run` measures that."
            )
        if hashed:
            yield (
                f"Cores and workers are assumed to be equally loaded, but {share}: an instance of "
                f"{words.compact_name_list(hashed)} may saturate much earlier. `dsim run` measures that."
            )


def _failure_sentences(handlers: Mapping[EndpointName, HandlerDemand]) -> Iterator[str]:
    if any(handler.failing.share > 0.0 for handler in handlers.values()):
        yield "Failures that the scenario declares (fail) are counted, with their retries."


def _recursion_sentences(model: Model, endless: Mapping[str, Sequence[EndpointName]]) -> Iterator[str]:
    for source, cycle in endless.items():
        names = words.compact_name_list([".".join(name) for name in cycle])
        yield (
            f"{source}: {names} call each other recursively, on average at least once per call, until "
            f"run.depth_limit ({model.run.depth_limit}); the source is left out."
        )


def _step_caveats(handlers: Mapping[EndpointName, HandlerDemand]) -> Iterator[str]:
    """Yield each caveat that steps report, once for all handlers that it applies to."""
    handlers_by_note: dict[str, list[str]] = {}
    for handler in handlers.values():
        for note in handler.notes:
            handlers_by_note.setdefault(note, []).append(handler.text)
    for note, names in handlers_by_note.items():
        yield f"{words.compact_name_list(names)}: {note}."


def _worker_pool_sentences(found: Explanation) -> Iterator[str]:
    for kind, noun in (("workers", "Workers"), ("pool", "Slots in pools"), ("lock", "Locks")):
        if any(station.kind == kind for station in found.stations):
            fewer = any(station.kind == kind for station in found.bottleneck)
            end = "; they may saturate at a lower load than this" if fewer else ""
            yield f"{noun} are held while their requests wait elsewhere: their utilization is a lower bound{end}."


def _policy_sentences(model: Model) -> Iterator[str]:
    policies = [source.policy for source in model.sources]
    policies += [call.policy for service in model.services for call in calls_in(service.steps)]
    unknown = sorted({p.balance.policy for p in policies if not has_known_distribution(p.balance)})
    if unknown:
        spread = "spreads" if len(unknown) == 1 else "spread"
        yield f"How {listed(unknown)} {spread} requests is unknown; an even distribution is assumed."


def _filter_sentences(found: Explanation) -> Iterator[str]:
    used = {name for call in found.calls for name in call.filters}
    hits = [
        f"{words.format_percentage(c.hits)} of the calls from {c.caller} to {c.callee}" for c in found.calls if c.hits
    ]
    if hits:
        yield (
            f"Caches are assumed to be warm: they serve {words.join_first_few(hits)}. "
            f"Latencies are those of the other calls."
        )
    if any(not call.hits and name.startswith("cache: ") for call in found.calls for name in call.filters):
        others = "The other caches" if hits else "Caches"
        yield (
            f"{others} are assumed to be empty: once they are warm, the services behind them get fewer calls than this."
        )
    pools = [f"limit: {name}" for name, limit in FILTERS["limit"].items() if limit.queues]
    counted = "retry", "cache: ", "locality: envoy", "locality: region", *pools
    names = sorted(name for name in used if not name.startswith(counted))
    if names:
        yield f"The effect of {listed(names)} on calls is not counted."


def _arrival_sentences(model: Model, found: Explanation) -> Iterator[str]:
    if any(source.users is not None for source in found.sources):
        yield "The rate of closed users is an upper bound: users / (latency without contention + think time)."
    for source in model.sources:
        if isinstance(source.arrivals, Renewal) and math.isinf(source.arrivals.gap.mean()):
            yield f"{source.name}: the gaps have an infinite mean, so the rate falls towards 0."


def _network_sentences(model: Model, handlers: Mapping[EndpointName, HandlerDemand]) -> Iterator[str]:
    links = model.network.links.values()
    if any(link.loss > 0.0 for link in links):
        yield "Messages that links lose, and the time until they are sent again, are not counted."
    if bandwidths_bps(model):
        yield from _bandwidth_sentences(model)
    elif model.network.has_latency:
        yield from _slow_start_sentences(model)
    policies = [source.policy for source in model.sources]
    policies += [edge.policy for handler in handlers.values() for edge in handler.edges]
    tcps = [policy.transport for policy in policies if isinstance(policy.transport, Tcp)]
    if tcps:
        yield "TCP connection setup and windows are not counted: latencies are lower bounds."


def _slow_start_sentences(model: Model) -> Iterator[str]:
    sizes = (max(one.request_bytes, one.response_bytes) for service in model.services for one in service.endpoints)
    if max(sizes, default=0.0) > Tcp().initial_window * Tcp().segment_bytes:
        yield "Transfer times are those of paths in steady use; after a pause, slow start adds round trips."


def _bandwidth_sentences(model: Model) -> Iterator[str]:
    yield "Bandwidth use counts only messages: no headers, acknowledgements or connection setup."
    yield from _slow_start_sentences(model)
    if any(service.log or service.has_primary or service.replicas for service in model.services):
        yield "The replication of databases and caches also uses bandwidth, which is not counted."
    if model.network.routed:
        yield "Traffic is split evenly over equally short routes; a few large transfers can load them unevenly."
    if any(one._request_sizes or one._response_sizes for service in model.services for one in service.endpoints):
        yield "Transfer times are those of a message of the mean size."


def name_stations(stations: Sequence[StationLoad]) -> str:
    """Name some stations as the subject of a sentence, such as `The cores of db-1`."""
    kinds: dict[str, list[StationLoad]] = {}
    for station in stations:
        kinds.setdefault(station.kind, []).append(station)
    parts = [
        f"{_resource_name(same)} {resource_kind(kind).preposition} "
        f"{words.compact_name_list([one.name for one in same])}"
        for kind, same in kinds.items()
    ]
    text = listed([f"the {part}" for part in parts])
    return text[:1].upper() + text[1:]


def _resource_name(stations: Sequence[StationLoad]) -> str:
    first, is_one, noun = stations[0], len(stations) == 1, resource_kind(stations[0].kind).noun
    match first.kind:
        case "instance" if is_one:
            return "only usable core" if first.capacity == 1 else f"{words.format_number(first.capacity)} cores"
        case "node" | "instance" | "link" | "batch":
            return noun
        case "queue":
            return words.capacity(first.kind, first.name)
        case "workers":
            noun = first.worker_noun if len({one.worker_noun for one in stations}) == 1 else "worker"
            if is_one:
                return f"{first.capacity:,.0f} {noun}s" if first.capacity > 1 else f"only {noun}"
    return noun if is_one else f"{noun}s"


def lower_first(text: str) -> str:
    return text[:1].lower() + text[1:]
