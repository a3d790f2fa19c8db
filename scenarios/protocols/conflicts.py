"""A counter with several leaders: a register in which the last write wins, or a CRDT.

Each leader confirms an update at once, and tells the others later.
"""

import sim


class Leader(sim.Process):
    """A replica that sends its whole state after each update, and again periodically in case that was lost."""

    repair_s = 1.0

    async def on_start(self):
        self.state = self.disk.get("state", self.initial)
        self.every(self.repair_s, self._publish)

    async def _publish(self):
        self.disk["state"] = state = self.state
        await self.disk.sync()
        for peer in self.peers:
            self.send(peer, "merge", state)


class LastWriteWins(Leader):
    """Of two totals, the one with the later timestamp survives. A slow clock makes even a later update lose."""

    initial = float("-inf"), "", 0  # the timestamp, the writer and the total

    async def add(self, amount):
        await self.merge((self.clock.wall(), self.name, self.state[2] + amount))
        await self._publish()

    async def merge(self, state):
        self.state = max(self.state, state)

    async def read(self):
        return self.state[2]


class GrowOnlyCounter(Leader):
    """Each leader has its own total. Merging takes the larger of each, so order and duplicates do not matter."""

    @property
    def initial(self):
        return dict.fromkeys(self.members, 0)

    async def add(self, amount):
        self.state = self.state | {self.name: self.state[self.name] + amount}
        await self._publish()

    async def merge(self, state):
        self.state = {leader: max(total, state[leader]) for leader, total in self.state.items()}

    async def read(self):
        return sum(self.state.values())
