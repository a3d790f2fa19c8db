"""Times at no contention: how long a handler and a request take when they have every core and worker to themselves.

Queues are empty and cores free; messages take the network's latency, a burst runs at its node's speed (but never on
more than one core, nor on more than the instance's share of one), a call that fails by design is tried again after its
back-off. Instances are met as often as the balancing policy would at low load.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from graphlib import CycleError, TopologicalSorter
from typing import Any

import numpy as np

from sim.core.distributions import Distribution
from sim.model import CallPolicy, Disk, EventLoop, Model, Retry, Service, Source
from sim.model.steps.call import Call
from sim.model.steps.disk import DiskOperation
from sim.model.steps.step import EndpointName, FailingOf, Step, failing_steps, walk
from sim.scenario.analysis.locality import Reach
from sim.scenario.analysis.moments import Moments, kth, mixed
from sim.scenario.analysis.network_latency import Wires
from sim.scenario.analysis.placement import Seats

MOST_ROUNDS = 200
SETTLED = 1e-9
"""Calls that go in circles are followed until no mean changes by more than this share of it."""
NEGLIGIBLE = 1e-15
SETTLED_WAITS, QUANTILES = 30, 200
"""Waits with decorrelated jitter after which the next ones are distributed alike."""


class NoContention:
    """Residence times of all endpoints and latencies of calls. `residence` holds, an endpoint, the Moments of its
    handler's time on each instance of its service."""

    def __init__(self, model: Model, failing: FailingOf) -> None:
        self.failing = failing
        self.wires = Wires(model)
        self.reach = Reach(model, self.wires)
        self.same_node = model.network.same_node
        self.sizes = {
            (s.name, e.name): (e.request_bytes, e.response_bytes) for s in model.services for e in s.endpoints
        }
        """Bytes of requests and responses."""
        self.seats = {service.name: self._seats(service, model) for service in model.services}
        programs = {(s.name, e.name): e.steps for s in model.services for e in s.endpoints}
        self.residence = {name: Moments.zero(len(self.seats[name[0]].site)) for name in programs}
        self._asked: set[EndpointName] = set()
        self._settle(programs)

    def latency(self, source: Source, mix: Mapping[EndpointName, float]) -> Moments:
        """Of a request of the source, shape (1,)."""
        client, places = self.client(source), np.array([*source.sites.values()] or [1.0])
        found = mixed(list(mix.values()), [self.call(client, target, source.policy) for target in mix])
        return Moments(np.array([places @ found.mean]), np.array([places @ found.second]))

    def held_s(self, service: str, steps: Sequence[Step]) -> float:
        """How long some steps take in a service, on average over its instances."""
        return float(_Place(self, self.seats[service]).steps(steps).mean.mean())

    def client(self, source: Source) -> Seats:
        """Where a source's requests come from."""
        sites = [self.wires.number[site] for site in source.sites] or [-1]
        return Seats(np.array(sites), np.full(len(sites), -1), np.ones(len(sites)))

    def attempt(self, caller: Seats, callee: EndpointName, policy: CallPolicy) -> Moments:
        """From an attempt's start to its answer, for each of the caller's instances."""
        to = self.seats[callee[0]]
        weights = self.reach.of(caller, callee, to, policy)
        request_bytes, response_bytes = self.sizes[callee]
        away, back = self._hop(caller, to, request_bytes), self._hop(to, caller, response_bytes)
        residence = self.residence[callee]
        self._asked.add(callee)
        mean = away[0] + residence.mean + back[0].T
        variance = away[1] + residence.variance + back[1].T
        if weights.ndim > 1:
            return Moments((mean * weights).sum(axis=1), ((variance + mean**2) * weights).sum(axis=1))
        return Moments(mean @ weights, (variance + mean**2) @ weights)

    def _settle(self, programs: Mapping[EndpointName, Sequence[Any]]) -> None:
        """One round suffices where callees stand before their callers; circles take more."""
        order = _callees_first(programs)
        for _ in range(MOST_ROUNDS):
            before, too_early = {}, []
            self._asked.clear()
            for name in order:
                before[name] = self.residence[name].mean
                self.residence[name] = _Place(self, self.seats[name[0]]).steps(programs[name])
                too_early += [name] * (name in self._asked)
            if all(np.allclose(self.residence[n].mean, before[n], rtol=SETTLED, atol=0.0) for n in too_early):
                return

    def call(self, caller: Seats, callee: EndpointName, policy: CallPolicy) -> Moments:
        """With its retries."""
        attempt, retry = self.attempt(caller, callee, policy), policy.retry
        if retry is None or "error" not in retry.on:
            return attempt
        failing = self.failing[callee]
        mended = _chain(attempt, retry, failing.passing, retry.attempts)
        if failing.lasting == 0.0:
            return mended
        lasting = _chain(attempt, retry, 1.0, retry.attempts)
        return mixed((1.0 - failing.lasting, failing.lasting), (mended, lasting))

    def _seats(self, service: Service, model: Model) -> Seats:
        nodes = {node.name: (number, node) for number, node in enumerate(model.nodes)}
        rows = []
        for instance in service.instances:
            number, node = nodes[instance.node]
            speed = min(1.0, node.cores if instance.is_limited else instance.cores, node.cores) * node.speed
            rows.append((self.wires.number[node.site], number, 1.0 / speed))
        site, number_of, burst_s = zip(*rows, strict=True)
        disks = tuple(model.nodes[number].disk for number in number_of)
        return Seats(np.array(site), np.array(number_of), np.array(burst_s), disks)

    def _hop(self, sender: Seats, receiver: Seats, size_bytes: float) -> tuple[np.ndarray, np.ndarray]:
        """Mean and variance of a message's time on its way, shape (senders, receivers)."""
        way = self.wires.way(sender.site, receiver.site)
        outside = (sender.site[:, None] < 0) | (receiver.site[None, :] < 0)
        mean = np.where(outside, 0.0, way.mean_s + 8.0 * size_bytes * way.s_per_bit)
        variance = np.where(outside, 0.0, way.variance_s2)
        if self.same_node is not None:
            same = on_one_node(sender, receiver)
            mean = np.where(same, self.same_node.mean(), mean)
            variance = np.where(same, self.same_node.variance(), variance)
        return mean, variance


