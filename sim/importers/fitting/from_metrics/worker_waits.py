"""Subtract the wait for a worker from latencies that a proxy logged. The simulation adds that wait itself.

The workers are taken as an M/G/c queue: Erlang's C formula, scaled by the variability of arrivals and service times.
"""

import math
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from sim.importers.fitting.cpu.cpu_model import queueing_factor
from sim.importers.fitting.cpu.cpu_plan import CpuPlan, ServiceWorkload
from sim.importers.fitting.cpu.cpu_range import IO_DRIFT, OUTSIDE_SPANS, format_percentage
from sim.importers.fitting.cpu.self_time import ALL_CPU, deconvolve, resample_sorted
from sim.importers.fitting.from_metrics.graph import CallGraph
from sim.importers.known import Basis, MeasuredLoad, RequestTimes, SystemPart, UncertainRange
from sim.importers.monitoring.latency import SHARES
from sim.importers.monitoring.loads import combine_loads

NEGLIGIBLE_SHARE = 0.05
WINDOW_S, MIN_WINDOW_S, MIN_WINDOWS, PACED_DISPERSION = 10.0, 4.0, 10, 0.3
MAX_VARIANCE_RATIO = 2.0
"""Waits that vary this much more than the recorded latencies contradict them, as under a constant load."""
MIN_SHARED_VARIANCE = 0.25
"""Successive requests wait about equally long, so their covariance must reach this share of the waits' variance."""
MAX_OVERESTIMATE = 0.25
"""The assumed share by which bursts of arrivals can make the estimated service time too long."""


class WorkerQueue(NamedTuple):
    """The mean service time, the mean wait, and the probability of waiting."""

    service_s: float
    wait_s: float
    probability: float
    utilization: float

    @property
    def wait_variance(self) -> float:
        return self.wait_s**2 * (2.0 / self.probability - 1.0) if self.wait_s else 0.0

    def wait_sample_s(self) -> np.ndarray:
        """Return sorted waits. Those above zero are exponential."""
        return np.asarray(self.wait_s / self.probability * np.maximum(np.log(self.probability / (1.0 - SHARES)), 0.0))

    def unknowns(self, workload: ServiceWorkload, plan: CpuPlan) -> dict[str, UncertainRange]:
        """Return the range of the time that no CPU counter measured: from no wait for a worker to twice the
        estimate."""
        self_s = plan.self_scale * plan.wait_scale * workload.self_s
        if not plan.is_demand_known:
            return {"io_scale": self._io_range(workload.part.name, self_s, plan.self_scale, OUTSIDE_SPANS)}
        if plan.cpu_s > ALL_CPU * self_s:
            return {}
        return {"io_scale": self._io_range(workload.part.name, self_s - plan.cpu_s, 1.0, IO_DRIFT[0])}

    def _io_range(self, name: str, io_s: float, scale: float, least_factor: float) -> UncertainRange:
        more_s = min(max(self.wait_s, (least_factor - 1.0) * io_s), self.service_s * (1.0 / self.utilization - 1.0))
        less_s = max(min(self.wait_s, MAX_OVERESTIMATE * self.service_s), (1.0 - IO_DRIFT[1]) * io_s)
        return UncertainRange(
            format_percentage(scale * (1.0 + more_s / io_s)),
            format_percentage(scale * max(1.0 - less_s / io_s, NEGLIGIBLE_SHARE)),
            f"how long the logged requests waited for a worker of {name}",
            "a log of a quieter period",
        )


def remove_worker_waits(graph: CallGraph) -> dict[str, WorkerQueue]:
    """Shorten the latencies of the services whose requests waited for a worker, and return their queues."""
    queues = {}
    for part in _timed_by_proxy(graph):
        if queue := _estimate_queue(part, _arrival_dispersion(graph.known.logged_at_s), graph.known.requests):
            queues[part.name] = queue
            part.routes = {route: _without_wait(load, queue) for route, load in part.routes.items()}
            share = queue.wait_s / (queue.wait_s + queue.service_s)
            graph.known.notes.append(
                f"An estimated {100 * share:.0f} % of the logged latency was spent waiting for a worker of {part.name}."
            )
    return queues


def _timed_by_proxy(graph: CallGraph) -> list[SystemPart]:
    """Return the services whose latencies come from a proxy's log. Their own metrics do not include the wait."""
    logs = {
        load.why for part in graph.parts.values() if part.role == "proxy" for load in part.routes.values() if load.own
    }
    services = (graph.parts[name] for name in graph.order if graph.parts[name].role == "service")
    return [part for part in services if part.routes and all(load.why in logs for load in part.routes.values())]


