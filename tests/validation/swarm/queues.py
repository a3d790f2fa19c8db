"""Random systems with queues under random faults: each message is handled, given up, or still there.

python -m tests.validation.swarm.queues --seed 7
"""

import argparse
import random
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np

from sim.engine import Simulation
from sim.kernel.messaging.queues import UNCONFIRMED
from sim.kernel.state.codes import NONE
from sim.systems.stores.rabbitmq.tables import PUT
from tests.validation.swarm.conservation import accounts_of, unbalanced
from tests.validation.swarm.registries import is_possible, model_of, numbered

SYSTEM = """
scenario: queues
run: {{duration: 10s, warmup: 1s, drain: 300s, window: 1s, seed: {seed}, record: all}}
nodes: {{app: {{count: 3, zones: [a, b]{disk}}}, work: {{count: 2}}}}
network: {{across_zones: {{latency: exponential(1ms)}}, transport: {transport}}}
stores:
  jobs: {{rabbitmq: {{nodes: app, heartbeat: 2s, reconnect: 300ms, queues: {{mail: {queue}, failed: {{}}}}}}}}
services:
  api: {{nodes: app, instances: 2, steps: [{{cpu: 100us}}, {publish}]}}
  mailer:
    nodes: work
    instances: 3
    concurrency: {concurrency}
    steps: [{{io: exponential(10ms)}}, {{fail: {fail}%}}]
    consume: {{jobs.mail: {{prefetch: {prefetch}, failed: {failed}}}}}
  last: {{nodes: app, cpu: 100us, consume: {{jobs.failed: {{}}}}}}
defaults: {{calls: {{{policy}}}}}
{registry}
traffic: {{users: {{to: api, from: {{zone: a}}, arrivals: poisson(40/s){patience}}}}}
failures:
{failures}
"""
FAULTS = 6


def scenario(seed: int) -> str:
    dice = random.Random(f"queues {seed}")
    hosts = ["jobs-1", "jobs-1", *numbered("mailer", 3), *numbered("api", 2), *numbered("app", 3), *numbered("work", 2)]
    parts = {
        "seed": seed,
        "disk": dice.choice(("", ", disk: {fsync: exponential(2ms)}")),
        "transport": dice.choice(("ideal", "ideal", "tcp")),
        "queue": dice.choice(("{}", "{delivery_limit: 1, dead_letters: failed}", "{delivery_limit: 0}")),
        "publish": dice.choice(
            (
                "{publish: jobs.mail}",
                "{publish: jobs.mail, confirm: false}",
                "{repeat: {times: 2, steps: [{publish: jobs.mail}]}}",
                "{publish: jobs.failed}",
            )
        ),
        "concurrency": dice.choice(("goroutines", "{threads: {workers: 1}}", "{threads: {workers: 2, queue: 1}}")),
        "fail": dice.choice((0, 10, 50)),
        "prefetch": dice.choice((1, 2, 10, 50)),
        "failed": dice.choice(("requeue", "discard")),
        "policy": dice.choice(("timeout: 100ms, retry: {attempts: 3}", "timeout: 5ms, retry: {attempts: 2}")),
        "registry": dice.choice(("", "registry: {go_micro: {ttl: 6s, interval: 2s}}")),
        "patience": dice.choice(("", ", timeout: 30ms, retry: {attempts: 2}")),
    }
    chosen: list[str] = []
    while len(chosen) < FAULTS:
        what = dice.choice(
            (f"crash: {dice.choice(hosts)}", f"crash: {dice.choice(hosts)}", f"pause: {dice.choice(hosts)}",
             "latency: exponential(5ms)", "partition: [{nodes: app}, {nodes: work}]", "loss: 5%")
        )  # fmt: skip
        one = f"{{{what}, at: {dice.uniform(1.0, 9.0):.3f}s, for: {dice.expovariate(1.0) + 0.01:.3f}s}}"
        text = SYSTEM.format(**parts, failures="".join(f"  f{n}: {fault}\n" for n, fault in enumerate([*chosen, one])))
        if is_possible(text):
            chosen.append(one)
    return text


def chain(S: Any, first: int, following: str, table: str = "message") -> list[int]:
    found = []
    while first != NONE:
        found.append(int(first))
        assert len(found) < 1 << 20, "a list goes in circles"
        first = S[table][int(first)][following]
    return found


