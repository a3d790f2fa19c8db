"""A call has one key, which every part reads, wherever it came from and however it travelled."""

import pytest
import yaml

import sim
from sim.engine import simulate
from sim.engine.processes.keys import key_number
from sim.systems.registries import STORES
from sim.systems.roles import Locks
from sim.workloads import KeyValue
from tests.systems.sharding.sharded import calls, failed_share, measures_of, run_of, scenario_of

READERS = """
run: {duration: 2s, warmup: 0s, drain: 5s}
stores:
  sql: {postgres: {lag: 500ms}}
  hot: redis
  log: {kafka: {topics: {events: {partitions: 8}}}}
services:
  readers:
    steps:
      - {call: hashed, balance: ring_hash}
      - {call: db}
      - {call: near, cache: {local: {entries: 100}}}
      - {call: far, cache: {shared: {in: hot}}}
      - {lock: {store: hot, key: item, mode: row, steps: [{io: 1ms}]}}
      - {publish: log.events}
      - {call: sql.read_stale}
      - {call: sql.write}
  hashed: {instances: 4, io: 1ms}
  db: {shards: 4, io: 1ms}
  near: {io: 1ms}
  far: {io: 1ms}
  sink: {consume: {log.events: {}}, io: 1ms}
traffic: {users: {to: front, arrivals: constant(10/s), keys: {user: uniform(1000000), product: uniform(1)}}}
"""
CONSUMER = "stores.q: {%s: {%s: {jobs: {}}}}, services.readers.consume: {q.jobs: {}}"
PUBLISH = "services.front.steps: [{publish: q.jobs, by: product}], "
ROUTES = {
    "traffic": "services.front.steps: [{call: readers}], traffic.users.key: uniform(1)",
    "call": "services.front.steps: [{call: readers, by: product}]",
    "mirror": "services.front.steps: [{call: old, by: product, mirror: {to: readers}}], services.old: {io: 1ms}",
    "kafka": PUBLISH + CONSUMER % ("kafka", "topics"),
    "rabbitmq": PUBLISH + CONSUMER % ("rabbitmq", "queues"),
    "sqs": PUBLISH + CONSUMER % ("sqs", "queues"),
    "outbox": """stores.own: postgres, services.front.endpoints: {
        main: [{transaction: {store: own, by: product, steps: [{outbox: front.relay}]}}],
        relay: [{relay: {store: own, every: 50ms, steps: [{call: readers}]}}]}""",
    "compensation": "services.front.steps: [{saga: {by: product, stages: [{steps: [{fail: 100%}], compensate: "
    "[{call: readers}]}]}}]",
    "process": "services.front.process: keyed_front",
    "workload": "services.front.process: keyed_front, traffic.users.workload: {key_value: {keys: 1, settle: 0s}}",
}


def keys_seen(route):
    """Return how many keys each part has seen, as far as it tells them apart, and the share of stale reads."""

    class KeyedFront(sim.Process):
        async def main(self):
            await self.call("readers", key=0)

        async def read(self, item):
            await self.call("readers")

        async def write(self, item, value):
            self.send("readers")

    scenario = yaml.safe_load(READERS) | {"variants": {"only": yaml.safe_load(f"{{{route}}}")}}
    scenario["services"]["front"] = {}
    results = sim.run(scenario, replications=1, workers=1)
    (run,) = results.runs
    queue = run.scope("queue", "log.events/sink").attempts
    counts = {
        "balancer": sum(run.scope("instance", f"hashed-{n}").total.offered > 0 for n in range(1, 5)),
        "shards": sum(map(bool, calls(run))),
        "local cache": run.scope("service", "near").total.offered,
        "shared cache": run.scope("service", "far").total.offered,
        "locks": len({line.key for line in run.logged("acquired")}),
        "partitions": queue["partition_messages"] / queue["hottest_partition_messages"],
    }
    assert run.scope("service", "readers").total.offered >= 19
    return counts, results._measured("only")["stale_read_share"].value


@pytest.mark.parametrize("route", ROUTES)
def test_every_part_reads_the_key_of_the_call(route):
    counts, stale = keys_seen(ROUTES[route])
    assert counts == dict.fromkeys(counts, 1) and stale > 0.8  # the first read is fresh


