"""Combine the measurements of several groups of requests."""

import re
from collections.abc import Collection, Iterable, Sequence

import numpy as np

from sim.importers.known import MeasuredLoad
from sim.importers.monitoring.latency import mix_latencies

MAX_ROUTES = 20
OTHER = "other"
"""The route that collects the requests of all rare routes."""
PROBE = re.compile(
    r"(\w+ )?(/actuator(/.*)?|/-/.*|/(api/)?_*(health[\w/-]*|livez?|readyz?|metrics|ping)|prometheus-django-metrics)",
    re.I,
)
RateSeries = tuple[np.ndarray, np.ndarray]


def rate_or_count(load: MeasuredLoad) -> float:
    return load.count if load.per_s is None else load.per_s


def combine_loads(loads: Sequence[MeasuredLoad]) -> MeasuredLoad:
    if len(loads) == 1:
        return loads[0]
    has_rates = all(load.per_s is not None for load in loads)
    sizes = {load: max(rate_or_count(load) if has_rates else load.count, 1e-12) for load in loads}
    timed = {load.latency: sizes[load] * max(1.0 - (load.errors or 0.0), 1e-6) for load in loads if load.latency}
    times_s = [load.times_s for load in loads if load.times_s is not None]
    return MeasuredLoad(
        loads[0].why,
        sum(load.count for load in loads),
        sum(map(rate_or_count, loads)) if has_rates else None,
        mix_latencies(list(timed), list(timed.values())) if timed else None,
        sum((load.errors or 0.0) * sizes[load] for load in loads) / sum(sizes.values())
        if any(load.errors is not None for load in loads)
        else None,
        rate_series=sum_rate_series(load.rate_series for load in loads),
        times_s=np.concatenate(times_s) if len(times_s) == len(loads) else None,
    )


def sum_rate_series(all_series: Iterable[RateSeries | None]) -> RateSeries | None:
    """Sum rate series on the grid of the longest one. Return None if there are none."""
    if not (known := [series for series in all_series if series is not None]):
        return None
    edges = max((series[0] for series in known), key=lambda series: (series[-1] - series[0], len(series)))
    totals = (np.interp(edges, at, np.concatenate([[0.0], np.cumsum(rates * np.diff(at))])) for at, rates in known)
    return edges, np.diff(sum(totals)) / np.diff(edges)


def kept_routes(sizes: dict[str, float]) -> dict[str, str]:
    """Map each route to the one that is kept: rare routes become `other`, and probes are dropped if there is other
    traffic."""
    real = [route for route in sizes if sizes[route] > 0.0 and not PROBE.fullmatch(route)]
    ordered = sorted(real or [route for route in sizes if sizes[route] > 0.0], key=lambda route: (-sizes[route], route))
    return {route: route if rank < MAX_ROUTES else OTHER for rank, route in enumerate(ordered)}


def are_all_probes(routes: Collection[str]) -> bool:
    """Return whether there are routes, and all of them are health checks or scrapes."""
    return bool(routes) and all(map(PROBE.fullmatch, routes))
