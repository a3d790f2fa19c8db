"""Applications with one well-known bug each, and runs that trigger it amid unrelated keys and background work."""

import asyncio

import sim
from sim.workloads import Counter, Delivery, KeyValue, Mutex, UniqueIds, Workload


class Noisy(sim.Process):
    """The names of all unrelated keys contain `noise`."""

    async def on_start(self):
        self._cache, self._db = self.memcached("cache"), self.postgres("db")
        self.every(0.7, self._report)

    async def _report(self):
        await self._cache.set(f"noise:{self.random.randrange(9)}", self.now, exptime=1)
        await self._db.put("noise", self.name, {"seen": await self._cache.get("noise:7")})

    async def _count(self):
        await self._cache.get("noise-flags")
        await self._cache.set("noise-last-request", self.now)


class StaleFill(Noisy):
    async def read(self, key):
        await self._count()
        if cached := await self._cache.get(f"price:{key}"):
            return int(cached)
        if row := await self._db.get("prices", key):
            await asyncio.sleep(0.1)
            await self._cache.set(f"price:{key}", row["cents"])
        return row and row["cents"]

    async def write(self, key, value):
        await self._count()
        await self._db.put("prices", key, {"cents": value})
        await self._cache.delete(f"price:{key}")


class ExpiringLock(Noisy):
    async def exclusive(self, key):
        await self._count()
        while not await self.acquire():
            await asyncio.sleep(0.1)
        start_s = self.now
        await asyncio.sleep(0.2)
        return start_s, self.now

    async def acquire(self):
        return await self._cache.add("lock", self.name, exptime=2)


class ExpiringSession(ExpiringLock):
    async def acquire(self):
        session = await self.consul("consul").session(ttl=10, lock_delay=0)
        return await self.consul("consul").put("lock", self.name, acquire=session)


class UnfencedWrite(Noisy):
    async def add(self, amount):
        async with self.etcd("etcd").lock("total", ttl=2):
            total = await self.read()
            await asyncio.sleep(0.2)
            await self._db.put("totals", "all", {"sum": total + amount})

    async def read(self):
        return (await self._db.get("totals", "all") or {"sum": 0})["sum"]


class EvictedCounter(Noisy):
    async def generate(self):
        last = int(await self._cache.get("last-id") or 0)
        await self._cache.set("last-id", f"{last + 1:<100000}")
        return last + 1

    async def _report(self):
        for number in range(60):
            await self._cache.set(f"noise{number:02}", "x" * 100_000)


class ReplicatedCounter(Noisy):
    async def generate(self):
        await self._count()
        return await self.redis("ids").incr("last-id")


class ReplicatedRow(Noisy):
    async def generate(self):
        last = (await self.postgres("ids").get("ids", "last") or {"id": 0})["id"]
        await self.postgres("ids").put("ids", "last", {"id": last + 1})
        return last + 1


class ListsThenWatches(Noisy):
    async def on_start(self):
        await super().on_start()
        self.routes = {entry.key: entry.value for entry in await self.etcd("etcd").get_prefix("/routes/")}
        await asyncio.sleep(1)
        async for event in self.etcd("etcd").watch_prefix("/routes/"):
            self.routes[event.key] = event.value

    async def write(self, key, value):
        await self.etcd("etcd").put(f"/routes/{key}", value)

    async def read(self, key):
        return int(self.routes.get(f"/routes/{key}", 0)) or None


class Publisher(Noisy):
    async def publish(self, value):
        await self._count()
        await self.call("bus", "jobs", {"job": value})

    async def delivered(self):
        return [row["job"] for row in (await self._db.scan("done")).values()]


class Worker(sim.Process):
    acknowledges_first = False

    async def main(self, message):
        if self.acknowledges_first:
            await message.ack()
        await asyncio.sleep(0.2)
        await self.postgres("db").insert("done", await self.postgres("db").nextval("done"), message.value)


class JobTable(Noisy):
    async def on_start(self):
        await super().on_start()
        self.every(0.1, self._work)

    async def _work(self):
        async with self._db.transaction() as transaction:
            for job in await transaction.scan("jobs", limit=1):
                await self.call("mailer", "deliver", job)
                await transaction.delete("jobs", job)

    async def publish(self, value):
        await self._db.put("jobs", value, {})

    async def delivered(self):
        return await self.call("mailer", "sent")


class Mailer(sim.Process):
    async def on_start(self):
        self._sent = []

    async def deliver(self, job):
        await asyncio.sleep(0.2)
        self._sent.append(job)

    async def sent(self):
        return self._sent


class WriteSkew(Noisy):
    async def leave(self, doctor):
        await self._count()
        async with self._db.transaction("repeatable_read") as transaction:
            if len(await transaction.scan("doctors", lambda row: row["on_call"])) > 1:
                await asyncio.sleep(0.1)
                await transaction.update("doctors", doctor, {"on_call": False})


