"""The table below a verdict puts a planted change first, and shows no difference where that change has no effect."""

from typing import NamedTuple

import numpy as np
import pytest
import yaml

import sim
from sim.answer.tables.breakdowns import cells_to_explain, explain_cell
from sim.experiment.selection.breakdown.rows import Rows
from tests.experiment.selection.breakdown.plants import CHANGES, RATE_PER_S, Planted, planted_system

MEASURES = ("mean", "p50", "p99", "availability")
SYSTEMS, LEAST_FOUND, MOST_FALSE_SHARE = 100, 95, 0.1


class Finding(NamedTuple):
    case: str
    first_place: str
    planted_place: str
    unaffected_rows: int
    false_differences: int


def load(system: Planted, **keys: object) -> sim.Scenario:
    return sim.load_text(yaml.safe_dump(system.before | keys, sort_keys=False), "planted.yaml")


def vary(system: Planted, measure: str, seed: int) -> None:
    """Let some systems have a closed loop, failures in both variants, or more requests than a run follows."""
    rng, users = np.random.default_rng([seed, 1]), system.before["traffic"]["users"]
    system.before["run"] |= {"replications": 4, "duration": str(rng.choice(["20s", "60s"]))}
    if rng.random() < 0.2:
        users["arrivals"] = {"closed": {"users": RATE_PER_S, "think": "exponential(1s)"}}
    if rng.random() < 0.4:
        system.before["services"]["s0"]["steps"].insert(0, {"fail": "0.3%"})
    if measure == "availability":
        usual = sim.run(load(system), seed=seed, replications=1, workers=1).select(source="users").table("p90_ok")
        users["slo"] = {"latency": f"{usual.value.item():.4f}s"}


def unaffected_places(system: Planted) -> set[str]:
    """Return the services whose rows the change cannot affect: all but its own and those that run beside it."""
    services = system.before["services"]

    def subtree(name: str) -> set[str]:
        return {name}.union(*map(subtree, services[name].get("calls", ())))

    affected = {system.target, system.place}
    for step in (step for service in services.values() for step in service.get("steps", ())):
        branches = [subtree(call["call"]) for call in step.get("parallel", ())]
        if any(system.target in branch for branch in branches):
            affected = affected.union(*branches)
    return services.keys() - affected


def rows_below_verdict(system: Planted, measure: str, seed: int) -> Rows | None:
    variants = {"before": {}, "after": system.changes}
    results = sim.run(load(system, judge_by=measure, variants=variants), seed=seed, workers=1)
    comparison = results.compare()
    cells = cells_to_explain(comparison.overall["after"])
    return next((found[1] for cell in cells if (found := explain_cell(results, comparison, "after", cell))), None)


def examine(seed: int) -> Finding:
    """Consecutive seeds go through all changes, and each round judges a change by the next measure."""
    rounds, number = divmod(seed, len(CHANGES))
    measure = MEASURES[(number + rounds) % len(MEASURES)]
    name, system = planted_system(seed, list(CHANGES)[number])
    vary(system, measure, seed)
    case = f"{seed}: {name} by {measure}"
    if not (rows := rows_below_verdict(system, measure, seed)):
        return Finding(case, "no table", system.place, 0, 0)
    unaffected = unaffected_places(system)
    differences = [rows.difference("after", row) for row, label in enumerate(rows.labels) if label.place in unaffected]
    false_differences = sum(one.low > 0.0 or one.high < 0.0 for one in differences)
    return Finding(case, rows.labels[0].place, system.place, len(differences), false_differences)


@pytest.mark.parametrize("seed", range(0, len(CHANGES), 5))
def test_the_largest_difference_is_at_the_planted_change(seed: int) -> None:
    finding = examine(seed)
    assert finding.first_place == finding.planted_place, finding.case


@pytest.mark.verification
def test_of_100_changes_95_are_found_with_few_false_differences() -> None:
    findings = [examine(seed) for seed in range(SYSTEMS)]
    missed = [one for one in findings if one.first_place != one.planted_place]
    assert len(missed) <= SYSTEMS - LEAST_FOUND, missed
    unaffected_rows = sum(one.unaffected_rows for one in findings)
    assert unaffected_rows > SYSTEMS
    assert sum(one.false_differences for one in findings) <= MOST_FALSE_SHARE * unaffected_rows
