"""Estimate how a machine's speed varies, from the correlation between the latencies of requests that are seconds apart.

Queueing correlates requests too, but only over a few response times, and it follows the arrivals. So the effect of the
arrivals is removed by regression, and only longer lags count.
"""

import math

import numpy as np

from sim.importers.fitting.cpu.cpu_plan import CpuPlan, ServiceWorkload
from sim.importers.known import Basis, Fact, RequestTimes, UncertainRange

MIN_REQUESTS, MIN_WINDOWS, MAX_REQUESTS = 200, 20, 200_000
SIGNIFICANCE = 3.0
"""The number of standard errors by which the correlation must exceed 0."""
CV_RANGE = 0.05, 0.4
"""A smaller variation is ignored. A larger one is more likely an incident, and is capped."""
CORRELATION_RANGE = 0.5, 0.9
"""Bounds on the correlation of neighbouring windows, which short recordings estimate poorly."""
MIN_SPEED_SHARE = 0.5
"""The share of the latencies' variation that is kept whatever the CPU counter shows: it may miss stolen time."""


def estimate_speed_variation(requests: RequestTimes, amplification: float = 1.0) -> Fact | None:
    """Return the value of `speed_variation`, or None if the latencies show no significant correlation.

    `amplification` is the factor by which queueing magnifies a relative change of the speed in the latency.
    """
    usable = np.flatnonzero(requests.duration_s > 0.0)
    if len(usable) < MIN_REQUESTS:
        return None
    order = usable[np.argsort(requests.start_s[usable], kind="stable")][:MAX_REQUESTS]
    start_s, duration_s, route = (column[order] for column in requests)
    window_s = max(1.0, 15.0 * float(duration_s.mean()), 8.0 * float(np.median(np.diff(start_s))))
    windows, index = np.unique((start_s - start_s[0]) // window_s, return_inverse=True)
    if len(windows) < MIN_WINDOWS:
        return None
    means = np.bincount(index, _residuals(start_s, duration_s, route, window_s)) / np.bincount(index)
    means -= means.mean()
    variance, first, second = (float(np.mean(means[lag:] * means[: len(means) - lag])) for lag in range(3))
    if first <= SIGNIFICANCE * variance / math.sqrt(len(means)):
        return None
    correlation = float(np.clip(second / first, *CORRELATION_RANGE))
    cv = min(math.sqrt(min(first / correlation, variance)) / amplification, CV_RANGE[1])
    if cv < CV_RANGE[0]:
        return None
    value = {"cv": round(float(cv), 2), "over": f"{round(-window_s / math.log(correlation))}s"}
    return Fact(value, "requests that were seconds apart were slow together", Basis.GUESSED)


def add_speed_variation(variation: Fact, services: list[tuple[ServiceWorkload, CpuPlan]]) -> None:
    """Add the variation to the bottleneck's services, limited by that of the busiest one's CPU time per request.

    Slow periods can also be waiting, which costs no capacity. The range covers both explanations.
    """
    value, measured = variation.value, max(services, key=lambda pair: pair[0].per_s * pair[1].cpu_s)[0].measured
    cv = value["cv"]
    if measured and measured.history:
        limit = measured.history.max_speed_cv(float(value["over"].removesuffix("s")))
        cv = min(cv, round(max(limit, MIN_SPEED_SHARE * cv), 2))
    for workload, plan in services:
        plan.keys["speed_variation"] = variation
        if cv < value["cv"]:
            why = f"{variation.why}; lowered, because their CPU time varied less"
            plan.keys["speed_variation"] = Fact(value | {"cv": cv}, why, variation.basis)
            about = f"whether the slow periods of {workload.part.name} cost capacity"
            least = value | {"cv": min(CV_RANGE[0], cv / 2.0)}
            plan.unknowns["speed_variation"] = UncertainRange(value, least, about, "a recording at a higher load")


def _residuals(start_s: np.ndarray, duration_s: np.ndarray, route: np.ndarray, window_s: float) -> np.ndarray:
    """Return the logarithms of the latencies, less the effects of the route and of the arrivals nearby."""
    logs, route = np.log(duration_s), np.unique(route, return_inverse=True)[1]
    logs -= (np.bincount(route, logs) / np.bincount(route))[route]
    mean_s = float(duration_s.mean())
    nearby = [
        np.searchsorted(start_s, start_s + mean_s) - np.searchsorted(start_s, start_s - reach_s)
        for reach_s in (mean_s, 4.0 * mean_s, window_s, 4.0 * window_s)
    ]
    columns = np.column_stack([np.ones(len(logs)), *nearby])
    return np.asarray(logs - columns @ np.linalg.lstsq(columns, logs, rcond=None)[0])
