"""Random, mostly idle systems, whose results must be bit-identical with and without fast-forwarding.

Run one seed: `python -m tests.validation.swarm.rest --kind etcd --seed 7`

Run many: `python -m tests.validation.swarm.rest --kind all --seed 0 --seeds 20`
"""

import argparse
import random
import sys
import time
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

import numpy as np

from sim.engine import Simulation
from sim.engine.control import quiescence
from sim.engine.observed.run import Run
from sim.model import Model
from sim.scenario import load_text
from tests.validation.swarm.registries import KINDS as REGISTRIES

END_S = 240.0
SHOWN = 3
SYSTEM = """
scenario: rest
run: {{duration: {end_s}s, warmup: 0s, window: 10s, seed: {seed}}}
nodes:
  app: {{count: 3, zones: [a, b, c]}}
  front: {{count: 2, zones: [a, b]{clock}}}
  control: {{count: 5, zones: [a, b, c]{disk}{clock}}}
network: {{same_zone: {{latency: 300us}}, across_zones: {{{link}}}}}
defaults: {{calls: {{timeout: 200ms, retry: {{attempts: 2}}}}}}
chaos:
  every: {{erlang: {{mean: {every}s, stages: 3}}}}
  lasting: exponential({lasting}s)
  mix: {{{mix}}}
  seed: {seed}
failures: {{{failures}}}
"""
FOUND = """
registry: {registry}
services:
  web: {{nodes: front, instances: 2, registry: static, steps: [{{call: api}}]{checks}}}
  api: {{nodes: app, instances: 3, cpu: exponential(1ms)}}
traffic: {{users: {{to: web, from: {{zone: a}}, arrivals: poisson(2/s), timeout: 1s}}}}
"""
"""A service that callers find by a registry. They may also look for themselves who lives."""
LOCKED = """
stores: {{locks: {store}}}
services:
  web:
    nodes: front
    instances: 2
    steps: [{{lock: {{store: locks, key: orders, lease: 10s, wait: 5s, steps: [{{call: api}}]}}}}]
  api: {{nodes: app, instances: 3, {elected}io: exponential(50ms)}}
traffic:
  jobs: {{to: web, from: {{zone: a}}, arrivals: poisson(0.1/s)}}
  users: {{to: api, from: {{zone: a}}, arrivals: poisson(1/s), timeout: 1s}}
"""
"""A lock that is taken now and then, for a call of a service whose instances may elect a leader."""
STORES = {
    "etcd_locks": "{etcd@3.4: {nodes: control}}",
    "consul_locks": "{consul: {nodes: control, raft_multiplier: 1}}",
    "redlock": "{redlock: {nodes: control}}",
}
CALLED = """
stores: {{db: {store}}}
services:
  web: {{nodes: front, instances: 2, steps: [{steps}]}}
  api: {{nodes: app, instances: 3, cpu: exponential(1ms)}}
traffic: {{users: {{to: web, from: {{zone: a}}, arrivals: poisson(2/s), timeout: 1s}}}}
"""
"""A replicated store that fails over, and a service that calls it."""
DATABASES = {
    "postgres": ("{postgres: {nodes: control, replicas: 2}}", "{call: db.write}, {call: db.read_stale}, {call: api}"),
    "redis_store": ("{redis: {nodes: control, replicas: 2, down_after: 3s}}", "{call: db.set}, {call: api}"),
}
KINDS = (*REGISTRIES, *STORES, *DATABASES)
MIX = (
    "crash: 3, restart: 2, outage: 1, pause: 3, partition: 3, loss: 1, latency: 1, link_down: 1, link_slow: 1, slow: 1"
)
READ_WALL_CLOCKS = ("eureka", "redis", "redlock", "redis_store")


