"""Generate healthy systems with one culprit anywhere: `python -m tests.search.causes.injected_causes 100`."""

import sys
from random import Random

import yaml

import sim

KINDS = ("threads", "cpu", "limit", "slow", "fails", "crash", "host", "pause", "slowed", "pool", "partition")
NAMES = ("web", "catalog", "cart", "search", "prices", "stock", "orders", "payment", "users", "recommend", "ads")


def system(dice: Random) -> dict:
    """A tree of calls with some shared callees, far from all its limits."""
    names = ["gateway", *dice.sample(NAMES, dice.randint(3, 9))]
    callees = {name: [] for name in names}
    for place, name in enumerate(names[1:], 1):
        for caller in dice.sample(names[:place], 2 if place > 2 and dice.random() < 0.15 else 1):
            callees[caller].append({"call": name})
    services = {}
    for name in names:
        own = [
            {"cpu": f"exponential({dice.choice((0.5, 1, 2))}ms)"},
            {"io": f"exponential({dice.choice((1, 3, 8))}ms)"},
        ]
        calls = [{"parallel": callees[name]}] if len(callees[name]) > 1 and dice.random() < 0.5 else callees[name]
        serving = dice.choice(("goroutines", "event_loop", {"threads": {"workers": dice.choice((16, 64))}}))
        services[name] = {"instances": dice.randint(2, 3), "concurrency": serving, "steps": own + calls}
    policy = dice.choice(({}, {"timeout": "500ms"}, {"timeout": "400ms", "retry": {"attempts": 2}}))
    users = {"to": "gateway", "arrivals": "poisson(60/s)", "timeout": "2s", "slo": {"latency": "400ms"}}
    return {
        "run": {"duration": "40s", "warmup": "5s", "replications": 2},
        "network": {"same_zone": {"latency": "0.25ms"}},
        "defaults": {"calls": dict(policy)},
        "services": services,
        "traffic": {"users": users},
    }


def plant(tree: dict, name: str, kind: str, dice: Random) -> None:
    service, when = tree["services"][name], {"at": "15s", "for": "10s"}
    instances = [f"{name}-{number + 1}" for number in range(service["instances"])]
    hosts = [instance.replace("-", "-host-") for instance in instances]
    if kind == "threads":
        service |= {"instances": 1, "concurrency": {"threads": {"workers": 1}}}
        service["steps"][1] = {"io": "exponential(16ms)"}
    elif kind == "cpu":
        service |= {"instances": 1, "cores": 1}
        service["steps"][0] = {"cpu": f"exponential({dice.choice((16, 25))}ms)"}
    elif kind == "limit":
        service |= {"instances": 1, "cores": {"limit": 0.1}}
        service["steps"][0] = {"cpu": "exponential(2ms)"}
    elif kind == "slow":
        service["steps"][1] = {"io": f"exponential({dice.choice((200, 600))}ms)"}
    elif kind == "fails":
        service["steps"].append({"fail": "30%"})
    elif kind == "pool":
        service |= {"instances": 1}
        service["steps"][1] = {"io": "exponential(60ms)"}
        for other in tree["services"].values():
            if f"'{name}'" in repr(other["steps"]):
                other["calls"] = {name: {"transport": {"tcp": {"max_connections": 1}}}}
    else:
        fault = {
            "crash": {"crash": instances},
            "host": {"crash": hosts[0]},
            "pause": {"pause": instances[0]},
            "slowed": {"slow": name, "factor": 0.004},
            "partition": {"partition": [{"node": hosts}, {"node": _other_hosts(tree, name)}]},
        }
        tree["failures"] = {f"trouble {len(tree.get('failures', ()))}": when | fault[kind], **tree.get("failures", {})}


def _other_hosts(tree: dict, name: str) -> list[str]:
    """Of its callers."""
    callers = {other: service for other, service in tree["services"].items() if f"'{name}'" in repr(service["steps"])}
    return [
        f"{other}-host-{number + 1}" for other, service in callers.items() for number in range(service["instances"])
    ]


def cause_in(tree: dict):
    results = sim.run(sim.load_text(yaml.safe_dump(tree, sort_keys=False), "planted.yaml"), workers=1)
    return sim.why(results).get("baseline")


def tried(seed: int):
    """What was planted where, and what was found."""
    dice = Random(seed)
    tree, kind = system(dice), KINDS[seed % len(KINDS)]
    name = dice.choice(list(tree["services"])[1:])
    plant(tree, name, kind, dice)
    return kind, name, cause_in(tree)


def is_named(name: str, cause) -> bool:
    return cause is not None and cause.is_trouble and cause.culprits == (name,) and name in cause.sentence


if __name__ == "__main__":
    first, named = int(sys.argv[2]) if sys.argv[2:] else 0, 0
    for seed in range(first, first + int(sys.argv[1])):
        kind, name, cause = tried(seed)
        named += is_named(name, cause)
        print("ok   " if is_named(name, cause) else "WRONG", seed, kind, name, "|", cause and cause.sentence)
    print(f"{named} of {sys.argv[1]} were named")
