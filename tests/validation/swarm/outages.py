"""Each product in a small system, with long outages in which its control plane settles and is skipped.

Run many: `python -m tests.validation.swarm.outages --product all --seed 0 --seeds 20`
"""

import argparse
import sys
from copy import deepcopy
from functools import cache
from typing import Any

import numpy as np

from sim.model import Model
from sim.scenario import load
from tests.validation.swarm import rest

END_S = 600.0
STATES = ("healthy", "process", "host", "majority", "zone")
Settings = dict[str, Any]


def _store(kind: str, step: Settings, **settings: Any) -> Settings:
    api = {"consume": {"db.jobs": {}}} if "publish" in step else {}
    return {"stores": {"db": {kind: {"nodes": "control", **settings}}}, "steps": [step], "api": api}


def _registry(kind: str, **settings: Any) -> Settings:
    return {"registry": {kind: {"nodes": "control", **settings}}}


def _health(kind: str, **settings: Any) -> Settings:
    return {"web": {"calls": {"api": {"health": {kind: settings}}}}}


PRODUCTS: dict[str, Settings] = {
    "postgres": _store("postgres", {"call": "db.write"}, replicas=2),
    "postgres_reads": _store("postgres", {"call": "db.read_stale"}, replicas=1),
    "postgres_synchronous": _store("postgres", {"call": "db.write"}, replicas=2, synchronous="on"),
    "postgres_dcs_3": _store("postgres", {"call": "db.write"}, replicas=2, dcs_nodes="control"),
    "etcd": _store("etcd", {"call": "db.get"}),
    "etcd_5": _store("etcd", {"call": "db.put"}, members=5),
    "consul": _store("consul", {"call": "db.put"}),
    "redis_sentinel": _store("redis", {"call": "db.set"}, replicas=2),
    "redis_cluster": _store("redis", {"call": "db.set"}, shards=3, replicas=1),
    "cassandra": _store("cassandra", {"call": "db.write"}),
    "kafka": _store("kafka", {"publish": "db.jobs"}, topics={"jobs": {"partitions": 3}}),
    "rabbitmq": _store("rabbitmq", {"publish": "db.jobs"}, queues={"jobs": {}}),
    "memcached": _store("memcached", {"call": "db.get"}, shards=3),
    "dns": _registry("dns", members=2),
    "dns_health": _registry("dns", members=2, ttl="10s", health={"route53": {}}),
    "etcd_registry": _registry("etcd"),
    "consul_registry": _registry("consul"),
    "kubernetes": _registry("kubernetes"),
    "eureka": _registry("eureka"),
    "redis_registry": _registry("redis"),
    "go_micro": _registry("go_micro"),
    "haproxy_checks": _health("haproxy@2.6"),
    "envoy_checks": _health("envoy"),
    "checks_of_discovered": _registry("etcd") | _health("haproxy@2.6"),
    "liveness_probe": {"api": {"liveness_probe": {"period": "10s"}}},
    "autoscaler": {"api": {"autoscale": {"kubernetes": {"min": 3, "max": 5, "requests": "1/s"}}}},
}


def system(product: str, end_s: float, rate_per_s: float) -> Settings:
    """Return a scenario without faults. The users call `web`, which calls `api` and the product."""
    parts = deepcopy(PRODUCTS[product])
    web = {"nodes": "front", "instances": 2, "steps": [{"call": "api", "timeout": "300ms"}, *parts.pop("steps", [])]}
    users = {"to": "web", "from": {"zone": "b"}, "arrivals": f"poisson({rate_per_s}/s)", "timeout": "1s"}
    return {
        "scenario": "outages",
        "run": {"duration": f"{end_s}s", "warmup": "0s", "window": "10s", "sampling": "none"},
        "nodes": {
            "control": {"count": 5, "zones": ["a", "b", "c"]},
            "app": {"count": 3, "zones": ["a", "b", "c"]},
            "front": {"count": 2, "zones": ["b", "c"]},
        },
        "network": {"same_zone": {"latency": "300us"}, "across_zones": {"latency": "2ms"}},
        "services": {
            "web": web | parts.pop("web", {}),
            "api": {"nodes": "app", "instances": 3, "io": "1ms"} | parts.pop("api", {}),
        },
        "traffic": {"users": users},
        **parts,
    }


