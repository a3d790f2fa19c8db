"""For every command of every client, the event log shows the call as it was written and what the code got."""

import asyncio
from inspect import iscoroutinefunction

import pytest
from redis.asyncio import Redis

import sim
from sim.engine.inspection.event_log import record_events
from sim.systems.registries.consul.data.client import Consul, Session
from sim.systems.registries.etcd.data.client import Etcd, Lease
from sim.systems.stores.cassandra.data.client import Cassandra
from sim.systems.stores.memcached.data.client import Memcached
from sim.systems.stores.postgres.data.client import Statements
from sim.workloads import KeyValue
from tests.systems.data.programs import STORE_ENDPOINTS
from tests.systems.data.test_queues import BROKERS


def logged(program, store, **sections):
    class Program(sim.Process):
        async def on_start(self):
            await program(self)
            self.is_done = True

    scenario = {"run": {"duration": "5s"}, "stores": {"db": store}, "services": {"app": {"process": Program}}}
    scenario["services"] |= sections.pop("services", {})
    events = record_events(sim.load(scenario | sections).resolve("baseline"), 0, [(0, 5)])
    assert any(event.text == "is_done = True" for event in events)
    return events


class Transcript:
    """Calls a client's commands, and writes down each call and its outcome."""

    def __init__(self, client, lines):
        self.client, self.lines = client, lines

    def __getattr__(self, name):
        async def call(*args, **kwargs):
            own = [self.client.id] if isinstance(self.client, Lease | Session) else []
            arguments = [*map(repr, [*own, *args]), *(f"{key}={value!r}" for key, value in kwargs.items())]
            self.lines.append(f"{name}({', '.join(arguments)})")
            try:
                result = await getattr(self.client, name)(*args, **kwargs)
            except sim.CallError as error:
                self.lines.append(f"raises {type(error).__name__}: {error}")
                return None
            self.lines.append(f"returns {result!r}")
            return result

        return call


async def use_memcached(db):
    for _ in range(2):
        await db.get("a")
        await db.delete("b")
        await db.add("a", 1, exptime=5)
        await db.set("b", 2)
        await db.put("c", 3)


async def use_cassandra(db):
    for _ in range(2):
        await db.get("t", 1)
        await db.delete("t", 1)
        await db.put("t", 1, {"n": 1})


async def use_postgres(db):
    for _ in range(2):
        (await db.get("t", 1, for_update=True) or {}).clear()  # the log keeps what the code got
        await db.scan("t", {"n": 1}, limit=1)
        await db.update("t", 1, {"n": 2}, where={"n": 1})
        await db.delete("t", 2)
        await db.put("t", 2, {})
        await db.nextval("s")
        await db.insert("t", 3, {}, if_absent=True)
        await db.insert("t", 1, {"n": 1})


async def use_etcd(db):
    lease = Transcript(await db.lease(5), db.lines)
    for _ in range(2):
        await db.put("a", 1, lease=lease.client)
        await db.get("a", serializable=True)
        await db.get_prefix("a")
        await db.transaction([("a", "version", "==", 1)], [("put", "b", 1)], [("get", "b")])
        await db.delete("a")
        await db.delete_prefix("b")
        await db.compact(2)
        await lease.refresh()
        await lease.revoke()


async def use_consul(db):
    session = Transcript(await db.session(ttl=10), db.lines)
    for _ in range(2):
        await db.put("a", 1, acquire=session.client)
        await db.get("a")
        await db.get_prefix("a", consistency="stale")
        await db.put("a", 2, cas=0)
        await db.service("app")
        await db.delete("a", cas=1)
        await db.delete_prefix("a")
        await session.renew()
        await session.destroy()


CLIENTS = {
    "memcached": (use_memcached, [Memcached]),
    "cassandra": (use_cassandra, [Cassandra]),
    "postgres": (use_postgres, [Statements]),
    "etcd": (use_etcd, [Etcd, Lease]),
    "consul": (use_consul, [Consul, Session]),
}
SENT_TO_THE_AGENT = {"register", "deregister"}


def messages(events):
    return [event.text for event in events if event.kind == "message" and event.topic == "process"]


@pytest.mark.parametrize("kind", CLIENTS)
def test_each_command_shows_its_arguments_and_its_outcome(kind):
    (use, classes), lines = CLIENTS[kind], []
    events = logged(lambda process: use(Transcript(getattr(process, kind)("db"), lines)), kind)
    assert messages(events) == lines
    commands = {name for cls in classes for name, one in vars(cls).items() if iscoroutinefunction(one)}
    untested = commands - {line.partition("(")[0] for line in lines} - SENT_TO_THE_AGENT
    assert not [name for name in untested if not name.startswith("_")]


