"""What Prometheus knows of some instances: counters that it asked for every 5 s, and how they grew.

5 s is the `scrape_interval` of the Prometheus that comes with Flagger. The counters are those of Istio's proxies at the
server: `istio_requests_total` by response code, and `istio_request_duration_milliseconds`. A counter exists from its
first request on, so the requests before its first answer to Prometheus are never seen to grow it. Health checks do not
pass those proxies.
"""

from __future__ import annotations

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
WELL, BADLY = (OK, CANCELLED), (ERROR, SHED, REFUSED, KILLED)
"""Outcomes at a server whose response code does not begin with 5, and those whose code does."""
BOUNDS_MS = [0.5, 1, 5, 10, 25, 50, 100, 250, 500, 1e3, 2.5e3, 5e3, 1e4, 3e4, 6e4, 3e5, 6e5, 1.8e6, 3.6e6]
BOUNDS_S = np.array(BOUNDS_MS) / 1e3
"""Upper bounds of the buckets that Envoy counts durations in."""


class Scrapes:
    """Counters of some instances, as they were each time that they answered."""

    def __init__(self, cluster: Cluster, instances: Sequence[str], window_s: float) -> None:
        self._cluster, self._window_s = cluster, window_s
        rows: dict[str, list[int]] = {name: [] for name in instances}
        for row, (instance, _) in enumerate(cluster.env.tables.endpoint_rows):
            if instance in rows:
                rows[instance].append(row)
        self._rows = rows
        self._seen: dict[str, deque[tuple[float, np.ndarray]]] = {name: deque() for name in instances}
        """(time in s, counters): answers with a good code, with a bad one, and those in each bucket of durations."""
        self._first_bins = np.concatenate([[0], np.searchsorted(bin_edges()[:-1], BOUNDS_S)])
        self.is_needed = True
        cluster.env.process(self._run())

    def _run(self) -> Process:
        tables = self._cluster.env.tables
        key = stream_key(tables.model.run.seed, tables.replication, f"prometheus:{min(self._rows)}")
        yield self._cluster.env.timeout(SCRAPE_S * draw(key, 0))
        while self.is_needed:
            self.ask()
            yield self._cluster.env.timeout(SCRAPE_S)

    def ask(self) -> None:
        """Ask all instances; one that is dead or stands still does not answer."""
        now_s = self._cluster.env.now
        for name, rows in self._rows.items():
            host, seen = self._cluster.hosts.find(name), self._seen[name]
            if host.up and not host.paused:
                seen.append((now_s, self._counters(rows)))
            while seen and seen[0][0] < now_s - self._window_s - SCRAPE_S:
                seen.popleft()

    def _counters(self, rows: Sequence[int]) -> np.ndarray:
        tables = self._cluster.env.tables
        outcomes = tables.state["stat"]["outcome"][rows, :, COHORT].sum(axis=0)
        bins = sum(tables.bins[row * BINS : (row + 1) * BINS].astype(np.int64) for row in rows)
        return np.concatenate(
            [
                [outcomes[list(WELL)].sum(), outcomes[list(BADLY)].sum()],
                np.add.reduceat(bins, self._first_bins),
            ]
        )

    def increase(self) -> np.ndarray:
        """By how much each counter grew in the last window, all instances together: from the first to the last answer
        in it."""
        since_s = self._cluster.env.now - self._window_s
        total = np.zeros(2 + len(self._first_bins))
        for seen in self._seen.values():
            counters = np.array([of for at_s, of in seen if at_s >= since_s])
            if len(counters) > 1:
                exists = counters[:, :2] > 0
                first = np.where(exists.any(axis=0), counters[exists.argmax(axis=0), [0, 1]], 0)
                total += counters[-1] - np.concatenate([first, counters[0, 2:]])
        return total


def errors(increase: np.ndarray) -> float:
    """The share of bad answers; nan without any answer."""
    answers = increase[:2].sum()
    return float(increase[1] / answers) if answers else float("nan")


def quantile(q: float) -> Callable[[np.ndarray], float]:
    """Of durations in seconds, as `histogram_quantile` estimates it: evenly spread in each bucket."""

    def of(increase: np.ndarray) -> float:
        counts = increase[2:]
        if not counts.any():
            return float("nan")
        rank, below = q * counts.sum(), np.cumsum(counts)
        bucket = int(np.searchsorted(below, rank))
        if bucket >= len(BOUNDS_S):
            return float(BOUNDS_S[-1])
        low = BOUNDS_S[bucket - 1] if bucket else 0.0
        return float(low + (BOUNDS_S[bucket] - low) * (rank - below[bucket] + counts[bucket]) / counts[bucket])

    return of


MEASURES: Mapping[str, Callable[[np.ndarray], float]] = {
    "errors": errors,
    "availability": lambda increase: 1.0 - errors(increase),
    "p50": quantile(0.5),
    "p95": quantile(0.95),
    "p99": quantile(0.99),
    "p999": quantile(0.999),
}
"""What a claim about these instances may be about."""
