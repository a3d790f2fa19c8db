"""CoDel drops when Linux's does (include/net/codel_impl.h), and holds the wait of a thread pool near its target."""

from types import SimpleNamespace

import pytest

from sim.engine import simulate
from sim.kernel.state.codes import DROP_OLDEST, TAKE
from sim.model.limits.codel import CoDel
from sim.scenario import load_text

pytestmark = pytest.mark.quick

TARGET_S, INTERVAL_S = 0.005, 0.1


def queue() -> SimpleNamespace:
    record = dict.fromkeys(CoDel.client_state, 0)
    return SimpleNamespace(**record | {"target": TARGET_S, "interval": INTERVAL_S})


def drops(
    client: SimpleNamespace, until_ms: int, waited_s: float = 0.02, waiting: int = 50, from_ms: int = 0
) -> list[int]:
    """Milliseconds at which a request is dropped, where a worker is free each millisecond."""
    found = []
    for now_ms in range(from_ms, until_ms):
        while CoDel.next(client, 1.0 + now_ms / 1000.0, waiting, waited_s) == DROP_OLDEST:
            found.append(now_ms)
    return found


def test_the_spacing_of_drops_shrinks_with_the_root_of_their_number() -> None:
    found = drops(queue(), 500)
    assert [at - found[0] for at in found[:7]] == pytest.approx([0, 100, 171, 228, 278, 323, 364], abs=1)
    assert found[0] == pytest.approx(1000 * INTERVAL_S, abs=1)


def test_short_waits_and_short_queues_are_left_alone() -> None:
    assert drops(queue(), 1000, waited_s=0.9 * TARGET_S) == []
    assert drops(queue(), 1000, waiting=2) == []


def test_codel_resumes_its_drop_rate_when_the_queue_is_soon_slow_again() -> None:
    client = queue()
    before = len(drops(client, 500))
    assert CoDel.next(client, 1.5, 50, 0.0) == TAKE
    again = drops(client, 800, from_ms=501)
    assert again[1] - again[0] < 1000 * INTERVAL_S / 2, before


def test_a_drop_that_helped_leaves_the_time_of_the_next_as_it_was() -> None:
    """codel_dequeue sets `drop_next` only where the request behind the dropped one has waited too long as well."""
    client = queue()
    drops(client, 150)
    due_s = client.next_drop
    assert CoDel.next(client, due_s, 50, 0.02) == DROP_OLDEST
    assert CoDel.next(client, due_s, 49, 0.0) == TAKE
    assert client.next_drop == due_s


SCENARIO = """
scenario: overloaded
run: {duration: 60s, warmup: 10s, replications: 1, seed: 3}
services:
  api: {concurrency: {threads: {workers: 1, queue: 2000}}, cpu: exponential(1ms), limit: LIMIT}
traffic:
  users: {to: api, arrivals: poisson(1200/s)}
"""


def test_an_overloaded_pool_serves_admitted_requests_quickly() -> None:
    latency_s = {}
    for limit in ("none", "codel"):
        run = simulate(load_text(SCENARIO.replace("LIMIT", limit), "overloaded.yaml").resolve("baseline"))
        users = run.scope("source", "users")
        latency_s[limit] = users.latency.mean_s
        assert users.cohort.outcomes["shed"] > 0.1 * users.cohort.offered
    assert latency_s["none"] > 1.9
    assert latency_s["codel"] < 0.2
