"""The cost of effects: the same requests with and without them, in turns. `python -m benchmarks.effects [OLD]`

With OLD, a checkout or a commit from before effects (`aad2ae24^`), it measures their cost to scenarios that use none.
"""

import os
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

import sim
from benchmarks.speedup import HERE, Case, Version, checkout_of
from sim.engine import simulate

SHOP = """\
run: {duration: 100s}
network: {same_zone: {latency: 0.25ms}}
stores: {db: {postgres: {replicas: 0}}}
services:
  web: {instances: 4, steps: [{cpu: exponential(1ms)}, {call: payments, timeout: 20ms, retry: {attempts: 3}}]}
  payments: {instances: 4, steps: [{cpu: exponential(1ms)}, %s]}
traffic: {users: {to: web, arrivals: poisson(2000/s)}}
"""
ONE_SERVER = """\
run: {duration: 100s}
services: {api: {steps: [{cpu: exponential(100us)}, %s]}}
traffic: {users: {to: api, arrivals: poisson(5000/s)}}
"""
CASES = {
    "an effect": (SHOP, "{call: db.write}", "{call: db.write}, {effect: charge}"),
    "in a transaction": (SHOP, "{call: db.write}", "{transaction: {store: db, steps: [{effect: charge}]}}"),
    "with a key": (SHOP, "{call: db.read}, {call: db.write}", "{idempotent: {store: db, steps: [{effect: charge}]}}"),
    "one server, one step": (ONE_SERVER, "", "{effect: charge}"),
}
UNUSED = {"two services and a database": SHOP % "{call: db.write}", "one server, one step": ONE_SERVER % ""}
PAIRS, UNUSED_PAIRS = 31, 150


def report(name: str, ratios: list[float]) -> None:
    """Print the median with its 95 % confidence interval, from the order statistics."""
    ordered, outside = sorted(ratios), int(len(ratios) / 2 - 0.98 * len(ratios) ** 0.5) - 1
    print(f"{name}: {median(ratios):.3f} times the CPU time ({ordered[outside]:.3f} to {ordered[-1 - outside]:.3f})")


def measure_unused(old: str) -> None:
    os.environ["DSIM_PREBUILT"] = "off"  # both are compiled for the same CPU
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(TemporaryDirectory())).resolve()
        before, after = (Version(folder, Path("off"), stack) for folder in (checkout_of(old, scratch), HERE.parent))
        for name, text in UNUSED.items():
            case, ratios = Case(name, 1.0, text), []
            for seed in range(1 + UNUSED_PAIRS):
                order = (before, after) if seed % 2 else (after, before)
                cpu_s = {version: version.run_case(case, [seed])["cpu_s"] for version in order}
                ratios.append(cpu_s[after] / cpu_s[before])
            report(f"unused, {name}", ratios[1:])  # the first loads code


def main() -> None:
    for name, (text, *sides) in CASES.items():
        models = [sim.load_text(text % steps, "case.yaml").resolve("baseline") for steps in sides]
        ratios = []
        for replication in range(PAIRS):
            times_s = []
            for model in models:
                started_s = time.process_time()
                simulate(model, replication)
                times_s.append(time.process_time() - started_s)
            ratios.append(times_s[1] / times_s[0])
        report(name, ratios)


if __name__ == "__main__":
    if sys.argv[1:]:
        measure_unused(sys.argv[1])
    else:
        main()
