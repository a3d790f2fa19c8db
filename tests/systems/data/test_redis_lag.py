"""A replica lags on a slow or lossy link, and a failover loses exactly the writes that have not arrived."""

import asyncio
from math import inf

import numpy as np
import pytest
from redis.asyncio import Connection, Redis

from sim.engine.measures.lost_writes import EVENT as LOST_WRITES
from sim.systems.stores.redis.data import history
from tests.marks import slow_except
from tests.systems.data.programs import run_once, simulated
from tests.systems.data.redis_sequences import TEMPLATES, ask, random_words

RATE = 100
LINK = {"from": {"node": "data-1"}, "to": {"node": "data-2"}}


def system(fault, across_zones=None, **settings):
    """The primary's machine dies at 3 s."""
    settings |= {"nodes": "data", "sentinel_nodes": "watch", "replicas": 1, "down_after": "1s", "leader_zone": "a"}
    return {
        "stores": {"cache": {"redis": settings}},
        "nodes": {
            "data": {"count": 2, "zones": ["a", "b"]},
            "watch": {"count": 3, "zones": ["a"]},
            "web": {"zones": ["a"]},
        },
        "network": {"same_zone": {"latency": "0.1ms"}, "across_zones": across_zones or {"latency": "0.1ms"}},
        "failures": {"end": {"at": "3s", "crash": "data-1"}} | ({"link": {"at": "1s"} | fault | LINK} if fault else {}),
    }


def counted_losses(run):
    return sum(int(entry.detail) for entry in run.journal if entry.event == LOST_WRITES)


def lost_pushes(sections, padding=0):
    async def program(process):
        client, count = process.redis("cache"), 0
        while process.now < 2.99:
            await client.rpush("log", str(count) + " " * padding)
            count += 1
            await asyncio.sleep(max((count + 0.5) / RATE - process.now, 0))
        await asyncio.sleep(8)
        kept = list(map(int, await client.lrange("log", 0, -1)))
        assert kept == list(range(len(kept)))
        return count - len(kept)

    lost, run = simulated(program, duration_s=60, app={"nodes": "web"}, **sections)
    assert counted_losses(run) == lost
    return lost


@pytest.mark.parametrize("lag_s", [0.0, 0.2, 1.0])
def test_a_slow_link_loses_rate_times_lag(lag_s):
    assert lost_pushes(system(lag_s and {"latency": f"{lag_s}s"})) == pytest.approx(RATE * lag_s, abs=1)


def test_a_narrow_link_loses_its_backlog():
    """The link carries half of the 1 MB a second."""
    sections = system(None, {"latency": "0.1ms", "bandwidth": "4Mbit/s"})
    assert lost_pushes(sections, padding=9900) == pytest.approx(3 * RATE / 2, abs=3)


@pytest.mark.slow
def test_a_lossy_link_lags_until_it_has_caught_up():
    """Among 60 writes, one is lost four times with a probability above 99.9 %, and then takes 3 s."""
    assert lost_pushes(system({"loss": "60%"})) >= 2 * RATE - 60
    assert lost_pushes(system({"loss": "60%", "for": "0.5s"})) == 0


def test_the_writes_of_built_in_steps_lag_too():
    services = {"app": {"nodes": "web", "steps": [{"call": "cache.set", "timeout": "1s"}]}}
    traffic = {"users": {"to": "app", "arrivals": f"constant({RATE}/s)"}}
    run = run_once(system({"latency": "0.5s"}) | {"run": {"duration": "9s"}, "services": services, "traffic": traffic})
    assert counted_losses(run) == pytest.approx(RATE / 2, abs=1)


@pytest.mark.parametrize("fault", [{"latency": "0.3s"}, {"loss": "60%"}], ids=str)
@pytest.mark.parametrize("waits_by", ["setting", "built-in", "redis-py"])
def test_a_write_that_wait_has_confirmed_survives(fault, waits_by):
    async def program(process):
        client, confirmed = Redis(host="cache") if waits_by == "redis-py" else process.redis("cache"), [0]

        async def write():
            while True:
                number = await client.incr("n")
                if waits_by == "setting" or await client.wait(1, 1000):
                    confirmed.append(number)
                await asyncio.sleep(0.05)

        await asyncio.wait([task := asyncio.create_task(write())], timeout=3)
        task.cancel()
        await asyncio.sleep(6)
        return confirmed[-1], int(await client.get("n"))

    sections = system(fault, **{"wait": {"replicas": 1}} if waits_by == "setting" else {})
    (confirmed, kept), _ = simulated(program, duration_s=10, app={"nodes": "web"}, **sections)
    assert 15 < confirmed <= kept


async def dump(connection):
    """Return all that clients can read of database 0."""
    reads = {
        b"string": ["get"],
        b"hash": ["hgetall"],
        b"list": ["lrange", 0, -1],
        b"set": ["smembers"],
        b"zset": ["zrange", 0, -1, "withscores"],
        b"stream": ["xrange", "-", "+"],
    }
    found = {}
    for key in await ask(connection, "keys", "*"):
        command, *args = reads[await ask(connection, "type", key)]
        questions = (command, key, *args), ("pexpiretime", key), ("xpending", key, "g"), ("xpending", key, "h")
        found[key] = repr([await ask(connection, *words) for words in questions])
    return found


@pytest.mark.parametrize("seed", slow_except(range(3 * len(TEMPLATES)), range(len(TEMPLATES))))
def test_the_new_primary_has_the_data_as_it_was_before_the_lost_writes(seed, monkeypatch):
    async def program(process):
        rng, writer, dumps = np.random.default_rng(seed), Connection(host="cache"), []
        for start_s in 0.0, 2.0:
            await asyncio.sleep(start_s - process.now)
            await ask(writer, "sadd", "drawn", *range(9))
            await ask(writer, "spop", "drawn", 3)
            await ask(writer, "xadd", "timed", "*", "f", 1)
            for step in range(100):
                if not (words := random_words(rng, seed % len(TEMPLATES), step))[0].endswith("subscribe"):
                    await ask(writer, *words)
            await process.call("cache", "set", "typed", {"at": start_s})
            dumps.append(await dump(Connection(host="cache")))
        await asyncio.sleep(8)
        return *dumps, await dump(Connection(host="cache")), await process.call("cache", "get", "typed")

    monkeypatch.setattr(history, "FEWEST_BYTES_PER_CHECKPOINT", 0 if seed < len(TEMPLATES) else inf)
    result, _ = simulated(program, duration_s=11, app={"nodes": "web"}, **system({"latency": "1.5s"}))
    arrived, latest, promoted, typed = result
    assert promoted == arrived != latest and typed == {"at": 0.0}
