"""Requests are conserved in sharded systems under random faults and reshardings."""

import random

import pytest

import sim
from sim.engine import Simulation
from tests.kernel.digests import FOLDER
from tests.marks import slow_except
from tests.validation.swarm.conservation import accounts_of, unbalanced


@pytest.mark.parametrize("seed", slow_except(range(24), range(8)))
def test_requests_are_conserved(seed, tmp_path):
    dice = random.Random(seed)
    changes = {
        "run.record": "all",
        "chaos": {"every": "exponential(1s)", "lasting": "exponential(1s)", "seed": seed},
        "network.transport": dice.choice(("ideal", "tcp", "grpc-go")),
        "defaults.calls": {"timeout": "300ms", "on_timeout": "cancel", "retry": {"attempts": 2}},
        "traffic.u.timeout": "200ms",
        "traffic.u.on_timeout": "cancel",
        "stores.db.postgres.shards": {"count": 4, "by": dice.choice(("directory", "modulo", "ring", "range"))},
        "rollouts.grow.reshard.shards": dice.randint(1, 6),
    }
    for step in range(3):
        changes[f"services.api.endpoints.find.{step}.rest"] = dice.choice(("wait", "continue", "cancel"))
        changes[f"services.api.endpoints.find.{step}.need"] = dice.choice(("all", 1, "60%"))
    simulation = Simulation(sim.load(FOLDER / "shards.yaml").resolve("grow", changes), requests_path=tmp_path / "rows")
    run = simulation.run()
    assert not unbalanced(accounts_of(simulation, run)) and run.scope("source", "u").total.outcomes["ok"]
