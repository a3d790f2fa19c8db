"""The real `redis.asyncio`, and `self.redis()`, on the simulated store."""

import asyncio
import os
import pickle
import socket
import subprocess
import sys
from contextlib import suppress
from importlib import import_module

import pytest
import redis
from redis.asyncio import BlockingConnectionPool, ConnectionPool, Redis, from_url
from redis.asyncio.lock import Lock

import sim
from sim.engine.processes import store_memory
from sim.systems.stores.redis.data import lua
from tests.systems.data.programs import run_once, simulated

CACHE = {"cache": "redis"}
NETWORK = {"same_zone": {"latency": "1ms"}}
CLIENTS = {
    "built-in": lambda process: process.redis("cache"),
    "redis-py": lambda process: from_url("redis://cache", decode_responses=True),
}
both_clients = pytest.mark.parametrize("connect", CLIENTS.values(), ids=CLIENTS)
all_topologies = pytest.mark.parametrize("settings", [{}, {"replicas": 1}, {"shards": 3}], ids=str)


@all_topologies
def test_each_way_to_connect_shares_the_server_of_the_built_in_client(settings):
    async def program(process):
        clients = [
            Redis(host="cache"),
            from_url("redis://user:secret@cache:6380/0", protocol=2),
            Redis(connection_pool=ConnectionPool(host="cache", protocol=3)),
            process.redis("cache", decode_responses=False),
        ]
        for number, client in enumerate(clients * 3):
            await client.hset(f"key {number}", "value", pickle.dumps(number))
        return [[await client.hgetall(f"key {number}") for number in range(12)] for client in clients]

    expected = [{b"value": pickle.dumps(number)} for number in range(12)]
    assert simulated(program, {"cache": {"redis": settings}}, 1)[0] == 4 * [expected]


@both_clients
def test_ordinary_calls(connect):
    async def program(process):
        client = connect(process)
        await client.psetex("a", 100, "x")
        await client.set("ab", 1, exat=(await client.time())[0] + 5)
        await client.zadd("z", {"m": 1})
        async with client.lock("lock", timeout=1, thread_local=False), Lock(client, "lua", timeout=5) as lock:
            await lock.extend(5)
            found = [await client.ttl("lua"), sorted([key async for key in client.scan_iter("a*")])]
        await asyncio.sleep(1)
        await client.aclose()
        return *found, await client.keys(), await client.ttl("ab"), await client.zrange("z", 0, 1, byscore=True)

    assert simulated(program, CACHE, 2)[0] == (10, ["a", "ab"], ["ab", "z"], 4, ["m"])


@both_clients
@all_topologies
def test_a_transaction_fails_only_if_its_watched_key_changes(connect, settings):
    async def program(process):
        client, outcomes = connect(process), []
        for change in (lambda: client.get("other"), lambda: client.incr("n"), lambda: asyncio.sleep(0.2)):
            await client.set("n", 1, px=100)
            async with client.pipeline() as pipeline:
                await pipeline.watch("n")
                await change()
                pipeline.multi()
                try:
                    outcomes += await pipeline.incr("n").execute()
                except redis.WatchError:
                    outcomes.append("aborted")
        return outcomes

    assert simulated(program, {"cache": {"redis": settings}}, 1)[0] == [2, "aborted", "aborted"]


@both_clients
def test_shards_refuse_keys_of_two_slots(connect):
    async def program(process):
        client = connect(process)
        for request in (client.mset({"a": 1, "b": 2}), client.pipeline().set("a", 1).set("b", 2).execute()):
            with pytest.raises(redis.ResponseError, match="same slot"):
                await request
        return await client.get("a"), await client.register_script("return redis.call('incr', KEYS[1])")(["b"])

    assert simulated(program, {"cache": {"redis": {"shards": 3}}}, 1)[0] == (None, 1)


BLOCKING = {
    "blpop": (lambda client: client.blpop(["{k}"], 2), lambda client: client.rpush("{k}", "x")),
    "blmove": (lambda client: client.blmove("{k}", "{k}2", 2), lambda client: client.rpush("{k}", "x")),
    "brpoplpush": (lambda client: client.brpoplpush("{k}", "{k}2", 2), lambda client: client.rpush("{k}", "x")),
    "bzpopmin": (lambda client: client.bzpopmin("{k}", 2), lambda client: client.zadd("{k}", {"x": 1})),
    "xread": (lambda client: client.xread({"s": "$"}, block=2000), lambda client: client.xadd("s", {"f": "x"})),
    "xreadgroup": (
        lambda client: client.xreadgroup("g", "c", {"s": ">"}, block=2000),
        lambda client: client.xadd("s", {"f": "x"}),
    ),
}


