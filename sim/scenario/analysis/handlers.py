"""Compute the mean demand of one execution of each handler: CPU time, disk operations and calls.

A step is weighted by how often it is reached, which is less often after a step that may fail. All branches of a
`parallel` count in full even if a join cancels them, which gives an upper bound and is noted.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from sim.core.distributions import Distribution
from sim.model import CallPolicy, Model
from sim.model.steps.call import Call, with_retries
from sim.model.steps.disk import DiskOperation
from sim.model.steps.send import Case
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
Hits = Mapping[tuple[str, EndpointName], float]
"""The hit ratio of callers' caches, by caller and callee. A missing entry is 0."""
CONVERGENCE_TOLERANCE = 1e-13
"""The fixed-point iteration stops when no probability changes by more than this value."""


@dataclass(slots=True)
class CallEdge:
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
    work: list[tuple[float, Case]] = field(default_factory=list)
    """The number of sends into each channel per execution."""
    edges: list[CallEdge] = field(default_factory=list)
    notes: dict[str, None] = field(default_factory=dict)
    """Caveats that the steps report about these sums, each once."""

    @property
    def text(self) -> str:
        return ".".join(self.name)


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
    """Return the demand of every endpoint. `counts_cancelled` counts cancellable branches in full, or else not at
    all."""
    found = {}
    for service in model.services:
        for endpoint in service.endpoints:
            name = (service.name, endpoint.name)
            handler = HandlerDemand(name, failing[name])
            _DemandAccumulator(handler, failing, hits, counts_cancelled).steps(endpoint.steps, 1.0)
            found[name] = handler
    return found


def source_edges(
    name: str, mix: Mapping[EndpointName, float], policy: CallPolicy, failing: FailureRates, hits: Hits
) -> list[CallEdge]:
    """Return the edges of a source, with calls and attempts per request."""
    edges = [
        CallEdge(
            name, f"source {name}", *target, policy, share, missed * with_retries(failing[target], policy).attempts
        )
        for target, share in mix.items()
        for missed in [share * (1.0 - hits.get((name, target), 0.0))]
    ]
    copies = policy.mirror
    if copies is not None:
        share = copies.share * sum(mix.values())
        edges.append(CallEdge(name, f"source {name}", copies.service, copies.endpoint, copies.policy, share, share))
    return edges


class _DemandAccumulator:
    """Adds up a handler's steps; `reached` is how often a step is executed, per execution of the handler."""

    def __init__(self, handler: HandlerDemand, failing: FailureRates, hits: Hits, counts_cancelled: bool) -> None:
        self.handler = handler
        self.hits = hits
        self.failing = failing
        self.counts_cancelled = counts_cancelled
        self.known: dict[tuple[EndpointName, str], CallEdge] = {}

    def steps(self, steps: Sequence[Step], reached: float) -> None:
        for step in steps:
            if reached > 0.0 and (self.counts_cancelled or not step.may_cancel(self.failing)):
                step.demand(self, reached)
            reached *= 1.0 - step.failing(self.failing).share

    def cpu(self, work: Distribution, reached: float) -> None:
        self.handler.cpu_s += reached * self._checked_mean(work, "cpu")

    def io(self, wait: Distribution, reached: float) -> None:
        """Only check that the mean is finite: waiting uses no station."""
        self._checked_mean(wait, "io")

    def disk(self, operation: DiskOperation, reached: float) -> None:
        self.handler.disk.append((reached, operation))

    def call(self, call: Call, reached: float) -> None:
        edge = self._call_edge(call)
        edge.calls += reached
        edge.attempts += reached * self.missed(call) * with_retries(self.failing[edge.callee], call.policy).attempts
        mirror = call.policy.mirror
        if mirror is not None:
            self.call(Call(mirror.service, mirror.endpoint, mirror.policy), reached * mirror.share)

    def missed(self, call: Call) -> float:
        return 1.0 - self.hits.get((self.handler.text, call.callee), 0.0)

    def work(self, case: Case, reached: float) -> None:
        self.handler.work.append((reached, case))
        self.steps(case.work, reached)

    def note(self, what: str) -> None:
        self.handler.notes[what] = None

    def _checked_mean(self, distribution: Distribution, kind: str) -> float:
        if math.isinf(distribution.mean()):
            self.note(f"a {kind} step has an infinite mean; the longer the run, the higher the measured mean")
        return distribution.mean()

    def _call_edge(self, step: Call) -> CallEdge:
        key = ((step.service, step.endpoint), repr(step.policy))
        if key not in self.known:
            edge = CallEdge(self.handler.text, self.handler.name[0], step.service, step.endpoint, step.policy)
            self.known[key] = edge
            self.handler.edges.append(edge)
        return self.known[key]
