"""The copies of each part of a system and where they run, and where its users are."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence

import numpy as np

from sim.model import Directory, Instance, Model, ReplicatedLog, Service, Source, Threads
from sim.model.steps.lock import lock_steps_in
from sim.model.steps.step import EndpointName, calls_in
from sim.scenario.analysis.python_work import describe_python_code
from sim.scenario.analysis.system.context import Variant, written_settings
from sim.scenario.analysis.system_summary import PartSummary, UserSummary
from sim.scenario.sections.machines import DEFAULT_ZONE

STORE_KEYS = (
    "synchronous",
    "replication_factor",
    "read_consistency",
    "write_consistency",
    "read_timeout",
    "write_timeout",
    "memory",
)
"""The settings that are shown for each store that has them."""


def describe_parts(variant: Variant) -> Iterator[PartSummary]:
    model = variant.model
    directories, helpers = {one.name: one for one in model.directories}, model.auxiliaries
    used = {name for name in variant.analysis.handlers if variant.sources_reaching(name).any()}
    uncounted = _endpoints_with_uncounted_calls(model)
    used |= uncounted
    uncounted_services = {service for service, _ in uncounted} | {one.name for one in model.directories if one.services}
    uncounted_services |= {lock.store for service in model.services for lock in lock_steps_in(service.steps)}
    has_unseen_calls = bool(describe_python_code(model))
    rates_per_s = defaultdict[str, float](float)
    for endpoint, load in zip(variant.analysis.handlers, variant.loads.endpoints, strict=True):
        rates_per_s[variant.written_name(endpoint[0])] += load.rate_per_s
    for name, shards in variant.shards.items():
        first, form = shards[0], variant.form.services.get(shards[0].name)
        directory = directories.get(first.name)
        instances = [instance for shard in shards for instance in shard.instances]
        nodes = [variant.nodes[instance.node] for instance in instances]
        may_be_used = has_unseen_calls or first.name in uncounted_services or not first.endpoints
        endpoints = (form.endpoints or ()) if form and not has_unseen_calls else ()
        yield PartSummary(
            name=name,
            kind=directory.kind if directory else helpers[first.name].role if first.name in helpers else "service",
            owner=variant.written_name(helpers[first.name].owner) if first.name in helpers else "",
            is_managed=bool(form.provider) if form else any(node.is_managed for node in nodes),
            profile=(form.profile or "") if form else "",
            shards=len(shards) // variant.copy_count(name),
            instances=len(instances),
            max_instances=sum(shard.most for shard in shards),
            reserve_instances=sum(node.reserve for node in nodes) if form else 0,
            cores=tuple(sorted({min(one.cores, node.cores) for one, node in zip(instances, nodes, strict=True)})),
            workers=first.concurrency.workers if form and isinstance(first.concurrency, Threads) else None,
            regions=dict(Counter(node.region for node in nodes if node.region)),
            zones=dict(Counter(node.zone for node in nodes)),
            nodes=tuple(dict.fromkeys(node.name for node in nodes)),
            primaries={
                instance.name: variant.nodes[instance.node].zone
                for shard in shards
                for instance in _primaries(shard, directory)
            },
            primary_role="leader" if isinstance(first.log, ReplicatedLog) else "primary",
            settings=written_settings(directory and directory.settings, STORE_KEYS),
            commit_s=variant.analysis.times.commit_s(first.name),
            calls_per_s=None if may_be_used and not rates_per_s[name] else rates_per_s[name],
            unused_endpoints=tuple(one for one in endpoints if not any((shard.name, one) in used for shard in shards)),
            copies=variant.copy_count(name),
            leader_candidates=tuple(one for shard in shards for one in _drawn_leaders(shard)),
        )


def _endpoints_with_uncounted_calls(model: Model) -> set[EndpointName]:
    """Return the endpoints that probes or the new versions of rollouts call, which the traffic equations leave out."""
    versions = (version for service in model.services for version in service.versions[1:])
    steps = (step for version in versions for endpoint in version.endpoints for step in endpoint.steps)
    return {call.callee for call in calls_in(steps)} | {(probe.service, probe.endpoint) for probe in model.probes}


def _primaries(service: Service, directory: Directory | None) -> Sequence[Instance]:
    """Return the instances that are primaries, or that may lead, at the start."""
    if service.replicas:
        return service.instances[: -service.replicas]
    if isinstance(service.log, ReplicatedLog) and len(service.instances) > 1:
        return [one for one in service.instances if one.name in service.initial_leaders]
    has_leader = directory is not None and getattr(directory.settings, "has_leader", False)
    return service.instances[:1] if has_leader and service.log and len(service.instances) > 1 else ()


def _drawn_leaders(service: Service) -> tuple[str, ...]:
    """Return the members of a Raft group that may lead at the start, unless that is always the same one."""
    is_drawn = isinstance(service.log, ReplicatedLog) and len(service.initial_leaders) > 1
    return service.initial_leaders if is_drawn else ()


def zones_by_region(variant: Variant) -> dict[str, tuple[str, ...]]:
    zones: dict[str, dict[str, None]] = {region: {} for region in variant.form.network.regions}
    for node in variant.model.nodes:
        if node.region:
            zones.setdefault(node.region, {})[node.zone] = None
    return {region: tuple(names) for region, names in zones.items()}


def unplaced_round_trip_s(variant: Variant) -> float | None:
    paths, nodes = variant.analysis.times.paths, variant.model.nodes
    unplaced = np.unique([paths.number[node.site] for node in nodes if node.zone == DEFAULT_ZONE])
    placed = np.unique([paths.number[node.site] for node in nodes if node.zone != DEFAULT_ZONE])
    if not (len(unplaced) and len(placed)):
        return None
    trips_s = paths.delays_between(placed, unplaced).mean_s + paths.delays_between(unplaced, placed).mean_s.T
    return float(trips_s.max(initial=0.0, where=np.isfinite(trips_s)))


def describe_users(variant: Variant) -> Iterator[UserSummary]:
    for source, mix in zip(variant.model.sources, variant.analysis.mixes, strict=True):
        has_no_location = source.zone == variant.model.network.outside_site
        shares = {} if has_no_location else dict(source.regions) or source.sites
        trips_s = sum(share * _round_trips_s(variant, source, target) for target, share in mix.items())
        keys = dict(source.named_keys) or ({"key": source.keys} if source.keys else {})
        yield UserSummary(
            source.name,
            shares,
            dict(zip(shares, np.atleast_1d(trips_s).tolist(), strict=False)),
            {name: distribution.keys for name, distribution in keys.items()},
            *_connection_ends(variant, source),
        )


def _connection_ends(variant: Variant, source: Source) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the services along the long-lived connections of some users, and those that the last of them calls."""
    if source.long_lived is None:
        return (), ()
    route = (source.targets[0].service, *source.long_lived.upstreams)
    called = (call.service for call in calls_in(variant.services[route[-1]].steps))
    callees = (variant.written_name(name) for name in called if name in variant.form.services and name not in route)
    return tuple(map(variant.written_name, route)), tuple(dict.fromkeys(callees))


def _round_trips_s(variant: Variant, source: Source, target: EndpointName) -> np.ndarray:
    """Return the mean round-trip time from each location of some users to the instances that it calls."""
    times = variant.analysis.times
    users, servers = times.client_locations(source), times.locations[target[0]]
    shares = times.routing.instance_shares(users, target, servers, source.policy)
    trips_s = times.latency_moments(users, servers)[0] + times.latency_moments(servers, users)[0].T
    return np.asarray((np.where(shares > 0.0, trips_s, 0.0) * shares).sum(axis=1))