@both_clients
@pytest.mark.parametrize("shards", [1, 3])
@pytest.mark.parametrize("command", BLOCKING)
def test_the_longest_blocked_client_is_served_and_the_other_times_out(connect, command, shards):
    block, add = BLOCKING[command]

    async def program(process):
        async def after(delay_s, action):
            await asyncio.sleep(delay_s)
            return "'x'" in repr(await action(connect(process))), round(process.now, 1)

        await connect(process).xgroup_create("s", "g", mkstream=True)
        return (await asyncio.gather(after(0.0, block), after(0.5, block), after(1.0, add)))[:2]

    second = (True, 1.0) if command == "xread" else (False, 2.5)
    assert simulated(program, {"cache": {"redis": {"shards": shards}}}, 3, network=NETWORK)[0] == [(True, 1.0), second]


@both_clients
def test_a_cancelled_pop_takes_nothing(connect):
    async def program(process):
        client = connect(process)
        with suppress(TimeoutError):
            await asyncio.wait_for(client.blpop("jobs"), 0.1)
        await asyncio.sleep(0.1)
        await client.rpush("jobs", 1)
        return await client.llen("jobs")

    assert simulated(program, CACHE, 1, network=NETWORK)[0] == 1


@both_clients
@pytest.mark.parametrize("fault", [{"crash": "cache-1"}, {"crash": "data-1"}, {"pause": "cache-1"}], ids=str)
def test_a_failover_breaks_a_blocked_pop_and_the_next_reaches_the_new_primary(connect, fault):
    async def program(process):
        client, errors = connect(process), 0
        process.after(4.5, lambda: process.redis("cache").rpush("jobs", "x"))
        while True:
            try:
                return await client.blpop("jobs"), errors > 0, process.now < 4.6
            except redis.ConnectionError:
                errors += 1
                await asyncio.sleep(0.1)

    stores = {"cache": {"redis": {"replicas": 1, "down_after": "1s", "nodes": "data", "sentinel_nodes": "watch"}}}
    sections = {"nodes": {"data": {"count": 2}, "watch": {"count": 3}}, "failures": {"f": {"at": "0.5s"} | fault}}
    assert simulated(program, stores, 6, network=NETWORK, **sections)[0] == (("jobs", "x"), True, True)


@both_clients
def test_subscribers_get_messages_in_order_and_only_while_subscribed(connect):
    async def program(process):
        client = connect(process)
        receivers = [await client.publish("news", "early")]
        async with client.pubsub() as subscription:
            await subscription.subscribe("news")
            await subscription.get_message(timeout=1)
            receivers += [await client.publish("news", number) for number in range(30)]
            messages = [int((await subscription.get_message(timeout=1))["data"]) for _ in range(30)]
        await asyncio.sleep(0.5)
        return messages, [*receivers, await client.publish("news", "late")]

    result, _ = simulated(program, CACHE, 5, network={"same_zone": {"latency": "exponential(5ms)"}})
    assert result == (list(range(30)), [0, *30 * [1], 0])


def test_a_subscription_outlives_the_request_that_has_begun_it():
    received = []

    class Listener(sim.Process):
        async def main(self):
            client = Redis(host="cache", retry=None)
            subscription = client.pubsub(ignore_subscribe_messages=True)
            await subscription.subscribe("news")
            self.after(0.1, lambda: client.publish("news", "x"))
            self._task = asyncio.create_task(self._listen(subscription))

        async def _listen(self, subscription):
            received.append((await anext(subscription.listen()))["data"])

    traffic = {"users": {"to": "app", "arrivals": "constant(1/s)"}}
    services = {"app": {"process": Listener}}
    run_once({"run": {"duration": "3s"}, "network": NETWORK, "stores": CACHE, "services": services, "traffic": traffic})
    assert received[:2] == [b"x", b"x"]


