"""Random databases under random faults: no replicated write that was acknowledged is lost. A seed replays exactly.

python -m tests.validation.swarm.databases 7
"""

import random
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from sim.core.errors import ScenarioErrors
from sim.engine import Simulation
from sim.scenario import load_text
from tests.validation.swarm.conservation import accounts_of, unbalanced

SYSTEM = """
scenario: database
run: {{duration: 150s, warmup: 0s, drain: 5s, seed: {seed}, record: all}}
nodes:
  db: {{count: {servers}, disk: {{fsync: exponential(2ms)}}}}
  front: {{count: 2}}
  third: {{}}
network: {{same_zone: {{latency: exponential(1ms)}}}}
services:
  web: {{nodes: front, instances: 2, steps: [{{call: orders.write}}, {{call: orders.read_stale, optional: true}}]}}
defaults: {{calls: {{timeout: 300ms, retry: {{attempts: 3}}}}}}
stores:
  orders:
    postgres@17:
      {{nodes: db, dcs_nodes: third, replicas: {replicas}, synchronous: {synchronous}, quorum: {quorum},
       strict: {strict}, ttl: 9s, loop_wait: 3s, retry_timeout: 3s, max_connections: 20}}
traffic: {{users: {{to: web, arrivals: poisson(20/s), timeout: 1s}}}}
failures:
{failures}
"""


def fault(dice: random.Random, servers: int) -> str:
    machines = [*(f"db-{n}" for n in range(1, servers + 1)), "front-1", "front-2", "third-1"]
    processes = [*(f"orders-{n}" for n in range(1, servers + 1)), "orders-dcs-1", "web-1"]
    apart = dice.sample(machines, 2)
    sides = [[name for name in machines if (name in apart) == inside] for inside in (True, False)]
    few, many = ("[" + ", ".join(f"{{node: {name}}}" for name in side) + "]" for side in sides)
    what = (
        "crash: {leader: orders}",
        f"crash: {dice.choice(machines + processes)}",
        "pause: {leader: orders}",
        f"pause: {dice.choice(machines + processes)}",
        f"partition: [{few}, {many}]",
        f"partition: {{from: {few}, to: {many}}}",
        "loss: 10%",
    )
    return f"{{{dice.choice(what)}, at: {dice.uniform(5.0, 90.0):.2f}s, for: {dice.uniform(0.1, 40.0):.2f}s}}"


def text_of(seed: int, faults: int = 4) -> str:
    """With random faults that can happen together."""
    dice = random.Random(seed)
    replicas = dice.choice((1, 1, 2, 3))
    settings = {
        "seed": seed,
        "servers": replicas + 1,
        "replicas": replicas,
        "synchronous": dice.choice(("remote_write", "on", "remote_apply")),
        "quorum": dice.randint(1, replicas),
        "strict": dice.choice(("true", "false")),
    }
    chosen: list[str] = []
    while len(chosen) < faults:
        tried = [*chosen, fault(dice, replicas + 1)]
        text = SYSTEM.format(**settings, failures="\n".join(f"  f{n}: {one}" for n, one in enumerate(tried)))
        try:
            load_text(text, "swarm.yaml").resolve("baseline")
        except ScenarioErrors:
            continue
        chosen = tried
    return text


def failures(seed: int) -> list[str]:
    """A sentence for each thing that is wrong."""
    model = load_text(text_of(seed), "swarm.yaml").resolve("baseline")
    with TemporaryDirectory() as folder:
        simulation = Simulation(model, requests_path=Path(folder) / "rows")
        run = simulation.run()
        found = unbalanced(accounts_of(simulation, run))
    if lost := simulation.cluster.groups.lost_commit_count("orders"):
        found.append(f"{lost} writes were acknowledged and are gone")
    if run.scope("service", "web").total.outcomes.get("ok", 0) < 100:
        found.append("hardly anything was written")
    return found


if __name__ == "__main__":
    print(text_of(int(sys.argv[1])), *failures(int(sys.argv[1])), sep="\n")
