"""What was counted while some followed requests came: in those windows of their runs."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from sim.engine.observed.outline import FaultOutline, Outline, ServiceOutline
from sim.engine.observed.peaks import Peak, arrivals, as_declared, find_peak
from sim.engine.observed.run import CALLS, Blame, Run
from sim.kernel.state.codes import CAUSES

BURST = 1.5
"""Arrivals are a burst if their peak is this many times their mean during the trouble."""


class Followed(NamedTuple):
    run: Run
    blame: Blame


class Use(NamedTuple):
    """Of a service. `cores` are those of one instance; `cpu` and `workers` are shares of the instances that ran."""

    running: float
    arrive_per_s: float
    done_per_s: float
    cores: float
    cpu: float
    workers: float
    throttled: float


class Counted:
    def __init__(self, outline: Outline, followed: Sequence[Followed]) -> None:
        self.outline, self.followed, self.run = outline, followed, followed[0].run
        spans: dict[int, tuple[Run, float, float]] = {}
        for run, blame in followed:
            _, first_s, last_s = spans.get(run.replication, (run, math.inf, 0.0))
            spans[run.replication] = run, min(first_s, blame.first_s), max(last_s, blame.last_s)
        self.spans = list(spans.values())
        """Of each run, when the first and the last of them came."""
        self._windows = max(sum(len(of["offered"]) for of in self._columns("source", [outline.sources[0].name])), 1)
        self._uses: dict[str, Use] = {}

    def service(self, name: str) -> ServiceOutline:
        return next(of for of in self.outline.services if of.name == name)

    def _columns(self, kind: str, names: Sequence[str]) -> Iterator[dict[str, np.ndarray]]:
        """Of each run and thing. Of many windows the first and the last are left out: they are only partly so."""
        for run, first_s, last_s in self.spans:
            first, end = np.searchsorted(run.windows.start_s, (first_s, last_s), "right").tolist()
            windows = slice(first, end - 1) if end - first > 3 else slice(max(first - 1, 0), end)
            for _, columns in run.windows.some(kind, names):
                yield {name: values[windows] for name, values in columns.items()}

    def mean(self, kind: str, names: Sequence[str], column: str) -> float:
        """Of all these things together, in a window."""
        return float(sum(np.nansum(of[column]) for of in self._columns(kind, names))) / self._windows

    def per_s(self, kind: str, names: Sequence[str], column: str) -> float:
        return self.mean(kind, names, column) / self.outline.run.window_s

    def full_on_the_way(self, broker: str, least: float) -> str:
        """The busiest disk of a broker that carries its messages, or link, if it is at least so busy."""
        of = self.service(broker)
        places = {f"disk of {at.node}": ("disk", at.node) for at in of.instances}
        places |= {f"link {gauge.name}": ("link", gauge.name) for gauge in self.run.gauges if gauge.kind == "link"}
        busy = {what: self.mean(kind, [name], "utilization") for what, (kind, name) in places.items() if of.carries}
        return max((what for what in busy if busy[what] >= least), key=busy.__getitem__, default="")

    def use(self, service: str) -> Use:
        if service not in self._uses:
            self._uses[service] = self._use(self.service(service))
        return self._uses[service]

    def _use(self, of: ServiceOutline) -> Use:
        names = of.all_instances
        at_work = sum(int(np.count_nonzero(columns["in_system"] > 0.0)) for columns in self._columns("instance", names))
        running = max(at_work / self._windows, 1.0)
        held = self.mean("instance", names, "in_system") - self.mean("instance", names, "queue")
        gauges = [self.run.gauge_of["instance", name] for name in names if ("instance", name) in self.run.gauge_of]
        return Use(
            running,
            self.per_s("service", [of.name], "offered"),
            self.per_s("service", [of.name], "ok") + self.own_failures_per_s(of.name),
            max(
                (gauge.busy_cores_mean / gauge.utilization for gauge in gauges if gauge.utilization > 0.0), default=0.0
            ),
            self.mean("instance", names, "utilization") / running,
            held / running / of.workers if of.workers else 0.0,
            max((gauge.throttled_share for gauge in gauges), default=0.0),
        )

    def own_failures_per_s(self, service: str) -> float:
        """Requests that it worked on and that ended with an error; not those that it turned away."""
        scope = self.run.scope_of.get(("service", service))
        failed = {how: n for how, n in scope.total.outcomes.items() if how not in ("ok", "cancelled")} if scope else {}
        return self.per_s("service", [service], "failed") * failed.get("error", 0) / max(sum(failed.values()), 1)

    def rush_per_s(self, service: str) -> float:
        """What arrived until it had nearly its most requests: afterwards they may only be worked off."""
        offered, windows, names = 0.0, 0, self.service(service).all_instances
        for run, first_s, _ in self.spans:
            first = max(int(np.searchsorted(run.windows.start_s, first_s, "right")) - 1, 0)
            present = sum(columns["in_system"][first:] for _, columns in run.windows.some("instance", names))
            for _, columns in run.windows.some("service", [service]):
                rising = columns["offered"][first : first + max(int(np.argmax(present >= 0.9 * np.max(present))), 1)]
                offered, windows = offered + float(rising.sum()), windows + len(rising)
        return offered / max(windows, 1) / self.outline.run.window_s

    def burst(self, service: str) -> Peak | None:
        """Return the peak of the first attempts to a service, if it fell into the trouble and stands out there."""
        if not any(source.varies for source in self.outline.sources):
            return None
        calls = [scope for scope in self.run.scopes if scope.kind in CALLS and scope.call.to.service == service]
        names = {kind: [scope.name for scope in calls if scope.kind == kind] for kind in CALLS}
        runs = [run for run, _, _ in self.spans]
        peak = find_peak(runs, [np.sum([arrivals(run, kind, names[kind]) for kind in CALLS], axis=0) for run in runs])
        if peak is None:
            return None
        slack_s = self.outline.patience_s + self.outline.run.window_s
        is_then = any(first_s - slack_s < peak.to_s and peak.from_s <= last_s for _, first_s, last_s in self.spans)
        is_periodic = any(source.burst_s is not None for source in self.outline.sources)
        mean_per_s = sum(self.per_s(kind, names[kind], "offered") for kind in CALLS)
        declared = as_declared(self.outline, peak)
        return declared if (is_then or is_periodic) and declared.rate_per_s > BURST * mean_per_s else None

    def tries(self, services: Sequence[str]) -> float:
        """Attempts that reach the last of some services on a way, for each one that would without retries."""
        into: dict[tuple[str, str], list[str]] = defaultdict(list)
        for scope in (scope for scope in self.run.scopes if scope.kind in CALLS):
            into[scope.kind, scope.call.to.service].append(scope.name)
        found = 1.0
        for service in services:
            calls = sum(self.per_s(kind, into[kind, service], "offered") for kind in CALLS)
            found *= max(self.per_s("service", [service], "offered") / calls, 1.0) if calls else 1.0
        return found

    def of_connections(self, service: str) -> str:
        """The cause in `sim.kernel.state.codes.CAUSES` of most attempts to a service that failed; empty if there is
        none."""
        into = [scope for scope in self.run.scopes if scope.kind in CALLS and scope.call.to.service == service]
        failed = sum(of.attempts.get(how, 0) for of in into for how in set(CAUSES.values()))
        return next((cause for cause in CAUSES if 2 * sum(of.causes.get(cause, 0) for of in into) > failed), "")

    def faults(self, least: float) -> list[FaultOutline]:
        """Those that were in force for more than this share of the time, the longest first."""
        times_s, whole_s = defaultdict[str, float](float), 0.0
        for run, blame in self.followed:
            first_s, last_s = blame.first_s, blame.last_s + min(blame.spent_s, self.outline.patience_s) + 1e-6
            whole_s += last_s - first_s
            for name, start_s, end_s in run.faults:
                times_s[name] += max(min(end_s, last_s) - max(start_s, first_s), 0.0)
        found = [fault for fault in self.outline.faults if times_s[fault.name] > least * whole_s]
        return sorted(found, key=lambda fault: -times_s[fault.name])

    def trigger(self) -> str:
        """The entry of `failures` that was in force when the first request fared badly, in most runs."""
        began, slack_s = defaultdict[str, int](int), self.outline.patience_s + 2.0 * self.outline.run.window_s
        for run, own_s, _ in self.spans:
            firsts_s = own_s, *(of.first_s for of in run.blame if of.is_bad and of.followed > 1)
            near = {
                name
                for name, start_s, end_s in run.faults
                for at_s in firsts_s
                if -slack_s <= at_s - start_s <= end_s - start_s + slack_s
            }
            for cause in dict.fromkeys(fault.cause for fault in self.outline.faults if fault.name in near):
                began[cause] += 1
        return next((cause for cause, runs in began.items() if 2 * runs > len(self.spans)), "")