def test_the_pool_the_timeout_and_the_retry_of_the_client_apply():
    async def program(process):
        pooled = Redis(connection_pool=BlockingConnectionPool(host="cache", max_connections=1))
        await asyncio.gather(pooled.blpop("a", 0.2), pooled.blpop("a", 0.2))
        queued_s, client = process.now, Redis(host="cache", socket_timeout=0.3)
        await client.ping()
        await asyncio.sleep(1.1 - process.now)
        return round(queued_s, 1), await client.incr("n")  # the paused server also runs the abandoned attempt

    pause = {"pause": {"at": "1s", "pause": "cache-1", "for": "0.5s"}}
    assert simulated(program, CACHE, 3, network=NETWORK, failures=pause)[0] == (0.4, 2)


@both_clients
@pytest.mark.parametrize("fault, error", [("crash", redis.ConnectionError), ("pause", redis.TimeoutError)])
def test_an_outage_raises_the_error_of_redis_py(connect, fault, error):
    async def program(process):
        await asyncio.sleep(0.2)
        with pytest.raises(error):
            await connect(process).get("a")
        return process.now

    sections = {"app": {"calls": {"cache": {"timeout": "0.1s"}}}, "failures": {"f": {"at": "0.1s", fault: "cache-1"}}}
    assert simulated(program, CACHE, 1, **sections)[0] < 0.31


@both_clients
def test_a_full_server_refuses_growth_but_not_deletions(connect):
    async def program(process):
        client = connect(process)
        await client.set("large", "x" * 2_000_000)
        for request in (client.set("a", 1), client.eval("return redis.call('set', 'a', 1)", 0)):
            with pytest.raises(redis.exceptions.OutOfMemoryError):
                await request
        return await client.eval("return redis.call('del', 'large')", 0), await client.set("a", 1)

    assert simulated(program, {"cache": {"redis": {"memory": "2MB"}}}, 1)[0] == (1, True)


def test_a_long_pipeline_runs_and_one_page_of_a_scan_does_not_find_a_prefix():
    async def program(process):
        pipeline = (client := Redis(host="cache")).pipeline(transaction=False)
        for number in range(1000):
            pipeline.set(f"{'a' if number < 5 else 'b'}{number}", 1)
        await pipeline.execute()
        return len((await client.scan(0, "a*"))[1]) < 5, len([key async for key in client.scan_iter("a*")])

    assert simulated(program, CACHE, 1)[0] == (True, 5)


@pytest.mark.parametrize(
    "words", ["hset KEY a LARGE b 1", "rpush KEY LARGE 1", "sadd KEY LARGE 1", "xadd KEY * a LARGE"]
)
def test_each_member_of_a_record_counts_for_eviction(words):
    async def program(process):
        for key in range(50):
            command = words.replace("KEY", str(key)).replace("LARGE", "x" * 100_000)
            await process.redis("cache").execute_command(*command.split())
        return await process.redis("cache").dbsize()

    assert 7 <= simulated(program, {"cache": {"redis": {"memory": "2MB", "evict": "allkeys-lru"}}}, 1)[0] <= 10


def test_a_restart_forgets_scripts_and_databases_are_separate():
    async def program(process):
        client, other = Redis(host="cache"), Redis(host="cache", db=1)
        sha = await client.script_load("return 1")
        await other.set("a", 1)
        before = await client.keys(), await other.keys(), await client.script_exists(sha)
        await asyncio.sleep(1)
        return before, await other.keys(), await client.script_exists(sha)

    crash = {"f": {"at": "0.5s", "crash": "cache-1", "for": "0.1s"}}
    assert simulated(program, CACHE, 3, failures=crash)[0] == (([], [b"a"], [True]), [], [False])


@pytest.mark.parametrize("settings", [{}, {"replicas": 1}], ids=str)
def test_the_memory_limit_of_all_stores_counts_only_what_redis_still_holds(settings, monkeypatch):
    async def write(process, keys):
        for number in range(100):
            await process.redis("cache").set(number % keys, str(number).ljust(100_000))

    monkeypatch.setattr(store_memory, "LIMIT_BYTES", 6_000_000)
    simulated(lambda process: write(process, 1), {"cache": {"redis": settings}}, 1)
    with pytest.raises(sim.DsimError, match="are in cache"):
        simulated(lambda process: write(process, 100), {"cache": {"redis": settings}}, 1)


SHARED = Redis(host="cache")


