"""Count the failures of some calls by the reason and the service at which they arose.

The counters say exactly how many attempts of each call failed, and why. They do not say which failed attempt ended
which request. So if retries have hidden some failures, the rest is divided in proportion to the failed attempts.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from sim.core.names import CallerName
from sim.engine.observed.failure_origins import BARRED, FailureOrigin
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import CALLS, Run, Scope
from sim.kernel.state.codes import CAUSES
from sim.model.policies.calls import FAILURES
from sim.model.reasons import Reasons, is_only, merged

UNFINISHED = "unfinished"


class Origin(NamedTuple):
    """Where and how failures arose."""

    ended: str
    """The outcome, `barred`, `throttled`, or a connection-level cause such as `no_port`."""
    service: str
    """Empty if it is not known."""
    reasons: Reasons = ()


def failures_by_outcome(scope: Scope) -> dict[str, int]:
    """Return the measured requests or calls that failed, by outcome. Those that never ended count as failed."""
    ended = {outcome: n for outcome, n in scope.cohort.outcomes.items() if n and outcome in FAILURES}
    hanging = scope.cohort.unfinished + round(scope.unasked)
    return ended | ({UNFINISHED: hanging} if hanging else {})


class FailureCounter:
    """Follows the failures of one run down its call graph."""

    def __init__(self, run: Run, outline: Outline) -> None:
        self._run, self._outline = run, outline
        self._calls = defaultdict[tuple[str, CallerName], list[Scope]](list)
        for scope in (scope for scope in run.scopes if scope.kind in CALLS):
            self._calls[scope.kind, scope.call.caller._replace(region="")].append(scope)
        self._origins = defaultdict[tuple[str, str], list[FailureOrigin]](list)
        for origin in run.failure_origins:
            self._origins[origin.call, origin.outcome].append(origin)

    def of_requests(self) -> Counter[Origin]:
        """Count the failed requests of all traffic."""
        found = Counter[Origin]()
        for source in (scope for scope in self._run.scopes if scope.kind == "source"):
            calls = self._calls["request", CallerName(source.name)]
            for ended, count in failures_by_outcome(source).items():
                found += self._follow(
                    [one for one in calls if ended in failures_by_outcome(one)] or calls, ended, count
                )
        return found

    def of_calls(self, calls: Sequence[Scope]) -> Counter[Origin]:
        """Count the failures of some calls, such as the deliveries of a queue's jobs, without the unfinished ones."""
        found = Counter[Origin]()
        for call in calls:
            for ended, count in failures_by_outcome(call).items():
                found += self._follow([call], ended, count) if ended != UNFINISHED else Counter()
        return found

    def _follow(
        self, calls: Sequence[Scope], ended: str, count: int, visited: frozenset[str] = frozenset()
    ) -> Counter[Origin]:
        """Return the origins of `count` failures with which these calls ended."""
        by_service = defaultdict[str, list[Scope]](list)
        for call in calls:
            by_service[call.call.to.service].append(call)
        weights = {name: _count(own, ended) for name, own in by_service.items()}
        if not any(weights.values()):
            return +Counter({Origin(ended, next(iter(weights)) if len(weights) == 1 else ""): count})
        found = Counter[Origin]()
        for service, part in _divided(count, weights):
            own = by_service[service]
            outcome = self._outcome_before_exhaustion(own, ended)
            if outcome == "error":
                too_large = _size_errors(own, service, part)
                found += too_large + self._errors(own, service, part - too_large.total(), visited)
            else:
                found += Counter(dict(_divided(part, self._other_failures(own, service, outcome))))
        return found

    def _errors(self, calls: Sequence[Scope], service: str, count: int, visited: frozenset[str]) -> Counter[Origin]:
        """Divide errors among the reasons that the handlers noted, the failed calls below, and the compiled steps."""
        noted = Counter[Origin]()
        for origin in (one for call in calls for one in self._origins[call.name, "error"]):
            noted[Origin("error", service, origin.reasons)] += origin.count or 0
        attempts = max(sum(call.attempts.get("error", 0) * _measured_share(call) for call in calls), count)
        own = min(round(count * noted.total() / attempts), count)
        below = self._failed_calls_below(calls, visited | {service})
        weights = {key: _count(scopes, key[0]) for key, scopes in below.items()}
        passed_on = min(sum(weights.values()), count - own)
        rest = Origin("error", service, self._reasons(calls, "error"))
        if rest.reasons and is_only(rest.reasons, "unrecorded"):  # no step of its own can have failed
            passed_on = count - own if weights else 0
            own = count - passed_on if noted.total() else 0
        found = Counter(dict(_divided(own, noted))) + Counter({rest: count - own - passed_on})
        for (outcome, callee), part in _divided(passed_on, weights):
            found += self._follow(below[outcome, callee], outcome, part, visited | {service})
        return found

    def _failed_calls_below(
        self, calls: Sequence[Scope], visited: frozenset[str]
    ) -> dict[tuple[str, str], list[Scope]]:
        """Return the required calls that the called endpoints make, by outcome and by the service that they call."""
        below = defaultdict[tuple[str, str], list[Scope]](list)
        for endpoint in dict.fromkeys(call.call.to for call in calls):
            for scope in self._calls["call", CallerName(*endpoint)]:
                callee = scope.call.to.service
                if (endpoint.service, callee) not in self._outline.dispensable and callee not in visited:
                    for outcome in (one for one in failures_by_outcome(scope) if one != UNFINISHED):
                        below[outcome, callee].append(scope)
        return below

    def _other_failures(self, calls: Sequence[Scope], service: str, ended: str) -> dict[Origin, float]:
        """Return the origins of an outcome other than `error`, each with its number of attempts."""
        attempts = max(sum(call.attempts.get(ended, 0) for call in calls), 1)
        if ended == "shed":
            return self._rejections(calls, service)
        causes = {cause: sum(call.causes.get(cause, 0) for call in calls) for cause in CAUSES if CAUSES[cause] == ended}
        found: dict[Origin, float] = {Origin(cause, service): count for cause, count in causes.items()}
        return found | {Origin(ended, service, self._reasons(calls, ended)): max(attempts - sum(causes.values()), 0)}

    def _rejections(self, calls: Sequence[Scope], service: str) -> dict[Origin, float]:
        """Tell the attempts that a service has shed from those that its callers never sent."""
        served = self._run.scope_of.get(("service", service))
        inbound = (one for scopes in self._calls.values() for one in scopes if one.call.to.service == service)
        attempts = sum(one.attempts.get("shed", 0) for one in inbound)
        shed = min(served.total.outcomes["shed"], attempts) if served else attempts
        at_caller, at_server = self._reasons(calls, BARRED), self._reasons(calls, "shed")
        barred = attempts - shed if at_caller or not (at_server or shed) or not self._run.failure_origins else 0
        outcome = "throttled" if served and self._outline.service(service).function_limit else BARRED
        return {Origin(outcome, service, at_caller): barred, Origin("shed", service, at_server): shed or not barred}

    def _reasons(self, calls: Sequence[Scope], outcome: str) -> Reasons:
        origins = (one for call in calls for one in self._origins[call.name, outcome] if one.count is None)
        return merged(reason for origin in origins for reason in origin.reasons)

    def _outcome_before_exhaustion(self, calls: Sequence[Scope], ended: str) -> str:
        """Return the outcome of the earlier attempts of calls that were `unavailable` once all servers had failed."""
        pairs = {(call.call.caller.client, call.call.to.service) for call in calls}
        tries_all = any((one.client, one.service) in pairs and one.tries_each_once for one in self._outline.retries)
        if ended != "unavailable" or not tries_all:
            return ended
        counts = {outcome: sum(call.attempts.get(outcome, 0) for call in calls) for outcome in FAILURES}
        return max(counts, key=counts.__getitem__)


