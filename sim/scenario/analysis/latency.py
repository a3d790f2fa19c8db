"""Compute the latency of handlers and requests without contention, when they have every core and worker to themselves.

Messages take the network's latency and their transmission time. A CPU burst runs at its node's speed, on at most one
core or the instance's share of one. A call that fails by design is retried after its backoff. Instances are weighted as
the balancing policy would at low load.
"""

__lazy_modules__ = ["sim.scenario.analysis.transmission"]

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from graphlib import CycleError, TopologicalSorter
from typing import Any, NamedTuple

import numpy as np

from sim.core.distributions import Distribution
from sim.kernel.resources.io_jobs import BLOCK_BYTES
from sim.model import CallPolicy, Disk, Endpoint, EventLoop, Ideal, Model, Node, ReplicatedLog, Retry, Service, Source
from sim.model.policies.clients import SEGMENT_BYTES, first_window_bytes
from sim.model.steps.call import Call
from sim.model.steps.disk import DiskOperation
from sim.model.steps.items import items_by_handler
from sim.model.steps.server_cpu import cost_key, stated_costs, steps_with_cpu
from sim.model.steps.step import EndpointName, FailureRates, Step, sequence_failure_rate, walk_steps
from sim.scenario.analysis.locality import InstanceRouting
from sim.scenario.analysis.moments import Moments, mixture, order_statistic
from sim.scenario.analysis.network_latency import NetworkPaths
from sim.scenario.analysis.placement import InstanceLocations, Interfaces
from sim.scenario.analysis.transmission import IdlePath, transmission_s

MAX_ROUNDS = 200
CONVERGENCE_TOLERANCE = 1e-9
"""Cyclic calls are iterated until no mean changes by more than this share."""
NEGLIGIBLE = 1e-15
SETTLED_WAITS, QUANTILES = 30, 200
"""For decorrelated jitter: the number of backoff waits after which their distribution is treated as stationary, and the
number of quantiles that approximate that distribution."""


