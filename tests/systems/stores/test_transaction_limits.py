"""A transaction holds one connection of its caller's pool, or one slot of its limit, from its start to its commit."""

import asyncio

import pytest

import sim
from sim.engine.observed.effects import mean_count
from sim.engine.observed.run import Run
from sim.model.filters import FILTERS

SYSTEM = """
scenario: s
run: {duration: 3s, warmup: 1s, replications: 1}
stores: {db: {postgres: {replicas: 0}}}
services:
  app: {APP, calls: {db: POLICY}}
traffic: {users: {to: app, key: uniform(1000000), arrivals: {closed: {users: 6, think: 5ms}}}}
"""
BODY = "[{call: db.read}, {io: 100ms}, {call: db.read_stale}, {call: db.write}]"
LOCK = f"{{lock: {{store: db, key: orders, steps: {BODY}}}}}"
TRANSACTION = f"{{transaction: {{store: db, steps: {BODY}}}}}"
PROCESS = "process: LimitedTransactions"
WAYS = {
    "lock": f"steps: [{LOCK}]",
    "transaction": f"steps: [{TRANSACTION}]",
    "idempotent": f"steps: [{{idempotent: {{store: db, steps: {BODY}}}}}]",
    "lock in a transaction": f"steps: [{{transaction: {{store: db, steps: [{LOCK}]}}}}]",
    "transaction in a lock": f"steps: [{{lock: {{store: db, key: all, steps: [{TRANSACTION}]}}}}]",
    "process": PROCESS,
}
LIMITS = {
    "fixed": "{concurrent: 2, queue: 100}",
    "resilience4j@2.4": "{concurrent: 2, wait: 10s}",
    "hystrix@1.5": "{concurrent: 2}",
    "polly@8.7": "{concurrent: 2, queue: 100}",
    "envoy": "{connections: 2}",
    "haproxy": "{maxconn: 2}",
    "resilience4j_rate@2.4": "{calls: 2, period: 100ms}",
}
"""Each allows 20 transactions of 100 ms a second."""
POLICIES = {name: f"{{limit: {{{name}: {settings}}}}}" for name, settings in LIMITS.items()}
POLICIES["pool"] = "{transport: {tcp: {max_connections: 2}}}"
POLICIES["streams"] = "{transport: {tcp: {max_connections: 1, streams: 2}}}"
POLICIES["pool of all servers"] = "{balance_by: connection, transport: {tcp: {max_connections: 2}}}"


class LimitedTransactions(sim.Process):
    async def main(self, key: int) -> None:
        async with self.postgres("db").transaction() as transaction:
            await transaction.get("orders", key)
            await asyncio.sleep(0.1)
            await transaction.put("orders", key, {"paid": True})


def scenario_of(app: str, policy: str, changes: dict[str, str] | None = None) -> sim.Scenario:
    return sim.load_text(SYSTEM.replace("APP", app).replace("POLICY", policy), "s.yaml", changes or {})


def run_of(app: str, policy: str, changes: dict[str, str] | None = None) -> Run:
    return sim.run(scenario_of(app, policy, changes), workers=1).runs[0]


def test_every_kind_of_limit_is_tested() -> None:
    assert {*LIMITS, "adaptive_throttle"} == set(FILTERS["limit"])


@pytest.mark.parametrize("policy", POLICIES)
@pytest.mark.parametrize("way", WAYS)
def test_two_transactions_run_at_a_time(way: str, policy: str) -> None:
    """Each takes 100 ms, a few round trips and commits, and a pause of at most 5 ms; two may straddle the ends."""
    assert 2 / 0.115 - 1 <= run_of(WAYS[way], POLICIES[policy]).scope("source", "users").throughput_per_s <= 20 + 1


@pytest.mark.parametrize("way", ["lock", "transaction", "process"])
def test_a_throttle_rejects_whole_transactions(way: str) -> None:
    run = run_of(WAYS[way], "{limit: adaptive_throttle}", {"stores.db.postgres.max_connections": "1"})
    begun, arrived = run.scope("call", "app.main → db.transaction"), run.scope("endpoint", "db.transaction")
    assert arrived.total.offered < begun.total.offered / 2


@pytest.mark.parametrize("way", ["lock", "transaction", "process"])
def test_a_timeout_ends_the_wait_for_a_slot(way: str) -> None:
    run = run_of(WAYS[way], "{timeout: 20ms, limit: {fixed: {concurrent: 2, queue: 100}}}")
    users = run.scope("source", "users")
    assert users.cohort.outcomes["error"] and users.latency.max_s < 0.14
    assert 2 / 0.13 - 1 <= users.throughput_per_s <= 20 + 1


@pytest.mark.parametrize("way", ["lock", "transaction", "process"])
@pytest.mark.parametrize("target", ["app-1", "db-1"])
def test_a_crash_frees_the_slots(way: str, target: str) -> None:
    run = run_of(WAYS[way], POLICIES["fixed"], {"failures.x": f"{{at: 250ms, crash: {target}, for: 200ms}}"})
    assert run.scope("source", "users").throughput_per_s >= 2 / 0.115 - 1


def test_a_transaction_that_fails_frees_its_slot() -> None:
    run = run_of("steps: [{transaction: {store: db, steps: [{io: 100ms}, {fail: 100%}]}}]", POLICIES["fixed"])
    assert run.scope("source", "users").cohort.outcomes["error"] == pytest.approx(40, abs=3)


@pytest.mark.parametrize("policy", ["fixed", "pool", "pool of all servers"])
def test_a_read_from_a_replica_does_not_wait_for_its_own_transaction(policy: str) -> None:
    run = run_of(WAYS["transaction"], POLICIES[policy], {"stores.db.postgres.replicas": "1"})
    assert 2 / 0.115 - 1 <= run.scope("source", "users").throughput_per_s <= 20 + 1


def test_each_shard_has_its_own_limit() -> None:
    run = run_of(WAYS["transaction"], POLICIES["fixed"], {"stores.db.postgres.shards": "2"})
    assert 20 + 1 < run.scope("source", "users").throughput_per_s <= 40 + 2


@pytest.mark.parametrize("block", ["BODY", "{two_phase_commit: {stores: [db], steps: [BODY]}}"])
def test_effects_commit_together_on_a_held_connection(block: str) -> None:
    body = "{transaction: {store: db, steps: [{effect: order}, {io: 10ms}, {fail: 30%}, {effect: charge}]}}"
    app = f"steps: [{block.replace('BODY', body)}]"
    run = run_of(app, POLICIES["fixed"], {"effects": "{all_or_none: [[order, charge]]}"})
    assert run.scope("source", "users").cohort.outcomes["error"] and mean_count([run]) == 0


def test_without_a_pool_a_transaction_step_holds_no_connection() -> None:
    assert ("endpoint", "db.transaction") not in run_of(WAYS["transaction"], "{timeout: 1s}").scope_of


@pytest.mark.slow
@pytest.mark.parametrize("way", ["lock", "transaction"])
def test_the_analysis_finds_the_limit(way: str) -> None:
    text = str(sim.explain(scenario_of(WAYS[way], POLICIES["fixed"], {"traffic.users.arrivals": "poisson(10/s)"})))
    assert "pool of app → db" in " ".join(text.split())
