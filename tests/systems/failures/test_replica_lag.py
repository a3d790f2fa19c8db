"""`replica_lag` delays the replay at a database's replicas, and nothing else."""

import asyncio

import numpy as np
import pytest

import sim
from sim.answer.diagnosis import Diagnosis
from sim.core.errors import DsimError
from sim.core.units import parse_duration
from sim.engine.measures import MEASURES
from sim.experiment import Results
from sim.systems.stores import STORES, CacheStore

SYSTEM = """
scenario: lag
run: {duration: 30s, warmup: 0s, replications: 1, window: 1s}
stores: {db: {postgres: {replicas: 1}}}
services:
  api: {steps: [{call: db.write}, {io: WAIT}, {call: db.read_stale}]}
traffic: {users: {to: api, arrivals: constant(10/s)}}
failures: {lag: {at: 5s, for: 10s, replica_lag: db, by: 2s}}
"""
PER_S, POLL_S = 10, 0.1
POLLING = {
    "services.api.steps": "null",
    "services.api.process": "ReplicaReader",
    "traffic.users.arrivals": "constant(1/s)",
}


class ReplicaReader(sim.Process):
    async def main(self, key: int) -> None:
        await self.postgres("db").put("orders", key, {"paid": True})
        while not await self.postgres("db", replica=True).get("orders", key):
            await asyncio.sleep(POLL_S)


def results_of(wait: str, changes: dict[str, str] | None = None) -> Results:
    return sim.run(sim.load_text(SYSTEM.replace("WAIT", wait), "s.yaml", changes or {}), workers=1)


def measured(results: Results, name: str) -> float:
    return MEASURES[name].of_run(results.runs[0], results._measured(results.variants[0]).seen)


def stale_reads(wait: str, changes: dict[str, str] | None = None) -> float:
    """Return their number. The tests allow for one request at each end of a fault."""
    return PER_S * (30.0 - parse_duration(wait)) * measured(results_of(wait, changes), "stale_read_share")


@pytest.mark.parametrize("wait_s, stale_for_s", [(0.1, 9.9), (1.9, 8.1), (2.1, 0.0)])
def test_a_read_is_stale_until_the_delay_or_the_fault_is_over(wait_s: float, stale_for_s: float) -> None:
    assert stale_reads(f"{wait_s}s") == pytest.approx(PER_S * stale_for_s, abs=2)


def test_the_fault_is_the_first_suspect_for_stale_reads() -> None:
    results = results_of("100ms")
    assert Diagnosis(results, results.variants[0], ()).candidates[0].identity == ("fault", "lag")


def test_one_of_two_replicas_lags() -> None:
    changes = {"stores.db.postgres.replicas": "2", "failures.lag.replica_lag": "db-3"}
    assert stale_reads("100ms", changes) == pytest.approx(PER_S * 9.9 / 2, abs=2)


def test_all_shards_lag() -> None:
    assert stale_reads("100ms", {"stores.db.postgres.shards": "2"}) == pytest.approx(PER_S * 9.9, abs=2)


def test_of_overlapping_faults_the_longest_delay_applies() -> None:
    longer = {"failures.longer": "{at: 7s, for: 15s, replica_lag: db, by: 4s}"}
    assert stale_reads("4100ms", longer) == 0
    assert stale_reads("3s", longer) == pytest.approx(PER_S * (22 - 3 - 5), abs=2)


@pytest.mark.parametrize("synchronous, slowest_s", [("on", 0.1), ("remote_apply", 2.1)])
def test_only_commits_that_wait_for_the_replay_are_slower(synchronous: str, slowest_s: float) -> None:
    [run] = results_of("100ms", {"stores.db.postgres.synchronous": synchronous}).runs
    assert run.scope("source", "users").latency.max_s == pytest.approx(slowest_s, abs=0.02 * 2.0 + 0.01)
    assert run.scope("source", "users").total.unfinished <= 2


def test_a_process_sees_the_lag() -> None:
    [run] = results_of("1s", POLLING).runs
    assert run.scope("source", "users").latency.max_s == pytest.approx(2.0, abs=0.02 * 2.0 + POLL_S + 0.01)


def test_a_lagging_replica_is_promoted_with_all_writes_and_the_old_primary_then_lags() -> None:
    changes = {"run.duration": "50s", "failures.lag.for": "35s", "failures.x": "{at: 8500ms, crash: db-1, for: 12s}"}
    changes["stores.db.postgres"] = "{ttl: 5s, loop_wait: 1s, retry_timeout: 2s}"
    results = results_of("1s", POLLING | changes)
    assert measured(results, "lost_writes") == 0
    [(_, windows)] = results.runs[0].windows.columns_of_kind("source")
    assert np.nanmean(windows["latency_mean_s"][34:40]) == pytest.approx(2.0, abs=0.02 * 2.0 + POLL_S + 0.01)
    assert np.nanmax(windows["latency_mean_s"][42:]) < POLL_S + 0.01


@pytest.mark.parametrize("kind", [kind for kind, store in STORES.items() if not store.has_transactions])
def test_every_other_store_is_refused(kind: str) -> None:
    is_cache = issubclass(STORES[kind], CacheStore)
    settings = {"rabbitmq": "{queues: {q: {}}}", "sqs": "{queues: {q: {}}}", "kafka": "{topics: {q: {}}}"}
    store = f"{{{kind}: {settings.get(kind, '{memory: 1GB}' if is_cache else '{}')}}}"
    with pytest.raises(DsimError, match=r"got other, which has no read replicas .*; must be db"):
        results_of("1s", {"stores.other": store, "failures.lag.replica_lag": "other"})


@pytest.mark.parametrize(
    "changes, message",
    [
        ({"stores.db.postgres.replicas": "0"}, "got db, which has no replica; write replicas: 1"),
        ({"failures.lag.replica_lag": "api"}, "got api, which has no read replicas"),
        ({"failures.lag.replica_lag": "bd"}, "unknown database bd; must be db"),
        ({"failures.lag.by": "0s"}, "failures.lag.by"),
    ],
)
def test_mistakes_are_named(changes: dict[str, str], message: str) -> None:
    with pytest.raises(DsimError) as error:
        results_of("1s", changes)
    assert message in " ".join(str(error.value).split())
