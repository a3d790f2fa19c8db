"""The saturation load of worker pools whose workers are held longer as the cores behind them fill up.

The utilization law gives an upper bound, because it uses the holding time without contention. A saturated pool is a
closed queueing network with one customer per worker. Its throughput is computed here with the convolution algorithm
(Buzen, Communications of the ACM 16(9), 1973), which gives the same result as exact mean-value analysis. It assumes
processor sharing; traffic that bypasses the pool is treated as open load that takes its share of the cores first.
Two approximations, both tested against simulation, cover what is not processor sharing: bursts that run to completion
(`_ClosedQueueingNetwork.waiting_time_factor`), and CPU quotas (`_ClosedQueueingNetwork.quota_slack`).
"""

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from sim.model import EventLoop, Service, Threads
from sim.model.steps.call import Call
from sim.model.steps.cpu import Cpu
from sim.model.steps.step import EndpointName, walk_steps
from sim.scenario.analysis.latency import usable_cores
from sim.scenario.analysis.operational import OperationalAnalysis
from sim.scenario.analysis.stations import NOWHERE

MAX_WORKERS = 512
"""Largest worker pool for which contention is computed. With more workers, the utilization law is accurate to a few per
cent."""
MAX_POOLS = MAX_CENTERS = 8
"""Maximum number of worker pools, and of resources used by each pool, that the contention analysis covers. The busiest
are chosen."""
MAX_DEPTH = 64
BISECTIONS = 12
NOTABLE = 0.05
NEGLIGIBLE = 0.01
"""Share of the saturation load below which a correction for contention is dropped."""


@dataclass(frozen=True, slots=True)
class PoolLimit:
    """The multiple of the scenario's load at which a worker pool saturates, and the services in which the pool's
    workers spend their time."""

    factor: float
    services: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class _WorkerPoolLoad:
    """The workers of all instances of a service."""

    workers: int
    held: float
    """The mean number of busy workers at the declared load, without contention."""
    variability: float
    """The factor by which the variability of CPU bursts multiplies the waiting time that processor sharing would
    give."""


@dataclass(frozen=True, slots=True)
class _QueueingCenter:
    """A resource, such as a set of cores, at which one worker pool's requests queue. Loads are mean numbers of busy
    servers at the scenario's load."""

    load: float
    other_load: float
    """The load of traffic that does not pass through the pool."""
    servers: float
    replicas: int = 1
    """The number of identical copies of this resource, each of which serves its own share of the pool's workers."""


def pool_limit(analysis: OperationalAnalysis) -> PoolLimit | None:
    """Return the worker pool that saturates first, if it does so below the bound of the utilization law."""
    bound = analysis.saturation.factor
    if analysis.traffic.endless or not 0.0 < bound < math.inf or analysis.saturation.spread:
        return None
    network = _ClosedQueueingNetwork(analysis)
    limit = None
    for service in network.busiest_pools():
        rates = network.rates_while_worker_held(service)
        factor = network.max_load_factor(service, rates, bound)
        if factor < (limit.factor if limit else bound * (1.0 - NEGLIGIBLE)):
            limit = PoolLimit(float(factor), network.holding_services(service, rates))
    return limit


def _total_workers(service: Service) -> int:
    return service.concurrency.workers * len(service.instances) if isinstance(service.concurrency, Threads) else 0