async def use_redis(db):
    for _ in range(2):
        await db.get("a")
        await db.set("a", 1, nx=True)
        await db.lpush("a", 1)
        await db.hset("h", "f", 1)
        await db.hgetall("h")
        await db.eval("return redis.call('incr', KEYS[1])", 1, "a")


def test_redis_shows_each_command_as_it_is_sent_and_the_result_of_its_method():
    lines = []
    shown = messages(logged(lambda process: use_redis(Transcript(process.redis("db"), lines)), "redis"))
    assert shown[1::2] == lines[1::2] and {"set('a', '1', 'NX')", "eval('a')"} <= set(shown)


def test_redis_py_shows_replies_messages_and_expiries_but_no_password():
    async def program(process):
        client = Redis(host="db", password="secret")
        await client.set("a", 1, px=100)
        await (subscription := client.pubsub()).subscribe("news")
        process.after(1, client.pipeline().rpush("jobs", "x").publish("news", "y").execute)
        await client.blpop("jobs")
        await subscription.aclose()

    text = "\n".join(event.text for event in logged(program, "redis"))
    expected = "nothing yet, and blocks", "returns ['jobs', 'x']", "message 'y' on news", "returns [1, 1]", "expire"
    assert [part for part in expected if part not in text] == [] and "secret" not in text


def test_the_statements_of_a_transaction_show_their_outcomes():
    async def program(process):
        async with process.postgres("db").transaction() as transaction:
            await use_postgres(Transcript(transaction, lines))
            await transaction.rollback()

    lines = []
    assert messages(logged(program, "postgres")) == ["begin('read_committed')", *lines, "the transaction has ended"]


@pytest.mark.parametrize("kind", STORE_ENDPOINTS)
def test_plain_calls_and_workloads_show_their_own_results(kind):
    write, read, *_ = STORE_ENDPOINTS[kind]

    async def program(process):
        await process.call("db", write, "a", [1])
        await process.call("db", read, "a")

    workload = KeyValue(script="1s c1 read(0); 2s c1 write(0, 5); 3s c1 read(0)")
    traffic = {"users": {"to": "db", "arrivals": "poisson(1/s)", "workload": workload}}
    results = messages(logged(program, kind, traffic=traffic))[1::2]
    assert results == [f"returns {value}" for value in (None, [1], None, None, 5)]


def test_a_reply_that_the_code_never_got_shows_no_result():
    async def program(process):
        await asyncio.sleep(1)
        with pytest.raises(sim.CallError):
            await process.postgres("db").get("t", 1)

    fault = {"at": "0.5s", "intercept": "get", "from": "db", "to": "app-1", "reply": True, "fate": "drop", "for": "1s"}
    assert messages(logged(program, "postgres", failures={"lost": fault})) == ["get('t', 1)", "reply"]


def test_watches_and_blocking_queries_show_what_they_yield():
    async def watch(process):
        process.after(1, process.etcd("db").put, "a/1", "x")
        expected.append(f"watch_prefix('a/') yields {await anext(process.etcd('db').watch_prefix('a/'))!r}")

    async def block(process):
        await (db := process.consul("db")).put("a", "x")
        index, _ = await db.get("a")
        process.after(1, db.put, "a", "y")
        expected.append(f"get('a', index={index}) returns {await db.get('a', index=index)!r}")

    expected = ["watch event: put 'a/1' = 'x'"]
    texts = {event.text for event in logged(watch, "etcd") + logged(block, "consul")}
    assert len(expected) == 3 and texts >= set(expected)


@pytest.mark.parametrize("kind", BROKERS)
def test_a_message_is_followed_through_its_broker(kind):
    class Worker(sim.Process):
        async def main(self, message):
            if message.attempt == 1:
                raise sim.CallError("busy")
            await message.ack()

    worker = {"worker": {"process": Worker, "consume": {"db.jobs": {}}}}
    events = logged(
        lambda process: getattr(process, kind)("db").send("jobs", 7), {kind: BROKERS[kind]}, services=worker
    )
    assert [event.text for event in events if {event.place, event.to} == {"app-1", "db"}] == [
        "send('jobs', 7)",
        "returns None",
    ]
    first, second = (event.text for event in events if (event.place, event.to) == ("db", "worker-1"))
    assert first.startswith("delivers jobs(7") and "attempt=1" in first and "attempt=2" in second
    assert {"the handler raises CallError: busy", "ack() returns None"} <= {event.text for event in events}


def test_an_expiry_has_its_exact_time_among_many_keys():
    async def program(process):
        for key in range(50):
            await process.memcached("db").set(key, "x", exptime=2)
        await process.memcached("db").delete(1)

    times_s = {event.text: event.time_s for event in logged(program, "memcached")}
    assert times_s["'0' expires"] == 2.0  # memcached's clock counts whole seconds
    assert "'1' is removed" in times_s and "'1' expires" not in times_s
