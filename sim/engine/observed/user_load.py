"""Convert the throughput of a service into the user load that it stands for.

While all calls succeed, that is the throughput of the users. Otherwise the forced-flow law applies (Denning & Buzen,
ACM Computing Surveys 10(3), 1978): a service that completes half of the calls that the offered load needs from it
carries half of that load, however many calls are rejected or retried on the way.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import cached_property

from sim.core.names import BacklogName, Endpoint, _FlowName
from sim.core.station_kinds import ComputedLimit
from sim.engine.observed.run import CALLS, Run, Scope

LOST_SHARE, IN_FLIGHT = 0.03, 10
"""Calls fall behind if more than this share of them, plus this number, do not succeed within the measured time."""
MAX_DEPTH = 64
REJECTED = ("shed", "refused", "lost")


def falls_behind(run: Run, scope: Scope) -> bool:
    """Return whether a notable share of some requests failed, or were still waiting when the measurement ended."""
    return scope.throughput_per_s * run.measured_s < (1.0 - LOST_SHARE) * scope.cohort.offered - IN_FLIGHT


def admitted_requests(scope: Scope) -> int:
    """Return the number of measured requests that a server did not reject."""
    return scope.cohort.offered - sum(scope.cohort.outcomes[outcome] for outcome in REJECTED)


class UserLoad:
    """The flow of user requests through the endpoints of some runs. Rates are per second, as means over the runs.

    `declared_attempts` returns (caller, callee, attempts per execution of the caller) as the scenario declares them.
    It is only called if failures distort the measured numbers.
    """

    def __init__(
        self, runs: Sequence[Run], declared_attempts: Callable[[], Iterable[tuple[str, str, float]]] = tuple
    ) -> None:
        self.runs = runs
        self._measured, self._declared_attempts = [run for run in runs if run.measured_s > 0.0], declared_attempts
        self.offered_per_s = sum(self._rates("source", lambda run, scope: scope.cohort.offered).values())
        self._behind = {
            (scope.kind, scope.name)
            for run in self._measured
            for scope in run.scopes
            if scope.kind in (*CALLS, "endpoint", "queue", "done") and falls_behind(run, scope)
        }

    @property
    def keeps_up(self) -> bool:
        """Whether nearly all calls and messages succeeded."""
        return not self._behind

    def endpoints_of(self, services: Collection[str]) -> list[str]:
        return [name for service in services for name in self._endpoints_by_service.get(service, ())]

    def completed_per_s(self, endpoints: Collection[str], work: Mapping[str, float] | None = None) -> float:
        """Return the user load whose calls some endpoints completed, successfully or not. `work` weights the endpoints.
        The result exceeds the offered load if they also completed retries of calls that had timed out."""
        return self._as_user_load(self._completed, endpoints, work)

    def admitted_per_s(self, endpoints: Collection[str]) -> float:
        """Return the user load whose calls some endpoints admitted."""
        return self._as_user_load(self._admitted, endpoints)

    def arrived_per_s(self, endpoints: Collection[str]) -> float:
        """Return the user load whose calls reached some endpoints."""
        return self._as_user_load(self._arrived, endpoints)

    def answered_per_s(self, calls: Iterable[tuple[Scope, float]]) -> float:
        """Return the user load for which some calls stand, each given with its answered attempts per second in one of
        the runs."""
        if self.keeps_up:
            return self._succeeded_per_s
        pairs = [(self._ends(scope), per_s) for scope, per_s in calls]
        needed = sum(self._attempts.get(ends, 0.0) * self.needed_per_s.get(ends[0], 1.0) for ends in dict(pairs))
        answered = sum(per_s for _, per_s in pairs) / len(self._measured)
        return self.offered_per_s * answered / needed if needed > 0.0 else math.nan

    def saturation_per_s(self, limit: ComputedLimit) -> float:
        """Return the user load at which the calls to a limit's endpoints saturate it; nan if there were none."""
        needed = sum(self.needed_per_s.get(name, 0.0) for name in limit.endpoints)
        return self.offered_per_s * limit.rate_per_s / (limit.utilization * needed) if needed else math.nan

    @cached_property
    def needed_per_s(self) -> dict[str, float]:
        """The requests that each endpoint would get at the offered load if nothing were overloaded."""
        if self.keeps_up:
            return self._arrived
        needed = dict.fromkeys(self._arrived, 0.0)
        for _ in range(MAX_DEPTH):
            before, needed = needed, dict.fromkeys(needed, 0.0)
            for (caller, callee), attempts in self._attempts.items():
                needed[callee] += attempts * before.get(caller, 1.0)
            if needed == before:
                break
        return needed

    def _as_user_load(
        self, rates: Mapping[str, float], endpoints: Collection[str], work: Mapping[str, float] | None = None
    ) -> float:
        if self.keeps_up:
            return self._succeeded_per_s
        weights = {name: (work or {}).get(name, math.nan) for name in endpoints if self.needed_per_s.get(name)}
        if not weights:  # only the control plane or a store's own servers call them
            return self._succeeded_per_s
        if not sum(weights.values()) > 0.0:
            weights = dict.fromkeys(weights, 1.0)
        needed = sum(weight * self.needed_per_s[name] for name, weight in weights.items())
        return self.offered_per_s * sum(weight * rates[name] for name, weight in weights.items()) / needed

    @cached_property
    def _attempts(self) -> dict[tuple[str, str], float]:
        """The attempts per execution of a caller by (caller, callee); per second if the caller is a traffic class."""
        declared = {(caller, callee): attempts for caller, callee, attempts in self._declared_attempts()}
        backlogs = {str(BacklogName.parse(name).queue) for kind, name in self._behind if kind == "queue"}
        found: dict[tuple[str, str], float] = defaultdict(float)
        distorted = set()
        for run in self._measured:
            for scope in (scope for scope in run.scopes if scope.kind in CALLS and not scope.call.caller.probe):
                caller, callee = ends = self._ends(scope)
                is_behind = not self._behind.isdisjoint({(scope.kind, scope.name), ("endpoint", callee)})
                sent = 1.0 - (0 if scope.call.about else sum(scope.cached.values())) / max(scope.cohort.offered, 1)
                if not is_behind and not scope.cached:
                    sent = (scope.attempts["started"] - scope.attempts["timeout"]) / max(scope.total.offered, 1)
                if scope.kind == "request":
                    calls = scope.cohort.offered / run.measured_s
                else:
                    failed = sum(scope.cohort.outcomes.values()) - scope.cohort.outcomes["ok"]
                    ended = scope.throughput_per_s + failed / run.measured_s
                    calls = ended / self._completed[caller] if self._completed.get(caller) else 0.0
                if caller in backlogs:  # the messages that still wait also need a delivery
                    calls = max(calls, self._job_shares.get(ends, 1.0))
                found[ends] += calls * sent / len(self._measured)
                if is_behind or caller in backlogs or ("endpoint", caller) in self._behind:
                    distorted.add(ends)
        return {ends: declared.get(ends, count) if ends in distorted else count for ends, count in found.items()}

    @cached_property
    def _job_shares(self) -> dict[tuple[str, str], float]:
        """The share of a queue's messages that are jobs for a handler, by (queue, handler)."""
        shares: dict[tuple[str, str], float] = {}
        for name, jobs_per_s in self._rates("flow", lambda run, scope: scope.cohort.offered).items():
            flow = _FlowName.parse(name)
            if published_per_s := self._arrived.get(flow.origin):
                shares |= {(flow.origin, str(handler)): jobs_per_s / published_per_s for handler in flow.handlers}
        return shares

    def _ends(self, scope: Scope) -> tuple[str, str]:
        """Return the caller and the callee of a call. Channel workers count as their service's busiest endpoint."""
        caller = str(scope.call.caller)
        if scope.kind == "call" and caller not in self._arrived:
            caller = max(self.endpoints_of([scope.call.caller.client]), key=self._arrived.__getitem__, default=caller)
        return caller, str(scope.call.to)

    def _rates(self, kind: str, count: Callable[[Run, Scope], float]) -> dict[str, float]:
        rates: dict[str, float] = defaultdict(float)
        for run in self._measured:
            for scope in (scope for scope in run.scopes if scope.kind == kind):
                rates[scope.name] += count(run, scope) / run.measured_s / len(self._measured)
        return dict(rates)

    @cached_property
    def _endpoints_by_service(self) -> dict[str, list[str]]:
        found = defaultdict(list)
        for name in self._arrived:
            found[Endpoint.parse(name).service].append(name)
        return found

    @cached_property
    def _succeeded_per_s(self) -> float:
        return sum(self._rates("source", lambda run, scope: scope.throughput_per_s * run.measured_s).values())

    @cached_property
    def _arrived(self) -> dict[str, float]:
        return self._rates("endpoint", lambda run, scope: scope.cohort.offered)

    @cached_property
    def _admitted(self) -> dict[str, float]:
        return self._rates("endpoint", lambda run, scope: admitted_requests(scope))

    @cached_property
    def _completed(self) -> dict[str, float]:
        return self._rates("endpoint", lambda run, s: s.throughput_per_s * run.measured_s + s.cohort.outcomes["error"])
