"""Recorded outages in the long run: the independent faults beside them, and records that are shorter than a period."""

from pathlib import Path

import pytest

import sim
from sim.experiment.long_run.budget import Subject
from sim.experiment.long_run.summary import estimate_long_run
from sim.scenario import load_text
from tests.systems.failures.outage_files import load

MAINTENANCE = """
scenario: maintenance
run: {duration: 10s, warmup: 1s}
services: {api: {instances: 2, io: 5ms}}
traffic: {users: {to: api, arrivals: poisson(5/s), slo: {availability: 99.99%, per: 30d}}}
failures: {maintenance: {crash: api, outages: {file: FILE, unit: min, length: 7d}}}
"""
DOWN_SHARE = 5 / (7 * 24 * 60)


@pytest.mark.parametrize(
    "content, keys, all_down_share",
    [
        ("start,end\n1,2\n", "", 0.1),
        ("start,end,host\n1,2,a\n1,2,b\n1,2,c\n", "target: none", 0.1),
        ("start,end,host\n1,2,a\n1,2,b\n1,2,c\n", "", 0.001),
    ],
)
def test_independent_targets_need_a_column(tmp_path: Path, content: str, keys: str, all_down_share: float) -> None:
    states = sim.states(load(tmp_path, content, f"unit: h, length: 10h, {keys}"))
    assert states.at_least("api", 1).value == pytest.approx(0.9) and states.independent is not None
    any_up = states.independent.at_least("api", 1)
    assert abs(1.0 - any_up.value - all_down_share) <= 1.8 * any_up.half_width


@pytest.mark.slow
def test_weekly_maintenance_misses_a_monthly_objective_at_any_timing(tmp_path: Path) -> None:
    (tmp_path / "o.csv").write_text("start,end\n180,185\n")
    scenario = load_text(MAINTENANCE.replace("FILE", (tmp_path / "o.csv").as_posix()), "s.yaml")
    replayed = estimate_long_run(scenario.resolve(scenario.baseline))
    assert replayed.independent is not None and replayed.timeline_s == 35 * 86_400.0
    budget, independent = (one.budgets[Subject("source", "users")] for one in (replayed, replayed.independent))
    assert budget.missed_periods.value == 1.0
    assert 1.0 - budget.availability.value == pytest.approx(DOWN_SHARE, rel=0.05)
    assert 1.0 - independent.availability.value == pytest.approx(DOWN_SHARE, rel=0.1)
