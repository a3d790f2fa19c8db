"""`python -m benchmarks.processes`: the cost of a call between two `sim.Process` objects, and the memory of many.

The baseline is the same exchange between two bare SimPy processes: a delay and a `Store` in each direction. If simloop
is installed, the exchange is also timed on one of its connections.
"""

import asyncio
import resource
import sys
import time
from collections.abc import Callable, Generator
from functools import partial
from importlib import import_module, util
from statistics import median
from typing import Any

import simpy

import sim
from sim.engine import simulate

CALLS, LATENCY_S, ROUNDS = 50_000, 0.001, 7
SYSTEM = """
run: {duration: %ds, warmup: 0s}
network: {same_zone: {latency: 1ms}}
services: {node: {instances: %d, process: %s}}
traffic: {users: {to: node.echo, arrivals: constant(1/s)}}
"""


class Pinger(sim.Process):
    async def on_start(self) -> None:
        for number in range(CALLS if self.name == "node-1" else 0):
            assert await self.call("node-2", "echo", number) == number

    async def echo(self, value: int = 0) -> int:
        return value


class YieldingPinger(Pinger):
    """An endpoint that contains an `await` needs a task."""

    async def echo(self, value: int = 0) -> int:
        return await self.call("node-1", "echo") if value < 0 else value


class Gossiper(Pinger):
    async def on_start(self) -> None:
        self.every(1.0, lambda: self.call(self.random.choice(self.peers), "echo"))


def in_simpy() -> None:
    env = simpy.Environment()
    requests, responses = simpy.Store(env), simpy.Store(env)

    def client() -> Generator[simpy.Event, Any]:
        for number in range(CALLS):
            yield env.timeout(LATENCY_S)
            requests.put(number)
            assert (yield responses.get()) == number

    def server() -> Generator[simpy.Event, Any]:
        while True:
            value = yield requests.get()
            yield env.timeout(LATENCY_S)
            responses.put(value)

    env.process(server())
    env.run(env.process(client()))


def in_simloop() -> None:
    loop = import_module("simloop").SimLoop(seed=1)
    loop.net.set_defaults(latency=(LATENCY_S, LATENCY_S))

    async def echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        for _ in range(CALLS):
            writer.write(await reader.readline())
        writer.close()

    async def client() -> None:
        await loop.net.host("server").create_task(asyncio.start_server(echo, port=1))
        reader, writer = await asyncio.open_connection("server", 1)
        for number in range(CALLS):
            writer.write(b"%d\n" % number)
            assert int(await reader.readline()) == number
        writer.close()

    loop.run_until_complete(client())
    loop.close()


def cpu_us(run: Callable[[], object]) -> float:
    started_s = time.process_time()
    run()
    return 1e6 * (time.process_time() - started_s) / CALLS


def main() -> None:
    for label, process in ("without", "pinger"), ("with", "yielding_pinger"):
        pair = sim.load_text(SYSTEM % (2 * CALLS * LATENCY_S + 1, 2, process), "pair.yaml").resolve("baseline")
        pairs = [(cpu_us(partial(simulate, pair)), cpu_us(in_simpy)) for _ in range(ROUNDS)]
        own_us, simpy_us = map(median, zip(*pairs, strict=True))
        ratio = median(own / baseline for own, baseline in pairs)
        print(f"a call to an endpoint {label} await: {own_us:.1f} µs, SimPy {simpy_us:.1f} µs, ratio {ratio:.2f}")
    simulate(sim.load_text(SYSTEM % (30, 1000, "gossiper"), "many.yaml").resolve("baseline"))
    peak_bytes = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
    print(f"1,000 processes: a peak of {peak_bytes / 1e6:.0f} MB for the whole program")
    if util.find_spec("simloop"):
        print(f"simloop: ratio {median(cpu_us(in_simloop) / cpu_us(in_simpy) for _ in range(3)):.2f}")


if __name__ == "__main__":
    main()
