"""Small systems with a registry, retries and several faults, for which a full simulation of hours is affordable.

`python -m tests.validation.long_run.systems FIRST STOP` compares the two methods on the systems with these numbers.
"""

import asyncio
import sys
from typing import NamedTuple

import numpy as np

import sim
from sim.experiment.long_run.budget import Subject
from sim.experiment.long_run.summary import estimate_long_run

HOURS = 8
REGISTRY_KINDS = ("consul", "dns", "etcd", "eureka", "go_micro", "kubernetes", "redis", "static")
FAULTS = {
    "crash": {"crash": ["app-1", "app-2", "app-3"]},
    "outage": {"outage": [{"zone": "b"}, {"zone": "c"}]},
    "restart": {"restart": "api-*"},
    "pause": {"pause": ["app-1", "app-2"]},
    "slow": {"slow": "api-*", "factor": 0.02},
    "errors": {"errors": "api-*", "share": "60%"},
    "partition": {"partition": [{"zone": "a"}, {"zone": ["b", "c"]}]},
    "loss": {"loss": "25%"},
    "latency": {"latency": "70ms"},
    "link_down": {"link_down": {"between": ["a", "b"]}},
    "link_slow": {"link_slow": {"between": ["a", "c"]}, "latency_factor": 200},
    "stress": {"stress": ["app-1", "app-2"], "cores": 40},
    "slow_disk": {"slow_disk": ["app-1", "app-3"], "factor": 0.005},
    "memory_pressure": {"memory_pressure": "api-*", "bytes": "2GB"},
    "dns_outage": {"dns_outage": "api"},
    "replica_lag": {"replica_lag": "db", "by": "500ms"},
    "clock_jump": {"clock_jump": "app-1", "by": "200s"},
    "clock_drift": {"clock_drift": "notes-1", "by": "20%"},
    "duplicate": {"duplicate": "50%"},
    "reorder": {"reorder": "50%"},
    "intercept": {"intercept": "note", "from": "notes-1", "to": "notes-1"},
    "rolling_restart": {"rolling_restart": "api", "every": "30s", "for": "25s", "at": "3h"},
    "drain": {"drain": "app-2", "for": "20min", "at": "5h"},
}
"""One entry of every kind. Those without `at` are random."""
OF_PROCESSES = ("clock_jump", "clock_drift", "duplicate", "reorder", "intercept")
SURELY_HARMFUL = ("crash", "outage", "errors", "partition", "pause", "slow")


class Notes(sim.Process):
    """Gives the faults of clocks and messages something to harm: it is slow while its clock is wrong."""

    async def main(self):
        self.send(self.name, "note")
        await asyncio.sleep(min(abs(self.clock.wall() - self.now), 0.4))

    async def note(self):
        pass


def kinds_of(number: int) -> list[str]:
    """Return a system's kinds of fault. Any twelve systems in a row have all of them."""
    every = list(FAULTS)
    own = [every[(2 * number + step) % len(every)] for step in range(2)]
    return list(dict.fromkeys([*own, str(np.random.default_rng(number).choice(SURELY_HARMFUL))]))


def system(number: int) -> dict:
    rng, kinds = np.random.default_rng([1, number]), kinds_of(number)
    failures = {}
    for kind in kinds:
        mttr_s = round(10.0 ** rng.uniform(1.2, 3.1))
        repair = f"exponential({mttr_s}s)" if rng.random() < 0.7 else f"{mttr_s}s"
        schedule = {"mtbf": f"{rng.integers(60, 180)}min", "mttr": repair}
        failures[kind] = FAULTS[kind] if "at" in FAULTS[kind] else FAULTS[kind] | schedule
    api = {"nodes": "app", "instances": 3, "steps": [{"cpu": "exponential(10ms)"}], "start": {"boot": "10s"}}
    policy = {"timeout": "400ms", "retry": {"attempts": int(rng.integers(2, 4))}}
    policy["balance"] = str(rng.choice(["round_robin", "random", "least_outstanding"]))
    web = {"nodes": "edge", "steps": [{"call": "api"}], "calls": {"api": policy}}
    rate = f"{rng.integers(5, 20)}/s"
    daily = {"diurnal": {"mean": rate, "amplitude": "70%", "period": "4h"}}
    users = {"to": "web", "from": {"zone": "a"}, "timeout": "2s", "slo": {"latency": "300ms" if number % 2 else "1s"}}
    users["arrivals"] = rng.choice([f"poisson({rate})", daily, {"closed": {"users": 10, "think": "exponential(1s)"}}])
    tree = {
        "scenario": f"system-{number}",
        "run": {"duration": f"{HOURS}h", "warmup": "20s", "replications": 1, "sampling": "none", "seed": number + 1},
        "nodes": {"edge": {"zones": ["a"]}, "app": {"count": 3, "zones": ["a", "b", "c"], "cores": 1}},
        "network": {"across_zones": {"latency": "1ms"}},
        "registry": REGISTRY_KINDS[number % len(REGISTRY_KINDS)],
        "services": {"web": web, "api": api},
        "traffic": {"users": users},
        "failures": failures,
    }
    if "slow_disk" in kinds:
        tree["nodes"]["app"]["disk"] = {"fsync": "1ms"}
        api["steps"].append({"disk": "sync"})
    if "memory_pressure" in kinds:
        api["memory"] = {"limit": "1GB", "base": "50MB"}
    if "dns_outage" in kinds:
        policy["transport"] = "tcp"
    if "replica_lag" in kinds:
        tree["stores"] = {"db": {"postgres": {"replicas": 1, "synchronous": "remote_apply"}}}
        web["steps"].append({"call": "db.write"})
    if set(kinds) & set(OF_PROCESSES):
        tree["services"]["notes"] = {"nodes": "app", "process": Notes}
        tree["traffic"]["writers"] = users | {"to": "notes", "arrivals": "poisson(0.5/s)"}
    return tree


class Outcome(NamedTuple):
    """The share of bad requests in the full simulation, and its estimate from excerpts of the same timeline."""

    full: float
    estimate: float
    low: float
    high: float


def both_methods(number: int) -> Outcome:
    return compared(system(number))


def compared(tree: dict) -> Outcome:
    scenario = sim.load(tree)
    full = 1.0 - sim.run(scenario, workers=1)._measured("baseline")["availability"].value
    model = scenario.resolve("baseline")
    long_run = estimate_long_run(model, span_s=(model.run.warmup_s, model.run.duration_s))
    good = long_run.budgets[Subject("source")].availability
    return Outcome(full, 1.0 - good.value, 1.0 - good.high, 1.0 - good.low)


if __name__ == "__main__":
    for number in range(int(sys.argv[1]), int(sys.argv[2])):
        full, *estimate = both_methods(number)
        ratios = " ".join(f"{share / full:.3f}" for share in estimate)
        print(number, system(number)["registry"], kinds_of(number), f"{full:.3g}:", ratios, flush=True)
