"""How long clients wait before they try again, and what their retries cost the servers."""

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import numpy as np
import pandas as pd
import pytest

from sim.core.compiled.draws import derive
from sim.core.traffic import Trace
from sim.engine import Run, Simulation, simulate
from sim.kernel.rpc.hooked import outcome_mask
from sim.model import CallPolicy
from sim.model.filters import NO_OTHER, OUTCOMES
from sim.model.filters.retry import RetryFilter, retry_fields
from sim.scenario import load_text
from sim.scenario.analysis.latency import _backoff_moments
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick

SCENARIO = """
scenario: s
run: {duration: 20s, warmup: 0s, drain: 1000s, replications: 1}
services:
  rare: {endpoints: {main: [{fail: 10%}]}}
  common: {endpoints: {main: [{fail: 50%}]}}
  constant: {endpoints: {main: [{fail: 100%}]}}
  third: {endpoints: {main: [{call: constant}]}, calls: {constant: {retry: HOW}}}
  second: {endpoints: {main: [{call: third}]}, calls: {third: {retry: HOW}}}
traffic:
  rare: {to: rare, arrivals: poisson(2000/s), retry: HOW}
  common: {to: common, arrivals: poisson(2000/s), retry: HOW}
  once: {to: second, arrivals: constant(0.1/s), retry: HOW}
"""
CONTENTION = """
scenario: s
run: {duration: 1s, warmup: 0s, drain: 1000s, replications: 1}
network: {same_zone: {latency: {normal: {mean: 10ms, sd: 2ms}}}}
services:
  record: {concurrency: {threads: {workers: 1, queue: 0}}, io: 20ms}
traffic:
  writers:
    {to: record, from: {zone: default}, arrivals: constant(1/s), retry: {attempts: 1000, on: [shed], backoff: HOW}}
"""
"""A record that one client at a time can change. The others have to try again."""


def policy(how: str) -> CallPolicy:
    return load_text(SCENARIO.replace("HOW", how), "s.yaml").resolve("baseline").sources[0].policy


def waits(how: str, calls: int = 300) -> np.ndarray:
    """The waits before the retries of some calls whose attempts all fail, shape (calls, retries)."""
    retry = policy(how).retry
    assert retry is not None
    client: Any = SimpleNamespace(**retry_fields(retry))
    client.on = outcome_mask(retry.on)
    outcome = OUTCOMES.index(retry.on[0])
    found = []
    with np.errstate(over="ignore"):
        for call in map(np.uint64, range(calls)):
            seeds = [derive(call, np.uint64(number)) for number in range(retry.attempts)]
            asked = [RetryFilter.next_attempt(client, sent, outcome, seed, call) for sent, seed in enumerate(seeds, 1)]
            assert asked.pop() == NO_OTHER
            found.append(asked)
    return np.array(found)


RANGES_S = {
    "envoy": [(0.0, 0.025)],
    "{envoy: {attempts: 7}}": [(0.0, b) for b in (0.025, 0.05, 0.1, 0.2, 0.25, 0.25)],
    "istio": [(0.0, 0.025), (0.0, 0.05)],
    "{grpc: {attempts: 6}}": [(0.08, 0.12), (0.16, 0.24), (0.32, 0.48), (0.64, 0.96), (0.8, 1.2)],
    "resilience4j": [(0.5, 0.5)] * 2,
    "polly": [(2.0, 2.0)] * 3,
    "{attempts: 3, backoff: none}": [(0.0, 0.0)] * 2,
    "{attempts: 3, backoff: 40ms}": [(0.04, 0.04)] * 2,
    "{attempts: 3, backoff: {initial: 40ms, factor: 3, jitter: equal}}": [(0.02, 0.04), (0.06, 0.12)],
}
"""Waits are drawn uniformly between these."""


def check_ranges() -> None:
    for how, ranges in RANGES_S.items():
        drawn = waits(how)
        for wait, (low, high) in zip(drawn.T, ranges, strict=True):
            assert low <= wait.min() <= wait.max() <= high, how
            assert wait.mean() == pytest.approx((low + high) / 2.0, abs=(high - low) * 0.08 + 1e-12), how


def check_decorrelated() -> None:
    """Brooker 2015: sleep = min(cap, random_between(base, sleep * 3))."""
    drawn = waits("{attempts: 8, backoff: {initial: 10ms, max: 500ms, jitter: decorrelated}}", 1000)
    before = np.hstack([np.full((len(drawn), 1), 0.01), drawn[:, :-1]])
    assert (drawn >= 0.01).all()
    assert (drawn <= np.minimum(3.0 * before, 0.5)).all()
    assert drawn[:, 0].mean() == pytest.approx(0.02, rel=0.05)
    assert drawn[:, 1].mean() == pytest.approx(0.035, rel=0.05)
    assert drawn.max() == 0.5


