"""Envoy's circuit breakers: worked examples with known counts (`conn_pool_base.cc`, `RetryStateImpl`)."""

from collections import Counter
from collections.abc import Callable

import numpy as np
import pytest

from tests.model.filters.stories import SCENARIO, WAYS, Told, plainly, run
from tests.validation.reference.kernel_mutants import Mutant, planted

Tell = Callable[..., Told]
RETRY = "retry: {attempts: 2, backoff: {initial: 10ms, jitter: none}"


def check_connections_and_pending_requests(told: Tell) -> None:
    """1,024 requests have a connection, 1,024 wait for one, and the others fail at once."""
    assert Counter(told("envoy", [0.0] * 2050)) == {("ok", 100.0): 1024, ("ok", 200.0): 1024, ("shed", 0.0): 2}


def check_requests(told: Tell) -> None:
    """With HTTP/2 a connection has room for all. The 1,025th request under way fails, and does not wait."""
    assert Counter(told("envoy", [0.0] * 1026, streams=100)) == {("ok", 100.0): 1024, ("shed", 0.0): 2}


@pytest.mark.parametrize("told", WAYS)
@pytest.mark.parametrize("check", [check_connections_and_pending_requests, check_requests])
def test_limits(check: Callable[[Tell], None], told: Tell) -> None:
    check(told)


@pytest.mark.parametrize("count, budget, most", [(10, "", 3), (100, ", budget: envoy", 16)])
def test_retries(count: int, budget: str, most: int) -> None:
    """All requests fail at one time: the fourth retry at one time is not made. A budget replaces this limit; that it
    allows 16 for 100 requests is worked out in `test_budget`."""
    text = SCENARIO.replace("HOW", f"{RETRY}{budget}}}, limit: envoy").replace("io: 100ms", "io: 100ms, fail: 100%")
    rows, _ = run(text, np.zeros(count))
    assert rows.attempts.sum() - count == most


def test_copies_of_slow_requests_are_retries() -> None:
    """Ten requests are slow at one time, and three get a copy."""
    rows, _ = run(SCENARIO.replace("HOW", "hedge: {envoy: {after: 50ms}}, limit: envoy"), np.zeros(10))
    assert rows.attempts.sum() == 13


def test_rejected_requests_are_not_retried() -> None:
    text = SCENARIO.replace("HOW", f"{RETRY}}}, limit: {{envoy: {{connections: 1, pending: 1}}}}")
    rows, _ = run(text, [0.0, 0.0, 0.0, 0.5])
    assert [*zip(rows.outcome, rows.attempts, strict=True)] == [("ok", 1), ("ok", 1), ("shed", 1), ("ok", 1)]


@pytest.mark.parametrize(
    "right, wrong, check",
    [
        ("waiting < client.pending", "waiting <= client.pending", check_connections_and_pending_requests),
        ("under_way < client.requests", "True", check_requests),
    ],
)
def test_mutants_are_caught(right: str, wrong: str, check: Callable[[Tell], None]) -> None:
    with (
        planted(Mutant("sim.model.filters.envoy_limits", "EnvoyLimits.admit", right, wrong)),
        pytest.raises(AssertionError),
    ):
        check(plainly)
