"""Redis as a cache between a service and its database. Eviction is validated in `tests/validation/real`."""

import pytest

from sim.engine import simulate
from sim.engine.observed.run import Run
from sim.scenario import load_text

SHOP = """
scenario: shop
run: {duration: 10s, warmup: 0s, drain: 10s}
nodes: {app: {count: 2, cores: 4}, cache: {}}
stores: {hot: {redis: {nodes: cache, memory: 10MB, command: 1ms}}}
services:
  api: {nodes: app, steps: [{call: db}], calls: {db: {cache: {shared: {in: hot}}}, hot: {timeout: 20ms}}}
  db: {nodes: app, io: 10ms}
traffic: {users: {to: api, arrivals: constant(100/s), key: uniform(100)}}
"""


def run_of(overrides: dict[str, str], text: str = SHOP) -> Run:
    return simulate(load_text(text, "shop.yaml", overrides).resolve("baseline"))


def calls(run: Run, endpoint: str) -> int:
    return run.scope("endpoint", endpoint).cohort.offered


def test_a_miss_reads_calls_and_stores_while_a_hit_only_reads() -> None:
    """1 ms for a hit; 1 + 10 + 1 ms for a miss, of which there is one a key."""
    run = run_of({"traffic.users.arrivals": "constant(20/s)", "traffic.users.key": "uniform(1)"})
    latency = run.scope("source", "users").latency
    assert (calls(run, "hot.get"), calls(run, "db.main"), calls(run, "hot.set")) == (200, 1, 1)
    assert latency.mean_s == pytest.approx((199 * 0.001 + 0.012) / 200)
    assert run.scope("call", "api.main → hot.get (db.main)").cached["hits"] == 199


def test_an_entry_expires_after_its_ttl() -> None:
    """Stored 11 ms after a request that missed, asked for every 50 ms: fetched every 1.05 s, so 10 times in 10 s."""
    run = run_of(
        {
            "traffic.users.arrivals": "constant(20/s)",
            "traffic.users.key": "uniform(1)",
            "services.api.calls.db.cache.shared.ttl": "1s",
        }
    )
    assert calls(run, "db.main") == 10


def test_a_restart_empties_the_cache() -> None:
    """All 100 keys are fetched twice: at the start, and after the restart."""
    crash = {"failures": "{restart: {at: 5s, crash: hot-1, for: 1ms}}", "traffic.users.arrivals": "constant(500/s)"}
    assert calls(run_of({"traffic.users.arrivals": "constant(500/s)"}), "db.main") < 110
    assert 200 <= calls(run_of(crash), "db.main") < 220


def test_the_service_answers_when_the_cache_is_down() -> None:
    """A dead host does not answer: each request waits for 20 ms, calls the database, and waits again to store."""
    run = run_of({"failures": "{dies: {at: 0s, crash: cache-1}}"})
    scope = run.scope("source", "users")
    assert scope.cohort.outcomes["ok"] == 1000
    assert scope.latency.mean_s == pytest.approx(0.050)
    assert calls(run, "db.main") == 1000


def test_commands_wait_for_each_other() -> None:
    """1200 commands a second of 1 ms are too many for one thread."""
    run = run_of({"traffic.users.arrivals": "constant(1200/s)", "services.api.calls.hot.timeout": "none"})
    assert run.scope("source", "users").latency.mean_s > 0.5


def test_a_full_cache_stores_no_more_by_default() -> None:
    """Each of 10,000 keys takes 1,088 bytes: 8,200 fit beside the server and its table. Nobody sees a failure."""
    keys = {"traffic.users.key": "uniform(10000)", "traffic.users.arrivals": "constant(4000/s)"}
    full = run_of(keys | {"stores.hot.redis.command": "10us"})
    refused = full.scope("endpoint", "hot.set").total.outcomes["error"]
    stored = full.scope("endpoint", "hot.set").total.outcomes["ok"]
    assert refused > 1000
    assert 8000 < stored < 8400
    assert full.scope("source", "users").cohort.outcomes["ok"] == 40_000


@pytest.mark.parametrize("policy", ["volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"])
def test_a_volatile_policy_evicts_only_keys_with_a_ttl(policy: str) -> None:
    """Redis 7.4.0, `performEvictions`: these policies sample `db->expires`, and reject writes if it is empty."""
    full = {"stores.hot.redis.memory": "1100kB", "stores.hot.redis.evict": policy, "traffic.users.key": "uniform(999)"}
    expiring = full | {"services.api.calls.db.cache.shared.ttl": "1h"}
    refused = [run_of(keys).scope("endpoint", "hot.set").total.outcomes["error"] for keys in (expiring, full)]
    assert refused[0] == 0 and refused[1] > 500


def test_small_answers_fit_into_the_usual_memory() -> None:
    """All 100 keys are stored; one twice, where two requests miss it at once."""
    run = run_of({"stores.hot.redis.memory": "1GB", "services.db.response": "10B"})
    assert 100 <= calls(run, "hot.set") < 105


def test_answers_of_two_services_are_kept_apart() -> None:
    text = SHOP.replace("[{call: db}]", "[{call: db}, {call: prices}]").replace(
        "  db:", "  prices: {nodes: app, io: 10ms}\n  db:"
    )
    text = text.replace("hot: {timeout: 20ms}", "hot: {timeout: 20ms}, prices: {cache: {shared: {in: hot}}}")
    run = run_of({"traffic.users.key": "uniform(1)", "traffic.users.arrivals": "constant(20/s)"}, text)
    assert (calls(run, "db.main"), calls(run, "prices.main")) == (1, 1)


def test_a_tolerated_failure_is_not_cached() -> None:
    text = SHOP.replace("{call: db}", "{call: db, optional: true}").replace("io: 10ms", "fail: 100%")
    run = run_of({}, text)
    assert calls(run, "hot.set") == 0
    assert run.scope("source", "users").cohort.outcomes["ok"] == 1000
