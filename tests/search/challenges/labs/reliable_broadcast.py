"""Each server regularly sends all its values to the next peer in turn."""

import sim


class Node(sim.Process):
    async def on_start(self):
        self.turn = self.members.index(self.name)
        self.values = set(self.disk)
        self.every(0.2, self._gossip)

    def _gossip(self):
        self.turn += 1
        self.send(self.peers[self.turn % len(self.peers)], "learn", sorted(self.values))

    async def broadcast(self, value):
        self.values.add(value)
        self.disk[value] = True
        await self.disk.sync()

    async def learn(self, values):
        self.values.update(values)

    async def read(self):
        return sorted(self.values)
