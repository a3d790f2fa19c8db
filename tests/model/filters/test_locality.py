"""Envoy's priority levels: the rows of its documentation ("Priority levels", "Panic threshold") and of its source."""

from types import SimpleNamespace

import numpy as np
import pytest

from sim.engine import simulate
from sim.model.filters import locality
from sim.model.filters.locality import LEVELS, EnvoyPriorityLevels
from sim.scenario import load_text
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick

Level = tuple[int, int]
"""Healthy servers, and all."""


def client_of(levels: list[Level], **values: float) -> SimpleNamespace:
    known = [*levels, *[(0, 0)] * (LEVELS - len(levels))]
    client = SimpleNamespace(overprovisioning=1.4, panic=0.5, load=[0] * LEVELS, panics=[0] * LEVELS)
    client.healthy, client.servers = [healthy for healthy, _ in known], [count for _, count in known]
    vars(client).update(values)
    return client


def loads(*levels: Level, **values: float) -> list[int]:
    """Percent of the requests that each level gets."""
    client = client_of(list(levels), **values)
    locality.distribute_priority_load(client)
    assert sum(client.load) == 100
    return client.load[: len(levels)]


def check_the_documentation() -> None:
    assert loads((100, 100), (100, 100)) == [100, 0]
    assert loads((72, 100), (100, 100)) == [100, 0]
    assert loads((71, 100), (100, 100)) == [99, 1]
    assert loads((50, 100), (100, 100)) == [70, 30]
    assert loads((25, 100), (100, 100)) == [35, 65]
    assert loads((25, 100), (25, 100)) == [50, 50]
    assert loads((0, 100), (100, 100)) == [0, 100]
    assert loads((25, 100), (25, 100), (20, 100), panic=0.0) == [37, 35, 28]  # the documentation rounds: 36, 36, 28


def check_panic() -> None:
    """Below half of the servers, and only if all levels together are short."""
    few = client_of([(25, 100), (60, 100)])
    locality.distribute_priority_load(few)
    assert few.panics[:2] == [0, 0]  # 35 + 84 is above 100
    few = client_of([(25, 100), (40, 100)])
    locality.distribute_priority_load(few)
    assert few.panics == [1] * LEVELS
    assert loads((5, 30), (10, 90)) == [25, 75]  # then the load goes by numbers of servers
    some = client_of([(1, 100), (50, 100)])
    locality.distribute_priority_load(some)
    assert some.panics[:2] == [1, 0]


def check_all() -> None:
    check_the_documentation()
    check_panic()


def test_levels_take_their_health_and_the_next_take_the_rest() -> None:
    check_the_documentation()


def test_a_level_with_few_healthy_servers_panics() -> None:
    check_panic()


@pytest.mark.parametrize(
    "right, wrong",
    [
        ("100.0 * client", "90.0 * client"),
        ("min(left, ", "min(100, "),
        ("total < 100 and has_few", "has_few"),
        ("client.healthy[level] < client.panic", "client.healthy[level] > client.panic"),
        ("100 * client.servers[level] // ", "100 * client.healthy[level] // "),
    ],
)
def test_a_mutant_is_caught(right: str, wrong: str) -> None:
    with (
        planted(Mutant("sim.model.filters.locality", "distribute_priority_load", right, wrong)),
        pytest.raises(AssertionError),
    ):
        check_all()


def test_panic_chooses_among_dead_servers_too() -> None:
    """All servers are in the client's zone, and one of four is healthy."""
    client, servers = client_of([]), [SimpleNamespace(level=0)] * 4
    listed, room = np.arange(4), np.array([2, 0, 0, 0])
    with np.errstate(over="ignore"):
        client.first_panic = 0.0
        assert EnvoyPriorityLevels.candidates(client, servers, room[:1], listed, room, np.uint64(7)) == 4
    assert room.tolist() == [0, 1, 2, 3]


SCENARIO = """
scenario: s
run: {duration: 100s, warmup: 20s, replications: 1}
nodes: {a: {count: 4, zones: [a]}, b: {count: 4, zones: [b]}, far: {count: 4, zones: [far]}, last: {zones: [a]}}
network: {regions: {here: [a, b], there: [far]}, across_zones: {latency: 1ms}, across_regions: {latency: 30ms}}
services:
  api: {nodes: [a, b, far], instances: 12, io: 1ms}
  shop: {nodes: last, steps: [{call: api}], calls: {api: {locality: envoy, health: haproxy@2.6, timeout: 1s}}}
traffic: {users: {to: shop, arrivals: constant(200/s)}}
failures: {some die: {at: 0s, crash: DEAD}}
"""


def shares(dead: str) -> dict[str, float]:
    """Percent of the calls that each group of nodes gets, once health checks have told."""
    run = simulate(load_text(SCENARIO.replace("DEAD", dead), "s.yaml").resolve("baseline"))
    counts = {scope.name.partition("-")[0]: 0 for scope in run.scopes if scope.kind == "node"}
    for scope in run.scopes:
        if scope.kind == "node" and not scope.name.startswith("last"):
            counts[scope.name.partition("-")[0]] += scope.cohort.offered
    total = sum(counts.values())
    return {name: 100.0 * count / total for name, count in counts.items() if name != "last"}


@pytest.mark.parametrize(
    "dead, expected",
    [
        ("[a-1]", (100.0, 0.0, 0.0)),
        ("[a-1, a-2]", (70.0, 30.0, 0.0)),
        ("[a-1, a-2, a-3, b-1, b-2]", (35.0, 65.0, 0.0)),
        ("[a-1, a-2, a-3, a-4, b-1, b-2, b-3]", (0.0, 35.0, 65.0)),
    ],
)
def test_calls_spill_over_to_the_region_and_beyond(dead: str, expected: tuple[float, ...]) -> None:
    """16,000 calls: the standard error of a share is 0.4 %."""
    assert tuple(shares(dead).values()) == pytest.approx(expected, abs=1.6)
