"""Check by measurement that a changed system still does its work: as many jobs and writes for each request served.

Totals would mislead, since a fix may rightly remove retries, redeliveries or rejected requests, and the work that they
caused. So each handler's rate of jobs and writes before the change predicts how many there should be after it.
"""

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from sim.accounting.settings import written_steps
from sim.core.names import Endpoint
from sim.engine.observed.flow_scopes import flows_of_run
from sim.engine.observed.run import CALLS, Counts, Run
from sim.model.steps.transaction import TRANSACTION_ENDPOINT
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.variants.shards import group_of
from sim.search.causes.proposals import READS

TOLERATED_SHARE, TOLERATED_DEVIATIONS = 0.05, 2.0
"""A shortfall counts if it exceeds this share of the expected items, and this many of their standard deviations."""
REPEATING_STEPS = ("lock", "transaction", "saga", "two_phase_commit", "relay")
"""Steps that repeat or undo writes after a conflict or a failure, so that fewer writes can mean less waste."""


class Output(NamedTuple):
    """The jobs or writes that one producer hands to one destination."""

    producer: str
    """An endpoint; or a service, for its Go channels."""
    destination: str
    """Such as `jobs for celery`. Work may move between its queues, and between its producers."""


class _Tally:
    """The work in some runs, summed over them."""

    def __init__(self, form: ScenarioForm, runs: Sequence[Run]) -> None:
        self.form = form
        self.started, self.served = Counter[str](), Counter[str]()
        """The executions of each producer, and the distinct requests and jobs that it served successfully."""
        self.offered, self.accepted = Counter[Output](), Counter[Output]()
        for run in runs:
            self._add_producers(run)
            for output, offered, accepted in self._outputs(run):
                self.offered[output] += offered
                self.accepted[output] += accepted

    def _add_producers(self, run: Run) -> None:
        received = Counter[str]()  # a retry or a redelivery is a new execution, but the same call or job
        for scope in run.scopes:
            if scope.kind == "call":
                received[str(scope.call.to)] += _successes(scope.total)
        for name, scope in flows_of_run(run).items():
            received.update(dict.fromkeys(map(str, name.handlers), _successes(scope.total)))
        for scope in run.scopes:
            if scope.kind in ("endpoint", "service"):
                self.started[scope.name] += scope.total.offered
                successes = _successes(scope.total)
                self.served[scope.name] += min(successes, received.get(scope.name, successes))

    def _outputs(self, run: Run) -> Iterator[tuple[Output, int, int]]:
        for scope in run.scopes:
            if scope.kind in CALLS and (destination := self._destination(scope.call.caller.client, scope.call.to)):
                yield Output(str(scope.call.caller), destination), scope.total.offered, _successes(scope.total)
        for name, scope in flows_of_run(run).items():
            if (service := Endpoint.parse(name.origin).service) in self.form.services and scope.kind == "flow":
                yield Output(service, f"jobs for {name.origin}"), scope.total.offered, scope.total.offered

    def _destination(self, client: str, to: Endpoint) -> str:
        """Return what a call hands to a store, or "" if its number is no measure of the work done."""
        name = group_of(self.form.given, to.service)
        store = self.form.stores.get(to.service) or self.form.stores.get(name)
        if store is None or client not in self.form.services:
            return ""
        if {"queues", "topics"} & store.parameters.keys():
            return f"jobs for {name}"
        is_cache = "memory" in store.parameters  # it is written after a miss, so better caching means fewer writes
        is_write = to.name not in (*READS, TRANSACTION_ENDPOINT) and not is_cache
        return f"writes to {name}" if is_write else ""

    def rate(self, output: Output) -> float:
        """Return a lower bound on the items for each request that their producer serves."""
        served, started = self.served[output.producer], self.started[output.producer]
        if not started or not self._has_steady_rate(output):
            return 0.0
        return min(self.offered[output] / started, self.accepted[output] / served if served else math.inf)

    def _has_steady_rate(self, output: Output) -> bool:
        if not output.destination.startswith("writes"):
            return True
        service = self.form.services[Endpoint.parse(output.producer).service]
        is_batched = service.batch or any(keys.get("batch") for keys in service.consume.values())
        return not is_batched and all(step.kind not in REPEATING_STEPS for step in written_steps(service.given, ""))


def _successes(counts: Counts) -> int:
    return counts.outcomes.get("ok", 0)


def lost_work(form: ScenarioForm, before: Sequence[Run], after: Sequence[Run]) -> str:
    """Return a clause about the jobs or writes that a change has dropped, or "" if it does the same work."""
    old, new = _Tally(form, before), _Tally(form, after)
    expected, done = dict[str, float](), Counter[str]()
    for output in old.offered:
        amount = old.rate(output) * new.served[output.producer]
        expected[output.destination] = expected.get(output.destination, 0.0) + amount
    for output, count in new.accepted.items():
        done[output.destination] += count
    for destination, amount in expected.items():
        if amount - done[destination] > max(TOLERATED_SHARE * amount, TOLERATED_DEVIATIONS * math.sqrt(amount)):
            made, needed = done[destination] / len(after), amount / len(after)
            return f"it makes only {made:,.0f} of {needed:,.0f} {destination} per run"
    return ""
