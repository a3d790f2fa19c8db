"""Reads and writes both ask a majority for the newest version, and then store a version at a majority."""

import asyncio
from contextlib import suppress

import sim


class Node(sim.Process):
    async def write(self, key, value):
        counter, _ = max(await self._majority("get", key))
        await self._majority("put", key, (counter + 1, value))  # the value breaks ties

    async def read(self, key):
        newest = max(await self._majority("get", key))
        await self._majority("put", key, newest)
        return newest[1]

    async def get(self, key):
        return self.disk.get(key, (0, None))

    async def put(self, key, entry):
        self.disk[key] = max(entry, await self.get(key))
        await self.disk.sync()

    async def _majority(self, endpoint, *args):
        own = await getattr(self, endpoint)(*args)
        for reply in asyncio.as_completed([self.call(peer, endpoint, *args, timeout=0.4) for peer in self.peers]):
            with suppress(sim.CallError):
                return own, await reply
        raise sim.CallError("no majority")
