"""Lightly loaded systems from which optional keys are omitted at random. Each is drawn from a seed.

python -m tests.validation.sparse.systems 7        # prints system 7
"""

import sys
from collections.abc import Iterator
from copy import deepcopy
from functools import cache
from pathlib import Path

import numpy as np
import yaml

import sim
from tests.validation.ordinary import systems as ordinary
from tests.validation.ordinary.systems import Tree, text_of

ROOT = Path(__file__).parents[3]
SHIPPED = (
    "course/lessons/regions.yaml",
    "scenarios/quickstart.yaml",
    "course/lessons/links.yaml",
    "scenarios/partition.yaml",
    "scenarios/questions/two-regions.yaml",
    "scenarios/gray-failure.yaml",
    "scenarios/database-failover.yaml",
    "scenarios/scale/cdn.yaml",
    "scenarios/go-micro.yaml",
    "scenarios/questions/queue-or-call.yaml",
    "scenarios/networks/edge-uplink.yaml",
    "scenarios/scale/leader-placement.yaml",
    "scenarios/questions/where-to-balance.yaml",
    "scenarios/registries.yaml",
)
SECTIONS = ("nodes", "network", "defaults", "registry", "stores", "services", "traffic")
"""What describes a system, as opposed to an experiment with it."""
RUN = {"duration": "30s", "warmup": "5s", "replications": 1}
ARRIVALS = "constant(4/s)"
OMITTED_SHARE = 0.25
NEVER_OMITTED = ("steps", "to", "arrivals")
"""Without these keys, nothing would be left to compare."""
KeyPath = tuple[str, ...]


def pick[Option](rng: np.random.Generator, *options: Option) -> Option:
    return deepcopy(options[rng.integers(len(options))])


def placed_system(seed: int) -> Tree:
    """Return a small system in two regions which gives every key of its links, and a place to every part."""
    rng = np.random.default_rng(seed)

    def link(latency: str) -> Tree:
        bandwidth = pick(rng, "20Mbps", "100Mbps", "1Gbps")
        return {"latency": latency, "jitter": "0.1ms", "loss": pick(rng, "0%", "0.1%", "1%"), "bandwidth": bandwidth}

    network = {
        "regions": {"eu": ["a", "b"], "us": ["c"]},
        "same_node": {"latency": "0.2ms"},
        "same_zone": {key: value for key, value in link("1ms").items() if key != "bandwidth"},
        "across_zones": link("3ms"),
        "across_regions": link("20ms"),
    }
    web = {"nodes": "front", "instances": 2, "concurrency": {"threads": 8}, "steps": [{"cpu": "1ms"}, {"call": "api"}]}
    api = {"nodes": "back", "instances": 2, "io": "2ms", "response": pick(rng, "1kB", "30kB", "200kB")}
    users = {"to": "web", "from": pick(rng, {"zone": "a"}, {"region": "eu"}, {"region": "us"}), "timeout": "5s"}
    return {
        "nodes": {
            "front": {"count": 2, "zones": ["a"], "cores": 2},
            "back": {"count": 2, "zones": pick(rng, ["b", "c"], ["c", "b"]), "cores": 2},
        },
        "network": network,
        "registry": pick(rng, "static", "static", "dns", "etcd", "consul", "kubernetes"),
        "services": {"web": web, "api": api},
        "traffic": {"users": users},
    }


def shipped_system(number: int) -> Tree:
    """Return the baseline of a scenario of the gallery or the course."""
    scenario = sim.load(ROOT / SHIPPED[number % len(SHIPPED)])
    tree = sim.System.load(scenario).to_dict()
    return yaml.safe_load(yaml.safe_dump(tree, sort_keys=False))


def at_light_load(tree: Tree) -> Tree:
    """Return the system without its experiments, with a few evenly spaced requests a second from each class."""
    light = {"run": dict(RUN), **{section: tree[section] for section in SECTIONS if section in tree}}
    light.setdefault("services", {})  # the checks add some to a file that has only stores
    for source in light["traffic"].values():
        source["arrivals"] = ARRIVALS
    return light


def loads(tree: Tree) -> bool:
    try:
        sim.load_text(text_of(tree), "sparse.yaml")
    except sim.DsimError:
        return False
    return True


def key_paths(tree: Tree, above: KeyPath = ()) -> Iterator[KeyPath]:
    """Yield the path of each key outside lists, other than the names of services and traffic classes."""
    for key, value in tree.items():
        is_part = above in (("services",), ("traffic",)) or (not above and key in ("services", "traffic"))
        if not is_part and key not in NEVER_OMITTED:
            yield (*above, key)
        if isinstance(value, dict):
            yield from key_paths(value, (*above, key))


def without(tree: Tree, paths: list[KeyPath]) -> Tree:
    smaller = deepcopy(tree)
    for *above, last in paths:
        holder = smaller
        for key in above:
            holder = holder.get(key, {})
        holder.pop(last, None)
    return smaller


def without_optional(tree: Tree, paths: list[KeyPath]) -> Tree:
    """Return the system without those of the keys that the loader does not require."""
    if loads(smaller := without(tree, paths)):
        return smaller
    if len(paths) <= 1:
        return tree
    half = len(paths) // 2
    return without_optional(without_optional(tree, paths[:half]), paths[half:])


def complete_system(seed: int) -> Tree:
    """Return a system with all its keys. Of four seeds, two are placed, one is ordinary and one is shipped."""
    if seed % 2 == 0:
        return at_light_load(placed_system(seed))
    return at_light_load(ordinary.system(seed) if seed % 4 == 1 else shipped_system(seed // 4))


@cache
def _sparse_system(seed: int) -> Tree:
    tree = complete_system(seed)
    rng = np.random.default_rng([seed, 1])
    omitted = [path for path in key_paths(tree) if path[0] != "run" and rng.random() < OMITTED_SHARE]
    return without_optional(tree, omitted)


def sparse_system(seed: int) -> Tree:
    """Return a new copy of a system without some of its optional keys."""
    return deepcopy(_sparse_system(seed))


if __name__ == "__main__":
    print(text_of(sparse_system(int(sys.argv[1]))))
