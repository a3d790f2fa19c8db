"""Every periodic timer starts at its own random phase, drawn from the seed (docs/reference/registries.md)."""

from collections import defaultdict
from typing import Any

import numpy as np
import pytest

from sim.engine import Simulation
from sim.scenario import load_text

SYSTEM = """
scenario: idle
run: {{duration: 100s, warmup: 0s, seed: {seed}}}
nodes: {{app: {{count: 3}}, control: {{count: 3}}}}
network: {{same_zone: {{latency: 0.1ms}}}}
registry: {{{registry}: {{nodes: control}}}}
services:
  web: {{nodes: app, instances: 2, steps: [{{call: api}}]}}
  api: {{nodes: app, instances: 3, cpu: 1ms}}
traffic:
  users: {{to: web, arrivals: constant(0.01/s)}}
"""
Kind = tuple[str, str, str]
"""Who sends, to what kind of daemon, and what."""


def first_times(registry: str, seed: int) -> dict[Kind, float]:
    """When each kind of message is sent for the first time, after those that time 0 itself brings about."""
    simulation = Simulation(
        load_text(SYSTEM.format(registry=registry, seed=seed), "idle.yaml").resolve("baseline"), trace_messages=True
    )
    simulation.run()
    times: dict[Kind, float] = defaultdict(lambda: np.inf)
    letters: Any = simulation.cluster.messages.trace
    for letter in letters:
        kind = letter.sender, letter.receiver.partition("/")[2], type(letter.message).__name__
        if letter.sent_s > 0.05:
            times[kind] = min(times[kind], letter.sent_s)
    return times


@pytest.mark.parametrize("registry", ["consul", "dns", "etcd", "eureka", "go_micro", "kubernetes", "redis"])
def test_no_periodic_timer_is_aligned_with_the_start_of_the_run(registry: str) -> None:
    runs = [first_times(registry, seed) for seed in range(3)]
    kinds = set.intersection(*(set(run) for run in runs))
    assert kinds
    assert {kind for kind in kinds if np.ptp([run[kind] for run in runs]) < 0.01} == set()
