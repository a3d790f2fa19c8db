"""A model of Prometheus for canary analysis: counters scraped every 5 s, and their increase over a window.

5 s is the `scrape_interval` of the Prometheus that comes with Flagger. The counters are those of Istio's server-side
proxies: `istio_requests_total` by response code, and `istio_request_duration_milliseconds`. A counter exists only from
its first request on, so requests before its first scrape never count as an increase. Health checks bypass those
proxies.
"""

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING

import numpy as np

from sim.core.compiled.draws import draw, stream_key
from sim.core.compiled.histogram import BINS, bin_edges
from sim.kernel.state.codes import CANCELLED, COHORT, ERROR, KILLED, OK, REFUSED, SHED

if TYPE_CHECKING:
    from sim.engine.clock import Process
    from sim.engine.cluster import Cluster

SCRAPE_S = 5.0
NON_5XX, ANY_5XX = (OK, CANCELLED), (ERROR, SHED, REFUSED, KILLED)
"""Server-side outcomes without and with a 5xx response code."""
BOUNDS_MS = [0.5, 1, 5, 10, 25, 50, 100, 250, 500, 1e3, 2.5e3, 5e3, 1e4, 3e4, 6e4, 3e5, 6e5, 1.8e6, 3.6e6]
BOUNDS_S = np.array(BOUNDS_MS) / 1e3
"""Upper bounds of the buckets that Envoy counts durations in."""


class ScrapedCounters:
    """The recently scraped request counters of a set of instances."""

    def __init__(self, cluster: Cluster, instances: Sequence[str], window_s: float) -> None:
        self._cluster, self._window_s = cluster, window_s
        rows: dict[str, list[int]] = {name: [] for name in instances}
        for row, (instance, _) in enumerate(cluster.env.tables.endpoint_rows):
            if instance in rows:
                rows[instance].append(row)
        self._rows = rows
        self._samples: dict[str, deque[tuple[float, np.ndarray]]] = {name: deque() for name in instances}
        """Samples of each instance as (time in s, counters): non-5xx responses, 5xx responses, then the latency
        buckets."""
        self._first_bins = np.concatenate([[0], np.searchsorted(bin_edges()[:-1], BOUNDS_S)])
        self.is_needed = True
        cluster.env.process(self._run())

    def _run(self) -> Process:
        tables = self._cluster.env.tables
        key = stream_key(tables.model.run.seed, tables.replication, f"prometheus:{min(self._rows)}")
        yield self._cluster.env.timeout(SCRAPE_S * draw(key, 0))
        while self.is_needed:
            self.scrape_all()
            yield self._cluster.env.timeout(SCRAPE_S)

    def scrape_all(self) -> None:
        """Scrape all instances, except those that are down or paused."""
        now_s = self._cluster.env.now
        for name, rows in self._rows.items():
            host, samples = self._cluster.hosts.find_host(name), self._samples[name]
            if host.up and not host.paused:
                samples.append((now_s, self._scrape_counters(rows)))
            while samples and samples[0][0] < now_s - self._window_s - SCRAPE_S:
                samples.popleft()

    def _scrape_counters(self, rows: Sequence[int]) -> np.ndarray:
        tables = self._cluster.env.tables
        outcomes = tables.state["stat"]["outcome"][rows, :, COHORT].sum(axis=0)
        bins = sum(tables.bins[row * BINS : (row + 1) * BINS].astype(np.int64) for row in rows)
        return np.concatenate(
            [
                [outcomes[list(NON_5XX)].sum(), outcomes[list(ANY_5XX)].sum()],
                np.add.reduceat(bins, self._first_bins),
            ]
        )

    def counter_increase(self) -> np.ndarray:
        """Return each counter's increase from the first to the last scrape in the window, summed over instances."""
        since_s = self._cluster.env.now - self._window_s
        total = np.zeros(2 + len(self._first_bins))
        for samples in self._samples.values():
            counters = np.array([values for at_s, values in samples if at_s >= since_s])
            if len(counters) > 1:
                exists = counters[:, :2] > 0
                first = np.where(exists.any(axis=0), counters[exists.argmax(axis=0), [0, 1]], 0)
                total += counters[-1] - np.concatenate([first, counters[0, 2:]])
        return total


def error_rate(increase: np.ndarray) -> float:
    """Return the fraction of 5xx responses, or NaN if there were no responses."""
    answers = increase[:2].sum()
    return float(increase[1] / answers) if answers else float("nan")


def make_quantile_estimator(q: float) -> Callable[[np.ndarray], float]:
    """Return a function that estimates the latency quantile `q`, in seconds, by interpolation as `histogram_quantile`
    does."""

    def estimate(increase: np.ndarray) -> float:
        counts = increase[2:]
        if not counts.any():
            return float("nan")
        rank, below = q * counts.sum(), np.cumsum(counts)
        bucket = int(np.searchsorted(below, rank))
        if bucket >= len(BOUNDS_S):
            return float(BOUNDS_S[-1])
        low = BOUNDS_S[bucket - 1] if bucket else 0.0
        return float(low + (BOUNDS_S[bucket] - low) * (rank - below[bucket] + counts[bucket]) / counts[bucket])

    return estimate


MEASURES: Mapping[str, Callable[[np.ndarray], float]] = {
    "errors": error_rate,
    "availability": lambda increase: 1.0 - error_rate(increase),
    "p50": make_quantile_estimator(0.5),
    "p95": make_quantile_estimator(0.95),
    "p99": make_quantile_estimator(0.99),
    "p999": make_quantile_estimator(0.999),
}
"""Metrics that a canary condition can refer to, by name."""
