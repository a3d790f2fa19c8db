"""The cost of a request to Cassandra and to PostgreSQL, measured in turns. `python -m benchmarks.stores [SECONDS]`

Both have three servers. Cassandra reads and writes at quorum; PostgreSQL reads at its primary.
"""

import sys
import time
from statistics import median, quantiles

import sim
from sim.engine import simulate
from sim.model import Model

SCENARIO = """\
run: {duration: %gs, warmup: 0s}
network: {same_zone: {latency: exponential(0.25ms)}}
stores: {db: %s}
traffic: {users: {to: %s, arrivals: poisson(%d/s), key: uniform(10000)}}
"""
STORES = "{cassandra: {members: 3}}", "{postgres: {replicas: 2}}"
TARGETS = {"read": "db.read", "write": "db.write", "half of each": "{db.read: 1, db.write: 1}"}
RATE_PER_S, PAIRS = 1000, 31


def cost_us(model: Model, replication: int) -> float:
    """Return the CPU time of a run per request, in microseconds."""
    started_s = time.process_time()
    run = simulate(model, replication)
    return 1e6 * (time.process_time() - started_s) / run.scope("source", "users").latency.count


def main(duration_s: float = 200.0) -> None:
    for operation, target in TARGETS.items():
        texts = [SCENARIO % (duration_s, store, target, RATE_PER_S) for store in STORES]
        models = [sim.load_text(text, "case.yaml").resolve("baseline") for text in texts]
        _, *pairs = ([cost_us(model, run) for model in models] for run in range(1 + PAIRS))  # the first loads code
        cassandra_us, postgres_us = (median(costs) for costs in zip(*pairs, strict=True))
        low, ratio, high = quantiles(cassandra / postgres for cassandra, postgres in pairs)
        costs = f"Cassandra {cassandra_us:.2f} µs, PostgreSQL {postgres_us:.2f} µs"
        print(f"{operation}: {costs}, ratio {ratio:.2f} (quartiles {low:.2f} to {high:.2f})")


if __name__ == "__main__":
    main(*map(float, sys.argv[1:]))
