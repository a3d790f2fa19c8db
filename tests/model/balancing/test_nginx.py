"""nginx's balancers, rule by rule (ngx_http_upstream_round_robin.c, ngx_http_upstream_least_conn_module.c)."""

from collections.abc import Callable

import pytest

from sim.kernel.state.codes import ERROR, OK, REFUSED, TIMEOUT
from sim.model.balancing.policy import NOBODY
from tests.model.balancing.client import Client, busy, letters
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick

NAMES = "nginx_round_robin", "nginx_least_conn"


def check_the_order_of_turns() -> None:
    """While nothing is under way, `least_conn` is round robin."""
    for name in (*NAMES, "weighted_round_robin"):
        assert letters(Client(name, 3, weights=(5.0, 1.0, 1.0)), 7) == "aabacaa"
        assert letters(Client(name, 3, weights=(3.0, 2.0, 1.0)), 6) == "abacba"


def check_the_fewest_requests_for_the_weight() -> None:
    client = busy(Client("nginx_least_conn", 3, weights=(4.0, 2.0, 1.0)), 3, 2, 1)
    assert "".join("abc"[client.send()] for _ in range(3)) == "aab"


def check_a_failure_costs_a_part_of_the_weight() -> None:
    """With weight 6 and three failures allowed, each costs 2. Each turn gives 1 back."""
    client = Client("nginx_round_robin", 2, weights=(6.0, 1.0), max_fails=3)
    client.sent(0)
    client.answer(0, TIMEOUT)
    gains = []
    for _ in range(4):
        gains.append(client.servers[0].weights - client.servers[0].lost)
        client.call()
    assert gains == [4.0, 5.0, 6.0, 6.0]


def check_a_server_that_fails_pauses() -> None:
    """For ten whole seconds. Then one request tries it, and the others wait for its answer."""
    for name in NAMES:
        client = Client(name, 2)
        client.now = 100.9
        client.answer(client.send(), REFUSED)
        assert letters(client, 3) == "bbb"
        client.now = 110.99
        assert letters(client, 3) == "bbb"
        client.now = 111.0
        tried = [client.send() for _ in range(5)]
        assert tried.count(0) == 1
        client.answer(0, OK)
        assert "a" in letters(client, 3)


def check_a_failed_trial_begins_another_pause() -> None:
    """When the client hears of it, not when the request left."""
    client = Client("nginx_round_robin", 2)
    client.answer(client.send(), REFUSED)
    client.now = 11.0
    while client.send() != 0:
        pass
    client.now = 15.0
    client.answer(0, REFUSED)
    client.now = 25.0
    assert letters(client, 5) == "bbbbb"


def check_calls_fail_while_all_pause() -> None:
    for name in NAMES:
        client = Client(name, 2)
        for _ in range(2):
            client.answer(client.send(), TIMEOUT)
        assert client.send() == NOBODY
        client.now = 11.0
        assert client.send() != NOBODY


def check_what_counts_as_a_failure() -> None:
    """An answer with an error does not; `max_fails: 0` switches pauses off."""
    client = Client("nginx_round_robin", 2)
    client.answer(client.send(), ERROR)
    assert letters(client, 4) == "baba"
    client = Client("nginx_round_robin", 2, max_fails=0)
    client.answer(client.send(), REFUSED)
    assert letters(client, 4) == "baba"


CHECKS = [check for name, check in list(globals().items()) if name.startswith("check_")]


@pytest.mark.parametrize("check", CHECKS)
def test_rules(check: Callable[[], None]) -> None:
    check()


MUTANTS = [
    ("record_pick", "-= total", "-= 1.0", check_the_order_of_turns),
    ("NginxLeastConn.pick", "* least.weights", "", check_the_fewest_requests_for_the_weight),
    ("NginxRoundRobin.on_response", "// client.max_fails", "", check_a_failure_costs_a_part_of_the_weight),
    ("is_marked_failed", "<= client.fail_timeout", "< client.fail_timeout", check_a_server_that_fails_pauses),
    ("record_pick", "server.checked = int(now)", "pass", check_a_server_that_fails_pauses),
    (
        "NginxRoundRobin.on_response",
        "server.failed = server.checked",
        "server.failed",
        check_a_failed_trial_begins_another_pause,
    ),
    ("is_marked_failed", "0 < client.max_fails", "client.max_fails", check_what_counts_as_a_failure),
]


@pytest.mark.parametrize("function, right, wrong, check", MUTANTS)
def test_mutants_are_caught(function: str, right: str, wrong: str, check: Callable[[], None]) -> None:
    with planted(Mutant("sim.model.balancing.nginx", function, right, wrong)), pytest.raises(AssertionError):
        check()