def test_a_client_in_a_module_serves_all_instances_and_its_errors_fail_only_requests():
    class Counting(sim.Process):
        async def main(self):
            if await SHARED.incr("n") % 2:
                await SHARED.lpush("n", "wrong type")

    scenario = {
        "run": {"duration": "2s", "warmup": "0s", "replications": 1},
        "stores": CACHE,
        "services": {"app": {"instances": 3, "process": Counting}},
        "traffic": {"users": {"to": "app", "arrivals": "constant(10/s)"}},
    }
    assert sim.run(sim.load(scenario), workers=1).summary()["availability"].item() == pytest.approx(0.5, abs=0.05)


async def sql_driver(process):
    import psycopg

    await psycopg.AsyncConnection.connect(host="/nonexistent")


REFUSED = {
    "the host must be cache": lambda process: Redis().ping(),
    "connection to 'db', but .* SQL drivers": lambda process: asyncio.open_connection("db", 5432),
    "raw sockets are not simulated": lambda process: socket.socket(),
    "Unix socket": lambda process: Redis(unix_socket_path="redis.sock").ping(),
    "SQL driver": sql_driver,
    "an SQL driver": lambda process: import_module("psycopg").connect(host="/nonexistent"),
    "uses cjson.new": lambda process: Redis(host="cache").eval("return cjson.new()", 0),
    "256 MiB": lambda process: Redis(host="cache").eval("pcall(string.rep, 'x', 2e9)", 0),
    "with these arguments": lambda process: process.redis("cache").lock("a", lock_class=Lock),
    "use redis.asyncio": lambda process: redis.Redis(host="cache").ping(),
    "geopos is not supported": lambda process: Redis(host="cache").geopos("a", "b"),
    "pfadd is not supported": lambda process: process.redis("cache").pfadd("a", "b"),
    "did you mean get": lambda process: process.redis("cache").gett("a"),
    "dump is not supported": lambda process: process.redis("cache").eval("pcall(redis.pcall, 'dump', 'a')", 0),
    "uses cmsgpack": lambda process: Redis(host="cache").eval("pcall(function() return cmsgpack end)", 0),
    "endless loop": lambda process: Redis(host="cache").eval("while 1 do pcall(function() while 1 do end end) end", 0),
}


@pytest.mark.parametrize("text", REFUSED)
def test_what_is_not_simulated_ends_the_run_whatever_the_code_catches(text, monkeypatch):
    async def program(process):
        with suppress(BaseException):
            await REFUSED[text](process)

    monkeypatch.setattr(lua, "MOST_INSTRUCTIONS", 100_000)
    with pytest.raises(sim.DsimError, match=text):
        simulated(program, CACHE | {"db": "postgres"}, 1)


REPEATED = """
from redis.asyncio import Redis
from tests.systems.data.programs import simulated
from tests.systems.data.redis_sequences import play_all

async def program(process):
    steps = await play_all(10, host="cache")
    client = Redis(host="cache")
    await client.sadd("s", *range(20))
    await client.zunionstore("z", ["s"])
    drawn = await client.eval("return {math.random(1e6), redis.call('smembers', 's')}", 0), await client.spop("s", 3)
    sets = list(await client.smembers("s")), list((await client.pipeline().sunion("s").execute())[0])
    return steps, drawn, sets, await client.xadd("x", {"f": 1}), await client.info(), process.now

print(simulated(program, {"cache": "redis"}, network={"same_zone": {"latency": "exponential(1ms)"}})[0])
"""


@pytest.mark.slow
def test_a_run_repeats_in_another_python_process():
    first, second = (
        subprocess.check_output([sys.executable, "-c", REPEATED], env=os.environ | {"PYTHONHASHSEED": seed})
        for seed in "12"
    )
    assert first == second and b"run_id" in first


@pytest.mark.parametrize("reply", [False, True])
def test_a_subscriber_notices_that_its_command_was_dropped(reply):
    async def program(process):
        async with from_url("redis://cache").pubsub() as subscription:
            await asyncio.sleep(1)
            await subscription.subscribe("news")
            with pytest.raises(redis.ConnectionError):
                await subscription.get_message(timeout=5)

    drop = {"intercept": "subscribe", "from": "app-1", "to": "cache", "fate": "drop", "at": "0.5s", "for": "1s"}
    back = {"from": "cache", "to": "app-1", "reply": True} if reply else {}
    simulated(program, CACHE, failures={"lost": drop | back})
