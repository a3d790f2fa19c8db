"""The Python code of the features that need some."""

import sim


def forward(request):
    yield request.cpu(0.001)
    if (yield request.call("api.main")) != "ok":
        request.fail()


class PairsCaller(sim.Process):
    async def main(self):
        await self.call("api", "main")

    async def health(self):
        pass


class PairsWorker(sim.Process):
    """Uses the clock, calls and messages, so that their faults show.

    It accepts the operations of every workload, but keeps none of their guarantees.
    """

    async def main(self, size=1):
        async with self.resource("licences", 100_000).hold():
            await self.cpu(0.001 * size + abs(self.clock.wall() - self.now) / 1000)
        self.send(self.name, "note")
        with self.waiting("back"):
            await self.call("back", "main")

    async def note(self):
        pass

    async def generate(self):
        return f"{self.name} {self.now}"

    async def write(self, key, value):
        self.disk[key] = value

    async def add(self, amount):
        self.disk[None] = self.disk.get(None, 0) + amount

    async def broadcast(self, value):
        self.disk[None] = [*self.disk.get(None, []), value]

    async def publish(self, value):
        await self.broadcast(value)

    async def delivered(self):
        return self.disk.get(None, [])

    async def transact(self, steps):
        await self.cpu(0.001)
        raise sim.CallError("aborted", is_definite=True)

    async def transfer(self, source, target, amount):
        await self.transact([])

    async def balances(self):
        await self.transact([])

    async def servers(self):
        return self.members

    async def buy(self, key):
        return False

    async def exclusive(self, key):
        return self.now, self.now

    async def read(self, key=None):
        if key is None and key not in self.disk:
            raise sim.CallError("no value yet", is_definite=True)
        return self.disk.get(key)


class PairsSuccessor(PairsWorker):
    async def note(self):
        await self.cpu(0.001)
