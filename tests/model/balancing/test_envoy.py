"""Envoy's balancers, rule by rule (least_request_lb.cc, load_balancer_impl.cc; SlowStartConfig in common.proto)."""

from collections.abc import Callable

import pytest

from tests.model.balancing.client import Client, busy, share
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick


def check_it_draws_with_replacement() -> None:
    """Of two servers, the busy one is taken if it is drawn twice."""
    assert share(busy(Client("envoy_least_request", 2), 3, 0), 0) == pytest.approx(1 / 4, abs=0.05)
    assert share(busy(Client("envoy_least_request", 2, choices=3), 3, 0), 0) == pytest.approx(1 / 8, abs=0.04)


def check_a_full_scan_takes_one_of_the_least_loaded() -> None:
    client = busy(Client("envoy_least_request", 4, choices=0), 1, 0, 2, 0)
    assert [share(client, endpoint) for endpoint in range(4)] == pytest.approx([0, 0.5, 0, 0.5], abs=0.06)


def check_weights_are_divided_by_the_requests() -> None:
    """Weight 2 with 4 requests counts as 2 / (4 + 1)."""
    for bias, weight in ((1.0, 0.4), (0.0, 2.0), (2.0, 0.08)):
        client = busy(Client("envoy_least_request", 2, weights=(2.0, 1.0), bias=bias), 4, 0)
        assert share(client, 0) == pytest.approx(weight / (weight + 1.0), abs=0.01)


@pytest.mark.parametrize("name", ["envoy_least_request", "envoy_round_robin"])
def test_slow_start(name: str) -> None:
    for part, aggression, weight in ((0.05, 1.0, 0.1), (0.25, 1.0, 0.25), (0.25, 2.0, 0.5), (1.0, 1.0, 1.0)):
        client = Client(name, 3, slow_start=60.0, aggression=aggression)
        client.knows([0, 1])
        client.now = 100.0
        client.knows([0, 1, 2])
        client.now += 60.0 * part
        assert share(client, 2) == pytest.approx(weight / (2.0 + weight), abs=0.01)


def check_servers_of_the_start_are_not_new() -> None:
    """A client that has known two servers for 10 s, and hears of a third one."""
    client = Client("envoy_round_robin", 3, slow_start=60.0)
    client.knows([0, 1])
    client.now = 10.0
    client.knows([0, 1, 2])
    assert share(client, 2) == pytest.approx(0.1 / 2.1, abs=0.01)


def check_nothing_is_new_after_the_window() -> None:
    """Servers are drawn again from the next change of the view on."""
    client = Client("envoy_least_request", 3, slow_start=60.0)
    client.now = 61.0
    client.knows([0, 1])
    assert share(busy(client, 9, 0), 0) == pytest.approx(1 / 4, abs=0.05)


def check_clients_begin_with_different_servers() -> None:
    for name, given in (("envoy_round_robin", {}), ("envoy_least_request", {"weights": (1.0, 1.0, 1.0, 1.001)})):
        first = [Client(name, 4, seed=seed, **given).pick() for seed in range(40)]
        assert min(first.count(endpoint) for endpoint in range(4)) >= 4


CHECKS = [check for name, check in list(globals().items()) if name.startswith("check_")]


@pytest.mark.parametrize("check", CHECKS)
def test_rules(check: Callable[[], None]) -> None:
    check()


MUTANTS = [
    ("_least_of_choices", "seed, draw", "seed, 1 - draw % 1", check_it_draws_with_replacement),
    ("_least_of_choices", "client.choices == 0", "False", check_a_full_scan_takes_one_of_the_least_loaded),
    (
        "schedule_server",
        "server.outstanding + 1.0",
        "server.outstanding + 2.0",
        check_weights_are_divided_by_the_requests,
    ),
    (
        "rebuild_schedule",
        "now - client.newest < client.slow_start",
        "client.slow_start > 0",
        check_nothing_is_new_after_the_window,
    ),
    (
        "rebuild_schedule",
        "now if client.views > 1 else now",
        "now if client.views > 0 else now",
        check_servers_of_the_start_are_not_new,
    ),
    ("rebuild_schedule", "client.skip = 0.0, 1", "client.skip = 0.0, 0", check_clients_begin_with_different_servers),
]


@pytest.mark.parametrize("function, right, wrong, check", MUTANTS)
def test_mutants_are_caught(function: str, right: str, wrong: str, check: Callable[[], None]) -> None:
    with (
        planted(Mutant("sim.model.balancing.envoy", function, right, wrong)),
        pytest.raises((AssertionError, IndexError)),
    ):
        check()
