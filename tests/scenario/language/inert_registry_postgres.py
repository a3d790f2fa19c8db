"""Cases for `postgres`: its replicas, what commits wait for, and Patroni."""

from tests.scenario.language.inert_cases import Case, case

DATABASE = """\
scenario: s
run: {duration: 30s, warmup: 0s, drain: 2s, window: 500ms}
nodes: {db: {count: 3, disk: {fsync: exponential(2ms), throughput: 1MB/s}}, infra: {count: 3}}
network: {same_zone: {latency: 1ms}, same_node: {latency: 100us}}
stores:
  orders: {postgres: {nodes: db, dcs_nodes: infra, ttl: 9s, loop_wait: 3s, retry_timeout: 3s, synchronous: SYNC}}
traffic:
  buyers: {to: orders.write, from: {zone: default}, arrivals: constant(10/s), timeout: 500ms}
  readers: {to: orders.read, from: {zone: default}, arrivals: constant(10/s), timeout: 500ms}
failures:
  primary dies: {at: 10s, crash: orders-1, for: 15s}
"""
"""Two servers, of which the first dies and comes back."""
ASYNC, SYNC = DATABASE.replace("SYNC", "off"), DATABASE.replace("SYNC", "on")
BEHIND = ASYNC + "  cut: {at: 2s, partition: [{node: db-1}, {node: db-2}], for: 20s}\n"
LOCKLESS = ASYNC + "  dcs dies: {at: 2s, crash: infra-1, for: 20s}\n"
STORE = "stores.orders.postgres"

CASES: dict[str, Case] = {
    "Postgres.nodes": case(ASYNC, f"{STORE}.nodes", "[infra]"),
    "Postgres.replicas": case(ASYNC, f"{STORE}.replicas", "2"),
    "Postgres.synchronous": case(ASYNC, f"{STORE}.synchronous", "remote_write", "on", "remote_apply"),
    "Postgres.quorum": case(SYNC, f"{STORE}.quorum", "2", also=f"{STORE}.replicas=2"),
    "Postgres.strict": case(SYNC, f"{STORE}.strict", "true"),
    "Postgres.wait_for_disk": case(ASYNC, f"{STORE}.wait_for_disk", "false"),
    "Postgres.read_cpu": case(ASYNC, f"{STORE}.read_cpu", "2ms"),
    "Postgres.write_cpu": case(ASYNC, f"{STORE}.write_cpu", "exponential(2ms)"),
    "Postgres.wal": case(ASYNC, f"{STORE}.wal", "5kB"),
    "Postgres.max_connections": case(ASYNC, f"{STORE}.max_connections", "1"),
    "Postgres.ttl": case(ASYNC, f"{STORE}.ttl", "12s"),
    "Postgres.loop_wait": case(ASYNC, f"{STORE}.loop_wait", "2s"),
    "Postgres.retry_timeout": case(LOCKLESS, f"{STORE}.retry_timeout", "1s"),
    "Postgres.maximum_lag": case(BEHIND, f"{STORE}.maximum_lag", "10kB"),
    "Postgres.dcs_nodes": case(LOCKLESS, f"{STORE}.dcs_nodes", "[db]"),
}  # fmt: skip
