"""The means of gauges over a whole run, from which saturation loads are extrapolated. `select` reports utilization."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from statistics import fmean

from sim.engine.observed.run import Gauge, Run

Use = Callable[[Gauge], float]
Uses = Mapping[str, Sequence[float]]
"""The utilization in each run, by the name of the instance, node or disk."""


def cores_busy(gauge: Gauge) -> float:
    return gauge.utilization


def request_share(runs: Sequence[Run], some: Sequence[str], instances: Sequence[str]) -> float:
    """Return the share of the requests to `instances` that went to `some` of them."""
    scopes = [scope for run in runs for name in instances if (scope := run.scope_of.get(("instance", name)))]
    total = sum(scope.cohort.offered for scope in scopes)
    return sum(scope.cohort.offered for scope in scopes if scope.name in some) / max(total, 1)


def mean_utilization(runs: Sequence[Run], kind: str, names: Sequence[str], use: Use = cores_busy) -> dict[str, float]:
    """Return the mean utilization over the runs for each name that was measured."""
    return {name: fmean(uses) for name, uses in utilization_by_run(runs, kind, names, use).items()}


def utilization_by_run(runs: Sequence[Run], kind: str, names: Sequence[str], use: Use = cores_busy) -> Uses:
    """Return the utilization in each run for each name that was measured."""
    found: dict[str, list[float]] = {}
    for run in runs:
        for name in names:
            if (kind, name) in run.gauge_of:
                found.setdefault(name, []).append(use(run.gauge_of[kind, name]))
    return found
