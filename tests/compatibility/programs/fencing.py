"""A read and a write under a lock whose lease can expire, with and without a fencing token."""

import asyncio

import sim


class LockedUpdate(sim.Process):
    work_s = 0.02

    async def add(self, amount):
        async with self.etcd().lock("total", ttl=2) as lock:
            await self._update(self.postgres("db"), amount, lock.token)

    async def read(self):
        return (await self.postgres("db").get("totals", 0))["sum"]

    async def _update(self, db, amount, token):
        total = await self.read()
        await asyncio.sleep(self.work_s)
        await db.update("totals", 0, {"sum": total + amount})


class FencedUpdate(LockedUpdate):
    async def _update(self, db, amount, token):
        rows = await db.update("totals", 0, {"token": token}, where=lambda row: row["token"] < token)
        await asyncio.sleep(self.work_s)
        if not (rows and await db.update("totals", 0, {"sum": rows[0]["sum"] + amount}, where={"token": token})):
            raise sim.CallError("another worker has the lock", is_definite=True)