class UncontendedLatency:
    """The uncontended residence times of all endpoints, and the latencies of calls.

    `residence` holds, for each endpoint, the moments of its handler's time on each instance of its service.
    """

    def __init__(self, model: Model, failing: FailureRates) -> None:
        self.failing = failing
        self.paths = NetworkPaths(model)
        self.routing = InstanceRouting(model, self.paths)
        self.same_node = model.network.same_node
        self.sizes = {
            (s.name, e.name): (e.request_bytes, e.response_bytes) for s in model.services for e in s.endpoints
        }
        """The request and response size of each endpoint, in bytes."""
        self._streamed = {(s.name, e.name): _streamed(s, e) for s in model.services for e in s.endpoints}
        """For each endpoint of a proxy, whether it streams requests and responses, and the calls that it makes."""
        self._has_links = bool(self.paths.per_bit.any())
        """Whether some link has a bandwidth."""
        nodes = {node.name: (number, node) for number, node in enumerate(model.nodes)}
        self.locations = {service.name: self._locate_instances(service, nodes) for service in model.services}
        programs = {(s.name, e.name): e.steps for s in model.services for e in s.endpoints}
        self.residence = {name: Moments.zero(len(self.locations[name[0]].site)) for name in programs}
        self._logs = {service.name: service.log for service in model.services if service.log is not None}
        self._leader_positions = {one.name: _leader_positions(one) for one in model.services if one.log is not None}
        self._items = items_by_handler(model.services)
        self._asked: set[EndpointName] = set()
        self._costed_programs = {
            name: {0: programs[name]} | {key: steps_with_cpu(programs[name], *cost) for key, cost in costs.items()}
            for name, costs in stated_costs(model).items()
        }
        self._residence_by_cost: dict[tuple[EndpointName, int], Moments] = {}
        self._solve_residence_times(programs)

    def residence_of(self, callee: EndpointName, policy: CallPolicy) -> Moments:
        """Return the residence time of the calls with this policy, which may state their own CPU time."""
        return self._residence_by_cost.get((callee, cost_key(policy)), self.residence[callee])

    def source_latency(self, source: Source, mix: Mapping[EndpointName, float]) -> Moments:
        """Return the latency of a source's requests, with shape (1,)."""
        client, places = self.client_locations(source), np.array([*source.sites.values()] or [1.0])
        latencies = [self.call_latency(client, target, source.policy) for target in mix]
        if regions := source.regions_by_copy:
            callers = (self.routing.caller_shares(places, client, regions.get(service, "")) for service, _ in mix)
            means = [
                Moments(shares @ one.mean[:, None], shares @ one.second[:, None])
                for shares, one in zip(callers, latencies, strict=True)
            ]
            return mixture(list(mix.values()), means)
        found = mixture(list(mix.values()), latencies)
        return Moments(np.array([places @ found.mean]), np.array([places @ found.second]))

    def mean_steps_duration_s(self, service: str, steps: Sequence[Step], items: int = 1, *, region: str = "") -> float:
        """Return the mean duration of some steps in a service for a batch of `items`, averaged over its instances, or
        over those in a `region`."""
        means_s = _StepTimer(self, self.locations[service], service, items).sequence_time(steps).mean
        return float(means_s[self.callers_in(service, region)].mean())

    def callers_in(self, service: str, region: str) -> np.ndarray:
        """Return a mask of a service's instances in a region; all of them if it is empty or has none."""
        is_inside = self.routing.is_in_region(self.locations[service], region)
        return is_inside if region and is_inside.any() else np.ones_like(is_inside)

    def round_trips_s(self, client: str, server: str) -> np.ndarray:
        """Return the mean round-trip times between the instances of two services, with shape (clients, servers)."""
        ends = self.locations[client], self.locations[server]
        return np.asarray(self.latency_moments(*ends)[0] + self.latency_moments(ends[1], ends[0])[0].T)

    def commit_s(self, service: str, *, is_write: bool = True) -> float:
        """Return the time that a service's replicated log needs for a write or a linearizable read, averaged over the
        instances that may lead at the start; 0 without a log."""
        if service not in self._logs:
            return 0.0
        disks = self.locations[service].disks
        flushes_s = [disk.fsync.mean() if is_write and disk and disk.fsync else 0.0 for disk in disks]
        log, round_trips_s = self._logs[service], self.round_trips_s(service, service)
        commits_s = [
            log.commit_s(np.roll(flushes_s, -leader).tolist(), np.roll(round_trips_s[leader], -leader).tolist())
            for leader in self._leader_positions[service]
        ]
        return sum(commits_s) / len(commits_s)

    def client_locations(self, source: Source) -> InstanceLocations:
        """Return the locations of a source's clients."""
        sites = [self.paths.number[site] for site in source.sites] or [-1]
        return InstanceLocations(np.array(sites), np.full(len(sites), -1), np.ones(len(sites)))

    def attempt_latency(self, caller: InstanceLocations, callee: EndpointName, policy: CallPolicy) -> Moments:
        """Return the time from an attempt's start to its response, for each of the caller's instances."""
        weights = self.routing.instance_shares(caller, callee, self.locations[callee[0]], policy)
        mean, second = self._attempt_moments(caller, callee, policy)
        if weights.ndim > 1:
            return Moments((mean * weights).sum(axis=1), (second * weights).sum(axis=1))
        return Moments(mean @ weights, second @ weights)

    def mean_attempt_s(self, caller: InstanceLocations, callee: EndpointName, policy: CallPolicy) -> float:
        """Return the mean of `attempt_latency` over the callers that make the call."""
        means_s = self.attempt_latency(caller, callee, policy).mean
        is_calling = self.routing.is_in_region(caller, policy.from_region) if policy.from_region else None
        return float(means_s[is_calling].mean() if is_calling is not None and is_calling.any() else means_s.mean())

    def _attempt_moments(
        self, caller: InstanceLocations, callee: EndpointName, policy: CallPolicy
    ) -> tuple[np.ndarray, np.ndarray]:
        """Return the first and second moments of an attempt's time, each of shape (callers, instances)."""
        to = self.locations[callee[0]]
        away, back = self.latency_moments(caller, to), self.latency_moments(to, caller)
        residence = self.residence_of(callee, policy)
        self._asked.add(callee)
        mean = away[0] + residence.mean + back[0].T + self.transmissions_s(caller, callee, policy)
        mean = mean - np.minimum(self._overlap_s(caller, callee, policy), residence.mean)
        variance = away[1] + residence.variance + back[1].T
        return mean, variance + mean**2

    def transmissions_s(self, caller: InstanceLocations, callee: EndpointName, policy: CallPolicy) -> np.ndarray:
        """Return the time that bandwidths and windows add to a request and its response of the mean sizes, with shape
        (callers, instances)."""
        return self._exchange_s(caller, self.locations[callee[0]], self.sizes[callee], policy)

    def _overlap_s(self, caller: InstanceLocations, callee: EndpointName, policy: CallPolicy) -> np.ndarray | float:
        """Return the time in which both legs of a proxy carry the same message, with shape (callers, instances)."""
        overlap_s: np.ndarray | float = 0.0
        for direction in self._streamed[callee].directions:
            own_s = self._leg_s(caller, callee, policy, direction)
            overlap_s = overlap_s + np.minimum(own_s, self._forwarding_s(callee, direction, {callee}))
        return overlap_s

    def _leg_s(self, caller: InstanceLocations, callee: EndpointName, policy: CallPolicy, direction: int) -> np.ndarray:
        """Return the part of `transmissions_s` that a proxy can overlap, for a request (0) or a response (1)."""
        sizes_bytes = [0.0, 0.0]
        if self.sizes[callee][direction] > 2 * SEGMENT_BYTES:
            sizes_bytes[direction] = self.sizes[callee][direction] - SEGMENT_BYTES
        return self._exchange_s(caller, self.locations[callee[0]], sizes_bytes, policy)

    def _forwarding_s(self, proxy: EndpointName, direction: int, passed: set[EndpointName]) -> float:
        """Return the mean time of the slowest leg behind a proxy."""
        legs_s = [0.0]
        for call in self._streamed[proxy].calls:
            legs_s.append(float(self._leg_s(self.locations[proxy[0]], call.callee, call.policy, direction).mean()))
            if call.callee not in passed and direction in self._streamed[call.callee].directions:
                legs_s.append(self._forwarding_s(call.callee, direction, passed | {call.callee}))
        return max(legs_s)

    def body_transfers_s(self, caller: InstanceLocations, callee: EndpointName, policy: CallPolicy) -> np.ndarray:
        """Return the part of `transmissions_s` after the first window of each message. For so long, a service with
        `buffering: false` holds a worker."""
        first_bytes = [min(size_bytes, first_window_bytes(policy.transport)) for size_bytes in self.sizes[callee]]
        first_s = self._exchange_s(caller, self.locations[callee[0]], first_bytes, policy)
        return np.asarray(self.transmissions_s(caller, callee, policy) - first_s)

    def _exchange_s(
        self, caller: InstanceLocations, server: InstanceLocations, sizes_bytes: Sequence[float], policy: CallPolicy
    ) -> np.ndarray:
        has_window = isinstance(policy.transport, Ideal) and max(sizes_bytes) > first_window_bytes(policy.transport)
        if not (self._has_links or caller.interfaces or server.interfaces or policy.bandwidth_bps or has_window):
            return np.zeros((len(caller.site), len(server.site)))
        request_s = transmission_s(self._idle_path(caller, server), sizes_bytes[0], policy)
        return np.asarray(request_s + transmission_s(self._idle_path(server, caller), sizes_bytes[1], policy).T)

    def _idle_path(self, sender: InstanceLocations, receiver: InstanceLocations) -> IdlePath:
        """Return the paths between two sets of instances. Within a node there are no links and no interfaces, and
        clients without a location use only the interfaces."""
        away, back = (self.paths.delays_between(a.site, b.site) for a, b in ((sender, receiver), (receiver, sender)))
        round_trip_s = np.nan_to_num(away.mean_s + back.mean_s.T, posinf=0.0)
        leaves_node = ~same_node_mask(sender, receiver)
        uses_links = leaves_node & (sender.site[:, None] >= 0) & (receiver.site[None, :] >= 0)
        of_links = away.s_per_bit, round_trip_s, *self.paths.fair_links_between(sender.site, receiver.site)
        first_come, round_trip_s, fair, slowest, loss = (np.where(uses_links, values, 0.0) for values in of_links)
        outbound = [interfaces.s_per_bit[:, None] for interfaces in sender.interfaces]
        for s_per_bit in (*outbound, *(interfaces.s_per_bit for interfaces in receiver.interfaces)):
            used = np.where(leaves_node, s_per_bit, 0.0)
            fair, slowest = fair + used, np.maximum(slowest, used)
        return IdlePath(8.0 * first_come, 8.0 * fair, 8.0 * slowest, round_trip_s, loss)

    def _solve_residence_times(self, programs: Mapping[EndpointName, Sequence[Any]]) -> None:
        """Compute all residence times. One pass suffices for acyclic calls; cycles are iterated to convergence."""
        order = _callees_first(programs)
        for _ in range(MAX_ROUNDS):
            before, too_early = {}, []
            self._asked.clear()
            for name in order:
                before[name] = self.residence[name].mean
                timer = _StepTimer(self, self.locations[name[0]], name[0], self._items.get(name, 1))
                self.residence[name] = timer.sequence_time(programs[name])
                for key, steps in self._costed_programs.get(name, {}).items():
                    self._residence_by_cost[name, key] = timer.sequence_time(steps)
                if name in self._asked:
                    too_early.append(name)
            if all(
                np.allclose(self.residence[n].mean, before[n], rtol=CONVERGENCE_TOLERANCE, atol=0.0) for n in too_early
            ):
                return

    def call_latency(self, caller: InstanceLocations, callee: EndpointName, policy: CallPolicy) -> Moments:
        """Return the duration of a call, including its retries."""
        return self._with_retries(self.attempt_latency(caller, callee, policy), callee, policy)

    def broadcast_latencies(self, caller: InstanceLocations, call: Call, width: int) -> list[Moments]:
        """Return the durations of the `width` calls of a broadcast, each of which has its own instance."""
        shares = self.routing.instance_shares(caller, call.callee, self.locations[call.service], call.policy)
        called = np.flatnonzero(np.atleast_2d(shares).any(axis=0))
        if len(called) != width:  # a store chooses among the servers of each shard
            return [self.call_latency(caller, call.callee, call.policy)] * width
        mean, second = self._attempt_moments(caller, call.callee, call.policy)
        # In sorted order, callers that only differ in which instances are near share the calculation of their join.
        fastest_first = called[np.argsort(mean[:, called], axis=1)]
        callers = np.arange(len(mean))
        attempts = (Moments(mean[callers, instances], second[callers, instances]) for instances in fastest_first.T)
        return [self._with_retries(attempt, call.callee, call.policy) for attempt in attempts]

    def _with_retries(self, attempt: Moments, callee: EndpointName, policy: CallPolicy) -> Moments:
        if (retry := policy.retry) is None or "error" not in retry.on:
            return attempt
        failing = self.failing[callee]
        transient = _repeated_time(attempt, retry, failing.transient_share, policy.most_attempts)
        if failing.lasting == 0.0:
            return transient
        lasting = _repeated_time(attempt, retry, 1.0, policy.most_attempts)
        return mixture((1.0 - failing.lasting, failing.lasting), (transient, lasting))

    def _locate_instances(self, service: Service, nodes: Mapping[str, tuple[int, Node]]) -> InstanceLocations:
        rows = []
        for instance in service.instances:
            number, node = nodes[instance.node]
            speed = min(1.0, node.cores if instance.has_cpu_limit else instance.cores, node.cores) * node.speed
            rows.append((self.paths.number[node.site], number, 1.0 / speed))
        site, number_of, burst_s = zip(*rows, strict=True)
        disks = tuple(nodes[instance.node][1].disk for instance in service.instances)
        interfaces = _interfaces_of(service, [nodes[instance.node][1] for instance in service.instances])
        return InstanceLocations(np.array(site), np.array(number_of), np.array(burst_s), disks, interfaces)

    def latency_moments(self, sender: InstanceLocations, receiver: InstanceLocations) -> tuple[np.ndarray, np.ndarray]:
        """Return the mean and variance of a message's latency, each of shape (senders, receivers)."""
        path = self.paths.delays_between(sender.site, receiver.site)
        outside = (sender.site[:, None] < 0) | (receiver.site[None, :] < 0)
        mean = np.where(outside, 0.0, path.mean_s)
        variance = np.where(outside, 0.0, path.variance_s2)
        if self.same_node is not None:
            same = same_node_mask(sender, receiver)
            mean = np.where(same, self.same_node.mean(), mean)
            variance = np.where(same, self.same_node.variance(), variance)
        return mean, variance


