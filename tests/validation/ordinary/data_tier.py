"""Add parts of the data tier to a generated system: Cassandra, SQS, functions, quotas, cache locks and batches.

Each function changes a finished tree with its own random numbers, so a new part leaves the rest of a system as it was.
"""

import random
from collections.abc import Collection, Iterator
from typing import Any

Tree = dict[str, Any]
CACHE_PROTECTIONS: tuple[Tree, ...] = (
    {"single_flight": True},
    {"single_flight": "nginx", "lock_timeout": "1s"},
    {"single_flight": True, "ttl": "2s", "stale_while_revalidate": "30s"},
    {"ttl": "2s", "stale_if_error": "1min", "jitter": "10%"},
)
CONSISTENCY_LEVELS = (("quorum", "quorum"), ("local_quorum", "local_quorum"), ("one", "one"), ("one", "all"))
CASSANDRA_OPTIONS: tuple[Tree, ...] = (
    {},
    {"speculative_retry": "20ms", "read_io": "exponential(3ms)"},
    {"read_repair": "none", "hint_window": "none"},
    {"down_after": "2s", "write_timeout": "500ms", "read_timeout": "500ms"},
    {"partition_capacity": {"reads": "100/s", "writes": "50/s"}},
    {"coordinators": 2},
)
CASSANDRA_RATE_PER_S = 100
"""The highest load of a system with Cassandra, whose coordinators run in Python and are therefore slow to simulate."""


def handler_steps(tree: Tree) -> Iterator[Tree]:
    """Yield the outermost steps of all services."""
    for service in tree["services"].values():
        yield from service.get("workers", {}).get("pool", service).get("steps", ())


def use_sqs(tree: Tree, dice: random.Random) -> None:
    """Replace a third of the RabbitMQ brokers by SQS, with a visibility timeout that fits into a short run."""
    if "rabbitmq" not in tree.get("stores", {}).get("jobs", {}) or dice.random() < 2 / 3:
        return
    store = tree["stores"]["jobs"]["sqs"] = tree["stores"]["jobs"].pop("rabbitmq")
    mail = store["queues"]["mail"]
    mail["visibility_timeout"] = dice.choice(("1s", "2s"))
    if "dead_letters" in mail:
        mail["max_receives"] = dice.choice((2, 5))


def use_cassandra(tree: Tree, dice: random.Random, rate_per_s: float) -> None:
    """Replace a third of the databases without transactions by Cassandra, with three servers in each region."""
    has_transactions = any(step.get("lock", {}).get("store") == "db" for step in handler_steps(tree))
    if "db" not in tree.get("stores", {}) or has_transactions or rate_per_s > CASSANDRA_RATE_PER_S:
        return
    if dice.random() < 2 / 3:
        return
    reads, writes = dice.choice(CONSISTENCY_LEVELS)
    store = {"read_consistency": reads, "write_consistency": writes, **dice.choice(CASSANDRA_OPTIONS)}
    if "nodes" in tree:
        regions = tree.get("network", {}).get("regions")
        zones = [zones[0] for zones in regions.values()] if regions else tree["nodes"]["app"].get("zones")
        count = 6 if regions else dice.choice((3, 5))
        tree["nodes"]["ring"] = {"count": count, "cores": 4, **({"zones": list(zones)} if zones else {})}
        store |= {"nodes": "ring", "members": count}
        store |= {"coordinator_nodes": "ring"} if "coordinators" in store else {}
    tree["stores"]["db"] = {"cassandra": store}
    for step in (step for step in handler_steps(tree) if step.get("call") == "db.read_stale"):
        step["call"] = "db.read"
    for fault in tree.get("failures", {}).values():
        fault |= {kind: {"instance": "db-2"} for kind in ("crash", "pause") if fault.get(kind) == {"leader": "db"}}


def use_functions(tree: Tree, dice: random.Random, candidates: Collection[str]) -> None:
    """In every fifth system, run one service on a function platform, which replaces its instances and its workers."""
    replaced = {rollout["service"] for rollout in tree.get("rollouts", {}).values()}
    replaced |= {fault.get("rolling_restart") for fault in tree.get("failures", {}).values()}
    names = [
        name
        for name, service in tree["services"].items()
        if name in candidates and name not in replaced and not service.keys() & {"workers", "leader_elected"}
    ]
    if not names or dice.random() >= 0.2:
        return
    service = tree["services"][dice.choice(names)]
    for key in ("instances", "concurrency", "batch", "slowdown", "slowdown_counts"):
        service.pop(key, None)
    platform = {"min": dice.choice((0, 0, 2)), "max": dice.choice((20, 50)), "idle": dice.choice(("2s", "10min"))}
    service |= {"autoscale": {"lambda": platform}, "start": {"boot": dice.choice(("100ms", "400ms"))}}


