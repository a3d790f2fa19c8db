"""`run` and `explain` agree on the highest utilization in ordinary systems with several traffic classes."""

import math
from typing import Any

import pytest

import sim
from tests.answer.busiest import busiest
from tests.validation.ordinary.systems import NAMES, Tree, system, text_of

pytestmark = pytest.mark.slow

ALIKE = 1.25
"""Largest factor between the two figures. A class has as few as 200 requests, so its rate has an error of 7 %."""
UTILIZATION = 0.3
"""Utilization of the bottleneck at most, since `explain` leaves out the queueing that keeps workers and locks busy."""
NOT_ANALYSED = frozenset(
    {"failures", "chaos", "rollouts", "cache", "slowdown", "batch", "hedge", "autoscale", "leader_elected"}
    | {"balance", "balance_by", "subset", "stick", "locality", "health", "registry", "timeout"}
)
"""The keys whose effect `explain` leaves out or only bounds: changes over time, work that depends on the load, uneven
routing, probes and timeouts."""


def _without_unanalysed(part: Any) -> Any:
    if isinstance(part, dict):
        return {key: _without_unanalysed(value) for key, value in part.items() if key not in NOT_ANALYSED}
    return list(map(_without_unanalysed, part)) if isinstance(part, list) else part


def analysable_system(seed: int) -> sim.Scenario:
    """Return an ordinary system without `NOT_ANALYSED`, with two steady traffic classes, well below saturation."""
    tree: Tree = _without_unanalysed(system(seed))
    tree = {key: value for key, value in tree.items() if value}
    inner = next(name for name in tree["services"] if name in NAMES)
    tree["traffic"]["users"]["arrivals"] = "poisson(40/s)"
    tree["traffic"]["robots"] = {"to": inner, "arrivals": "poisson(10/s)"}
    load = min(UTILIZATION * sim.explain(sim.load_text(text_of(tree), "system.yaml")).factor, 2.0)
    tree["run"] = {"duration": f"{5 + math.ceil(20 / load)}s", "warmup": "5s", "replications": 1, "load": f"{load:.2%}"}
    return sim.load_text(text_of(tree), "system.yaml")


@pytest.mark.parametrize("seeds", [range(1, 4), range(4, 101)], ids=str)
def test_run_and_explain_agree_on_the_highest_utilization(seeds: range) -> None:
    disagreements = []
    for seed in seeds:
        scenario = analysable_system(seed)
        measured, explained = busiest(sim.run(scenario, workers=1)), sim.explain(scenario)
        if not 1.0 / ALIKE < measured.utilization * explained.factor < ALIKE:
            disagreements.append(f"{seed}: run: {measured}; explain: {' '.join(explained.verdict[:2])}")
    assert not disagreements, "\n".join(disagreements)
