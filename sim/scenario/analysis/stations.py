"""The queueing stations of a model, and the demand of each request on them.

A station has a capacity: the cores of a node, the cores that an instance may use if fewer, the workers of a thread
pool, the concurrent calls of callers or messages of consumers, or the single slot of a disk or a link. The utilization
law (Denning & Buzen, ACM Computing Surveys 10(3), 1978) gives the busy part of it: the sum over sources of rate ·
demand, whatever the distributions and the service order.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import numpy as np

from sim.core.names import BacklogName
from sim.model import BalancerChoice, EventLoop, Model, Service, Tcp, Threads, total_prefetch_by_backlog
from sim.model.filters.filter import Bound, client_bounds
from sim.model.limits import LIMITS
from sim.model.messaging import Consuming
from sim.model.steps.step import EndpointName
from sim.scenario.analysis.demand import ModelFlows, StationDemand
from sim.scenario.analysis.handlers import HandlerDemand
from sim.scenario.analysis.latency import UncontendedLatency, disk_busy_s, transfer_s, usable_cores
from sim.scenario.analysis.limit_demand import busiest_consumer_share, limit_demands
from sim.scenario.analysis.link_demand import link_demands, queue_replica_counts
from sim.scenario.analysis.load_spread import attempt_shares_by_edge
from sim.scenario.analysis.spread import low_load_instance_shares
from sim.scenario.analysis.steering import Steering, steering_of
from sim.scenario.analysis.traffic import TrafficFlows
from sim.systems.scaling.aws_lambda import REQUESTS_PER_S, function_services

if TYPE_CHECKING:
    from sim.scenario.analysis.explanation import StationKind

NOWHERE = -1
ROUNDING = 1e-9
"""Relative tolerance within which two numbers are equal, or a station is saturated."""


@dataclass(frozen=True, slots=True)
class QueueingStation:
    """A queueing station with its capacity, without any demand."""

    kind: StationKind
    name: str
    capacity: float
    worker_noun: str = "worker"


@dataclass(slots=True)
class BalancerFlow:
    """The traffic through one load balancer: what one client sends to one service under one policy, per request of each
    traffic source."""

    service: str
    balance: BalancerChoice
    attempts: np.ndarray
    """Attempts per request, with shape (sources,)."""
    core_s: np.ndarray
    """CPU demand per request of each traffic source, in core-seconds at speed 1, with shape (sources,)."""
    held_s: np.ndarray
    """Worker-seconds per request on each instance, if all calls went to that instance, with shape (sources,
    instances)."""
    disk_s: np.ndarray
    """Disk-seconds per request on each instance's node, if all calls went to that instance, with shape (sources,
    instances)."""
    routing: np.ndarray | None = None
    """Each instance's share of the calls if callers prefer some instances, with shape (sources, instances). None if
    only the load balancer decides."""
    steering: Steering = field(default=Steering(), kw_only=True)


@dataclass(slots=True)
class InstanceStations:
    """Indices of the resources (queueing stations) that a service's instances use. Each array has one entry per
    instance, or NOWHERE if the instance lacks that resource."""

    node: np.ndarray
    own: np.ndarray
    workers: np.ndarray
    disk: np.ndarray
    rate: np.ndarray
    speed: np.ndarray

    def station_demands(self, channel: BalancerFlow) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        """Yield, for each kind of resource, its index for each of the n instances, and the seconds per request that it
        would be used if all calls went to that instance. The shapes are (n,) and (sources, n)."""
        cores = channel.core_s[:, None] / self.speed
        counted = np.repeat(channel.attempts[:, None], len(self.speed), axis=1)
        used = [(self.node, cores), (self.own, cores), (self.workers, channel.held_s), (self.disk, channel.disk_s)]
        used.append((self.rate, counted))
        for stations, amount in used:
            here = stations != NOWHERE
            if here.any():
                yield np.where(here, stations, 0), np.where(here, amount, 0.0)


@dataclass(slots=True)
class Stations:
    """All queueing stations of a model, and the channels over which clients send requests to them."""

    places: list[QueueingStation]
    channels: list[BalancerFlow]
    by_service: Mapping[str, InstanceStations]
    sources: int
    fixed: np.ndarray
    """The demand that no balancer affects, in seconds per request, with shape (stations, sources)."""
    limits: Sequence[StationDemand] = ()
    """The locks and the limits of servers and stores, which are among `places`."""
    capacity: np.ndarray = field(init=False)

    def __post_init__(self) -> None:
        self.capacity = np.array([station.capacity for station in self.places])

    def even_shares(self, channel: BalancerFlow) -> np.ndarray:
        if channel.routing is not None:
            return channel.routing
        return low_load_instance_shares(channel.balance, len(self.by_service[channel.service].speed))

    def demands(self) -> np.ndarray:
        """Return each station's demand in seconds per request, with shape (stations, sources), balanced as at low
        load."""
        return self.demands_with({})

    def demands_with(self, spread: Mapping[int, np.ndarray]) -> np.ndarray:
        """Return `demands` if some channels, given by their numbers, have other shares than at low load."""
        found = self.fixed.copy()
        for number, channel in enumerate(self.channels):
            rows, demands = self.used_stations(channel, spread.get(number, self.even_shares(channel)))
            found[rows] += demands
        return found

    def used_stations(self, channel: BalancerFlow, spread: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return the indices of the stations that a load balancer's traffic uses, and their `channel_demands`."""
        used = list(self.by_service[channel.service].station_demands(channel))
        rows = np.array(sorted({row for stations, _ in used for row in stations.tolist()}), dtype=int)
        demands = np.zeros((len(rows), self.sources))
        for stations, amount in used:
            np.add.at(demands, rows.searchsorted(stations), (amount * spread).T)
        return rows, demands

    def compared_instance_count(self, channel: BalancerFlow) -> int:
        return channel.steering.compared


