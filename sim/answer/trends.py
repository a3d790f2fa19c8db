"""Detect what averages hide: systems that do not recover, and queues that grow until the end of the run."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from sim.answer._awaited_calls import awaited_callees
from sim.core.names import CallName
from sim.core.numbers import format_quantity
from sim.core.words import listed, truncate_names
from sim.engine.measures.availability import pooled_availability
from sim.engine.observed._clients import client_time
from sim.engine.observed.backlog_growth import growing_backlogs
from sim.engine.observed.collapse import (
    LASTING_GAP,
    LOST,
    MIN_LOST_REQUESTS,
    STUCK_GAP,
    _Aftermath,
    _aftermath,
    find_final_failure,
    source_names,
)
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.engine.observed.windows import scope_outcome_windows
from sim.experiment import Results
from sim.experiment._selection.levels import queue_names

MANY_HANGING = 0.01
"""Smallest share of hanging calls that is reported, counting the requests that blocked closed-loop users never sent."""


class _ClassAftermath(NamedTuple):
    name: str
    aftermath: _Aftermath


@dataclass(frozen=True, slots=True)
class NoRecovery:
    """The runs that stayed degraded until the end although no fault was active any more: `runs` out of `of` runs."""

    runs: int
    of: int
    since_s: float
    """Time at which the earliest of these runs degraded, in seconds."""
    good_share: float
    """Availability of these runs in `window_s`."""
    replications: tuple[int, ...]
    """Replication numbers of these runs."""
    source: str = ""
    """The traffic class that collapsed, or "" for all traffic together."""
    is_mostly_late: bool = False
    """Whether more of the bad requests are answered too late than fail."""
    window_s: tuple[float, float] | None = None
    """The start and end of the interval in which all of these runs were degraded."""
    _worst_class: _ClassAftermath | None = field(default=None, kw_only=True)
    """The class that the sentence is about, if a share of all traffic would blend it with others."""
    _after_fault_s: float = field(default=0.0, kw_only=True)
    """The shortest time from the end of the last fault to the end of a run; 0 if no fault has ended."""

    @property
    def no_recovery_clause(self) -> str:
        if self.runs == self.of:
            return "It does not recover within the run"
        return f"In {self.runs} of {self.of} runs it does not recover"

    @property
    def aftermath_text(self) -> str:
        name, (good_share, is_late, (from_s, _)) = self._worst_class or (
            self.source,
            (self.good_share, self.is_mostly_late, self.window_s or (self.since_s, self.since_s)),
        )
        share, source = format_quantity(good_share, "share", 2), name and f" of {name}"
        outcome = f"no request{source} succeeds" if not good_share else f"only {share}{source} succeed"
        return f"from {format_quantity(from_s, 'time', 2)} on {outcome}{' in time' if is_late else ''}"

    @property
    def sentence(self) -> str:
        """Return `In 7 of 12 runs it does not recover: from 61 s on only 0.3 % succeed`."""
        clause = self.no_recovery_clause
        if self._after_fault_s and self.runs == self.of:
            clause += f", which ends {format_quantity(self._after_fault_s, 'time', 2)} after the last fault"
        return f"{clause}: {self.aftermath_text}"


@dataclass(frozen=True, slots=True)
class BacklogGrowth:
    """A backlog that grows throughout the run: its size at the start and at the end, averaged over the runs."""

    service: str
    """Name of the service or queue."""
    first: float
    last: float
    of: str = "requests in flight"
    others: tuple[str, ...] = ()
    """The further services and queues whose backlog grows."""
    waits_for: str = field(default="", kw_only=True)
    """The callee for which the requests of the service wait, or "" if they do not mainly wait for calls."""

    @property
    def sentence(self) -> str:
        """Return `Overload: db has more and more requests in flight, from 310 to 2,400 during the run`."""
        numbers = f"from {format_quantity(self.first, digits=2)} to {format_quantity(self.last, digits=2)}"
        if self.waits_for:
            return f"More and more requests in {self.service} wait for its calls to {self.waits_for}, {numbers}"
        return f"Overload: {self.service} has more and more {self.of}, {numbers} during the run"


def find_no_recovery(results: Results, variant: str) -> NoRecovery | None:
    """Return the runs that did not recover, or None if all did."""
    return summarize_collapses(results.of(variant), results.models[variant])


def summarize_collapses(runs: Sequence[Run], outline: Outline) -> NoRecovery | None:
    """Return the collapsed runs; None if there is none, or if no run ever handled the load, which is an overload."""
    failures = {run.replication: find_final_failure(run, outline) for run in runs}
    found = {number: failure for number, failure in failures.items() if failure and not failure.may_recover}
    best = max((pooled_availability([run]) for run in runs if not failures[run.replication]), default=0.0)
    if all(one.is_overload and not best > one.good_share + STUCK_GAP for one in found.values()):
        return None
    first = min(found.values(), key=lambda one: (one.is_overload, one.since_s))
    latest_s = max(one.since_s for one in found.values() if one.is_overload == first.is_overload)
    share, is_late, window_s = _aftermath([run for run in runs if run.replication in found], first.source, latest_s)
    # A run whose traffic class failed from the start has no drop to find, but it has not recovered either.
    others = (run for run in runs if not failures[run.replication] and share <= LOST)
    shares = {run.replication: _aftermath([run], first.source, latest_s).good_share for run in others}
    alike = [number for number in shares if shares[number] <= share + STUCK_GAP]
    stuck = sorted([*found, *alike])
    if alike:
        share, is_late, window_s = _aftermath([run for run in runs if run.replication in stuck], first.source, latest_s)
    worst = None if first.source else _worst_class([run for run in runs if run.replication in stuck], latest_s)
    summary = NoRecovery(len(stuck), len(runs), first.since_s, share, tuple(stuck), first.source, is_late, window_s)
    after_fault_s = min(_time_after_faults_s(run, outline) for run in runs)
    return replace(summary, _worst_class=worst, _after_fault_s=after_fault_s)


def _time_after_faults_s(run: Run, outline: Outline) -> float:
    """Return the time from the end of a run's last injected fault to its own end, or 0 if there is no such time."""
    injected = {fault.name for fault in outline.faults}  # rollouts and kills for memory have episodes too
    ends_s = [end_s for name, _, end_s in run.faults if name in injected]
    return max(run.end_s - max(ends_s, default=run.end_s), 0.0)