class _Streamed(NamedTuple):
    """What an endpoint forwards while it receives it."""

    directions: tuple[int, ...]
    """0 for requests, and 1 for responses."""
    calls: tuple[Call, ...]


def _streamed(service: Service, endpoint: Endpoint) -> _Streamed:
    if not endpoint._forwarded:
        return _Streamed((), ())
    streams_uploads = service.streams_uploads and "request" in endpoint._forwarded
    calls = tuple(call for step in walk_steps(endpoint.steps) for call in step.calls_made())
    return _Streamed((0, 1) if streams_uploads else (1,), calls)


def _interfaces_of(service: Service, nodes: Sequence[Node]) -> tuple[Interfaces, ...]:
    """Return the interfaces with a bandwidth of a service's instances, given the node of each."""
    found = []
    if service.bandwidth_bps:
        names = tuple(instance.name for instance in service.instances)
        found.append(Interfaces("instance", names, np.full(len(names), 1.0 / service.bandwidth_bps)))
    if any(node.bandwidth_bps for node in nodes):
        s_per_bit = np.array([1.0 / (node.bandwidth_bps or math.inf) for node in nodes])
        found.append(Interfaces("node", tuple(node.name for node in nodes), s_per_bit))
    return tuple(found)


@dataclass(frozen=True, slots=True)
class _StepTimer:
    """Computes the uncontended durations of steps on the instances of one service
    (`sim.model.steps.step.LatencyModel`)."""

    times: UncontendedLatency
    locations: InstanceLocations
    service: str
    items: int = 1

    def zero_time(self) -> Moments:
        return Moments.zero(len(self.locations.site))

    def sequence_time(self, steps: Sequence[Step]) -> Moments:
        rest = self.zero_time()
        for step in reversed(steps):
            rest = step.uncontended_time(self).followed_by(rest, 1.0 - step.failure_rate(self.times.failing).share)
        return rest

    def cpu_time(self, work: Distribution) -> Moments:
        return Moments.scaled(work.mean(), work.variance(), self.locations.burst_s)

    def wait_time(self, wait: Distribution) -> Moments:
        return Moments.scaled(wait.mean(), wait.variance(), np.ones(len(self.locations.site)))

    def disk_time(self, operation: DiskOperation) -> Moments:
        return disk_service_time(operation, self.locations.disks)

    def commit_time(self, is_write: bool) -> Moments:
        commit_s = self.times.commit_s(self.service, is_write=is_write)
        return Moments.scaled(commit_s, 0.0, np.ones(len(self.locations.site)))

    def call_time(self, call: Call) -> Moments:
        return self.times.call_latency(self.locations, call.callee, call.policy)

    def broadcast_times(self, call: Call, width: int) -> list[Moments]:
        return self.times.broadcast_latencies(self.locations, call, width)

    def join_time(self, branches: Sequence[Moments], need: int) -> Moments:
        return order_statistic(branches, need)

    def choice_time(self, weights: Sequence[float], branches: Sequence[Moments]) -> Moments:
        return mixture(weights, branches)

    def regional_time(self, regions: Sequence[str], branches: Sequence[Moments]) -> Moments:
        runs_in = [self.times.routing.is_in_region(self.locations, region) for region in regions]
        means, seconds = zip(*((branch.mean, branch.second) for branch in branches), strict=True)
        return Moments(np.select(runs_in, means), np.select(runs_in, seconds))

    def loop_time(self, steps: Sequence[Step], most: int) -> Moments:
        return _repeated_time(
            self.sequence_time(steps), None, 1.0 - sequence_failure_rate(steps, self.times.failing).share, most
        )


