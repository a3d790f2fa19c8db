"""Redis with replicas, sentinels, a cluster and locks, in examples whose numbers are worked out by hand."""

import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.engine import Simulation, simulate
from sim.engine.measures.lost_writes import lost_writes
from sim.systems.stores.redis import dataset as data
from sim.systems.stores.redis import deployment

SYSTEM = """
run: {{duration: 40s, warmup: 0s}}
nodes: {{near: {{zones: [a]}}, far: {{count: 2, zones: [b]}}, third: {{count: 3, zones: [c]}}}}
network: {{across_zones: {{latency: 5ms}}}}
stores: {{hot: {{redis: {{memory: 20MB, {keys}}}}}}}
{users}
failures: {{{faults}}}
"""
WATCHED = "replicas: 1, nodes: [near, far], sentinel_nodes: third, down_after: 2s"
WRITERS = "traffic: {users: {to: hot.set, from: {zone: a}, arrivals: constant(100/s), timeout: 1500ms}}"
READERS = """services:
  app: {nodes: near, steps: [{call: db}], calls: {db: {cache: {shared: {in: hot}}}, hot: {timeout: 50ms}}}
  db: {nodes: near, io: 1ms}
traffic: {users: {to: app, arrivals: constant(200/s), key: uniform(200)}}"""
CUT = "cut: {at: 10s, for: 10s, partition: [{zone: a}, {zone: [b, c]}]}"


def model_of(keys: str, faults: str = "", users: str = WRITERS):
    return sim.load_text(SYSTEM.format(keys=keys, faults=faults, users=users), "hot.yaml").resolve("baseline")


def run_of(keys: str, faults: str = "", users: str = WRITERS):
    return simulate(model_of(keys, faults, users))


def failed(run) -> int:
    return run.scope("source", "users").unsuccessful_count


def misses_after(run, at_s: int) -> int:
    return int(dict(run.windows.columns_of_kind("service"))["db"]["offered"][at_s:].sum())


def test_a_dead_primary_is_replaced_and_loses_nothing() -> None:
    run = run_of(WATCHED, "dies: {at: 10s, crash: hot-1}")
    (promoted,) = run.logged("promoted")
    assert promoted.subject == "hot-2" and 12.0 < promoted.time_s < 13.5 and lost_writes(run) == 0
    assert 200 < failed(run) < 450


def test_a_partitioned_primary_loses_all_writes_it_acknowledges() -> None:
    """For the 10 s of the cut, and until its clients hear of the new one."""
    run = run_of(WATCHED, CUT)
    assert 1000 <= lost_writes(run) <= 1700 and failed(run) < 5


def test_a_short_partition_loses_nothing() -> None:
    run = run_of(WATCHED, CUT.replace("for: 10s", "for: 500ms") + ", dies: {at: 20s, crash: hot-1}")
    assert lost_writes(run) == 0 and len(run.logged("promoted")) == 1


def test_wait_costs_a_round_trip_and_loses_nothing() -> None:
    run = run_of(WATCHED + ", wait: {replicas: 1}", CUT)
    assert run.scope("source", "users").latency.min_s == pytest.approx(0.010, abs=1e-4)
    assert lost_writes(run) == 0 and failed(run) > 850


def test_min_replicas_to_write_bounds_the_loss_by_its_lag() -> None:
    run = run_of(WATCHED + ", min_replicas_to_write: 1, min_replicas_max_lag: 3s", CUT)
    assert lost_writes(run) == pytest.approx(350, abs=2)


@pytest.mark.parametrize("keys, misses", [(WATCHED, 0), ("nodes: near", 200)])
def test_a_replica_keeps_the_cache_warm(keys: str, misses: int) -> None:
    """At 15 s the one has taken over, and the other is back."""
    run = run_of(keys, "dies: {at: 10s, crash: hot-1, for: 5s}", READERS)
    assert misses_after(run, 15) == pytest.approx(misses, abs=5)


def test_a_primary_that_restarts_before_anybody_notices_empties_its_replicas() -> None:
    run = run_of(WATCHED.replace("2s", "30s"), "back at once: {at: 10s, restart: hot-1, for: 1s}", READERS)
    assert not run.logged("promoted") and lost_writes(run) == 200 and misses_after(run, 11) >= 200


