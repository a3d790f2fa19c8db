"""Generate a call tree with one planted change, and say in which row of the breakdown that change must appear."""

import asyncio
from collections.abc import Callable
from copy import deepcopy
from dataclasses import dataclass, field

import numpy as np

import sim
from sim.model.reporting import waits

RATE_PER_S = 50
NOT_PLANTED = {
    waits.OTHER: "no step has it",
    waits.BACKGROUND: "it is the part of a job's time before its path was followed",
}


@dataclass
class Planted:
    """A system, and a copy of it that a plant changes at the service `target`."""

    before: dict
    target: str
    size_ms: int
    place: str
    selection: dict = field(default_factory=dict)
    changes: dict = field(default_factory=dict)

    @property
    def service(self) -> dict:
        return self.before["services"][self.target]

    @property
    def caller(self) -> str:
        return next(name for name, one in self.before["services"].items() if self.target in one.get("calls", ()))

    @property
    def policy(self) -> dict:
        return self.before["services"][self.caller]["calls"][self.target]

    @property
    def size(self) -> str:
        return f"{self.size_ms}ms"

    def place_in_one_zone(self) -> None:
        """Name the zone of each service, since one without a zone would follow the target to another."""
        for service in self.before["services"].values():
            service["zone"] = "near"

    def change(self, key: str, value: object) -> None:
        self.changes[f"services.{self.target}.{key}"] = value

    def change_policy(self, key: str, value: object) -> None:
        self.changes[f"services.{self.caller}.calls.{self.target}.{key}"] = value

    def add_step(self, before: dict, after: dict | None = None) -> None:
        self.change("steps", [*deepcopy(self.service["steps"]), after or before])
        self.service["steps"].append(before)


PLANTS: dict[str, tuple[str, Callable[[Planted], None]]] = {}


def plant(activity: str):
    def register(function):
        PLANTS[function.__name__] = activity, function
        return function

    return register


# At 50 requests/s, one server that needs 15 ms for each is 75 % busy, and requests wait for 20 to 45 ms.
BUSY = "exponential(15ms)"


@plant(waits.COMPUTING)
def more_work(system: Planted) -> None:
    system.add_step({"cpu": "1ms"}, {"cpu": system.size})


@plant(waits.CORE)
def fewer_cores(system: Planted) -> None:
    system.service.update(instances=1, steps=[{"cpu": BUSY}])
    system.change("cores", 1)


@plant(waits.CORE)
def cpu_wait(system: Planted) -> None:
    system.service.update(cores=2, concurrency={"threads": {"workers": 16}}, steps=[{"cpu": "10ms"}])
    system.change("cpu_wait", "100%")


@plant(waits.IO)
def slower_io(system: Planted) -> None:
    system.add_step({"io": "1ms"}, {"io": f"exponential({system.size})"})


@plant(waits.DISK)
def shared_disk(system: Planted) -> None:
    system.before["nodes"] = {"disks": {"count": 4, "cores": 8, "disk": {"access": BUSY}}}
    system.service.update(instances=4, nodes="disks")
    del system.service["cores"]
    system.add_step({"disk": "4kB"})
    system.changes["nodes.disks.count"] = 1


@plant(waits.NETWORK)
def distant_zone(system: Planted) -> None:
    system.before["network"]["across_zones"] = {"latency": system.size}
    system.place_in_one_zone()
    system.change("zone", "far")


def _download(system: Planted, size: str, transport: object = "ideal", **link: str) -> None:
    """Let the target answer from another zone, to which nothing else is sent."""
    system.before["network"]["across_zones"] = {"latency": "5ms", **link}
    system.place_in_one_zone()
    system.service.update(zone="far", response=size)
    system.policy["transport"] = transport


@plant(waits.NETWORK)
def narrower_link(system: Planted) -> None:
    _download(system, "10kB", bandwidth="1Gbps")
    system.changes["network.across_zones.bandwidth"] = "5Mbps"


@plant(waits.NETWORK)
def throttled_call(system: Planted) -> None:
    _download(system, "10kB")
    system.change_policy("bandwidth", f"{80_000 // system.size_ms}kbps")


@plant(waits.NETWORK)
def smaller_receive_window(system: Planted) -> None:
    _download(system, "60kB", {"tcp": {"receive_window": "1MB"}})
    system.change_policy("transport.tcp.receive_window", "12kB")


@plant(waits.NETWORK)
def smaller_initial_window(system: Planted) -> None:
    _download(system, "60kB", {"tcp": {"max_idle": 0, "initial_window": 50}})
    system.change_policy("transport.tcp.initial_window", 2)


@plant(waits.NETWORK)
def lossy_link(system: Planted) -> None:
    _download(system, "1kB", "tcp")
    system.changes["network.across_zones.loss"] = "5%"


@plant(waits.NETWORK)
def lossy_download(system: Planted) -> None:
    _download(system, "300kB", bandwidth="10Gbps")
    system.changes["network.across_zones.loss"] = "0.5%"