def test_the_handler_keeps_its_key_after_a_step_with_another():
    counts, stale = keys_seen(
        "services.front.steps: [{call: other, by: product}, {call: readers}], services.other: {io: 1ms}"
    )
    assert min(counts.values()) > 1 and stale == 0


def test_the_first_named_key_is_the_main_key_and_the_others_are_independent_of_it():
    keys, db = {"a": "zipf(50)", "b": "zipf(50)"}, {"shards": 4, "io": "1ms"}
    plain = calls(run_of({"call": "db"}, db=db, users={"key": "zipf(50)"}))
    first, second = (calls(run_of({"call": "db", "by": name}, db=db, users={"keys": keys})) for name in keys)
    assert first == plain != second and second == pytest.approx(plain, abs=4 * (2 * 2000 / 4) ** 0.5)


def test_explain_follows_a_named_key():
    keys = {"user": "uniform(100000)", "product": "uniform(1)"}
    scenario = scenario_of({"call": "db", "by": "product"}, db={"shards": 4, "cpu": "2ms"}, users={"keys": keys})
    plain = scenario_of({"call": "db"}, db={"shards": 4, "cpu": "2ms"}, users={"key": "uniform(1)"})
    assert "500" in str(sim.explain(plain)) and "500" in str(sim.explain(scenario))


CACHES = {"replica": None, "local": {"local": {"entries": 10}}, "shared": {"shared": {"in": "hot"}}}


@pytest.mark.parametrize(
    "store, copy", [("postgres", "replica"), ("postgres", "local"), ("postgres", "shared"), ("cassandra", "local")]
)
@pytest.mark.parametrize("written, stale", [("menus", 1.0), ("orders", 0.0)])
def test_a_write_outdates_only_its_own_table(store, copy, written, stale):
    read = {"call": "db.read", "cache": CACHES[copy]} if CACHES[copy] else {"call": "db.read_stale"}
    stores = {"db": {store: {"lag": "1s", "shards": 2} if store == "postgres" else {}}, "hot": "redis"}
    steps = {"call": "db.write", "table": written}, read | {"table": "menus"}
    measures = measures_of(*steps, stores=stores, users={"key": "uniform(5)"})
    assert measures["stale_read_share"].value == pytest.approx(stale, abs=0.01)
    assert measures["missed_own_write_share"].value == pytest.approx(stale, abs=0.01)


@pytest.mark.parametrize("store", ["redis", "memcached"])
@pytest.mark.parametrize("deleted, misses", [({"table": "c"}, 2), ({"table": "a"}, 2001), ({}, 4000)])
def test_a_cache_keeps_tables_apart(store, deleted, misses):
    reads = ({"call": "db", "table": table, "cache": CACHES["shared"]} for table in "ab")
    parts = {"db": {"shards": 1, "io": "1ms"}, "stores": {"hot": store}, "users": {"key": "uniform(1)"}}
    assert calls(run_of(*reads, {"call": "hot.delete"} | deleted, **parts)) == [pytest.approx(misses, abs=2)]


LOCK_STORES = [name for name, kind in STORES.items() if kind.has_role(Locks) or getattr(kind, "has_transactions", 0)]


def test_the_walk_finds_the_stores_with_locks():
    assert {"etcd", "consul", "redis", "redlock", "postgres"} <= set(LOCK_STORES)


@pytest.mark.parametrize("store", LOCK_STORES)
@pytest.mark.parametrize("products, is_contended", [(1, True), (100_000, False)])
def test_a_lock_per_key_blocks_only_requests_with_that_key(store, products, is_contended):
    lock = {"store": "db", "key": "sku", "mode": "row", "wait": "100ms", "steps": [{"io": "500ms"}]}
    users = {"arrivals": "constant(10/s)", "keys": {"user": "uniform(3)", "sku": f"uniform({products})"}}
    run = run_of({"lock": lock}, stores={"db": store}, users=users, run={"duration": "3s", "warmup": "0s"})
    assert failed_share(run) > 0.7 if is_contended else failed_share(run) == 0