def test_a_promoted_table_is_the_old_one_and_goes_on_evicting() -> None:
    keys, users = WATCHED + ", evict: allkeys-lru", READERS.replace("uniform(200)", "zipf(5000)")
    held = []
    for faults in ("", "dies: {at: 20s, crash: hot-1}"):
        text = SYSTEM.format(keys=keys, faults=faults, users=users).replace("20MB", "1500kB")
        simulation = Simulation(sim.load_text(text, "hot.yaml").resolve("baseline"))
        held.append((misses_after(simulation.run(), 30), simulation.tables.state["cache"]["held"][:2].max()))
    assert held[1] == pytest.approx(held[0], rel=0.05)


@pytest.mark.parametrize("coverage, share", [("true", 0.45), ("false", 1 / 3)])
def test_a_cluster_loses_a_third_of_its_keys_for_a_while(coverage: str, share: float) -> None:
    keys = f"shards: 3, replicas: 1, node_timeout: 2s, full_coverage: {coverage}"
    run = run_of(keys, "dies: {at: 10s, crash: hot-1}")
    (promoted,) = run.logged("promoted")
    assert promoted.subject == "hot-4" and 12.5 < promoted.time_s < 15.0 and lost_writes(run) == 0
    assert failed(run) / (100 * (promoted.time_s - 10.0)) == pytest.approx(share, abs=0.08)
    assert [run.scope("instance", f"hot-{n}").total.offered for n in (2, 3, 5)] == pytest.approx(
        [1333, 1333, 0], abs=90
    )


def test_a_cluster_without_replicas_is_down_with_one_server() -> None:
    run = run_of("shards: 3, node_timeout: 2s", "dies: {at: 10s, crash: hot-1}")
    assert dict(run.windows.columns_of_kind("source"))["users"]["ok"][15:].sum() == 0


def test_a_primary_in_the_minority_stops_and_is_a_replica_afterwards() -> None:
    """Its clients write a third of 100 a second for the node timeout, and up to half as long again."""
    run = run_of("shards: 3, replicas: 1, node_timeout: 2s, nodes: [near, far, third]", CUT)
    assert [line.subject for line in run.logged("promoted")] == ["hot-4"] and 55 <= lost_writes(run) <= 125
    assert dict(run.windows.columns_of_kind("source"))["users"]["failed"][25:].sum() == 0


LOCKERS = """services:
  here:
    zone: a
    steps: &work
      - lock:
          store: hot
          key: k
          lease: 1s
          wait: 1s
          steps: [{io: {uniform: {low: 1ms, high: 400ms}}}, {guard: {resource: r, fencing: false}}]
  there: {zone: b, steps: *work}
traffic: {a: {to: here, arrivals: poisson(1.5/s)}, b: {to: there, arrivals: poisson(1.5/s)}}
invariants: [fencing]"""


@pytest.mark.parametrize(
    "keys, faults, is_broken",
    [("nodes: near", CUT, False), (WATCHED, "", False), (WATCHED, CUT, True), (WATCHED + ", wait: {}", CUT, False)],
)
def test_two_hold_a_lock_while_there_are_two_primaries(keys: str, faults: str, is_broken: bool) -> None:
    run = run_of(keys, faults, LOCKERS)
    assert bool(run.violations) == is_broken and len(run.logged("acquired")) > 30


@pytest.mark.parametrize(
    "keys, told",
    [
        ("shards: 2", "at least 3"),
        ("wait: {replicas: 1}", "every write would fail"),
        ("replicas: 1, quorum: 4", "at most 3"),
    ],
)
def test_invalid_replication_settings_are_reported(keys: str, told: str) -> None:
    with pytest.raises(ScenarioErrors, match=told):
        model_of(keys)


def test_redis_replication_mutants_are_caught(monkeypatch) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(deployment.RedisStoreDeployment, "round_trip_s", lambda *_: 0.01)
        with pytest.raises(AssertionError):
            test_min_replicas_to_write_bounds_the_loss_by_its_lag()
    monkeypatch.setattr(data.Dataset, "copy", lambda self: data.DatasetSnapshot(int(self.role["offset"])))
    with pytest.raises(AssertionError):
        test_a_replica_keeps_the_cache_warm(WATCHED, 0)
