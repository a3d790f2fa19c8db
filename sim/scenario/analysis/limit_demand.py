"""The demand on the limits of servers and stores, and the table of all stations that no load balancer can relieve."""

__lazy_modules__ = ["sim.scenario.analysis.explanation"]

import math
from collections.abc import Callable, Iterator
from itertools import product
from statistics import NormalDist
from typing import cast

import numpy as np

from sim.core.names import BacklogName
from sim.core.numbers import format_quantity
from sim.core.station_kinds import INSTANCE_CAPACITIES
from sim.model import Service, Tcp
from sim.model.limits import LIMITS
from sim.model.limits.limit_req import CLIENT, LimitReq
from sim.model.services import NEAREST_ROLE
from sim.model.steps.batch import Batching
from sim.model.steps.call import Call
from sim.model.steps.effects.outbox import Relay
from sim.scenario.analysis.demand import LISTED_KEYS, ModelFlows, StationDemand
from sim.scenario.analysis.explanation import StationKind
from sim.scenario.analysis.lock_demand import database_lock_demands, distributed_lock_demands, mutex_demands
from sim.scenario.analysis.spread import is_hashed
from sim.systems.roles import PartitionedOperation
from sim.systems.sharding.router import maps_by_shard
from sim.systems.stores.store import Store

HOT_KEY = 0.05
"""A key with this share of the requests makes its partition or instance noticeably busier than the others."""


def _hashed_rate_limits(flows: ModelFlows) -> Iterator[StationDemand]:
    """Yield the rate limit of the instance to which hashing sends a hot key."""
    for service in flows.model.services:
        rates = [rate for limit in service.limits if (rate := LIMITS[limit.name].rate_per_s(limit.params))]
        calls = list(flows.calls_to(service.name)) if rates and len(service.instances) > 1 else []
        if any(is_hashed(e.policy.balance) and flows.key_shares_at(e.callee).max() > HOT_KEY for e, _, _ in calls):
            for edge, callers, attempts in calls:
                demand = attempts * flows.busiest_share(edge, callers)
                yield StationDemand("rate limit", f"the busiest instance of {service.name}", min(rates), demand)


def _keyed_rate_limits(flows: ModelFlows) -> Iterator[StationDemand]:
    """Yield the buckets of `limit_req`: that of the hottest key, or that of each client."""
    for service in flows.model.services:
        for limit in (limit for limit in service.limits if limit.name == LimitReq.name):
            for edge, callers, attempts in flows.calls_to(service.name):
                share = flows.busiest_share(edge, callers)
                if limit.params["per"] == CLIENT:
                    source = next((s for s in flows.model.sources if s.name == edge.caller), None)
                    owner = source.name if source else edge.client
                    share = share / len(source.client_groups if source else callers.site)
                else:
                    owner, hottest = "the hottest key", flows.key_shares_at(edge.callee).max(axis=1)
                    share = hottest if is_hashed(edge.policy.balance) else hottest * share
                name = f"{service.name} for {owner}"
                yield StationDemand("rate limit", name, limit.params["rate"], attempts * share, (edge.callee,))


def _concurrency_limits(flows: ModelFlows) -> Iterator[StationDemand]:
    """Yield each adaptive concurrency limit at its maximum."""
    for service in flows.model.services:
        if limits := [most for limit in service.limits if (most := LIMITS[limit.name].max_concurrent(limit.params))]:
            for name in ((service.name, endpoint.name) for endpoint in service.endpoints):
                held_s = flows.at_busiest_instance(name) * flows.times.residence[name].mean.mean()
                yield StationDemand(
                    "concurrency limit", service.name, min(limits), flows.visits(name) * held_s, (name,)
                )


def _connection_limits(flows: ModelFlows) -> Iterator[StationDemand]:
    """Yield the connections that a server or its pooler serves at once. A call occupies one in transit too."""
    for service in flows.model.services:
        if most := service.accepting.sessions or service.accepting.max_connections:
            for edge, callers, attempts in flows.calls_to(service.name):
                if isinstance(tcp := edge.policy.transport, Tcp) and tcp.streams:
                    held_s = flows.times.mean_attempt_s(callers, edge.callee, edge.policy) / tcp.streams
                    demand = attempts * flows.busiest_share(edge, callers) * held_s
                    yield StationDemand(
                        "connections", _servers_of(service, edge.endpoint), most, demand, (edge.callee,)
                    )


def _servers_of(service: Service, endpoint: str) -> str:
    role = next(one.role for one in service.endpoints if one.name == endpoint)
    return f"a {'server' if role == NEAREST_ROLE else role} of {service.name}" if role else service.name


def _batches(flows: ModelFlows) -> Iterator[StationDemand]:
    """Yield the batches of each service, at their full size. An instance runs one at a time, on one core."""
    for endpoint, step, executions in flows.executions(Batching):
        each_s = (step.takes.mean() / step.size + step.each_s) * flows.times.locations[endpoint[0]].burst_s.mean()
        demand = executions * flows.at_busiest_instance(endpoint) * each_s
        yield StationDemand("batch", endpoint[0], 1.0, demand, (endpoint,))


def _publish_wait_s(flows: ModelFlows, call: Call) -> float:
    """Return how long a lone message to a broker waits for its batch and for the replicas; 0 for other calls.

    The latency of a call leaves these waits out, since concurrent messages share them. A relay has only one in flight.
    """
    stores = (one for one in flows.model.components if isinstance(one, Store) and one.name == call.service)
    if (store := next(stores, None)) is None:
        return 0.0
    round_trips_s = flows.times.round_trips_s(call.service, call.service)
    to_peers_s = round_trips_s[~np.eye(len(round_trips_s), dtype=bool)]
    return store._lone_message_wait_s(call.endpoint, float(to_peers_s.mean()) if len(to_peers_s) else 0.0)


