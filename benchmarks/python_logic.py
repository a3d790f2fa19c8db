"""`python -m benchmarks.python_logic`: queues with plain Python logic, beside the same queues in bare SimPy.

It prints the CPU time per request, and the median ratio of alternating runs.
"""

import random
import time
from collections.abc import Callable, Generator, Sequence
from functools import partial
from statistics import median
from typing import Any

import simpy

import sim
from benchmarks import simpy_mm1
from sim.core.user_code import scenario_value
from sim.engine import simulate

REQUESTS, LOAD, ROUNDS = 100_000, 0.8, 7
Events = Generator[simpy.Event, Any]


def computes(request: Any) -> Events:
    yield request.cpu(request.random.expovariate(1000.0))


def waits(request: Any) -> Events:
    yield request.timeout(request.random.expovariate(1000.0))


class FewestOutstanding(sim.Balancer):
    def pick(self, servers: Sequence[Any], request: Any) -> Any:
        return min(servers, key=lambda server: server.outstanding)


def simpy_resources(count: int) -> None:
    """Simulate a process for each request, which joins the shortest of `count` queues."""
    env, draws, sojourns = simpy.Environment(), random.Random(1), []
    servers = [simpy.Resource(env) for _ in range(count)]

    def request() -> Events:
        arrived = env.now
        server = servers[0] if count == 1 else min(servers, key=lambda each: each.count + len(each.queue))
        with server.request() as turn:
            yield turn
            yield env.timeout(draws.expovariate(1.0))
        sojourns.append(env.now - arrived)

    def source() -> Events:
        for _ in range(REQUESTS):
            yield env.timeout(draws.expovariate(LOAD * count))
            env.process(request())

    env.process(source())
    env.run()


def in_dsim(work: str, count: int = 1, balance: str = "round_robin") -> Callable[[], object]:
    rate_per_s = 1000 * LOAD * count
    text = f"""
run: {{duration: {REQUESTS / rate_per_s}s, warmup: 0s}}
services: {{api: {{instances: {count}, concurrency: {{threads: {{workers: 1}}}}, {work}}}}}
traffic: {{users: {{to: api, arrivals: poisson({rate_per_s}/s), balance: {balance}}}}}
"""
    return partial(simulate, sim.load_text(text, "queue.yaml").resolve("baseline"))


def cpu_us(run: Callable[[], object]) -> float:
    started_s = time.process_time()
    run()
    return 1e6 * (time.process_time() - started_s) / REQUESTS


def main() -> None:
    baselines = {"Resource": partial(simpy_resources, 1), "Store": partial(simpy_mm1.run, REQUESTS, LOAD, 1)}
    cases = {
        f"a handler that {handler.__name__}, against a {name}": (
            in_dsim(f"endpoints: {{main: {{behaviour: '{scenario_value(handler)}'}}}}"),
            baseline,
        )
        for handler in (computes, waits)
        for name, baseline in baselines.items()
    }
    balanced = in_dsim("cpu: exponential(1ms)", 2, scenario_value(FewestOutstanding))
    cases["a balancer, against two Resources"] = balanced, partial(simpy_resources, 2)
    for name, (own, baseline) in cases.items():
        pairs = [(cpu_us(own), cpu_us(baseline)) for _ in range(ROUNDS)]
        own_us, simpy_us = map(median, zip(*pairs, strict=True))
        print(f"{name}: {own_us:.1f} µs, SimPy {simpy_us:.1f} µs, ratio {median(a / b for a, b in pairs):.2f}")


if __name__ == "__main__":
    main()