def scenario(name: str, seed: int, end_s: float) -> str:
    dice = random.Random(f"rest {name} {seed}")
    if name in STORES:
        writes, servers = name != "redlock", ("locks-1", "locks-2", "locks-3")
        elected = "leader_elected: {store: locks, lease: 10s}, " * writes
        text = LOCKED.format(store=STORES[name], elected=elected)
    elif name in DATABASES:
        writes, servers = True, ("db-1", "db-2", "db-3")
        text = CALLED.format(store=DATABASES[name][0], steps=DATABASES[name][1])
    else:
        writes, servers = REGISTRIES[name].writes, REGISTRIES[name].servers[:3]
        checks = dice.choice((", calls: {api: {health: {haproxy@2.6: {interval: 2s}}}}", "", ""))
        text = FOUND.format(registry=REGISTRIES[name].registry, checks=checks)
    failures = {"server": f"{dice.choice(('crash', 'pause'))}: {dice.choice(servers)}"}
    if writes:
        failures["leader"] = f"crash: {{leader: {servers[0].rpartition('-')[0]}}}"

    def when() -> str:
        return f"at: {dice.uniform(0.1, 0.9) * end_s:.3f}s, for: {dice.uniform(0.001, 0.2) * end_s:.3f}s"

    return text + SYSTEM.format(
        end_s=end_s,
        seed=seed,
        mix=MIX + ", slow_disk: 1" * writes + ", clock_jump: 1" * (name in READ_WALL_CLOCKS),
        failures=", ".join(f"{name}: {{{fault}, {when()}}}" for name, fault in failures.items() if dice.random() < 0.5),
        every=end_s * dice.choice((0.1, 0.25)),
        lasting=end_s * dice.choice((0.005, 0.05, 0.2)),
        link="latency: " + dice.choice(("2ms", "2ms", "exponential(2ms)", "exponential(2ms), loss: 1%")),
        clock=dice.choice((", clock: {drift: 80ppm}", "", "")),
        disk=", disk: {fsync: exponential(2ms)}" * writes,
    )


def model_of(name: str, seed: int, end_s: float = END_S) -> Model:
    return load_text(scenario(name, seed, end_s), "rest.yaml").resolve("baseline")


@contextmanager
def resting(enabled: bool) -> Iterator[None]:
    before, quiescence.ENABLED = quiescence.ENABLED, enabled
    try:
        yield
    finally:
        quiescence.ENABLED = before


def run_of(model: Model, rests: bool) -> Run:
    with resting(rests), np.errstate(over="ignore"):
        return Simulation(model).run()


def difference(model: Model) -> str:
    """Where two runs, with rest and without, part; nothing if they do not."""
    lived, rested = (run_of(model, rests) for rests in (False, True))
    logs: list[list[Any]] = [list(run.control.itertuples(index=False, name=None)) for run in (lived, rested)]
    for place, (one, other) in enumerate(zip(*logs, strict=False)):
        if one != other:
            one, other = (log[place : place + SHOWN] for log in logs)
            return f"line {place} of the journal: {one}, with rest {other}"
    if len(logs[0]) != len(logs[1]):
        return f"the journal has {len(logs[0])} lines, with rest {len(logs[1])}"
    return "" if lived.series.equals(rested.series) else "the journals are the same, the time series are not"


def smallest(model: Model) -> Model:
    """With only those faults without which nothing differs."""
    for fault in model.faults:
        without = replace(model, faults=tuple(other for other in model.faults if other is not fault))
        if difference(without):
            model = without
    return model


def failure(name: str, seed: int, end_s: float = END_S) -> str:
    """What is wrong with a seed, and how to replay it; nothing if nothing is."""
    try:
        found = difference(model_of(name, seed, end_s))
    except Exception as error:
        last = traceback.extract_tb(error.__traceback__)[-1]
        found = f"{type(error).__name__}: {error} ({last.filename}:{last.lineno})"
    replay = f"replay: python -m tests.validation.swarm.rest --kind {name} --seed {seed} --end {end_s:g}"
    return f"{replay}\n  {found}" if found else ""


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.validation.swarm.rest", description=__doc__)
    parser.add_argument("--kind", choices=[*KINDS, "all"], required=True)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--end", type=float, default=END_S, help="simulated seconds")
    asked = parser.parse_args()
    wrong = 0
    for name in KINDS if asked.kind == "all" else [asked.kind]:
        began_s = time.process_time()
        for seed in range(asked.seed, asked.seed + asked.seeds):
            if found := failure(name, seed, asked.end):
                wrong += 1
                print(found, flush=True)
                if asked.seeds == 1:
                    print(scenario(name, seed, asked.end))
                    print(*smallest(model_of(name, seed, asked.end)).faults, sep="\n")
        print(f"{name}: {asked.seeds} seeds in {time.process_time() - began_s:.1f} s", flush=True)
    sys.exit(1 if wrong else 0)


if __name__ == "__main__":
    main()
