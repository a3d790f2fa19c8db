"""A cache with a given hit ratio starts empty, in every spelling and after every loss of its entries.

After n reads of k equally likely keys, a read hits with probability 1 - (1 - 1/k)^n.
"""

import math

import pytest

import sim

SYSTEM = """
run: {{duration: 40s, warmup: 0s, window: 1s, replications: 1}}
nodes: {{app: {{cores: 8}}, memory: {{count: 3}}}}
stores: {stores}
services:
  api: {{nodes: app, steps: [{step}]}}
  db: {{nodes: app, io: 1ms}}
  {cache}
traffic: {{users: {{to: api, key: uniform(100000), arrivals: constant(200/s), timeout: 1s}}}}
"""
BLOCK = "{cached: {in: hot, hits: 90%, steps: [{call: db}]}}"
SPELLINGS = {
    "redis": SYSTEM.format(stores="{hot: {redis: {nodes: memory}}}", step=BLOCK, cache=""),
    "memcached": SYSTEM.format(stores="{hot: {memcached: {nodes: memory}}}", step=BLOCK, cache=""),
    "origin": SYSTEM.format(stores="{}", step="{call: hot}", cache="hot: {nodes: memory, origin: db, hits: 90%}"),
}
LOSSES = {
    "restart": "{at: 5s, restart: hot-1, for: 1s}",
    "crash": "{at: 5s, crash: hot-1, for: 1s}",
    "node": "{at: 5s, crash: memory-1, for: 1s}",
}
RESTART = f"failures.x={LOSSES['restart']}"
NO_KEYS = "traffic.users={to: api, arrivals: constant(200/s), timeout: 1s}"
REPLICATED = "stores.hot.redis={nodes: memory, replicas: 1, down_after: 3s}"
TOLERANCE = 0.08
"""Over three standard errors of a share among the 400 reads of two seconds."""


def miss_shares(spelling: str, *overrides: str, starts_s: tuple[int, ...] = (10,)) -> list[float]:
    """Return the share of the requests that reach the database, in the two seconds from each start."""
    results = sim.run(sim.load_text(SPELLINGS[spelling], "cache.yaml", overrides), workers=1)
    periods = (results.select(service="db", time=(f"{start_s}s", f"{start_s + 2}s")) for start_s in starts_s)
    return [float(period.table(["offered"])["value"].iloc[0]) / 200.0 for period in periods]


@pytest.mark.parametrize("loss", LOSSES)
@pytest.mark.parametrize("spelling", SPELLINGS)
def test_a_cache_starts_empty(spelling: str, loss: str) -> None:
    shares = miss_shares(spelling, f"failures.x={LOSSES[loss]}", starts_s=(2, 10))
    assert shares == pytest.approx([0.1, 0.99], abs=TOLERANCE)


@pytest.mark.parametrize("spelling", SPELLINGS)
def test_the_refill_follows_the_keys_up_to_the_given_ratio(spelling: str) -> None:
    shares = miss_shares(spelling, RESTART, "traffic.users.key=uniform(2000)", starts_s=(10, 20, 36))
    assert shares == pytest.approx([math.exp(-0.5), math.exp(-1.5), 0.1], abs=TOLERANCE)


def test_a_shard_refills_with_its_own_keys() -> None:
    changes = "stores.hot.memcached.shards=2", "failures.x={at: 5s, restart: hot, for: 1s}"
    shares = miss_shares("memcached", *changes, "traffic.users.key=uniform(2000)", starts_s=(15,))
    assert shares == pytest.approx([math.exp(-1.0)], abs=TOLERANCE)


@pytest.mark.parametrize("spelling", SPELLINGS)
def test_failed_misses_refill_nothing(spelling: str) -> None:
    broken = "failures.y={at: 5s, errors: db, for: 25s}"
    shares = miss_shares(spelling, RESTART, broken, "traffic.users.key=uniform(2000)", starts_s=(27,))
    assert shares == pytest.approx([1.0], abs=TOLERANCE)


@pytest.mark.parametrize("spelling", SPELLINGS)
def test_without_keys_the_refill_takes_a_stated_minute(spelling: str) -> None:
    assert miss_shares(spelling, RESTART, NO_KEYS, starts_s=(35,)) == pytest.approx([1 - 0.9 / 2], abs=TOLERANCE)
    assert "refills in 1 min (assumed" in " ".join(
        str(sim.explain(sim.load_text(SPELLINGS[spelling], "cache.yaml", [NO_KEYS]))).split()
    )


def test_a_new_instance_starts_empty() -> None:
    rollout = "rollouts.next={at: 2s, service: hot}"
    assert miss_shares("origin", rollout, starts_s=(30,))[0] > 0.9


@pytest.mark.parametrize(
    "spelling, overrides",
    [
        ("redis", (RESTART, "services.api.steps.0.cached.refills_in=0s")),
        ("origin", (RESTART, "services.hot.refills_in=0s")),
        ("origin", (RESTART, "services.hot={provider: true, origin: db, hits: 90%}")),
        ("redis", (REPLICATED, "failures.x={at: 5s, crash: hot-1}")),
        ("redis", (REPLICATED, "failures.x={at: 2s, restart: hot-2, for: 1s}", "failures.y={at: 12s, crash: hot-1}")),
    ],
)
def test_persistence_or_a_promoted_replica_keeps_the_entries(spelling: str, overrides: tuple[str, ...]) -> None:
    assert miss_shares(spelling, *overrides, starts_s=(30,)) == pytest.approx([0.1], abs=TOLERANCE)


def test_a_replica_that_has_copied_an_empty_primary_is_empty() -> None:
    faults = "failures.x={at: 2s, crash: hot-1, for: 100ms}", "failures.y={at: 12s, crash: hot-1}"
    assert miss_shares("redis", REPLICATED, *faults, starts_s=(30,))[0] > 0.9