def test_fencing_compares_only_the_tokens_of_one_key():
    steps = [{"io": "exponential(100ms)"}, {"guard": {"resource": "stock", "fencing": True}}]
    lock = {"lock": {"store": "db", "key": "sku", "mode": "row", "steps": steps}}
    users = {"arrivals": "constant(20/s)", "key": "uniform(20)"}
    run = run_of(lock, stores={"db": "etcd"}, users=users, invariants=["fencing"], run={"duration": "3s"})
    assert len(run.logged("accepted")) >= 59 and not run.logged("fenced")


@pytest.mark.parametrize(
    "service, traffic",
    [({"instances": 3}, {"balance": "ring_hash"}), ({"shards": 3}, {}), ({"shards": {"count": 3, "by": "range"}}, {})],
)
def test_a_partitioned_store_keeps_every_guarantee(service, traffic):
    class Partition(sim.Process):
        async def write(self, key, value):
            self.disk[key] = value

        async def read(self, key):
            return self.disk.get(key)

    lab = sim.System("lab", run={"duration": "2s", "replications": 1})
    lab.service("kv", process=Partition, **service)
    lab.traffic("clients", to="kv", arrivals="poisson(100/s)", workload=KeyValue(keys=30), **traffic)
    results = sim.run(lab, workers=1)
    violations = results.summary().filter(regex="violations|lost").iloc[0]
    assert len(violations) >= 4 and not violations.any() and not results.notes
    assert sum(one.total.offered > 0 for one in results.runs[0].scopes if one.kind == "instance") == 3


def test_a_process_reaches_the_shard_of_its_key_and_each_shard_has_its_own_members():
    seen = {}

    class Shard(sim.Process):
        async def put(self, value, key):
            seen.setdefault(key, set()).add(tuple(self.members))

    class Caller(sim.Process):
        async def main(self, key):
            await self.call("db", "put", None, f"user:{key % 7}")
            await self.call("db.put", value=None, key=f"user:{key % 7}")
            await self.call("sql", "read")
            assert len(self.instances("db")) == 4

    services = {"api": {"process": Caller}, "db": {"process": Shard, "shards": 2, "instances": 2}}
    parts = {"stores": {"sql": {"postgres": {"shards": 2}}}, "run": {"duration": "1s"}}
    run, by_step = run_of(services=services, **parts), run_of({"call": "sql.read"}, **parts)
    assert len(seen) == 7 and all(len(groups) == 1 for groups in seen.values())
    assert set.union(*seen.values()) == {("db-s1-1", "db-s1-2"), ("db-s2-1", "db-s2-2")}
    assert run.scope("service", "sql-s1").cohort.offered == by_step.scope("service", "sql-s1").cohort.offered > 0


def test_background_work_must_give_the_key_for_a_sharded_callee():
    class Sweeper(sim.Process):
        async def on_start(self):
            await self.call("db")

        async def main(self):
            pass

    with pytest.raises(sim.DsimError, match="db is sharded, and background work has no key"):
        run_of(services={"api": {"process": Sweeper}, "db": {"shards": 2, "io": "1ms"}})


def test_equal_values_are_equal_keys():
    assert key_number(7) == 7 and key_number("a") == key_number(b"a") != key_number("b")
    assert key_number(("a", 1)) != key_number((1, "a")) and key_number(-1) != key_number(-2)
    assert key_number(None) is key_number({"id": 1}) is key_number(object()) is None


@pytest.mark.parametrize(
    "step, message",
    [
        ({"call": "db.get", "by": "prodct"}, "did you mean product"),
        ({"lock": {"store": "db", "key": "x", "mode": "shared", "steps": []}}, "which only a database has"),
        ({"idempotent": {"table": "t", "steps": []}}, "uses no database or cache"),
    ],
)
def test_errors(step, message):
    with pytest.raises(sim.DsimError, match=message):
        simulate(scenario_of(step, stores={"db": "redis"}, users={"keys": {"product": "zipf(9)"}}).resolve("baseline"))


def test_a_named_key_that_no_step_selects_gets_a_note():
    (note,) = scenario_of({"io": "1ms"}, users={"keys": {"user": "zipf(9)", "product": "zipf(9)"}}).notes
    assert "write by: product" in note.advice
