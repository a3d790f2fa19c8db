"""Compute the mean demand of one execution of each handler: CPU time, disk operations and calls.

A step is weighted by how often it is reached, which is less often after a step that may fail. All branches of a
`parallel` count in full even if a join cancels them, which gives an upper bound and is noted.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.core.distributions import Distribution
from sim.model import CallPolicy, Model
from sim.model.steps.call import Call, analyse_call_with_retries, mean_attempts
from sim.model.steps.disk import DiskOperation
from sim.model.steps.enqueue import Enqueue
from sim.model.steps.items import items_by_handler
from sim.model.steps.send import SendCase
from sim.model.steps.server_cpu import cost_key, stated_costs, steps_with_cpu
from sim.model.steps.step import (
    NEVER_FAILS,
    EndpointName,
    FailureRate,
    FailureRates,
    Step,
    sequence_failure_rate,
    walk_steps,
)

MAX_ROUNDS = 10_000
_FULL_BATCHES = "batches are counted as full; smaller batches need more time for each item"
Hits = Mapping[tuple[str, EndpointName], float]
"""The hit ratio of callers' caches, by caller and callee. A missing entry is 0."""
CONVERGENCE_TOLERANCE = 1e-13
"""The fixed-point iteration stops when no probability changes by more than this value."""


@dataclass(slots=True)
class AnalysedCallEdge:
    """Calls along one edge with one policy. `client` is the service or source whose balancer picks the instance.

    `calls` and `attempts` are per execution of the caller, or per request of the source."""

    caller: str
    client: str
    service: str
    endpoint: str
    policy: CallPolicy
    calls: float = 0.0
    attempts: float = 0.0

    @property
    def callee(self) -> EndpointName:
        return self.service, self.endpoint


@dataclass(slots=True)
class HandlerDemand:
    """The mean demand of a handler per execution, including failed executions."""

    name: EndpointName
    failing: FailureRate
    cpu_s: float = 0.0
    """CPU demand in core-seconds, on a node of speed 1."""
    disk: list[tuple[float, DiskOperation]] = field(default_factory=list)
    """Each disk operation of the handler, as (expected number of executions, operation)."""
    work: list[tuple[float, SendCase]] = field(default_factory=list)
    """The number of sends into each channel per execution."""
    edges: list[AnalysedCallEdge] = field(default_factory=list)
    notes: dict[str, None] = field(default_factory=dict)
    """Distinct caveats that the handler's steps report about the accuracy of the computed demand."""
    executions: list[tuple[float, Step]] = field(default_factory=list)
    """Each step that the handler can reach, including nested steps, as (expected number of executions, step)."""
    cpu_s_by_cost: dict[int, float] = field(default_factory=dict)
    """The CPU demand of a call by its `cost_key`; empty unless some call has `server_cpu`."""

    def cpu_s_of(self, policy: CallPolicy) -> float:
        """Return the CPU demand of one attempt of a call with this policy."""
        return self.cpu_s_by_cost[cost_key(policy)] if self.cpu_s_by_cost else self.cpu_s

    @property
    def text(self) -> str:
        return ".".join(self.name)


@dataclass(frozen=True, slots=True)
class BackgroundWork:
    """What the demand of a handler depends on besides its own steps: batches, and the kinds of job in queues."""

    items: Mapping[EndpointName, int]
    channel_batches: Mapping[tuple[str, str], int]
    """The size of the batches of a channel's workers, by service and channel."""
    job_queues: Mapping[EndpointName, Enqueue]
    """The queues in which publishers name kinds of job."""

    @staticmethod
    def of(model: Model) -> BackgroundWork:
        pools = ((service.name, pool) for service in model.services for pool in service.workers)
        queues = (((s.name, e.name), step) for s in model.services if s.broker for e in s.endpoints for step in e.steps)
        return BackgroundWork(
            items_by_handler(model.services),
            {(name, channel): pool.batch.size for name, pool in pools if pool.batch for channel in pool.channels},
            {name: step for name, step in queues if isinstance(step, Enqueue) and step.job_deliveries},
        )

    def deliveries(self, queue: EndpointName, job: str, count: float, failing: FailureRates) -> list[AnalysedCallEdge]:
        """Return the deliveries of `count` jobs of one kind; none if the queue's own endpoint counts them."""
        if (step := self.job_queues.get(queue)) is None:
            return []
        edges = []
        for call, share, most in [entry[1:] for entry in step.job_deliveries if entry[0] == job] or step.deliveries:
            runs = count * share * mean_attempts(failing[call.callee], most)
            edges.append(AnalysedCallEdge(".".join(queue), queue[0], *call.callee, call.policy, runs, runs))
        return edges


def failing_endpoints(model: Model) -> dict[EndpointName, FailureRate]:
    """Return the probability that each endpoint fails by design, as a least fixed point if calls are cyclic.

    Only declared `fail` probabilities count: timeouts, full queues and crashes depend on the load or the time.
    """
    programs = {(s.name, e.name): e.steps for s in model.services for e in s.endpoints}
    found = dict.fromkeys(programs, NEVER_FAILS)
    for _ in range(MAX_ROUNDS):
        before = dict(found)
        for name, steps in programs.items():
            found[name] = sequence_failure_rate(steps, found)
        if all(abs(found[name].share - before[name].share) <= CONVERGENCE_TOLERANCE for name in found):
            break
    return found


def may_cancel_branches(model: Model, failing: FailureRates) -> bool:
    """Return whether any step may cancel parallel branches."""
    return any(step.may_cancel(failing) for service in model.services for step in walk_steps(service.steps))