class Doctors(Workload):
    def mix(self):
        return {"leave": 1}

    def invariant_covered(self, processes):
        assert any(row["on_call"] for row in self.stored("db", "doctors").values()), "nobody is on call"


def scenario(process, workload, stores=None, fault=None, duration_s=6, **services):
    return {
        "run": {"duration": f"{duration_s}s", "warmup": "0s", "replications": 1},
        "network": {"same_zone": {"latency": "1ms"}},
        "stores": {"cache": "memcached", "db": "postgres"} | (stores or {}),
        "services": {"app": {"instances": 2, "process": process}} | services,
        "traffic": {"users": {"to": "app", "arrivals": "poisson(5/s)", "timeout": "60s", "workload": workload}},
        "failures": {"fault": fault} if fault else {},
    }


def pause(seconds, instance="app-1"):
    return {"at": "1.1s", "pause": instance, "for": f"{seconds}s"}


def queued(broker, worker, fault, **consume):
    workload = Delivery(script="0.3s c2 publish(88); 1s c1 publish(7); 5s c2 publish(99)", settle="15s")
    service = {"process": worker, "consume": {"bus.jobs": consume}}
    return scenario(Publisher, workload, {"bus": broker}, fault, worker=service)


def failing_over(process, store):
    """The primary takes a write while it is cut off from its replicas, and then crashes."""
    workload = UniqueIds(script="0.5s c1 generate(); 1.2s c1 generate(); 59s c1 generate()")
    cut = {"at": "1s", "partition": [{"node": "data-1"}, {"node": ["data-2", "data-3"]}], "for": "1s"}
    stores = {"ids": {store: {"replicas": 2, "nodes": "data"}}}
    failures = {"cut": cut, "crash": {"at": "1.5s", "crash": "ids-1"}}
    return scenario(process, workload, stores, duration_s=60) | {"nodes": {"data": {"count": 3}}, "failures": failures}


CRASH = {"at": "1.1s", "crash": "worker-1", "for": "0.5s"}
KAFKA = {"kafka": {"topics": {"jobs": {"partitions": 1}}}}
FILL = "0.5s c1 write(7, 1); 0.6s c3 write(88, 3); 1s c2 read(7); 1.05s c1 write(7, 2); 1.5s c3 read(88); 2s c1 read(7)"
ON_CALL = {"doctors": {"alice": {"on_call": True}, "bob": {"on_call": True}}}
BUGS = {
    "stale fill": scenario(StaleFill, KeyValue(script=FILL)),
    "expired key": scenario(
        ExpiringLock, Mutex(script="1s c1@app-1 exclusive(0); 1.2s c2@app-2 exclusive(0)"), fault=pause(3)
    ),
    "expired session": scenario(
        ExpiringSession,
        Mutex(script="1s c1@app-1 exclusive(0); 23s c2@app-2 exclusive(0)"),
        {"consul": "consul"},
        pause(25),
        30,
    ),
    "expired lease": scenario(
        UnfencedWrite, Counter(script="1s c1@app-1 add(1); 1.2s c2@app-2 add(2)"), {"etcd": "etcd"}, pause(4)
    ),
    "eviction": scenario(
        EvictedCounter,
        UniqueIds(script="1s c1 generate(); 3s c1 generate()"),
        {"cache": {"memcached": {"memory": "4MiB"}}},
    ),
    "restart": scenario(
        ReplicatedCounter,
        UniqueIds(script="1s c1 generate(); 5s c1 generate()"),
        {"ids": "redis"},
        CRASH | {"crash": "ids-1"},
    ),
    "redis failover": failing_over(ReplicatedCounter, "redis"),
    "postgres failover": failing_over(ReplicatedRow, "postgres"),
    "job table": scenario(JobTable, Delivery(script="1s c1 publish(7)"), mailer={"process": Mailer}),
    "watch gap": scenario(
        ListsThenWatches, KeyValue(script="0.5s c1 write(7, 1); 2s c2 write(88, 2); 3s c1 read(7)"), {"etcd": "etcd"}
    ),
    "late watch": scenario(
        ListsThenWatches,
        KeyValue(script="2s c1@app-1 write(7, 1); 3s c1@app-1 write(7, 2); 3.1s c1@app-2 read(7)"),
        {"etcd": "etcd"},
        {"at": "2.5s", "latency": "1s", "from": {"service": "etcd"}, "to": {"node": "app-host-2"}, "for": "2s"},
    ),
    "early ack": queued({"rabbitmq": {"queues": {"jobs": {}}}}, Worker(acknowledges_first=True), CRASH),
    "early commit": queued(KAFKA, Worker, CRASH, commit="before", session_timeout="6s"),
    "visibility timeout": queued(
        {"sqs": {"queues": {"jobs": {"visibility_timeout": "1s"}}}}, Worker, pause(2, "worker-1"), consumers=2
    ),
    "write skew": scenario(
        WriteSkew,
        Doctors(script="1s c1 leave('alice'); 1.05s c2 leave('bob')"),
        {"db": {"postgres": {"data": ON_CALL}}},
    ),
}
