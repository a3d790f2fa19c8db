"""Today's forecasts of the third-party programs. These tests guard against regressions, and are not blind."""

import pytest

from tests.validation.real.third_party.programs import PROGRAMS
from tests.validation.real.third_party.scores import scores

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("name", PROGRAMS)
def test_every_range_that_held_at_first_sight_still_holds(name: str) -> None:
    blind, today = scores(name), scores(name, refit=True)
    assert blind["held"].sum() >= 5 and today["held"][blind["held"]].all()
    capacity = today.set_index("phase").loc["capacity"]
    assert capacity["held"] and capacity["high"] <= 2.0 * capacity["low"]


def test_rare_slow_periods_do_not_set_the_percentiles_of_a_short_test() -> None:
    """The speed varies in InfluxDB's recording. The p99 of one long run is 9 times that of the real test of 30 s."""
    p99 = scores("influxdb", refit=True).set_index(["phase", "figure"]).loc["75% load", "p99_ms"]
    assert p99["forecast"] < 3.0 * p99["real"]
