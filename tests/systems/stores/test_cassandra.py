"""The rules of `cassandra`: quorums, speculation, hints, read repair, hot keys and network partitions."""

import json
import math
from collections import Counter

import pytest

import sim
from sim.answer import Overview
from sim.answer.findings.remarks import remarks_on
from sim.core.errors import ScenarioErrors
from sim.engine import Simulation
from sim.engine.cluster import Cluster
from sim.engine.measures.store_errors import COORDINATED
from sim.engine.observed.run import Run
from sim.systems.stores.cassandra import Cassandra
from sim.systems.stores.cassandra.compiled import tables
from sim.systems.stores.cassandra.consistency import required_responses
from tests.systems.stores.test_stale_reads import assert_share, counts_of

WRITE_THEN_READ = "services: {api: {steps: [{call: db.write}, {call: db.read}]}}"
REGIONS = """
nodes: {eu: {count: 3, zones: [a]}, us: {count: 3, zones: [b]}}
network: {regions: {eu: [a], us: [b]}, across_regions: {latency: 40ms}}
"""


def simulation_of(store: str, traffic: str, more: str = "", duration: str = "10s", seed: int = 1) -> Simulation:
    text = f"""
scenario: quorum
run: {{duration: {duration}, warmup: 0s, drain: 10s, seed: {seed}}}
stores: {{db: {{cassandra: {{{store}}}}}}}
traffic: {{{traffic}}}
{more}
"""
    return Simulation(sim.load_text(text, "quorum.yaml").resolve("baseline"))


def run_of(store: str, traffic: str, more: str = "", duration: str = "10s", seed: int = 1) -> Run:
    return simulation_of(store, traffic, more, duration, seed).run()


def results_of(run: Run) -> Counter[str]:
    return Counter(json.loads(run.logged(COORDINATED)[0].detail))


def levels(read: object, write: object) -> str:
    return f"read_consistency: {read}, write_consistency: {write}"


@pytest.mark.parametrize("level, expected", [(2, 2), ("quorum", 4), ("all", 6), ("local_one", 1), ("local_quorum", 2)])
def test_the_responses_that_a_level_needs(level: int | str, expected: int) -> None:
    assert required_responses(level, 3, 6) == expected


def test_each_region_has_its_replicas_in_different_zones_and_all_servers_get_a_share() -> None:
    zones = [region + zone for region in "eu" for zone in "abc"]
    system = f"nodes: {{data: {{count: 12, zones: {zones}}}}}\nnetwork: {{regions: {{e: {zones[:3]}, u: {zones[3:]}}}}}"
    traffic = "users: {to: db.read, arrivals: constant(1000/s)}"
    simulation = simulation_of("members: 12, nodes: data, partitions: 400", traffic, system)
    simulation.run()
    arrays = simulation.cluster.component("db").arrays
    placed = arrays["placement"].reshape(400, 6)
    assert placed.min() == 0 and {len(set(arrays["server"]["zone"][replicas])) for replicas in placed} == {6}
    assert all(160 < count < 240 for count in Counter(one for replicas in placed for one in replicas).values())


@pytest.mark.parametrize(
    "operation, settings, rates",
    [
        ("write", levels(1, 1), (3,)),
        ("write", levels(1, "QUORUM"), (3, 2)),
        ("write", levels(1, "all"), (3, 2, 1)),
        ("read", "speculative_retry: none", (2, 1)),
        ("read", "speculative_retry: always", (3, 2)),
        ("read", "read_consistency: one, speculative_retry: always", (2,)),
    ],
)
def test_latency_is_an_order_statistic_of_the_replicas_asked(
    operation: str, settings: str, rates: tuple[int, ...]
) -> None:
    """With exponential replicas, the wait for each further response is exponential with the number still working."""
    store = f"{settings}, {operation}_cpu: 1us, {operation}_io: exponential(10ms)"
    latency = run_of(store, f"users: {{to: db.{operation}, arrivals: constant(40/s)}}").scope("source", "users").latency
    error_s = 0.01 * math.sqrt(sum(rate**-2 for rate in rates) / latency.count)
    assert latency.mean_s == pytest.approx(0.01 * sum(1 / rate for rate in rates), abs=4 * error_s)


@pytest.mark.parametrize("read, write, expected", [(1, 1, 2 / 3), (1, 2, 1 / 3), (2, 1, 1 / 3), (2, 2, 0.0)])
def test_an_immediate_read_is_stale_if_it_misses_all_written_replicas(read: int, write: int, expected: float) -> None:
    store = f"{levels(read, write)}, write_io: exponential(100ms), read_cpu: 1us, speculative_retry: none"
    counts = counts_of(run_of(store, "users: {to: api, arrivals: constant(25/s)}", WRITE_THEN_READ))
    assert counts.stale == counts.missed_own_write
    assert_share(counts.stale, counts.reads, expected)


def test_a_speculative_read_hides_a_paused_replica() -> None:
    def slowest_s(policy: str) -> float:
        pause = "failures: {x: {at: 1s, for: 1s, pause: db-data-1}}"
        run = run_of(
            f"coordinators: 1, speculative_retry: {policy}",
            "users: {to: db.read, arrivals: constant(20/s)}",
            pause,
            "2s",
        )
        return run.scope("source", "users").latency.max_s

    assert slowest_s("10ms") == pytest.approx(0.0102, rel=0.02)
    assert slowest_s("none") > 0.5


