"""Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums", VLDB 2012, with N = 3.

In the paper's WARS model, a write reaches a replica after W and is confirmed after A; a read reaches it after R and
returns after S. The paper gives 99.9th percentiles, which take millions of samples. So a direct Monte Carlo of the
model is compared with the paper, and the simulated store with both: at the published points, and at lower percentiles.

In `wan`, each replica is in its own datacenter. Each read and each write begins in a random datacenter, and messages to
the other two take 75 ms longer.
"""

from functools import cache
from typing import NamedTuple

import numpy as np
import pytest
from scipy.stats import binomtest

import sim
from sim.engine import Simulation
from sim.engine.observed.traces import Tracing
from tests.systems.stores.test_stale_reads import counts_of

REQUESTS, SIGNIFICANCE, WAN_MS = 6000, 1e-4, 75


class Delay(NamedTuple):
    """A mixture of a Pareto body and an exponential tail, in milliseconds."""

    body_share: float
    minimum_ms: float
    shape: float
    tail_rate_per_ms: float

    def sample(self, random: np.random.Generator, size: tuple[int, int]) -> np.ndarray:
        body = self.minimum_ms * (1 + random.pareto(self.shape, size))
        return np.where(
            random.random(size) < self.body_share, body, random.exponential(1 / self.tail_rate_per_ms, size)
        )

    def __str__(self) -> str:
        body = f"{{weight: {self.body_share}, of: {{pareto: {{minimum: {self.minimum_ms}ms, shape: {self.shape}}}}}}}"
        tail = f"{{weight: {1 - self.body_share:.4f}, of: exponential({1 / self.tail_rate_per_ms:.6f}ms)}}"
        return f"{{mixture: [{body}, {tail}]}}"


SSD, DISK = Delay(0.9122, 0.235, 10, 1.66), Delay(0.38, 1.05, 1.51, 0.183)
DELAYS = {
    "ssd": (SSD, SSD),
    "disk": (DISK, SSD),
    "wan": (DISK, SSD),
    "yammer": (Delay(0.939, 3, 3.5, 0.0028), Delay(0.982, 1.5, 3.8, 0.0217)),
}
"""The distribution of W, and that of A, R and S."""
PUBLISHED = {
    ("ssd", 1, 1): (0.66, 0.66, 1.85),
    ("disk", 1, 1): (0.66, 10.99, 45.5),
    ("disk", 1, 2): (0.65, 20.97, 43.3),
    ("disk", 2, 1): (1.63, 10.9, 13.6),
    ("disk", 3, 1): (4.12, 10.89, 0.0),
    ("disk", 1, 3): (0.65, 112.7, 0.0),
    ("yammer", 1, 1): (5.58, 10.83, 1364),
    ("yammer", 2, 1): (32.6, 10.73, 202),
    ("wan", 1, 1): (3.4, 55.12, 113),
    ("wan", 1, 2): (3.4, 167.6, 0.0),
    ("wan", 2, 1): (151.3, 56.4, 30.2),
    ("wan", 3, 1): (153.9, 55.2, 0.0),
    ("wan", 1, 3): (3.44, 241.6, 0.0),
}
"""By delays, R and W: p99.9 of reads and of writes, and the wait after which 99.9 % of the reads are fresh, in ms."""
every_row = pytest.mark.parametrize("row", PUBLISHED, ids=str)


@cache
def wars_samples(name: str, reads: int, writes: int) -> tuple[np.ndarray, ...]:
    """Return samples of the read latency, the write latency, and the wait that makes the read fresh, in ms."""
    random, size = np.random.default_rng(1), (1_000_000, 3)
    w, a, r, s = (DELAYS[name][position > 0].sample(random, size) for position in range(4))
    if name == "wan":
        from_writer, from_reader = WAN_MS * (random.integers(3, size=(2, size[0], 1)) != np.arange(3))
        w, a, r, s = w + from_writer, a + from_writer, r + from_reader, s + from_reader
    write_ms, first = np.sort(w + a)[:, writes - 1], np.argsort(r + s)[:, :reads]
    wait_ms = np.take_along_axis(w - r, first, 1).min(axis=1) - write_ms
    return np.sort(r + s)[:, reads - 1], write_ms, np.maximum(wait_ms, 0.0)


