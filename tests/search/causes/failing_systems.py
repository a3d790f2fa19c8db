"""A small system for each reason for which a request can fail, and the words that must name that reason."""

import asyncio
from pathlib import Path
from typing import NamedTuple

import sim
from sim.core.plugins import load_plugin

BASE = """
run: {duration: 8s, warmup: 0s, drain: 3s, replications: 1}
services: {app: {io: 1ms}, back: {io: 100ms}}
traffic: {users: {to: app, arrivals: poisson(25/s), timeout: 3s}}
"""


class Case(NamedTuple):
    words: str
    """A regular expression for the first sentence of `Why`, and for `Failed`."""
    changes: tuple[str, ...]


def case(words: str, *changes: str) -> Case:
    return Case(words, changes)


def steps(text: str) -> str:
    return f"services.app={{steps: [{text}]}}"


def define_plugins() -> None:
    """Define the classes of the cases. Each test forgets them."""
    load_plugin(Path(__file__).with_name("failing_handler.py"))

    class Raises(sim.Process):
        async def main(self):
            raise sim.CallError("[/bold] {0} {no}\nbalance")

    class Varies(sim.Process):
        async def main(self):
            raise sim.CallError({"left": self.random.randrange(99)})

    class Impatient(sim.Process):
        async def main(self):
            await asyncio.wait_for(self.call("back"), 0.01)

    class Catches(sim.Process):
        async def main(self):
            try:
                await self.call("back")
            except sim.CallError:
                raise sim.CallError("no fallback") from None

    class Forwards(sim.Process):
        async def main(self):
            await self.call("back")

    class Miscounts(sim.Process):
        async def main(self):
            await self.redis("kv").set("count", "many")
            await self.redis("kv").incr("count")

    class Writes(sim.Process):
        async def main(self):
            await self.redis("kv").set("count", 1)


DB = "stores.db={postgres: {replicas: 0}}"
POOL = "services.app.calls.db={timeout: 200ms, transport: {tcp: {max_connections: 1}}}"
KEYS = "traffic.users.key=uniform(100000)"
RETRIED = "traffic.users={to: app, arrivals: poisson(25/s), timeout: 50ms, retry: {attempts: 2, backoff: none}}"
SLOW = "services.app.io=300ms"
LOCK = "{{lock: {{store: db, key: {}, mode: exclusive, steps: [{}]}}}}"
ORDERS = [LOCK.format(first, "{io: 20ms}, " + LOCK.format(second, "{io: 1ms}")) for first, second in ("ab", "ba")]
CONTENDED = steps("{lock: {store: locks, key: k, wait: 50ms, steps: [{io: 300ms}]}}")
PAUSED = (
    "stores.locks=etcd",
    "services.app={instances: 2, steps: [{lock: {store: locks, key: k, lease: 2s, steps: "
    "[{io: 480ms}, {guard: {resource: ledger, fencing: true}}]}}]}",
    *("traffic.users.timeout=1min", "run.duration=200s"),
    "failures={" + ", ".join(f"gc{n}: {{at: {10.37 * n:.2f}s, pause: app-1, for: 5s}}" for n in range(1, 19)) + "}",
)
LONE_PRIMARY = (
    "stores.kv={redis: {replicas: 1, min_replicas_to_write: 1, min_replicas_max_lag: 1s}}",
    "failures.it={at: 1s, crash: kv-2}",
)

