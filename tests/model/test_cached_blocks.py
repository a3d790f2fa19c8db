"""`cached`: steps behind a shared cache, with a known hit ratio or with hits that follow from the keys."""

import math

import pytest

import sim
from sim.answer.diagnosis import Diagnosis
from sim.core.errors import DsimError
from sim.engine import Simulation
from sim.engine.observed.run import Run
from sim.scenario.analysis import explain

SIGMAS = 4.0
CACHES = ["redis", "memcached", "{memcached: {shards: 2}}", "{redis: {shards: 3}}"]
QUERIES = "steps: [{repeat: {times: 3, steps: [{call: db.read}]}}]"
USERS = "users: {to: api.main, arrivals: poisson(200/s), key: uniform(20)}"


def scenario(steps: str, cache: str = "redis", traffic: str = USERS, more: str = "", write: str = "") -> sim.Scenario:
    return sim.load_text(
        f"""
scenario: s
run: {{duration: 12s, warmup: 2s, replications: 1}}
stores: {{hot: {cache}, db: {{postgres: {{replicas: 0}}}}}}
services: {{api: {{endpoints: {{main: [{steps}], edit: [{write}]}}}}}}
traffic: {{{traffic}}}
{more}
""",
        "s.yaml",
    )


def run_of(given: sim.Scenario) -> Run:
    return Simulation(given.resolve("baseline")).run()


def lookups_and_hits(run: Run) -> tuple[int, int]:
    reads = [scope for scope in run.scopes if scope.kind == "call" and scope.cached]
    return sum(one.cohort.offered for one in reads), sum(one.cached["hits"] for one in reads)


@pytest.mark.parametrize("cache", CACHES)
@pytest.mark.parametrize("setting, ratio", [("hits: 85%", 0.85), ("ttl: 300ms", 0.75)])
def test_the_steps_run_on_each_miss(cache: str, setting: str, ratio: float) -> None:
    """Each key comes ten times a second, so an entry that lives for 300 ms serves 3 hits for each miss."""
    given = scenario(f"{{cached: {{in: hot, {setting}, {QUERIES}}}}}", cache)
    run, found = run_of(given), explain(given.resolve("baseline"))
    lookups, hits = lookups_and_hits(run)
    assert hits / lookups == pytest.approx(ratio, abs=SIGMAS * math.sqrt(ratio * (1.0 - ratio) / lookups))
    assert run.scope("endpoint", "db.read").cohort.offered == 3 * (lookups - hits)
    assert found.endpoint("db.read").rate_per_s == pytest.approx(3 * 200 * (1.0 - ratio), rel=0.01)


@pytest.mark.parametrize("percent", [0, 100])
def test_the_extreme_hit_ratios_are_exact(percent: int) -> None:
    lookups, hits = lookups_and_hits(run_of(scenario(f"{{cached: {{in: hot, hits: {percent}%, {QUERIES}}}}}")))
    assert hits == lookups * percent // 100


def test_known_hits_need_no_memory() -> None:
    traffic = "users: {to: api.main, arrivals: poisson(200/s)}"
    run = run_of(scenario("{cached: {in: hot, hits: 0%, steps: []}}", "{redis: {memory: 1.2MB}}", traffic))
    assert not run.scope("endpoint", "hot.set").unsuccessful_count


def test_all_reads_miss_while_the_cache_is_down() -> None:
    fault = "failures: {down: {at: 1s, crash: hot-1}}\ndefaults: {calls: {timeout: 50ms}}"
    run = run_of(scenario(f"{{cached: {{in: hot, hits: 100%, {QUERIES}}}}}", more=fault))
    assert lookups_and_hits(run)[1] == run.scope("source", "users").unsuccessful_count == 0


def test_a_failed_block_is_not_cached() -> None:
    run = run_of(scenario("{cached: {in: hot, steps: [{fail: 100%}]}}"))
    assert run.scope("source", "users").cohort.outcomes["ok"] == 0