def test_how_long_real_clients_wait() -> None:
    check_ranges()


def test_decorrelated_waits_depend_on_the_one_before() -> None:
    check_decorrelated()


@pytest.mark.parametrize("jitter", ["none", "full", "equal", "20%", "decorrelated"])
def test_explain_reports_the_backoff_times(jitter: str) -> None:
    how = f"{{attempts: 8, backoff: {{initial: 10ms, max: 100ms, jitter: {jitter}}}}}"
    retry, drawn = policy(how).retry, waits(how, 1000)
    assert retry is not None
    for number, wait in enumerate(drawn.T, 1):
        expected = _backoff_moments(retry, number, 1)
        assert wait.mean() == pytest.approx(float(expected.mean[0]), abs=4.0 * wait.std() / 31.6 + 1e-12)


@pytest.mark.parametrize(
    "function, right, wrong, check",
    [
        ("RetryFilter.next_attempt", "(sent - 1)", "sent", check_ranges),
        ("RetryFilter.next_attempt", "client.least + ", "", check_ranges),
        ("RetryFilter.next_attempt", "sent >= ", "sent > ", check_ranges),
        ("decorrelated_wait", "client.factor * wait", "client.factor * client.initial_s", check_decorrelated),
        ("decorrelated_wait", "np.uint64(attempt)", "np.uint64(0)", check_decorrelated),
    ],
)
def test_a_mutant_is_caught(function: str, right: str, wrong: str, check: Any) -> None:
    with planted(Mutant("sim.model.filters.retry", function, right, wrong)), pytest.raises(AssertionError):
        check()


def loads(how: str) -> tuple[Run, dict[str, float]]:
    """A run, and the attempts a call of each class of traffic."""
    ran = simulate(load_text(SCENARIO.replace("HOW", how), "s.yaml").resolve("baseline"))
    scopes = {name: ran.scope("source", name) for name in ("rare", "common", "once")}
    return ran, {name: scope.attempts["started"] / scope.total.offered for name, scope in scopes.items()}


def test_three_retries_multiply_the_load_and_layers_multiply_each_other() -> None:
    """Attempts a call: (1 - f⁴) / (1 - f) where a share f of them fail. Three layers of 4 attempts: 64."""
    ran, load = loads("{attempts: 4, backoff: none}")
    assert load["rare"] == pytest.approx(1.111, abs=0.007)
    assert load["common"] == pytest.approx(1.875, abs=0.02)
    assert ran.scope("source", "common").cohort.outcomes["ok"] == pytest.approx(0.9375 * 40_000, rel=0.01)
    calls = ran.scope("endpoint", "constant.main").total.offered
    assert calls == 64 * ran.scope("source", "once").total.offered


def test_a_budget_bounds_the_load() -> None:
    """A bucket that gets a token for each ten calls allows 10 % more load, however many attempts fail."""
    _, load = loads("{attempts: 4, backoff: none, budget: {finagle: {share: 10%, a_second: 0}}}")
    assert 1.09 < load["common"] <= 1.1


def contend(backoff: str, clients: int = 100) -> tuple[float, float]:
    """Calls, and seconds until all clients are done, on average over some runs."""
    model = load_text(CONTENTION.replace("HOW", backoff), "s.yaml").resolve("baseline")
    writers = replace(model.sources[0], arrivals=Trace(np.zeros(clients)))
    model = replace(model, sources=(writers,))
    scopes = [Simulation(model, number).run().scope("source", "writers") for number in range(5)]
    assert all(scope.total.outcomes["ok"] == clients for scope in scopes)
    return (
        float(np.mean([scope.attempts["started"] for scope in scopes])),
        float(np.mean([scope.latency.max_s for scope in scopes])),
    )


def test_jitter_ends_a_contention_sooner_and_with_fewer_calls() -> None:
    """AWS's comparison ("Exponential Backoff and Jitter", 2015): without jitter, back-off costs more calls and far more
    time. Decorrelated jitter is done sooner than full jitter, equal jitter later. A short constant wait is done first
    of all, and costs the most calls: calls and time rank the strategies differently."""
    backoff = "{{initial: 5ms, max: 2s, jitter: {}}}"
    calls, ends_s = zip(*(contend(backoff.format(j)) for j in ("none", "full", "equal", "decorrelated")), strict=True)
    none, full, equal, decorrelated = ends_s
    assert decorrelated < full < equal < none / 4.0
    assert calls[0] > 1.3 * max(calls[1:])
    constant_calls, constant_s = contend("{initial: 20ms, factor: 1, jitter: full}")
    assert constant_calls > 1.3 * max(calls[1:])
    assert constant_s < decorrelated


