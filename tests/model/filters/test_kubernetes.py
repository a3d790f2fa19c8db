"""Kubernetes' topology-aware routing: the cases of its own tests (`topologycache_test.go`, `utils_test.go`)."""

from collections.abc import Sequence
from typing import Any

import pytest

from sim.engine import simulate
from sim.model.filters import kubernetes
from sim.model.filters.kubernetes import ZONES, PreferClose, TopologyAwareRouting
from sim.scenario import load_text
from tests.model.filters.by_hand import ByHand, record
from tests.validation.reference.kernel_mutants import Mutant, planted

A, B, C = range(3)


def client_in(zone: int, cpu: Sequence[float], servers: Sequence[int]) -> ByHand:
    """A client of servers in these zones, which have these shares of the CPU."""
    client = ByHand(TopologyAwareRouting, len(servers), home=zone, cpu=[*cpu, *[0.0] * (ZONES - len(cpu))])
    for server, place in zip(client.servers, servers, strict=True):
        server.cluster_zone = place
    return client


def used(cpu: Sequence[float], servers: Sequence[int]) -> list[list[int]]:
    """The servers that a client in each zone uses."""
    return [client_in(zone, cpu, servers).left(0.0) for zone in range(len(cpu))]


def check_hints() -> None:
    assert used((0.45, 0.55), (A, B)) == [[0], [1]]
    found = used((0.35, 0.35, 0.30), (A, B, C, C, A, A, A, B, C, A))
    assert found == [[4, 5, 6, 9], [0, 1, 7], [2, 3, 8]]


def check_when_it_gives_up() -> None:
    """Fewer servers than zones; nothing known about the nodes; and two servers for 70 and 30 % of the CPU: one
    would get 40 % too much."""
    assert used((0.3, 0.4, 0.3), (A, B)) == [[0, 1]] * 3
    assert used((0.0, 0.0), (A, B)) == [[0, 1]] * 2
    assert used((0.7, 0.3), (A, B)) == [[0, 1]] * 2


def check_who_gives() -> None:
    """Servers that zones should have and do have, and how many they give and get."""
    for desired, has, gives, gets in (
        ((1.2, 1.1, 1.0), (1, 1, 1), [0, 0, 0], [0, 0, 0]),
        ((5.1, 5.1, 5.8), (16, 0, 0), [10, 0, 0], [0, 5, 5]),
        ((5.0, 5.6, 5.4), (16, 0, 0), [11, 0, 0], [0, 6, 5]),
        ((5.0, 5.6, 5.4), (0, 8, 8), [0, 2, 3], [5, 0, 0]),
    ):
        client = record(TopologyAwareRouting.client_state)
        client.missing[:3] = [wanted - count for wanted, count in zip(desired, has, strict=True)]
        kubernetes.plan_zone_transfers(client)
        assert (client.gives[:3], client.gets[:3]) == (gives, gets)


CHECKS = check_hints, check_when_it_gives_up, check_who_gives


def check_all() -> None:
    for check in CHECKS:
        check()


@pytest.mark.parametrize("check", CHECKS)
def test_hints(check: Any) -> None:
    check()


@pytest.mark.parametrize(
    "function, right, wrong",
    [
        ("allocate_servers_to_zones", "math.ceil(desired / (1.0 + OVERLOAD))", "0"),
        ("allocate_servers_to_zones", "zones >= 2 and", ""),
        ("plan_zone_transfers", "min(spare, missing) < 0.5", "min(spare, missing) < 1.0"),
        ("assign_zone_hints", "server.hint = zone", "pass"),
    ],
)
def test_a_mutant_is_caught(function: str, right: str, wrong: str) -> None:
    with planted(Mutant("sim.model.filters.kubernetes", function, right, wrong)), pytest.raises(AssertionError):
        check_all()


def test_prefer_close_uses_one_near_server_as_well_as_many() -> None:
    client = ByHand(PreferClose, 4)
    for server, level in zip(client.servers, (2, 0, 1, 2), strict=True):
        server.level = level
    assert client.left(0.0) == [1]
    assert client.left(0.0, view=[0, 2, 3]) == [0, 2, 3]


SCENARIO = """
scenario: s
run: {duration: 10s, warmup: 0s, replications: 1}
nodes: {a: {count: 4, zones: [a], cores: 1}, b: {count: 2, zones: [b], cores: 2}}
services:
  api: {nodes: [a, b], instances: 6, io: 1ms}
  web: {nodes: a, instances: 1, steps: [{call: api}], calls: {api: {locality: HOW}}}
traffic: {users: {to: web, arrivals: constant(100/s)}}
"""


@pytest.mark.parametrize("how, servers", [("prefer_close", 4), ("kubernetes", 3)])
def test_both_in_a_cluster(how: str, servers: int) -> None:
    """Both zones have four cores. Of the four servers in zone a, hints give one to zone b."""
    run = simulate(load_text(SCENARIO.replace("HOW", how), "s.yaml").resolve("baseline"))
    asked = [scope.name for scope in run.scopes if scope.name.startswith("api-") and scope.cohort.offered]
    assert len(asked) == servers