class _ClosedQueueingNetwork:
    """A model's request flows at the scenario's load, from which each worker pool is solved as a closed queueing
    network."""

    def __init__(self, analysis: OperationalAnalysis) -> None:
        self.analysis = analysis
        self.services = {service.name: service for service in analysis.model.services}
        self.rates = dict(zip(analysis.traffic.number, analysis.wanted @ analysis.traffic.visits, strict=True))
        self.load = analysis.stations.demands() @ analysis.wanted
        self.utilization = self.load / analysis.stations.capacity
        self.steps = {(s.name, e.name): e.steps for s in analysis.model.services for e in s.endpoints}
        self.awaited = {
            name: {step.callee for step in walk_steps(steps) if isinstance(step, Call)}
            for name, steps in self.steps.items()
        }

    def mean_busy_workers(self, service: Service) -> float:
        """Return the mean number of busy workers of a service, without contention."""
        return float(self.load[self.analysis.stations.by_service[service.name].workers].sum())

    def busiest_pools(self) -> list[Service]:
        pools = [
            s
            for s in self.services.values()
            if 0 < _total_workers(s) <= MAX_WORKERS and self.mean_busy_workers(s) > 0.0
        ]
        return sorted(pools, key=lambda service: _total_workers(service) / self.mean_busy_workers(service))[:MAX_POOLS]

    def rates_while_worker_held(self, service: Service) -> dict[EndpointName, float]:
        """Return, for each endpoint, the rate of executions that keep a worker of `service` occupied."""
        level = {(service.name, e.name): self.rates[service.name, e.name] for e in service.endpoints}
        total = defaultdict(float, level)
        for _ in range(MAX_DEPTH):
            callers, level = level, defaultdict(float)
            for name, rate in callers.items():
                for edge in self.analysis.handlers[name].edges:
                    if edge.service != service.name and edge.callee in self.awaited[name]:
                        level[edge.callee] += rate * edge.attempts
                        total[edge.callee] += rate * edge.attempts
        return total

    def holding_services(self, pool: Service, rates: Mapping[EndpointName, float]) -> tuple[str, ...]:
        """Return the services in which the pool's workers spend a notable share of their time, the most first."""
        held: dict[str, float] = defaultdict(float)
        for name, rate in rates.items():
            held[name[0]] += rate * float(self.analysis.times.residence[name].mean.mean())
        notable = [name for name in held if held[name] >= NOTABLE * held[pool.name]]
        return tuple(sorted(notable, key=lambda name: -held[name]))

    def max_load_factor(self, service: Service, rates: Mapping[EndpointName, float], bound: float) -> float:
        """Return the highest multiple of the scenario's load that a service's worker pool sustains, at most `bound`."""
        pool = _WorkerPoolLoad(
            _total_workers(service), self.mean_busy_workers(service), self.waiting_time_factor(rates)
        )
        strict = _max_load_factor(self.queueing_centers(service, rates, with_quotas=True), pool, bound)
        slack = self.quota_slack(rates)
        if strict == bound or slack == 0.0:
            return strict
        return strict + slack * (
            _max_load_factor(self.queueing_centers(service, rates, with_quotas=False), pool, bound) - strict
        )

    def quota_slack(self, rates: Mapping[EndpointName, float]) -> float:
        """Return how far the busiest CPU quota acts as a rate limit (1) instead of as a number of cores (0).

        A quota throttles only after a period's budget is used, so requests that are small against it hardly queue.
        """
        slack, busiest = 0.0, 0.0
        for name, rate in rates.items():
            cgroup, cpu_s = self.services[name[0]].instances[0].cgroup, self.analysis.handlers[name].cpu_s
            if cgroup and cgroup.limit and rate * cpu_s / cgroup.limit > busiest:
                budget_s = cgroup.limit * cgroup.period_s
                slack, busiest = budget_s / (budget_s + 2.0 * cpu_s), rate * cpu_s / cgroup.limit
        return slack

    def waiting_time_factor(self, rates: Mapping[EndpointName, float]) -> float:
        """Return the factor on waiting times, weighted by CPU load.

        It is 1 under processor sharing, and (1 + cv²) / 2 for bursts that run to completion (Pollaczek-Khinchine).
        """
        weighted = total = 0.0
        for name, rate in rates.items():
            service, load = self.services[name[0]], rate * self.analysis.handlers[name].cpu_s
            bursts = [
                step.work for step in walk_steps(self.steps[name]) if isinstance(step, Cpu) and step.work.mean() > 0.0
            ]
            scheduler, factor = service.instances[0].scheduler, 1.0
            slice_s = math.inf if isinstance(service.concurrency, EventLoop) else scheduler and scheduler.slice_s
            if bursts and slice_s and all(burst.mean() < slice_s for burst in bursts):
                squared_cv = sum(burst.variance() for burst in bursts) / sum(burst.mean() ** 2 for burst in bursts)
                factor = (1.0 + min(squared_cv, 1.0)) / 2.0
            weighted, total = weighted + load * factor, total + load
        return weighted / total if total else 1.0

    def queueing_centers(
        self, pool: Service, rates: Mapping[EndpointName, float], *, with_quotas: bool
    ) -> list[_QueueingCenter]:
        """Return the resources, such as cores, at which the worker pool's requests queue, the busiest first."""
        loads: dict[int, float] = defaultdict(float)
        on_nodes = np.zeros(len(self.load))  # load of the pool on a node that queues at a tighter limit of its own
        own = set()
        for name, rate in rates.items():
            nodes = self.analysis.stations.by_service[name[0]].node
            for node, (station, seconds) in zip(nodes, self._instance_demands(pool, name, with_quotas), strict=True):
                loads[station] += rate * seconds
                if station != node:
                    on_nodes[node] += rate * self.analysis.handlers[name].cpu_s / len(nodes)
                if name[0] == pool.name:
                    own.add(station)
        groups = [sorted(own), *([station] for station in loads if station not in own)]
        centers = []
        for group in sorted(groups, key=lambda stations: -self.utilization[stations].max()):
            load = sum(loads[station] for station in group)
            # A request does not compete with itself (the arrival theorem).
            other_load = max(float(self.load[group].sum() - on_nodes[group].sum() / _total_workers(pool)) - load, 0.0)
            if load > 0.0:
                centers.append(
                    _QueueingCenter(load, other_load, self.analysis.stations.capacity[group].mean(), len(group))
                )
        return centers[:MAX_CENTERS]

    def _instance_demands(self, pool: Service, name: EndpointName, with_quotas: bool) -> list[tuple[int, float]]:
        """Return, for each instance of a service, its most utilized resource and the seconds that one handler execution
        spends on that resource."""
        seating, handler = self.analysis.stations.by_service[name[0]], self.analysis.handlers[name]
        demands, count = [], len(seating.speed)
        for instance in range(count):
            cpu_s = handler.cpu_s / seating.speed[instance]
            options = [(seating.node[instance], cpu_s)]
            if with_quotas or not self._is_quota(name[0], seating.own[instance]):
                options.insert(0, (seating.own[instance], cpu_s))
            if name[0] != pool.name and not handler.edges:
                options.append((seating.workers[instance], self.analysis.times.residence[name].mean[instance]))
            options = [option for option in options if option[0] != NOWHERE]
            station, seconds = max(options, key=lambda option: self.utilization[option[0]])
            demands.append((int(station), float(seconds) / count))
        return demands

    def _is_quota(self, name: str, station: int) -> bool:
        """Return whether the resource that limits an instance is a CPU quota, lower than the number of cores that its
        runtime could use."""
        service = self.services[name]
        cgroup = service.instances[0].cgroup
        return bool(cgroup) and self.analysis.stations.capacity[station] < usable_cores(service, math.inf)


