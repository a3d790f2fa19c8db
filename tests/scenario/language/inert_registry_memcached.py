"""Cases for memcached."""

from tests.scenario.language.inert_cases import Case, case

CACHED = """\
scenario: s
run: {duration: 2s, warmup: 0s, drain: 1s, window: 500ms}
nodes: {app: {}, cache: {cores: 4}, others: {speed: 0.1}}
stores: {hot: {memcached: {nodes: cache, memory: 4MiB, command: 2ms}}}
services:
  api: {nodes: app, steps: [{call: db}], calls: {db: {cache: {shared: {in: hot}}}}}
  db: {nodes: app, io: 5ms, response: 105kB}
traffic: {users: {to: api, arrivals: poisson(200/s), key: uniform(100)}}
"""
LARGE = CACHED.replace(
    "poisson(200/s), key: uniform(100)", "{trace: {file: large.csv, column: at, unit: s, key: who, size: bytes}}"
)
"""Two requests for an answer of 1.5 MB."""
MEMCACHED = "stores.hot.memcached"
CASES: dict[str, Case] = {
    "Memcached.nodes": case(CACHED, f"{MEMCACHED}.nodes", "others", "null"),
    "Memcached.memory": case(CACHED, f"{MEMCACHED}.memory", "2MiB", "8MiB"),
    "Memcached.threads": case(CACHED, f"{MEMCACHED}.threads", "1", "2"),
    "Memcached.growth": case(CACHED, f"{MEMCACHED}.growth", "2", "3"),
    "Memcached.largest_item": case(LARGE, f"{MEMCACHED}.largest_item", "2MiB"),
    "Memcached.command": case(CACHED, f"{MEMCACHED}.command", "1ms", "20us"),
}
