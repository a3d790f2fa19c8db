"""Double each default timer of generated systems, and see whether the output had named those that change the cost.

python -m tests.validation.incidents.doubling 0 48
"""

import copy
import math
import re
import sys
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np
from scipy import stats

import sim
from sim.core.errors import DsimError
from sim.core.units import ascii_duration
from sim.scenario.analysis.timers import Timers

REGISTRIES = ("eureka", "consul", "etcd", "kubernetes", "go_micro", "redis", "dns")
POLICIES = (
    ("health", "haproxy"),
    ("health", "envoy"),
    ("eject", "envoy"),
    ("transport", "grpc-go"),
    ("breaker", "gobreaker"),
)
STORES = ("postgres", "postgres with a synchronous standby", "redis with sentinels", "etcd with a client")
DESIGNS = (*REGISTRIES, *POLICIES, *STORES)
MOVED = 0.2


class Block(NamedTuple):
    """A mapping of the scenario, with the owner of its keys."""

    path: tuple[str, ...]
    owner: str
    callee: str = ""
    prefix: str = ""


class Finding(NamedTuple):
    seed: int
    key: str
    change: float
    is_named: bool


def generated(seed: int) -> tuple[dict, list[Block]]:
    """Return a system whose design leaves its timers at their defaults, and in which one server is lost."""
    rng, design = np.random.default_rng(seed), DESIGNS[seed % len(DESIGNS)]
    at_s, servers = int(rng.integers(20, 40)), int(rng.integers(2, 5))
    call = {"timeout": "1s"}
    document = {
        "scenario": f"doubling-{seed}",
        "run": {"duration": "6min", "warmup": "5s", "replications": 6, "seed": seed},
        "nodes": {"pool": {"count": servers, "cores": 2}},
        "services": {
            "gateway": {"instances": 2, "registry": "none", "steps": [{"call": "api"}], "calls": {"api": call}}
        },
        "traffic": {"users": {"to": "gateway", "arrivals": "poisson(20/s)", "timeout": "3s"}},
    }
    if design in STORES:
        kind = design.split()[0]
        settings = {"nodes": "pool"} | {
            "postgres": {"replicas": 1},
            "redis": {"replicas": 1, "sentinels": 3},
            "etcd": {},
        }[kind]
        settings |= {"synchronous": "on"} if "standby" in design else {}
        document["nodes"]["pool"]["count"], document["stores"] = 3, {"api": {kind: settings}}
        document["services"]["gateway"]["steps"] = [
            {"call": {"postgres": "api.write", "redis": "api.set", "etcd": "api.put"}[kind]}
        ]
        del document["services"]["gateway"]["registry"]
        target = "pool-2" if "standby" in design else {"leader": "api"} if kind == "etcd" else "pool-1"
        document["failures"] = {"loss": {"at": f"{at_s}s", "crash": target}}
        return document, [Block(("stores", "api", kind), "api")]
    document["services"]["api"] = {"nodes": "pool", "instances": servers, "cpu": "5ms"}
    faults = {"crash": "pool-1"}, {"crash": "api-1"}, {"pause": "api-1"}
    document["failures"] = {"loss": {"at": f"{at_s}s", **faults[seed // len(DESIGNS) % len(faults)]}}
    if design in REGISTRIES:
        document["registry"] = {design: {"health": {"route53": {}}} if design == "dns" else {}}
        checks = [Block(("registry", "dns", "health", "route53"), "dns", prefix="health.")] if design == "dns" else []
        return document, [Block(("registry", design), design), *checks]
    key, preset = design
    call[key], document["failures"]["loss"]["for"] = {preset: {}}, "2min"
    return document, [Block(("services", "gateway", "calls", "api", key, preset), "gateway", "api", f"{key}.")]


def costs(results: sim.Results) -> np.ndarray:
    return results.select().table("incident_failed", each=True).value.to_numpy()


def findings(seed: int) -> Iterator[Finding]:
    """Yield each default that, when doubled, changes the failures by over 20 % and by more than chance."""
    document, blocks = generated(seed)
    scenario = sim.load(document)
    results = sim.run(scenario, workers=1)
    output, before = " ".join(str(results).split()), costs(results)
    timers = Timers(scenario.forms["baseline"], scenario.models["baseline"])
    for block in blocks:
        for timer in timers.of(block.owner, block.callee).values():
            is_own = timer.key == block.prefix + timer.name and not timer.is_written
            if not (is_own and 0.0 < timer.duration_s < math.inf):
                continue
            doubled = node = copy.deepcopy(document)
            for key in block.path:
                node = node[key]
            node[timer.name] = ascii_duration(2.0 * timer.duration_s)
            try:
                after = costs(sim.run(sim.load(doubled), workers=1))
            except DsimError:  # it is a constant, or contradicts another setting
                continue
            change = after.mean() / max(before.mean(), 1.0) - 1.0
            if abs(change) > MOVED and (after != before).any() and stats.ttest_rel(after, before).pvalue < 0.05:
                yield Finding(
                    seed,
                    f"{block.owner} {timer.key}",
                    change,
                    bool(re.search(rf"[( ]{re.escape(timer.text)}\b", output)),
                )


if __name__ == "__main__":
    found = [finding for seed in range(*map(int, sys.argv[1:])) for finding in findings(seed)]
    print(*found, f"named: {sum(one.is_named for one in found)} of {len(found)}", sep="\n")
