"""Stations, what each request asks of them, and the load at which the first of them is full.

A station has a capacity: the cores of a node, the cores that an instance may use where that is less, the workers of a
thread pool, the calls that callers or the messages that consumers may have at once, the one message at a time of a
disk's queue or a link. The utilization law (Denning & Buzen, ACM Computing Surveys 10(3), 1978) says how much of it a
load keeps busy: the sum over sources of rate · demand, whatever the distributions and the order of service.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

import numpy as np

from sim.core.names import Backlog
from sim.model import Balance, EventLoop, Model, Tcp, Threads, prefetch_of
from sim.model.filters.filter import Bound, client_bounds
from sim.model.limits import LIMITS
from sim.model.steps.step import EndpointName
from sim.scenario.analysis.explanation import StationKind
from sim.scenario.analysis.handlers import HandlerDemand
from sim.scenario.analysis.latency import UncontendedLatency, cores_of, disk_service_time, transfer_s
from sim.scenario.analysis.link_demand import copies_of, link_demands
from sim.scenario.analysis.load_spread import attempt_shares, execution_shares
from sim.scenario.analysis.spread import choices, shares
from sim.scenario.analysis.traffic import Traffic

NOWHERE = -1
ROUNDING = 1e-9
"""Relative difference below which two numbers are one, or a station full."""


@dataclass(frozen=True, slots=True)
class Place:
    """A station before anything is asked of it."""

    kind: StationKind
    name: str
    capacity: float


@dataclass(slots=True)
class Channel:
    """A balancer: what one client sends to one service with one policy, per request of each source."""

    service: str
    balance: Balance
    attempts: np.ndarray
    """Shape (sources,)."""
    core_s: np.ndarray
    """Core-seconds at speed 1, shape (sources,)."""
    held_s: np.ndarray
    """Worker-seconds on each instance if all went there, shape (sources, instances)."""
    disk_s: np.ndarray
    """Seconds of the disk of each instance's node, likewise."""
    routing: np.ndarray | None = None
    """The share of each instance, shape (sources, instances), where callers prefer some; None: as the balancer says."""


@dataclass(slots=True)
class Seating:
    """Where a service's instances stand: numbers of stations, arrays with an entry an instance; NOWHERE for none."""

    node: np.ndarray
    own: np.ndarray
    workers: np.ndarray
    disk: np.ndarray
    rate: np.ndarray
    speed: np.ndarray

    def loads(self, channel: Channel) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        """(stations of shape (n,), seconds there per request if all went to that instance, shape (sources, n))."""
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
    """All stations of a model, and the channels that lead to them."""

    places: list[Place]
    channels: list[Channel]
    seating: Mapping[str, Seating]
    sources: int
    fixed: np.ndarray
    """Seconds of each station per request of each source that no balancer moves, shape (stations, sources)."""
    capacity: np.ndarray = field(init=False)

    def __post_init__(self) -> None:
        self.capacity = np.array([place.capacity for place in self.places])

    def even_shares(self, channel: Channel) -> np.ndarray:
        if channel.routing is not None:
            return channel.routing
        return shares(channel.balance, len(self.seating[channel.service].speed))

    def demands(self) -> np.ndarray:
        """Seconds of each station per request of each source, shape (stations, sources), spread as at low load."""
        found = self.fixed.copy()
        for channel in self.channels:
            found += self.demands_of(channel, self.even_shares(channel))
        return found

    def demands_of(self, channel: Channel, spread: np.ndarray) -> np.ndarray:
        """Of one channel, with these shares of its instances."""
        found = np.zeros((len(self.places), self.sources))
        for stations, amount in self.seating[channel.service].loads(channel):
            np.add.at(found, stations, (amount * spread).T)
        return found

    def choices(self, channel: Channel) -> int:
        return 1 if channel.routing is not None else choices(channel.balance, len(self.seating[channel.service].speed))