@pytest.mark.parametrize(
    "settings, is_healed",
    [
        ("read_consistency: one", True),
        ("read_consistency: one, hint_window: none", False),
        ("read_consistency: all, hint_window: none", True),
        ("read_consistency: all, hint_window: none, read_repair: none", False),
    ],
)
def test_hints_or_read_repair_update_a_replica_that_was_down(settings: str, is_healed: bool) -> None:
    traffic = (
        "writers: {to: db.write, arrivals: {every: {period: 1d, at: 5s, requests: 20}}, key: uniform(3)}, "
        "users: {to: db.read, arrivals: {every: {period: 1d, at: 25s, requests: 20}}, key: uniform(3)}"
    )
    simulation = simulation_of(
        f"{settings}, down_after: 2s", traffic, "failures: {x: {at: 1s, for: 9s, crash: db-3}}", "30s"
    )
    run = simulation.run()
    assert results_of(run) == {"ok": 40}
    assert (counts_of(run).stale > 0) == (settings == "read_consistency: one, hint_window: none")
    assert (not simulation.cluster.component("db").store.row.rows.used) == is_healed  # rows that agree are forgotten


def test_a_hot_key_saturates_its_replicas_however_many_servers_there_are() -> None:
    def run_with(keys: int) -> Run:
        traffic = f"users: {{to: db.write, arrivals: constant(80/s), key: uniform({keys})}}"
        return run_of("members: 9, write_cpu: 20ms, write_timeout: 1s, concurrency: 1", traffic, duration="4s")

    hot, spread = run_with(1), run_with(10_000)
    assert sum(hot.gauge_of["instance", f"db-{n}"].busy_cores_mean > 0.95 for n in range(1, 10)) == 3
    assert results_of(hot)["timeout"] > 100
    assert results_of(spread)["timeout"] == 0


def test_a_partition_accepts_its_rate_and_its_burst() -> None:
    store = "partition_capacity: {writes: 10/s, burst: 2s}"
    results = results_of(
        run_of(store, "users: {to: db.write, arrivals: constant(50/s), key: uniform(1)}", duration="4s")
    )
    assert results["ok"] == pytest.approx(10 * (4 + 2), abs=1)
    assert results["throttled"] == results.total() - results["ok"]
    assert not results_of(run_of(store, "users: {to: db.write, arrivals: constant(50/s)}", duration="2s"))["throttled"]


def test_in_a_network_partition_a_store_is_stale_or_unavailable() -> None:
    def run_with(level: str) -> Run:
        traffic = (
            "writers: {to: db.write, from: {zone: a}, arrivals: constant(5/s), key: uniform(1)}, "
            "users: {to: db.read, from: {zone: b}, arrivals: constant(5/s), key: uniform(1)}"
        )
        cut = f"{REGIONS}failures: {{x: {{at: 1ms, partition: [{{zone: a}}, {{zone: b}}]}}}}"
        return run_of(f"members: 6, nodes: [eu, us], down_after: 3s, {levels(level, level)}", traffic, cut)

    local, majority = run_with("local_quorum"), run_with("quorum")
    assert set(results_of(local)) == {"ok"}
    assert counts_of(local).stale >= counts_of(local).reads - 2 > 40
    assert local.scope("source", "writers").latency.max_s < 0.001
    assert set(results_of(majority)) == {"timeout", "unavailable"}


def stale_reads_under_random_faults(read: int, write: int, seed: int) -> int:
    system = """
nodes: {data: {count: 5, zones: [a, b, c]}}
network: {across_zones: {latency: exponential(5ms)}, same_zone: {latency: exponential(1ms)}}
chaos: {mix: everything, every: exponential(2s), lasting: exponential(3s)}
"""
    store = f"members: 5, nodes: data, {levels(read, write)}, down_after: 2s, write_io: exponential(20ms)"
    traffic = "users: {to: {db.read: 2, db.write: 1}, arrivals: poisson(25/s), key: uniform(2), timeout: 3s}"
    counts = counts_of(run_of(store, traffic, system, "30s", seed))
    assert counts.reads > 20
    return counts.stale


@pytest.mark.parametrize("seed", range(1, 31))
def test_overlapping_quorums_are_never_stale_under_random_faults(seed: int) -> None:
    assert stale_reads_under_random_faults(*[(3, 1), (2, 2), (1, 3)][seed % 3], seed) == 0


def test_a_mutant_that_waits_for_one_replica_too_few_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    start = Cassandra.start

    def start_with_short_writes(settings: Cassandra, cluster: Cluster) -> None:
        start(settings, cluster)
        cluster.component("db").store.operation[tables.WRITE].needed -= 1

    monkeypatch.setattr(Cassandra, "start", start_with_short_writes)
    assert stale_reads_under_random_faults(2, 2, 1) > 0


@pytest.mark.parametrize(
    "store, more, message",
    [
        ("members: 2", "", "3 replicas of each key need as many servers"),
        ("read_consistency: 4", "", "must be at most 3"),
        ("members: 4, nodes: [eu, us]", REGIONS, "has only [12] of the servers"),
        ("nodes: eu, coordinators: 1, coordinator_nodes: us, read_consistency: local_one", REGIONS, "without data"),
    ],
)
def test_settings_that_no_request_could_meet_are_rejected(store: str, more: str, message: str) -> None:
    with pytest.raises(ScenarioErrors, match=message):
        simulation_of(store, "users: {to: db.read, arrivals: constant(1/s)}", more)


def test_the_answer_gives_the_share_of_errors_without_the_work_of_replicas() -> None:
    text = """
run: {duration: 3s, warmup: 0s, replications: 2}
stores: {db: {cassandra: {write_io: 50ms, write_timeout: 10ms}}}
traffic: {users: {to: db.write, arrivals: constant(20/s)}}
"""
    results = sim.run(sim.load_text(text, "timeouts.yaml"), workers=1)
    assert (
        "100 % timed out waiting for replicas" in remarks_on(results, "baseline").extras["store_error_share"].sentence
    )
    assert "timed out in db waiting for replicas" in Overview(results).main_reason
