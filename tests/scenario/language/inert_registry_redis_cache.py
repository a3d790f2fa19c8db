"""Cases for Redis as a store, and for calls that keep their answers in it."""

from tests.scenario.language.inert_cases import Case, case

CACHED = """\
scenario: s
run: {duration: 2s, warmup: 0s, drain: 1s, window: 500ms}
nodes: {app: {}, cache: {}, others: {speed: 0.1}}
stores:
  hot: {redis: {nodes: cache, memory: 1100kB}}
  warm: {redis: {nodes: others}}
services:
  api:
    nodes: app
    steps: [{call: db}, {call: hot.get}, {call: warm.get}]
    calls: {db: {cache: {shared: {in: hot, ttl: 1s}}}}
  db: {nodes: app, io: 5ms}
traffic: {users: {to: api, arrivals: constant(200/s), key: uniform(100)}}
"""
WATCHED = """\
scenario: s
run: {duration: 5s, warmup: 0s, drain: 1s, window: 500ms}
nodes: {near: {zones: [a]}, far: {count: 2, zones: [b]}, slow: {zones: [c]}}
network: {across_zones: {latency: 20ms}}
stores: {hot: {redis: {nodes: [near, far], memory: 2MB, replicas: 1, sentinel_nodes: far, down_after: 1s}}}
traffic: {users: {to: hot.set, from: {zone: a}, arrivals: constant(50/s), timeout: 2s}}
failures: {x: {at: 500ms, crash: hot-1}}
"""
CUT = WATCHED.replace("crash: hot-1", "partition: [{zone: a}, {zone: b}]")
BY_HAND = WATCHED.replace("1s}}}", "1s, failover_at: 1s}}}").replace("crash: hot-1", "crash: slow-1")
CLUSTER = WATCHED.replace("sentinel_nodes: far, down_after: 1s", "shards: 3, node_timeout: 1s")
NEEDING = CUT.replace("replicas: 1,", "replicas: 1, min_replicas_to_write: 1, min_replicas_max_lag: 1s,")
WAITING = CUT.replace("replicas: 1,", "replicas: 2, wait: {replicas: 1},")
REDIS = "stores.hot.redis"
CASES: dict[str, Case] = {
    "RedisCache.nodes": case(CACHED, f"{REDIS}.nodes", "others", "null"),
    "RedisCache.memory": case(CACHED, f"{REDIS}.memory", "1060kB", "2MB"),
    "RedisCache.evict": case(CACHED, f"{REDIS}.evict", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-ttl"),
    "RedisCache.command": case(CACHED, f"{REDIS}.command", "1ms", "20us"),
    "RedisCache.replicas": case(WATCHED, f"{REDIS}.replicas", "2"),
    "RedisCache.wait": case(WATCHED, f"{REDIS}.wait", "{}"),
    "Wait.replicas": case(WAITING.replace("[near, far]", "[near, far, slow]"), f"{REDIS}.wait.replicas", "2"),
    "Wait.timeout": case(WAITING, f"{REDIS}.wait.timeout", "300ms"),
    "RedisCache.min_replicas_to_write": case(NEEDING, f"{REDIS}.min_replicas_to_write", "0"),
    "RedisCache.min_replicas_max_lag": case(NEEDING, f"{REDIS}.min_replicas_max_lag", "300ms"),
    "RedisCache.sentinels": case(WATCHED, f"{REDIS}.sentinels", "0"),
    "RedisCache.sentinel_nodes": case(WATCHED, f"{REDIS}.sentinel_nodes", "slow"),
    "RedisCache.quorum": case(WATCHED, f"{REDIS}.quorum", "3", also="failures.y={at: 0s, crash: hot-sentinel-1}"),
    "RedisCache.down_after": case(WATCHED, f"{REDIS}.down_after", "2s"),
    "RedisCache.failover_timeout": case(WATCHED, f"{REDIS}.failover_timeout", "10ms"),
    "RedisCache.subscribe": case(BY_HAND, f"{REDIS}.subscribe", "false"),
    "RedisCache.failover_at": case(BY_HAND, f"{REDIS}.failover_at", "2s"),
    "RedisCache.shards": case(CLUSTER, f"{REDIS}.shards", "4"),
    "RedisCache.node_timeout": case(CLUSTER, f"{REDIS}.node_timeout", "2s"),
    "RedisCache.full_coverage": case(CLUSTER, f"{REDIS}.full_coverage", "false"),
}
SHARED = {"shared.in": ("{in: hot}", "{in: warm}"), "shared.ttl": ("{in: hot, ttl: 100ms}", "{in: hot, ttl: 500ms}")}
"""Of `cache: {shared: …}`."""
STAMPEDES = {
    f"shared.{key}": (f"{{in: hot, ttl: 100ms, {base}}}", f"{{in: hot, ttl: 100ms, {base}, {key}: {value}}}")
    for key, base, value in (
        ("single_flight", "jitter: 1%", "true"),
        ("lock_timeout", "single_flight: true", "1ms"),
        ("lock_age", "single_flight: true", "1ms"),
        ("stale_while_revalidate", "single_flight: true", "1s"),
        ("stale_if_error", "single_flight: true", "1s"),
        ("jitter", "single_flight: true", "50%"),
    )
}
"""The keys of a shared cache that protect against stampedes."""
CONTENDED = CACHED.replace("io: 5ms", "io: 50ms, fail: 20%").replace("uniform(100)", "uniform(10)")
"""A system in which misses of one key overlap, and some of their calls fail."""