def _arrival_dispersion(times_s: np.ndarray | None) -> float:
    """Return the variance of the arrivals in a window over their mean: 1, unless a load generator paced them."""
    if times_s is None or np.ptp(times_s) < MIN_WINDOWS * MIN_WINDOW_S:
        return 1.0
    windows = max(min(int(np.ptp(times_s) / WINDOW_S), len(times_s)), MIN_WINDOWS)
    counts = np.histogram(times_s, windows)[0]
    dispersion = float(np.mean(np.diff(counts) ** 2) / 2.0 / counts.mean())
    return dispersion if dispersion < PACED_DISPERSION else 1.0


def _max_serial_covariance(requests: RequestTimes | None) -> float:
    """Return an upper confidence bound on the covariance of successive latencies, less their routes' means.

    Requests keep the log's order only within a route, and timestamps may be coarse, so both orders are tried.
    """
    if requests is None or len(usable := np.flatnonzero(requests.duration_s >= 0.0)) < 2:
        return math.inf
    start_s, duration_s, route = (column[usable] for column in requests)
    residuals_s = duration_s - np.bincount(route, duration_s)[route] / np.bincount(route)[route]
    orders = residuals_s, residuals_s[np.argsort(start_s + duration_s, kind="stable")]
    covariance = max(np.mean(ordered[1:] * ordered[:-1]) for ordered in orders)
    return float(covariance + 2.0 * residuals_s.var() / math.sqrt(len(usable)))


def _estimate_queue(part: SystemPart, dispersion: float, requests: RequestTimes | None) -> WorkerQueue | None:
    threads, load = part.keys.get("concurrency"), combine_loads(list(part.routes.values()))
    if not threads or threads.basis < Basis.CONFIGURED or not isinstance(threads.value, dict):
        return None
    if "autoscale" in part.keys or not load.latency or not load.per_s:
        return None
    replicas = part.keys["instances"].value if "instances" in part.keys else 1
    sample_s = load.latency.sample_s
    # Round robin smooths the arrivals at each replica.
    queue = _solve_queue(sample_s, load.per_s / replicas, threads.value["threads"]["workers"], dispersion / replicas)
    if queue.wait_s <= NEGLIGIBLE_SHARE * queue.service_s or queue.wait_variance > MAX_VARIANCE_RATIO * sample_s.var():
        return None
    # Without this evidence, the log may be of a few users who never queue, or of more workers than are configured.
    share = min(load.count / max(len(requests.route), 1), 1.0) / replicas if requests else 1.0
    return queue if _max_serial_covariance(requests) >= MIN_SHARED_VARIANCE * share * queue.wait_variance else None


def _solve_queue(sample_s: np.ndarray, per_s: float, workers: int, arrival_cv2: float) -> WorkerQueue:
    """Bisect for the service time that gives these latencies at one replica."""
    mean_s, variance, per_worker = float(sample_s.mean()), float(sample_s.var()), per_s / workers
    low_s, high_s = 0.0, min(max(mean_s, 1e-9), 1.0 / per_worker)
    for _ in range(20):
        service_s = (low_s + high_s) / 2.0
        utilization = service_s * per_worker
        factor = queueing_factor(utilization, workers)
        probability = max(factor * workers * (1.0 - utilization), 1e-12)
        queue = WorkerQueue(service_s, mean_s - service_s, probability, utilization)
        service_cv2 = max(variance - queue.wait_variance, 0.0) / service_s**2
        expected_s = service_s * factor * (arrival_cv2 + service_cv2) / 2.0
        # The requests that did not wait are at best the fastest ones. This bound matters after a stall.
        least_s = sample_s[: max(round((1.0 - probability) * len(sample_s)), 1)].mean()
        is_too_short = expected_s < queue.wait_s or service_s < least_s
        low_s, high_s = (service_s, high_s) if is_too_short else (low_s, service_s)
    return queue


def _without_wait(load: MeasuredLoad, queue: WorkerQueue) -> MeasuredLoad:
    if not load.latency:
        return load
    sample_s = deconvolve(resample_sorted(load.latency.sample_s), queue.wait_sample_s())
    return replace(load, latency=replace(load.latency, sample_s=sample_s))