@pytest.mark.parametrize("table, shares", [("", False), ("table: pages, ", True)])
def test_blocks_share_entries_only_by_their_table(table: str, shares: bool) -> None:
    block = f"{{cached: {{in: hot, {table}steps: [{{io: 1ms}}]}}}}"
    lookups, hits = lookups_and_hits(
        run_of(scenario(f"{block}, {block}", traffic=USERS.replace("uniform", "sequential")))
    )
    assert hits == (lookups // 2 if shares else 0)


READS = {
    "one call": "{call: db.read, table: menus}",
    "first of two": "{call: db.read, table: menus}, {call: db.read, table: other}",
    "in parallel": "{parallel: [{call: db.read, table: menus}, [{io: 1ms}, {call: db.read, table: other}]]}",
    "nested": "{cached: {in: hot, ttl: 1ms, steps: [{call: db.read, table: menus}]}}, {call: db.read, table: other}",
}


@pytest.mark.parametrize("reads", READS)
@pytest.mark.parametrize("delete, is_stale", [("", True), (", {call: hot.delete, table: pages}", False)])
def test_a_hit_is_stale_if_anything_that_the_block_read_has_changed(reads: str, delete: str, is_stale: bool) -> None:
    """The only key is cached before the warm-up ends, and then written."""
    traffic = "users: {to: api.main, arrivals: constant(10/s), key: uniform(1)}"
    traffic += ", editor: {to: api.edit, arrivals: {once: 1050ms}, key: uniform(1)}"
    block = f"{{cached: {{in: hot, table: pages, steps: [{READS[reads]}]}}}}"
    results = sim.run(scenario(block, traffic=traffic, write="{call: db.write, table: menus}" + delete), workers=1)
    assert results._measured("baseline")["stale_read_share"].value == float(is_stale)


@pytest.mark.parametrize("setting, key, value", [("ttl: 10ms", "ttl", "1min"), ("hits: 10%", "hits", "100%")])
def test_the_accounting_relaxes_the_misses(setting: str, key: str, value: str) -> None:
    block = f"{{cached: {{in: hot, {setting}, steps: [{{call: db.read, server_cpu: 15ms}}]}}}}"
    results = sim.run(scenario(block, traffic=USERS.replace("}", ", slo: {latency: 10ms}}")), workers=1)
    misses = next(one for one in Diagnosis(results, "baseline", ()).candidates if one.mechanism.name == "cache misses")
    assert misses.resource.relaxations[0].changes == {f"services.api.endpoints.main.0.cached.{key}": value}


def test_known_hits_do_not_excuse_the_stale_reads_of_a_replica() -> None:
    steps = "{cached: {in: hot, hits: 50%, steps: []}}, {call: db.write}, {call: db.read_stale}"
    lagging = "variants: {lagging: {stores.db.postgres: {replicas: 1, lag: 100ms}}}"
    harm = Diagnosis(sim.run(scenario(steps, more=lagging), workers=1), "lagging", ()).harm
    assert harm is not None and harm.concern.metric == "stale_read_share"


def test_a_block_that_can_never_hit_is_noted() -> None:
    block = f"{{cached: {{in: hot, ttl: 1s, {QUERIES}}}}}"
    assert not scenario(block).notes
    assert "unique key" in str(scenario(block, traffic="users: {to: api.main, arrivals: poisson(1/s)}").notes[0])


@pytest.mark.parametrize(
    "settings, said",
    [
        ("in: db", "cached.in: got db, which is not a cache store; must be hot"),
        ("in: hot, hits: 5%, ttl: 1s", "got ttl and hits"),
        ("in: hot, hits: 150%", "cached.hits: got 150%"),
        ("in: hot, size: 2GB", "raise the memory of hot"),
    ],
)
def test_bad_settings_are_refused(settings: str, said: str) -> None:
    with pytest.raises(DsimError, match=said):
        scenario(f"{{cached: {{{settings}, {QUERIES}}}}}")
