"""Classify failed requests: their outcome, the service that did not respond, and the faults active at the time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from sim.core.names import CallerName
from sim.core.numbers import format_quantity
from sim.core.words import listed, truncate_names
from sim.engine.observed.outline import FaultOutline, Outline
from sim.engine.observed.run import CALLS, Run, Scope
from sim.engine.observed.windows import scope_outcome_windows
from sim.experiment import Results
from sim.experiment._metrics.availability import failure_lag_s
from sim.experiment._metrics.downtime import FaultTimeline
from sim.kernel.state.codes import CAUSES

WORDS = {
    "timeout": "timed out waiting for {}",
    "error": "failed in {}",
    "shed": "rejected by {} under load",
    "barred": "blocked before {} by a circuit breaker or a limit",
    "throttled": "throttled by the function {}, or blocked before it",
    "refused": "refused: the process of {} was dead",
    "reset": "cut off when {} crashed",
    "unavailable": "had no instance of {} to call",
    "too_deep": "exceeded the call depth limit at {}",
    "closed_idle": "sent on an idle connection that {} was just closing",
    "too_many": "refused by {}: too many connections",
    "no_session": "timed out waiting for a free session of {}",
    "dead_end": "timed out on a connection to a dead host of {}",
    "given_up": "cut off when an unresponsive connection to {} was abandoned",
    "no_address": "got no response to the DNS lookup of {}",
    "backing_off": "failed during the back-off before reconnecting to {}",
    "no_port": "found no free local port to connect to {}",
    "backlog_full": "timed out connecting to {}: its accept queue was full",
    "slow_lookup": "timed out waiting for the DNS lookup of {}",
    "unfinished": "had no response when the run ended",
}
"""The phrase for each kind of failure. It follows the count; `{}` stands for the services that were called."""
MOSTLY, NEARLY_ALL = 0.5, 0.95
MIN_SHARE = 0.01
"""Causes with less than this share of the failures are omitted."""
MIN_REPORTED_SHARE = 0.1
"""Smallest share of the failures for which a cause is reported."""
MAX_NAMES = 3
MAX_ACTIVE_FRACTION = 0.5
"""A fault that is active for more than this fraction of the time is not used to explain when failures happen."""
MIN_EXCESS = 1.5
"""A fault is mentioned only if it coincides with this multiple of the failures that it would by chance."""


@dataclass(frozen=True, slots=True)
class FailureReason:
    """The requests that failed with one outcome (`ended`), counted by the service that did not respond (`at`)."""

    ended: str
    at: Mapping[str, int]
    """Number of requests by service, summed over all runs; the name is empty if the service is unknown."""
    phrase: str = ""
    """The wording of the mechanism that reported these failures, in place of that in `WORDS`."""

    @property
    def count(self) -> int:
        return sum(self.at.values())

    @property
    def sentence(self) -> str:
        """Return `1,204 timed out waiting for db`."""
        services = [name for name, count in self.at.items() if name and count >= MIN_SHARE * self.count]
        where = listed(truncate_names(services, MAX_NAMES)) or "a service"
        return f"{self.count:,} {(self.phrase or WORDS[self.ended]).format(where)}"


@dataclass(frozen=True, slots=True)
class FailureSummary:
    """The failed and late requests of all traffic, summed over all runs.

    `during` maps each entry of the scenario's `failures` to the fraction of those requests that ended while it was
    active. Long-lasting faults explain nothing and are omitted.
    """

    offered: int
    late: int
    reasons: tuple[FailureReason, ...]
    during: Mapping[str, float]
    runs: int = 1
    unrelated: tuple[str, ...] = ()
    """The faults in `during` that the sentence omits, because the evidence points elsewhere."""

    @property
    def failed_count(self) -> int:
        return sum(reason.count for reason in self.reasons)

    @property
    def sentence(self) -> str:
        """Return `0.13 %: 520 timed out waiting for api; 2.4 % more were late; nearly all during “a dies”`, or ""."""
        parts = []
        if self.failed_count:
            share = format_quantity(self.failed_count / self.offered, "share", 2)
            reported = [
                reason.sentence for reason in self.reasons if reason.count >= MIN_REPORTED_SHARE * self.failed_count
            ]
            parts.append(f"{share}: {', '.join(reported)}" + (f" (total of {self.runs} runs)" if self.runs > 1 else ""))
        if self.late > MIN_SHARE * self.failed_count:
            share = format_quantity(self.late / self.offered, "share", 2)
            parts.append(f"{share} more were late" if self.failed_count else f"{share} of the requests")
        return "; ".join([*parts, *self._failures_by_fault()]) if parts else ""

    def _failures_by_fault(self) -> list[str]:
        related = {cause: part for cause, part in self.during.items() if cause not in self.unrelated}
        reported = [(cause, part) for cause, part in related.items() if part >= MIN_REPORTED_SHARE][:2]
        if not reported or not MOSTLY <= sum(related.values()) < 1.0 + MOSTLY:  # overlapping faults need reruns
            return []
        if reported[0][1] >= NEARLY_ALL:
            return [f"nearly all during “{reported[0][0]}”"]
        return [" and ".join(f"{format_quantity(part, 'share', 2)} during “{cause}”" for cause, part in reported)]


def summarize_failures(
    results: Results, variant: str, phrase: Callable[[str, str], str] = lambda ended, service: ""
) -> FailureSummary:
    """Count the failed and late requests. `phrase` returns the wording for an outcome at a service, if it has one."""
    runs = results.of(variant)
    sources = [scope for run in runs for scope in run.scopes if scope.kind == "source"]
    offered = sum(scope.intended_request_count for scope in sources)
    late = sum(scope.cohort.outcomes.get("ok", 0) - scope.cohort.good for scope in sources)
    reasons: Counter[tuple[str, str]] = Counter()
    for run in runs:
        reasons.update(_count_reasons(run, results.models[variant]))
    by_end: dict[tuple[str, str], dict[str, int]] = {}
    for (ended, at), count in reasons.most_common():
        by_end.setdefault((ended, phrase(ended, at)), {})[at] = count
    found = sorted(
        (FailureReason(ended, at, text) for (ended, text), at in by_end.items()), key=lambda reason: -reason.count
    )
    during, outline = _failure_share_by_fault(results, variant), results.models[variant]
    by_chance = (cause for cause, share in during.items() if share < MIN_EXCESS * _chance_share(runs, outline, cause))
    return FailureSummary(offered, late, tuple(found), during, len(runs), tuple(by_chance))


def _count_reasons(run: Run, outline: Outline) -> Counter[tuple[str, str]]:
    """Count the failed requests of one run by outcome and by the service that did not respond."""
    calls: dict[tuple[str, CallerName], list[Scope]] = {}
    for scope in run.scopes:
        if scope.kind in CALLS:
            calls.setdefault((scope.kind, scope.call.caller._replace(region="")), []).append(scope)
    found: Counter[tuple[str, str]] = Counter()
    for source in (scope for scope in run.scopes if scope.kind == "source"):
        asked = calls.get(("request", CallerName(source.name)), [])
        for ended, count in failure_counts(source).items():
            failing = [call for call in asked if ended in failure_counts(call)] or asked
            found += _root_failures(run, outline, calls, failing, ended, count)
    return found


def _root_failures(
    run: Run,
    outline: Outline,
    calls: Mapping[tuple[str, CallerName], list[Scope]],
    asked: list[Scope],
    ended: str,
    count: int,
    visited: frozenset[str] = frozenset(),
) -> Counter[tuple[str, str]]:
    """Follow errors down the call graph, and divide them among the failed calls below, in proportion to those."""
    targets = {scope.call.to.service for scope in asked}
    at, ended = targets.pop() if len(targets) == 1 else "", _outcome_before_exhaustion(outline, asked, ended)
    below: dict[tuple[str, str], list[Scope]] = {}
    for endpoint in dict.fromkeys(scope.call.to for scope in asked if ended == "error"):
        for scope in calls.get(("call", CallerName(*endpoint)), ()):
            callee = scope.call.to.service
            if (endpoint.service, callee) not in outline.dispensable and callee not in {at, *visited}:
                for outcome in failure_counts(scope).keys() - {"unfinished"}:
                    below.setdefault((outcome, callee), []).append(scope)
    counts = {key: sum(failure_counts(call)[key[0]] for call in scopes) for key, scopes in sorted(below.items())}
    found, whole = Counter[tuple[str, str]](), max(count, sum(counts.values()))
    for key, failed in counts.items():
        if part := round(count * failed / whole):
            found += _root_failures(run, outline, calls, below[key], key[0], part, visited | {at})
        count, whole = count - part, whole - failed
    return found + _failures_by_detail(run, outline, asked, ended, at, count)


def _failures_by_detail(
    run: Run, outline: Outline, asked: Sequence[Scope], ended: str, at: str, count: int
) -> Counter[tuple[str, str]]:
    """Return `count` failures by their key of `WORDS`. Those during a reconnect back-off are counted apart from those
    during the outage before it, since the server was not dead."""
    detail, late = _detailed_outcome(run, outline, asked, ended, at), 0
    if ended == "refused" and (attempts := sum(scope.causes.get("backing_off", 0) for scope in asked)):
        late = round(count * attempts / max(sum(scope.attempts[ended] for scope in asked), attempts))
        detail = (ended, at) if detail[0] == "backing_off" else detail
    return Counter({detail: count - late}) + Counter({("backing_off", at): late})


def _detailed_outcome(run: Run, outline: Outline, asked: Sequence[Scope], ended: str, at: str) -> tuple[str, str]:
    """Return the key of `WORDS` for an outcome of some calls, and the called service."""
    served = run.scope_of.get(("service", at))
    if ended == "shed" and served and not served.total.outcomes["shed"]:
        ended = "throttled" if outline.service(at).function_limit else "barred"
    for cause in (cause for cause, outcome in CAUSES.items() if outcome == ended):
        if sum(scope.causes.get(cause, 0) for scope in asked) > MOSTLY * sum(scope.attempts[ended] for scope in asked):
            return cause, at
    return ended, at


def _outcome_before_exhaustion(outline: Outline, calls: Sequence[Scope], ended: str) -> str:
    """Return the outcome of the earlier attempts, for calls that ended as `unavailable` after trying every server."""
    pairs = {(call.call.caller.client, call.call.to.service) for call in calls}
    if ended != "unavailable" or not any(
        (one.client, one.service) in pairs and one.tries_each_once for one in outline.retries
    ):
        return ended
    counts = {outcome: sum(call.attempts.get(outcome, 0) for call in calls) for outcome in WORDS}
    return max(counts, key=counts.__getitem__)


def failure_counts(scope: Scope) -> dict[str, int]:
    """Return the number of failed requests by outcome, among those that arrived at `scope` during the measurement.
    Requests that were unfinished at the end of the run count as failed."""
    ended = {outcome: n for outcome, n in scope.cohort.outcomes.items() if n and outcome in WORDS}
    hanging = scope.cohort.unfinished + round(scope.unasked)
    return ended | ({"unfinished": hanging} if hanging else {})


def _failure_share_by_fault(results: Results, variant: str) -> dict[str, float]:
    """Return the fraction of failed or late requests that ended during each fault or just after it, the largest
    first."""
    outline, bad, total = results.models[variant], dict[str, float](), 0.0
    causes = {fault.cause for fault in outline.faults}
    for run in results.of(variant):
        struck = FaultTimeline(run, outline.faults)
        for source in outline.sources:
            windows = scope_outcome_windows(run, "source", source.name)
            for window in (windows.measured & (windows.unsuccessful_requests > 0.0)).nonzero()[0]:
                total += windows.unsuccessful_requests[window]
                start_s, end_s = float(windows.start_s[window]), float(windows.end_s[window])
                for cause in struck.causes_active_between(start_s - failure_lag_s(outline), end_s):
                    bad[cause] = bad.get(cause, 0.0) + float(windows.unsuccessful_requests[window])
    brief = [
        cause for cause in causes if _active_fraction(results.of(variant), outline.faults, cause) <= MAX_ACTIVE_FRACTION
    ]
    lasting = {fault.cause for fault in outline.faults if fault.takes_down and fault.cause not in brief}
    brief = [cause for cause in brief if all(bad.get(cause, 0.0) > bad.get(other, 0.0) for other in lasting)]
    return {cause: float(bad[cause] / total) for cause in sorted(bad, key=lambda name: -bad[name]) if cause in brief}


def _chance_share(runs: Sequence[Run], outline: Outline, cause: str) -> float:
    """Return the share of evenly spread failures that would end during a fault or just after it."""
    names, lag_s = {fault.name for fault in outline.faults if fault.cause == cause}, failure_lag_s(outline)
    covered_s = 0.0
    for run in runs:
        until_s = run.warmup_s
        for start_s, end_s in sorted(fault[1:] for fault in run.faults if fault[0] in names):
            covered_s += max(min(end_s + lag_s, run.end_s) - max(start_s, until_s), 0.0)
            until_s = max(until_s, end_s + lag_s)
    return covered_s / sum(run.measured_s for run in runs)


def _active_fraction(runs: Sequence[Run], faults: Sequence[FaultOutline], cause: str) -> float:
    """Return the fraction of the measured time during which a fault is active."""
    names = {fault.name for fault in faults if fault.cause == cause}
    active_s = sum(
        max(min(end_s, run.end_s) - max(start_s, run.warmup_s), 0.0)
        for run in runs
        for name, start_s, end_s in run.faults
        if name in names
    )
    return active_s / sum(run.measured_s for run in runs)
