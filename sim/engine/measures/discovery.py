"""The measures of service discovery and coordination. docs/guide/registries.md defines them.

A time is the mean over the events of all runs. An event that was not over when its instance returned or the run ended
is left out, and a note says so. A total is the mean over the runs, each from time 0.
"""

__lazy_modules__ = ["sim.engine.observed", "sim.engine.observed.control_plane"]

import math
from collections.abc import Collection, Sequence
from dataclasses import asdict, dataclass, replace
from typing import NamedTuple

import numpy as np

from sim.core.numbers import Kind
from sim.core.recent import RecentValues
from sim.core.statistics import Averages, Estimate, ratio_estimate
from sim.core.statistics.estimate import withheld_estimate
from sim.core.statistics.means import CONFIDENCE
from sim.engine.measures.measure import Better, FlowKind, Measure, MeasureInput, register
from sim.engine.observed import cache_periods, coordination, discovery, processes
from sim.engine.observed.control_plane import Journal, Span, read_journal
from sim.engine.observed.journal import TRUTH
from sim.engine.observed.more_windows import recorded
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run

DEAD_SERVER_OUTCOMES = {"lost": "timeout", "refused": "refused"}
"""The server-side outcomes of requests to a dead host or a dead process, mapped to the outcomes that callers record."""
STALE_WRITES = "stale_writes"
"""`Results.registry` calls them `stale`, which is the share of stale reads everywhere else."""
_CACHED_RUNS = 256


class TimedEvent(NamedTuple):
    at_s: float
    takes_s: float
    """It is inf if the event was not over in time, and nan if there was nothing to wait for."""


class _RunFigures(NamedTuple):
    events: dict[str, list[TimedEvent]]
    totals: dict[str, float]


_RECENT_FIGURES = RecentValues[_RunFigures](_CACHED_RUNS)
"""All measures of a run come from one pass over its log."""


def has_control_plane_events(runs: Sequence[Run], outline: Outline) -> bool:
    """Return whether a variant has a registry or health checks, or has logged events of stores or locks."""
    others = (TRUTH, processes.COMPONENT, cache_periods.COMPONENT)
    return outline.tells_clients or any(line.component not in others for run in runs for line in run.journal)


@dataclass(frozen=True, slots=True)
class Durations(Averages):
    """The mean duration of the finished events of each run, with their numbers as weights."""

    unfinished: int = 0

    @classmethod
    def of(cls, times_s: Sequence[Sequence[float]]) -> Durations:
        """Return the samples for one list of `TimedEvent.takes_s` for each run."""
        finished = [list(filter(math.isfinite, own)) for own in times_s]
        means_s = [sum(own) / len(own) if own else math.nan for own in finished]
        unfinished = sum(math.isinf(time_s) for own in times_s for time_s in own)
        return cls(means_s, list(map(len, finished)), unfinished=unfinished)

    @property
    def finished(self) -> int:
        return int(sum(self.weights))

    def estimate(self, confidence: float = CONFIDENCE) -> Estimate:
        nothing = f"none of {self.unfinished} was over before the end" if self.unfinished else "there was none"
        if not self.finished:
            return withheld_estimate(nothing)
        sums_s = [mean_s * count if count else 0.0 for mean_s, count in zip(self.values, self.weights, strict=True)]
        mean_s = ratio_estimate(sums_s, self.weights, nothing, confidence)
        note = f"of {self.finished} that were over; {self.unfinished} were not" if self.unfinished else ""
        return replace(mean_s, reason="; ".join(filter(None, (note, mean_s.reason))))


class DiscoveryMeasure(Measure):
    table, place = "claims", 150
    shared = "all traffic shares the registries and locks"
    _yields_claim = True

    def __init__(self, claim: str, label: str, unit: Kind = "time", better: Better = "less") -> None:
        self.name, self.claim, self.label, self.unit, self.better = f"registry.{claim}", claim, label, unit, better


class EventTime(DiscoveryMeasure):
    """A mean duration. An event counts in the period in which it began."""

    _flow_kinds: Collection[FlowKind] = frozenset({"class"})
    _reads_spans = True

    def samples(self, seen: MeasureInput) -> Durations:
        return Durations.of([self._times_s(run, seen) for run in seen.runs])

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return Durations.of([self._times_s(run, seen)]).values[0]

    def _times_s(self, run: Run, seen: MeasureInput) -> list[float]:
        events, spans = _figures(run, seen.outline).events[self.claim], seen._spans(run) or [(0.0, math.inf)]
        return [one.takes_s for one in events if any(from_s <= one.at_s < to_s for from_s, to_s in spans)]


class RunTotal(DiscoveryMeasure):
    whole_run_only = True

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return run_totals(run, seen.outline)["stale" if self.claim == STALE_WRITES else self.claim]