def handler_demands(
    model: Model, failing: FailureRates, hits: Hits, counts_cancelled: bool = True
) -> dict[EndpointName, HandlerDemand]:
    """Return the mean resource demand of every endpoint. Parallel branches that may be cancelled count in full if
    `counts_cancelled` is set, and otherwise not at all."""
    found, jobs, costs = {}, BackgroundWork.of(model), stated_costs(model)
    for service in model.services:
        for endpoint in service.endpoints:
            name = (service.name, endpoint.name)
            handler = HandlerDemand(name, failing[name])
            _DemandAccumulator(handler, failing, hits, counts_cancelled, jobs).add_steps(endpoint.steps, 1.0)
            for key, cost in costs.get(name, {}).items():
                costed = HandlerDemand(name, failing[name], notes=handler.notes)
                steps = steps_with_cpu(endpoint.steps, *cost)
                _DemandAccumulator(costed, failing, hits, counts_cancelled, jobs).add_steps(steps, 1.0)
                handler.cpu_s_by_cost |= {0: handler.cpu_s, key: costed.cpu_s}
            found[name] = handler
    return found


def source_edges(
    name: str,
    mix: Mapping[EndpointName, float],
    policy: CallPolicy,
    failing: FailureRates,
    hits: Hits,
    _regions: Mapping[str, str] | None = None,
) -> list[AnalysedCallEdge]:
    """Return the calls that a traffic source makes to its target endpoints, with the mean number of calls and attempts
    per request. `_regions` has the region of the clients that call each copy of a store."""
    regions = _regions or {}
    edges = [
        AnalysedCallEdge(
            name,
            f"source {name}",
            *target,
            replace(policy, from_region=regions[target[0]]) if target[0] in regions else policy,
            share,
            missed * analyse_call_with_retries(failing[target], policy).attempts,
        )
        for target, share in mix.items()
        for missed in [share * (1.0 - hits.get((name, target), 0.0))]
    ]
    for copies in policy.mirror.parts if policy.mirror else ():
        share = copies.share * sum(mix.values())
        edges.append(
            AnalysedCallEdge(name, f"source {name}", copies.service, copies.endpoint, copies.policy, share, share)
        )
    return edges


class _DemandAccumulator:
    """Adds up a handler's steps; `reached` is how often a step is executed, per execution of the handler."""

    def __init__(
        self, handler: HandlerDemand, failing: FailureRates, hits: Hits, counts_cancelled: bool, jobs: BackgroundWork
    ) -> None:
        self.jobs, self.items = jobs, jobs.items.get(handler.name, 1)
        if self.items > 1:
            handler.notes[_FULL_BATCHES] = None
        self.handler = handler
        self.hits = hits
        self.failing = failing
        self.counts_cancelled = counts_cancelled
        self.known: dict[tuple[EndpointName, str], AnalysedCallEdge] = {}

    def add_steps(self, steps: Sequence[Step], reached: float) -> None:
        for step in steps:
            if reached > 0.0 and (self.counts_cancelled or not step.may_cancel(self.failing)):
                self.handler.executions.append((reached, step))
                step.add_demand(self, reached)
            reached *= 1.0 - step.failure_rate(self.failing).share

    def add_cpu(self, work: Distribution, reached: float) -> None:
        self.handler.cpu_s += reached * self._checked_mean(work, "cpu")

    def add_io(self, wait: Distribution, reached: float) -> None:
        """Check that the mean of an I/O wait is finite. Waiting adds no demand, because it uses no resource."""
        self._checked_mean(wait, "io")

    def add_disk(self, operation: DiskOperation, reached: float) -> None:
        self.handler.disk.append((reached, operation))

    def add_call(self, call: Call, reached: float) -> None:
        edge = self._call_edge(call)
        edge.calls += reached
        edge.attempts += (
            reached
            * self.cache_miss_share(call)
            * analyse_call_with_retries(self.failing[edge.callee], call.policy).attempts
        )
        self.handler.edges += self.jobs.deliveries(call.callee, call.policy.job, reached, self.failing)
        for mirror in call.policy.mirror.parts if call.policy.mirror else ():
            self.add_call(Call(mirror.service, mirror.endpoint, mirror.policy), reached * mirror.share)

    def cache_miss_share(self, call: Call) -> float:
        return 1.0 - self.hits.get((self.handler.text, call.callee), 0.0)

    def add_channel_work(self, case: SendCase, reached: float) -> None:
        self.handler.work.append((reached, case))
        size = self.jobs.channel_batches.get((case.service, case.channel), 1)
        if size > 1:
            self.add_caveat(_FULL_BATCHES)
        self.items *= size
        self.add_steps(case.work, reached / size)
        self.items //= size

    def add_caveat(self, what: str) -> None:
        self.handler.notes[what] = None

    def _checked_mean(self, distribution: Distribution, kind: str) -> float:
        if math.isinf(distribution.mean()):
            self.add_caveat(f"a {kind} step has an infinite mean; the longer the run, the higher the measured mean")
        return distribution.mean()

    def _call_edge(self, step: Call) -> AnalysedCallEdge:
        key = ((step.service, step.endpoint), repr(step.policy))
        if key not in self.known:
            edge = AnalysedCallEdge(self.handler.text, self.handler.name[0], step.service, step.endpoint, step.policy)
            self.known[key] = edge
            self.handler.edges.append(edge)
        return self.known[key]
