"""One random scenario, run in slices and with pauses, watched all the way. One line of knobs replays it exactly.

python -m tests.validation.swarm.swarm --seed 7 --ties 0 --slices 31 --behaviours 2 ...
"""

import argparse
import math
import random
import sys
from collections.abc import Iterator
from dataclasses import asdict, dataclass, fields, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import patch

import numpy as np
import pandas as pd

from sim.core.traffic import Trace
from sim.engine import Simulation, clock
from sim.engine.locks.deadlocks import find_deadlock
from sim.kernel.state.codes import AT_CHANNEL, INTERRUPTED, NONE, OPEN, QUEUED, SILENT
from sim.kernel.state.tables import annex
from sim.model import BalancerChoice, Model, Service
from sim.model.balancing import POLICIES
from tests.validation.reference.generate import random_model
from tests.validation.reference.hedges import with_policies, with_slowdowns
from tests.validation.swarm.behaviours import with_behaviours
from tests.validation.swarm.caches import with_caches
from tests.validation.swarm.carried import with_carried
from tests.validation.swarm.channels import with_channels
from tests.validation.swarm.conservation import accounts_of, unbalanced
from tests.validation.swarm.crashes import CrashWitness
from tests.validation.swarm.guards import guarded
from tests.validation.swarm.hedges import with_any_hedges
from tests.validation.swarm.invariants import broken
from tests.validation.swarm.networks import CUT_REQUESTS, with_network
from tests.validation.swarm.regions import hear, with_regions
from tests.validation.swarm.releases import with_releases
from tests.validation.swarm.shared import SHARED_CACHE, with_shared_cache, wrong_memory
from tests.validation.swarm.snapshot import Snapshot
from tests.validation.swarm.wires import not_at_rest

SHOWN = 5


@dataclass(frozen=True)
class Knobs:
    seed: int
    """Of the random model."""
    ties: int = 0
    """1: many things happen at the same time."""
    slices: int = 1 << 20
    """Events after which the kernel returns, and everything is checked."""
    pauses: int = 10
    """Random times at which the control plane looks, and everything is checked."""
    behaviours: int = 0
    """Each so many-th endpoint is a behaviour; 0: none."""
    in_flight: int = 100_000
    """Requests in flight at which the run stops."""
    warmup: int = 0
    """Percent of the run before the cohort."""
    drain: int = 1
    """0: the run ends with its last arrival."""
    carried: int = 0
    """Seed of random deadlines, priorities and labels; 0: none."""
    network: int = 0
    """Seed of a random network with its faults; 0: none."""
    cut: int = 0
    """Whether clients are cut off for good: 1 both ways, 2 they are not heard, 3 they do not hear."""
    spare: int = 0
    """1: of each service with several instances the last is spare, and is started and stopped now and then."""
    slowdowns: int = 0
    """1: work takes longer with more requests at an instance."""
    hedges: int = 0
    """Calls are hedged instead of retried: 1 as gRPC does, 2 as Envoy does, 3 by tied copies."""
    guards: int = 0
    """Which guards all calls have, beside a budget for retries (`tests.validation.swarm.guards`); 0: none."""
    regions: int = 0
    """Seed of regions for clients and nodes, of reserves and of calls that go by distance; 0: none."""
    caches: int = 0
    """1: callers keep answers, and requests have common keys."""
    releases: int = 0
    """Whether all services get a new version: 1 by a rolling update, 2 and 3 with canaries
    (`tests.validation.swarm.releases`)."""
    channels: int = 0
    """Seed of random channels, through which handlers pass a part of their work to workers; 0: none."""
    shared: int = 0
    """1: services ask a Redis server before they call each other."""
    balance: int = 0
    """Place of the balancing policy of all calls among the sorted names, from 1; 0: several common ones."""

    def command(self) -> str:
        """What replays it."""
        changed = {f.name: getattr(self, f.name) for f in fields(self) if getattr(self, f.name) != f.default}
        options = " ".join(f"--{name} {value}" for name, value in changed.items())
        return f"NUMBA_BOUNDSCHECK=1 python -m tests.validation.swarm.swarm {options}"


def model_of(knobs: Knobs) -> Model:
    model = random_model(knobs.seed, bool(knobs.ties))
    if knobs.hedges:
        model = with_any_hedges(model, knobs.hedges)
    if knobs.guards:
        model = with_policies(model, lambda policy: guarded(policy, knobs.guards))
    if knobs.balance:
        balance = usual_balance(sorted(POLICIES)[knobs.balance - 1])
        model = with_policies(model, lambda policy: replace(policy, balance=balance))
    if knobs.caches:
        model = with_caches(model)
    if knobs.slowdowns:
        model = with_slowdowns(model)
    if knobs.carried:
        model = with_carried(model, knobs.carried)
    if knobs.regions:
        model = with_regions(model, knobs.regions)
    if knobs.network:
        model = with_network(model, knobs.network, knobs.cut)
    if knobs.channels:
        model = with_channels(model, knobs.channels)
    if knobs.behaviours:
        model = with_behaviours(model, knobs.behaviours)
    if knobs.releases:
        model = with_releases(model, knobs.releases)
    elif knobs.spare:
        model = replace(model, services=tuple(map(with_spare, model.services)))
    if knobs.shared:
        model = with_shared_cache(model)
    plan = replace(
        model.run,
        warmup_s=model.run.duration_s * knobs.warmup / 100,
        max_in_flight=knobs.in_flight,
        drain_s=model.run.drain_s * knobs.drain,
    )
    return replace(model, run=plan)


