"""Small protocols with known guarantees."""

import sim
from sim.core.user_code import scenario_value

LAB = """
run: {duration: 3s, warmup: 0s, replications: 2}
network: {same_zone: {latency: 5ms}}
services: {kv: {instances: 3}}
traffic: {clients: {to: kv, arrivals: poisson(200/s), timeout: 300ms}}
"""


def lab(process, workload, changes=(), expect=""):
    given = {"services.kv.process": scenario_value(process), "traffic.clients.workload": scenario_value(workload)}
    return sim.load_text(LAB + (expect and f"expect: [{expect}]"), "lab.yaml", given | dict(changes))


class Replicated(sim.Process):
    """A primary with asynchronous backups."""

    local_reads = False
    syncs = True

    async def on_start(self):
        self.primary = self.members[0]

    async def write(self, key, value):
        if self.name != self.primary:
            return await self.call(self.primary, "write", key, value)
        self.disk[key] = value
        for backup in self.peers:
            self.send(backup, "replicate", key, value)
        if self.syncs:
            await self.disk.sync()
        return None

    async def cas(self, key, old, new):
        if self.name != self.primary:
            return await self.call(self.primary, "cas", key, old, new)
        if matches := self.disk.get(key) == old:
            await self.write(key, new)
        return matches

    async def replicate(self, key, value):
        self.disk[key] = value

    async def read(self, key):
        if self.local_reads or self.name == self.primary:
            return self.disk.get(key)
        return await self.call(self.primary, "read", key)


class Spreading(sim.Process):
    """Each instance sends its values to the others, so many times."""

    copies = 1
    sums = False

    async def on_start(self):
        self.values = []

    async def broadcast(self, value):
        self.values.append(value)
        for peer in self.peers * self.copies:
            self.send(peer, "deliver", value)

    add = broadcast

    async def deliver(self, value):
        self.values.append(value)

    async def read(self):
        return sum(self.values) if self.sums else self.values

    async def generate(self):
        self.values.append(None)
        return [self.name, len(self.values)]