@plant(waits.CONNECTION)
def shorter_accept_queue(system: Planted) -> None:
    system.service.update(instances=1, cores=1, accept_cpu="8ms", backlog=500)
    system.policy["transport"] = {"tcp": {"max_idle": 0}}
    system.change("backlog", 1)


@plant(waits.CONNECTION)
def slower_accept(system: Planted) -> None:
    system.service["accept_cpu"] = "1ms"
    system.policy["transport"] = {"tcp": {"max_idle": 0}}
    system.change("accept_cpu", system.size)


@plant(waits.NO_RESPONSE)
def lost_messages(system: Planted) -> None:
    system.before["network"]["across_zones"] = {"latency": "0.5ms"}
    system.place_in_one_zone()
    system.service["zone"] = "far"
    system.policy.update(transport="udp", timeout="300ms", retry={"attempts": 5, "backoff": {"initial": "1ms"}})
    system.changes["network.across_zones.loss"] = "5%"


@plant(waits.BACKOFF)
def longer_backoff(system: Planted) -> None:
    system.add_step({"fail": "20%"})
    system.policy["retry"] = {"attempts": 5, "on": ["error"], "backoff": {"initial": "1ms"}}
    system.change_policy("retry.backoff", {"initial": f"{8 * system.size_ms}ms", "max": "10s"})


@plant(waits.WORKER)
def fewer_workers(system: Planted) -> None:
    system.service.update(instances=1, steps=[{"io": BUSY}], concurrency={"threads": {"workers": 8}})
    system.change("concurrency.threads.workers", 1)


@plant(waits.CONNECTION)
def smaller_connection_pool(system: Planted) -> None:
    system.before["services"][system.caller]["instances"] = 1
    system.service.update(instances=1, steps=[{"io": BUSY}])
    system.policy["transport"] = {"tcp": {"max_connections": 8}}
    system.change_policy("transport.tcp.max_connections", 1)


@plant(waits.CONNECTION)
def smaller_database_pool(system: Planted) -> None:
    system.before["stores"] = {"db": {"postgres": {"pgbouncer": {"pool_mode": "transaction", "default_pool_size": 8}}}}
    system.add_step({"lock": {"store": "db", "key": "stock", "steps": [{"io": "exponential(12ms)"}]}})
    system.changes["stores.db.postgres.pgbouncer.default_pool_size"], system.place = 1, "db"


@plant(waits.LIMIT)
def tighter_bulkhead(system: Planted) -> None:
    system.before["services"][system.caller]["instances"] = 1
    system.service["steps"] = [{"io": BUSY}]
    system.change_policy("limit", {"fixed": {"concurrent": 1, "queue": 500}})


@plant(waits.LIMIT)
def leaky_bucket(system: Planted) -> None:
    system.service["instances"] = 1
    system.change("limit", {"leaky_bucket": {"rate": "62/s", "burst": 500}})


@plant(waits.LOCK)
def new_mutex(system: Planted) -> None:
    system.service["instances"] = 1
    system.add_step({"io": BUSY}, {"mutex": {"key": "index", "steps": [{"io": BUSY}]}})


@plant(waits.LOCK)
def fewer_rows(system: Planted) -> None:
    system.before["stores"], system.place = {"db": "postgres"}, "db"
    lock = {"store": "db", "key": "stock", "steps": [{"io": "exponential(12ms)"}]}
    system.add_step({"lock": lock}, {"lock": lock | {"rows": 1}})


@plant(waits.LOCK)
def global_etcd_lock(system: Planted) -> None:
    system.before["stores"], system.place = {"locks": "etcd"}, "locks"
    lock = {"store": "locks", "key": "stock", "steps": [{"io": "exponential(12ms)"}]}
    system.add_step({"lock": lock | {"mode": "row"}}, {"lock": lock})


@plant(waits.QUEUE)
def smaller_prefetch(system: Planted) -> None:
    system.before["stores"] = {"bus": {"rabbitmq": {"queues": {"jobs": {}}}}}
    system.before["services"]["worker"] = {"io": BUSY, "consume": {"bus.jobs": {"prefetch": 8}}}
    system.add_step({"publish": "bus.jobs"})
    system.changes["services.worker.consume"] = {"bus.jobs": {"prefetch": 1}}
    system.place, system.selection = "worker", {"flow": "worker.main"}


@plant(waits.QUEUE)
def fewer_goroutines(system: Planted) -> None:
    workers = {"pool": {"count": 8, "range": "jobs", "steps": [{"io": BUSY}]}}
    system.service.update(instances=1, channels={"jobs": {"buffer": 500}}, workers=workers)
    system.add_step({"send": "jobs", "reply": True})
    system.change("workers.pool.count", 1)


@plant(waits.BATCH)
def longer_batch_wait(system: Planted) -> None:
    system.service["batch"] = {"size": 500, "wait": "1ms", "takes": "1ms"}
    system.change("batch.wait", system.size)


