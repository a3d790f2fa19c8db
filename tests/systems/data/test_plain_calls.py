"""`self.call` and `self.send` carry the arguments that fit a command, and warn about the others."""

import asyncio

import pytest

import sim
from tests.systems.data.programs import STORE_ENDPOINTS, run_once, simulated, warnings

VALUES = [5, "5", {"a": [1]}, b"\xff", False]
STORES = [(kind, {}) for kind in STORE_ENDPOINTS] + [(one, {"shards": 3}) for one in ("redis", "postgres", "memcached")]


@pytest.mark.parametrize("kind, settings", STORES, ids=str)
def test_each_read_returns_what_a_call_or_a_message_wrote(kind, settings):
    write, *reads = STORE_ENDPOINTS[kind]

    async def program(process):
        assert await process.call("db", reads[0], "k0") is None
        assert await process.call("db", write, "k0", VALUES[0]) is None
        await process.call(f"db.{write}", key="k1", value=VALUES[1])
        await process.call("db", write, VALUES[2], key="k2", timeout=1)
        await process.call("db" if settings else "db-1", write, "k3", VALUES[3])
        process.send("db", write, "k4", VALUES[4])
        await asyncio.sleep(0.3)
        found = [[await process.call("db", read, f"k{n}") for n in range(5)] for read in reads]
        await process.call("db", "delete", *(["key_value"] if write == "write" else []), "k0")
        assert await process.call("db", reads[0], "k0") is None
        return found

    found, run = simulated(program, {"db": {kind: settings}}, 1)
    assert found == [VALUES] * len(reads) and not warnings(run)


def test_other_arguments_are_discarded_with_a_warning():
    async def program(process):
        calls = [(kind, name) for kind, names in STORE_ENDPOINTS.items() for name in names]
        return [await process.call(*call, *args) for call in calls for args in ([[], 1], range(12), [{}], ["a"])]

    found, run = simulated(program, {kind: kind for kind in STORE_ENDPOINTS}, 1)
    assert found == [None] * 64 and all(f"{kind} discards" in warnings(run) for kind in STORE_ENDPOINTS)


def test_calls_and_clients_share_their_values():
    async def program(process):
        await process.call("cache", "set", "n", 5, ex=9)
        await process.call("db", "write", "t", 1, {"n": 2})
        cached = await process.redis("cache").get("n"), await process.call("cache", "incr", "n")
        return *cached, await process.call("cache", "ttl", "n"), await process.postgres("db").get("t", 1)

    assert simulated(program, {"cache": "redis", "db": "postgres"}, 1)[0] == ("5", 6, 9, {"n": 2})


@pytest.mark.parametrize("kind", ["kafka", "rabbitmq", "sqs"])
def test_a_consumer_gets_the_value_of_a_call(kind):
    class Both(sim.Process):
        async def on_start(self):
            await self.call("bus", "jobs", {"id": 7})
            await self.call("bus", "jobs")
            self.send("bus", "jobs", 8, key="a")

        async def main(self, message=None):
            received.append(message and (message.value, message.key))

    received, stores = [], {"bus": {kind: {"topics" if kind == "kafka" else "queues": {"jobs": {}}}}}
    services = {"app": {"process": Both, "consume": {"bus.jobs": {}}}}
    run = run_once({"run": {"duration": "2s"}, "stores": stores, "services": services})
    assert sorted(received, key=str) == [(8, "a"), ({"id": 7}, None), None] and not warnings(run)


def test_a_store_named_like_a_shard_does_not_take_the_calls_of_a_service():
    class Echo(sim.Process):
        async def set(self, key, value):
            return key, value

    class Caller(sim.Process):
        async def on_start(self):
            replies.append(await self.call("db", "set", "a", 1))

    replies = []
    services = {"app": {"process": Caller}, "db": {"process": Echo}}
    run = run_once({"run": {"duration": "1s", "warmup": "0s"}, "stores": {"db-s1": "redis"}, "services": services})
    assert replies == [("a", 1)] and not warnings(run)
