"""Designs with business effects, safe and unsafe, and helpers to run them."""

import json

import sim
from sim.engine import simulate

SINGLE = {"postgres": {"replicas": 0}}
BROKERS = {
    "rabbitmq": {"rabbitmq": {"queues": {"jobs": {"delivery_limit": 1_000_000}}}},
    "kafka": {"kafka": {"topics": {"jobs": {"partitions": 2}}}},
    "sqs": {"sqs": {"queues": {"jobs": {"visibility_timeout": "3s"}}}},
}
LIMITED = {"rabbitmq": {"queues": {"jobs": {}}}}
"""By default, a message is dropped after a limited number of failed deliveries."""
RETRY = {"timeout": "200ms", "retry": {"attempts": 3}}
WORK = {"io": "exponential(30ms)"}


def effect(name: str) -> dict:
    return {"effect": name}


def block(kind: str, store: str | None, *steps: dict, **settings) -> dict:
    return {kind: ({"store": store} if store else {}) | {"steps": list(steps)} | settings}


def service(*steps: dict, **keys) -> dict:
    return {"instances": 2, "steps": list(steps)} | keys


def load(tree: dict, duration: str = "10s", rate: int = 100, users: dict | None = None, seed: int = 1):
    run = {"duration": duration, "warmup": "0s", "drain": "5min", "seed": seed}
    traffic = {"users": {"to": "api", "arrivals": f"poisson({rate}/s)"} | (users or {})}
    return sim.load_text(json.dumps({"run": run, "traffic": traffic} | tree), "effects.yaml")


def runs_of(tree: dict, count: int = 1, **plan) -> list:
    model = load(tree, **plan).resolve("baseline")
    return [simulate(model, replication) for replication in range(count)]


def payment(*steps: dict, **stores) -> dict:
    services = {"api": service({"call": "pay"}), "pay": service(*steps, WORK)}
    return {"stores": stores, "services": services, "effects": {"exactly_once": "charge"}}


def shipping(broker: str = "rabbitmq", consumer: str = "idempotent", *, has_outbox: bool = True, **relay) -> dict:
    publish, order = {"publish": "mq.jobs"}, effect("order")
    services = {
        "api": service(block("idempotent", "db", order), WORK, publish),
        "ship": service(block(consumer, "db", effect("ship")), WORK, consume={"mq.jobs": {}}),
    }
    if has_outbox:
        services["api"] = service(block("idempotent", "db", order, {"outbox": "relay"}), WORK)
        services["relay"] = service(block("relay", "db", publish, **relay))
    rules = {"exactly_once": ["order", "ship"], "all_or_none": ["order", "ship"]}
    return {"stores": {"db": SINGLE, "mq": BROKERS[broker]}, "services": services, "effects": rules}


BOTH = {"exactly_once": ["a", "b"], "all_or_none": ["a", "b"]}
CALLS = [{"call": "a.do"}, WORK, {"call": "b.do"}]


def split(*steps: dict, barrier: bool | None = None, has_locks: bool = False) -> dict:
    """Return two services with a database each, behind a coordinator with these steps."""
    services = {"api": service(*steps)}
    for name in "ab":
        store = f"{name}-db"
        work = block("lock", store, effect(name), key="rows", rows=50) if has_locks else effect(name)
        endpoints = {"do": [WORK, {"fail": "10%", "draw": "request"}, block("idempotent", store, work)]}
        if barrier is not None:
            endpoints["undo"] = [block("transaction", store, {"undo": name, "barrier": barrier})]
        services[name] = {"instances": 2, "endpoints": endpoints}
    return {"stores": {"a-db": SINGLE, "b-db": SINGLE}, "services": services, "effects": BOTH}


def saga(*, barrier: bool = True, **settings) -> dict:
    stages = [{"steps": [WORK, {"call": f"{name}.do"}], "compensate": [{"call": f"{name}.undo"}]} for name in "ab"]
    return split({"saga": {"stages": stages} | settings}, barrier=barrier)


def two_phase(*stores: str, has_locks: bool = False, **settings) -> dict:
    return split(block("two_phase_commit", None, *CALLS, stores=stores, **settings), has_locks=has_locks)


CHARGE = WORK, effect("charge")
FAILOVER = {"replicas": 1, "ttl": "3s", "loop_wait": "1s", "retry_timeout": "1s"}
SYNCHRONOUS = {"postgres": FAILOVER | {"synchronous": "on", "strict": True}}
KEYED = block("idempotent", "db", *CHARGE)
SAFE = {
    "key in the database": payment(KEYED, db=SINGLE),
    "key that rejects": payment(block("idempotent", "db", *CHARGE, concurrent="reject"), db=SINGLE),
    "synchronous replica, and a write by each duplicate": payment(KEYED, {"call": "db.write"}, db=SYNCHRONOUS),
    "polled outbox": shipping(),
    "tailed outbox": shipping("sqs", mode="tail", checkpoint="5s"),
    "monolith": {
        "stores": {"db": SINGLE},
        "services": {"api": service(block("idempotent", "db", effect("a"), WORK, {"fail": "10%"}, effect("b")))},
        "effects": BOTH,
    },
    "saga": saga(log="a-db"),
    "two-phase commit": two_phase("a-db", "b-db"),
    "two-phase commit with locks": two_phase("a-db", "b-db", has_locks=True, log="a-db"),
}
UNSAFE = {
    "no key": (payment(block("transaction", "db", *CHARGE), db=SINGLE), "duplicated"),
    "key in memory": (payment(block("idempotent", None, *CHARGE)), "duplicated"),
    "key in a cache": (payment(block("idempotent", "keys", *CHARGE), keys="redis"), "duplicated"),
    "key that is not claimed": (payment(block("idempotent", "db", *CHARGE, concurrent="run"), db=SINGLE), "duplicated"),
    "key that expires": (payment(block("idempotent", "db", *CHARGE, ttl="50ms"), db=SINGLE), "duplicated"),
    "commit without a flush": (payment(KEYED, db={"postgres": {"replicas": 0, "wait_for_disk": False}}), "lost"),
    "asynchronous replica": (payment(KEYED, db={"postgres": FAILOVER}), "lost"),
    # A primary that restarts shows commits that no standby has (PostgreSQL 17 manual, 26.2.8.4). A duplicate only reads
    # such a key and reports success, and a failover then loses it. One of the 1,000 seeds does this.
    "synchronous replica": (payment(KEYED, db=SYNCHRONOUS), "lost"),
    "dual write": (shipping(has_outbox=False), "partial"),
    "outbox without a key": (shipping(consumer="transaction"), "duplicated"),
    "outbox with a delivery limit": (shipping() | {"stores": {"db": SINGLE, "mq": LIMITED}}, "lost"),
    "plain calls": (split(*CALLS), "partial"),
    "saga without a log": (saga(), "partial"),
    "saga that gives up": (saga(log="a-db", attempts=1), "partial"),
    "saga without barriers": (saga(log="a-db", barrier=False), "partial"),
    "database outside the two-phase commit": (two_phase("b-db"), "partial"),
}
"""Each with the kind of violation that it must show."""


def under_random_faults(design: dict, seed: int):
    """Return one run in which every call, and the user, retries."""
    faults = {
        "chaos": {"every": "exponential(1s)", "lasting": "exponential(2s)"},
        "network": {"same_zone": {"latency": "exponential(2ms)"}},
        "defaults": {"calls": RETRY},
    }
    return runs_of(design | faults, rate=20, users=RETRY | {"timeout": "1s"}, seed=seed)[0]