CASES = {
    "handler": case(
        r"ended in app with request.fail\(\) at failing_handler.py:\d+",
        "services.app={endpoints: {main: {behaviour: 'failing_handler:give_up'}}}",
    ),
    "exception": case(
        r"with CallError at failing_systems.py:\d+ \(“\[/bold] \{0} \{no} balance”\)", "services.app={process: raises}"
    ),
    "exception, varying": case(r"CallError at \S+ \(such as “\{\"left\": \d+}”\)", "services.app={process: varies}"),
    "exception, timeout": case(r"TimeoutError at failing_systems.py:\d+", "services.app={process: impatient}"),
    "exception, after a failed call": case(
        "ended in app .*no fallback", "services.app={process: catches}", "services.back.fail=100%"
    ),
    "exception, of a store": case(
        r"ResponseError at failing_systems.py:\d+ .*not an integer",
        "services.app={process: miscounts}",
        "stores.kv=redis",
    ),
    "rate_limit, below a process": case(
        "rejected by the rate limit of back",
        "services.app={process: forwards}",
        "services.back.limit={token_bucket: {rate: 1/s, burst: 1}}",
    ),
    "injected": case(
        "failed on arrival by a fault in back", steps("{call: back}"), "failures.x={at: 0s, errors: back}"
    ),
    "pool_timeout": case(
        "timed out in app waiting for a connection to db",
        *(DB, steps("{lock: {store: db, key: k, steps: [{io: 150ms}]}}"), POOL, KEYS),
    ),
    "pool_timeout, of a transaction": case(
        "timed out in app waiting for a connection to db",
        *(DB, steps("{transaction: {store: db, steps: [{io: 150ms}, {effect: order}]}}"), POOL),
    ),
    "lock_timeout": case(
        "timed out in app waiting for the lock k in db",
        *(DB, steps("{lock: {store: db, key: k, wait: 20ms, steps: [{io: 150ms}]}}")),
    ),
    "lock_timeout, in etcd": case("timed out in app waiting for the lock k in locks", "stores.locks=etcd", CONTENDED),
    **{
        f"lock_not_acquired, from {store}": case(
            "not acquire the lock k from locks", f"stores.locks={store}", CONTENDED
        )
        for store in ("redis", "redlock")  # their clients give up before a retry that would come too late
    },
    "mutex_timeout": case("waiting for the mutex k", steps("{mutex: {key: k, wait: 5ms, steps: [{io: 90ms}]}}")),
    "deadlock": case(
        "aborted in app by a deadlock in db",
        "stores.db={postgres: {replicas: 0, deadlock_timeout: 10ms}}",
        steps("{{choose: [{{weight: 50%, steps: [{}]}}, {{weight: 50%, steps: [{}]}}]}}".format(*ORDERS)),
    ),
    "conflict": case(
        "by an optimistic conflict in db",
        *(DB, steps("{lock: {store: db, key: k, mode: optimistic, attempts: 1, steps: [{io: 90ms}]}}")),
    ),
    "rate_limit, inside a transaction": case(
        "rejected by the rate limit of back",
        *(DB, KEYS, steps("{lock: {store: db, key: k, steps: [{call: back}]}}, {fail: 0.001%}")),
        "services.back.limit={token_bucket: {rate: 1/s, burst: 1}}",
    ),
    "lost_lease": case("lost their lease in locks while they waited", *PAUSED, "traffic.users.arrivals=constant(2/s)"),
    "fenced": case("lost the(ir)? lease", *PAUSED, "traffic.users.arrivals=constant(2/s)"),
    "standby": case(
        "rejected by a standby of app",
        *("stores.votes=etcd", "services.app={instances: 2, io: 1ms, leader_elected: {store: votes}}"),
    ),
    "duplicate": case(
        "as duplicates",
        *(DB, steps("{idempotent: {store: db, concurrent: reject, steps: [{io: 200ms}, {effect: order}]}}"), RETRIED),
    ),
    "barrier": case("their effect hold had been undone", steps("{undo: hold, barrier: true}, {effect: hold}")),
    "work_item": case(
        "by a channel worker of app",
        "services.app={steps: [{send: jobs, reply: true}], channels: {jobs: {buffer: 5}}, "
        "workers: {pool: {range: jobs, steps: [{fail: 50%}]}}}",
    ),
    "command_refused": case(
        r"refused by kv\S* \(“kv-1 is not a primary", "services.app={process: writes}", *LONE_PRIMARY
    ),
    "not_primary": case("that was not a working primary", steps("{call: kv.set}"), *LONE_PRIMARY),
    "store_full": case(
        "refused by kv because its memory was full",
        *(
            "stores.kv={redis: {memory: 2MB}}",
            steps("{call: back, cache: {shared: {in: kv, ttl: 1h}}}, {call: kv.set}"),
            KEYS,
        ),
        "services.back.response=100kB",
    ),
    "not_committed": case(
        "not confirmed by the leader of kv",
        *("stores.kv=etcd", steps("{call: kv.put}"), "failures.it={at: 1s, pause: [kv-2, kv-3]}"),
        *("traffic.users.timeout=20s", "run.drain=20s", "services.app.calls.kv={balance: pick_first}"),
    ),
    "too_few_replicas": case(
        "too few live replicas in kv",
        *("stores.kv={cassandra: {members: 3, write_consistency: all}}", steps("{call: kv.write}"), KEYS),
        *("failures.it={at: 0s, crash: kv-3}", "run.warmup=30s", "run.duration=35s"),
    ),
    "partition_throttled": case(
        "throttled by a partition of kv",
        *("stores.kv={cassandra: {partition_capacity: {writes: 2/s}}}", steps("{call: kv.write}")),
        "traffic.users.key=uniform(1)",
    ),
    "queue_full": case(
        "rejected by app because its queue was full", SLOW, "services.app.concurrency={threads: {workers: 1, queue: 1}}"
    ),
    "connection_limit": case(
        "refused by db: too many connections",
        "stores.db={postgres: {replicas: 0, max_connections: 2}}",
        *(steps("{lock: {store: db, key: k, steps: [{io: 300ms}]}}"), KEYS),
    ),
    "rate_limit, beside an idle queue": case(
        "rejected by the rate limit of app(?! or)",
        *(
            "services.app.limit={token_bucket: {rate: 5/s, burst: 1}}",
            "services.app.concurrency={threads: {workers: 9, queue: 9}}",
        ),
    ),
    "concurrency_limit": case(
        "by the concurrency limit of app(?! or)", SLOW, "services.app.limit={fixed: {concurrent: 1}}"
    ),
    "admission_control": case(
        r"by the admission control of app \(codel\)",
        *(SLOW, "services.app.limit=codel", "services.app.concurrency={threads: {workers: 1}}"),
    ),
    "breaker": case(
        "blocked before back by an open circuit breaker",
        *(steps("{call: back, breaker: gobreaker}"), "services.back.fail=100%"),
    ),
    "client_limit": case(
        "blocked before back by a bulkhead(?! or)",
        steps("{call: back, limit: {fixed: {concurrent: 1}}, breaker: {gobreaker: {failures: 1000}}}"),
    ),
    "disconnected": case(
        "found their client disconnected from app",
        "traffic.devices={to: app, arrivals: {closed: {users: 5, think: 1h}}, long_lived: {backoff: {initial: 60s}}}",
        "traffic.users.over=devices",
        "failures.deploy={restart: app-1, at: 2s, for: 100ms}",
    ),
    "function_limit": case("throttled by the function app", SLOW, "services.app.autoscale={lambda: {max: 1}}"),
    "out_of_memory": case(
        "app ran out of memory", SLOW, "services.app.memory={limit: 100MB, base: 50MB, per_request: 10MB}"
    ),
    "probe_restart": case(
        "a failed probe restarted app",
        "services.app={endpoints: {main: [{io: 300ms}], health: [{fail: 100%}]}, start: {boot: 1s}, "
        "liveness_probe: {period: 1s, failures: 1, endpoint: health}}",
        "traffic.users.to=app.main",
    ),
    "stopped": case("app was stopped", "failures.it={at: 2s, restart: app-1, graceful: true, for: 3s}"),
}
"""A case's name starts with the kind of its reason."""
