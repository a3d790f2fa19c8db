"""Read the metrics of a running simulation between any two times. Reading changes nothing."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from math import nan

import numpy as np

from sim.core.compiled.histogram import BINS, quantile
from sim.core.compiled.jit import KERNEL
from sim.engine.cluster import Cluster
from sim.engine.control.monitor import requests_received
from sim.kernel.metrics.measure import flush_histograms
from sim.kernel.state.codes import ALL, OK, OUTCOMES


@dataclass(frozen=True)
class ServiceMetrics:
    """The load of one service since the previous reading."""

    instances: int
    """The number of instances that are running or starting now, including crashed ones."""
    up: int
    """How many of them are up."""
    utilization: float
    """The CPU time used, as a share of what the instances that are up or were busy can use."""
    requests_per_s: float
    """The arrival rate at all instances."""
    present: int
    """The number of requests that are in service or waiting now."""
    waiting: int
    """How many of them wait for a worker."""


@dataclass(frozen=True)
class Window:
    """What happened from `start_s` to `end_s`. A request counts when it ends.

    As in the tables, the mean latency is that of the successes, and quantiles count a failure as infinitely slow.
    """

    start_s: float
    end_s: float
    offered_per_s: float
    throughput_per_s: float
    """Successful requests per second."""
    availability: float
    """The share of successes among the requests that ended."""
    latency_mean_s: float
    latency_p50_s: float
    latency_p99_s: float
    latency_p50_ok_s: float
    latency_p99_ok_s: float
    """Of the successful requests only."""
    outcomes: Mapping[str, int] = field(repr=False)
    """The number of requests that ended, by outcome."""
    traffic: Mapping[str, Window] = field(default_factory=dict, repr=False)
    """The same figures for each traffic class."""
    services: Mapping[str, ServiceMetrics] = field(default_factory=dict, repr=False)
    """The load of each service."""


class ServiceMeter:
    def __init__(self, cluster: Cluster, service: str) -> None:
        self._cluster, self._names = cluster, cluster.instances_of(service)
        self._rows = [cluster.env.tables.instance_row[name] for name in self._names]
        self._read_s, self._busy_s, self._arrived = 0.0, np.zeros(len(self._rows)), 0

    def read(self) -> ServiceMetrics:
        env = self._cluster.env
        rows, hosts = env.tables.state["instance"][self._rows], list(map(self._cluster.hosts.find_host, self._names))
        busy_s = rows["busy_area"] + rows["share"] * (env.now - rows["settled"])
        arrived, length_s = sum(requests_received(env, name) for name in self._names), env.now - self._read_s or nan
        cores = float(rows["own_cores"][np.array([host.up for host in hosts], bool) | (busy_s > self._busy_s)].sum())
        metrics = ServiceMetrics(
            sum(host.is_wanted for host in hosts),
            sum(host.is_wanted and host.up for host in hosts),
            float((busy_s - self._busy_s).sum()) / length_s / (cores or 1.0),
            (arrived - self._arrived) / length_s,
            int(rows["in_system"].sum()),
            int(rows["queue_length"].sum()),
        )
        self._read_s, self._busy_s, self._arrived = env.now, busy_s, arrived
        return metrics


class WindowMeter:
    def __init__(self, cluster: Cluster, roots: np.ndarray) -> None:
        """`roots` is `MetricsObserver.roots`."""
        self._env, self._roots, model = cluster.env, roots, cluster.env.tables.model
        self._services = {service.name: ServiceMeter(cluster, service.name) for service in model.services}
        self._read_s, self._totals = 0.0, np.zeros((len(model.sources), 2 + len(OUTCOMES) + BINS))
        """For each traffic class: its requests, the sum of its latencies, its outcomes and its latency histogram."""

    def read(self) -> Window:
        tables, totals = self._env.tables, np.zeros_like(self._totals)
        KERNEL.callable(flush_histograms)(tables.entry)
        for source, *rows in self._roots:
            stat, histogram = tables.state["stat"][rows[0]], totals[source, -BINS:]
            totals[source, :-BINS] += [stat["offered"][ALL], stat["flow_total"], *stat["outcome"][:, ALL]]
            histogram += tables.bins.reshape(-1, BINS)[rows].sum(axis=0)
        changes = totals - self._totals
        traffic = {
            source.name: self._window(row, {}, {}) for source, row in zip(tables.model.sources, changes, strict=True)
        }
        window = self._window(
            changes.sum(axis=0), traffic, {name: meter.read() for name, meter in self._services.items()}
        )
        self._read_s, self._totals = self._env.now, totals
        return window

    def _window(self, counts: np.ndarray, traffic: dict[str, Window], services: dict[str, ServiceMetrics]) -> Window:
        offered, latency_s, *outcomes = counts[:-BINS].tolist()
        length_s, ok = self._env.now - self._read_s or nan, outcomes[OK]
        histogram, failures = counts[-BINS:].astype(np.int64), int(sum(outcomes) - ok)
        quantiles = quantile(histogram, 0.5, failures), quantile(histogram, 0.99, failures)
        latencies = latency_s / (ok or nan), *quantiles, quantile(histogram, 0.5), quantile(histogram, 0.99)
        rates = offered / length_s, ok / length_s, ok / (sum(outcomes) or nan)
        by_name = dict(zip(OUTCOMES, map(int, outcomes), strict=True))
        return Window(self._read_s, self._env.now, *rates, *latencies, by_name, traffic, services)
