"""Cases for `cassandra`, and for the `lag` and the fault `replica_lag` of PostgreSQL replicas."""

from tests.scenario.language.inert_cases import Case, case, entry, faults

SYSTEM = """\
scenario: s
run: {duration: 500ms, warmup: 0s, drain: 6s}
nodes: {fast: {count: 4}, slow: {count: 4, speed: 0.5, zones: [b]}}
network: {across_zones: {latency: 1ms}}
stores: {db: {cassandra: {nodes: fast, read_io: exponential(5ms), write_io: exponential(30ms)}}}
services: {api: {steps: [{call: db.write}, {call: db.read}]}}
traffic: {users: {to: api, arrivals: poisson(40/s), key: uniform(4)}}
"""
REPLICATED = """\
scenario: s
run: {duration: 2s, warmup: 0s}
stores: {db: {postgres: {synchronous: remote_apply}}, other: {postgres: {synchronous: remote_apply}}}
services: {api: {steps: [{call: db.write}, {call: other.write}]}}
traffic: {users: {to: api, arrivals: poisson(40/s)}}
failures:
  app fails: {at: 1s, crash: api-1}
"""
STORE = "stores.db.cassandra"
CRASH = "run.duration=5s;traffic.users.arrivals=poisson(5/s);failures.x={at: 100ms, for: 3500ms, crash: db-1}"
CAPACITY = f"{STORE}.partition_capacity={{reads: 2/s, writes: 4/s, burst: 1s}}"
VALUES = {
    "members": "4",
    "nodes": "slow",
    "replication_factor": "2",
    "read_consistency": "one",
    "write_consistency": "all",
    "read_cpu": "1ms",
    "write_cpu": "1ms",
    "read_io": "1ms",
    "write_io": "1ms",
    "concurrency": "1",
    "read_timeout": "3ms",
    "write_timeout": "10ms",
    "speculative_retry": "1ms",
    "read_repair": "none",
    "partition_capacity": "{writes: 2/s}",
    "coordinators": "1",
}
POSTGRES = """\
scenario: s
run: {duration: 500ms, warmup: 0s, drain: 2s}
stores: {db: {postgres: {synchronous: remote_apply}}}
traffic: {users: {to: db.write, arrivals: poisson(40/s)}}
"""

CASES: dict[str, Case] = {f"Cassandra.{key}": case(SYSTEM, f"{STORE}.{key}", value) for key, value in VALUES.items()}
CASES |= {
    "Cassandra.partitions": case(SYSTEM, f"{STORE}.partitions", "1", also=CAPACITY),
    "Cassandra.coordinator_nodes": case(SYSTEM, f"{STORE}.coordinator_nodes", "slow", also=f"{STORE}.coordinators=1"),
    "Cassandra.down_after": case(SYSTEM, f"{STORE}.down_after", "2s", also=CRASH),
    "Cassandra.hint_window": case(SYSTEM, f"{STORE}.hint_window", "none", also=f"{CRASH};{STORE}.down_after=2s"),
    "PartitionCapacity.reads": case(SYSTEM, f"{STORE}.partition_capacity.reads", "100/s", also=CAPACITY),
    "PartitionCapacity.writes": case(SYSTEM, f"{STORE}.partition_capacity.writes", "1/s", also=CAPACITY),
    "PartitionCapacity.burst": case(SYSTEM, f"{STORE}.partition_capacity.burst", "300s", also=CAPACITY),
    "Postgres.lag": case(POSTGRES, "stores.db.postgres.lag", "10ms"),
    **faults("ReplicaLagForm", "replica_lag: db, by: 50ms", "other", "[db, other]", text=REPLICATED),
    "ReplicaLagForm.by": case(entry("replica_lag: db, by: 50ms, at: 800ms", REPLICATED), "failures.x.by", "100ms"),
}
