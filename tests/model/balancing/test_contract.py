"""The contract of every balancing policy, including those added later."""

from collections import Counter

import numpy as np
import pytest

from sim.kernel.state.codes import CANCELLED, ERROR, OK, REFUSED, RESET, SHED, TIMEOUT
from sim.model.balancing import POLICIES
from sim.model.balancing.policy import NOBODY
from tests.marks import slow_for
from tests.model.balancing.client import Client
from tests.validation.swarm.swarm import Knobs, failures

OUTCOMES = OK, OK, OK, ERROR, TIMEOUT, REFUSED, RESET, SHED, CANCELLED
SERVERS = 6
MAY_REFUSE = {"nginx_round_robin", "nginx_least_conn"}
"""They pick nobody while all servers pause."""
UNEVEN = {
    "pick_first": "one server gets everything",
    "haproxy_random@3.5": "equal weights are unequal parts of its ring",
    "haproxy_random@2.6": "as above",
    "ring_hash": "a server's part of the ring depends on chance",
    "stale_least_loaded": "until it asks again, one server gets everything",
}
"""Policies that don't promise equal shares to equal servers."""


@pytest.mark.parametrize("name", POLICIES)
def test_a_policy_picks_one_of_the_given_servers_and_counts_correctly(name: str) -> None:
    """While servers come, go and are ejected, and attempts end in every way, in any order."""
    rng = np.random.default_rng(7)
    client = Client(name, SERVERS)
    under_way: list[tuple[int, float]] = []
    picked = 0
    for _ in range(800):
        client.now += rng.exponential(0.05)
        match rng.integers(12):
            case 0:
                client.knows(rng.permutation(SERVERS)[: rng.integers(SERVERS + 1)].tolist())
            case 1 | 2 | 3 | 4 | 5 if under_way:
                endpoint, sent = under_way.pop(rng.integers(len(under_way)))
                client.answer(endpoint, int(rng.choice(OUTCOMES)), client.now - sent)
            case _:
                known = client.view
                client.view = [endpoint for endpoint in known if rng.random() < 0.8]  # the others are ejected
                endpoint = client.send()
                if endpoint in client.view:
                    picked += 1
                    under_way.append((endpoint, client.now))
                else:
                    assert endpoint == NOBODY and (name in MAY_REFUSE or not client.view)
                client.view = known
        if "outstanding" in client.policy.server_state:
            assert [server.outstanding for server in client.servers] == [client.counts[n] for n in range(SERVERS)]
    assert picked > 100


@pytest.mark.parametrize("name", POLICIES)
def test_few_servers(name: str) -> None:
    assert Client(name, 0).send() == NOBODY
    assert Client(name, 1).send() == 0


@pytest.mark.parametrize("name", [name for name in POLICIES if name not in UNEVEN])
def test_equal_servers_get_equal_shares(name: str) -> None:
    """Of calls with different keys, ten at a time."""
    client, found = Client(name, 4), Counter[int]()
    for _ in range(100):
        client.now += 0.1
        sent = [client.send() for _ in range(10)]
        for endpoint in sent:
            client.answer(endpoint, took_s=0.05)
        found.update(sent)
    assert all(found[endpoint] == pytest.approx(250, abs=5 * 188**0.5) for endpoint in range(4)), found


SLOW_POLICIES = ["haproxy_random@3.5", "haproxy_leastconn", "maglev", "pick_first", "ring_hash", "weighted_round_robin"]


@pytest.mark.parametrize("name", slow_for(POLICIES, SLOW_POLICIES))
def test_random_systems_keep_every_invariant(name: str) -> None:
    """With crashes, retries or hedges, timeouts, cancelled calls, breakers and budgets: all counters stay right."""
    number = 1 + sorted(POLICIES).index(name)
    for seed in range(8):
        knobs = Knobs(seed, balance=number, hedges=seed % 2, guards=seed // 2 % 2, spare=seed // 4, carried=seed)
        found = failures(knobs)
        assert not found, "\n".join([knobs.command(), *found[:5]])
