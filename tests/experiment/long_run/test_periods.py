"""The figures with which a reader checks an error budget: episodes, missed periods, and time without service."""

import math

import numpy as np
import pytest
from scipy.stats import poisson

import sim
from sim.answer.budget.wording import missed_text
from sim.core.statistics import Estimate
from sim.experiment.long_run.budget import Subject
from sim.experiment.long_run.estimates import long_run_of_model
from sim.experiment.long_run.periods import _poisson_above
from sim.experiment.selection.budgets import objective_status
from tests.experiment.long_run.budgets import budget, costs, model_of

PEAK = """
scenario: peak
services:
  api: {instances: 2, io: 10ms, limit: {token_bucket: {rate: 10/s, burst: 100}}}
traffic:
  users:
    to: api
    arrivals: {rate_table: {file: day.csv, rates: rate}}
    retry: {attempts: 2, server: another}
    slo: {availability: 99.98%, per: 30d}
failures:
  a server fails: {crash: api-1, mtbf: 30d, mttr: 10min}
"""
QUIET = """
scenario: quiet
services: {api: {endpoints: {view: [{cpu: 5ms}], export: [{io: 2s}]}}}
defaults: {traffic: {timeout: 10s, slo: {availability: 99.9%, per: 30d}}}
traffic: {admins: {to: api.view, arrivals: poisson(1/h)}}
failures: {the server fails: {crash: api-1, mtbf: 30d, mttr: 20min}}
"""
QUIET_MISSED = 1.0 - math.exp(math.exp(-1 / 3) - 1.0)
"""One failure misses the objective, and an outage meets a third of a request on average."""
CLOSED = """
scenario: closed
services: {api: {io: 20ms}}
traffic:
  users:
    to: api
    arrivals: {closed: {users: 20, think: exponential(2s)}}
    timeout: 30s
    slo: {availability: 99.9%, per: 30d}
failures: {freeze: {pause: api-1, mtbf: 10d, mttr: 20min}}
"""


def words(shown):
    return " ".join(str(shown).split())


def test_an_outage_misses_the_month_only_at_the_peak(tmp_path):
    """It must overlap the peak for 360 s, which 9.9 % of the outages do."""
    rows = (f"{step * 8640},{18 if step == 5 else 4}\n" for step in range(10))
    (tmp_path / "day.csv").write_text("seconds,rate\n" + "".join(rows), "utf-8")
    model = sim.load_text(PEAK, "s.yaml", folder=tmp_path).resolve("baseline")
    missed = long_run_of_model(model, workers=1).budgets[Subject("source", "users")].missed_periods
    assert missed.low <= 0.094 <= missed.high and missed.value == pytest.approx(0.094, rel=0.2)


def test_the_poisson_tail_agrees_with_scipy():
    limits = np.repeat([0.0, 1.0, 7.0, 19.0, 20.0, 300.0, 25_000.0], 50)
    means = (limits + 1.0) * np.tile(np.linspace(0.0, 2.0, 50), 7)
    assert _poisson_above(limits, means) == pytest.approx(poisson.sf(limits, means), abs=1e-3)


def test_a_few_requests_miss_more_months():
    found = budget(QUIET, subject=Subject("source", "admins"))
    assert found.missed_periods.value == pytest.approx(QUIET_MISSED, abs=0.02)


def test_quiet_classes_beside_a_busy_one_are_simulated_until_they_are_decided():
    others = (
        "traffic.users={to: api.view, arrivals: poisson(10/s)}",
        'traffic.nightly={to: api.export, arrivals: {cron: {schedule: "0 3 * * *"}}}',
    )
    budgets = long_run_of_model(model_of(QUIET, *others), workers=1).budgets
    found = [budgets[Subject("source", name)] for name in ("users", "admins", "nightly")]
    assert list(map(objective_status, found)) == ["holds"] * 3
    by_hand = [1.0 - math.exp(-1.0) * 2.5, QUIET_MISSED, 1.0 - math.exp(-20 / 1440)]
    assert [one.missed_periods.value for one in found] == pytest.approx(by_hand, rel=0.1)


@pytest.mark.parametrize(
    "missed, text",
    [((0.25, 0.24, 0.26), "25 %"), ((0.092, 0.04, 0.15), "9.2 % (4.0 to 15 %)"), ((0.0, 0.0, 1e-4), "0 %")],
)
def test_the_missed_periods_show_a_wide_interval(missed, text):
    assert missed_text(Estimate(*missed)) == text


def test_closed_users_get_their_time_without_service(tmp_path):
    """Three freezes of 20 min a month, in which each user sends every 32 s instead of every 2 s."""
    results = sim.run(sim.load_text(CLOSED, "s.yaml"), workers=1)
    results.save(tmp_path / "saved")
    for shown in (results, sim.load_results(tmp_path / "saved")):
        assert "3.7 min freeze = 3 × 75 s, 74" in words(shown) and "60 min time without service" in words(shown)
    (row,) = results.select(source="users").downtime_by_cause().itertuples()
    assert (row.episodes, row.bad_per_episode) == pytest.approx((3, 20 * 1200 / 32), rel=0.03)
    assert row.episodes * row.downtime_per_episode_s == pytest.approx(row.downtime_s)


def test_each_target_of_a_random_fault_has_episodes_of_its_own():
    changes = "services.api.instances=2", "failures.freeze={crash: api-*, mtbf: 30d, mttr: 10min}"
    found = costs(budget(CLOSED, *changes, "traffic.users.arrivals=poisson(10/s)"))
    assert found["freeze"] == pytest.approx((2, 300), rel=0.05)


def test_three_monthly_outages_stand_for_three_months(tmp_path):
    rows = (f"2025-0{month}-15T09:00Z,2025-0{month}-15T10:00Z\n" for month in (1, 2, 3))
    (tmp_path / "outages.csv").write_text("start,end\n" + "".join(rows), "utf-8")
    changes = "failures={down: {errors: api, outages: outages.csv}}", "traffic.users.arrivals=poisson(5/s)"
    results = sim.run(sim.load_text(f"{CLOSED}expect: [p99 < 200ms]", "s.yaml", changes, folder=tmp_path), workers=1)
    measured = results.select(source="users").table(["long_run_availability", "errors"])["value"].tolist()
    assert measured == pytest.approx([0.9986, 0.0], abs=2e-5) and "✓ long-run p99" in str(results)
