"""Cases for named keys, tables, rollbacks and the placement of primaries."""

from tests.scenario.language.inert_cases import PLAIN, Case, case

KEYED = """\
scenario: s
run: {duration: 1s, warmup: 0s, drain: 1s, window: 500ms}
stores: {sql: {postgres: {shards: 2, replicas: 0}}, log: {kafka: {topics: {events: {partitions: 4}}}}}
services:
  api:
    steps:
      - STEP
      - {call: sql.read, cache: {local: {entries: 100}}}
      - {call: db, by: product}
      - {publish: log.events}
  db: {shards: 2, cpu: exponential(4ms)}
  sink: {consume: {log.events: {consumers: 4}}, io: 5ms}
traffic: {users: {to: api, arrivals: poisson(100/s), keys: {user: zipf(20), product: uniform(1)}}}
"""
CACHED = "{call: sql.read, cache: {local: {entries: 100}}}"
WRITE = f"steps: [{CACHED}, {{call: sql.write}}]"
STEPS = {
    "CallForm": (CACHED, "by table"),
    "PublishForm": ("{publish: log.events}", "by"),
    "PurgeForm": ("{purge: self}", "by"),
    "BroadcastForm": ("{broadcast: db}", "by"),
    "ScatterForm": (f"{{scatter: sql, keys: 1, {WRITE}}}", "by table"),
    "HeldForm": (f"{{lock: {{store: sql, key: t, {WRITE}}}}}", "lock.by lock.table"),
    "TransactionSettingsForm": (f"{{transaction: {{store: sql, {WRITE}}}}}", "transaction.by transaction.table"),
    "IdempotentSettingsForm": (f"{{idempotent: {{store: sql, {WRITE}}}}}", "idempotent.by idempotent.table"),
    "SagaSettingsForm": (f"{{saga: {{log: sql, stages: [{{{WRITE}}}]}}}}", "saga.by"),
    "TwoPhaseSettingsForm": (
        f"{{two_phase_commit: {{stores: [sql], log: sql, steps: [{{transaction: {{store: sql, {WRITE}}}}}]}}}}",
        "two_phase_commit.by",
    ),
    "ReadModelActionForm": (
        "\n      - ".join(f"{{read_model: {{{action}: m}}}}" for action in ("outdate", "update", "read")),
        "read_model.by",
    ),
}
PLACED = """\
scenario: s
run: {duration: 1s, warmup: 0s, drain: 1s, window: 500ms}
network: {regions: {eu: [a], us: [b]}, across_regions: {latency: 20ms}}
nodes: {data: {count: 3, zones: [a, b]}}
stores: {db: {%s: {nodes: data}}}
services: {api: {steps: [{call: db.%s}]}}
traffic: {users: {to: api, arrivals: poisson(20/s)}}
"""
LEADERS = {
    "Postgres": ("postgres", "write"),
    "RedisCache": ("redis", "set"),
    "ConsensusRegistry": ("etcd", "put"),
    "Etcd": ("etcd", "put"),
    "Consul": ("consul", "put"),
}
TWICE = PLAIN + "rollouts: {a: {at: 500ms, service: api, change: {fail: 50%}}, b: {at: 1s, service: api}}\n"
CASES: dict[str, Case] = {
    "RolloutForm.rollback": case(TWICE, "rollouts.b.rollback", "true"),
    "TrafficForm.keys": case(KEYED.replace("STEP", "{io: 1ms}"), "traffic.users.keys.product", "uniform(50)"),
    **{
        f"{form}.{key.rpartition('.')[2]}": case(KEYED.replace("STEP", step), f"services.api.steps.0.{key}", "product")
        for form, (step, keys) in STEPS.items()
        for key in keys.split()
    },
    **{
        f"{form}.{key}": case(PLACED % store, f"stores.db.{store[0]}.{key}", value)
        for form, store in LEADERS.items()
        for key, value in (("leader_zone", "b"), ("leader_region", "us"))
    },
}
