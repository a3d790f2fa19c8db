"""A cache in front of a database, with and without leases."""

import asyncio
import uuid

import sim


class CacheAside(sim.Process):
    render_s = 0.02

    async def on_start(self):
        self._cache, self._db = self.redis("cache"), self.postgres("db")

    async def write(self, key, value):
        await self._db.put("prices", key, {"cents": value})
        await self._cache.delete(f"price:{key}", f"lease:{key}")

    async def read(self, key):
        cached = await self._cache.get(f"price:{key}")
        return await self._fill(key) if cached is None else int(cached)

    async def _load(self, key):
        row = await self._db.get("prices", key)
        await asyncio.sleep(self.random.expovariate(1 / self.render_s))
        return row and row["cents"]

    async def _fill(self, key):
        if cents := await self._load(key):
            await self._cache.set(f"price:{key}", cents, ex=60)  # may arrive after a writer's delete
        return cents


def fill_if_leased(redis, keys, args):
    if redis.srem(keys[1], args[1]):
        redis.set(keys[0], args[0], ex=60)


class LeasedFill(CacheAside):
    async def _fill(self, key):
        await self._cache.sadd(f"lease:{key}", lease := uuid.uuid4().hex)
        if cents := await self._load(key):
            await self._cache.register_script(fill_if_leased)([f"price:{key}", f"lease:{key}"], [cents, lease])
        return cents
