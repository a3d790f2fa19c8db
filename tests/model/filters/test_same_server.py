"""`retry.server: same`, as HAProxy retries without `option redispatch`."""

import pytest

import sim
from sim.model.balancing import POLICIES

SCENARIO = """
run: {duration: 10s, warmup: 0s, replications: 1, record: all}
services: {web: {instances: 2, io: 100ms}}
traffic:
  users: {to: web, arrivals: constant(20/s), timeout: 5s, retry: {attempts: 4, backoff: 1s, server: same}}
failures: {down: {crash: web-1, at: 2s, for: 2.5s}}
"""


def requests(changes):
    return sim.run(sim.load_text(SCENARIO, "same.yaml", changes), workers=1).requests()


@pytest.mark.parametrize("balance", ["round_robin", "random", "haproxy_leastconn", "finagle_peak_ewma", "pick_first"])
def test_every_retry_waits_for_the_server_that_failed(balance):
    assert any(name.partition("@")[0] == balance for name in POLICIES)
    found = requests({"traffic.users.balance": balance})
    retried = found[found.attempts > 1]
    assert len(retried) and set(retried.instance) == {"web-1"} and set(found.outcome) == {"ok"}
    assert (retried.intended_s + retried.latency_s > 4.5).all()


def test_the_call_fails_if_the_server_stays_down_for_all_attempts():
    found = requests({"failures.down.for": "1h"})
    failed = found[found.outcome != "ok"]
    assert len(failed) == pytest.approx(8 * 20 / 2, abs=2) and set(failed.attempts) == {4}


def test_a_waiting_retry_counts_as_load_on_its_server():
    """Otherwise the dead server would look idle, and get nearly all requests. Each holds it for 3 s, and the other
    server for 0.1 s; with equal counts, about one in 30 goes there."""
    found = requests({"failures.down.for": "1h", "traffic.users.balance": "haproxy_leastconn"})
    assert 0.0 < (found[found.intended_s > 2].outcome != "ok").mean() < 0.1


def test_the_count_ends_with_the_call():
    changes = {"traffic.users.balance": "least_outstanding", "traffic.users.deadline": "1.5s"}
    later = requests(changes).query("intended_s > 6")
    assert (later.instance == "web-1").mean() == pytest.approx(0.5, abs=0.05)