def disk_service_time(step: DiskOperation, disks: Sequence[Disk | None]) -> Moments:
    """Return the service time of an operation on each of some disks, without queueing."""
    total = Moments.zero(len(disks))
    for phase in ("access", "fsync") if step.sync and step.bytes else ("fsync",) if step.sync else ("access",):
        distributions = [getattr(disk, phase) for disk in disks]
        moments = [
            (distribution.mean(), distribution.variance() + distribution.mean() ** 2)
            if distribution is not None
            else (0.0, 0.0)
            for distribution in distributions
        ]
        total = total.followed_by(Moments(*np.array(moments).T))
    moved = transfer_s(step.bytes, disks)
    moved = np.maximum(moved, _operations_s(step, disks) - _access_s(step, disks))
    return total.followed_by(Moments(moved, moved**2))


def disk_busy_s(step: DiskOperation, disks: Sequence[Disk | None]) -> np.ndarray:
    """Return the mean time for which an operation occupies each of some disks. With `iops`, access times overlap."""
    operations_s = _operations_s(step, disks)
    flush_s = np.array([disk.fsync.mean() if step.sync and disk and disk.fsync else 0.0 for disk in disks])
    overlapping_s = np.maximum(operations_s, transfer_s(step.bytes, disks)) + flush_s
    return np.where(operations_s > 0.0, overlapping_s, disk_service_time(step, disks).mean)


