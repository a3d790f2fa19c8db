"""Small systems that each have one limit on throughput, with a second traffic class that bypasses it."""

from textwrap import dedent
from typing import NamedTuple

import sim


class LimitCase(NamedTuple):
    kind: str
    users_per_s: float
    """The rate of `users` at which the limit is reached, which follows from the settings."""
    services: str
    rest: str = ""
    users: str = ""

    @property
    def saturation_per_s(self) -> float:
        """The saturation load of both traffic classes together."""
        return 2.0 * self.users_per_s

    def scenario(self, load: float, requests: int = 2000) -> sim.Scenario:
        """Return the system at a multiple of its saturation load, for about `requests` at that load."""
        arrivals, length_s = f"arrivals: poisson({load * self.users_per_s}/s)", round(requests / self.users_per_s)
        text = f"""
        scenario: limit
        run: {{duration: {length_s + 5}s, warmup: 5s, replications: 1, drain: 1s}}
        services: {{{self.services}, static: {{io: 1ms}}}}
        traffic:
          users: {{to: web, {arrivals}, {self.users}}}
          browsers: {{to: static, {arrivals}}}
        """
        return sim.load_text(dedent(text) + self.rest, "limit.yaml")


def _api(settings: str, calls: str = "", steps: str = "{call: api}") -> str:
    return f"web: {{steps: [{steps}], calls: {{api: {{{calls}}}}}}}, api: {{{settings}}}"


def _lock(settings: str, web: str = "") -> str:
    return f"web: {{steps: [{{lock: {{store: db, key: seats, {settings}}}}}], {web}}}"


HOT = "key: {hot: {keys: 1000, few: 1, share: 50%}}"
BUCKET = "io: 1ms, limit: {token_bucket: {rate: 100/s, burst: 20}}"
POSTGRES = "stores: {db: {postgres: {replicas: 0, %s}}}"
WRITES = "web: {steps: [{call: db.write}]}"
PUBLISHER = "web: {steps: [{publish: mq.jobs}]}, worker: {io: 20ms, %s}"
KAFKA = "stores: {mq: {kafka: {topics: {jobs: {partitions: %d}}}}}"
CHANNEL = "channels: {work: {buffer: 20}}, workers: {pool: {count: 2, range: work, steps: [{io: 20ms}]}}"
POOLER = "pgbouncer: {pool_mode: transaction, default_pool_size: 4, max_client_conn: 5000}"

