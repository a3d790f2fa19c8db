"""Poisonous requests, tenants that share all servers, and reconnect storms."""

import math
from collections.abc import Iterator, Mapping, Sequence
from statistics import fmean

from sim.accounting.account import Account
from sim.accounting.holders import declared_time_s
from sim.accounting.measured import MeasuredResource
from sim.accounting.phrases import duration
from sim.accounting.registry import mechanism
from sim.accounting.resource import CONTENDED, POSSIBLE, SOURCE_OF_LOAD, Relaxation, Resource, pressure
from sim.accounting.timers import round_duration
from sim.core.names import Endpoint
from sim.core.units import ascii_duration
from sim.engine.observed.clients import CONNECTED, client_counts
from sim.model import Service, Source
from sim.model.steps.cpu import Cpu
from sim.model.steps.step import calls_in

SHARD_SIZE, CLOSE_OVER_S = 2, 20.0
MAX_SPREAD_S = 120.0
"""A longer back-off would remove failed requests only by keeping their users offline."""
MIN_OVERLOAD_SHARE = 0.1


@mechanism("poisonous request", "work", keys="step.crash")
def poison(account: Account) -> Iterator[Resource]:
    for name, step in account.steps("crash"):
        if killed := account.outcomes(name, "killed"):
            fixed = Relaxation("that crash fixed", {f"{step.key}.crash": "0%"})
            yield MeasuredResource((name,), [fixed], SOURCE_OF_LOAD, step.key, rejections=killed)


@mechanism("no tenant isolation", "condition")
def shared_servers(account: Account) -> Iterator[Resource]:
    if any(source.has_tenants for source in account.model.sources):
        unsharded = account.edges_by_callee(lambda one: not (one.filters.get("subset") or one.filters.get("locality")))
        for name, edges in unsharded:
            if name in account.form.services and len(account.services[name].instances) >= 2 * SHARD_SIZE:
                changes = account.calls.change(edges, "subset", {"shards": {"size": SHARD_SIZE}})
                shards = Relaxation(f"shards of {SHARD_SIZE} instances", changes)
                yield MeasuredResource((name,), [shards], CONTENDED)


def _is_overloaded(account: Account, services: Sequence[str]) -> bool:
    """Return whether the harm comes with load at these services, and not only with dead or unreachable servers."""
    edges = [edge for name, edges in account.edges_by_callee(lambda _: True) if name in services for edge in edges]
    rejected = account.attempts(edges, "shed", "too_many", "backlog_full", "no_session", "no_port")
    share = max(account.share(services, "queue", "work", "line", "way"), account.significance(rejected))
    return share >= MIN_OVERLOAD_SHARE or pressure(account.saturation(*services)) > 0.0


def absorption_s(services: Mapping[str, Service], source: Source, clients: float) -> float:
    """Return the time in which half of the cores of each service on their path can connect this many clients."""
    reached, times_s = [Endpoint(target.service, target.endpoint) for target in source.targets], [0.0]
    for to in (to for to in reached if to.service in services):
        cores = sum(instance.cores for instance in services[to.service].instances) or 1.0
        for steps in (one.steps for one in services[to.service].endpoints if one.name == to.name):
            times_s.append(2.0 * clients * declared_time_s(steps, (Cpu,)) / cores)
            reached += [callee for call in calls_in(steps) if (callee := Endpoint(*call.callee)) not in reached]
    return max(times_s)


def spread_reconnects(source: Source, needed_s: float) -> Relaxation:
    """Return the change that spreads the reconnects of a traffic class over the time that its servers need."""
    assert source.long_lived
    wait_s = min(15.0 * math.ceil(max(4.0 * source.long_lived.initial_s, needed_s, 1.0) / 15.0), MAX_SPREAD_S)
    changes = {f"traffic.{source.name}.long_lived.backoff": {"initial": ascii_duration(wait_s), "jitter": "full"}}
    text = f"reconnects spread over {duration(wait_s)} (clients stay offline longer)"
    return Relaxation(text, changes if wait_s >= source.long_lived.initial_s else {})


@mechanism("reconnect storm")
def reconnect_storms(account: Account) -> Iterator[Resource]:
    for source in account.model.sources:
        counts = [one for run in account.runs for one in client_counts(run, CONNECTED, [source.name])]
        if (held := source.long_lived) is None or not fmean(one["broken"] for one in counts):
            continue
        service, key = source.targets[0].service, f"traffic.{source.name}.long_lived"
        services = (service, *sorted(account.downstream(service) - {service}))
        if not _is_overloaded(account, services):
            continue
        needed_s = absorption_s(account.services, source, max(one["most_disconnected"] for one in counts))
        close_s = max(2.0 * held.close_over_s, CLOSE_OVER_S, min(30.0 * round(needed_s / 15.0), 600.0))
        drains = [f"services.{name}.drain" for name in (service, *held.upstreams)]
        gradual = dict.fromkeys((f"{key}.close_over", *drains), ascii_duration(close_s))
        relaxations = [
            Relaxation(
                f"connections closed over {duration(close_s)} (old instances run longer)",
                gradual if account.form.rollouts else {},
            ),
            spread_reconnects(source, needed_s * (2.0 if account.form.failures else 1.0)),  # a fault takes cores too
        ]
        yield MeasuredResource(services, relaxations, SOURCE_OF_LOAD, source.name)


@mechanism("slow reconnects", "protection")
def slow_reconnects(account: Account) -> Iterator[Resource]:
    for source in account.model.sources:
        counts = [one for run in account.runs for one in client_counts(run, CONNECTED, [source.name])]
        if (held := source.long_lived) is None or not any(one["broken"] for one in counts):
            continue
        service, key = source.targets[0].service, f"traffic.{source.name}.long_lived"
        priority = POSSIBLE if pressure(account.saturation(*account.downstream(service))) else SOURCE_OF_LOAD
        if held.initial_s >= 1.0:
            sooner = round_duration(min(held.initial_s / 10, 2.0))
            backoff = Relaxation(f"a first reconnect within {sooner}", {f"{key}.backoff.initial": sooner})
            yield MeasuredResource((service,), [backoff], priority * min(held.initial_s / 5, 1.0), f"{key}.backoff")
        if held.heartbeat_s > 5.0 and account.share([service], "silent"):
            heartbeat = Relaxation("a heartbeat of 5 s", {f"{key}.heartbeat": "5s"})
            yield MeasuredResource((service,), [heartbeat], priority, f"{key}.heartbeat")