@dataclass(frozen=True, slots=True)
class _Place:
    """What steps ask for the times of (`sim.model.steps.step.Place`)."""

    of: NoContention
    seats: Seats

    def nothing(self) -> Moments:
        return Moments.zero(len(self.seats.site))

    def steps(self, steps: Sequence[Step]) -> Moments:
        rest = self.nothing()
        for step in reversed(steps):
            rest = step.time(self).then(rest, 1.0 - step.failing(self.of.failing).share)
        return rest

    def burst(self, work: Distribution) -> Moments:
        return Moments.of(work.mean(), work.variance(), self.seats.burst_s)

    def wait(self, wait: Distribution) -> Moments:
        return Moments.of(wait.mean(), wait.variance(), np.ones(len(self.seats.site)))

    def disk(self, operation: DiskOperation) -> Moments:
        return operation_time(operation, self.seats.disks)

    def call(self, call: Call) -> Moments:
        return self.of.call(self.seats, call.callee, call.policy)

    def join(self, branches: Sequence[Moments], need: int) -> Moments:
        return kth(branches, need)

    def one_of(self, weights: Sequence[float], branches: Sequence[Moments]) -> Moments:
        return mixed(weights, branches)

    def turns(self, steps: Sequence[Step], most: int) -> Moments:
        return _chain(self.steps(steps), None, 1.0 - failing_steps(steps, self.of.failing).share, most)