def usual_balance(name: str) -> BalancerChoice:
    """A policy with its defaults; weights, if it must have some, are equal."""
    rules = POLICIES[name].parameters
    return BalancerChoice(name, {key: 1.0 if rule.default is None else rule.default for key, rule in rules.items()})


def with_spare(service: Service) -> Service:
    if len(service.instances) < 2:
        return service
    return replace(service, instances=service.instances[:-1], spare=service.instances[-1:], drain_s=0.01)


def failures(knobs: Knobs) -> list[str]:
    """Run it; a sentence for each thing that was wrong, the earliest first."""
    by_wall_time = patch.object(clock, "LOOK_EVERY_S", math.inf)  # a replay must look at the same moments
    with TemporaryDirectory() as folder, np.errstate(over="ignore"), by_wall_time:
        return watch(Simulation(model_of(knobs), requests_path=Path(folder) / "rows", slice_events=knobs.slices), knobs)


def watch(simulation: Simulation, knobs: Knobs) -> list[str]:
    found: list[str] = []
    witness = CrashWitness(simulation)
    services = [service for service in simulation.model.services if service.version is None]
    spares = [instance.name for service in services for instance in service.spare]

    def look() -> None:
        if not found:
            found.extend(f"at {simulation.env.now} s: {sentence}" for sentence in broken(simulation.tables))
            witness.look()

    def visit() -> Iterator[Any]:
        times = random.Random(knobs.seed)
        for _ in range(knobs.pauses):
            yield simulation.env.timeout(times.uniform(0.0, 2.0 * simulation.model.run.duration_s / knobs.pauses))
            look()
            for name in spares:
                act = times.choice((simulation.cluster.start_instance, simulation.cluster.stop_instance))
                act(name)
                look()
            if knobs.regions:
                found.extend(hear(simulation, times))
            if knobs.shared and times.random() < 0.2:
                simulation.cluster.crash("instance", SHARED_CACHE)()
                look()

    simulation.env.on_look = look
    simulation.env.process(visit())
    run = simulation.run()
    look()
    accounts = accounts_of(simulation, run)
    found += unbalanced(accounts)
    witness.finish(accounts.rows)
    found += witness.broken
    found += wrong_memory(simulation) if knobs.shared else ()
    if knobs.network and knobs.cut:
        found += through_a_cut(simulation, accounts.rows, knobs.cut)
    elif (
        run.stopped is None
        and not probes(simulation)
        and not knobs.releases  # a roll-out waits for dead instances for ever
        and all(isinstance(source.arrivals, Trace) for source in simulation.model.sources)
    ):
        found += left_over(simulation)
    return found


def probes(simulation: Simulation) -> bool:
    """Do connections probe each other for ever, or may they be looked at for ever?"""
    S = simulation.tables.state
    connections = annex(S)["connection"][: int(S["connections"]["length"])]
    return bool(S["transport"]["probes"].any() or np.isfinite(connections["alarm"][connections["state"] == OPEN]).any())


def through_a_cut(simulation: Simulation, rows: pd.DataFrame, cut: int) -> Iterator[str]:
    """Nothing that clients behind a cut have sent is ok; where they are not heard, nobody works for them."""
    cut_off = {source.name for source in simulation.model.sources if source.sites}
    ok = rows[(rows["outcome"] == "ok") & rows["source"].isin(cut_off)]
    if len(ok):
        yield f"{len(ok)} requests of clients behind a cut are ok, the first of them {dict(ok.iloc[0])}"
    others = [source for source in simulation.model.sources if source.name not in cut_off]
    if cut <= CUT_REQUESTS and not others:
        arrived = int(simulation.tables.state["stat"]["offered"][: len(simulation.tables.endpoint_rows), 0].sum())
        if arrived:
            yield f"{arrived} requests have arrived, and all clients are behind a cut"


def left_over(simulation: Simulation) -> Iterator[str]:
    """Run on until nothing happens any more: no row is in use, but for those that wait for a dead host for ever, or
    for workers or calls that wait for each other."""
    simulation.tables.state["draining"] = 0
    simulation.env.on_look = lambda: None
    for _ in range(2):  # the first time ends where the drain would have
        simulation.env.run()
    t = Snapshot(simulation.tables)
    yield from (f"at rest: {sentence}" for sentence in broken(simulation.tables))
    for name, count in (("events", t.heap.count), ("events due", t.ready.count), ("bursts", t.armed.count)):
        if count:
            yield f"at rest: {count} {name} left"
    silent = t.task.where(lambda row: t.task.state[row] == SILENT)
    if any(t.edge.timer[t.task.edge[row]] != NONE for row in silent):
        yield "at rest: an attempt with a timeout waits for a dead host"
    yield from (f"at rest: {sentence}" for sentence in not_at_rest(t))
    left = t.number("tasks.used"), t.number("calls.used"), t.number("in_flight")
    is_stuck = {QUEUED, INTERRUPTED, AT_CHANNEL} & {*t.task.state} or find_deadlock(simulation.tables)
    if any(left) and not silent and not t.number("paused") and not is_stuck:
        yield "at rest: {} tasks, {} calls and {} requests are left".format(*left)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.validation.swarm.swarm", description=__doc__)
    for field in fields(Knobs):
        default = field.default if isinstance(field.default, int) else None
        parser.add_argument(f"--{field.name}", type=int, default=default, required=default is None)
    knobs = Knobs(**vars(parser.parse_args()))
    print(asdict(knobs), model_of(knobs).title, sep="\n")
    found = failures(knobs)
    print(*(found or ["nothing is wrong"]), sep="\n")
    sys.exit(1 if found else 0)


if __name__ == "__main__":
    main()