def _relays(flows: ModelFlows) -> Iterator[StationDemand]:
    """Yield the relay of each outbox, which handles one row at a time however many instances its service has."""
    for endpoint, step, executions in flows.executions(Relay):
        row_s, batch_s = (flows.times.mean_steps_duration_s(endpoint[0], steps) for steps in step.nested_steps())
        row_s += sum(_publish_wait_s(flows, one) for one in step.steps if isinstance(one, Call))
        demand = executions * (row_s + batch_s / step.batch)
        name = f"the relay {'.'.join(endpoint)}" + (
            f" of {step.store}" if step.store in maps_by_shard(flows.model) else ""
        )
        yield StationDemand("concurrency limit", name, 1.0, demand, (endpoint,))


def _partitioned_stores(flows: ModelFlows) -> Iterator[StationDemand]:
    for store in (store for store in flows.model.components if isinstance(store, Store)):
        for operation in store.partitioned_operations():
            if (store.name, operation.endpoint) in flows.handlers:
                yield from _partition_demands(flows, store.name, operation)


def _partition_demands(flows: ModelFlows, store: str, operation: PartitionedOperation) -> Iterator[StationDemand]:
    """Yield the demand of one operation on the busiest replica and on the hottest partition."""
    endpoint, layout = (store, operation.endpoint), operation.layout
    name, keys, visits = ".".join(endpoint), flows.key_shares_at(endpoint), flows.visits(endpoint)
    hottest, rates = keys.max(axis=1), flows.rates_per_s * visits
    share = operation.replicas_asked * (hottest / layout.replicas + (1.0 - hottest) / operation.servers)
    held_s = flows.times.mean_steps_duration_s(store, operation.replica_work)
    yield StationDemand("concurrency limit", name, operation.concurrency, visits * share * held_s, (endpoint,))
    if layout.capacity_per_s and rates.any():
        partitions = np.array(list(map(operation.partition_of, range(LISTED_KEYS))))
        is_hottest = partitions == np.bincount(partitions, rates @ keys).argmax()
        share = keys[:, is_hottest].sum(axis=1) + (1.0 - keys.sum(axis=1)) / layout.partitions
        percentage = format_quantity(float(rates @ share / rates.sum()), "share", 2)
        skew = f"the hottest partition gets {percentage} of the {operation.endpoint}s"
        yield StationDemand("partition", name, layout.capacity_per_s, visits * share, (endpoint,), skew)


def _mechanism_capacities(flows: ModelFlows) -> Iterator[StationDemand]:
    """Yield the limits that mechanisms of the accounting declare, at the busiest instance of each service."""
    for (kind, capacity), service in product(INSTANCE_CAPACITIES.items(), flows.model.services):
        if most_per_s := capacity(service):
            for name in ((service.name, endpoint.name) for endpoint in service.endpoints):
                demand = flows.visits(name) * flows.at_busiest_instance(name)
                yield StationDemand(cast(StationKind, kind), service.name, most_per_s, demand, (name,))


DEMANDS: list[Callable[[ModelFlows], Iterator[StationDemand]]] = [
    mutex_demands,
    database_lock_demands,
    distributed_lock_demands,
    _hashed_rate_limits,
    _keyed_rate_limits,
    _concurrency_limits,
    _connection_limits,
    _batches,
    _relays,
    _partitioned_stores,
    _mechanism_capacities,
]
"""The functions that find stations. A plugin may append its own."""


def limit_demands(flows: ModelFlows) -> list[StationDemand]:
    """Return the stations of `DEMANDS` that requests use. Demands on the same station are added up."""
    found: dict[tuple[str, str, float], StationDemand] = {}
    for part in (part for demands in DEMANDS for part in demands(flows)):
        demand = np.nan_to_num(part.demand, nan=0.0, posinf=np.inf)  # 0 · ∞
        if demand.any():
            before = found.get(part[:3], part._replace(demand=np.zeros_like(demand)))
            endpoints = tuple(dict.fromkeys(before.unmeasured + part.unmeasured))
            found[part[:3]] = part._replace(demand=before.demand + demand, unmeasured=endpoints)
    return list(found.values())


def busiest_consumer_share(flows: ModelFlows, backlog: str, consumers: int) -> np.ndarray:
    """Return, for each source, the share of a backlog's messages that its busiest consumer gets. In a consumer group,
    that one has the most partitions, and the hottest key."""
    queue, group = BacklogName.parse(backlog)
    broker = flows.brokers[queue.service]
    if not group or math.isinf(broker.most_at_once(queue[1])):
        return np.full(len(flows.model.sources), 1.0 / consumers)
    partitions, hottest = broker.most_at_once(queue[1]), flows.key_shares_at(queue).max(axis=1)
    even = math.ceil(partitions / consumers) / partitions
    if not broker.is_keyed(queue[1]):
        return np.full(len(hottest), even)
    # Hashing gives each consumer a random sum of keys. The largest of n such sums is near their n / (n + 1) quantile.
    deviation = np.sqrt(even * (1.0 - even) * ((flows.key_shares_at(queue) ** 2).sum(axis=1) - hottest**2))
    by_chance = even + NormalDist().inv_cdf(consumers / (consumers + 1.0)) * deviation
    return np.asarray(np.maximum(hottest + (1.0 - hottest) * even, by_chance))
