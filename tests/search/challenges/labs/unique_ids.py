"""An ID is the server's name, the number of its start, and a counter."""

import asyncio

import sim


class Node(sim.Process):
    async def on_start(self):
        self.count = 0
        self.disk["starts"] = self.disk.get("starts", 0) + 1
        self.saved = asyncio.ensure_future(self.disk.sync())

    async def generate(self):
        await self.saved
        self.count += 1
        return self.name, self.disk["starts"], self.count