def build_stations(
    model: Model, handlers: Mapping[EndpointName, HandlerDemand], traffic: TrafficFlows, times: UncontendedLatency
) -> Stations:
    """Return the stations of a model with their demands. Sources with endless recursion have no demand."""
    places = [QueueingStation("node", node.name, node.cores) for node in model.nodes]
    number = {station.name: row for row, station in enumerate(places)}
    disk = {node.name: len(places) + row for row, node in enumerate(n for n in model.nodes if n.disk is not None)}
    places += [QueueingStation("disk", name, 1.0) for name in disk]
    by_service = {}
    for service in model.services:
        rows = []
        for instance in service.instances:
            node = model.nodes[number[instance.node]]
            cores = usable_cores(service, instance.cores)
            own = workers = rate = NOWHERE
            if cores < node.cores:
                own = len(places)
                kind: StationKind = "event loop" if isinstance(service.concurrency, EventLoop) else "instance"
                places.append(QueueingStation(kind, instance.name, cores))
            if isinstance(service.concurrency, Threads):
                workers = len(places)
                noun = "connection" if service.has_primary else "worker"
                places.append(QueueingStation("workers", instance.name, service.concurrency.workers, noun))
            if most_per_s := [
                most for limit in service.limits if (most := LIMITS[limit.name].rate_per_s(limit.params))
            ]:
                rate = len(places)
                places.append(QueueingStation("rate limit", instance.name, min(most_per_s)))
            rows.append((number[instance.node], own, workers, disk.get(instance.node, NOWHERE), rate, node.speed))
        by_service[service.name] = InstanceStations(*(np.array(column) for column in zip(*rows, strict=True)))
    flows = ModelFlows(model, handlers, traffic, times)
    given = [*_channel_worker_stations(model, handlers, traffic, times), *_consumer_stations(flows)]
    given += [*_pool_stations(flows), *_function_stations(model, traffic, times)]
    given += [
        (QueueingStation("link", name, 1.0), seconds) for name, seconds in link_demands(model, traffic, times).items()
    ]
    limits = limit_demands(flows)
    given += [(QueueingStation(*limit[:3]), limit.demand) for limit in limits]
    fixed = np.zeros((len(places) + len(given), len(model.sources)))
    for station, seconds in given:
        fixed[len(places)] = seconds
        places.append(station)
    for edge, transactions, open_s in flows.transactions():
        fixed[by_service[edge.service].workers[0]] += _safe_product(transactions, open_s)
    channels = _balancer_channels(model, handlers, traffic, times)
    return Stations(places, channels, by_service, len(model.sources), fixed, limits)


def _channel_worker_stations(
    model: Model, handlers: Mapping[EndpointName, HandlerDemand], traffic: TrafficFlows, times: UncontendedLatency
) -> list[tuple[QueueingStation, np.ndarray]]:
    """Return the worker pools of Go channels as queueing stations, each with its busy seconds per request. All
    instances are assumed to get equal shares."""
    found = []
    for service in model.services:
        for workers in service.workers:
            seconds, size = np.zeros(len(model.sources)), workers.batch.size if workers.batch else 1
            each_s = times.mean_steps_duration_s(service.name, workers.steps, size) / size
            for endpoint in service.endpoints:
                name = (service.name, endpoint.name)
                sent = sum(reached for reached, case in handlers[name].work if case.channel in workers.channels)
                visits = np.nan_to_num(traffic.visits[:, traffic.number[name]], nan=0.0)
                seconds += visits * sent * each_s / len(service.instances)
            found += [
                (QueueingStation("workers", f"{i.name} {workers.name}", workers.count), seconds)
                for i in service.instances
            ]
    return found


