"""Stale reads at local, shared and HTTP caches, and their invalidation."""

import math

import pytest

import sim
from sim.answer.findings.remarks import remarks_on
from sim.engine import simulate
from sim.engine.observed.stale_reads import STALE_READS, ReadCounts
from sim.engine.recording.stale_reads import StaleReadLog
from sim.kernel.rpc import versions
from sim.kernel.state.tables import annex, new_state
from sim.systems.stores.postgres import row_versions
from tests.systems.stores.test_stale_reads import counts_of

SYSTEM = """
scenario: cached
run: {duration: 20s, warmup: 0s, replications: 1}
stores: {db: {postgres: {replicas: 0}}, hot: {redis: {memory: 2MB}}}
services:
  api:
    endpoints:
      view: [{call: db.read, cache: {shared: {in: hot, ttl: 1s}}}]
      edit: [{call: db.write}]
  origin: {steps: [{call: db.read}]}
traffic:
  readers: {to: api.view, arrivals: poisson(1000/s), key: uniform(100)}
  writers: {to: api.edit, arrivals: poisson(100/s), key: uniform(100)}
"""
VIEW, EDIT, ORIGIN = "services.api.endpoints.view", "services.api.endpoints.edit", "services.origin.steps"
SHARED, LOCAL = "cache: {shared: {in: hot, ttl: 1s}}", "cache: {local: {entries: 1000, ttl: 1s}}"
FOREVER = "cache: {shared: {in: hot}}"


def scenario(changes: dict[str, str]) -> sim.Scenario:
    return sim.load_text(SYSTEM, "cached.yaml", changes)


def read_counts(changes: dict[str, str], source: str = "readers") -> ReadCounts:
    return counts_of(simulate(scenario(changes).resolve("baseline")), source)


def one_write(view: str, wait: str = "2500ms") -> dict[str, str]:
    """Return the changes for one key that is read at 1, 2 … 9 s, and written once after `wait`."""
    return {
        "run.duration": "9.5s",
        "traffic.readers": "{to: api.view, arrivals: constant(1/s), key: uniform(1)}",
        "traffic.writers": "{to: api.edit, arrivals: {closed: {users: 1, think: 0s}}, key: uniform(1)}",
        VIEW: view,
        EDIT: f"[{{io: {wait}}}, {{call: db.write}}, {{io: 1min}}]",
    }


def with_invalidation(changes: dict[str, str]) -> dict[str, str]:
    return changes | {EDIT: changes[EDIT].replace("{call: db.write}", "{call: db.write}, {call: hot.delete}")}


@pytest.mark.parametrize(
    "changes",
    [
        pytest.param({}, id="redis"),
        pytest.param({VIEW: f"[{{call: db.read, {LOCAL}}}]"}, id="local"),
        pytest.param({VIEW: f"[{{call: origin, {SHARED}}}]", "stores.hot": "memcached"}, id="http"),
        pytest.param({"stores.db": "cassandra"}, id="cassandra"),
    ],
)
def test_the_stale_share_with_a_ttl_has_its_closed_form(changes: dict[str, str]) -> None:
    """A miss is followed by λT hits, and a hit t after it is stale with probability 1 - exp(-wt). Here λ = 10/s,
    w = 1/s and T = 1 s. The stale hits of one of the 1,800 cycles have a standard deviation of about 4."""
    counts = read_counts(changes | {"run.warmup": "2s", "run.duration": "21.8s"})
    assert counts.stale / counts.reads == pytest.approx(10 * math.exp(-1) / 11, abs=4 * 4 / 11 / math.sqrt(1800))
    assert counts.cache_hits / counts.reads == pytest.approx(10 / 11, abs=0.005)
    assert counts.missed_own_write == counts.unchecked_hits == 0


@pytest.mark.parametrize("store", ["redis", "memcached", "{redis: {shards: 3, replicas: 1}}"])
def test_a_deletion_after_the_write_invalidates_every_cached_endpoint(store: str) -> None:
    changes = one_write(f"[{{call: db.read, {FOREVER}}}, {{call: origin, {FOREVER}}}]") | {"stores.hot": store}
    assert read_counts(changes).stale == 2 * 7
    assert read_counts(with_invalidation(changes)).stale == 0


def test_a_slow_miss_stores_the_old_value_after_the_deletion() -> None:
    changes = with_invalidation(one_write(f"[{{call: origin, {FOREVER}}}]", wait="1200ms"))
    assert read_counts(changes | {ORIGIN: "[{call: db.read}, {io: 400ms}]"}).stale_cache_hits == 8
    assert read_counts(changes | {ORIGIN: "[{io: 400ms}, {call: db.read}]"}).stale == 0


def test_a_miss_at_a_lagging_replica_stores_the_old_value() -> None:
    changes = with_invalidation(one_write(f"[{{call: db.read_stale, {FOREVER}}}]"))
    counts = read_counts(changes | {"stores.db": "{postgres: {replicas: 1, lag: 600ms}}"})
    assert (counts.stale, counts.stale_cache_hits) == (7, 6)
    assert read_counts(changes | {"stores.db": "{postgres: {replicas: 1, lag: 400ms}}"}).stale == 0


