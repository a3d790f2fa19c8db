"""A retry avoids exactly the servers that its call has tried, however many servers there are."""

from collections.abc import Iterable

import pytest

from sim.engine import Simulation
from sim.engine.observed.run import Scope
from sim.scenario import load_text

SYSTEM = """
run: {duration: 2s, warmup: 0s}
services:
  router: {calls: {worker: {%s}}, steps: [{call: worker}]}
  worker: {instances: %d, io: 1ms}
traffic: {users: {to: router, arrivals: poisson(200/s), tenants: uniform(1300)}}
failures: {down: {crash: [%s], at: 0s}}
"""


def calls(policy: str, servers: int, dead: Iterable[int]) -> Scope:
    text = SYSTEM % (policy, servers, ", ".join(f"worker-{number}" for number in dead))
    simulation = Simulation(load_text(text, "s.yaml").resolve("baseline"))
    run = simulation.run()
    assert simulation.tables.state["tried_servers"]["used"] == 0
    return run.scope("call", "router.main → worker.main")


@pytest.mark.parametrize("server", ["another", "untried", "once"])
@pytest.mark.parametrize("count", [126, 128, 256])
def test_a_retry_finds_the_partner_in_a_shard_of_two(count: int, server: str) -> None:
    policy = f"balance: random, subset: {{shards: {{size: 2}}}}, retry: {{attempts: 2, server: {server}}}"
    scope = calls(policy, count, range(1, count // 2 + 1, 2))
    assert scope.attempts["refused"] > 0 and scope.unsuccessful_count == 0


def test_each_of_many_servers_is_tried_once() -> None:
    scope = calls("balance: random, retry: {attempts: 160, server: once, backoff: none}", 150, range(1, 151))
    assert scope.attempts["refused"] == 150 * scope.total.offered


@pytest.mark.parametrize("balance", ["ring_hash", "maglev"])
def test_a_hash_balancer_does_not_reuse_the_table_of_another_retry(balance: str) -> None:
    assert calls(f"balance: {balance}, retry: {{attempts: 3, server: untried}}", 5, [1, 2]).unsuccessful_count == 0