CASES = {
    "cores": LimitCase("cpu", 100, _api("cpu: 10ms")),
    "CPU quota": LimitCase("cpu", 50, _api("nodes: box, cpu: 10ms, cores: {limit: 500m}"), "nodes: {box: {cores: 4}}"),
    "event loop": LimitCase(
        "cpu", 100, _api("nodes: box, cpu: 10ms, concurrency: event_loop"), "nodes: {box: {cores: 4}}"
    ),
    "event loop with spare cores": LimitCase("cpu", 100, _api("cores: 4, cpu: 10ms, concurrency: event_loop")),
    "interpreter lock": LimitCase(
        "cpu", 100, _api("cores: 8, cpu: 10ms, scheduler: cpython, concurrency: {threads: {workers: 16}}")
    ),
    "local ports": LimitCase(
        "ports", 100, _api("io: 1ms", "transport: {tcp: {max_idle: 0, local_ports: 200, time_wait: 2s}}")
    ),
    "GOMAXPROCS": LimitCase("cpu", 200, _api("cores: 8, cpu: 10ms, scheduler: {go: {gomaxprocs: 2}}")),
    "single-threaded store": LimitCase(
        "workers",
        100,
        "web: {steps: [{call: db.get}]}",
        "stores: {db: {redis: {nodes: box, command: 10ms}}}\nnodes: {box: {cores: 4}}",
    ),
    "shared node": LimitCase(
        "node",
        100,
        "web: {nodes: box, steps: [{cpu: 4ms}, {call: api}]}, api: {nodes: box, cpu: 6ms}",
        "nodes: {box: {cores: 1}}",
    ),
    "fixed concurrency limit": LimitCase("workers", 100, _api("io: 40ms, limit: {fixed: {concurrent: 4, queue: 20}}")),
    "adaptive concurrency limit": LimitCase(
        "concurrency limit", 200, _api("io: 500ms, limit: {aimd: {limit: 100, max: 100}}")
    ),
    "channel": LimitCase("workers", 100, _api(f"{CHANNEL}, steps: [{{send: work, reply: true}}]")),
    "batch": LimitCase("batch", 200, _api("cores: 8, batch: {size: 8, takes: 40ms}")),
    "disk": LimitCase("disk", 100, _api("nodes: box, steps: [{disk: sync}]"), "nodes: {box: {disk: {fsync: 10ms}}}"),
    "link": LimitCase(
        "link",
        100,
        "web: {nodes: near, steps: [{call: api}]}, api: {nodes: far, io: 1ms, response: 125kB}",
        "nodes: {near: {zones: [a]}, far: {zones: [b]}}\nnetwork: {across_zones: {latency: 1ms, bandwidth: 100Mbps}}",
    ),
    "rate limit with retries": LimitCase("rate limit", 100, _api(BUCKET, "retry: {attempts: 3}")),
    "rate limit called four times": LimitCase(
        "rate limit", 25, _api(BUCKET.replace("burst: 20", "burst: 80"), steps=", ".join(["{call: api}"] * 4))
    ),
    "rate limit of an optional call": LimitCase("rate limit", 100, _api(BUCKET, steps="{call: api, optional: true}")),
    "rate limit behind a hot key": LimitCase(
        "rate limit", 160, _api(f"instances: 4, {BUCKET}", "balance: maglev"), users=HOT
    ),
    "rate limit per key": LimitCase(
        "rate limit", 100, _api("io: 1ms, limit: {limit_req: {rate: 50/s, burst: 20}}"), users=HOT
    ),
    "rate limit per client": LimitCase(
        "rate limit", 50, _api("io: 1ms, limit: {limit_req: {rate: 50/s, burst: 20, per: client}}")
    ),
    "client rate limit": LimitCase(
        "rate limit", 100, _api("io: 1ms", "limit: {resilience4j_rate: {calls: 10, period: 100ms}}")
    ),
    "bulkhead": LimitCase("pool", 100, _api("io: 40ms", "limit: {fixed: {concurrent: 4, queue: 20}}")),
    "server connections": LimitCase(
        "connections", 200, _api("io: 500ms, max_connections: 100", "transport: {tcp: {max_idle: 200}}")
    ),
    "mutex": LimitCase("lock", 200, _api("instances: 2, steps: [{mutex: {key: tree, steps: [{io: 10ms}]}}]")),
    "mutex with a timeout": LimitCase(
        "lock", 100, _api("steps: [{mutex: {key: tree, wait: 200ms, steps: [{io: 10ms}]}}]")
    ),
    "mutex behind workers": LimitCase(
        "lock", 100, _api("concurrency: {threads: {workers: 8}}, steps: [{mutex: {key: tree, steps: [{io: 10ms}]}}]")
    ),
    "hot row": LimitCase("lock", 100, _lock("wait: 500ms, steps: [{io: 20ms}]"), POSTGRES % "", HOT),
    "outbox relay": LimitCase(
        "concurrency limit",
        100,
        "web: {steps: [{transaction: {store: db, steps: [{outbox: relay}]}}]}, "
        "relay: {instances: 2, steps: [{relay: {store: db, mode: tail, steps: [{io: 10ms}]}}]}",
        POSTGRES % "",
    ),
    "table lock": LimitCase("lock", 50, _lock("mode: exclusive, steps: [{io: 20ms}]"), POSTGRES % ""),
    "distributed lock": LimitCase("lock", 10, _lock("steps: [{io: 100ms}]"), "stores: {db: etcd}"),
    "pooler": LimitCase(
        "workers",
        100,
        _lock("rows: 100000, steps: [{io: 35ms}, {call: db.read}]"),
        POSTGRES % f"nodes: box, read_cpu: 5ms, {POOLER}" + "\nnodes: {box: {cores: 8}}",
    ),
    "pool held by transactions": LimitCase(
        "pool",
        100,
        _lock("rows: 100000, steps: [{io: 40ms}]", "calls: {db: {transport: {tcp: {max_connections: 4}}}}"),
        POSTGRES % "",
    ),
    "synchronous replica": LimitCase(
        "workers",
        100,
        WRITES,
        f"stores: {{db: {{postgres: {{nodes: data, synchronous: on, write_cpu: 0.1ms, {POOLER}}}}}}}\n"
        "nodes: {data: {count: 2, zones: [a, b]}}\nnetwork: {across_zones: {latency: 20ms}}",
    ),
    "hot partition": LimitCase(
        "partition", 100, WRITES, "stores: {db: {cassandra: {partition_capacity: {writes: 50/s}}}}", HOT
    ),
    "replica concurrency": LimitCase(
        "concurrency limit", 100, WRITES, "stores: {db: {cassandra: {concurrency: 2, write_io: 20ms}}}"
    ),
    "prefetch": LimitCase(
        "queue", 100, PUBLISHER % "consume: {mq.jobs: {prefetch: 2}}", "stores: {mq: {rabbitmq: {queues: {jobs: {}}}}}"
    ),
    "uneven partitions": LimitCase("queue", 100, PUBLISHER % "instances: 3, consume: {mq.jobs: {}}", KAFKA % 4),
    "consumer of a hot key": LimitCase("queue", 80, PUBLISHER % "instances: 4, consume: {mq.jobs: {}}", KAFKA % 4, HOT),
}