def test_a_version_passes_through_branches_and_two_caches() -> None:
    """The local entries of 1, 4 and 7 s come from the shared entry of 1 s, so the write at 2.5 s is never seen."""
    changes = one_write("[{call: origin, cache: {local: {entries: 1, ttl: 2500ms}}}]")
    counts = read_counts(changes | {ORIGIN: f"[{{parallel: [[{{call: db.read, {FOREVER}}}], [{{io: 1ms}}]]}}]"})
    assert (counts.reads, counts.cache_hits, counts.stale) == (9, 8, 7)


def test_coalesced_calls_share_the_version_of_their_leader() -> None:
    changes = one_write("[{call: origin, cache: {local: {entries: 1}}}]", wait="1500ms")
    assert read_counts(changes | {ORIGIN: "[{call: db.read}, {io: 2200ms}]"}).stale_cache_hits == 8


def test_an_expired_entry_is_stale_only_if_its_key_was_written() -> None:
    """Each read finds an expired entry. Only that at 3 s gets an old value, and its refresh stores the new one."""
    counts = read_counts(
        one_write("[{call: db.read, cache: {shared: {in: hot, ttl: 0.5s, stale_while_revalidate: 9s}}}]")
    )
    assert (counts.cache_hits, counts.stale) == (8, 1)


def test_entries_that_replace_an_error_are_checked() -> None:
    changes = one_write("[{call: origin, cache: {shared: {in: hot, ttl: 0.5s, stale_if_error: 1min}}}]")
    counts = read_counts(changes | {"failures.down": "{at: 1.5s, for: 4s, crash: origin}"})
    assert (counts.cache_hits, counts.stale) == (4, 3)


def test_a_hit_can_miss_the_write_of_its_own_request() -> None:
    read = f"{{call: db.read, {FOREVER}}}"
    changes = {
        EDIT: f"[{read}, {{call: db.write}}, {read}]",
        "run.duration": "1s",
        "traffic.writers.key": "uniform(1M)",
    }
    counts = read_counts(changes, "writers")
    assert counts.missed_own_write == counts.stale == counts.cache_hits > 0
    assert read_counts(with_invalidation(changes), "writers").stale == 0


def test_a_write_to_another_store_leaves_an_entry_fresh() -> None:
    changes = one_write(f"[{{call: db.read, {FOREVER}}}, {{call: other.read, {FOREVER}}}]")
    changes |= {"stores.other": "{postgres: {replicas: 0}}", EDIT: changes[EDIT].replace("[", "[{call: other.write}, ")}
    lines = simulate(scenario(changes).resolve("baseline")).logged(STALE_READS)
    counts = {line.component: ReadCounts.from_json(line.detail) for line in lines if line.subject == "readers"}
    assert (counts["db"].stale, counts["other"].stale, counts["other"].cache_hits) == (7, 0, 8)


@pytest.mark.parametrize(
    "old, new",
    [("poisson(100/s), key: uniform(100)", "poisson(100/s)"), ("db.write", "origin")],
    ids=["writes without keys", "no known writes"],
)
def test_hits_are_not_called_fresh_if_the_writes_are_unknown(old: str, new: str) -> None:
    results = sim.run(sim.load_text(SYSTEM.replace(old, new), "cached.yaml", {"run.duration": "1s"}), workers=1)
    assert math.isnan(results._measured("baseline")["stale_read_share"].value)


def test_the_answer_names_the_cache_and_the_hits_that_it_cannot_check() -> None:
    changes = one_write(f"[{{call: db.read, {FOREVER}}}, {{call: origin, {FOREVER}}}]") | {ORIGIN: "[{io: 1ms}]"}
    sentence = remarks_on(sim.run(scenario(changes), workers=1), "baseline").extras["stale_read_share"].sentence
    assert "always from a cache. 8 cache hits are not checked" in sentence


def test_a_store_gets_the_checks_only_if_its_rows_are_cached_and_written() -> None:
    def is_checked(changes: dict[str, str]) -> bool:
        servers = next(service for service in scenario(changes).resolve("baseline").services if service.name == "db")
        return any(isinstance(step, row_versions.TrackVersion) for step in servers.steps)

    assert is_checked({VIEW: "[{call: origin}]", "traffic.readers.cache": "{local: {entries: 10}}"})
    assert not is_checked({VIEW: f"[{{call: db.read}}, {{call: origin, {SHARED}}}]", ORIGIN: "[{io: 1ms}]"})


def test_a_full_table_of_writes_forgets_the_oldest() -> None:
    state = new_state()
    table = state.key_writes, annex(state).key_write[:8], state.key_bucket[:8]
    tags = [number * number for number in range(1, 30)]
    for count, tag in enumerate(tags, 1):
        versions.insert_write(*table, tag)
        assert [known for known in tags if versions.find_write(*table, known)] == tags[:count][-7:]


def test_a_mutant_whose_responses_carry_no_versions_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    start = StaleReadLog.__init__
    monkeypatch.setattr(StaleReadLog, "__init__", lambda log, *arguments: start(log, *arguments, is_checked=False))
    with pytest.raises(AssertionError):
        test_the_stale_share_with_a_ttl_has_its_closed_form({})
