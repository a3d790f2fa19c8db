"""A producer, and a consumer that books each message at least once, at most once, or exactly once."""

import asyncio

import sim


class PaymentApi(sim.Process):
    async def publish(self, value):
        await self.kafka("bus").send("payments", {"payment": value}, key=value)

    async def delivered(self):
        return [row["payment"] for row in (await self.postgres("db").scan("ledger")).values()]


class Bookkeeper(sim.Process):
    commits_first, deduplicates, check_s = False, False, 0.06

    async def main(self, message):
        if self.commits_first:
            await message.commit()
        await asyncio.sleep(self.check_s)
        async with self.postgres("db").transaction() as transaction:
            if not self.deduplicates or await transaction.insert("seen", message.key, {}, if_absent=True):
                await transaction.insert("ledger", await transaction.nextval("ledger"), message.value)
