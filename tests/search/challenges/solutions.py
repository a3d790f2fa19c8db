"""For each challenge, a reference solution, and tempting wrong ones with the reason for which each must fail."""

from pathlib import Path

BUDGET = "budget: cost"
STOCK, DB, CACHE = (
    "services.gateway.calls.stock",
    "services.shop.calls.db",
    "services.shop.calls.db.cache.local.entries",
)
CHECKS, POSTGRES = "registry.dns.health.route53@2024", "stores.orders.postgres"
PARTITIONS = "stores.log.kafka.topics.orders.partitions"
KEY, SAGA = "services.payments.steps.0.idempotent", "services.booking.steps.0.saga"
POLLING = "variants.outbox.services.relay.steps.0.relay.every"
WORKERS, TOKENS = "services.router.calls.workers", "services.tokens.concurrency.threads.queue"
RECONNECT = "traffic.sockets.long_lived.backoff"
SERVERS, READ = "stores.kv.consul.servers", "services.monitor.steps.0.call"
API_QUEUE = "services.api.concurrency.threads.queue"
ANOTHER = "{attempts: 3, server: another}"
FAST_CHECKS = {f"{CHECKS}.interval": "5s", f"{CHECKS}.fall": 2}
FRESH_ADDRESSES = {"registry.dns.keep": "ttl", "registry.dns.ttl": "5s", **FAST_CHECKS}
AVOID_DEAD = {
    "defaults.calls.balance": "least_outstanding",
    "defaults.calls.retry": "{attempts: 3}",
    "defaults.calls.health": "haproxy",
}
INSPECT, REPORTS, UPLOAD = "services.inspect.zone", "services.reports.zone", "traffic.upload.bandwidth"
BESIDE_THE_DATA = {INSPECT: "factory", REPORTS: "cloud"}
ZONES, SCORES, REPLAYS = "nodes.main.zones", "services.scores.nodes", "services.replays.nodes"
SPREAD = {ZONES: "[a, b, c]", SCORES: "main", "services.game.instances": 3, "services.scores.instances": 3}
WEB, ADS_OPTIONAL = "services.web.calls", "services.web.steps.2.optional"
SPARE_TOKENS = {"services.tokens.instances": 2, f"{WEB}.tokens.retry": ANOTHER}
WITHOUT_ADS = {ADS_OPTIONAL: "true", f"{WEB}.ads.timeout": "150ms"}
OVER_MONTHS = "for months: long-run availability"


def lab_solution(name: str) -> str:
    return (Path(__file__).with_name("labs") / f"{name.replace('-', '_')}.py").read_text("utf-8")


def instances(variant: str = "", **counts: int) -> dict[str, object]:
    prefix = f"variants.{variant}." if variant else ""
    chosen = {"baseline": variant} if variant else {}
    return chosen | {f"{prefix}services.{name}.instances": count for name, count in counts.items()}


REFERENCE = {
    "slow-server": {"traffic.users.balance": "least_outstanding"},
    "hung-server": {f"{STOCK}.timeout": "150ms", f"{STOCK}.retry": ANOTHER},
    "retry-collapse": {f"{DB}.on_timeout": "cancel"},
    "stale-addresses": {**FRESH_ADDRESSES, "registry.dns.members": 2},
    "split-the-monolith": instances("two_services", shop=2, reporting=2),
    "cold-cache": {CACHE: 2000, "services.db.concurrency.threads.queue": 50},
    "call-or-queue": {"baseline": "queue", **instances(mailer=4)},
    "consumer-lag": {PARTITIONS: 6, **instances(billing=6)},
    "no-lost-writes": {"nodes.standby.zones": "[near]", f"{POSTGRES}.synchronous": "on"},
    "lose-a-zone": {**instances(web=6, db=6), **AVOID_DEAD},
    "charge-once": {f"{KEY}.store": "ledger", f"{KEY}.concurrent": "wait"},
    "ship-every-order": {"baseline": "outbox", POLLING: "200ms"},
    "finish-the-saga": {f"{SAGA}.log": "db", f"{SAGA}.attempts": 100},
    "contain-the-tenant": {f"{WORKERS}.subset": "{shuffle: {size: 2}}", f"{WORKERS}.retry": ANOTHER},
    "calm-the-reconnects": {TOKENS: 100},
    "relieve-the-leader": {READ: "kv.get_stale", SERVERS: 5},
    "tame-the-queue": {**instances(api=5), API_QUEUE: 10},
    "thin-link": {**BESIDE_THE_DATA, UPLOAD: "40Mbps"},
    "place-the-services": {**SPREAD, REPLAYS: "extra"},
    "spend-the-budget": {**SPARE_TOKENS, **WITHOUT_ADS},
}

