"""`run` and `explain` agree on the utilization of the bottleneck in ordinary systems with several traffic classes."""

import math
from typing import Any

import pytest

import sim
from tests.validation.ordinary.systems import NAMES, Tree, system, text_of

pytestmark = pytest.mark.slow

ALIKE = 1.25
"""Largest factor between the two figures. A class has as few as 200 requests, so its rate has an error of 7 %."""
CPU_KINDS = ("cpu", "instance", "event loop", "node")
WITHOUT_WAITS = ("CPU of", "rate limit of", "link")
"""The resources whose utilization is pure demand. That of workers and limits also has the waits of their holders."""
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
def test_run_and_explain_agree_on_the_bottleneck(seeds: range) -> None:
    """Locks are left out, because `explain` counts their handover and a run does not."""
    compared, disagreements = 0, []
    for seed in seeds:
        scenario = analysable_system(seed)
        station = sim.explain(scenario).bottleneck[0]
        table = sim.run(scenario, workers=1).select(resource="*").table("utilization").reset_index()
        measured = dict(zip(table.subject, table.value / station.utilization, strict=True))
        disagreements += [
            f"{seed}: {name} is {ratio:.2f} times as busy as {station}"
            for name, ratio in measured.items()
            if name.startswith(WITHOUT_WAITS) and ratio > ALIKE
        ]
        own = {
            name: ratio
            for name, ratio in measured.items()
            if name.endswith(f" {station.name}") and name.startswith("CPU") == (station.kind in CPU_KINDS)
        }
        if own and station.kind != "lock":
            compared += 1
            if not any(1.0 / ALIKE < ratio < ALIKE for ratio in own.values()):
                disagreements.append(f"{seed}: {station} is measured as {own}")
    assert not disagreements, "\n".join(disagreements)
    assert compared >= 0.9 * len(seeds)
