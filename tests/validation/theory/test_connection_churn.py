"""New connections against closed forms: their share, their CPU time, local ports and the accept queue."""

from pathlib import Path

import numpy as np
import pytest

import sim
from sim.engine import Simulation, simulate
from sim.scenario.analysis import explain
from sim.scenario.analysis.churn import concurrency_distribution, reconnect_share
from tests.answer.busiest import busiest

SYSTEM = """\
scenario: s
run: {{duration: {seconds}s, warmup: 0s, drain: 200s, replications: 1}}
services:
  web: {{cores: 1, steps: [{{call: db}}], calls: {{db: {{transport: {transport}}}}}}}
  db: {{{db}}}
traffic: {{users: {{to: web, arrivals: {arrivals}}}}}
{more}
"""


def model(transport: str, db: str, arrivals: str = "poisson(100/s)", seconds: int = 200, more: str = ""):
    text = SYSTEM.format(transport=transport, db=db, arrivals=arrivals, seconds=seconds, more=more)
    return sim.scenario.load_text(text, "s.yaml").resolve("baseline")


def calls(run):
    return run.scope("call", "web.main → db.main")


def chain_share(load: float, idle: int, most: int = 25) -> float:
    """Solve the Markov chain of (busy, idle) connections in front of M/M/∞ for the probability of no idle one."""
    states = [(busy, spare) for busy in range(most + 1) for spare in range(idle + 1)]
    rates = np.zeros((len(states), len(states)))
    for row, (busy, spare) in enumerate(states):
        if busy < most:
            rates[row, states.index((busy + 1, max(spare - 1, 0)))] = load
        if busy:
            rates[row, states.index((busy - 1, min(spare + 1, idle)))] = busy
    equations = np.vstack([(rates - np.diag(rates.sum(axis=1))).T, np.ones(len(states))])
    return np.linalg.lstsq(equations, np.eye(len(states) + 1)[-1], rcond=None)[0][:: idle + 1].sum()


@pytest.mark.parametrize("idle", [0, 1, 2, 5])
def test_the_share_of_calls_that_reconnect(idle: int) -> None:
    expected = chain_share(3.0, idle)
    assert reconnect_share(concurrency_distribution(3.0), idle) == pytest.approx(expected)
    scope = calls(simulate(model(f"{{go-database-sql: {{max_idle: {idle}}}}}", "io: exponential(30ms)")))
    mean = expected * scope.total.offered
    assert scope.connections["opened"] == pytest.approx(mean, abs=4 * mean**0.5)


def test_a_pool_that_keeps_all_its_connections_never_reconnects() -> None:
    scope = calls(simulate(model("{go-database-sql: {max_connections: 2}}", "io: exponential(15ms)", seconds=20)))
    assert scope.connections == {"opened": 2} and not scope.unsuccessful_count


@pytest.mark.parametrize("transport", ["go-database-sql", "go-net-http"])
def test_only_database_sql_waits_for_its_own_dial(transport: str) -> None:
    """The second call, at 1 s after the first, dials 50 ms before the first connection becomes free."""
    latency = calls(simulate(model(transport, "io: 150ms, accept_cpu: 900ms", "constant(1/s)", 10))).latency
    second_s = 1.05 if transport == "go-database-sql" else 0.05 + 0.15
    assert latency.mean_s * latency.count == pytest.approx(1.05 + second_s + 0.15 * (latency.count - 2))


def test_both_ends_pay_for_a_connection() -> None:
    system = model(
        "{tcp: {max_idle: 0, connect_cpu: 2ms}}", "cores: 1, cpu: 1ms, accept_cpu: 4ms", "constant(100/s)", 20
    )
    run = simulate(system)
    assert calls(run).latency.mean_s == pytest.approx(0.007)
    web, db = (run.gauge_of["instance", name] for name in ("web-1", "db-1"))
    assert (web.utilization, db.utilization, db.in_system_mean) == pytest.approx((0.2, 0.5, 0.1), rel=1e-3)
    assert explain(system).factor == pytest.approx(2.0)


