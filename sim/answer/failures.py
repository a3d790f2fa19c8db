"""Why requests failed: how they ended, whose answer was missing, and what was broken at that time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sim.core.names import Caller
from sim.core.numbers import write
from sim.core.words import first_few, listed
from sim.engine.observed.outline import FaultOutline, Outline
from sim.engine.observed.run import CALLS, Run, Scope
from sim.engine.observed.windows import windows_of
from sim.experiment import Results
from sim.experiment.availability import lag_of
from sim.experiment.downtime import Struck
from sim.kernel.state.codes import CAUSES

WORDS = {
    "timeout": "timed out waiting for {}",
    "error": "failed in {}",
    "shed": "rejected by {} under load",
    "barred": "stopped in front of {} by a breaker or a limit",
    "refused": "refused: the process of {} was dead",
    "reset": "cut off when {} crashed",
    "unavailable": "had no instance of {} to call",
    "too_deep": "went round in circles from {}",
    "closed_idle": "sent on an idle connection that {} was just closing",
    "too_many": "refused by {}: too many connections",
    "no_session": "timed out waiting for a free session of {}",
    "dead_end": "timed out on a connection to a dead host of {}",
    "given_up": "cut off when a silent connection to {} was given up",
    "no_address": "got no answer to the lookup of {}",
    "slow_lookup": "timed out waiting for the lookup of {}",
    "unfinished": "had no answer when the run ended",
}
"""How requests fail, after their number; `{}` are the services that were called."""
MOSTLY, NEARLY_ALL = 0.5, 0.95
LEAST_PART = 0.01
"""Causes of a smaller part of the failures are left out."""
LEAST_TOLD = 0.1
"""Parts of the failures from which on their cause is told."""
NAMES_TOLD = 3
LONG = 0.5
"""Faults in force for more than this part of the time explain nothing by when failures happen."""


@dataclass(frozen=True, slots=True)
class Reason:
    """`ended` is an outcome; `at` the services whose answer was missing, with how many requests missed it."""

    ended: str
    at: Mapping[str, int]
    """In all runs; the name is empty where the service is not known."""

    @property
    def count(self) -> int:
        return sum(self.at.values())

    @property
    def sentence(self) -> str:
        """`1,204 timed out waiting for db`"""
        services = [name for name, count in self.at.items() if name and count >= LEAST_PART * self.count]
        return f"{self.count:,} {WORDS[self.ended].format(listed(first_few(services, NAMES_TOLD)) or 'a service')}"


@dataclass(frozen=True, slots=True)
class Failures:
    """Of all traffic, in all runs. `during` says which part of what failed or was late did so while a fault was in
    force, by entry of `failures`; an event that lasts long explains nothing, and is left out."""

    offered: int
    late: int
    reasons: tuple[Reason, ...]
    during: Mapping[str, float]

    @property
    def failed(self) -> int:
        return sum(reason.count for reason in self.reasons)

    @property
    def sentence(self) -> str:
        """`0.13 %: 520 timed out waiting for api; 2.4 % more were late; nearly all during “a dies”`; nothing
        where none failed."""
        parts = []
        if self.failed:
            share = write(self.failed / self.offered, "share", 2)
            told = [reason.sentence for reason in self.reasons if reason.count >= LEAST_TOLD * self.failed]
            parts.append(f"{share}: {', '.join(told)}")
        if self.late > LEAST_PART * self.failed:
            share = write(self.late / self.offered, "share", 2)
            parts.append(f"{share} more were late" if self.failed else f"{share} of the requests")
        return "; ".join([*parts, *self._during()]) if parts else ""

    def _during(self) -> list[str]:
        told = [(cause, part) for cause, part in self.during.items() if part >= LEAST_TOLD][:2]
        if not told or sum(self.during.values()) < MOSTLY:
            return []
        if told[0][1] >= NEARLY_ALL:
            return [f"nearly all during “{told[0][0]}”"]
        return [" and ".join(f"{write(part, 'share', 2)} during “{cause}”" for cause, part in told)]


def failures_of(results: Results, variant: str) -> Failures:
    runs = results.of(variant)
    sources = [scope for run in runs for scope in run.scopes if scope.kind == "source"]
    offered = sum(scope.wanted for scope in sources)
    late = sum(scope.cohort.outcomes.get("ok", 0) - scope.cohort.good for scope in sources)
    reasons: Counter[tuple[str, str]] = Counter()
    for run in runs:
        reasons.update(_reasons(run, results.models[variant]))
    by_end: dict[str, dict[str, int]] = {}
    for (ended, at), count in reasons.most_common():
        by_end.setdefault(ended, {})[at] = count
    found = sorted((Reason(ended, at) for ended, at in by_end.items()), key=lambda reason: -reason.count)
    return Failures(offered, late, tuple(found), _during(results, variant))


def _reasons(run: Run, outline: Outline) -> Counter[tuple[str, str]]:
    """How the requests of one run failed, and which service did not answer them."""
    calls: dict[tuple[str, Caller], list[Scope]] = {}
    for scope in run.scopes:
        if scope.kind in CALLS:
            calls.setdefault((scope.kind, scope.call.caller._replace(region="")), []).append(scope)
    found: Counter[tuple[str, str]] = Counter()
    for source in (scope for scope in run.scopes if scope.kind == "source"):
        asked = calls.get(("request", Caller(source.name)), [])
        for ended, count in failed(source).items():
            found[_root(run, outline, calls, [of for of in asked if ended in failed(of)] or asked, ended, count)] += (
                count
            )
    return found


def _root(
    run: Run,
    outline: Outline,
    calls: Mapping[tuple[str, Caller], list[Scope]],
    asked: list[Scope],
    ended: str,
    count: int,
) -> tuple[str, str]:
    """What an error came from: the failure of the call that most of them can be laid to, as deep as that is known."""
    targets = {scope.call.to.service for scope in asked}
    seen = {at := targets.pop() if len(targets) == 1 else ""}
    while ended == "error":
        below: dict[tuple[str, str], list[Scope]] = {}
        for endpoint in dict.fromkeys(scope.call.to for scope in asked):
            for scope in calls.get(("call", Caller(*endpoint)), ()):
                if (endpoint.service, scope.call.to.service) not in outline.dispensable:
                    for how in failed(scope).keys() - {"unfinished"}:
                        below.setdefault((how, scope.call.to.service), []).append(scope)
        counts = {key: sum(failed(call)[key[0]] for call in of) for key, of in sorted(below.items())}
        first = max(counts, key=counts.__getitem__, default=None)
        if first is None or counts[first] < MOSTLY * count or first[1] in seen:
            break
        (ended, at), asked = first, below[first]
        seen.add(at)
    servers = [scope for scope in run.scopes if (scope.kind, scope.name) == ("service", at)]
    if ended == "shed" and servers and not servers[0].total.outcomes["shed"]:
        ended = "barred"
    for cause in (cause for cause, outcome in CAUSES.items() if outcome == ended):
        if sum(of.causes.get(cause, 0) for of in asked) > MOSTLY * sum(of.attempts[ended] for of in asked):
            return cause, at
    return ended, at


def failed(scope: Scope) -> dict[str, int]:
    """Of a cohort, by outcome; with what was open at the end."""
    ended = {how: n for how, n in scope.cohort.outcomes.items() if n and how in WORDS}
    hanging = scope.cohort.unfinished + round(scope.unasked)
    return ended | ({"unfinished": hanging} if hanging else {})


def _during(results: Results, variant: str) -> dict[str, float]:
    """By entry of `failures`, the largest part first: the part of the requests that were not good which ended while it
    was in force, or so soon after that it may be its doing."""
    outline, bad, total = results.models[variant], dict[str, float](), 0.0
    causes = {fault.cause for fault in outline.faults}
    for run in results.of(variant):
        struck = Struck(run, outline.faults)
        for source in outline.sources:
            windows = windows_of(run, "source", source.name)
            for place in (windows.measured & (windows.bad > 0.0)).nonzero()[0]:
                total += windows.bad[place]
                start_s, end_s = float(windows.start_s[place]), float(windows.end_s[place])
                for cause in struck.between(start_s - lag_of(outline), end_s):
                    bad[cause] = bad.get(cause, 0.0) + float(windows.bad[place])
    brief = [cause for cause in causes if _in_force(results.of(variant), outline.faults, cause) <= LONG]
    return (
        {
            cause: float(count / total)
            for cause, count in sorted(bad.items(), key=lambda item: -item[1])
            if cause in brief
        }
        if total
        else {}
    )


def _in_force(runs: Sequence[Run], faults: Sequence[FaultOutline], cause: str) -> float:
    """Part of the measured time in which a fault is in force."""
    names = {fault.name for fault in faults if fault.cause == cause}
    struck_s = sum(
        max(min(end_s, run.end_s) - max(start_s, run.warmup_s), 0.0)
        for run in runs
        for name, start_s, end_s in run.faults
        if name in names
    )
    return struck_s / sum(run.measured_s for run in runs)