def _operations_s(step: DiskOperation, disks: Sequence[Disk | None]) -> np.ndarray:
    """Return the time that the blocks of an operation need at each disk's `iops`; 0 without that limit."""
    blocks = max(math.ceil(step.bytes / BLOCK_BYTES), 1)
    return np.array([blocks / disk.iops if disk and disk.iops else 0.0 for disk in disks])


def _access_s(step: DiskOperation, disks: Sequence[Disk | None]) -> np.ndarray:
    is_accessed = bool(step.bytes) or not step.sync
    return np.array([disk.access.mean() if is_accessed and disk and disk.access else 0.0 for disk in disks])


def transfer_s(size_bytes: float, disks: Sequence[Disk | None]) -> np.ndarray:
    return np.array([size_bytes / d.bytes_per_s if d is not None and d.bytes_per_s else 0.0 for d in disks])


def same_node_mask(sender: InstanceLocations, receiver: InstanceLocations) -> np.ndarray:
    """Return a mask of the pairs on the same node, with shape (senders, receivers)."""
    return np.asarray((sender.node[:, None] == receiver.node[None, :]) & (sender.node[:, None] >= 0))


def usable_cores(service: Service, cores: float) -> float:
    """Return how many of `cores` an instance can use at once. An event loop uses at most one."""
    scheduler = service.instances[0].scheduler if service.instances else None
    at_once = 1 if isinstance(service.concurrency, EventLoop) else scheduler and scheduler.at_once
    return min(float(at_once), cores) if at_once else cores