def _consumer_stations(flows: ModelFlows) -> Iterator[tuple[QueueingStation, np.ndarray]]:
    """Yield each queue's consumer slots as a station, with their holding time per request of each source.

    A slot is held until the broker receives the acknowledgement or, in a consumer group, until the message is handled.
    All consumers of a group count as being as busy as the busiest, since they cannot take over its partitions.
    """
    model, traffic, times = flows.model, flows.traffic, flows.times
    readers_of: dict[str, dict[str, tuple[Service, Consuming]]] = {}
    for service in model.services:
        for consumption in service.consumes:
            readers_of.setdefault(consumption.backlog(service.name), {})[service.name] = service, consumption.how
    edges_from: dict[str, list[int]] = {}
    for number, edge in enumerate(traffic.edges):
        edges_from.setdefault(edge.caller, []).append(number)
    for queue, most in total_prefetch_by_backlog(model.services).items():
        held, (source, group) = np.zeros(len(model.sources)), BacklogName.parse(queue)
        readers = readers_of.get(queue, {})
        for number in edges_from.get(str(source), ()):
            if (edge := traffic.edges[number]).service in readers:
                reader, how = readers[edge.service]
                once_s = float(
                    times.attempt_latency(times.locations[edge.client], edge.callee, edge.policy).mean.mean()
                )
                if group:
                    steps = next(endpoint.steps for endpoint in reader.endpoints if endpoint.name == edge.callee[1])
                    once_s = times.mean_steps_duration_s(
                        edge.service, steps, how.batch_size, region=edge.policy.to_region
                    )
                slots = how.slots / how.most_batches if how.most_batches else how.batch_size  # of one run
                held += np.nan_to_num(traffic.attempts_per_request(number), nan=0.0) * once_s * slots
        consumers = most // max(how.slots for _, how in readers.values())
        yield QueueingStation("queue", queue, most), held * consumers * busiest_consumer_share(flows, queue, consumers)


def _pool_stations(flows: ModelFlows) -> Iterator[tuple[QueueingStation, np.ndarray]]:
    """Yield each client's concurrency or rate limit towards a service as a station, with its demand per request.

    If each server has its own pool, the station is that of the busiest server.
    """
    asked: dict[tuple[str, int, Bound], np.ndarray] = {}
    model, traffic, times = flows.model, flows.traffic, flows.times
    calls = [
        (edge, traffic.attempts_per_request(number), 0.0, traffic.source_index_of_edge(number))
        for number, edge in enumerate(traffic.edges)
    ]
    for edge, attempts, open_s, row in (*calls, *((*transaction, None) for transaction in flows.transactions())):
        tcp = edge.policy.transport if isinstance(edge.policy.transport, Tcp) else Tcp()
        limits = [(use.name, use.params) for use in edge.policy.filters.get("limit", ())]
        source = None if row is None else model.sources[row]
        for bound in client_bounds(limits, tcp.max_connections, tcp.streams, edge.policy.by_connection):
            locations = times.locations[edge.client] if source is None else times.client_locations(source)
            once = 1.0 if bound.is_rate else open_s + times.mean_attempt_s(locations, edge.callee, edge.policy)
            spread = np.atleast_2d(
                times.routing.instance_shares(locations, edge.callee, times.locations[edge.service], edge.policy)
            )
            flow = _safe_product(np.nan_to_num(attempts, nan=0.0), once)
            client, count = (
                (edge.client, len(locations.site)) if source is None else (source.name, len(source.client_groups))
            )
            key = f"{client} → {edge.service}", count, bound
            asked[key] = asked.get(key, 0.0) + _safe_product(spread.mean(axis=0)[:, None], flow)
    for (name, clients, bound), by_server in asked.items():
        amount = by_server[by_server.sum(axis=1).argmax()] if bound.is_per_server else by_server.sum(axis=0)
        yield QueueingStation("rate limit" if bound.is_rate else "pool", name, bound.most * clients), amount


def _function_stations(
    model: Model, traffic: TrafficFlows, times: UncontendedLatency
) -> Iterator[tuple[QueueingStation, np.ndarray]]:
    """Yield the concurrency limit of each function as a station, with the time for which a request holds instances."""
    functions = function_services(model)
    for service in (service for service in model.services if service.name in functions):
        held, calls = np.zeros((2, len(model.sources)))
        for name in ((service.name, endpoint.name) for endpoint in service.endpoints):
            visits = np.nan_to_num(traffic.visits[:, traffic.number[name]], nan=0.0)
            held += _safe_product(visits, float(times.residence[name].mean.mean()))
            calls += visits
        yield QueueingStation("pool", service.name, service.most), held
        yield QueueingStation("rate limit", service.name, REQUESTS_PER_S * service.most), calls


