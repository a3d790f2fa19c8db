"""Idle polls and unrelated expiries dominate neither a search nor its picture."""

import asyncio
from contextlib import suppress

import pytest
from redis.asyncio import Redis, RedisError

import sim
from sim.workloads import Workload
from tests.ui.report.shown_events import select_events

IGNORED_EXPIRY_S, LONG_EXPIRY_S = 3600, 600


def lab(process, workload="delivery", **sections):
    return sim.load(
        {
            "run": {"duration": "2s", "warmup": "0s", "replications": 1},
            "stores": {"cache": "redis", "memo": "memcached"},
            "services": {"app": {"process": process}},
            "traffic": {"users": {"to": "app", "arrivals": "poisson(3/s)", "timeout": "1s", "workload": workload}},
            **sections,
        }
    )


def search(process, budget=200):
    return sim.break_(lab(process), faults=["crash"], exempt=["cache", "memo"], budget=budget, workers=1)


class JobQueue:
    async def publish(self, value):
        await self.redis("cache").rpush("jobs", value)

    async def delivered(self):
        return [int(job) for job in await self.redis("cache").smembers("done")]

    async def on_start(self):
        while True:
            with suppress(sim.CallError, RedisError):
                await self._poll(self.redis("cache"))


async def write_result(process, job, expiry_s):
    if job:
        await process.redis("cache").set("result", job, ex=expiry_s)


async def renew_heartbeat(process, job, expiry_s):
    await process.redis("cache").incr("polls")
    await process.redis("cache").expire("polls", expiry_s)


async def fill_cache(process, job, expiry_s):
    if job and not await process.memcached("memo").get("price"):
        await process.memcached("memo").set("price", "1", exptime=expiry_s)


@pytest.mark.slow
@pytest.mark.parametrize("use_key", [write_result, renew_heartbeat, fill_cache])
def test_an_unrelated_expiry_does_not_multiply_the_polls_of_a_search(use_key):
    def count_polls(expiry_s):
        polls = []

        class LosingWorker(JobQueue, sim.Process):
            async def _poll(self, cache):
                polls.append(job := await cache.lpop("jobs"))
                await asyncio.sleep(0.1 if job else 0.5)
                if job:
                    await cache.sadd("done", job)
                await use_key(self, job, expiry_s)

        assert [found.guarantee for found in search(LosingWorker).findings] == ["no_lost_messages"]
        return len(polls)

    assert count_polls(LONG_EXPIRY_S) < 5 * count_polls(IGNORED_EXPIRY_S)


@pytest.mark.slow
@pytest.mark.parametrize("store", ["cache", "memo"])
@pytest.mark.parametrize("retry_s", [1, 20])
def test_the_search_outlasts_the_claim_of_a_dead_worker(store, retry_s):
    class ClaimingWorker(JobQueue, sim.Process):
        async def _claim(self, job):
            if store == "memo":
                return await self.memcached(store).add(job, "1", exptime=90)
            return await self.redis(store).set(job, 1, nx=True, ex=90)

        async def _poll(self, cache):
            if not (job := await cache.lindex("jobs", 0)):
                await asyncio.sleep(0.5)
            elif await self._claim(job):
                await asyncio.sleep(0.1)
                await cache.sadd("done", job)
                await cache.lrem("jobs", 1, job)
            else:
                await asyncio.sleep(retry_s)

    result = search(ClaimingWorker, budget=30)
    assert not result.findings and "settle" in str(result)


@pytest.mark.slow
@pytest.mark.parametrize("is_built_in", [False, True])
@pytest.mark.parametrize("command", ["blpop", "brpop"])
def test_a_picture_does_not_grow_with_blocking_pops_that_time_out(command, is_built_in):
    class BlockingWorker(JobQueue, sim.Process):
        async def on_start(self):
            cache = self.redis("cache") if is_built_in else Redis(host="cache")
            while True:
                if job := await getattr(cache, command)("jobs", timeout=1):
                    await asyncio.sleep(0.2)
                    await cache.sadd("done", job[1])

    def shown_events(settle):
        workload = {"delivery": {"script": "0.5s c1@app-1 publish(1)", "settle": settle}}
        crash = {"crash": {"crash": "app-1", "at": "0.6s", "for": "0.1s"}}
        return select_events(sim.run(lab(BlockingWorker, workload, failures=crash), workers=1).events())

    assert len(shown_events("40s")) == len(shown_events("10s"))


@pytest.mark.parametrize("arguments", [{"claim": "live"}, {"faults": "crash"}], ids=str)
@pytest.mark.parametrize("hangs", [False, True])
def test_live_needs_no_check_of_the_workload(arguments, hangs):
    class Submitting(sim.Process):
        async def submit(self):
            if hangs:
                await asyncio.Event().wait()

    class Unchecked(Workload):
        def mix(self):
            return {"submit": 1}

    result = sim.break_(lab(Submitting, Unchecked), budget=10, workers=1, **arguments)
    assert [found.guarantee for found in result.findings] == (["live"] if hangs else [])