def test_at_saturation_one_call_in_max_idle_plus_one_reconnects() -> None:
    db = "cores: 1, cpu: exponential(4ms), accept_cpu: 3ms"
    assert explain(model("go-database-sql", db)).factor == pytest.approx(2.0, rel=0.01)
    assert simulate(model("go-database-sql", db, "poisson(180/s)")).gauge_of["instance", "db-1"].utilization == (
        pytest.approx(explain(model("go-database-sql", db, "poisson(180/s)")).stations[0].utilization, rel=0.05)
    )


def test_ports_allow_their_number_per_time_wait() -> None:
    system = model("{tcp: {max_idle: 0, local_ports: 300, time_wait: 10s}}", "io: 1ms", "constant(100/s)", 49)
    scope = calls(simulate(system))
    assert scope.attempts["ok"] == 5 * 300 and scope.causes == {"no_port": scope.total.offered - 5 * 300}
    assert explain(system).factor == pytest.approx(0.3)


def test_the_end_that_closes_first_has_the_time_wait() -> None:
    system = model("{tcp: {local_ports: 30}}", "io: 1ms, max_requests_per_connection: 1", seconds=5)
    assert not calls(simulate(system)).unsuccessful_count


def test_the_accept_queue_drops_as_a_finite_queue_does() -> None:
    """One worker and backlog + 1 places are M/M/1/4, if dropped handshakes are not repeated."""
    db = "io: exponential(10ms), concurrency: {threads: {workers: 1}}, backlog: 2"
    scope = calls(simulate(model("{tcp: {max_idle: 0, dial_retries: 0}}", db)))
    assert scope.connections["dropped"] >= scope.causes["backlog_full"] == scope.attempts["timeout"]
    assert scope.unsuccessful_count / scope.total.offered == pytest.approx(1 / 5, abs=0.02)


@pytest.mark.parametrize("transport", ["go-database-sql", "go-net-http", "grpc-go"])
def test_faults_during_setup_leak_nothing(transport: str) -> None:
    faults = (
        "crash: {instance: web-1}",
        "crash: {instance: db-1}",
        "pause: {instance: db-1}",
        "pause: {instance: web-1}",
    )
    more = "network: {same_zone: {latency: 1ms, loss: 1%}}\ndefaults: {calls: {timeout: 300ms}}\nfailures:\n"
    more += "".join(f"  f{n}: {{{fault}, mtbf: constant(1s), mttr: 50ms}}\n" for n, fault in enumerate(faults))
    tcp = f"{{{transport}: {{connect_cpu: 9ms, max_connections: 8, max_connection_age: 200ms}}}}"
    simulation = Simulation(model(tcp, "cpu: 2ms, accept_cpu: 9ms, backlog: 3", seconds=60, more=more))
    scope, state = calls(simulation.run()), simulation.tables.state
    assert scope.connections["opened"] > 100 and not scope.cohort.unfinished
    assert state["connections"]["used"] <= 2 * 8 and 0 <= state["listener"]["in_setup"].sum() <= 4
    assert 0 <= state["instance"]["in_system"][:2].min() <= state["instance"]["in_system"][:2].max() <= 8


def test_a_fan_out_with_two_idle_connections_runs_out_of_ports() -> None:
    scenario = sim.load(Path(__file__).with_name("connection-churn.yaml"))
    results = sim.run(scenario, workers=1)
    assert not results.of("hundred_idle")[0].scope("source", "jobs").unsuccessful_count
    windows = results.of("two_idle")[0].windows
    ((_, jobs),) = windows.columns_of_scopes("source", ["jobs"])
    assert 28232 / 640 - 1 <= windows.start_s[jobs["failed"] > 0].min() < 55
    assert busiest(results, "two_idle").kind == explain(scenario.resolve("two_idle")).stations[0].kind == "ports"