@cache
def servers(product: str) -> dict[str, str]:
    """Return the node of each of a product's servers, or of the instances that it watches if it has none."""
    services = load(system(product, END_S, 1.0)).resolve("baseline").services
    nodes = {one.name: one.node for service in services for one in service.instances}
    own = {name: node for name, node in nodes.items() if node.startswith("control")}
    return own or {name: node for name, node in nodes.items() if name.startswith("api")}


def majority(product: str) -> list[str]:
    """Return the first servers of a product's main service, more than half of them."""
    first = next(iter(servers(product)))
    alike = [name for name in servers(product) if name.rpartition("-")[0] == first.rpartition("-")[0]]
    return alike[: len(alike) // 2 + 1]


def settled_model(product: str, state: str, end_s: float) -> Model:
    """Return a system with little traffic that enters one of `STATES` at 10 s, and stays in it."""
    first, nodes = majority(product)[0], servers(product)
    faults: list[Settings] = {
        "healthy": [],
        "process": [{"crash": first}],
        "host": [{"crash": nodes[first]}],
        "majority": [{"crash": server} for server in majority(product)],
        "zone": [{"outage": {"zone": "a"}}],
    }[state]
    failures = {f"fault {number}": fault | {"at": "10s", "for": f"{end_s}s"} for number, fault in enumerate(faults)}
    return load(system(product, end_s, 1.0) | {"failures": failures}).resolve("baseline")


def model_of(product: str, seed: int, end_s: float = END_S) -> Model:
    """Return a system with a few faults that overlap. Most are long; short ones interrupt a settled outage."""
    rng = np.random.default_rng([seed, *product.encode()])

    def choose[Option](*options: Option) -> Option:
        return options[rng.integers(len(options))]

    scenario = system(product, end_s, choose(0.05, 2.0, 2.0))
    scenario["run"]["seed"] = seed
    scenario["network"]["across_zones"] = choose(*[{"latency": "2ms"}] * 4, {"latency": "exponential(2ms)"})
    for pool in scenario["nodes"].values():
        pool |= choose({}, {}, {"clock": {"drift": "80ppm"}})
    scenario["failures"] = {}
    for number in range(rng.integers(1, 5)):
        server = choose(*servers(product))
        zone, *other_zones = map(str, rng.permutation(["a", "b", "c"]))
        fault = choose(
            *[{"crash": server}, {"crash": servers(product)[server]}] * 2,
            {"outage": {"zone": zone}},
            {"partition": [{"zone": zone}, {"zone": other_zones}]},
            {"link_down": {"between": other_zones}},
            {"crash": choose("api-1", "app-2", "web-1")},
            {"pause": choose(server, "web-2")},
            {"restart": choose(server, "api-2")},
            {"dns_outage": "api"} if product.startswith("dns") else {"loss": "5%"},
        )
        length_s = end_s * rng.uniform(0.001, choose(0.02, 0.5, 0.5))
        start_s = round(end_s * rng.uniform(0.02, 0.6), choose(0, 3))
        scenario["failures"][f"fault {number}"] = fault | {"at": f"{start_s}s", "for": f"{length_s:.3f}s"}
    for server in majority(product) if rng.random() < 0.4 else ():
        start_s, length_s = end_s * rng.uniform(0.1, 0.3), end_s * rng.uniform(0.3, 0.6)
        fault = {"crash": choose(server, servers(product)[server])}
        scenario["failures"][f"loss of {server}"] = fault | {"at": f"{start_s:.3f}s", "for": f"{length_s:.3f}s"}
    return load(scenario).resolve("baseline")


def failure(product: str, seed: int) -> str:
    """Return how the runs of a seed differ with and without skipping, and how to replay it; nothing if they do not."""
    model = model_of(product, seed)
    found = rest.difference(model)
    replay = f"replay: python -m tests.validation.swarm.outages --product {product} --seed {seed}"
    return "\n  ".join([replay, found, *map(str, rest.smallest(model).faults)]) if found else ""


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.validation.swarm.outages", description=__doc__)
    parser.add_argument("--product", choices=[*PRODUCTS, "all"], nargs="+", required=True)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--seeds", type=int, default=1)
    asked = parser.parse_args()
    wrong = 0
    for product in PRODUCTS if "all" in asked.product else asked.product:
        for seed in range(asked.seed, asked.seed + asked.seeds):
            if found := failure(product, seed):
                wrong += 1
                print(found, flush=True)
        print(f"{product}: {asked.seeds} seeds", flush=True)
    sys.exit(1 if wrong else 0)


if __name__ == "__main__":
    main()