def add_quotas(tree: Tree, dice: random.Random, providers: Collection[str], rate_per_s: float) -> None:
    """Give a third of the outside providers a quota near their load. Most of their callers then retry."""
    for name in (name for name in tree["services"] if name in providers and dice.random() < 1 / 3):
        window_s, load_per_s = dice.choice((1, 2)), rate_per_s * _calls_per_request(tree, name)
        quota = {"requests": round(dice.choice((0.9, 1.2, 3.0)) * load_per_s * window_s), "per": f"{window_s}s"}
        tree["services"][name]["limit"] = {"fixed_window": quota}
        retry = dice.choice((None, {"attempts": 3, "backoff": "20ms"}, {"attempts": 3, "retry_after": True}))
        for service in tree["services"].values():
            if retry and _calls_to(service, name) and name not in service.get("calls", {}):
                service.setdefault("calls", {})[name] = {"retry": dict(retry)}


def _calls_to(service: Tree, callee: str) -> int:
    """Return the number of a service's steps that call `callee`."""
    return str([service.get("steps"), service.get("workers")]).count(f"'call': '{callee}'")


def _calls_per_request(tree: Tree, callee: str) -> int:
    """Return the number of calls that reach `callee` for each request to the service `web`."""
    calls = {name: _calls_to(service, callee) for name, service in tree["services"].items()}
    return (callee == "web") + sum(count * _calls_per_request(tree, name) for name, count in calls.items() if count)


def protect_caches(tree: Tree, dice: random.Random) -> None:
    """Protect half of the calls through a shared cache against stampedes."""
    for step in handler_steps(tree):
        if "shared" in step.get("cache", ()) and dice.random() < 0.5:
            step["cache"]["shared"] |= dice.choice(CACHE_PROTECTIONS)


def add_batches_and_slowdowns(tree: Tree, dice: random.Random, candidates: Collection[str]) -> None:
    """Let a few services run batches, and a few with threads slow down with their running requests."""
    for name, service in tree["services"].items():
        if name in candidates and dice.random() < 0.05:
            service["batch"] = {"size": 16, "wait": "5ms", "takes": "2ms", "each": "0.1ms"}
        if isinstance(service.get("concurrency"), dict) and dice.random() < 0.1:
            service |= {"slowdown": [{"requests": 100, "times": 2}], "slowdown_counts": "running"}


def track_freshness(tree: Tree, dice: random.Random) -> None:
    """In half of the systems, let writers purge their local caches, and let the mailer keep a read model."""
    if dice.random() < 0.5:
        return
    handlers = [service.get("steps", []) for service in tree["services"].values()]
    for steps in handlers:
        if {"call": "db.write"} in steps and any("local" in step.get("cache", ()) for step in steps):
            steps.append({"purge": "self"})
    publishers, mailer = (
        [steps for steps in handlers if {"publish": "jobs.mail"} in steps],
        tree["services"].get("mailer"),
    )
    if publishers and mailer and "io" in mailer:
        mailer["steps"] = [{key: mailer.pop(key)} for key in ("cpu", "io", "fail") if key in mailer]
        mailer["steps"].append({"read_model": {"update": "inbox"}})
        publishers[0] += [{"read_model": {action: "inbox"}} for action in ("outdate", "read")]


def add_shards(tree: Tree, dice: random.Random) -> None:
    """Every fifth system gets a search feature with a sharded index, which may be resharded.

    Those with closed-loop users do not: a fault changes their share of the traffic, and so the pooled availability.
    """
    if dice.random() >= 0.2 or "closed" in str(tree["traffic"]):
        return
    place = {key: value for key, value in tree["services"]["web"].items() if key in ("nodes", "zone")}
    shards = {"count": dice.randint(2, 4), "by": dice.choice(("directory", "modulo", "ring", "range"))}
    join = dice.choice(({}, {"need": "50%"}, {"need": 1, "rest": "continue"}, {"optional": True}))
    steps = [{"call": "index"}, {dice.choice(("scatter", "broadcast")): "index", **join}]
    tree["services"]["finder"] = {**place, "steps": steps}
    tree["services"]["index"] = {**place, "shards": shards, "instances": 2, "cpu": "exponential(1ms)"}
    tree["traffic"]["searches"] = {"to": "finder", "arrivals": "poisson(20/s)", "key": "zipf(100)", "timeout": "2s"}
    if dice.random() < 0.5:
        reshard = {"shards": dice.choice((1, 5)), "data": "20MB", "pause": "50ms"}
        tree.setdefault("rollouts", {})["reshard"] = {"at": "4s", "service": "index", "reshard": reshard}
