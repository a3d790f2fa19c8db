"""Primary-backup and chain replication. Both are linearizable, and neither can write while a replica is down.

A client asks any instance, which acts for it.
"""

import asyncio

import sim


class Replica(sim.Process):
    """What both protocols share: the first member orders the writes, and each member keeps the newest of each key."""

    timeout_s = 0.5

    async def on_start(self):
        self.visible = dict(self.disk)
        self.waiting = {}

    async def lookup(self, key):
        return self.visible.get(key, (0, None))[1]

    def _version(self, write_id):
        """Return the position of a write. A duplicated message keeps its position, and so cannot undo later writes."""
        return self.disk.setdefault(("version", write_id), len(self.disk) + 1)

    async def store(self, key, version, value):
        if version > self.disk.get(key, (0, None))[0]:
            self.disk[key] = version, value
        await self.disk.sync()

    def _show(self, key, version, value):
        if version > self.visible.get(key, (0, None))[0]:
            self.visible[key] = version, value


class PrimaryBackup(Replica):
    """The primary sends each write to all backups at once: four one-way delays, however many there are."""

    async def read(self, key):
        return await self.call(self.members[0], "lookup", key, timeout=self.timeout_s)

    async def write(self, key, value):
        await self.call(self.members[0], "commit", self.random.getrandbits(48), key, value, timeout=self.timeout_s)

    async def commit(self, write_id, key, value):
        version = self._version(write_id)
        await self.store(key, version, value)
        await asyncio.gather(*(self._copy_to(backup, key, version, value) for backup in self.peers))
        self._show(key, version, value)

    async def _copy_to(self, backup, key, version, value):
        await self.call(backup, "store", key, version, value, timeout=self.timeout_s)


class Chain(Replica):
    """A write passes from the head to the tail, which confirms it and serves the reads: n + 1 one-way delays."""

    async def read(self, key):
        return await self.call(self.members[-1], "lookup", key, timeout=self.timeout_s)

    async def write(self, key, value):
        write_id = self.random.getrandbits(48)
        self.waiting[write_id] = confirmed = asyncio.Event()
        self.send(self.members[0], "propagate", self.name, write_id, key, value)
        try:
            await asyncio.wait_for(confirmed.wait(), self.timeout_s)
        finally:
            del self.waiting[write_id]

    async def propagate(self, origin, write_id, key, value, version=None):
        version = version or self._version(write_id)
        await self.store(key, version, value)
        self._show(key, version, value)
        if self.name == self.members[-1]:
            self.send(origin, "confirm", write_id)
        else:
            successor = self.members[self.members.index(self.name) + 1]
            self.send(successor, "propagate", origin, write_id, key, value, version)

    async def confirm(self, write_id):
        if write_id in self.waiting:
            self.waiting[write_id].set()