def stations(
    model: Model, handlers: Mapping[EndpointName, HandlerDemand], traffic: Traffic, times: UncontendedLatency
) -> Stations:
    """The stations of a model under some traffic; sources without end (`traffic.endless`) ask for nothing."""
    places = [Place("node", node.name, node.cores) for node in model.nodes]
    number = {place.name: row for row, place in enumerate(places)}
    disk = {node.name: len(places) + row for row, node in enumerate(n for n in model.nodes if n.disk is not None)}
    places += [Place("disk", name, 1.0) for name in disk]
    seating = {}
    for service in model.services:
        rows = []
        for instance in service.instances:
            node = model.nodes[number[instance.node]]
            cores = cores_of(service, instance.cores)
            own = workers = rate = NOWHERE
            if cores < node.cores:
                own = len(places)
                kind: StationKind = "event loop" if isinstance(service.concurrency, EventLoop) else "instance"
                places.append(Place(kind, instance.name, cores))
            if isinstance(service.concurrency, Threads):
                workers = len(places)
                places.append(Place("workers", instance.name, service.concurrency.workers))
            if most_per_s := [most for of in service.limits if (most := LIMITS[of.name].rate_per_s(of.params))]:
                rate = len(places)
                places.append(Place("rate limit", instance.name, min(most_per_s)))
            rows.append((number[instance.node], own, workers, disk.get(instance.node, NOWHERE), rate, node.speed))
        seating[service.name] = Seating(*(np.array(column) for column in zip(*rows, strict=True)))
    given = [*_of_channels(model, handlers, traffic, times), *_of_queues(model, traffic, times)]
    given += _of_pools(model, traffic, times)
    given += [(Place("link", name, 1.0), seconds) for name, seconds in link_demands(model, traffic, times).items()]
    fixed = np.zeros((len(places) + len(given), len(model.sources)))
    for place, seconds in given:
        fixed[len(places)] = seconds
        places.append(place)
    channels = _channels(model, handlers, traffic, times)
    return Stations(places, channels, seating, len(model.sources), fixed)


def _of_channels(
    model: Model, handlers: Mapping[EndpointName, HandlerDemand], traffic: Traffic, times: UncontendedLatency
) -> list[tuple[Place, np.ndarray]]:
    """Workers behind channels, with the seconds of them per request of each source; instances have equal parts."""
    found = []
    for service in model.services:
        for workers in service.workers:
            seconds = np.zeros(len(model.sources))
            for endpoint in service.endpoints:
                name = (service.name, endpoint.name)
                sent = sum(reached for reached, case in handlers[name].work if case.channel in workers.channels)
                visits = np.nan_to_num(traffic.visits[:, traffic.number[name]], nan=0.0)
                seconds += visits * sent * times.held_s(service.name, workers.steps) / len(service.instances)
            found += [(Place("workers", f"{i.name} {workers.name}", workers.count), seconds) for i in service.instances]
    return found


def _of_queues(model: Model, traffic: Traffic, times: UncontendedLatency) -> Iterator[tuple[Place, np.ndarray]]:
    """The messages that consumers may have at once, with the time for which they have them per request of each source:
    until the broker has heard that they are handled, or in a group, until they are."""
    for queue, most in prefetch_of(model.services).items():
        held, (source, group) = np.zeros(len(model.sources)), Backlog.read(queue)
        readers = {of.name: of for of in model.services if any(one.backlog(of.name) == queue for one in of.consumes)}
        for number, edge in enumerate(traffic.edges):
            if edge.caller == str(source) and edge.service in readers:
                once_s = float(times.attempt(times.locations[edge.client], edge.callee, edge.policy).mean.mean())
                if group:
                    steps = next(of.steps for of in readers[edge.service].endpoints if of.name == edge.callee[1])
                    once_s = times.held_s(edge.service, steps)
                held += np.nan_to_num(traffic.per_request(number), nan=0.0) * once_s
        yield Place("queue", queue, most), held


