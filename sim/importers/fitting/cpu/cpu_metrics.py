"""Derive the CPU demand of requests from CPU counters: all measured CPU time, less what an idle service uses."""

import math
from collections.abc import Mapping
from dataclasses import dataclass, field

import numpy as np

from sim.core.words import service_name_stem
from sim.importers.fitting.cpu.cpu_history import CpuHistory, cpu_history
from sim.importers.known import MeasuredLoad, SystemFacts, SystemPart
from sim.importers.monitoring.loads import RateSeries, combine_loads

MIN_WINDOWS = 6
PRECISE = 0.2
"""A regression by route is used if it gives every main route's demand with at most this relative standard error."""


@dataclass(frozen=True)
class MeasuredCpu:
    cpu_s: float
    """CPU time per request in core-seconds, without the idle baseline."""
    why: str
    idle_cores: float = 0.0
    """Number of cores that all replicas together use without any load."""
    by_route: Mapping[str, float] = field(default_factory=dict)
    """Each route's demand as a factor on `cpu_s`, where the mix of routes varied enough to tell."""
    is_idle_known: bool = False
    """Whether the load varied enough to tell background CPU usage from that of requests."""
    conflicts: tuple[float, ...] = ()
    """The factors on `cpu_s` that other evidence implies."""
    history: CpuHistory | None = None

    @property
    def is_of_one_process(self) -> bool:
        """Whether the counter misses child processes and other workers."""
        return self.why.rpartition(" ")[2].startswith("process_")


def entry_for_part[T](values: Mapping[str, T], part: SystemPart) -> T | None:
    """Return the value that belongs to a service (`part`), from a mapping keyed by workload name, or None."""
    names = {service_name_stem(name) for name in (part.name, *part.also)}
    return next((value for name, value in values.items() if service_name_stem(name) in names), None)


def measured_cpu(
    known: SystemFacts, part: SystemPart, per_s: float | None, users: MeasuredLoad | None = None
) -> MeasuredCpu | None:
    """Return the CPU time per request of a service (`part`), if its CPU usage was measured.

    Args:
        per_s: its requests a second while the metrics were recorded, for a part that does not count them itself.
        users: the requests that cause its work, likewise.
    """
    busy = entry_for_part(known.busy_cores, part)
    if part.cpu_s:
        cpu_s, why = part.cpu_s.value, part.cpu_s.why
    elif busy and per_s:
        cpu_s, why = busy.value / per_s, busy.why
    else:
        return None
    series = entry_for_part(known.cpu_series, part)
    served = combine_loads(list(part.routes.values())) if part.routes else users
    conflicts = tuple(entry_for_part(known.cpu_conflicts, part) or ())
    total = None if series is None or len(series[1]) < MIN_WINDOWS else _request_rates(known, served, series[0])
    if series is None or total is None or not busy:
        return MeasuredCpu(cpu_s, why, conflicts=conflicts)
    load_varies = _load_varies(total, series[0])
    if not load_varies and not (served and served.rate_series):
        return MeasuredCpu(cpu_s, why, conflicts=conflicts, history=cpu_history(*series, total))
    rates = {
        route: resample_rates(load.rate_series, series[0]) for route, load in part.routes.items() if load.rate_series
    }
    if len(rates) > 1 and len(rates) == len(part.routes) and (found := _demand_by_route(series[1], rates)):
        idle, factors = found
    else:
        idle, factors = _idle_cores(series[1], total), {}
    history = None if factors else cpu_history(series[0], series[1] - idle, total)
    return MeasuredCpu(cpu_s * (1.0 - idle / busy.value), why, idle, factors, load_varies, conflicts, history)


def _request_rates(known: SystemFacts, served: MeasuredLoad | None, edges_s: np.ndarray) -> np.ndarray | None:
    """Return the request rate between each two of these times, from a counter or else from a log that covers them."""
    if served and served.rate_series:
        return resample_rates(served.rate_series, edges_s)
    if known.logged_at_s is None or known.logged_at_s[0] > edges_s[1] or known.logged_at_s[-1] < edges_s[-2]:
        return None
    return np.asarray(np.diff(np.searchsorted(known.logged_at_s, edges_s)) / np.diff(edges_s))


def _load_varies(per_s: np.ndarray, edges_s: np.ndarray) -> bool:
    """Return whether a rate at least doubled, and by more than chance."""
    chance_per_s = math.sqrt(per_s.mean() / np.diff(edges_s).mean())
    return bool(per_s.min() <= 0.5 * per_s.max() and np.ptp(per_s) > 6.0 * chance_per_s)


def resample_rates(series: RateSeries, edges_s: np.ndarray) -> np.ndarray:
    """Return the mean of a rate series between each two of these times."""
    totals = np.concatenate([[0.0], np.cumsum(series[1] * np.diff(series[0]))])
    return np.asarray(np.diff(np.interp(edges_s, series[0], totals)) / np.diff(edges_s))


def _least_squares(busy: np.ndarray, columns: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return least-squares coefficients and their standard errors."""
    coefficients, _, rank, _ = np.linalg.lstsq(columns, busy, rcond=None)
    if rank < columns.shape[1] or len(busy) < columns.shape[1] + 3:
        return coefficients, np.full(len(coefficients), np.inf)
    variance = float(np.sum((busy - columns @ coefficients) ** 2)) / (len(busy) - rank)
    return coefficients, np.sqrt(variance * np.diag(np.linalg.inv(columns.T @ columns)))


def _idle_cores(busy: np.ndarray, per_s: np.ndarray) -> float:
    """Return the intercept of CPU usage over the request rate.

    Where the rate varies only by chance, errors in the windows' counts flatten the line and invent an intercept.
    """
    if per_s.min() > 0.5 * per_s.max():
        return 0.0
    (idle, slope), (error, _) = _least_squares(busy, np.c_[np.ones(len(busy)), per_s])
    return float(min(idle, busy.min())) if idle > 2.0 * error and slope > 0.0 else 0.0


def _demand_by_route(busy: np.ndarray, rates: Mapping[str, np.ndarray]) -> tuple[float, dict[str, float]] | None:
    """Return the idle cores and each route's relative demand; None if the mix does not vary enough."""
    total = np.sum(list(rates.values()), axis=0)
    main = [route for route, rate in rates.items() if rate.mean() >= 0.05 * total.mean()]
    rest = total - np.sum([rates[route] for route in main], axis=0)
    columns = [rates[route] + rest / len(main) for route in main]
    if len(main) < 2:
        return None
    has_idle = _idle_cores(busy, total) > 0.0
    demands, errors = _least_squares(busy, np.column_stack([*columns, *([np.ones(len(busy))] if has_idle else [])]))
    if not (errors[: len(main)] < PRECISE * demands[: len(main)]).all():
        return None
    idle = min(max(float(demands[-1]), 0.0), float(busy.min())) if has_idle else 0.0
    mean_s = sum(demand * column.mean() for demand, column in zip(demands, columns, strict=False)) / total.mean()
    factors = {route: float(demand / mean_s) for route, demand in zip(main, demands, strict=False)}
    return (idle, factors) if all(map(math.isfinite, factors.values())) else None
