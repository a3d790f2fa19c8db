"""Each store is as safe as the real one, and no safer; and bugs are as frequent as their closed forms say.

DSIM_SEEDS sets the number of seeds with faults.
"""

import asyncio
import gc
import os
from itertools import accumulate
from math import exp
from random import Random

import pytest

import sim
from sim.data import DatabaseError
from sim.engine.measures.lost_writes import lost_writes
from sim.engine.observed.workloads import check_outcomes
from sim.systems.workloads.base import WORKLOADS
from sim.workloads import KeyValue
from tests.systems.data.programs import run_once, simulated

SEEDS = int(os.environ.get("DSIM_SEEDS", "12"))
ZONES = ["a", "b", "c"]
NETWORK = {"same_zone": {"latency": "0.2ms"}, "across_zones": {"latency": "uniform(2ms, 30ms)"}}


def with_fault(store, to, seed, duration_s, fault_s, timeout="0.5s", **workload):
    """Run KeyValue on a store whose first server crashes, pauses or is cut off."""
    random, [(kind, settings)] = Random(seed), store.items()
    fault = [{"crash": "db-1"}, {"pause": "db-1"}, {"partition": [{"zone": "a"}, {"zone": ["b", "c"]}]}][seed % 3]
    traffic = {"to": to, "from": {"zone": random.choice("aab")}, "arrivals": "poisson(40/s)", "timeout": timeout}
    scenario = {
        "run": {"duration": f"{duration_s}s", "warmup": "0s", "seed": seed},
        "network": NETWORK,
        "nodes": {"data": {"count": 3, "zones": ZONES, "disk": {"fsync": "1ms"}}}
        | ({"lock": {"count": 1, "zones": ["b"]}} if kind == "postgres" else {}),
        "stores": {"db": {kind: settings | {"nodes": "data"}}},
        "traffic": {"users": traffic | {"workload": {"key_value": workload}}},
        "failures": {"f": fault | {"at": f"{random.uniform(0.5, 1.5):.3f}s", "for": f"{fault_s:g}s"}},
    }
    if seed % 20 == 19:
        gc.collect()  # ended runs are cyclic garbage, which would reach gigabytes over hundreds of seeds
    return run_once(scenario)


def check_only(guarantee, monkeypatch):
    """Turn off the other checks of KeyValue, whose results the test does not read."""
    for name in set(WORKLOADS["key_value"].guarantees) - {guarantee}:
        monkeypatch.setattr(KeyValue, f"check_{name}", lambda self, history: ())


def violations(run, guarantee):
    [outcome] = check_outcomes(run, guarantee)
    assert outcome.violations or not outcome.text, outcome.text
    return outcome.violations


@pytest.mark.slow
@pytest.mark.parametrize(
    "store, to, is_safe",
    [
        ({"etcd": {}}, "db", True),
        ({"etcd": {}}, "db.get_stale", False),
        ({"consul": {"raft_multiplier": 1}}, "db.get_consistent", True),
        ({"consul": {"raft_multiplier": 1}}, "db.get_stale", False),
        ({"cassandra": {"members": 3, "read_consistency": "quorum", "write_consistency": "quorum"}}, "db", True),
        ({"cassandra": {"members": 3, "read_consistency": "one", "write_consistency": "one"}}, "db", False),
    ],
)
def test_linearizability(store, to, is_safe, monkeypatch):
    check_only("linearizable", monkeypatch)
    cas = 0.1 if "etcd" in store and is_safe else 0
    found = [violations(with_fault(store, to, seed, 6, 3.6, cas=cas), "linearizable") for seed in range(SEEDS)]
    print(f"{store} {to}: violated with {sum(map(bool, found))} of {SEEDS} seeds")
    assert any(found) != is_safe


PATRONI = {"replicas": 2, "ttl": "20s", "loop_wait": "2s", "retry_timeout": "3s", "dcs_nodes": "lock"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "store, duration_s, fault_s, is_safe",
    [
        ({"redis": {"replicas": 2, "down_after": "1s"}}, 10, 6, False),
        ({"postgres": PATRONI}, 35, 27, False),
        ({"postgres": PATRONI | {"synchronous": "on"}}, 35, 27, True),
    ],
)
def test_lost_writes_are_those_that_the_model_counts(store, duration_s, fault_s, is_safe, monkeypatch):
    check_only("no_lost_writes", monkeypatch)
    runs = (
        with_fault(store, "db", seed, duration_s, fault_s, "50s", keys=10**9, reads=0, settle="30s")
        for seed in range(SEEDS)
    )
    found = [(violations(run, "no_lost_writes"), lost_writes(run)) for run in runs]
    print(f"{store}: {sum(one[0] > 0 for one in found)} of {SEEDS} lose writes {[*map(sum, zip(*found, strict=True))]}")
    assert any(checked for checked, _ in found) != is_safe
    assert all(counted - 2 <= checked <= counted for checked, counted in found), found  # a response can be lost too