def _of_pools(model: Model, traffic: Traffic, times: UncontendedLatency) -> Iterator[tuple[Place, np.ndarray]]:
    """What all instances of a client may ask of a service, with the calls, or their time, per request of each source.
    Where each server has a pool of its own, it is that of the busiest server."""
    asked: dict[tuple[str, int, Bound], np.ndarray] = {}
    for number, edge in enumerate(traffic.edges):
        tcp = edge.policy.transport if isinstance(edge.policy.transport, Tcp) else Tcp()
        limits = [(use.name, use.params) for use in edge.policy.filters.get("limit", ())]
        source = None if (row := traffic.source_of(number)) is None else model.sources[row]
        for bound in client_bounds(limits, tcp.max_connections, tcp.streams, edge.policy.by_connection):
            locations = times.locations[edge.client] if source is None else times.client(source)
            once = 1.0 if bound.is_rate else float(times.attempt(locations, edge.callee, edge.policy).mean.mean())
            spread = np.atleast_2d(
                times.routing.shares(locations, edge.callee, times.locations[edge.service], edge.policy)
            )
            flow = _times(np.nan_to_num(traffic.per_request(number), nan=0.0), once)
            client, count = (
                (edge.client, len(locations.site)) if source is None else (source.name, len(source.client_groups))
            )
            key = f"{client} → {edge.service}", count, bound
            asked[key] = asked.get(key, 0.0) + _times(spread.mean(axis=0)[:, None], flow)
    for (name, clients, bound), by_server in asked.items():
        amount = by_server[by_server.sum(axis=1).argmax()] if bound.is_per_server else by_server.sum(axis=0)
        yield Place("rate limit" if bound.is_rate else "pool", name, bound.most * clients), amount


def _channels(
    model: Model, handlers: Mapping[EndpointName, HandlerDemand], traffic: Traffic, times: UncontendedLatency
) -> list[Channel]:
    found: dict[tuple[str, ...], Channel] = {}
    is_even = all(times.routing.is_even(edge.callee, edge.policy) for edge in traffic.edges)
    work = [] if is_even else [execution_shares(model, traffic, times, source) for source in range(len(model.sources))]

    def reach(number: int) -> np.ndarray | None:
        edge = traffic.edges[number]
        if times.routing.is_even(edge.callee, edge.policy):
            return None
        return np.array([attempt_shares(model, traffic, times, number, known) for known in work])

    sizes = {service.name: len(service.instances) for service in model.services}
    copies = copies_of(model)
    roles = {(service.name, e.name): e.role for service in model.services for e in service.endpoints}
    for number, edge in enumerate(traffic.edges):
        flow = np.nan_to_num(traffic.per_request(number), nan=0.0)
        key = (
            edge.client,
            edge.service,
            roles[edge.callee],
            repr((edge.policy.balance, edge.policy.filters.get("locality"))),
        )
        if key not in found:
            sources = len(model.sources)
            each = sources, sizes[edge.service]
            nothing = np.zeros(sources), np.zeros(sources), np.zeros(each), np.zeros(each)
            found[key] = Channel(edge.service, edge.policy.balance, *nothing, reach(number))
        found[key].attempts += flow
        found[key].core_s += _times(flow, handlers[edge.callee].cpu_s)
        found[key].held_s += _times(flow[:, None], times.residence[edge.callee].mean)
        for reached, operation in handlers[edge.callee].disk:
            once = disk_service_time(operation, times.locations[edge.service].disks)
            found[key].disk_s += _times(flow[:, None], reached * once.mean)
        if edge.callee in copies:
            once_s = transfer_s(copies[edge.callee] * times.sizes[edge.callee][0], times.locations[edge.service].disks)
            found[key].disk_s += _times(flow[:, None], once_s)
    return list(found.values())


def _times(flow: np.ndarray, amount: float | np.ndarray) -> np.ndarray:
    """Their product, in which nothing times an infinite amount is nothing."""
    with np.errstate(invalid="ignore"):
        return np.asarray(np.where(flow == 0.0, 0.0, flow * amount))


def largest_factor(use: np.ndarray, capacity: np.ndarray) -> float:
    """The largest factor on the load such that no station exceeds its capacity; inf where nothing is used."""
    ratio = np.divide(use, capacity)
    return float(1.0 / ratio.max()) if ratio.max() > 0.0 else float("inf")


def is_level(values: Sequence[float] | np.ndarray) -> bool:
    array = np.asarray(values)
    return bool(array.max() - array.min() <= ROUNDING * max(abs(array.max()), 1e-300))