WRONG = {
    "slow-server": {
        "add machines": (instances(api=24), BUDGET),
        "random": ({"traffic.users.balance": "random"}, "slower for 20 s: p99"),
    },
    "hung-server": {
        "add machines": (instances(gateway=8, stock=16), BUDGET),
        "timeout only": ({f"{STOCK}.timeout": "150ms"}, "hangs for 20 s: errors"),
        "long timeout": ({f"{STOCK}.timeout": "500ms", f"{STOCK}.retry": ANOTHER}, "hangs for 20 s: p99"),
    },
    "retry-collapse": {
        "add machines": (instances(db=3), BUDGET),
        "no retries": ({f"{DB}.retry": "none"}, "no fault: errors"),
        "more retries": ({f"{DB}.retry.attempts": 5}, "still failing at the end"),
    },
    "stale-addresses": {
        "add machines": (instances(api=20), BUDGET),
        "clients never ask again": ({"registry.dns.ttl": "5s", **FAST_CHECKS}, "permanently: errors"),
        "one DNS server": (FRESH_ADDRESSES, "dns-host-1 is down permanently: errors"),
        "slow checks": ({"registry.dns.keep": "ttl", "registry.dns.ttl": "5s"}, "permanently: errors"),
    },
    "split-the-monolith": {
        "add machines": (instances("monolith", shop=20), BUDGET),
        "microservices": (instances("microservices", shop=2, cart=2, payment=2, reporting=2), BUDGET),
        "one of each": (instances("microservices"), "is down for 20 s: shoppers.p99"),
    },
    "cold-cache": {
        "add machines": (instances(db=3), BUDGET),
        "cache only": ({CACHE: 2000}, "still failing at the end"),
        "queue only": ({"services.db.concurrency.threads.queue": 50}, "no fault: errors"),
    },
    "call-or-queue": {
        "add machines": (instances(mailer=20), "stalls for 10 s: p99"),
        "too few consumers": ({"baseline": "queue"}, "as high for 15 s: done_p99"),
    },
    "consumer-lag": {
        "add machines": (instances(billing=20), "no fault: done_p99"),
        "partitions only": ({PARTITIONS: 6}, "as high for 20 s: done_p99"),
    },
    "no-lost-writes": {
        "add machines": ({"nodes.standby.count": 3, f"{POSTGRES}.replicas": 3}, "for 40 s: lost"),
        "far replica": ({f"{POSTGRES}.synchronous": "on"}, "no fault: p50"),
        "same zone": ({"nodes.standby.zones": "[primary]", f"{POSTGRES}.synchronous": "on"}, "permanently: p50"),
        "no replica": ({f"{POSTGRES}.replicas": 0}, "errors"),
    },
    "lose-a-zone": {
        "add machines": (instances(web=30, db=30), BUDGET),
        "capacity only": (instances(web=6, db=6), "permanently: p99"),
        "policies only": (AVOID_DEAD, "permanently: p99"),
    },
    "charge-once": {
        "add machines": (instances(payments=4), "no fault: duplicates"),
        "look it up": ({f"{KEY}.store": "ledger"}, "no fault: duplicates"),
        "no retries": ({"services.checkout.calls.payments.retry": "none"}, "no fault: errors"),
    },
    "ship-every-order": {
        "add machines": (instances(shop=3), "violations"),
        "swap the writes": ({"baseline": "publish_first"}, "violations"),
        "slow polling": ({"baseline": "outbox"}, "no fault: consistent_mean"),
    },
    "finish-the-saga": {
        "add machines": (instances(booking=3), "no fault: partial"),
        "retries only": ({f"{SAGA}.attempts": 100}, "for 5 s: partial"),
    },
    "contain-the-tenant": {
        "add machines": (instances(workers=40), BUDGET),
        "fixed shards": ({f"{WORKERS}.subset": "{shards: {size: 1}}"}, "tenants_affected"),
        "no retries": ({f"{WORKERS}.subset": "shuffle"}, "tenants_affected"),
    },
    "calm-the-reconnects": {
        "add machines": (instances(tokens=20), BUDGET),
        "wait for ever": ({RECONNECT: "{initial: 5min}"}, "disconnected"),
    },
    "relieve-the-leader": {
        "add machines": ({SERVERS: 7}, "no fault: p99"),
        "stale reads only": ({READ: "kv.get_stale"}, "as high for 10 s: p99"),
    },
    "tame-the-queue": {
        "add machines": (instances(api=12), BUDGET),
        "long queue": (instances(api=5), "as high for 10 s: mean"),
        "queue only": ({API_QUEUE: 10}, "as high for 10 s: errors"),
        "no room for bursts": ({**instances(api=5), API_QUEUE: 1}, "no fault: errors"),
    },
    "thin-link": {
        "add machines": (instances(inspect=2, reports=2), "no fault: cameras.p99"),
        "rate limit only": ({UPLOAD: "40Mbps"}, "no fault: cameras.p99"),
        "all in the factory": ({INSPECT: "factory", UPLOAD: "40Mbps"}, "dashboards.p99"),
        "all in the cloud": ({REPORTS: "cloud", UPLOAD: "40Mbps"}, "no fault: cameras.p99"),
        "no rate limit": (BESIDE_THE_DATA, "no fault: cameras.p99"),
        "slow upload": ({**BESIDE_THE_DATA, UPLOAD: "20Mbps"}, "no fault: upload.mean"),
    },
    "place-the-services": {
        "add machines": ({**SPREAD, "nodes.main.count": 6, **instances(game=6)}, BUDGET),
        "add instances": (instances(game=6, scores=6), "extra-1 is down for 20 s: players.p95"),
        "isolate only": ({REPLAYS: "extra"}, "extra-1 is down for 20 s: players.p95"),
        "spread only": (SPREAD, "players.p95"),
        "two zones": ({**SPREAD, REPLAYS: "extra", ZONES: "[a, b]"}, "zone a is down for 20 s: players.p95"),
    },
    "spend-the-budget": {
        "add machines": (instances(tokens=2, routes=2), BUDGET),
        "spares and retries": ({**SPARE_TOKENS, f"{WEB}.ads.retry": ANOTHER}, OVER_MONTHS),
        "no retry": ({**WITHOUT_ADS, **instances(tokens=2)}, OVER_MONTHS),
        "long timeout": ({**SPARE_TOKENS, ADS_OPTIONAL: "true"}, OVER_MONTHS),
        "delete the faults": ({"failures": "null"}, OVER_MONTHS),
    },
}
"""The reason is a part of `NAME OF A FAILED TEST: ITS MEASURED VALUES`."""