class Lists(sim.Process):
    level = 0

    async def transact(self, steps):
        reads = []
        try:
            async with self.postgres("db").transaction(LEVELS[self.level]) as transaction:
                for kind, key, value in steps:
                    if kind == "read":
                        reads.append((await transaction.get("t", key) or {"list": []})["list"])
                    elif not await transaction.insert("t", key, {"list": [value]}, if_absent=True):
                        await transaction.update("t", key, lambda row, value=value: {"list": [*row["list"], value]})
        except DatabaseError as error:
            raise sim.CallError(error.detail, is_definite=True) from None
        return reads


LEVELS = "read_committed", "repeatable_read", "serializable"


@pytest.mark.slow
@pytest.mark.parametrize("level, anomaly", [(0, "G-single"), (1, "G2-item"), (2, "")])
def test_each_isolation_level_has_only_its_anomalies(level, anomaly):
    scenario = {
        "run": {"duration": f"{SEEDS + 10}s"},
        "network": {"same_zone": {"latency": "uniform(0.2ms, 4ms)"}},
        "stores": {"db": {"postgres": {"deadlock_timeout": "10ms"}}},
        "services": {"app": {"process": Lists(level=level)}},
        "traffic": {"users": {"to": "app", "arrivals": "poisson(80/s)", "workload": "list_append"}},
    }
    run = run_once(scenario)
    claims = "read_committed", "snapshot_isolation", "serializable", "serializable"
    assert (
        not violations(run, claims[level]) and check_outcomes(run, claims[level + 1])[0].text.split(" ")[0] == anomaly
    )


async def arrivals(process, rate_per_s, count, function):
    async with asyncio.TaskGroup() as group:
        for _ in range(count):
            await asyncio.sleep(process.random.expovariate(rate_per_s))
            group.create_task(function())


FAST = {
    "db": {"postgres": {"read_cpu": "1us", "write_cpu": "1us", "tables": {"t": {"rows": 200, "columns": {"n": 0}}}}}
}


@pytest.mark.slow
@pytest.mark.parametrize("rate_per_s", [2, 10])
def test_the_share_of_lost_updates(rate_per_s):
    async def program(process):
        async def increment():
            row = await db.get("t", 0)
            await asyncio.sleep(0.2)
            await db.put("t", 0, {"n": row["n"] + 1})

        db = process.postgres("db")
        await arrivals(process, rate_per_s, 3000, increment)
        return 1 - (await db.get("t", 0))["n"] / 3000

    load = rate_per_s * 0.2
    assert simulated(program, FAST, 2000)[0] == pytest.approx(load / (1 + load), abs=0.025)


@pytest.mark.slow
def test_the_share_of_stale_fills():
    """A fill takes 0.3 s after its read, and a delete 0.1 s after its write. A write at 2/s in between is missed."""

    async def program(process):
        db, cache, stale, deleted = process.postgres("db"), process.redis("cache"), [], [0]

        async def write():
            rows = await db.update("t", 0, lambda row: {"n": row["n"] + 1})
            await asyncio.sleep(0.1)
            await cache.delete("n")
            deleted.append(rows[0]["n"])

        writers = asyncio.create_task(arrivals(process, 2, 2000, write))
        while not writers.done():
            row = await db.get("t", 0)
            await asyncio.sleep(0.3)
            await cache.set("n", row["n"])
            stale.append(int(await cache.get("n") or deleted[-1]) < deleted[-1])
        return sum(stale) / len(stale)

    assert simulated(program, FAST | {"cache": "redis"}, 1200)[0] == pytest.approx(1 - exp(-2 * 0.2), abs=0.025)


@pytest.mark.parametrize("skips, jobs_per_s", [(False, 2), (True, 8)])
def test_the_throughput_of_a_job_table(skips, jobs_per_s):
    async def work(db):
        for _ in range(50):
            async with db.transaction() as transaction:
                [key] = await transaction.scan("t", limit=1, for_update=True, skip_locked=skips)
                await asyncio.sleep(0.5)
                await transaction.delete("t", key)

    async def program(process):
        await asyncio.gather(*(work(process.postgres("db")) for _ in range(4)))
        return 200 / process.now

    assert simulated(program, FAST, 120)[0] == pytest.approx(jobs_per_s, rel=0.02)


@pytest.mark.slow
def test_a_crash_repeats_half_a_commit_interval_of_records():
    attempts = []

    class Reader(sim.Process):
        async def main(self, message):
            attempts.append(message.attempt)

    times_s = accumulate(25 + 5 * (n + 0.5) / 60 for n in range(60))  # evenly over the phases of the commit timer
    scenario = {
        "run": {"duration": "1670s"},
        "stores": {"bus": {"kafka": {"topics": {"jobs": {}}}}},
        "services": {
            "api": {"steps": [{"publish": "bus.jobs"}]},
            "reader": {"process": Reader, "consume": {"bus.jobs": {"commit_interval": "5s", "session_timeout": "6s"}}},
        },
        "traffic": {"users": {"to": "api", "arrivals": "poisson(8/s)"}},
        "failures": {f"f{n}": {"at": f"{at:.3f}s", "crash": "reader-1", "for": "1s"} for n, at in enumerate(times_s)},
    }
    run_once(scenario)
    assert attempts.count(2) / 60 == pytest.approx(8 * 5 / 2, rel=0.1)
