"""Restrict a run's measurements to a period: that of its peak load, or one in which no fault distorted utilization.

An instance that is down is idle, and the workers that wait for it are busy, at any load. Neither says anything about
the load at which the system saturates.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields, replace
from typing import NamedTuple

import numpy as np

from sim.core.names import BacklogName, Endpoint
from sim.engine.observed.journal import JournalEntry
from sim.engine.observed.locks import LOCK_CONTENTION, LockContention
from sim.engine.observed.outline import Outline
from sim.engine.observed.peaks import arrivals_per_window
from sim.engine.observed.run import CALLS, Counts, Gauge, Run, Scope

ENOUGH_REQUESTS, FEWEST_REQUESTS = 1000, 100
"""The user requests, in all runs together, from which a period is preferred to a longer one, and from which it is used
at all. The relative error of a utilization is about one over their square root."""
RECOVERED_FACTOR, RECOVERED_SLACK = 2.0, 5.0
"""The effect of a fault has ended once failed and waiting requests are within this factor and number of the usual."""


class Period(NamedTuple):
    """Runs that are restricted to a part of their time, with the words for that part: `before the fault`."""

    runs: Sequence[Run]
    text: str = ""


@dataclass(repr=False)
class _PartialRun(Run):
    """A run whose measurements cover only some intervals. Its request counts of single instances are estimates."""

    intervals_s: Sequence[tuple[float, float]] = ()


def _measured_windows_s(runs: Sequence[Run]) -> tuple[tuple[int, float, float], ...]:
    """Return the replication, start and end of each interval that the measurements of these runs cover."""
    return tuple(
        (run.replication, *interval)
        for run in runs
        for interval in (run.intervals_s if isinstance(run, _PartialRun) else [(run.warmup_s, run.end_s)])
    )


def undisturbed_period(runs: Sequence[Run], outline: Outline) -> Period:
    """Return the runs without their faults or, if that leaves too little, in their longest unchanging faulty state.

    One stretch of time is preferred to several, because a failover or an autoscaler moves the load between instances.
    """
    sources = [source.name for source in outline.sources]
    for masks, text, least in _candidate_periods(runs, outline) if any(run.faults for run in runs) else ():
        pairs = [(run, mask) for run, mask in zip(runs, masks, strict=True) if mask.any()]
        if sum(arrivals_per_window(run, "source", sources)[mask].sum() for run, mask in pairs) >= least:
            kept = [_Restriction(run, mask, outline).apply() for run, mask in pairs]
            return Period(_without_down_instances(kept, outline), text)
    return Period(runs)


def _candidate_periods(runs: Sequence[Run], outline: Outline) -> list[tuple[list[np.ndarray], str, int]]:
    """Return the periods, best first: a mask of windows for each run, its words, and the requests that it needs."""
    before = [_is_measured(run) & (_active_faults(run).sum(axis=0).cumsum() == 0) for run in runs]
    if not outline.faults and any(service.new for service in outline.services):  # its episodes are rollouts
        after = [_calm_windows(run) & (_active_faults(run).sum(axis=0)[::-1].cumsum()[::-1] == 0) for run in runs]
        sides = [(after, "after the rollout"), (before, "before the rollout")]
        return [(*side, least) for least in (ENOUGH_REQUESTS, FEWEST_REQUESTS) for side in sides]
    if not any(_active_faults(run)[:, _is_measured(run)].any() for run in runs):
        return []
    noun = "the faults" if len({fault.cause for fault in outline.faults}) > 1 else "the fault"
    if not outline.faults and any(line.component == "rollouts" for line in runs[0].journal):
        noun = "the resharding"
    calm = [_calm_windows(run) for run in runs]
    options = [(before, f"before {noun}"), (list(map(_longest_stretch, calm)), f"outside {noun}")]
    if not any(service.is_elastic for service in outline.services):
        options.append((calm, f"outside {noun}"))
    has_outage = any(fault.takes_down or fault.kind in ("pause", "link_down") for fault in outline.faults)
    faulty = (list(map(_longest_faulty_state, runs)), f"during {noun}")
    choices = [(*option, ENOUGH_REQUESTS) for option in options]
    choices += [(masks, text, FEWEST_REQUESTS) for masks, text in ([*options, faulty] if has_outage else [faulty])]
    return choices


def _is_measured(run: Run) -> np.ndarray:
    return np.asarray(run.windows.start_s >= run.warmup_s - 1e-9)


def _window_ends_s(run: Run) -> np.ndarray:
    return np.append(run.windows.start_s, run.end_s)[1:]


def _active_faults(run: Run) -> np.ndarray:
    """Return whether each episode of a fault overlaps each window; shape (episodes, windows)."""
    times_s = np.array([episode[1:] for episode in run.faults]).reshape(-1, 2)
    ends_s = np.maximum(times_s[:, 1:], times_s[:, :1] + 1e-6)
    return np.asarray((times_s[:, :1] < _window_ends_s(run) - 1e-9) & (ends_s > run.windows.start_s + 1e-9))


def _calm_windows(run: Run) -> np.ndarray:
    """Return a mask of the measured windows without a fault, and without the failures and backlogs that follow one."""
    disturbed = _active_faults(run).sum(axis=0) > 0
    if disturbed.any() and not disturbed.all():
        trouble = np.zeros(len(disturbed))
        for kind, column in (
            ("request", "failed"),
            ("call", "failed"),
            ("instance", "in_system"),
            ("queue", "in_system"),
        ):
            trouble += sum(columns[column] for _, columns in run.windows.columns_of_kind(kind))
        usual = np.median(trouble[~disturbed][: int(disturbed.argmax()) or None])
        for window in np.flatnonzero(trouble[1:] > RECOVERED_FACTOR * usual + RECOVERED_SLACK):
            disturbed[window + 1] |= disturbed[window]
    return np.asarray(_is_measured(run) & ~disturbed)


def _longest_faulty_state(run: Run) -> np.ndarray:
    active = _active_faults(run)
    is_unchanged = ~np.diff(active, axis=1, prepend=False).any(axis=0)
    return _longest_stretch(_is_measured(run) & active.any(axis=0) & is_unchanged)


def _longest_stretch(mask: np.ndarray) -> np.ndarray:
    stretch = np.cumsum(~mask)
    return np.asarray(mask & (stretch == np.bincount(stretch[mask], minlength=1).argmax()))


def _without_down_instances(runs: Sequence[Run], outline: Outline) -> list[Run]:
    """Return the runs without the gauges of the instances and nodes that a fault keeps down in all of them."""
    lasting = set.intersection(*({name for name, _, _ in run.faults} for run in runs))
    down = {target for fault in outline.faults if fault.name in lasting for target in fault.takes_down}
    places = (place for service in outline.services for place in service.all_placed_instances)
    down |= {("instance", place.name) for place in places if ("node", place.node) in down}
    return [replace(run, gauges=[one for one in run.gauges if (one.kind, one.name) not in down]) for run in runs]


class _Restriction:
    """Computes a run's measurements from some of its windows. Endpoints and queues have no time series of requests, so
    theirs are derived from the calls to them."""

    def __init__(self, run: Run, mask: np.ndarray, outline: Outline | None) -> None:
        self._run, self._outline, self._mask = run, outline, mask
        starts_s, ends_s = run.windows.start_s[mask], _window_ends_s(run)[mask]
        self._lengths_s, self._from_s, self._to_s = ends_s - starts_s, float(starts_s[0]), float(ends_s[-1])
        self._span_s = self._to_s - self._from_s
        self._counted = {
            (kind, name): self._from_series(run.scope_of[kind, name], columns)
            for kind in ("source", *CALLS, "service", "done")
            for name, columns in run.windows.columns_of_kind(kind)
            if (kind, name) in run.scope_of
        }
        self._gauges = {key: self._gauge(gauge) for key, gauge in run.gauge_of.items()}
        self._calls_to: dict[str, list[Scope]] = defaultdict(list)
        for scope in (scope for scope in self._counted.values() if scope.kind in CALLS):
            self._calls_to[scope.call.to.service].append(scope)

    def apply(self) -> Run:
        run = self._run
        is_active = _active_faults(run)[:, self._mask].sum(axis=1) > 0
        edges_s = np.append(run.windows.start_s, run.end_s)[np.diff(self._mask, prepend=False, append=False)].tolist()
        return replace(
            _PartialRun(**{field.name: getattr(run, field.name) for field in fields(Run)}),
            intervals_s=list(zip(edges_s[::2], edges_s[1::2], strict=True)),
            warmup_s=self._from_s,
            duration_s=self._to_s,
            scopes=[self._counted.get((scope.kind, scope.name)) or self._derived(scope) for scope in run.scopes],
            gauges=list(self._gauges.values()),
            faults=[episode for episode, active in zip(run.faults, is_active, strict=True) if active],
            journal=[self._lock_use(line) if line.event == LOCK_CONTENTION else line for line in run.journal],
        )

    def _per_s(self, counts: np.ndarray) -> float:
        return float(np.nansum(counts[self._mask]) / self._lengths_s.sum())

    def _from_series(self, scope: Scope, columns: Mapping[str, np.ndarray]) -> Scope:
        offered, ok, failed = (self._per_s(columns[name]) * self._span_s for name in ("offered", "ok", "failed"))
        failures = {name: count for name, count in scope.cohort.outcomes.items() if name not in ("ok", "cancelled")}
        outcomes = {name: round(failed * count / max(sum(failures.values()), 1)) for name, count in failures.items()}
        outcomes |= {"ok": round(ok), "cancelled": 0}
        cohort = Counts(round(offered), outcomes, round(offered) - sum(outcomes.values()), round(ok))
        total = _scale_counts(cohort, offered * self._to_s / self._span_s)
        mean_s = self._per_s(columns["ok"] * columns["latency_mean_s"]) * self._span_s / ok if ok else 0.0
        cached = {name: round(count * offered / max(scope.cohort.offered, 1)) for name, count in scope.cached.items()}
        attempts = {**total.outcomes, "started": total.offered} if scope.attempts else {}
        found = replace(scope, cohort=cohort, total=total, throughput_per_s=ok / self._span_s, attempts=attempts)
        return replace(found, latency=replace(scope.latency, mean_s=mean_s), cached=cached)

    def _derived(self, scope: Scope) -> Scope:
        if scope.kind == "endpoint":
            return self._endpoint(scope, Endpoint.parse(scope.name))
        if scope.kind == "queue":
            queue = BacklogName.parse(scope.name).queue
            published = sum(
                call.cohort.outcomes["ok"] for call in self._calls_to[queue.service] if call.call.to == queue
            )
            handled_per_s = sum(call.throughput_per_s for call in self._deliveries(scope.name))
            outcomes = dict.fromkeys(scope.cohort.outcomes, 0) | {"ok": published}
            return replace(scope, cohort=Counts(published, outcomes, 0, published), throughput_per_s=handled_per_s)
        # The request rate of an instance or node is taken to follow its CPU load, or else the requests present.
        factor = 1.0
        if whole := self._run.gauge_of.get((scope.kind, scope.name)):
            part = self._gauges[scope.kind, scope.name]
            pairs = (part.utilization, whole.utilization), (part.in_system_mean, whole.in_system_mean)
            factor = next((now / mean for now, mean in pairs if mean > 0.0), 1.0)
        while_down = {name: count for name, count in scope.cohort.outcomes.items() if name in ("lost", "refused")}
        outcomes = scope.cohort.outcomes | dict.fromkeys(while_down, 0)  # these requests caused no load
        received = replace(scope.cohort, offered=scope.cohort.offered - sum(while_down.values()), outcomes=outcomes)
        cohort = _scale_counts(received, factor * received.offered * self._span_s / self._run.measured_s)
        return replace(scope, cohort=cohort, total=cohort, throughput_per_s=factor * scope.throughput_per_s)

    def _endpoint(self, scope: Scope, endpoint: Endpoint) -> Scope:
        service, calls = self._counted["service", endpoint.service], self._calls_to[endpoint.service]
        own = [call for call in calls if call.call.to == endpoint]
        share = sum(map(_sent_calls, own)) / max(sum(map(_sent_calls, calls)), 1)
        cohort = _scale_counts(service.cohort, share * service.cohort.offered)
        at_most_s = max((call.latency.mean_s for call in own), default=0.0)
        latency = replace(
            scope.latency, mean_s=service.latency.mean_s if share > 0.95 else min(at_most_s, scope.latency.mean_s)
        )
        return replace(scope, cohort=cohort, throughput_per_s=share * service.throughput_per_s, latency=latency)

    def _deliveries(self, backlog: str) -> list[Scope]:
        readers = [one.name for one in self._outline.consumers_of(backlog)] if self._outline else list(self._calls_to)
        calls = (call for name in readers for call in self._calls_to[name])
        return [call for call in calls if str(call.call.caller) == str(BacklogName.parse(backlog).queue)]

    def _gauge(self, gauge: Gauge) -> Gauge:
        columns = dict(self._run.windows.columns_of_scopes(gauge.kind, [gauge.name])).get(gauge.name)
        if columns is None:
            return gauge
        means = {
            name: float(values[self._mask] @ self._lengths_s / self._lengths_s.sum())
            for name, values in columns.items()
        }
        capacity = self._run._capacity_of.get((gauge.kind, gauge.name), 1.0)
        if gauge.kind == "queue":  # the messages that consumers hold are a fixed multiple of those in handlers
            in_handlers = gauge.in_system_mean - gauge.queue_mean
            busy = (means["in_system"] - means["queue"]) * (gauge.busy_cores_mean / in_handlers if in_handlers else 1.0)
        else:
            busy = means["utilization"] * capacity
        return Gauge(gauge.kind, gauge.name, means["in_system"], means["queue"], busy, busy / capacity)

    def _lock_use(self, line: JournalEntry) -> JournalEntry:
        use, run = LockContention.from_json(line.detail), self._run
        if not use.held_shares:
            return line
        edges_s = np.linspace(run.warmup_s, run.duration_s, len(use.held_shares) + 1)
        overlaps = (edges_s[:-1, None] < _window_ends_s(run) - 1e-9) & (edges_s[1:, None] > run.windows.start_s + 1e-9)
        coverage = (overlaps & self._mask).sum(axis=1) / np.maximum(overlaps.sum(axis=1), 1)
        held, waiting = (
            float(np.array(each)[coverage == coverage.max()].mean()) for each in (use.held_shares, use.waiting)
        )
        return line._replace(detail=use._replace(held_share=held, waited_s=waiting * self._span_s).to_json())


def _sent_calls(call: Scope) -> int:
    """Return the number of calls that the caller's own cache did not answer."""
    return call.cohort.offered - (0 if call.call.about else sum(call.cached.values()))


def _scale_counts(counts: Counts, offered: float) -> Counts:
    """Return counts with the same shares of outcomes, for another number of requests."""
    factor = offered / max(counts.offered, 1)
    outcomes = {outcome: round(count * factor) for outcome, count in counts.outcomes.items()}
    return Counts(round(offered), outcomes, round(counts.unfinished * factor), round(counts.good * factor))
