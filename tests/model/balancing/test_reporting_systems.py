"""Whole systems that balance by load reports: which policy wins where, as papers and measurements show."""

import math
from statistics import fmean, stdev
from types import SimpleNamespace

import pytest

from sim.engine import simulate
from sim.engine.observed.run import Run
from sim.model.balancing.stale_least_loaded import StaleLeastLoaded
from sim.scenario import load_text


def run(text: str, balance: str, replication: int = 0) -> Run:
    return simulate(load_text(text.replace("POLICY", balance), "s.yaml").resolve("baseline"), replication)


def p99_s(text: str, balance: str) -> float:
    return run(text, balance).scope("source", "users").latency.quantile_s(0.99)


LAW = """
scenario: s
run: {duration: 20s, warmup: 5s, seed: 11, replications: 1}
services: {server: {instances: 100, concurrency: {threads: {workers: 1}}, cpu: exponential(10ms)}}
traffic: {users: {to: server, arrivals: poisson(9000/s), balance: POLICY}}
"""


def service_times(balance: str, replication: int = 0, text: str = LAW) -> float:
    """The mean latency."""
    return run(text, balance, replication).scope("source", "users").latency.mean_s / 0.01


def test_idle_reports_are_as_good_as_perfect_knowledge() -> None:
    """One client, no delay: 1.0734 service times for 100 servers at 90 % load, by an independent Monte Carlo run. Runs
    of this length differ by 0.012."""
    assert service_times("join_idle_queue_reported") == pytest.approx(1.0734, abs=0.04)


@pytest.mark.slow
def test_idle_reports_are_as_good_as_perfect_knowledge_closely() -> None:
    text = LAW.replace("20s", "200s")
    found = [service_times("join_idle_queue_reported", number, text) for number in range(10)]
    error = math.hypot(stdev(found) / math.sqrt(10), 0.001)
    assert abs(fmean(found) - 1.0734) < 4.3 * error, f"{fmean(found)} ± {error}"  # Student, 9 degrees, 0.2 %
    assert error < 0.003


def test_stale_reports_make_a_herd() -> None:
    """The balancer looks at the servers once per service time. Then 90 requests go to one of them, which makes at least
    45 service times on average. Chance needs 10."""
    assert service_times("{stale_least_loaded: {every: 10ms}}") > 40.0


def test_a_client_asks_on_time() -> None:
    """Few requests do not make the time between two looks longer: that would add 6 % to the latency of 10 servers."""
    client = SimpleNamespace(every=1.0, next_s=0.0)
    asked_s = [
        now
        for now in (0.3, 0.9, 1.9, 2.2, 2.4, 9.5, 10.2, 10.4)
        if StaleLeastLoaded.probe(client, [0], now, 0) == 0 and StaleLeastLoaded.probe(client, [0], now, 1) == -1
    ]
    assert asked_s == [0.3, 1.9, 2.4, 9.5, 10.4]


ANTAGONISTS = """
scenario: s
run: {duration: 40s, warmup: 15s, seed: 3, replications: 1}
nodes: {machine: {count: 10, cores: 2}}
services: {server: {nodes: machine, instances: 10, cpu: exponential(10ms)}}
traffic: {users: {to: server, arrivals: poisson(1100/s), balance: POLICY}}
failures: {others: {at: 5s, stress: [machine-1, machine-2, machine-3], cores: 2}}
"""


def test_balancing_by_cpu_utilization_loses_where_neighbours_use_the_cpu() -> None:
    """Prequal's claim (Wydrowski et al., sections 1 and 5): equal use of CPU is not what requests need."""
    assert p99_s(ANTAGONISTS, "prequal") < 0.5 * p99_s(ANTAGONISTS, "grpc_weighted_round_robin")


UNEQUAL = """
scenario: s
run: {duration: 60s, warmup: 10s, seed: 3, replications: 1}
nodes: {fast: {count: 14, cores: 64}, slow: {count: 2, cores: 64, speed: 0.0625}}
services: {server: {nodes: [fast, slow], instances: 16, cpu: 50ms}}
traffic: {users: {to: server, arrivals: poisson(500/s), balance: POLICY}}
"""
EQUAL = """
scenario: s
run: {duration: 60s, warmup: 10s, seed: 3, replications: 1}
services: {server: {instances: 4, cores: 1, cpu: 10ms}}
traffic: {users: {to: server, arrivals: poisson(280/s), balance: POLICY}}
"""


def test_prequal_finds_slow_servers_and_loses_among_few_equal_ones() -> None:
    """As measured by github.com/sathwick-p/prequal: 94 against 807 ms with 2 of 16 servers 16 times as slow, and 30
    against 20 ms with 4 equal ones."""
    assert p99_s(UNEQUAL, "prequal") < 0.25 * p99_s(UNEQUAL, "round_robin")
    assert p99_s(EQUAL, "prequal") > p99_s(EQUAL, "round_robin")
