"""A client's pool belongs to a process, and may be held between attempts.

Sources: `QueuePool` of SQLAlchemy 2.1.11; `_execute_command` and `ExponentialWithJitterBackoff` of redis-py 8.2.1.
"""

import numpy as np
import pytest

import sim
from sim.engine.simulation import Simulation
from sim.model import CallPolicy, Retry
from sim.model.steps.step import calls_in
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.profiles.catalog import built_in_profile
from sim.scenario.sections.profile_names import BUILT_IN
from sim.search.linting.rules.unbounded_clients import unbounded_clients
from sim.search.system import LintedSystem

FLASK = """
run: {duration: 10s, warmup: 2s, replications: 1}
stores: {db: {postgres: {cores: 64, read_cpu: 50ms}}}
services:
  api: {profile: gunicorn, concurrency: {threads: 32}, steps: [{call: db.read}], calls: {db: {profile: sqlalchemy}}}
traffic: {users: {to: api, arrivals: constant(400/s), timeout: 2s}}
"""
RESTART = """
run: {duration: 15s, warmup: 0s, replications: 1}
stores: {hot: redis}
services: {api: {steps: [{call: hot.get}], calls: {hot: {profile: redis-py}}}}
traffic: {users: {to: api, arrivals: constant(200/s)}}
failures: {restart: {at: 5s, crash: hot-1, for: 2s}}
"""
THREADED = "services.api.profile=gunicorn-gthread"
STORE_CLIENTS = [name for name in BUILT_IN if built_in_profile(name).client_of]


def measure(text: str, name: str, *overrides: str) -> float:
    results = sim.run(sim.load_text(text, "pools.yaml", overrides), workers=1)
    return float(results.select().table([name])["value"].iloc[0])


def policy_of(text: str, *overrides: str) -> CallPolicy:
    services = sim.load_text(text, "pools.yaml", overrides).resolve("baseline").services
    return next(calls_in(next(service for service in services if service.name == "api").steps)).policy


@pytest.mark.parametrize("client", STORE_CLIENTS)
@pytest.mark.parametrize("server, processes", [("gunicorn", 8), ("celery", 8), ("gunicorn-gthread", 1)])
def test_every_store_client_has_a_pool_in_each_process(client: str, server: str, processes: int) -> None:
    text = {"postgres": FLASK, "redis": RESTART}[built_in_profile(client).client_of]
    one, all_together = (
        policy_of(text, f"services.api.profile={server}", f"services.api.concurrency={{threads: {workers}}}")
        for workers in (1, 8)
    )
    assert (
        all_together.filters["limit"][0].params["concurrent"]
        == processes * one.filters["limit"][0].params["concurrent"]
    )


def test_a_written_pool_size_keeps_the_scope_of_the_profile() -> None:
    policy = policy_of(FLASK, "services.api.calls.db.limit={fixed: {concurrent: 2}}")
    assert policy.filters["limit"][0].params["concurrent"] == 2 * 32


@pytest.mark.parametrize("overrides", [(), (THREADED, "services.api.threads_per_process=8")])
def test_processes_do_not_share_a_pool(overrides: tuple[str, ...]) -> None:
    assert measure(FLASK, "errors", *overrides) == 0.0


@pytest.mark.parametrize("override", [THREADED, "services.api.calls.db.pool_per=instance"])
def test_threads_share_a_pool(override: str) -> None:
    """15 connections serve 300 of 400 queries a second."""
    assert measure(FLASK, "errors", override) > 0.25


def test_each_process_keeps_a_connection_of_the_database() -> None:
    """16 of 32 workers get no connection, however low the load. 800 requests give a standard error of 0.018."""
    few = "stores.db.postgres.max_connections=16", "stores.db.postgres.read_cpu=1ms", "run.load=25%"
    assert measure(FLASK, "errors", *few) == pytest.approx(0.5, abs=0.08)
    assert measure(FLASK, "errors", *few, THREADED) == 0.0


@pytest.mark.parametrize(
    "overrides, opened", [((), 256), ((THREADED,), 120), ((THREADED, "services.api.instances=6"), None)]
)
def test_lint_counts_the_connections_of_all_pools(overrides: tuple[str, ...], opened: int | None) -> None:
    scenario = sim.load_text(FLASK, "pools.yaml", ("services.api.instances=8", *overrides))
    found = list(unbounded_clients(LintedSystem(scenario, "baseline", "pools.yaml")))
    assert [f"may open {opened}" in str(one) for one in found] == ([True] if opened else [])


@pytest.mark.parametrize(
    "override",
    [
        "services.api.threads_per_process=2",
        "services.api.calls.hot.pool_per=process",
        "traffic.users.pool_per=process",
        "services.api.calls.hot.limit_counts=calls",
        "services.api.calls.hot.edns=false",
    ],
)
def test_a_scope_without_effect_has_a_note(override: str) -> None:
    text = RESTART.replace("profile: redis-py", "transport: tcp")
    key = override.partition("=")[0].rpartition(".")[2]
    assert any(
        "No effect" in str(note) and key in str(note)
        for note in scenario_notes(sim.load_text(text, "pools.yaml", [override]))
    )


def test_redis_py_keeps_its_slot_while_it_retries() -> None:
    """100 of the 400 commands during the outage get a slot. The real client failed 281 and 304."""
    assert 280 <= measure(RESTART, "failed") <= 340
    assert measure(RESTART, "failed", "services.api.calls.hot.limit_counts=attempts") < 30


@pytest.mark.parametrize(
    "override", ["services.api.calls.hot.total_timeout=1s", "failures.caller={at: 6s, crash: api-1, for: 100ms}"]
)
def test_a_call_that_ends_between_attempts_frees_its_slot(override: str) -> None:
    results = sim.run(
        sim.load_text(RESTART, "pools.yaml", [override, "services.api.calls.hot.limit={fixed: {concurrent: 3}}"]),
        workers=1,
    )
    assert results.select(time=("10s", "15s")).table(["errors"])["value"].iloc[0] == 0.0


def test_the_backoffs_of_redis_py_add_up_to_3_9_seconds() -> None:
    """Each of 1,000 commands fails after its ten waits, whose sum has a standard deviation of 0.6 s."""
    retry = policy_of(RESTART).retry
    assert sum(retry.wait_moments(number)[0] for number in range(1, 11)) == pytest.approx(3.9, abs=0.01)
    scenario = sim.load_text(
        RESTART, "pools.yaml", ["failures.restart={at: 0s, crash: hot-1}", "run.load=5%", "run.duration=100s"]
    )
    in_flight = next(gauge for gauge in Simulation(scenario.resolve("baseline")).run().gauges if gauge.name == "api-1")
    assert in_flight.in_system_mean / 10.0 == pytest.approx(3.9, abs=0.2)


@pytest.mark.parametrize("cap", ["before_jitter", "after_jitter"])
@pytest.mark.parametrize("jitter", ["full", "equal", "none", 0.2])
def test_the_moments_of_a_wait_are_those_of_its_definition(cap: str, jitter: str | float) -> None:
    retry = Retry(9, initial_s=0.11, max_s=1.0, jitter=jitter, cap=cap)
    shares = np.linspace(*retry.jitter_range, 100_001)
    for number in range(1, 9):
        backoff_s = 0.11 * 2.0 ** (number - 1)
        waits_s = np.minimum(backoff_s * shares, 1.0) if cap == "after_jitter" else min(backoff_s, 1.0) * shares
        assert retry.wait_moments(number) == pytest.approx((waits_s.mean(), (waits_s**2).mean()), rel=1e-4)
