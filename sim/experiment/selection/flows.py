"""The measurements of a traffic class or a flow in some periods, in the form that measures and scorecards read."""

import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np

from sim.core.names import FlowName
from sim.core.recent import RecentValues
from sim.engine.measures.flow_input import RunPart, without_counters
from sim.engine.observed.clients import client_time
from sim.engine.observed.flow_periods import merged_scope, merged_work, totals_by_period
from sim.engine.observed.flow_scopes import combine_flow, flows_of_run
from sim.engine.observed.outcomes import Outcomes, period_outcomes, traffic_outcomes
from sim.engine.observed.period_table import (
    CLIENT_TIME,
    COUNTS,
    DISCONNECTED_TIME,
    UNSENT,
    FlowPeriods,
    SeriesKey,
)
from sim.engine.observed.run import Run, Scope
from sim.engine.observed.series import Series
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.engine.observed.unrecorded import Unrecorded

_CACHE_BYTES = 4 << 20
_PART_OVERHEAD_BYTES = 3000
"""The memory that a part takes apart from its histograms."""


def _size_bytes(part: RunPart) -> int:
    latencies = [scope.latency for scope in (part.items, part.items_with_all_work) if scope]
    return _PART_OVERHEAD_BYTES + sum(latency.bins.nbytes + latency.bin_counts.nbytes for latency in latencies)


_RECENT_PARTS = RecentValues[RunPart](_CACHE_BYTES, _size_bytes)
"""A table reads several measures of a flow, one after the other, and each in the same phases of all runs."""


@dataclass(frozen=True)
class Users:
    """The traffic classes and regions whose requests and jobs count. An empty collection allows all."""

    sources: Collection[str] = ()
    regions: Collection[str] = ()

    def have(self, key: SeriesKey) -> bool:
        return (not self.sources or key.source in self.sources) and (not self.regions or key.region in self.regions)


def flows_of(run: Run) -> list[Flow]:
    return [Flow(name, is_job=scope.kind == "flow") for name, scope in flows_of_run(run).items()]


def _whole_scope(run: Run, flow: Flow) -> Scope:
    """Return one entry of `flows_of_run`, without a pass over all flows."""
    if flow.is_job:
        return run.scope("flow", str(flow.name))
    requests = (one for one in run._calls_from[flow.name.origin] if one.kind == "request")
    return combine_flow([one for one in requests if (one.call.to,) == flow.name.handlers])


def period_edges_s(run: Run) -> np.ndarray:
    """Return the edges of a run's periods. A run without them has one, or none if it stopped in its warm-up."""
    if run._flow_periods:
        return run._flow_periods.edges_s
    return np.array([run.warmup_s, run.end_s] if run.measured_s > 0.0 else [run.warmup_s])


def regular_edges_s(run: Run) -> np.ndarray:
    """Return the edges of a run's periods without those that faults and claims have added between its windows."""
    edges_s = period_edges_s(run)
    starts_s = set(run.windows.start_s.tolist())  # `np.isin` would import `numpy.ma`
    is_regular = np.array([edge_s in starts_s for edge_s in edges_s.tolist()])
    is_regular[[0, -1]] = True
    return np.asarray(edges_s[is_regular])


