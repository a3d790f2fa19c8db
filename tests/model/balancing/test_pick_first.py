"""gRPC's pick_first, rule by rule (grpc-go's balancer/pickfirst, gRFC A62)."""

from collections.abc import Callable

import pytest

from sim.kernel.state.codes import ERROR, REFUSED, RESET, TIMEOUT
from tests.model.balancing.client import Client, letters
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick


def check_one_server_gets_everything_until_it_breaks() -> None:
    client = Client("pick_first", 3)
    assert letters(client, 5) == "aaaaa"
    for outcome in (ERROR, TIMEOUT):
        client.call(outcome)
        assert letters(client, 2) == "aa"
    client.call(RESET)
    assert letters(client, 2) == "bb"


def check_it_tries_the_others_in_order() -> None:
    """From the first on, also if that one broke earlier; each once."""
    client = Client("pick_first", 4)
    client.call(), client.call(RESET)
    assert letters(client, 1) == "b"
    client.call(RESET)
    tried = [client.call(outcome) for outcome in (REFUSED, TIMEOUT, REFUSED, REFUSED)]
    assert tried == [0, 2, 3, 0]


def check_it_stays_while_the_list_has_its_server() -> None:
    client = Client("pick_first", 4)
    client.call(), client.call(RESET), client.call(RESET), client.call()
    client.knows([0, 2, 3])
    assert letters(client, 2) == "cc"
    client.knows([0, 1, 3])
    assert letters(client, 2) == "aa"


def check_a_silent_connection_lasts_a_quarter_of_an_hour() -> None:
    client = Client("pick_first", 2)
    client.now = 10.0
    client.call()
    client.call(TIMEOUT)
    client.now += 924.0
    assert client.call(TIMEOUT) == 0
    client.now += 1.0
    assert client.call() == 1


def check_each_client_has_an_order_of_its_own() -> None:
    first = [Client("pick_first", 4, seed=seed, shuffle=1).pick() for seed in range(40)]
    assert min(first.count(endpoint) for endpoint in range(4)) >= 4


CHECKS = [check for name, check in list(globals().items()) if name.startswith("check_")]


@pytest.mark.parametrize("check", CHECKS)
def test_rules(check: Callable[[], None]) -> None:
    check()


MUTANTS = [
    ("PickFirst.on_response", "and not client.connected", "", check_one_server_gets_everything_until_it_breaks),
    ("PickFirst.on_response", "client.tries += 1 - client.connected", "pass", check_it_tries_the_others_in_order),
    ("PickFirst.pick", "rank = -1.0", "pass", check_it_stays_while_the_list_has_its_server),
    ("PickFirst.on_response", "elif outcome != TIMEOUT", "else", check_a_silent_connection_lasts_a_quarter_of_an_hour),
    ("PickFirst.pick", "uniform(seed, index) if client.shuffle else ", "", check_each_client_has_an_order_of_its_own),
]


@pytest.mark.parametrize("function, right, wrong, check", MUTANTS)
def test_mutants_are_caught(function: str, right: str, wrong: str, check: Callable[[], None]) -> None:
    with planted(Mutant("sim.model.balancing.pick_first", function, right, wrong)), pytest.raises(AssertionError):
        check()
