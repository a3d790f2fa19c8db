"""Collect the reasons of a run's failures when it has ended.

The kernel records only the outcome of an attempt. But each compiled step, limit and filter declares the reasons for
which it can fail, and most calls have one candidate for an outcome. Where several remain, all of them are named.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from sim.engine.observed.failure_origins import BARRED, FailureOrigin, NotedFailure
from sim.engine.observed.incidents import OUT_OF_MEMORY
from sim.engine.observed.journal import RESTARTED, TRUTH
from sim.engine.observed.run import CALLS, Gauge, Scope
from sim.engine.tables.call_filters import resolve_call_filters
from sim.engine.tables.lowered import CallEdge
from sim.model import Service
from sim.model.limits import LIMITS
from sim.model.limits.fixed import FixedLimit
from sim.model.machines import Threads
from sim.model.reasons import Reason, Reasons, merged
from sim.model.steps.effects.effect import Undo
from sim.model.steps.step import calls_in, walk_steps

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

SERVER_OUTCOMES = {"reset": "killed", "refused": "refused"}
"""How an instance counts the attempts that end with these outcomes because its process has ended."""


class _Downtime(NamedTuple):
    from_s: float
    to_s: float
    reason: Reason


class FailureReasons:
    """The reasons of one run's failures, for its counters and (as a `ReasonLookup`) for its traced attempts."""

    def __init__(self, cluster: Cluster, scopes: Sequence[Scope], gauges: Sequence[Gauge]) -> None:
        self._cluster, self._notes, self._tables = cluster, cluster._failure_notes, cluster.env.tables
        self._scopes, self.gauges = scopes, gauges
        self._possible: dict[tuple[int, str], Reasons] = {}

    def origins(self) -> tuple[FailureOrigin, ...]:
        """Return the reasons for each call and outcome that occurred."""
        edges, found, passed_on = self._tables.edges, [], defaultdict[str, list[Reason]](list)
        for (edge, reason, is_passed_on), count in self._notes.counts.items():
            if is_passed_on:
                passed_on[edges[edge].name].append(self._notes.with_texts(reason))
            else:
                found.append(FailureOrigin(edges[edge].name, "error", (self._notes.with_texts(reason),), count))
        for scope in (scope for scope in self._scopes if scope.kind in CALLS):
            for outcome, reasons in self._of_call(scope, passed_on[scope.name]):
                found += [FailureOrigin(scope.name, outcome, reasons)] if reasons else []
        return tuple(found)

    def _of_call(self, call: Scope, passed_on: Sequence[Reason]) -> Iterator[tuple[str, Reasons]]:
        def possible(outcome: str) -> Reasons:
            return merged(reason for edge in self._edge_rows[call.name] for reason in self.possible(edge, outcome))

        if call.attempts.get("error") or call.total.outcomes.get("error"):
            yield "error", possible("error") or merged(passed_on) or (Reason("unrecorded"),)
        if call.attempts.get("shed"):
            yield from ((outcome, possible(outcome)) for outcome in ("shed", BARRED))
        if call.attempts.get("unavailable"):
            yield "unavailable", possible("unavailable")
        for outcome in filter(call.attempts.get, SERVER_OUTCOMES):
            yield outcome, self.process_endings(self._tables.services[call.call.to.service], outcome)

    @cached_property
    def _edge_rows(self) -> dict[str, list[int]]:
        rows = defaultdict(list)
        for row, edge in enumerate(self._tables.edges):
            rows[edge.name].append(row)
        return rows

    # Errors and rejections

    def noted(self, mark: int) -> NotedFailure | None:
        if mark not in self._notes.traced:
            return None
        reason, is_passed_on = self._notes.traced[mark]
        return NotedFailure((self._notes.with_texts(reason),), is_passed_on)

    def possible(self, edge: int, outcome: str) -> Reasons:
        if (edge, outcome) not in self._possible:
            call = self._tables.edges[edge]
            service = self._tables.services[call.service]
            source = {
                "error": self._of_steps,
                "shed": self._of_limits,
                BARRED: self._of_filters,
                "unavailable": self._of_carriers,
            }[outcome]
            reasons = (one for one in source(call, service) if (service.name, one.kind) not in self._notes.ruled_out)
            self._possible[edge, outcome] = merged(reasons)
        return self._possible[edge, outcome]

    def is_optional(self, edge: int) -> bool:
        call = self._tables.edges[edge]
        return (call.caller.client, call.service) in self._optional_pairs

    @cached_property
    def _optional_pairs(self) -> set[tuple[str, str]]:
        calls = [(one.name, call) for one in self._tables.model.services for call in calls_in(one.steps)]
        required = {(caller, call.service) for caller, call in calls if not call.optional}
        return {(caller, call.service) for caller, call in calls} - required

    def _of_steps(self, call: CallEdge, service: Service) -> Iterator[Reason]:
        endpoints = (one for version in service.versions for one in version.endpoints if one.name == call.endpoint)
        found = (reason for one in endpoints for step in walk_steps(one.steps) for reason in step._own_reasons())
        yield from (reason for reason in found if reason.kind != "barrier" or reason.subject in self._barriers)
        if service.name in self._cluster._services_with_errors:
            yield Reason("injected")

    @cached_property
    def _barriers(self) -> set[str]:
        """The effects that fail once they have been undone."""
        steps = (step for service in self._tables.model.services for step in walk_steps(service.steps))
        return {step.name for step in steps if isinstance(step, Undo) and step.has_barrier}

    def _of_limits(self, call: CallEdge, service: Service) -> Iterator[Reason]:
        for version in service.versions:
            own = [reason for use in version.limits for reason in LIMITS[use.name]._reasons(use.params)]
            yield from own
            workers = version.concurrency
            is_bounded = isinstance(workers, Threads) and workers.queue is not None
            can_fill = isinstance(workers, Threads) and (workers.queue == 0 or self._has_queued(service))
            is_semaphore = any(use.name == FixedLimit.name for use in version.limits)  # the queue is that limit's
            if is_bounded and (can_fill or not own) and not is_semaphore:
                yield self._notes.queue_reasons.get(service.name, Reason("queue_full"))

    def _has_queued(self, service: Service) -> bool:
        names = {one.name for one in service.all_instances}
        return any(one.queue_mean > 0.0 for one in self.gauges if one.kind == "instance" and one.name in names)

    def _of_filters(self, call: CallEdge, service: Service) -> Iterator[Reason]:
        filters = resolve_call_filters(call.policy, service.has_canaries)
        found = [reason for kind, params in filters for reason in kind._reasons(params)]
        row = list(self._tables.services).index(service.name)
        found += [Reason("function_limit")] if self._tables.state["service"][row]["function_slots"] else []
        others = [reason for reason in found if reason.kind != "breaker"]
        return iter(others if others and self._breaker_stayed_closed(call) else found)

    def _of_carriers(self, call: CallEdge, service: Service) -> Iterator[Reason]:
        """Traffic `over` long-lived connections has no server while its client is disconnected, even if all are up."""
        if call.is_root and any(one.over and one.name == call.caller.client for one in self._tables.model.sources):
            yield Reason("disconnected")

    def _breaker_stayed_closed(self, call: CallEdge) -> bool:
        """Return whether that is known. A caller that restarts forgets its rejections, and a sampled run logs none."""
        caller = self._tables.services.get(call.caller.client)
        has_restarted = caller is not None and any(one.name in self._downtimes for one in caller.all_instances)
        opened = ("breaker_open", call.service, call.client)
        has_opened = any((line.event, line.subject, line.detail) == opened for line in self._cluster.journal)
        return not (has_opened or has_restarted or self._cluster.env.skipped_s)

    # Processes that have ended

    def ended(self, instance: str, from_s: float, to_s: float) -> Reasons:
        periods = self._downtimes.get(instance, ())
        return tuple(one.reason for one in periods if one.from_s <= to_s and from_s <= one.to_s)[:1]

    def process_endings(self, service: Service, outcome: str) -> Reasons:
        """Return why the processes ended at those instances that have reset or refused attempts."""
        struck = (one.name for one in service.all_instances if one.name in self._struck[outcome])
        found = merged(one.reason for name in struck for one in self._downtimes.get(name, ()))
        has_ended = any(one.name in self._downtimes for one in service.all_instances)
        return found if found or has_ended else (Reason(f"connection_{outcome}"),)

    @cached_property
    def _struck(self) -> dict[str, set[str]]:
        instances = [scope for scope in self._scopes if scope.kind == "instance"]
        return {
            outcome: {one.name for one in instances if one.total.outcomes.get(counted)}
            for outcome, counted in SERVER_OUTCOMES.items()
        }

    @cached_property
    def _downtimes(self) -> dict[str, list[_Downtime]]:
        """The periods in which each instance was stopping or down, from the journal."""
        killed = {(name, start_s) for name, start_s, _ in self._cluster.episodes}
        probed = {(line.subject, line.time_s) for line in self._cluster.journal if line.event == RESTARTED}
        found = defaultdict[str, list[_Downtime]](list)
        for time_s, _, event, name, _ in (line for line in self._cluster.journal if line.component == TRUTH):
            is_down = name in found and found[name][-1].to_s == math.inf
            if event == "up" and is_down:
                found[name][-1] = found[name][-1]._replace(to_s=time_s)
            elif event in ("stopping", "down") and not is_down:
                kind = "stopped" if event == "stopping" else "crashed"
                kind = "probe_restart" if (name, time_s) in probed else kind
                kind = "out_of_memory" if (name + OUT_OF_MEMORY, time_s) in killed else kind
                found[name].append(_Downtime(time_s, math.inf, Reason(kind)))
        return dict(found)