def _worst_class(runs: Sequence[Run], since_s: float) -> _ClassAftermath | None:
    """Return the class with the fewest successes, unless all fare alike. Attempts to reconnect come last."""
    names = [name for name in source_names(runs[0]) if _has_requests_after(runs, name, since_s)]
    found = [_ClassAftermath(name, _aftermath(runs, name, since_s)) for name in names]
    shares = [one.aftermath.good_share for one in found]
    of_users = [one for one in found if not client_time(runs[0], one.name).total_s]
    if not found[1:] or (of_users == found and max(shares) - min(shares) <= LASTING_GAP):
        return None
    harmed = [one for one in of_users if one.aftermath.good_share < 1.0 - STUCK_GAP]
    return min(harmed or found, key=lambda one: one.aftermath.good_share)


def _has_requests_after(runs: Sequence[Run], source: str, since_s: float) -> bool:
    series = (scope_outcome_windows(run, "source", source) for run in runs)
    ended = sum(float(one.ended[one.start_s >= since_s].sum()) for one in series)
    return ended >= MIN_LOST_REQUESTS or any(run.scope("source", source).unasked for run in runs)


def deadlock_sentence(run: Run) -> str:
    """Return a sentence that describes a deadlock in the run, or "" if there was none."""
    calls = [line.subject for line in run.logged("deadlock")]
    if calls:
        return f"calls {' and '.join(calls)} about the same key wait for each other"
    stuck = [line.subject for line in run.logged("stuck", "calls")]
    if not stuck:
        return ""
    return f"all workers of {listed(truncate_names(stuck, 3))} hold requests that wait for another free worker there"


def hanging_calls_sentence(results: Results, variant: str) -> str:
    """Return a sentence about calls that still wait for a dead host, or "" if there are only a few."""
    counts = Counter[CallName]()
    runs = results.of(variant)
    for run in runs:
        counts.update({CallName.parse(line.subject): line.number for line in run.logged("unanswered", "calls")})
    if not counts:
        return ""
    call, count = counts.most_common(1)[0]
    sources = [scope for run in runs for scope in run.scopes if scope.kind == "source"]
    if count + sum(scope.unasked for scope in sources) < MANY_HANGING * sum(
        scope.intended_request_count for scope in sources
    ):
        return ""
    caller = call.caller._replace(handler="")
    return (
        f"{round(count / len(runs)):,} calls{' a run' if len(runs) > 1 else ''} from {caller} to "
        f"{call.to.service} still wait at the end: their host was dead, and they have no timeout"
    )


def find_backlog_growth(results: Results, variant: str) -> BacklogGrowth | None:
    """Return the largest backlog of a service or queue that grows steadily throughout every run, or None.

    Queues without a consumer are ignored: a dead-letter queue is expected to grow. A service that waits for a
    callee with a growing backlog is only listed among the others.
    """
    runs = results.of(variant)
    growing = growing_backlogs(runs, results.models[variant])
    if not growing:
        return None
    awaited = awaited_callees(runs, results.models[variant], growing)
    service = max(growing, key=lambda name: (awaited.get(name) not in growing, float(growing[name][-1])))
    is_queue = service in queue_names(runs[0])
    items = "messages" if is_queue else "rows" if ("flow", service) in runs[0].scope_of else "requests in flight"
    sizes, others = growing[service], tuple(name for name in growing if name != service)
    return BacklogGrowth(service, float(sizes[0]), float(sizes[-1]), items, others, waits_for=awaited.get(service, ""))
