"""`python -m benchmarks.redis_clients [CHECKOUT]`: the CPU time of a Redis command through each client, in turns.

With the folder of an older checkout, `self.redis()` is also measured there. The commands are SET, GET, INCR and HSET.
"""

import os
import subprocess
import sys
import time
from collections.abc import Iterator
from statistics import median, quantiles

from redis.asyncio import Redis

import sim
from sim.engine import simulate

COMMANDS, ROUNDS = 8000, 31


class Caller(sim.Process):
    uses_redis_py = False

    async def on_start(self) -> None:
        client = Redis(host="cache") if self.uses_redis_py else self.redis("cache")
        for number in range(COMMANDS // 4):
            await client.set(f"key {number % 100}", number, ex=60)
            await client.get(f"key {number % 100}")
            await client.incr("count")
            await client.hset("fields", f"field {number % 100}", number)


def cost_us(uses_redis_py: bool) -> float:
    """Return the CPU time of one run per command."""
    scenario = {
        "run": {"duration": "100s"},
        "network": {"same_zone": {"latency": "1ms"}},
        "stores": {"cache": "redis"},
        "services": {"app": {"process": Caller(uses_redis_py=uses_redis_py)}},
    }
    model = sim.load(scenario).resolve("baseline")
    started_s = time.process_time()
    simulate(model, 1)
    return 1e6 * (time.process_time() - started_s) / COMMANDS


def costs_us(client: str, checkout: str) -> Iterator[float]:
    """Yield measurements from another Python process, which imports dsim from a checkout."""
    command, environment = [sys.executable, "-P", __file__, "--measure", client], os.environ | {"PYTHONPATH": checkout}
    with subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as worker:
        assert worker.stdout
        while True:
            print(file=worker.stdin, flush=True)
            yield float(worker.stdout.readline())


def main(older_checkout: str = "") -> None:
    cases = {"self.redis()": ("built-in", "."), "redis-py": ("redis-py", ".")}
    if older_checkout:
        cases["self.redis() in the older checkout"] = "built-in", older_checkout
    workers = {name: costs_us(*case) for name, case in cases.items()}
    _, *rounds = ({name: next(workers[name]) for name in cases} for _ in range(1 + ROUNDS))  # the first loads code
    for name in cases:
        low, ratio, high = quantiles(costs[name] / costs["self.redis()"] for costs in rounds)
        cost = f"{median(costs[name] for costs in rounds):.0f} µs"
        print(f"{name}: {cost}, {ratio:.2f} times the first (quartiles {low:.2f} to {high:.2f})")


if __name__ == "__main__":
    if sys.argv[1:2] == ["--measure"]:
        for _ in sys.stdin:
            print(cost_us(sys.argv[2] == "redis-py"), flush=True)
    else:
        main(*sys.argv[1:])
