"""Client-side bulkheads: which calls pass, wait or are rejected, in worked examples."""

from collections.abc import Callable
from typing import Any

import numpy as np
import pytest

from sim.model.filters import FILTERS, SEND, SHED, refuse
from tests.model.filters.stories import WAYS, Told, client_of, plainly, run, simulated
from tests.validation.reference.kernel_mutants import Mutant, planted
from tests.validation.swarm.lines import CONCURRENT

pytestmark = pytest.mark.quick

Tell = Callable[..., Told]
SHOP = """
scenario: s
run: {duration: 10s, warmup: 0s, drain: 30s, record: all, replications: 1}
services:
  shop: {instances: 1, endpoints: {a: [{call: db}], b: [{call: db}]}, calls: {db: HOW}}
  db: {instances: 2, steps: [{io: exponential(30ms)}]}
traffic:
  user: {to: {shop.a: 50%, shop.b: 50%}, arrivals: constant(1/s), deadline: 150ms, on_timeout: cancel}
"""


def check_the_line(told: Tell) -> None:
    """Two are under way until 100 and 110 ms. The next two take their places, and the fifth finds the queue full."""
    found = told("fixed", (0.0, 0.01, 0.02, 0.03, 0.04), concurrent=2, queue=2)
    assert found == [("ok", 100.0), ("ok", 100.0), ("ok", 180.0), ("ok", 180.0), ("shed", 0.0)]


def check_waits_end(told: Tell) -> None:
    """The third gives up after 50 ms, which leaves room for the fifth."""
    found = told("fixed", (0.0, 0.01, 0.02, 0.03, 0.075), concurrent=2, queue=2, wait=0.05)
    assert found == [("ok", 100.0), ("ok", 100.0), ("shed", 50.0), ("shed", 50.0), ("ok", 125.0)]


def check_nobody_overtakes(told: Tell) -> None:
    """Eight arrive at the moment at which the first ends. The second, which waits, is still the next."""
    found = told("fixed", (0.0, 0.05, *[0.1] * 8), concurrent=1, queue=9)
    assert found == [("ok", 100.0), ("ok", 150.0), *(("ok", 100.0 * n) for n in range(2, 10))]


def check_all_free_places_are_taken(told: Tell) -> None:
    """Two end at one moment, so the two that wait start at that moment."""
    found = told("fixed", (0.0, 0.0, 0.01, 0.01), concurrent=2, queue=2)
    assert found == [("ok", 100.0), ("ok", 100.0), ("ok", 190.0), ("ok", 190.0)]


CHECKS = (check_the_line, check_waits_end, check_nobody_overtakes, check_all_free_places_are_taken)


@pytest.mark.parametrize("told", WAYS)
@pytest.mark.parametrize("check", CHECKS)
def test_fixed(check: Any, told: Tell) -> None:
    check(told)


MUTANTS = (
    ("waiting == 0 and ", "", check_nobody_overtakes),
    ("under_way < ", "under_way <= ", check_the_line),
    ("waiting >= ", "waiting > ", check_the_line),
    ("waited_s >= longest_s", "False", check_waits_end),
)


@pytest.mark.parametrize("right, wrong, check", MUTANTS)
def test_mutants_are_caught(right: str, wrong: str, check: Any) -> None:
    with (
        planted(Mutant("sim.model.filters.bulkheads", "FixedBulkhead.admit", right, wrong)),
        pytest.raises(AssertionError),
    ):
        check(plainly)


@pytest.mark.parametrize("name, most", [("resilience4j@2.4", 25), ("hystrix@1.5", 10), ("polly@8.7", 1000)])
def test_defaults_of_libraries(name: str, most: int) -> None:
    """So many calls may be under way, and none waits."""
    kind, client = FILTERS["limit"][name], client_of(name)
    assert kind.admit(client, most - 1, 0, 0.0) == SEND
    assert kind.admit(client, most, 0, 0.0) == refuse(SHED)


def test_calls_wait_for_a_semaphore_up_to_the_maximum_wait() -> None:
    """Any number of them; one that would wait for longer fails."""
    found = plainly("resilience4j@2.4", (0.0, 0.01, 0.02, 0.03), concurrent=1, wait=0.15)
    assert found == [("ok", 100.0), ("ok", 190.0), ("shed", 150.0), ("shed", 150.0)]


def test_all_calls_to_a_service_share_a_limit() -> None:
    """Two endpoints of the shop call the database. With a limit for each, both calls would be under way at once."""
    rows, _ = run(SHOP.replace("HOW", "{limit: {fixed: {concurrent: 1}}}"), [0.0] * 20)
    assert rows.outcome.value_counts().to_dict() == {"error": 19, "ok": 1}


def test_nothing_waits_without_a_queue() -> None:
    assert simulated("fixed", (0.0, 0.05, 0.11), concurrent=1) == [("ok", 100.0), ("shed", 0.0), ("ok", 100.0)]


def test_a_deadline_ends_a_wait() -> None:
    """The second is under way when its time is up, the third in line; the fourth is asked at once."""
    found = simulated("fixed", (0.0, 0.01, 0.01, 0.12), "deadline: 150ms,", concurrent=1, queue=3)
    assert found == [("ok", 100.0), ("timeout", 150.0), ("timeout", 150.0), ("ok", 140.0)]


@pytest.mark.parametrize(
    "how, more",
    [
        ("retry: {attempts: 4, backoff: {initial: 5ms}}", "{dies: {at: 1s, crash: shop-1, for: 100ms}}"),
        ("on_timeout: cancel, deadline: 90ms, hedge: {after: 20ms}", "{dies: {at: 1s, crash: db-1, for: 100ms}}"),
    ],
)
def test_no_slot_is_leaked(how: str, more: str) -> None:
    """Whether attempts are answered, time out or are cancelled, and whether their client or their server dies."""
    text = SHOP.replace("HOW", f"{{timeout: 40ms, {how}, limit: {{fixed: {{concurrent: 5, queue: 9, wait: 50ms}}}}}}")
    rows, S = run(f"{text}failures: {more}\n", np.append(np.linspace(0.0, 2.0, 1000), 8.0))
    assert {"ok", "error"} <= {*rows.outcome}
    cell = next(cell for cell in S["cell"][:9] if S["arena"][cell["client"] + CONCURRENT] == 5)
    assert cell["out"] == cell["waiting"] == 0
