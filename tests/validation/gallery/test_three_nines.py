"""Three nines: each cause costs its share of the time, unless the design survives it."""

import numpy as np
import pandas as pd
import pytest
from scipy import stats

from sim.experiment import Results
from tests.validation.gallery.gallery import results

MONTH_S, DAY_S = 30 * 86_400.0, 86_400.0
BUDGET_S = 0.001 * MONTH_S
ZONE, REGION, PAYMENTS = "a zone fails", "a region fails", "payments are down"
MEAN_TIMES_S = {ZONE: (180 * DAY_S, 14_400.0), REGION: (720 * DAY_S, 14_400.0), PAYMENTS: (30 * DAY_S, 900.0)}
"""The mtbf and the mttr of each fault that can fail all requests."""
FATAL = {"one_zone": [ZONE, REGION, PAYMENTS], "three_zones": [REGION, PAYMENTS], "two_regions": [PAYMENTS]}
WIDENING = 1.6
"""Turns a 95 % interval into one of 99.7 %."""


def ran() -> Results:
    return results("availability/three-nines", 3)


def figures(measure: str) -> pd.DataFrame:
    return ran().select(source="users").table(measure).set_index("variant")


def causes(variant: str) -> pd.DataFrame:
    table = ran().select(source="users").downtime_by_cause()
    return table[table["variant"] == variant].set_index("cause")


def agrees(value: float, low: float, high: float, true: float) -> bool:
    return value - WIDENING * (value - low) <= true <= value + WIDENING * (high - value)


@pytest.mark.parametrize("variant", FATAL)
def test_a_fault_that_the_design_does_not_survive_costs_its_share_of_the_time(variant: str) -> None:
    for fault in FATAL[variant]:
        mtbf_s, mttr_s = MEAN_TIMES_S[fault]
        row = causes(variant).loc[fault]
        assert agrees(row["downtime_s"], row["low_s"], row["high_s"], MONTH_S * mttr_s / (mtbf_s + mttr_s)), fault


@pytest.mark.parametrize("variant", FATAL)
def test_failovers_add_only_seconds_a_month(variant: str) -> None:
    assert 0 < causes(variant).drop(FATAL[variant])["downtime_s"].sum() < 60


def test_three_zones_meet_the_objective_at_the_cost_of_one() -> None:
    downtime_s = figures("downtime")
    assert downtime_s["high"]["three_zones"] < BUDGET_S < downtime_s["low"]["one_zone"]
    costs = [ran()._measured(variant)["monthly_cost"].value for variant in FATAL]
    assert costs == pytest.approx([3 * 60 + 2 * 200, 3 * 60 + 2 * 200, 6 * 60 + 3 * 200])


def test_two_regions_miss_the_months_in_which_the_providers_outages_exceed_the_budget() -> None:
    """A month has a Poisson number of outages, whose exponential durations add up to a gamma distribution."""
    mtbf_s, mttr_s = MEAN_TIMES_S[PAYMENTS]
    counts = np.arange(1, 30)
    true = stats.poisson.pmf(counts, MONTH_S / mtbf_s) @ stats.gamma.sf(BUDGET_S, counts, scale=mttr_s)
    row = figures("missed_periods").loc["two_regions"]
    assert agrees(row["value"], row["low"], row["high"], true)


def test_the_runs_meet_no_fault() -> None:
    assert not any(run.faults for variant in FATAL for run in ran().of(variant))
