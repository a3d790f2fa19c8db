"""Two ways to bring each value to every member: flooding and gossip."""

import sim


class Flooding(sim.Process):
    """Passes each new value on to all neighbours but the one that it came from. Nothing is ever sent again."""

    columns = 4

    async def on_start(self):
        place = {name: divmod(number, self.columns) for number, name in enumerate(self.members)}
        row, column = place[self.name]
        self.neighbours = [name for name, (y, x) in place.items() if abs(y - row) + abs(x - column) == 1]

    async def broadcast(self, value):
        if value not in self.disk:
            self.disk[value] = True
            for neighbour in self.neighbours:
                if neighbour != self.sender:
                    self.send(neighbour, "broadcast", value)
        await self.disk.sync()

    async def read(self):
        return list(self.disk)


class Gossip(sim.Process):
    """Exchanges all values with a random peer in each round, so the messages do not grow with the values."""

    round_s = 0.2

    async def on_start(self):
        self.every(self.round_s, self._gossip)

    async def _gossip(self):
        peer = self.random.choice(self.peers)
        await self.exchange(await self.call(peer, "exchange", list(self.disk), timeout=self.round_s))

    async def exchange(self, values):
        """Keep the given values, and return those that they lack."""
        for value in sorted(set(values) - set(self.disk)):
            self.disk[value] = True
        await self.disk.sync()
        return sorted(set(self.disk) - set(values))

    async def broadcast(self, value):
        await self.exchange([value])

    async def read(self):
        return list(self.disk)
