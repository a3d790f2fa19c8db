"""The highest load that meets a p99 objective, against the closed form solved for the load."""

import math
from collections.abc import Callable

import pytest
from scipy.optimize import brentq

from sim.scenario import Scenario, load, load_text
from sim.search.capacity.highest_load import find_capacity
from tests.validation.theory.closed_forms import mmc_time_quantile, tandem_time_quantile
from tests.validation.theory.simulate import FOLDER

pytestmark = pytest.mark.slow

STATION = """\
scenario: station
run: {{duration: {duration}s, warmup: 500s, seed: 4}}
services:
  server: {{concurrency: {{threads: {{workers: {workers}}}}}, cpu: exponential(1s)}}
traffic:
  users: {{to: server, arrivals: poisson({workers}/min)}}
"""


def load_at(p99_s: Callable[[float], float], limit_s: float, most: float) -> float:
    """The arrival rate at which p99 is as long as the limit."""
    return float(brentq(lambda rate: p99_s(rate) - limit_s, 0.1 * most, 0.95 * most))


def station(workers: int, duration: int) -> Scenario:
    """M/M/c at a small part of what it carries."""
    return load_text(STATION.format(workers=workers, duration=duration), "station.yaml")


def test_mm1_capacity_in_a_short_search() -> None:
    """T is exponential with rate μ - λ, so λ = μ - ln(100) / limit."""
    rate = find_capacity(station(1, 5000), "p99 < 12s", replications=8).found[0].rate_per_s
    assert abs(rate.value - (1.0 - math.log(100.0) / 12.0)) < 1.5 * rate.half_width  # three standard errors
    assert rate.half_width < 0.06 * rate.value


@pytest.mark.parametrize(
    "scenario, limit_s, truth",
    [
        pytest.param(station(1, 50_000), 46.0, 1.0 - math.log(100.0) / 46.0, id="M/M/1"),
        pytest.param(
            station(4, 20_000), 7.0, 4.0 * load_at(lambda rho: mmc_time_quantile(4, rho, 0.99), 7.0, 1.0), id="M/M/4"
        ),
        pytest.param(
            load(FOLDER / "tandem.yaml"),
            26.0,
            load_at(lambda rate: tandem_time_quantile(rate, (1.0, 1.25), 0.99), 26.0, 1.0),
            id="tandem",
        ),
    ],
)
def test_capacity_is_within_two_percent_of_the_closed_form(scenario: Scenario, limit_s: float, truth: float) -> None:
    found = find_capacity(scenario, f"p99 < {limit_s}s", replications=10)
    assert found.found[0].rate_per_s.value == pytest.approx(truth, rel=0.02)
