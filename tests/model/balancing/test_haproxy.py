"""HAProxy's balancers, rule by rule (`get_server_rnd` in backend.c, lb_chash.c, `fwlc_queue_srv` in lb_fwlc.c)."""

from collections.abc import Callable

import numpy as np
import pytest

from sim.model.balancing.haproxy import full_hash, shares_of_ring
from tests.model.balancing.client import Client, busy, letters, share
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick


def test_shares_of_the_ring() -> None:
    """Against a million places and the distance to every point, on a circle of 2^32."""
    weights = (1, 1, 2)
    points = [
        (full_hash(np.array([(n + 1) * 4096 + k])).item(), n) for n, w in enumerate(weights) for k in range(16 * w)
    ]
    places = np.arange(0, 2**32, 2**32 // 20_000)
    away = np.abs(places[:, None] - np.array([place for place, _ in points]))
    nearest = np.array([n for _, n in points])[np.minimum(away, 2**32 - away).argmin(axis=1)]
    expected = np.bincount(nearest) / len(places)
    assert shares_of_ring(np.array([16, 16, 32])) == pytest.approx(expected, abs=1e-3)


def test_shares_of_many_servers() -> None:
    """HAProxy's commit b6bdb2553: with 1,600 servers of weight 10, most get 520 to 700 of a million requests."""
    shares = 1e6 * shares_of_ring(np.full(1600, 160))
    assert np.quantile(shares, [0.01, 0.5, 0.99]) == pytest.approx([540, 625, 705], abs=10)


def check_of_two_the_one_with_fewer_requests_for_its_weight() -> None:
    """The busier one is taken if it is drawn twice."""
    for weights, requests in (((1.0, 1.0), (2, 1)), ((1.0, 4.0), (1, 3))):
        client = busy(Client("haproxy_random", 2, weights=weights), *requests)
        assert share(client, 0) == pytest.approx(client.servers[0].weights ** 2, abs=0.04)


def check_of_equal_ones_that_with_fewer_requests_lately() -> None:
    """So equal weights are equal shares; until version 3.3 they were not."""
    for name, expected in (("haproxy_random@3.5", 0.25), ("haproxy_random@2.6", 0.7413 / 4)):
        client = Client(name, 4)
        client.now, sent = 0.5, 0
        for _ in range(800):
            client.now += 0.001
            sent += client.call() == 1
        assert sent / 800 == pytest.approx(expected, abs=0.035)


def check_turns_by_weight() -> None:
    """As HAProxy 2.6 sent 9,600 requests to servers of weight 40, 30, 20 and 10 (tests/validation/real)."""
    assert letters(Client("haproxy_roundrobin", 4, weights=(40.0, 30.0, 20.0, 10.0)), 20) == 2 * "abacbadabc"
    assert letters(Client("haproxy_roundrobin", 3), 7) == "abcabca"


def check_slow_start() -> None:
    """A weight of 1 grows by a sixteenth at a time: to 1/16 at once, and to 9/16 after half of the time."""
    for part, sixteenths in ((0.0, 1), (0.5, 9), (1.0, 16)):
        client = Client("haproxy_roundrobin", 4, slow_start=20.0)
        client.knows([0, 1, 2])
        client.now = 100.0
        client.knows([0, 1, 2, 3])
        client.now += 20.0 * part
        calls = 20 * (48 + sixteenths)
        assert letters(client, calls).count("d") == pytest.approx(20 * sixteenths, abs=1)


def check_a_returning_server_is_not_flooded() -> None:
    """It has one request and a sixteenth of its weight: it gets no other until the others have 32 each."""
    client = Client("haproxy_leastconn", 2, slow_start=20.0)
    client.knows([0])
    client.knows([0, 1])
    assert "".join("ab"[client.send()] for _ in range(40)) == "ab" + 30 * "a" + "b" + 7 * "a"


def check_idle_servers_come_first() -> None:
    """Then weight 2 gets (requests + 1) · 256 / 2: 256, 384, 512; the other, with one request, has 512."""
    client = Client("haproxy_leastconn", 2, weights=(2.0, 1.0))
    assert "".join("ab"[client.send()] for _ in range(8)) == "abaabaab"


def check_of_equal_ones_that_which_changed_longest_ago() -> None:
    client = Client("haproxy_leastconn", 3)
    for _ in range(3):
        client.send()
    for endpoint in (1, 2, 0):
        client.answer(endpoint)
    assert letters(client, 6) == "bcabca"


CHECKS = [check for name, check in list(globals().items()) if name.startswith("check_")]


@pytest.mark.parametrize("check", CHECKS)
def test_rules(check: Callable[[], None]) -> None:
    check()


MUTANTS = [
    ("HaproxyRandom.pick", " * old.points - old", " - old", check_of_two_the_one_with_fewer_requests_for_its_weight),
    ("HaproxyRandom.pick", "recent_request_rate(new, now)", "0", check_of_equal_ones_that_with_fewer_requests_lately),
    ("reposition_server_in_queue", "server.outstanding + 1", "server.outstanding", check_idle_servers_come_first),
    ("reposition_server_in_queue", "client.changes += 1", "pass", check_of_equal_ones_that_which_changed_longest_ago),
]


OTHERS = [
    ("haproxy_roundrobin", "HaproxyRoundRobin.pick", "server.rest // points", "0", check_turns_by_weight),
    ("haproxy_roundrobin", "next_in_round", "servers[due].due <= client.place", "True", check_turns_by_weight),
    ("haproxy_weights", "advance_slow_starts", "POINTS - 1 - ", "POINTS - ", check_slow_start),
    (
        "haproxy_weights",
        "begin_slow_starts",
        "server.missing = POINTS",
        "pass",
        check_a_returning_server_is_not_flooded,
    ),
]


@pytest.mark.parametrize("file, function, right, wrong, check", [("haproxy", *mutant) for mutant in MUTANTS] + OTHERS)
def test_mutants_are_caught(file: str, function: str, right: str, wrong: str, check: Callable[[], None]) -> None:
    with planted(Mutant(f"sim.model.balancing.{file}", function, right, wrong)), pytest.raises(AssertionError):
        check()