def run_totals(run: Run, outline: Outline | None) -> dict[str, float]:
    """Return the totals of one run, by their names in `Results.registry`."""
    return _figures(run, outline).totals


def _figures(run: Run, outline: Outline | None) -> _RunFigures:
    assert outline is not None

    def compute() -> _RunFigures:
        journal = read_journal(run, outline.instances, outline.sources)
        return _RunFigures(_timed_events(journal), _totals(run, journal, outline))

    return _RECENT_FIGURES.get(run, None, compute)


def _timed_events(journal: Journal) -> dict[str, list[TimedEvent]]:
    deaths = [end for end in discovery.terminations(journal) if end.kind == "death"]
    restarts = discovery.restarts(journal)
    return {
        "detect_s": [TimedEvent(end.at_s, end.detect_s) for end in deaths],
        "converge_s": [TimedEvent(end.at_s, time_s) for end in deaths for time_s in end.converge_s.values()],
        "converge_all_s": [TimedEvent(end.at_s, end.converge_all_s) for end in deaths],
        "registered_s": [TimedEvent(back.at_s, back.registered_s) for back in restarts],
        "back_all_s": [TimedEvent(back.at_s, back.back_all_s) for back in restarts],
        "handoff_s": [TimedEvent(handoff.free_s, handoff.takes_s) for handoff in coordination.handoffs(journal)],
    }


def _totals(run: Run, journal: Journal, outline: Outline) -> dict[str, float]:
    outages = coordination.write_outages(journal)
    with_roles = {service.name for service in outline.services if service.has_replicas}
    return {
        **asdict(discovery.staleness(journal, with_roles)),
        "requests_to_dead": sum(_requests_to_dead(run, instances) for instances in journal.instances.items())
        + sum(_unconnected_attempts(run, name, history.down) for name, history in journal.fates.items()),
        "unwritable_s": sum(outage.end_s - outage.start_s for outage in outages),
        "unwritable": len(outages),
        **asdict(coordination.coordination_counts(journal)),
    }


def _requests_to_dead(run: Run, service: tuple[str, Sequence[str]]) -> int:
    """Return the number of requests that were sent to dead instances, excluding health probes."""
    name, instances = service
    met: dict[str, int] = dict.fromkeys(DEAD_SERVER_OUTCOMES, 0)
    for scope in filter(None, (run.scope_of.get(("instance", instance)) for instance in instances)):
        for outcome in DEAD_SERVER_OUTCOMES:
            met[outcome] += scope.total.outcomes.get(outcome, 0)
    for scope in run._calls_to.get(name, ()):
        if scope.kind == "call" and scope.call.caller.probe:
            for outcome, seen_as in DEAD_SERVER_OUTCOMES.items():
                met[outcome] -= scope.attempts.get(seen_as, 0)
    return sum(max(count, 0) for count in met.values())


def _unconnected_attempts(run: Run, instance: str, down: Sequence[Span]) -> int:
    """Return the attempts that got no connection to a dead instance, and that it therefore has not counted.

    They are the failures that its callers saw beyond its own, in the time windows in which it was down. Results
    that 0.7.0 saved do not have the callers' failures.
    """
    starts_s, is_down = run.windows.start_s, np.zeros(len(run.windows), bool)
    for start_s, end_s in down:
        is_down[max(starts_s.searchsorted(start_s, "right") - 1, 0) : starts_s.searchsorted(end_s)] = True
    series = [columns for columns in recorded(run, "instance", [instance]) if "caller_failed" in columns]
    return max(sum(int((columns["caller_failed"] - columns["failed"]) @ is_down) for columns in series), 0)


register(EventTime, "detect_s", "detection time")
register(EventTime, "converge_s", "convergence time of one view")
register(EventTime, "converge_all_s", "convergence time of all views")
register(EventTime, "registered_s", "time until registered again")
register(EventTime, "back_all_s", "time until back in all views")
register(EventTime, "handoff_s", "hand-off time")
register(RunTotal, "stale_view_s", "time for which views list dead instances")
register(RunTotal, "missing_s", "time for which views omit live instances")
register(RunTotal, "false_ejections", "false ejections", "count")
register(RunTotal, "false_removals", "false removals", "count")
register(RunTotal, "requests_to_dead", "requests to dead instances", "count")
register(RunTotal, "unwritable_s", "unwritable time")
register(RunTotal, "unwritable", "unwritable periods", "count")
register(RunTotal, "elections", "elections", "count")
register(RunTotal, "leader_changes", "leader changes", "count")
register(RunTotal, "acquired", "acquired locks", "count", "neither")
register(RunTotal, "accepted", "accepted writes", "count", "neither")
register(RunTotal, STALE_WRITES, "stale writes", "count")
register(RunTotal, "fenced", "fenced writes", "count", "neither")