def _repeated_time(once: Moments, retry: Retry | None, again: float, most: int) -> Moments:
    """Return the moments of the total time of up to `most` rounds, such as attempts of a call. Each round is followed
    by a backoff and another round with probability `again`."""
    if again == 1.0 and retry is None:
        return Moments(most * once.mean, most * once.variance + (most * once.mean) ** 2)
    rounds = most
    if again < 1.0:
        rounds = 1 if again == 0.0 else min(most, int(math.log(NEGLIGIBLE) / math.log(again)) + 1)
    total = once
    for number in range(rounds - 1, 0, -1):
        wait = Moments.zero(len(once.mean)) if retry is None else _backoff_moments(retry, number, len(once.mean))
        total = once.followed_by(wait.followed_by(total), again)
    return total


def _backoff_moments(retry: Retry, number: int, count: int) -> Moments:
    """Return the wait before retry `number` (1, 2 …), for `count` callers."""
    if retry.jitter == "decorrelated":
        mean, variance = _decorrelated_jitter_moments(retry.initial_s, retry.factor, retry.max_s)[
            min(number, SETTLED_WAITS) - 1
        ]
        return Moments.scaled(mean, variance, np.ones(count))
    mean, square = retry.wait_moments(number)
    return Moments.scaled(mean, max(square - mean**2, 0.0), np.ones(count))


@cache
def _decorrelated_jitter_moments(initial_s: float, factor: float, max_s: float) -> list[tuple[float, float]]:
    """Return the mean and variance of the first waits with decorrelated jitter.

    Each wait depends on the previous one, whose distribution is represented by quantiles.
    """
    shares, waits, found = (np.arange(QUANTILES) + 0.5) / QUANTILES, np.full(1, initial_s), []
    for _ in range(SETTLED_WAITS):
        waits = np.minimum(max_s, initial_s + np.outer(factor * waits - initial_s, shares)).ravel()
        found.append((float(waits.mean()), float(waits.var())))
        waits = np.sort(waits)[waits.size // (2 * QUANTILES) :: waits.size // QUANTILES]
    return found


def _callees_first(programs: Mapping[EndpointName, Sequence[Step]]) -> list[EndpointName]:
    """Return the endpoints with callees before their callers, or in any order if calls are cyclic.

    Calls made by behaviours do not count, since they may not happen.
    """
    calls = {name: [s.callee for s in walk_steps(steps) if isinstance(s, Call)] for name, steps in programs.items()}
    try:
        return list(TopologicalSorter(calls).static_order())
    except CycleError:
        return list(programs)


def _leader_positions(service: Service) -> list[int]:
    """Return the positions of the instances that may lead a replicated log at the start. A primary is the first."""
    if not isinstance(service.log, ReplicatedLog):
        return [0]
    return [position for position, one in enumerate(service.instances) if one.name in service.initial_leaders]