class FlowInRun:
    """One traffic class or flow in one run."""

    def __init__(self, run: Run, subject: TrafficClass | Flow, users: Users) -> None:
        self._run, self._subject, self._table = run, subject, run._flow_periods
        is_job = isinstance(subject, Flow) and subject.is_job
        self.is_split = bool(users.regions or (is_job and users.sources))
        """Whether it may leave out some of the subject's items."""
        keys, work_keys = (self._table.keys, self._table.work_keys) if self._table else ([], [])
        own = self._positions(keys, self._table.series_of, users) if self._table else []
        self.series = [number for number in own if keys[number].kind != "done"]
        self._done_series = [number for number in own if keys[number].kind == "done"]
        self._work = self._positions(work_keys, self._table.work_of, users) if self._table else []
        self.regions = list(dict.fromkeys(keys[number].region for number in self.series if keys[number].region))

    def _positions(
        self, keys: Sequence[SeriesKey], by_subject: Mapping[FlowName | str | None, list[int]], users: Users
    ) -> list[int]:
        candidates = by_subject.get(self._subject.name, [])
        return [number for number in candidates if self.has(keys[number]) and users.have(keys[number])]

    def has(self, key: SeriesKey) -> bool:
        if isinstance(self._subject, Flow):
            return key.flow == self._subject.name
        return key.kind != "flow" and key.source == self._subject.name

    def is_whole(self, periods: np.ndarray) -> bool:
        """Return whether the run's own totals answer for these periods. They have finer histograms."""
        return self._table is None or (bool(periods.all()) and not self.is_split)

    def scope(self, periods: np.ndarray) -> Scope:
        """Return the requests or the jobs."""
        subject = self._subject
        if self._table is None or self.is_whole(periods):
            if isinstance(subject, Flow):
                return _whole_scope(self._run, subject)
            scope, work = self._run.scope("source", subject.name), client_time(self._run, subject.name).as_work()
            return replace(scope, work=work) if work else scope
        scope = merged_scope(self._table, self.series, periods, str(subject))
        scope.work = merged_work(self._table, self._work, periods)
        scope.unasked = self._unsent(self._table, scope, periods)
        scope.kind = "source" if isinstance(subject, TrafficClass) else "flow" if subject.is_job else "request"
        if isinstance(subject, Flow) or self.is_split:  # clients are counted only for their whole class
            scope.work = {
                name: total for name, total in scope.work.items() if name not in (CLIENT_TIME, DISCONNECTED_TIME)
            }
        return scope

    def part(self, periods: np.ndarray, *, with_all_work: bool) -> RunPart:
        """Return what measures read of these periods. The caller must not change it."""
        key = periods.tobytes(), with_all_work
        return _RECENT_PARTS.get(self, key, lambda: self._merge_part(periods, with_all_work=with_all_work))

    def _merge_part(self, periods: np.ndarray, *, with_all_work: bool) -> RunPart:
        scope, length_s = self.scope(periods), float(np.diff(period_edges_s(self._run))[periods].sum())
        all_work = next(iter(self.all_work(periods, scope)), None) if with_all_work else None
        if not self.is_whole(periods):
            scope = without_counters(scope)
            if not (scope.cohort.offered or scope.work["backlog_s"]):  # as 0, it would lower the mean of other runs
                scope.work["backlog_s"] = math.nan
        return RunPart(scope, length_s, self._run.highest_weight, all_work)

    def by_period(self) -> dict[str, np.ndarray]:
        """Return the `totals_by_period` from which `scope` is merged. The run must have periods."""
        assert self._table
        return totals_by_period(self._table, self.series, self._work)

    def outcomes(self) -> Outcomes | None:
        """Return the outcomes by period. A run without periods has them only for a whole traffic class."""
        if self._table:
            has_clients = isinstance(self._subject, TrafficClass) and not self.is_split
            return period_outcomes(self._run, self.series, self._work, has_clients=has_clients)
        return traffic_outcomes(self._run, [self._subject.name]) if isinstance(self._subject, TrafficClass) else None

    def all_work(self, periods: np.ndarray, requests: Scope) -> list[Scope]:
        """Return the scope of a traffic class's `requests` with all their work, if the system has background work."""
        if isinstance(self._subject, Flow) or self._run.all_work != "done":
            return []
        if self._table is None or self.is_whole(periods):
            scope = self._run.scope("done", self._subject.name)
        else:
            scope = merged_scope(self._table, self._done_series, periods, self._subject.name)
        return [replace(scope, kind="done", unasked=requests.unasked, work=requests.work)]

    def _unsent(self, table: FlowPeriods, merged: Scope, periods: np.ndarray) -> float:
        """Return `Scope.unasked` for these periods. If only the total of each traffic class was recorded, that
        is divided in proportion to the time for which users hung."""
        if Unrecorded.UNSENT_BY_PERIOD not in self._run.unrecorded or isinstance(self._subject, Flow):
            return merged.work.get(UNSENT, 0.0)
        if not (total := self._run.scope("source", str(self._subject)).unasked):
            return 0.0

        def hanging_s(series: Sequence[int]) -> np.ndarray:
            cells = table.cells_of(series, np.ones_like(periods))
            begun = np.bincount(table.period[cells], table.counts[cells, COUNTS.index("unfinished")], len(periods))
            return np.asarray(begun.cumsum() * table.lengths_s)

        everyone = FlowInRun(self._run, self._subject, Users()).series
        if all_s := hanging_s(everyone).sum():
            return float(total * hanging_s(self.series)[periods].sum() / all_s)
        # These users have hung since the warm-up.
        return float(total * periods.mean() * len(self.series) / max(len(everyone), 1))


def _run_with_only(run: Run, scopes: list[Scope], length_s: float) -> Run:
    """Return a run of this measured length that has nothing but these scopes."""
    identity = run.scenario, run.variant, run.replication, run.seed
    no_windows = Series(np.empty(0), [])
    return Run(
        *identity, 0.0, length_s, run.stopped, length_s, scopes, [], no_windows, None, 0, 0.0, sampled=run.sampled
    )


def restricted_run(run: Run, subjects: Sequence[TrafficClass | Flow], users: Users, periods: np.ndarray) -> Run:
    """Return a run with only some flows in some periods, for a comparison."""
    scopes, series = [], set[int]()
    for subject in subjects:
        flow = FlowInRun(run, subject, users)
        scope = replace(flow.scope(periods), name=str(subject))
        scopes += [scope, *flow.all_work(periods, scope)]
        series.update(flow.series)
    restricted = _run_with_only(run, scopes, float(np.diff(period_edges_s(run))[periods].sum()))
    restricted._flow_periods = run._flow_periods and run._flow_periods.restricted(sorted(series), periods)
    return restricted
