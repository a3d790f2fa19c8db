"""Cases for placement by region, the edge, refills and the defaults of traffic."""

from tests.scenario.language.inert_cases import Case, case

TEXT = """\
scenario: s
run: {duration: 1s, warmup: 0s, drain: 1s, window: 500ms}
network: {regions: {us: [a], eu: [b]}, across_regions: {latency: 9ms}}
stores: {hot: {redis: {region: us}}, db: {postgres: {replicas: 0, read_cpu: 8ms}}}
services:
  api: {region: us, steps: [{cached: {in: hot, hits: 50%, steps: [{call: db.read}]}}]}
  cdn: {origin: api, hits: 20%}
traffic: {users: {to: cdn, from: {region: eu}, arrivals: poisson(100/s)}}
failures: {x: {at: 100ms, restart: hot-1, for: 10ms}}
"""
ZONE_FAILS = "failures.x={at: 100ms, outage: {zone: a}}"
CASES: dict[str, Case] = {
    "ServiceForm.region": case(TEXT, "services.api.region", "eu"),
    "ServiceForm.edge": case(TEXT, "services.cdn.edge", "true"),
    "ServiceForm.origin": case(TEXT, "services.cdn.origin", "db.read"),
    "ServiceForm.hits": case(TEXT, "services.cdn.hits", "80%"),
    "ServiceForm.provider": case(TEXT, "services.api.provider", "true", also=ZONE_FAILS),
    "PlacedStore.region": case(TEXT, "stores.hot.redis.region", "eu"),
    "PlacedStore.cores": case(TEXT, "stores.db.postgres.cores", "4"),
    "System.per": case(
        TEXT, "stores.hot.redis", "{per: region}", also="services.api.region=eu;stores.db.postgres.region=us"
    ),
    "TrafficForm.latency": case(TEXT, "traffic.users.latency", "5ms"),
    "Postgres.primary": case(TEXT, "stores.db.postgres.primary", "eu"),
    "CachedSettingsForm.refills_in": case(TEXT, "services.api.steps.0.cached.refills_in", "1s"),
    "ServiceForm.refills_in": case(
        TEXT, "services.cdn.refills_in", "100ms", "0s", also="failures.x={at: 100ms, restart: cdn-1, for: 10ms}"
    ),
    "DefaultsForm.traffic": case(TEXT, "defaults.traffic", "{timeout: 10ms}"),
}
