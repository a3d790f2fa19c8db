"""Service discovery on etcd: a key under a lease, and a list that a watch keeps up to date."""

import asyncio

import sim

PREFIX = "/services/stock/"


class RegisteredServer(sim.Process):
    ttl_s = 10.0

    async def on_start(self):
        if not self.ttl_s:
            await self.etcd().put(PREFIX + self.name, self.name)
        else:
            self.every(0.1, self._stay_registered)  # starts again after any failure

    async def _stay_registered(self):
        lease = await self.etcd().lease(self.ttl_s)
        await self.etcd().put(PREFIX + self.name, self.name, lease=lease)
        while await lease.refresh():
            await asyncio.sleep(self.ttl_s / 3)

    async def main(self):
        return self.name


class WatchingClient(sim.Process):
    async def on_start(self):
        self.servers = {}
        self.every(0.1, self._follow)

    async def _follow(self):
        entries = await self.etcd().get_prefix(PREFIX)
        self.servers = {entry.key: entry.value for entry in entries}
        async for event in self.etcd().watch_prefix(PREFIX, entries.revision + 1):  # misses nothing since the read
            if event.type == "put":
                self.servers[event.key] = event.value
            else:
                del self.servers[event.key]

    async def main(self):
        if not self.servers:
            raise sim.CallError("no server")
        return await self.call(self.random.choice(list(self.servers.values())))