def astray(simulation: Simulation) -> Iterator[str]:
    """What does not hold in the tables, at any time."""
    S = simulation.tables.state
    rows = S["message"][: int(S["messages"]["length"])]
    for q, name in enumerate(simulation.tables.queue_row):
        queue = S["queue"][q]
        waiting = [m for end in ("returned_head", "ready_head") for m in chain(S, queue[end], "next")]
        consumers = [c for c in range(int(S["consumers"])) if S["consumer"][c]["queue"] == q]
        out = [m for c in consumers for m in chain(S, S["consumer"][c]["first"], "after")]
        stat, place = S["stat"][int(queue["stat"])], S["instance"][int(queue["place"])]
        left = int(stat["offered"][0] - stat["outcome"][:, 0].sum())
        if len({*waiting, *out}) != len(waiting) + len(out) or len(waiting) + len(out) != left:
            yield f"{name}: {len(waiting)} messages wait, consumers have {len(out)}, and {left} are not accounted for"
        if (place["queue_length"], place["in_system"]) != (len(waiting), left):
            counted = f"{place['queue_length']} waiting of {place['in_system']}"
            yield f"{name}: counts {counted}, not {len(waiting)} of {left}"
        if not all(rows[m]["present"] and rows[m]["queue"] == q for m in (*waiting, *out)):
            yield f"{name}: holds a message that is not there"
        for c in consumers:
            row = S["consumer"][c]
            own = sum(rows[m]["epoch"] == row["epoch"] for m in chain(S, row["first"], "after"))
            if row["subscribed"] and row["room"] + own != row["prefetch"]:
                yield f"{name}: consumer {c} has {own} messages and room for {row['room']} of {row['prefetch']}"


def lost_rows(simulation: Simulation) -> Iterator[str]:
    """Rows of messages and requests that are in use, although nothing is to be done for them."""
    S = simulation.tables.state
    tables = {name: S[name][: int(S[f"{name}s"]["length"])] for name in ("message", "origin")}
    free = {name: set(chain(S, int(S[f"{name}s"]["free"]), "next", name)) for name in tables}
    used = {name: [row for row in range(len(table)) if row not in free[name]] for name, table in tables.items()}
    for name, rows in used.items():
        if len(rows) != int(S[f"{name}s"]["used"]):
            yield f"{len(rows)} rows of {name} are in use, counted are {S[f'{name}s']['used']}"
    messages, origins = tables["message"], tables["origin"]
    open_ = {m for m in used["message"] if messages[m]["present"] or messages[m]["command"] == PUT}
    for m in used["message"]:
        row = messages[m]
        if m not in open_ and not row["calls"] and not row["command"] and row["origin"] == NONE:
            yield f"nobody needs message {m}"
    idle = set(chain(S, int(S["calls"]["free"]), "next", "call"))
    calls = [S["call"][row] for row in range(int(S["calls"]["length"])) if row not in idle]
    sent = Counter((int(call["source"]), int(call["index"])) for call in calls if call["ticket"] == UNCONFIRMED)
    for o in used["origin"]:
        row = origins[o]
        awaited = (m for m in chain(S, row["messages"], "kin") if not messages[m]["settled"])  # not a dead letter
        own = sum(m in open_ for m in awaited) + sent[int(row["source"]), int(row["index"])]
        if row["open"] - own not in (0, 1) or row["open"] == 0:
            yield f"a request waits for {row['open']} things, and has {own} messages"


def failures(seed: int) -> list[str]:
    """Run it: a sentence for each thing that is wrong."""
    found: list[str] = []
    with TemporaryDirectory() as folder, np.errstate(over="ignore"):
        simulation = Simulation(model_of(scenario(seed)), requests_path=Path(folder) / "rows")

        def look() -> Iterator[Any]:
            times = random.Random(seed)
            while True:
                yield simulation.env.timeout(times.uniform(0.0, 0.3))
                found.extend(f"at {simulation.env.now} s: {text}" for text in astray(simulation) if not found)

        simulation.env.process(look())
        run = simulation.run()
        found += astray(simulation)
        found += unbalanced(accounts_of(simulation, run))
        published = sum(s.total.outcomes["ok"] for s in run.scopes if s.kind == "call" and "→ jobs." in s.name)
        taken = sum(scope.total.offered for scope in run.scopes if scope.kind == "queue")
        if published > taken:
            found.append(f"{published} messages were confirmed, but only {taken} were ever in a queue")
        for scope in run.scopes:
            if scope.kind == "done" and scope.cohort.unfinished > run.scope("source", scope.name).cohort.unfinished:
                found.append(f"{scope.name}: requests are answered, and some of their messages never handled")
        found += lost_rows(simulation)
    return found


def told(seed: int, found: list[str]) -> str:
    return "\n".join([f"replay: python -m tests.validation.swarm.queues --seed {seed}", *found[:5]])


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.validation.swarm.queues", description=__doc__)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--seeds", type=int, default=1)
    asked = parser.parse_args()
    if asked.seeds == 1:
        print(scenario(asked.seed))
    wrong = {seed: found for seed in range(asked.seed, asked.seed + asked.seeds) if (found := failures(seed))}
    print(*(told(seed, found) for seed, found in wrong.items()), f"{len(wrong)} of {asked.seeds} are wrong", sep="\n")
    sys.exit(1 if wrong else 0)


if __name__ == "__main__":
    main()
