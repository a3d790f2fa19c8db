"""Expiry, eviction, crashes, pools and replication apply to the values of processes."""

import asyncio
import gc
from collections import Counter

import pytest

import sim
from sim import workloads
from sim.core.user_code import definitions
from sim.engine.inspection.event_log import record_events
from sim.systems.stores.redis.data.commands import SUPPORTED
from sim.systems.workloads.base import WORKLOADS
from sim.workloads import KeyValue
from tests.systems.data.programs import outcome, simulated, warnings
from tests.tidy.sources import ROOT

TABLE = {"tables": {"t": {"rows": 2, "columns": {"n": 0}}}}


@pytest.mark.parametrize("kind", ["redis", "memcached"])
def test_a_cache_expires_evicts_and_forgets(kind):
    async def program(process):
        cache, found = getattr(process, kind)("cache"), []
        await cache.set("short", 1, 1)
        await cache.set("long", 2)
        for _ in range(3):
            found.append([await cache.get("short"), await cache.get("long")])
            await asyncio.sleep(1.5)
        for key in range(60):
            await cache.set(key, "x" * 100_000)
        return found, sum([await cache.get(key) is not None for key in range(60)])

    stores = {"cache": {kind: {"memory": "4MiB"} | ({"evict": "allkeys-lru"} if kind == "redis" else {})}}
    (found, kept), _ = simulated(program, stores, 6, failures={"f": {"at": "2s", "crash": "cache-1", "for": "0.1s"}})
    assert found == [["1", "2"], [None, "2"], [None, None]] and 20 < kept < 42


def test_a_retried_increment_happens_twice():
    async def program(process):
        await asyncio.sleep(1.01)
        return await process.redis("cache").incr("n")

    app = {"calls": {"cache": {"timeout": "0.3s", "retry": {"attempts": 2}}}}
    pause = {"f": {"at": "1s", "pause": "cache-1", "for": "0.5s"}}
    assert simulated(program, {"cache": "redis"}, 3, app=app, failures=pause)[0] == 2


def test_a_deadlock_aborts_one_transaction():
    async def update(db, *keys):
        async with db.transaction() as transaction:
            for key in keys:
                await transaction.update("t", key, lambda row: {"n": row["n"] + 1})
                await asyncio.sleep(0.1)

    async def program(process):
        db = process.postgres("db")
        return {*await asyncio.gather(outcome(update(db, 0, 1)), outcome(update(db, 1, 0)))}, await db.scan("t")

    assert simulated(program, {"db": {"postgres": TABLE}}, 3)[0] == (
        {None, "DeadlockDetected"},
        {0: {"n": 1}, 1: {"n": 1}},
    )


def test_a_crashed_client_releases_its_rows():
    async def program(process):
        async with process.postgres("db").transaction() as transaction:
            rows = await transaction.update("t", 0, lambda row: {"n": row["n"] + 1})
            await asyncio.sleep(1)
        return rows

    crash = {"f": {"at": "0.5s", "crash": "app-1", "for": "0.1s"}}
    assert simulated(program, {"db": {"postgres": TABLE}}, 3, failures=crash)[0] == {0: {"n": 1}}


def test_unique_columns_sequences_and_a_lagging_replica():
    async def program(process):
        db, replica = process.postgres("db"), process.postgres("db", replica=True)
        inserts = [await outcome(db.insert("t", await db.nextval("ids"), {"mail": "a"})) for _ in range(2)]
        early = await replica.scan("t")
        await asyncio.sleep(0.6)
        return inserts, early, await replica.scan("t")

    stores = {"db": {"postgres": {"replicas": 1, "lag": "0.5s", "tables": {"t": {"unique": ["mail"]}}}}}
    assert simulated(program, stores, 2)[0] == ([True, "UniqueViolation"], {}, {1: {"mail": "a"}})


@pytest.mark.parametrize("store", ["postgres", {"redis": {"replicas": 1}}, "etcd", "consul", "cassandra"], ids=str)
def test_a_restarted_client_finds_the_primary_at_once(store):
    async def program(process):
        db = getattr(process, store if isinstance(store, str) else "redis")("db")
        for n in range(6):
            await (db.put("t", n, {}) if store in ("postgres", "cassandra") else db.delete("a"))
        return process.now

    assert (
        1 < simulated(program, {"db": store}, 2, failures={"f": {"at": "1s", "crash": "app-1", "for": "0.1s"}})[0] < 1.2
    )


