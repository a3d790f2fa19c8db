"""Windowed measurements, restricted to the period of each run in which some traced requests arrived."""

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

import numpy as np

from sim.engine.observed.outline import FaultOutline, Outline, ServiceOutline
from sim.engine.observed.run import CALLS, Blame, Run
from sim.experiment.selection.activity import activities_in
from sim.experiment.selection.levels import throttled_share
from sim.experiment.selection.lifetimes import running_count
from sim.experiment.selection.machines import Machines
from sim.experiment.selection.resources import cpu_family, worker_family
from sim.experiment.selection.use import Use
from sim.kernel.state.codes import CAUSES


class TracedRequests(NamedTuple):
    """A group of traced requests, with the run that they belong to."""

    run: Run
    blame: Blame


class ServiceUsage(NamedTuple):
    """Load and utilization of a service. `cores` is per instance; `cpu` and `workers` are utilizations from 0 to 1."""

    running: float
    arrive_per_s: float
    done_per_s: float
    cores: float
    cpu: float
    workers: float
    throttled: float


class PeriodMetrics:
    """The metrics of the windows in which some traced requests arrived."""

    def __init__(self, outline: Outline, followed: Sequence[TracedRequests]) -> None:
        self.outline, self.followed, self.run = outline, followed, followed[0].run
        spans: dict[int, tuple[Run, float, float]] = {}
        for run, blame in followed:
            _, first_s, last_s = spans.get(run.replication, (run, math.inf, 0.0))
            spans[run.replication] = run, min(first_s, blame.first_s), max(last_s, blame.last_s)
        self.spans = list(spans.values())
        """For each run, the arrival times of the first and the last traced request, in seconds."""
        self._windows = max(
            sum(len(columns["offered"]) for columns in self.columns("source", [outline.sources[0].name])), 1
        )
        self._uses: dict[str, ServiceUsage] = {}

    def service_outline(self, name: str) -> ServiceOutline:
        return next(service for service in self.outline.services if service.name == name)

    def columns(self, kind: str, names: Sequence[str]) -> Iterator[dict[str, np.ndarray]]:
        """Yield the time series columns of the period, for each run and named object."""
        for activity in self._machines.activities:
            for columns in self._machines.columns(activity, kind, names):
                yield {name: values[activity.weights > 0.0] for name, values in columns.items()}

    @cached_property
    def _machines(self) -> Machines:
        """The resources in the period. A long one omits its partial first and last windows."""
        masks = []
        for run, first_s, last_s in self.spans:
            first, end = np.searchsorted(run.windows.start_s, (first_s, last_s), "right").tolist()
            masks.append(np.zeros(len(run.windows), bool))
            masks[-1][slice(first, end - 1) if end - first > 3 else slice(max(first - 1, 0), end)] = True
        return Machines(activities_in([run for run, _, _ in self.spans], self.outline, masks))

    def mean_per_window(self, kind: str, names: Sequence[str], column: str) -> float:
        """Return a column's mean per window, summed over the named objects."""
        return float(sum(np.nansum(columns[column]) for columns in self.columns(kind, names))) / self._windows

    def rate_per_s(self, kind: str, names: Sequence[str], column: str) -> float:
        return self.mean_per_window(kind, names, column) / self.outline.run.window_s

    def service_usage(self, service: str) -> ServiceUsage:
        if service not in self._uses:
            self._uses[service] = self._service_usage(self.service_outline(service))
        return self._uses[service]

    def _service_usage(self, service: ServiceOutline) -> ServiceUsage:
        names, measured = service.all_instances, self._machines.activities
        cpu, workers = (
            Use.of(family(service), measured).value("utilization") for family in (cpu_family, worker_family)
        )
        return ServiceUsage(
            max(sum(one.mean(running_count(one, service, names)) for one in measured), 1.0),
            self.rate_per_s("service", [service.name], "offered"),
            self.rate_per_s("service", [service.name], "ok") + self.own_failures_per_s(service.name),
            max((float(one.capacities("instance", names).max(initial=0.0)) for one in measured), default=0.0),
            0.0 if math.isnan(cpu) else cpu,
            0.0 if math.isnan(workers) else workers,
            max((throttled_share(self.run, name) for name in names), default=0.0),
        )

    def own_failures_per_s(self, service: str) -> float:
        """Return the rate of requests that the service processed and that ended with an error, excluding rejections."""
        return self._failures_per_s(service, "error")

    def _failures_per_s(self, service: str, *outcomes: str) -> float:
        scope = self.run.scope_of.get(("service", service))
        failed = {how: n for how, n in scope.total.outcomes.items() if how not in ("ok", "cancelled")} if scope else {}
        share = sum(failed.get(outcome, 0) for outcome in outcomes) / max(sum(failed.values()), 1)
        return self.rate_per_s("service", [service], "failed") * share

    def retry_amplification(self, services: Sequence[str]) -> float:
        """Return the retry amplification along a path of services: attempts that reach the last one per original
        call."""
        into: dict[tuple[str, str], list[str]] = defaultdict(list)
        for scope in (scope for scope in self.run.scopes if scope.kind in CALLS):
            into[scope.kind, scope.call.to.service].append(scope.name)
        found = 1.0
        for service in services:
            calls = sum(self.rate_per_s(kind, into[kind, service], "offered") for kind in CALLS)
            rejected = 0.0 if service == services[-1] else self._failures_per_s(service, "shed", "refused", "lost")
            found *= (self.rate_per_s("service", [service], "offered") - rejected) / calls if calls else 1.0
        return max(found, 1.0)

    def connection_failure_cause(self, service: str) -> str:
        """Return the entry of `sim.kernel.state.codes.CAUSES` behind most failed attempts to a service, or "" if none
        is."""
        into = [scope for scope in self.run.scopes if scope.kind in CALLS and scope.call.to.service == service]
        unanswered = set(CAUSES.values()) - {"error"}
        for cause, ending in CAUSES.items():
            failed = sum(call.attempts.get(outcome, 0) for call in into for outcome in unanswered | {ending})
            if 2 * sum(call.causes.get(cause, 0) for call in into) > failed:
                return cause
        return ""

    def active_faults(self, least: float) -> list[FaultOutline]:
        """Return the faults that were active for more than the fraction `least` of the period, the longest first."""
        times_s, whole_s = defaultdict[str, float](float), 0.0
        for run, blame in self.followed:
            first_s, last_s = blame.first_s, blame.last_s + min(blame.spent_s, self.outline.patience_s) + 1e-6
            whole_s += last_s - first_s
            for name, start_s, end_s in run.faults:
                times_s[name] += max(min(end_s, last_s) - max(start_s, first_s), 0.0)
        found = [fault for fault in self.outline.faults if times_s[fault.name] > least * whole_s]
        return sorted(found, key=lambda fault: -times_s[fault.name])
