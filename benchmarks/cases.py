"""The benchmark cases."""

import time
from collections.abc import Callable
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

import sim

HERE = Path(__file__).parent
GALLERY = Path(sim.__file__).parents[1] / "scenarios"
SHORT_S = 0.2
SMALL = """
scenario: small
run: {duration: 100s, warmup: 10s, replications: 1}
services:
  api: {concurrency: {threads: {workers: 1}}, cpu: exponential(8ms)}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
"""


@cache
def small() -> Any:
    return sim.load_text(SMALL, "small.yaml")


@cache
def mm1(requests: int) -> Any:
    """The M/M/1 scenario, cut to about so many requests."""
    scenario = sim.load(HERE / "scenarios" / "mm1.yaml")
    model = scenario.resolve(scenario.variants[0])
    duration_s = requests / 0.9
    plan = replace(model.run, duration_s=duration_s, warmup_s=duration_s / 10, window_s=duration_s / 50)
    return replace(model, run=plan)


@cache
def servers(count: int, requests: int) -> Any:
    """Many servers at load 0.9 behind power of two choices, with network hops and armed timeouts."""
    rate = 90 * count
    settings = {
        "nodes.host.count": str(count),
        "services.server.instances": str(count),
        "traffic.users.arrivals": f"poisson({rate}/s)",
        "run.duration": f"{requests / rate}s",
        "run.warmup": f"{requests / rate / 10}s",
        "run.window": f"{requests / rate / 50}s",
    }
    scenario = sim.load(HERE / "scenarios" / "servers.yaml", settings)
    return scenario.resolve(scenario.variants[0])


@cache
def gallery(name: str, variant: str) -> Any:
    return sim.load(GALLERY / name).resolve(variant)


@cache
def system(name: str) -> Any:
    scenario = sim.load(HERE / "scenarios" / f"{name}.yaml")
    return scenario.resolve(scenario.variants[0])


def replication(model: Any) -> None:
    from sim.engine import simulate

    simulate(model)


def experiment(name: str, workers: int) -> None:
    """Every replication of every variant of a scenario of the gallery, or eight of the M/M/1."""
    if name == "mm1":
        sim.run(sim.load(HERE / "scenarios" / "mm1.yaml"), replications=8, workers=workers)
    else:
        sim.run(sim.load(GALLERY / f"{name}.yaml"), workers=workers)


CASES: dict[str, Callable[[], object]] = {
    **{f"the {name} system": lambda name=name: replication(system(name)) for name in ("chat", "rides", "tickets")},
    "sim.run, 10⁴ requests": lambda: sim.run(small()),
    "M/M/1, 10⁶ requests": lambda: replication(mm1(1_000_000)),
    "Kafka, 10⁶ messages": lambda: replication(sim.load(HERE / "scenarios" / "kafka.yaml").resolve("baseline")),
    "M/M/1, 10⁷ requests": lambda: replication(mm1(10_000_000)),
    "100 servers, 3·10⁶ requests": lambda: replication(servers(100, 3_000_000)),
    "1000 servers, 3·10⁶ requests": lambda: replication(servers(1000, 3_000_000)),
    "quickstart's microservices": lambda: replication(gallery("quickstart.yaml", "microservices")),
    "a registry: etcd, locks.yaml": lambda: replication(gallery("locks.yaml", "fencing")),
    **{
        f"{name}, {workers} cores": lambda name=name, workers=workers: experiment(name, workers)
        for name in ("quickstart", "balancers", "mm1")
        for workers in (1, 2)
    },
}


def hour(variant: str) -> int:
    """An hour, or a day, of a registry with hardly any traffic."""
    replication(sim.load(HERE / "scenarios" / "hour.yaml").resolve(variant))
    return 1


def lock() -> int:
    """How often a lock was acquired for which ten users always wait."""
    from sim.engine import simulate

    run = simulate(sim.load(HERE / "scenarios" / "lock.yaml").resolve("baseline"))
    return int((run.control["event"] == "acquired").sum())


def registries() -> int:
    sim.run(sim.load(GALLERY / "registries.yaml"), workers=1)
    return 1


CONTROL: dict[str, Callable[[], int]] = {
    "etcd, an undisturbed hour": lambda: hour("etcd"),
    "Consul, an undisturbed hour": lambda: hour("consul"),
    "Kubernetes, an undisturbed hour": lambda: hour("kubernetes"),
    "registries.yaml, whole": registries,
    "one acquisition of a saturated lock": lock,
    "etcd, a day with one crash": lambda: hour("day"),
    "1,000 gossiping members, an hour with one death": lambda: hour("gossip"),
}
"""Cases of the control plane, which return how many things were done."""


GUARDED = "random, with a timeout, a retry budget and a breaker"


@cache
def balanced(policy: str) -> Any:
    """1,000 servers at load 0.9, without a network, behind one client with a balancing policy."""
    settings = {
        "services.server.instances": "1000",
        "services.server.nodes": "null",
        "nodes": "null",
        "network": "null",
        "traffic.users.from": "null",
        "traffic.users.arrivals": "poisson(90000/s)",
        "traffic.users.balance": policy.partition(",")[0],
        "traffic.users.timeout": "null",
        "run": "{duration: 5s, warmup: 1s, window: 1s, replications: 1}",
    }
    if policy == GUARDED:
        settings |= {
            "traffic.users.timeout": "1s",
            "traffic.users.retry": "{attempts: 2, budget: envoy}",
            "traffic.users.breaker": "resilience4j",
        }
    scenario = sim.load(HERE / "scenarios" / "servers.yaml", settings)
    return scenario.resolve(scenario.variants[0])


def seconds(case: str) -> float:
    """Of one run; short cases are repeated."""
    runs, started = 0, time.perf_counter()
    while (elapsed_s := time.perf_counter() - started) < SHORT_S or not runs:
        CASES[case]()
        runs += 1
    return elapsed_s / runs


def cpu_seconds(work: Callable[[], int]) -> float:
    """Of each of the things that the work says it has done."""
    started = time.process_time()
    done = work()
    return (time.process_time() - started) / done


def balancing_seconds(policy: str) -> float:
    """CPU time of a run, without reading its scenario."""
    model = balanced(policy)

    def work() -> int:
        replication(model)
        return 1

    return cpu_seconds(work)