def operation_time(step: DiskOperation, disks: Sequence[Disk | None]) -> Moments:
    """Of an operation on each of some disks, when nobody stands before it."""
    total = Moments.zero(len(disks))
    for law in ("access", "fsync") if step.sync and step.bytes else ("fsync",) if step.sync else ("access",):
        laws = [getattr(disk, law) for disk in disks]
        moments = [(of.mean(), of.variance() + of.mean() ** 2) if of is not None else (0.0, 0.0) for of in laws]
        total = total.then(Moments(*np.array(moments).T))
    moved = transfer_s(step.bytes, disks)
    return total.then(Moments(moved, moved**2))


def transfer_s(size_bytes: float, disks: Sequence[Disk | None]) -> np.ndarray:
    return np.array([size_bytes / d.bytes_per_s if d is not None and d.bytes_per_s else 0.0 for d in disks])


def on_one_node(sender: Seats, receiver: Seats) -> np.ndarray:
    """Mask of shape (senders, receivers)."""
    return np.asarray((sender.node[:, None] == receiver.node[None, :]) & (sender.node[:, None] >= 0))


def cores_of(service: Service, cores: float) -> float:
    """What an instance may use of its node: an event loop at most one core."""
    scheduler = service.instances[0].scheduler if service.instances else None
    at_once = 1 if isinstance(service.concurrency, EventLoop) else scheduler and scheduler.at_once
    return min(float(at_once), cores) if at_once else cores


def _chain(once: Moments, retry: Retry | None, again: float, most: int) -> Moments:
    """Up to `most` rounds, each followed by another with probability `again`, after the retry's back-off if any."""
    if again == 1.0 and retry is None:
        return Moments(most * once.mean, most * once.variance + (most * once.mean) ** 2)
    rounds = most
    if again < 1.0:
        rounds = 1 if again == 0.0 else min(most, int(math.log(NEGLIGIBLE) / math.log(again)) + 1)
    total = once
    for number in range(rounds - 1, 0, -1):
        wait = Moments.zero(len(once.mean)) if retry is None else _backoff(retry, number, len(once.mean))
        total = once.then(wait.then(total), again)
    return total


def _backoff(retry: Retry, number: int, count: int) -> Moments:
    """The wait before retry `number` (1, 2 …), for `count` callers."""
    if retry.jitter == "decorrelated":
        mean, variance = _decorrelated(retry.initial_s, retry.factor, retry.max_s)[min(number, SETTLED_WAITS) - 1]
        return Moments.of(mean, variance, np.ones(count))
    if retry.initial_s == 0.0:
        return Moments.zero(count)
    grown = math.log(retry.initial_s) + (number - 1) * math.log(retry.factor)
    base = math.exp(grown) if grown < math.log(retry.max_s) else retry.max_s
    least, most = retry.spread
    return Moments.of(base * (least + most) / 2.0, (base * (most - least)) ** 2 / 12.0, np.ones(count))


@cache
def _decorrelated(initial_s: float, factor: float, max_s: float) -> list[tuple[float, float]]:
    """Mean and variance of the first waits with decorrelated jitter. Each depends on the one before, of which some
    quantiles stand for all."""
    shares, waits, found = (np.arange(QUANTILES) + 0.5) / QUANTILES, np.full(1, initial_s), []
    for _ in range(SETTLED_WAITS):
        waits = np.minimum(max_s, initial_s + np.outer(factor * waits - initial_s, shares)).ravel()
        found.append((float(waits.mean()), float(waits.var())))
        waits = np.sort(waits)[waits.size // (2 * QUANTILES) :: waits.size // QUANTILES]
    return found


def _callees_first(programs: Mapping[EndpointName, Sequence[Step]]) -> list[EndpointName]:
    """The endpoints with callees before their callers; where calls go in circles, in any order. Calls of behaviours do
    not count, since there may be none."""
    calls = {name: [s.callee for s in walk(steps) if isinstance(s, Call)] for name, steps in programs.items()}
    try:
        return list(TopologicalSorter(calls).static_order())
    except CycleError:
        return list(programs)
