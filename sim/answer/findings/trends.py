"""Detect what averages hide: systems that do not recover, and queues that grow until the end of the run."""

__lazy_modules__ = ["sim.answer.findings.awaited_calls"]

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from sim.answer.findings.awaited_calls import awaited_callees
from sim.core.names import CallName
from sim.core.numbers import format_quantity
from sim.core.words import listed, truncate_names
from sim.engine.observed.backlog_growth import growing_backlogs, undisturbed_span_s
from sim.engine.observed.clients import client_time
from sim.engine.observed.collapse import (
    LASTING_GAP,
    MIN_LOST_REQUESTS,
    STUCK_GAP,
    Aftermath,
    _aftermath,
    find_collapses,
    source_names,
)
from sim.engine.observed.incidents import incidents_of
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.engine.observed.windows import scope_outcome_windows
from sim.experiment import Results
from sim.experiment.selection.levels import queue_names

UNTIL_THE_END = "until the end of the run"
MOST_PLACES = 6
MANY_HANGING = 0.01
"""Smallest share of hanging calls that is reported, counting the requests that blocked closed-loop users never sent."""


class FinalState(NamedTuple):
    """How some runs end, as the predicate of one system and of several."""

    singular: str
    plural: str


NOT_RECOVERED = FinalState("does not recover", "do not recover")
OVERLOADED = FinalState("ends overloaded", "end overloaded")
FAILING = FinalState("is still failing at the end", "are still failing at the end")


class _ClassAftermath(NamedTuple):
    name: str
    aftermath: Aftermath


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
    state: FinalState = field(default=NOT_RECOVERED, kw_only=True)

    @property
    def no_recovery_clause(self) -> str:
        if self.runs == self.of:
            return f"It {self.state.singular}{' within the run' if self.state == NOT_RECOVERED else ''}"
        return f"In {self.runs} of {self.of} runs it {self.state.singular}"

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
        if self._after_fault_s and self.runs == self.of and self.state == NOT_RECOVERED:
            clause += f", which ends {format_quantity(self._after_fault_s, 'time', 2)} after the last incident"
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
    _period: str = field(default=UNTIL_THE_END, kw_only=True)

    @property
    def sentence(self) -> str:
        """Return `Work piles up at db until the end of the run`. The tables have the figures."""
        places = listed(truncate_names([self.service, *self.others], MOST_PLACES))
        waiting = f"; {self.service} waits for its calls to {self.waits_for}" if self.waits_for else ""
        return f"Work piles up at {places} {self._period}{waiting}"


def find_no_recovery(results: Results, variant: str) -> NoRecovery | None:
    """Return the runs that did not recover, or None if all did."""
    return summarize_collapses(results.of(variant), results.models[variant])


def summarize_collapses(runs: Sequence[Run], outline: Outline) -> NoRecovery | None:
    """Return the collapsed runs; None if there is none, or if no run ever handled the load, which is an overload."""
    if (found := find_collapses(runs, outline)) is None:
        return None
    first, replications = found.first, tuple(run.replication for run in found.runs)
    share, is_late, window_s = _aftermath(found.runs, first.source, found.since_s)
    repairs_s = [one.to_s for run in runs for one in incidents_of(run, outline) if not one.parts[-1].is_spike]
    return NoRecovery(
        *(len(found.runs), len(runs), first.since_s, share, replications, first.source, is_late, window_s),
        _worst_class=None if first.source else _worst_class(found.runs, found.since_s),
        _after_fault_s=max(runs[0].duration_s - max(repairs_s), 0.0) if repairs_s else 0.0,
        state=NOT_RECOVERED if first.follows_incident else _state_without_incident(found.runs),
    )


def _state_without_incident(runs: Sequence[Run]) -> FinalState:
    """Return whether most failures were those of an overload: requests that waited too long or were turned away."""
    cohorts = [run.scope("source", name).cohort for run in runs for name in source_names(run)]
    waited = sum(one.unfinished + one.outcomes.get("timeout", 0) + one.outcomes.get("shed", 0) for one in cohorts)
    return OVERLOADED if 2 * waited > sum(one.offered - one.outcomes["ok"] for one in cohorts) else FAILING


def _worst_class(runs: Sequence[Run], since_s: float) -> _ClassAftermath | None:
    """Return the class with the fewest successes, unless all fare alike. Attempts to reconnect come last."""
    names = [name for name in source_names(runs[0]) if _has_requests_after(runs, name, since_s)]
    found = [_ClassAftermath(name, _aftermath(runs, name, since_s)) for name in names]
    shares = [one.aftermath.good_share for one in found]
    of_users = [one for one in found if not client_time(runs[0], one.name).total_s]
    if len(found) <= 1 or (of_users == found and max(shares) - min(shares) <= LASTING_GAP):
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
    from_s, to_s = undisturbed_span_s(runs[0], results.models[variant])
    period = f"before {format_quantity(to_s, 'time')}" if to_s < runs[0].end_s else UNTIL_THE_END
    period = "after the last incident" if from_s > runs[0].warmup_s else period
    first, last = float(sizes[0]), float(sizes[-1])
    return BacklogGrowth(service, first, last, items, others, waits_for=awaited.get(service, ""), _period=period)