def _max_load_factor(centers: Sequence[_QueueingCenter], pool: _WorkerPoolLoad, bound: float) -> float:
    """Return the highest multiple of the scenario's load that a worker pool sustains, or `bound` if the result is not
    clearly below `bound`."""
    low, high = 0.0, bound * (1.0 - NEGLIGIBLE)
    if not centers or _saturated_throughput(centers, pool, high) >= high:
        return bound
    if not any(center.other_load > 1e-9 * center.load for center in centers):
        return _saturated_throughput(centers, pool, 0.0)
    for _ in range(BISECTIONS):
        middle = (low + high) / 2.0
        low, high = (middle, high) if _saturated_throughput(centers, pool, middle) >= middle else (low, middle)
    return (low + high) / 2.0


def _saturated_throughput(centers: Sequence[_QueueingCenter], pool: _WorkerPoolLoad, factor: float) -> float:
    """Return the throughput of a saturated worker pool as a multiple of its load in the scenario, while all other
    traffic is scaled by `factor`."""
    workers, held = pool.workers, pool.held
    service = sum(center.load / min(center.servers, 1.0) for center in centers)
    delay = max(held - service, 0.0)
    customers = np.arange(1, workers + 1)
    weights = _log_cumulative_products(delay / customers)
    for center in centers:
        weights = _log_convolve(weights, _log_cumulative_products(center.load / _busy_servers(center, workers, factor)))
    queueing = workers * math.exp(weights[-1] - weights[-2]) - service - delay
    return workers / (held + max(queueing, 0.0) * pool.variability)


def _busy_servers(center: _QueueingCenter, workers: int, factor: float) -> np.ndarray:
    """Return the number of servers of a queueing center that work for the pool when 1, 2 … `workers` of the pool's
    requests are at that center."""
    customers = np.arange(1, workers + 1)
    other = center.other_load * factor / center.replicas
    free = max(center.servers - other, 1e-9)
    # One request alone is slowed by the open load as in M/M/c with processor sharing (Sakasegawa's approximation).
    utilization = 1.0 - free / center.servers
    waiting = utilization ** (math.sqrt(2.0 * (max(center.servers, 1.0) + 1.0)) - 1.0) / free
    speed = 1.0 / (1.0 / min(center.servers, 1.0) + waiting)
    if center.replicas == 1:
        return np.asarray(np.minimum(customers * speed, free))
    # The requests are spread over the replicas as a random subset of the workers is: hypergeometrically.
    each = max(workers // center.replicas, 1)
    here = np.arange(each + 1)
    chance = np.exp(
        _log_choose(each, here) + _log_choose(workers - each, customers[:, None] - here)
        - _log_choose(workers, customers)[:, None]
    )  # fmt: skip
    return np.asarray(center.replicas * chance @ np.minimum(here * speed, free))


def _log_choose(total: int, chosen: np.ndarray) -> np.ndarray:
    factorials = _log_cumulative_products(np.arange(1.0, total + 1))
    valid = np.clip(chosen, 0, total)
    return np.where(valid == chosen, factorials[total] - factorials[valid] - factorials[total - valid], -np.inf)


def _log_cumulative_products(ratios: np.ndarray) -> np.ndarray:
    """Return the logarithms of 1, r1, r1·r2 …"""
    return np.concatenate(([0.0], np.cumsum(np.log(np.maximum(ratios, 1e-300)))))


def _log_convolve(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    offsets = np.subtract.outer(np.arange(len(first)), np.arange(len(first)))
    terms = np.where(offsets >= 0, first[offsets] + second, -np.inf)
    largest = terms.max(axis=1)
    return np.asarray(largest + np.log(np.exp(terms - largest[:, None]).sum(axis=1)))
