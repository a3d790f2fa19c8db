"""Cases for shards, resharding, `scatter` and `broadcast`."""

from tests.scenario.language.inert_cases import CALLING, REGIONS, Case, case, policy

SHARDED = """\
scenario: s
run: {duration: 2s, warmup: 0s, drain: 1s, window: 500ms}
stores: {sql: {postgres: {replicas: 0}}, cache: {memcached: {}}}
services:
  api: {steps: [{call: db}, {call: sql.read}, {call: cache.get}]}
  db: {shards: {count: 2, by: ring}, cpu: exponential(4ms)}
traffic: {users: {to: api, arrivals: poisson(100/s), key: zipf(100)}}
"""
MOVING = SHARDED + "rollouts: {x: {at: 100ms, service: db, reshard: {shards: 3, data: 50MB}}}\n"
STEP = "services.api.steps.0"
NOTED = {"ScatterForm.cache"} | {
    f"BroadcastForm.{key}" for key in ("cache", "balance", "balance_by", "locality", "subset", "stick", "eject")
}
"""The keys that get a note that they have no effect."""


def fan_out(form: str, kind: str, text: str) -> dict[str, Case]:
    text = text.replace("{call: db}", f"{{{kind}: db}}")
    cases = policy(form, text, STEP) | {
        f"{form}.{kind}": case(text, f"{STEP}.{kind}", "log"),
        f"{form}.transport": case(text, f"{STEP}.transport", "tcp", also="network.same_zone.latency=1ms"),
        f"{form}.health": case(text, f"{STEP}.health", "{haproxy@2.6: {interval: 50ms, endpoint: main}}"),
        f"{form}.profile": case(text, f"{STEP}.profile", "nginx", also="network.same_zone.latency=1ms"),
        f"{form}.need": case(text, f"{STEP}.need", "1"),
        f"{form}.rest": case(text, f"{STEP}.rest", "continue", "cancel"),
        f"{form}.optional": case(text, f"{STEP}.optional", "true"),
        f"{form}.mirror": case(text, f"{STEP}.mirror", "{to: log}"),
    }
    return {key: one for key, one in cases.items() if key not in NOTED}


SCATTERING = SHARDED.replace("{call: db}", "{scatter: db}")
RESHARD = {"data": "20MB", "shards": "4", "dedicated": "1", "rate": "20MB/s", "batch": "2MB", "cpu": "1ms"}
RESHARD |= {"chunk": "2MB", "pause": "10ms"}
CASES: dict[str, Case] = {
    "ServiceForm.shards": case(SHARDED, "services.db.shards", "3", "null"),
    "Postgres.shards": case(SHARDED, "stores.sql.postgres.shards", "2"),
    "Memcached.shards": case(SHARDED, "stores.cache.memcached.shards", "2"),
    "Sharding.count": case(SHARDED, "services.db.shards.count", "3"),
    "Sharding.by": case(SHARDED, "services.db.shards.by", "modulo", "range", "directory"),
    "Sharding.points": case(SHARDED, "services.db.shards.points", "1"),
    "Sharding.dedicated": case(SHARDED, "services.db.shards.dedicated", "1"),
    "RolloutForm.reshard": case(MOVING, "rollouts.x.reshard", "null"),
    **{f"Reshard.{key}": case(MOVING, f"rollouts.x.reshard.{key}", value) for key, value in RESHARD.items()},
    **fan_out("ScatterForm", "scatter", CALLING.replace("db: {", "db: {shards: 2, ")),
    **fan_out("BroadcastForm", "broadcast", CALLING),
    "ScatterForm.keys": case(SCATTERING, f"{STEP}.keys", "1", "2"),
    "ScatterForm.steps": case(SCATTERING, f"{STEP}.steps", "[{io: 1ms}]"),
    "ScatterForm.locality": case(REGIONS.replace("call: db", "scatter: db"), f"{STEP}.locality", "envoy"),
}