DEAD = """
scenario: s
run: {duration: 20s, warmup: 0s, record: all, replications: 1}
services: {api: {instances: 3, io: 1ms}}
traffic:
  user:
    {to: api, arrivals: constant(50/s), key: uniform(100000), balance: rendezvous_hash,
     retry: {attempts: 4, backoff: none, on: [refused], server: WHERE}}
"""
"""Of three servers some are dead. A key has its own order of them."""


@pytest.mark.parametrize(
    "where, dead, failed, attempts",
    [
        ("any", 1, 1 / 3, 4),
        ("another", 1, 0.0, 2),
        ("another", 2, 1 / 3, 4),  # where both dead ones come first, they take turns
        ("untried", 2, 0.0, 3),
        ("untried", 3, 1.0, 4),
        ("once", 2, 0.0, 3),
        ("once", 3, 1.0, 3),  # no server is left for a fourth
    ],
)
def test_which_server_a_retry_goes_to(where: str, dead: int, failed: float, attempts: int, tmp_path: Path) -> None:
    faults = "".join(f"  x{n}: {{at: 0s, crash: api-{n}, for: 1h}}\n" for n in range(1, dead + 1))
    model = load_text(DEAD.replace("WHERE", where) + f"failures:\n{faults}", "s.yaml").resolve("baseline")
    simulate(model, requests_path=tmp_path / "rows.parquet")
    rows = pd.read_parquet(tmp_path / "rows.parquet").iloc[1:]
    assert (rows.outcome != "ok").mean() == pytest.approx(failed, abs=0.06)
    assert rows.attempts.max() == attempts
    assert "unavailable" not in set(rows.outcome)  # a call ends with its last failure


@pytest.mark.parametrize("balance", ["haproxy_leastconn", "nginx_least_conn", "least_outstanding"])
def test_balancers_avoid_what_has_failed_as_their_systems_do(balance: str) -> None:
    """A dead server is the least busy one. nginx counts a failure, too, and stops asking it for a while."""
    text = DEAD.replace("rendezvous_hash", balance).replace("io: 1ms", "io: 200ms").replace("WHERE", "usual")
    text = text.replace("record: all, ", "")
    faults = "failures: {x: {at: 0s, crash: api-1, for: 1h}}\n"
    run = simulate(load_text(text + faults, "s.yaml").resolve("baseline"))
    failed = run.scope("source", "user").total.outcomes["refused"]
    assert (failed > 500) == (balance == "least_outstanding")


UNREACHED = """
scenario: s
run: {duration: 20s, warmup: 0s, record: all, replications: 1}
nodes: {app: {count: 4}}
services: {api: {nodes: app, instances: 4, io: 1ms}}
network: {transport: {tcp: {connect_timeout: 100ms}}}
traffic:
  user: {to: api, from: {zone: default}, arrivals: constant(50/s), balance: haproxy_roundrobin, timeout: 300ms, RETRY}
failures: {dead: {at: 0s, crash: app-1, for: 1h}, hangs: {at: 10s, pause: api-2, for: 1h}}
"""
"""Connections to the dead host time out. From 10 s on, requests to the second server do, and a third of the retries."""
NEITHER, UNCONNECTED, BOTH = (1 / 4, 2 / 4), (0.0, 1 / 3), (0.0, 0.0)


@pytest.mark.parametrize(
    "retry, failed",
    [
        ("{haproxy: {on: [refused]}}", NEITHER),
        *((client, UNCONNECTED) for client in ("haproxy", "istio", "istio_grpc", "grpc")),
        *((client, BOTH) for client in ("nginx", "{attempts: 4, on: [timeout], server: untried}")),
    ],
)
def test_a_connect_timeout_is_not_a_request_timeout(retry: str, failed: tuple[float, float], tmp_path: Path) -> None:
    """HAProxy's `conn-failure`, Envoy's `connect-failure` and gRPC's transparent retries repeat only what no server has
    seen. `timeout` means both."""
    model = load_text(UNREACHED.replace("RETRY", f"retry: {retry}"), "s.yaml").resolve("baseline")
    simulate(model, requests_path=tmp_path / "rows.parquet")
    rows = pd.read_parquet(tmp_path / "rows.parquet")
    assert set(rows.outcome) <= {"ok", "timeout"}
    before, after = (rows[(rows.intended_s > 10.0) == is_late] for is_late in (False, True))
    assert tuple((part.outcome != "ok").mean() for part in (before, after)) == pytest.approx(failed, abs=0.02)
