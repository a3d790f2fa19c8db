"""Several loads as one."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

import numpy as np

from sim.importers.known import MeasuredLoad
from sim.importers.monitoring.latency import mixed

MOST_ROUTES = 20
OTHER = "other"
"""The route of the requests of all rare ones."""
PROBE = re.compile(
    r"(\w+ )?(/actuator(/.*)?|/-/.*|/(api/)?_*(health[\w/-]*|livez?|readyz?|metrics|ping)|prometheus-django-metrics)",
    re.I,
)
Course = tuple[np.ndarray, np.ndarray]


def size_of(load: MeasuredLoad) -> float:
    return load.count if load.per_s is None else load.per_s


def together(loads: Sequence[MeasuredLoad]) -> MeasuredLoad:
    if len(loads) == 1:
        return loads[0]
    has_rates = all(of.per_s is not None for of in loads)
    sizes = {of: max(size_of(of) if has_rates else of.count, 1e-12) for of in loads}
    timed = {of.latency: sizes[of] * max(1.0 - (of.errors or 0.0), 1e-6) for of in loads if of.latency}
    times_s = [of.times_s for of in loads if of.times_s is not None]
    return MeasuredLoad(
        loads[0].why,
        sum(of.count for of in loads),
        sum(map(size_of, loads)) if has_rates else None,
        mixed(list(timed), list(timed.values())) if timed else None,
        sum((of.errors or 0.0) * sizes[of] for of in loads) / sum(sizes.values())
        if any(of.errors is not None for of in loads)
        else None,
        rate_series=added(of.rate_series for of in loads),
        times_s=np.concatenate(times_s) if len(times_s) == len(loads) else None,
    )


def added(courses: Iterable[Course | None]) -> Course | None:
    """At the times of the longest."""
    if not (known := [of for of in courses if of is not None]):
        return None
    edges = max((of[0] for of in known), key=lambda of: (of[-1] - of[0], len(of)))
    totals = (np.interp(edges, at, np.concatenate([[0.0], np.cumsum(rates * np.diff(at))])) for at, rates in known)
    return edges, np.diff(sum(totals)) / np.diff(edges)


def kept_routes(sizes: dict[str, float]) -> dict[str, str]:
    """What each route becomes: the most frequent ones stay, and probes are left out if there is anything else."""
    real = [route for route in sizes if sizes[route] > 0.0 and not PROBE.fullmatch(route)]
    ordered = sorted(real or [route for route in sizes if sizes[route] > 0.0], key=lambda of: (-sizes[of], of))
    return {route: route if place < MOST_ROUTES else OTHER for place, route in enumerate(ordered)}