def test_the_manual_lists_the_commands_of_redis():
    table = (ROOT / "docs/guide/data.md").read_text("utf-8").partition("## Commands")[2].split("\n\n")[1]
    assert sorted(table.split("`")[1::2]) == sorted(SUPPORTED)


def test_a_statement_waits_for_the_table_lock_of_a_step():
    async def program(process):
        process.send("app", "alter")
        await asyncio.sleep(0.1)
        await process.postgres("db").get("t", 0)
        return process.now

    alter = {"lock": {"store": "db", "key": "t", "mode": "exclusive", "steps": [{"io": "0.5s"}]}}
    assert 0.5 <= simulated(program, {"db": "postgres"}, 1, app={"endpoints": {"alter": [alter]}})[0] < 0.6


def test_a_cache_policy_on_commands_is_refused():
    app = {"calls": {"db": {"cache": {"local": {"entries": 9}}}}}
    with pytest.raises(sim.DsimError, match="write cache: none"):
        simulated(lambda process: process.redis("db").get("a"), {"db": "redis"}, 1, app=app)


@pytest.mark.slow
def test_the_search_finds_a_stale_read_directly_on_a_store():
    traffic = {"users": {"to": "db.get_stale", "arrivals": "poisson(20/s)", "timeout": "1s", "workload": "key_value"}}
    scenario = sim.load({"run": {"duration": "3s"}, "stores": {"db": "etcd"}, "traffic": traffic})
    assert "read(" in str(sim.break_(scenario, "linearizable", budget=100))


def test_a_process_may_use_the_names_of_clients_itself():
    class Old(sim.Process):
        async def on_start(self):
            self.redis = {}
            self.redis["a"] = await self.call("app", "postgres")
            await self.call("cache", "set", "a", 1, colour="red")
            results.append(self.redis)

        async def postgres(self):
            return 7

    results = []
    scenario = {"run": {"duration": "1s"}, "stores": {"cache": "redis"}, "services": {"app": {"process": Old}}}
    text = " ".join(str(sim.run(sim.load(scenario), replications=1, workers=1)).split())
    assert results[0] == {"a": 7} and "cache discards the arguments" in text


STORES = ["redis", "postgres", "etcd", "consul", "cassandra", "memcached"]
SHARDED = [{kind: {"shards": 3}} for kind in ("redis", "postgres", "memcached")]


@pytest.mark.parametrize("store", STORES + SHARDED, ids=str)
def test_checks_and_the_event_log_see_the_values_of_a_store(store):
    class Compared(KeyValue):
        def check_stored(self, history):
            table = ["key_value"] if "postgres" in store or "cassandra" in store else []
            found = {int(key): int(one["value"] if table else one) for key, one in self.stored("db", *table).items()}
            seen.append((found, {one.args[0]: one.result for one in history if one.is_final}))

    traffic = {"users": {"to": "db", "arrivals": "poisson(40/s)", "workload": Compared(reads=0.2, settle_s=0.1)}}
    seen, scenario = [], {"run": {"duration": "1s"}, "stores": {"db": store}, "traffic": traffic}
    events = record_events(sim.load(scenario).resolve("baseline"), 0, [(0, 1)], detailed=True)
    sim.run(sim.load(scenario), replications=1, workers=1)
    assert seen[-1][0] == seen[-1][1] and len(seen[-1][0]) == 5
    assert any(event.topic.endswith(".values") for event in events)


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["redis", "memcached", "postgres", "cassandra", "etcd"])
def test_memory_follows_the_live_data(kind):
    async def program(process):
        db, counts = getattr(process, kind)("db"), []
        for n in range(1, 5001):
            await asyncio.sleep(0.01)
            if kind in ("redis", "memcached"):
                await db.set(n, n, 1)
            elif kind != "etcd":
                await db.put("t", n % 10, {"n": n})
            elif (revision := await db.put(n % 10, n)) % 100 == 0:
                await db.compact(revision)
            if n in (500, 5000):
                counts.append(reachable(process._life.network.commands.stores["db"]))
        return counts

    def reachable(data):
        todo, seen = [data.server("db-1").store] if kind == "etcd" else list(vars(data).values()), Counter()
        while todo:
            module = type(one := todo.pop()).__module__
            if (
                not seen[id(one)]
                and not callable(one)
                and module.startswith(("builtins", "collections", "sim.systems"))
            ):
                seen[id(one)] = 1
                todo += gc.get_referents(one)
        return len(seen)

    early, late = simulated(program, {"db": kind}, 100)[0]
    assert 10 < late < 2 * early + 500