def _balancer_channels(
    model: Model, handlers: Mapping[EndpointName, HandlerDemand], traffic: TrafficFlows, times: UncontendedLatency
) -> list[BalancerFlow]:
    found: dict[tuple[str, ...], BalancerFlow] = {}
    is_even = all(times.routing.is_evenly_distributed(edge.callee, edge.policy) for edge in traffic.edges)
    uneven_shares = None if is_even else attempt_shares_by_edge(model, traffic, times)

    def reach(number: int) -> np.ndarray | None:
        edge = traffic.edges[number]
        if uneven_shares is None or times.routing.is_evenly_distributed(edge.callee, edge.policy):
            return None
        return uneven_shares(number)

    services = {service.name: service for service in model.services}
    copies = queue_replica_counts(model)
    unbuffered = {service.name for service in model.services if not service.buffering}
    roles = {(service.name, e.name): e.role for service in model.services for e in service.endpoints}
    for number, edge in enumerate(traffic.edges):
        flow = np.nan_to_num(traffic.attempts_per_request(number), nan=0.0)
        key = (
            edge.client,
            edge.service,
            roles[edge.callee],
            repr((edge.policy.balance, edge.policy.by_connection)),
            repr((edge.policy.filters.get("locality"), edge.policy.filters.get("subset"))),
        )
        if key not in found:
            sources = len(model.sources)
            each = sources, len(services[edge.service].instances)
            nothing = np.zeros(sources), np.zeros(sources), np.zeros(each), np.zeros(each)
            steering = _steering_of_edge(model, traffic, times, number, services[edge.service])
            found[key] = BalancerFlow(edge.service, edge.policy.balance, *nothing, reach(number), steering=steering)
        found[key].attempts += flow
        found[key].core_s += _safe_product(flow, handlers[edge.callee].cpu_s_of(edge.policy))
        if not edge.policy.in_transaction:  # else it uses the worker of its transaction
            found[key].held_s += _safe_product(flow[:, None], times.residence_of(edge.callee, edge.policy).mean)
        if edge.service in unbuffered:
            found[key].held_s += _safe_product(flow[:, None], _body_transfers_s(model, traffic, times, number))
        for reached, operation in handlers[edge.callee].disk:
            busy_s = disk_busy_s(operation, times.locations[edge.service].disks)
            found[key].disk_s += _safe_product(flow[:, None], reached * busy_s)
        if edge.callee in copies:
            once_s = transfer_s(copies[edge.callee] * times.sizes[edge.callee][0], times.locations[edge.service].disks)
            found[key].disk_s += _safe_product(flow[:, None], once_s)
    return list(found.values())


def _steering_of_edge(
    model: Model, traffic: TrafficFlows, times: UncontendedLatency, number: int, service: Service
) -> Steering:
    if len(service.instances) < 2:
        return Steering()
    edge, row = traffic.edges[number], traffic.source_index_of_edge(number)
    source = None if row is None else model.sources[row]
    callers = times.locations[edge.client] if source is None else times.client_locations(source)
    shares = times.routing.instance_shares(callers, edge.callee, times.locations[edge.service], edge.policy)
    return steering_of(model, edge.policy, service, source, shares)


def _body_transfers_s(model: Model, traffic: TrafficFlows, times: UncontendedLatency, number: int) -> np.ndarray:
    """Return the mean time for which the upload and the download of a call hold a worker of each instance."""
    edge, source = traffic.edges[number], traffic.source_index_of_edge(number)
    callers = times.locations[edge.client] if source is None else times.client_locations(model.sources[source])
    shares = np.array([*model.sources[source].sites.values()] if source is not None else [])
    shares = shares if len(shares) else np.ones(len(callers.site))
    weights = shares[:, None] * times.routing.instance_shares(
        callers, edge.callee, times.locations[edge.service], edge.policy
    )
    held_s = (weights * times.body_transfers_s(callers, edge.callee, edge.policy)).sum(axis=0)
    return np.asarray(held_s / np.maximum(weights.sum(axis=0), 1e-300))


def _safe_product(flow: np.ndarray, amount: float | np.ndarray) -> np.ndarray:
    """Return the product of flow and amount, with 0 · ∞ = 0."""
    with np.errstate(invalid="ignore"):
        return np.asarray(np.where(flow == 0.0, 0.0, flow * amount))


def max_load_factor(use: np.ndarray, capacity: np.ndarray) -> float:
    """Return the largest load factor at which no station exceeds its capacity, or infinity if none is used."""
    ratio = np.divide(use, capacity)
    return float(1.0 / ratio.max()) if ratio.max() > 0.0 else float("inf")


def are_all_equal(values: Sequence[float] | np.ndarray) -> bool:
    array = np.asarray(values)
    return bool(array.max() - array.min() <= ROUNDING * max(abs(array.max()), 1e-300))