@plant(waits.COLD_START)
def slower_cold_start(system: Planted) -> None:
    function = {"autoscale": {"lambda": {"max": 500}}, "start": {"boot": "10ms"}, "steps": system.service["steps"]}
    system.before["services"][system.target] = function
    system.before["run"]["warmup"] = "0s"
    system.change("start.boot", f"{30 * system.size_ms}ms")


@plant(waits.SHARED_RESULT)
def slower_shared_fill(system: Planted) -> None:
    system.before["traffic"]["users"]["key"] = "uniform(1)"
    system.before["services"][system.caller]["instances"] = 1
    system.policy["cache"] = {"local": {"entries": 10, "ttl": "50ms"}}
    system.add_step({"io": "100ms"}, {"io": f"{100 + 4 * system.size_ms}ms"})


@plant(waits.COMMIT)
def synchronous_replica(system: Planted) -> None:
    system.before["stores"], system.place = {"db": {"postgres": {"lag": system.size}}}, "db"
    system.add_step({"call": "db.write"})
    system.changes["stores.db.postgres.synchronous"] = "remote_apply"


@plant(waits.STORE)
def resharding(system: Planted) -> None:
    system.service["shards"] = {"count": 2, "by": "directory"}
    reshard = {"shards": 3, "data": "10MB", "pause": f"{100 * system.size_ms}ms"}
    system.changes["rollouts"] = {"split": {"at": "5s", "service": system.target, "reshard": reshard}}


class SeatHolder(sim.Process):
    seats, delay_s = 8, 0.0

    async def main(self):
        async with self.resource("licences", "seats").hold():
            await asyncio.sleep(0.016)
        await asyncio.sleep(self.delay_s)


def _run_process(system: Planted, **changed: object) -> None:
    system.before["services"][system.target] = {"process": "seat_holder"}
    system.change("process", {"seat_holder": changed})


@plant(waits.RESOURCE)
def fewer_licences(system: Planted) -> None:
    _run_process(system, seats=1)


@plant(waits.CODE)
def longer_sleep(system: Planted) -> None:
    _run_process(system, delay=system.size)


@plant(waits.PAUSED)
def long_pause(system: Planted) -> None:
    system.service["instances"] = 1
    system.changes["failures"] = {"gc": {"pause": system.target, "at": "8s", "for": f"{30 * system.size_ms}ms"}}


def call_tree(rng: np.random.Generator) -> dict:
    """Return four to eight services, each of which calls its children one after another or all at once."""
    names = [f"s{number}" for number in range(rng.integers(4, 9))]
    parents = {name: names[rng.integers(number)] for number, name in enumerate(names) if number}
    services = {}
    for name in names:
        calls = [{"call": child} for child, parent in parents.items() if parent == name]
        own = [{"cpu": f"exponential({rng.integers(1, 4)}ms)"}, {"io": f"exponential({rng.integers(1, 6)}ms)"}]
        steps = [*own, *([{"parallel": calls}] if calls[1:] and rng.random() < 0.4 else calls)]
        policies = {call["call"]: {} for call in calls}
        services[name] = {"instances": int(rng.integers(1, 4)), "cores": 8, "steps": steps, "calls": policies}
    return {
        "run": {"duration": "20s", "warmup": "2s", "replications": 2},
        "network": {"same_zone": {"latency": "0.25ms"}},
        "services": services,
        "traffic": {"users": {"to": "s0", "arrivals": f"poisson({RATE_PER_S}/s)", "key": "uniform(1000)"}},
    }


# These changes make requests fail, so they appear among the failures and have no activity.


def more_errors(system: Planted) -> None:
    system.add_step({"fail": "0.2%"}, {"fail": f"{system.size_ms // 4}%"})


def shorter_timeout(system: Planted) -> None:
    system.add_step({"io": f"exponential({system.size})"})
    system.change_policy("timeout", f"{3 * system.size_ms}ms")


def rejecting_limit(system: Planted) -> None:
    system.before["services"][system.caller]["instances"] = 1
    system.add_step({"io": BUSY})
    system.change_policy("limit", {"fixed": {"concurrent": 2}})


def crashed_instance(system: Planted) -> None:
    system.changes["failures"] = {"crash": {"crash": f"{system.target}-1", "at": "8s", "for": "5s"}}


CHANGES = {name: change for name, (_, change) in PLANTS.items()}
CHANGES |= {change.__name__: change for change in (more_errors, shorter_timeout, rejecting_limit, crashed_instance)}


def planted_system(seed: int, name: str = "") -> tuple[str, Planted]:
    """Return the name of a plant and its system. Without a name, consecutive seeds go through all of `PLANTS`."""
    rng, name = np.random.default_rng(seed), name or list(PLANTS)[seed % len(PLANTS)]
    tree = call_tree(rng)
    target = str(rng.choice([name for name, service in tree["services"].items() if not service["calls"]]))
    system = Planted(tree, target, int(rng.integers(20, 60)), place=target)
    CHANGES[name](system)
    return name, system
