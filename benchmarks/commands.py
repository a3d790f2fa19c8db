"""`python -m benchmarks.commands`: the cost of a store's simple command over that of a call between two processes."""

import time
from statistics import median
from typing import Any

import sim
from sim.engine import simulate

CALLS, ROUNDS = 5000, 5
COMMANDS: list[tuple[str, str, tuple[Any, ...]]] = [
    ("redis", "get", ("a",)),
    ("redis", "set", ("a", 1)),
    ("memcached", "set", ("a", 1)),
    ("postgres", "get", ("t", 0)),
    ("postgres", "put", ("t", 0, {"n": 1})),
    ("cassandra", "put", ("t", 0, 1)),
    ("etcd", "get", ("a",)),
    ("etcd", "put", ("a", 1)),
]


def ratio(kind: str, command: str, args: tuple[Any, ...]) -> float:
    def cost_s(is_command: bool, calls: int) -> float:
        class Caller(sim.Process):
            async def on_start(self) -> None:
                client = getattr(self, kind)("db")
                await getattr(client, write[1])(*write[2])
                for _ in range(calls):
                    await (getattr(client, command)(*args) if is_command else self.call("app", "echo", 1))

            async def echo(self, value: int) -> int:
                return value

        scenario = {"run": {"duration": "60s"}, "stores": {"db": kind}, "services": {"app": {"process": Caller}}}
        model = sim.load(scenario | {"network": {"same_zone": {"latency": "0.1ms"}}}).resolve("baseline")
        started_s = time.process_time()
        simulate(model)
        return time.process_time() - started_s

    write = [one for one in COMMANDS if one[0] == kind][-1]
    setup_s = min(cost_s(True, 0) for _ in range(3))
    return median((cost_s(True, CALLS) - setup_s) / (cost_s(False, CALLS) - setup_s) for _ in range(ROUNDS))


if __name__ == "__main__":
    for case in COMMANDS:
        print(f"{case[0]} {case[1]}: {ratio(*case):.2f}")
