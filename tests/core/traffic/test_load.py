"""`run.load` scales the traffic while reusing the same random draws."""

import numpy as np
import pytest

from sim.core.distributions import Exponential
from sim.core.traffic import (
    ARRIVALS,
    Arrivals,
    Closed,
    ConstantRate,
    Cron,
    Diurnal,
    Every,
    Mmpp,
    Poisson,
    Ramp,
    Renewal,
    Spike,
    Steps,
    Trace,
)
from sim.core.traffic.rate_tables.rate_table import RateTable
from sim.scenario import load_text
from tests.core.traffic.arrivals import arrival_times

pytestmark = pytest.mark.quick

KEY = np.uint64(7)
ALL = [
    Poisson(50.0),
    ConstantRate(50.0),
    Renewal(Exponential(0.02)),
    Mmpp((20.0, 90.0), (5.0, 3.0)),
    Steps((0.0, 40.0), (10.0, 70.0)),
    Ramp(10.0, 80.0, 60.0),
    Spike(20.0, 90.0, 30.0, 10.0),
    Diurnal(50.0, 0.5, 40.0),
    Every(2.0, 100, 1.0),
    Cron("* * * * *", 2000, 10.0, 50.0),
    RateTable(np.array([0.0, 40.0, 80.0]), np.array([10.0, 70.0, 0.0])),
    Trace(np.linspace(0.0, 80.0, 4001)),
]


@pytest.mark.parametrize("arrivals", ALL, ids=lambda arrivals: arrivals.name)
def test_load_multiplies_the_number_of_requests(arrivals: Arrivals) -> None:
    plain, more = (len(arrival_times(process, KEY, 50.0)) for process in (arrivals, arrivals.scaled(1.5)))
    assert more == pytest.approx(1.5 * plain, abs=2 if arrivals.name in ("constant", "trace") else 5 * plain**0.5)


def test_every_arrival_process_is_covered() -> None:
    assert {arrivals.name for arrivals in ALL} | {"closed", "once"} == set(ARRIVALS)


def test_the_draws_are_the_same() -> None:
    assert arrival_times(Poisson(50.0).scaled(2.0), KEY, 10.0) == pytest.approx(
        arrival_times(Poisson(50.0), KEY, 20.0)[: len(arrival_times(Poisson(100.0), KEY, 10.0))] / 2.0
    )


def test_closed_traffic_has_more_users() -> None:
    text = (
        "scenario: s\nrun: {load: 250%}\nservices: {api: {cpu: 1ms}}\ntraffic: {users: {to: api, arrivals: CLOSED}}\n"
    )
    text = text.replace("CLOSED", "{closed: {users: 4, think: 1s}}")
    arrivals = load_text(text, "s.yaml").resolve("baseline").sources[0].arrivals
    assert isinstance(arrivals, Closed)
    assert arrivals.users == 10
