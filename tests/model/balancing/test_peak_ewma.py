"""Peak EWMA as Finagle (PeakEwma.scala) and Linkerd (tower's peak_ewma.rs) have it, rule by rule."""

import math
from collections.abc import Callable

import pytest

from sim.kernel.state.codes import REFUSED
from tests.model.balancing.client import Client, share
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick


def answered(name: str, *latencies: float) -> Client:
    """A client that has had one answer from each server, all at the same time."""
    client = Client(name, len(latencies))
    client.now = 50.0
    for endpoint, latency in enumerate(latencies):
        client.sent(endpoint)
        client.answer(endpoint, took_s=latency)
    return client


def check_a_peak_replaces_the_average_and_lower_values_wear_it_off() -> None:
    client = answered("finagle_peak_ewma", 0.1)
    client.sent(0)
    client.now += 5.0
    client.answer(0, took_s=0.02)
    worn = 0.1 * math.exp(-0.5) + 0.02 * (1.0 - math.exp(-0.5))
    assert client.servers[0].latency == pytest.approx(worn)
    client.sent(0)
    client.answer(0, took_s=0.3)
    assert client.servers[0].latency == pytest.approx(0.3)


def check_load_is_latency_times_requests() -> None:
    """10 ms · (2 + 1) is more than 20 ms · 1, and 10 ms · (0 + 1) is less."""
    client = answered("finagle_peak_ewma", 0.01, 0.02)
    assert share(client, 0) == 1.0
    client.sent(0), client.sent(0)
    assert share(client, 0) == 0.0


def check_looking_wears_the_average_off() -> None:
    client = answered("finagle_peak_ewma", 0.1, 0.1)
    client.now += 10.0 * math.log(2.0)
    client.pick()
    assert client.servers[0].latency == pytest.approx(0.05)


def check_a_new_server_gets_one_request_until_it_answers() -> None:
    client = Client("finagle_peak_ewma", 2)
    client.sent(0)
    client.answer(0, took_s=0.01)
    assert share(client, 1) == 1.0
    client.sent(1)
    assert share(client, 1) == 0.0


def check_a_new_server_counts_as_30_ms() -> None:
    for latency, expected in ((0.029, 0.0), (0.031, 1.0)):
        client = Client("linkerd_peak_ewma", 2)
        client.knows([0])
        client.now = 100.0
        client.servers[0].latency, client.servers[0].seen_at = latency, client.now
        client.knows([0, 1])
        assert share(client, 1) == expected


def check_a_server_that_fails_fast_attracts_requests() -> None:
    client = answered("finagle_peak_ewma", 0.01, 0.01)
    for _ in range(10):
        client.now += 5.0
        client.sent(0), client.sent(1)
        client.answer(0, REFUSED, 0.0001), client.answer(1, took_s=0.01)
    assert share(client, 0) == 1.0


CHECKS = [check for name, check in list(globals().items()) if name.startswith("check_")]


@pytest.mark.parametrize("check", CHECKS)
def test_rules(check: Callable[[], None]) -> None:
    check()


MUTANTS = [
    (
        "update_peak_ewma",
        "latency if latency > server.latency else",
        "",
        check_a_peak_replaces_the_average_and_lower_values_wear_it_off,
    ),
    ("peak_ewma_load", "(server.outstanding + 1)", "max(server.outstanding, 1)", check_load_is_latency_times_requests),
    ("peak_ewma_load", "update_peak_ewma(client, server, now, 0.0)", "pass", check_looking_wears_the_average_off),
    ("peak_ewma_load", "PENALTY", "0.0", check_a_new_server_gets_one_request_until_it_answers),
    ("LinkerdPeakEwma.on_view_change", "client.start", "0.0", check_a_new_server_counts_as_30_ms),
]


@pytest.mark.parametrize("function, right, wrong, check", MUTANTS)
def test_mutants_are_caught(function: str, right: str, wrong: str, check: Callable[[], None]) -> None:
    with planted(Mutant("sim.model.balancing.peak_ewma", function, right, wrong)), pytest.raises(AssertionError):
        check()
