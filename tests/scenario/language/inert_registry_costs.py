"""Cases for the cost of one query, and for cached blocks."""

from tests.scenario.language.inert_cases import Case, case

TEXT = """\
scenario: s
run: {duration: 1s, warmup: 0s, drain: 1s, window: 500ms}
stores: {hot: {redis: {memory: 1.1MB, evict: allkeys-lru}}, other: {redis: {command: 1ms}}}
services:
  api: {steps: [STEP, {cached: {in: hot, table: pages, steps: [{io: 2ms}]}}]}
  db: {instances: 2, cpu: 1ms}
  shard: {shards: 2, cpu: 1ms}
traffic: {users: {to: api, arrivals: poisson(100/s), keys: {user: zipf(20), product: uniform(1)}}}
"""
STEP = "services.api.steps.0"
BLOCK = TEXT.replace("STEP", "{cached: {in: hot, steps: [{call: db}]}}")
CALLS = {"CallForm": "{call: db}", "ScatterForm": "{scatter: shard}", "BroadcastForm": "{broadcast: db}"}
SETTINGS = {"in": "other", "steps": "[{io: 5ms}]", "hits": "50%", "ttl": "50ms", "size": "20kB"}
SETTINGS |= {"by": "product", "table": "pages"}
CASES: dict[str, Case] = {
    **{
        f"{form}.server_cpu": case(TEXT.replace("STEP", step), f"{STEP}.server_cpu", "2ms", "3ms")
        for form, step in CALLS.items()
    },
    "CachedForm.cached": case(BLOCK, STEP, "{cached: {in: hot, hits: 10%, steps: [{call: db}]}}"),
    **{f"CachedSettingsForm.{key}": case(BLOCK, f"{STEP}.cached.{key}", value) for key, value in SETTINGS.items()},
}
