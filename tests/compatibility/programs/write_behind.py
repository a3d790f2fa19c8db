"""A cache that passes each write on to the database, or collects writes and flushes them later."""

import sim


class WriteThrough(sim.Process):
    async def on_start(self):
        self._cache, self._db = self.redis("cache"), self.postgres("db")

    async def write(self, key, value):
        await self._db.put("carts", key, {"value": value})
        await self._cache.set(key, value)

    async def read(self, key):
        if (cached := await self._cache.get(key)) is not None:
            return int(cached)
        row = await self._db.get("carts", key)
        return row and row["value"]


class WriteBehind(WriteThrough):
    flush_s = 1.0

    async def on_start(self):
        await super().on_start()
        self.every(self.flush_s, self._flush)

    async def write(self, key, value):
        await self._cache.pipeline().set(key, value).rpush("unsaved", f"{key} {value}").execute()

    async def _flush(self):
        writes = await self._cache.lrange("unsaved", 0, -1)
        async with self._db.transaction() as transaction:
            for key, value in map(str.split, writes):
                await transaction.put("carts", int(key), {"value": int(value)})
        await self._cache.ltrim("unsaved", len(writes), -1)
