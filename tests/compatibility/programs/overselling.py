"""Two ways to sell limited stock, at each isolation level of PostgreSQL."""

import asyncio

import sim
from sim.workloads import Stock

LEVELS = "read_committed", "repeatable_read", "serializable"


class FlashSales(Stock):
    """All buyers want the same product, and another one every quarter of a second."""

    def arguments(self, endpoint):
        return (int(4 * self.now) % self.products,)


class DecrementStock(sim.Process):
    level, for_update, payment_s = 0, False, 0.02

    async def buy(self, key):
        async with self.postgres("db").transaction(LEVELS[self.level]) as transaction:
            if (left := await self._left(transaction, key)) > 0:
                await asyncio.sleep(self.payment_s)
                await self._sell(transaction, key, left)
        return left > 0

    async def _left(self, transaction, key):
        return (await transaction.get("stock", key, for_update=self.for_update))["left"]

    async def _sell(self, transaction, key, left):
        await transaction.update("stock", key, {"left": left - 1})


class CountOrders(DecrementStock):
    """Buyers write different rows, so only their reads conflict."""

    async def _left(self, transaction, key):
        return await super()._left(transaction, key) - len(await transaction.scan("orders", {"product": key}))

    async def _sell(self, transaction, key, left):
        await transaction.insert("orders", await transaction.nextval("orders"), {"product": key})