def test_a_workload_of_a_user_keeps_the_name_of_a_later_built_in_one(monkeypatch):
    monkeypatch.setattr(workloads.Bank, "_builtin_name", "bank")
    for name in "bank", "builtin_bank":
        monkeypatch.setitem(WORKLOADS, name, WORKLOADS["bank"])
    own = type("Bank", (KeyValue,), {})
    del definitions["bank"]
    assert (WORKLOADS["bank"].definition, WORKLOADS["builtin_bank"].definition) == (own, workloads.Bank)


def test_messages_of_plain_traffic_are_not_charged_to_operations():
    class Ids(sim.Process):
        async def generate(self):
            return await self.redis("db").incr("last")

    def messages(**more):
        traffic = {"ids": users | {"workload": "unique_ids"}, **more}
        scenario = {"run": {"duration": "2s"}, "stores": {"db": "redis"}, "services": {"app": {"process": Ids}}}
        return sim.run(scenario | {"traffic": traffic}, replications=1, workers=1).summary()["messages_per_operation"]

    users = {"to": "app", "arrivals": "poisson(20/s)"}
    assert messages().iloc[0] == pytest.approx(2, abs=0.1) and messages(plain=users).isna().all()


@pytest.mark.parametrize("deletes", [True, False])
def test_a_statement_that_needs_no_lock_waits_only_for_the_first_writer(deletes):
    async def hold(db, statement, *args):
        async with db.transaction() as transaction:
            await getattr(transaction, statement)("t", 0, *args)
            await asyncio.sleep(1)

    async def program(process):
        db = process.postgres("db")
        process.after(0, hold, db, *(["delete"] if deletes else ["put", {}]))
        process.after(0.1, hold, db, "put", {})
        await asyncio.sleep(0.2)
        has_written = await (db.update("t", 0, {"n": 1}) if deletes else db.insert("t", 0, {}, if_absent=True))
        return bool(has_written), round(process.now)

    assert simulated(program, {"db": {"postgres": TABLE}}, 3)[0] == (False, 1)


@pytest.mark.parametrize("shards", [1, 3])
def test_a_lock_step_and_a_process_share_a_redis_lock_or_the_run_warns(shards):
    async def program(process):
        process.send("app", "work")
        await asyncio.sleep(0.05)
        async with process.redis("db").lock("job"):
            acquired_s, step = process.now, asyncio.create_task(process.call("app", "work"))
            await asyncio.sleep(1)
        await step
        return acquired_s, process.now

    app = {"endpoints": {"work": [{"lock": {"store": "db", "key": "job", "steps": [{"io": "0.5s"}]}}]}}
    (acquired_s, end_s), run = simulated(program, {"db": {"redis": {"shards": shards}}}, 3, app=app)
    assert ("may not exclude" in warnings(run)) == (shards > 1)
    assert shards > 1 or (0.5 < acquired_s < 0.7 and 2 < end_s < 2.3)


def test_a_resharding_loses_the_moved_keys_of_memcached_and_is_refused_for_rows():
    async def program(process):
        await asyncio.sleep(1.5)
        cache = process.memcached("db")
        added = sum([await cache.add(key, 1) for key in range(40)])
        return added, {await cache.get(key) for key in range(40)}

    rollouts = {"split": {"at": "0.1s", "service": "db", "reshard": {"shards": 4, "data": "1MB"}}}
    stores = {"db": {"memcached": {"shards": 2, "data": {"{0..39}": 1}}}}
    added, values = simulated(program, stores, 2, rollouts=rollouts)[0]
    assert 10 <= added <= 30 and values == {"1"}
    with pytest.raises(sim.DsimError, match="cannot move the rows"):
        simulated(lambda process: process.postgres("db"), {"db": {"postgres": {"shards": 2}}}, 1, rollouts=rollouts)