def _count(calls: Sequence[Scope], outcome: str) -> int:
    return sum(failures_by_outcome(call).get(outcome, 0) for call in calls)


def _size_errors(calls: Sequence[Scope], service: str, count: int) -> Counter[Origin]:
    """Return those of `count` errors that arose because a message exceeded the limit of its receiver."""
    causes = {cause: sum(call.causes.get(cause, 0) for call in calls) for cause in CAUSES if CAUSES[cause] == "error"}
    attempts = max(sum(call.attempts.get("error", 0) for call in calls), sum(causes.values()), 1)
    share = round(count * sum(causes.values()) / attempts)
    return Counter(dict(_divided(share, {Origin(cause, service): failed for cause, failed in causes.items()})))


def _measured_share(call: Scope) -> float:
    """Return the share of a call's errors that fall into the measured interval. Its attempts include the warm-up."""
    total = call.total.outcomes.get("error", 0)
    return call.cohort.outcomes.get("error", 0) / total if total else 1.0


def _divided[Key](count: int, weights: Mapping[Key, float]) -> Iterator[tuple[Key, int]]:
    """Yield whole parts that add up to `count`, in proportion to the weights. Empty parts are left out."""
    remaining = float(sum(weights.values()))
    for key, weight in weights.items():
        if weight and (part := min(round(count * weight / remaining), count)):
            yield key, part
            count -= part
        remaining -= weight
