"""Today's forecasts of the third-party programs. These tests guard against regressions, and are not blind."""

import pytest

import sim
from sim.importers.loadtests.stage import Stage
from sim.importers.verification.forecast import Forecaster
from tests.validation.real.third_party.rig import CLOSED_S, USERS
from tests.validation.real.third_party.scores import DATA, MEASURED, scores


@pytest.mark.slow
@pytest.mark.parametrize("name", MEASURED)
def test_every_range_that_held_at_first_sight_still_holds(name: str) -> None:
    blind, today = scores(name), scores(name, refit=True)
    lost = set(today["phase"][blind["held"] & ~today["held"]])
    assert len(MEASURED) >= 20 and blind["held"].sum() >= 5
    assert not lost
    capacity = today.set_index("phase").loc["capacity"]
    widest = 4.0 if name == "vault" else 2.0  # Its number of queries is unknown, and each may reconnect.
    assert capacity["high"] <= widest * capacity["low"]
    assert capacity["held"] or name == "seaweedfs"  # It did not saturate; see the next test.


@pytest.mark.slow
def test_rare_stalls_keep_a_few_users_from_saturating_the_cores() -> None:
    """Some of SeaweedFS's responses take 10 s, both in the recording and with 8 users."""
    forecaster = Forecaster(sim.fit(DATA / "seaweedfs" / "recording").scenario, "baseline")
    _, low, high = forecaster.stage(Stage(source="", users=USERS, duration_s=CLOSED_S))["throughput"]
    capacity = scores("seaweedfs").set_index("phase").loc["capacity"]
    assert low <= capacity["real"] <= high < capacity["forecast"]


@pytest.mark.slow
def test_rare_slow_periods_do_not_set_the_percentiles_of_a_short_test() -> None:
    """The speed varies in InfluxDB's recording. The p99 of one long run is 9 times that of the real test of 30 s."""
    p99 = scores("influxdb", refit=True).set_index(["phase", "figure"]).loc["75% load", "p99_ms"]
    assert p99["forecast"] < 3.0 * p99["real"]


@pytest.mark.slow
def test_waiting_for_a_core_is_not_fitted_as_io() -> None:
    """Redmine's requests took 40 % longer than their CPU time, yet two workers kept both cores busy."""
    figures = scores("redmine", refit=True).set_index("phase")
    assert figures.loc["pool of 1", "forecast"] == pytest.approx(figures.loc["pool of 1", "real"], rel=0.1)


def test_work_piles_up_behind_a_stalled_database() -> None:
    model = sim.fit(DATA / "phpmyadmin" / "recording").scenario.resolve("baseline")
    (app,) = (service for service in model.services if service.name == "app")
    assert {type(endpoint.steps[0]).__name__ for endpoint in app.endpoints} == {"Call"}


@pytest.mark.slow
@pytest.mark.parametrize("name", ["vault", "gitea"])
def test_the_number_of_queries_is_a_question(name: str) -> None:
    """Their databases use the same CPU time per request, but Vault lists its keys with one query."""
    assert any("How many queries" in one.question for one in sim.fit(DATA / name / "recording").assumptions)