def topology_text(name: str, response_delay: Delay) -> str:
    """Return the nodes, the network and the delay of the replicas' responses. The client has no network delay."""
    sites = "abc" if name == "wan" else "a"
    front, data = ([f"{role}-{site}" for site in sites] for role in ("front", "data"))
    links = [
        {"zones": [coordinator, replica], "latency": f"{WAN_MS}ms"}
        for coordinator in front
        for replica in data
        if coordinator[-1] != replica[-1]
    ]
    responses = "".join(f"  {zone}: {{at: 0s, latency: {response_delay}, from: {{zone: {zone}}}}}\n" for zone in data)
    nodes = {"client": {"zones": ["client"]}, "front": {"count": len(front), "zones": front}}
    nodes["data"] = {"count": 3, "zones": data}
    return f"nodes: {nodes}\nfailures:\n{responses}" + (f"network: {{between: {links}}}" if links else "")


def simulate_store(name: str, reads: int, writes: int, wait_ms: float) -> tuple[np.ndarray, np.ndarray, int, int]:
    """Return the latencies of reads and of writes in ms, and the numbers of stale reads and of all reads."""
    write_delay, other_delay = DELAYS[name]
    text = f"""
run: {{duration: {REQUESTS // 100}s, warmup: 0s, drain: 1min}}
{topology_text(name, other_delay)}
stores:
  db:
    cassandra:
      {{nodes: data, coordinators: {3 if name == "wan" else 1}, coordinator_nodes: front,
        read_consistency: {reads}, write_consistency: {writes},
        read_io: {other_delay}, write_io: {write_delay}, read_cpu: 1ns, write_cpu: 1ns, write_timeout: 1min,
        speculative_retry: all, read_repair: none}}
services:
  api:
    nodes: client
    steps: [{{call: db.write}}, {{io: {wait_ms + 1e-6:.6f}ms}}, {{call: db.read}}]
    calls: {{db: {{balance: {"random" if name == "wan" else "round_robin"}}}}}
traffic: {{users: {{to: api, arrivals: constant(100/s)}}}}
"""
    run = Simulation(sim.load_text(text, "wars.yaml").resolve("baseline"), tracing=Tracing(one_in=1)).run()
    spans, counts = run.traced.span_columns, counts_of(run)
    latencies_ms = 1000 * (spans["back_s"] - spans["sent_s"])
    read_ms, write_ms = (latencies_ms[spans["endpoint"] == endpoint] for endpoint in ("db.read", "db.write"))
    return read_ms, write_ms, counts.stale, counts.reads


def assert_binomial(count: int, total: int, share: float) -> None:
    assert binomtest(int(count), total, share).pvalue > SIGNIFICANCE, f"{count} of {total}, expected {share:.4f}"


@pytest.mark.slow
@every_row
def test_the_monte_carlo_reproduces_the_paper(row: tuple[str, int, int]) -> None:
    """The paper's waits are up to 15 % shorter than those that its own distributions give."""
    read_ms, write_ms, wait_ms = (np.quantile(samples, 0.999) for samples in wars_samples(*row))
    assert (read_ms, write_ms) == pytest.approx(PUBLISHED[row][:2], rel=0.08)
    assert wait_ms == pytest.approx(PUBLISHED[row][2], rel=0.2)


@every_row
def test_the_store_has_the_published_tails(row: tuple[str, int, int]) -> None:
    read_limit_ms, write_limit_ms, wait_ms = PUBLISHED[row]
    read_ms, write_ms, stale, reads = simulate_store(*row, wait_ms)
    assert_binomial((read_ms > read_limit_ms).sum(), len(read_ms), 0.001)
    assert_binomial((write_ms > write_limit_ms).sum(), len(write_ms), 0.001)
    if wait_ms or sum(row[1:]) > 3:
        assert_binomial(stale, reads, 0.001 if wait_ms else 0.0)
    else:  # The quorums need not overlap, but at most 0.1 % of the immediate reads are stale.
        assert binomtest(stale, reads, 0.001, alternative="greater").pvalue > SIGNIFICANCE


@pytest.mark.slow
@pytest.mark.parametrize(
    "row", [("ssd", 1, 1), ("disk", 1, 1), ("disk", 2, 1), ("yammer", 1, 2), ("wan", 1, 1), ("wan", 2, 1)], ids=str
)
def test_the_store_has_the_distributions_of_the_monte_carlo(row: tuple[str, int, int]) -> None:
    *expected_ms, waits_ms = wars_samples(*row)
    *found_ms, stale, reads = simulate_store(*row, 0.0)
    assert_binomial(stale, reads, float((waits_ms > 0.0).mean()))
    for found, expected in zip(found_ms, expected_ms, strict=True):
        for share in (0.1, 0.5, 0.9, 0.99):
            assert_binomial((found < np.quantile(expected, share)).sum(), len(found), share)
