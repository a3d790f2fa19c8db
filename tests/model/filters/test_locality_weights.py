"""Envoy's locality weights: the table of its documentation ("Locality weighted load balancing")."""

from types import SimpleNamespace

import numpy as np
import pytest

from sim.engine import simulate
from sim.model.filters.locality_weights import ZONES, EnvoyWeighted
from sim.scenario import load_text
from sim.scenario.analysis import explain
from tests.validation.reference.kernel_mutants import Mutant, planted

SERVERS = 100
"""In each of two zones."""


def shares(healthy: int, weights: tuple[float, ...] = (1.0, 2.0), calls: int = 300) -> float:
    """Percent of the calls that zone X gets while so many of its servers are healthy, and all of zone Y's."""
    client = SimpleNamespace(overprovisioning=1.4, panic=0.5, inputs=0, weights=[*weights, *[0.0] * (ZONES - 2)])
    client.current, client.servers, client.healthy = [0.0] * ZONES, [0] * ZONES, [0] * ZONES
    servers = [SimpleNamespace(zone=number // SERVERS) for number in range(2 * SERVERS)]
    listed = np.arange(2 * SERVERS)
    in_x = 0
    for _ in range(calls):
        room = listed.copy()
        room[: healthy + SERVERS] = [*range(healthy), *range(SERVERS, 2 * SERVERS)]
        count = EnvoyWeighted.candidates(client, servers, room[: healthy + SERVERS], listed, room)
        in_x += int(room[0] < SERVERS)
        assert count == (healthy if room[0] < SERVERS else SERVERS)
    return 100.0 * in_x / calls


def check_the_documentation() -> None:
    for healthy, expected in ((100, 33), (70, 33), (69, 32), (50, 26), (25, 15)):
        assert int(shares(healthy) + 0.5) == pytest.approx(expected, abs=1)
    assert shares(0) == 0.0
    assert shares(25) < 15.5


def test_a_zone_gets_its_weight_times_its_health() -> None:
    check_the_documentation()


@pytest.mark.parametrize(
    "right, wrong",
    [("client.overprovisioning * share", "share"), ("client.weights[zone] * ", ""), ("-= total", "-= 1")],
)
def test_a_mutant_is_caught(right: str, wrong: str) -> None:
    mutant = Mutant("sim.model.filters.locality_weights", "_next_zone", right, wrong)
    with planted(mutant), pytest.raises(AssertionError):
        check_the_documentation()


SCENARIO = """
scenario: s
run: {duration: 60s, warmup: 10s, replications: 1}
nodes: {x: {count: 4, zones: [x]}, y: {count: 4, zones: [y]}}
services: {api: {nodes: [x, y], instances: 8, io: 1ms}}
traffic:
  users:
    to: api
    arrivals: constant(200/s)
    from: {zone: x}
    health: haproxy@2.6
    timeout: 1s
    locality: {envoy_weighted: {weights: [1, 2]}}
failures: {some die: {at: 0s, crash: [x-1, x-2]}}
"""


def test_calls_follow_the_weights_and_the_health_checks() -> None:
    """Half of x is dead: 0.7 of 2.7."""
    model = load_text(SCENARIO, "s.yaml").resolve("baseline")
    run = simulate(model)
    offered = {scope.name: scope.cohort.offered for scope in run.scopes if scope.kind == "node"}
    in_x = sum(count for name, count in offered.items() if name.startswith("x"))
    assert in_x / sum(offered.values()) == pytest.approx(0.7 / 2.7, abs=0.01)
    assert sum(placed.share for placed in explain(model).placement if placed.zone == "x") == pytest.approx(1 / 3)
