"""Finagle's retry budget: `RetryBudget.apply` and the leaky `TokenBucket` under it."""

from types import SimpleNamespace
from typing import Any

import pytest

from sim.kernel.state.codes import ERROR
from sim.model.filters import NO_OTHER, SEND, UNDER_WAY
from sim.model.filters.budget_finagle import SLICES, FinagleBudget
from tests.validation.reference.kernel_mutants import Mutant, planted

WAIT_S = 0.01


def client(share: float, a_second: int) -> Any:
    return SimpleNamespace(share=share, a_second=a_second, live_for=10.0, newest=0, paid=[0] * SLICES)


def retries(state: Any, now: float) -> int:
    """How many retries the client may make at once."""
    count = 0
    while FinagleBudget.next_attempt(state, now, ERROR, WAIT_S) == WAIT_S:
        count += 1
    return count


def check_the_rule() -> None:
    """A retry costs 5,000 and a call pays 1,000: "for every 10 calls to deposit(), 1 retry" at 10 %."""
    new = client(0.2, 0)
    for _ in range(24):
        FinagleBudget.on_send(new, 0.5, 1)
        FinagleBudget.on_send(new, 0.5, 2)  # a retry pays nothing
    assert FinagleBudget.next_attempt(new, 0.5, UNDER_WAY, WAIT_S) == WAIT_S
    assert FinagleBudget.next_attempt(new, 0.5, ERROR, NO_OTHER) == NO_OTHER
    assert FinagleBudget.may_copy(new, 0.5) == SEND
    assert retries(new, 9.9) == 3
    FinagleBudget.on_send(new, 9.9, 1)
    assert retries(new, 9.95) == 1
    old = client(0.2, 0)
    for _ in range(50):
        FinagleBudget.on_send(old, 0.5, 1)
    assert retries(old, 10.0) == 0
    assert FinagleBudget.may_copy(old, 10.0) == NO_OTHER


def check_the_reserve() -> None:
    """10 a second for 10 s, also for a client that begins; costs are forgotten as payments are."""
    for share in (0.2, 0.0):
        new = client(share, 10)
        assert [retries(new, now) for now in (0.0, 5.0, 10.0, 200.0)] == [100, 0, 100, 100], share
    assert retries(client(0.0, 0), 0.0) == 0


def test_calls_pay_for_retries() -> None:
    check_the_rule()


def test_there_is_a_reserve() -> None:
    check_the_reserve()


@pytest.mark.parametrize(
    "function, right, wrong, check",
    [
        ("try_withdraw", "PAYMENT / client.share", "PAYMENT", check_the_rule),
        ("FinagleBudget.on_send", "attempt == 1 and ", "", check_the_rule),
        ("current_balance", "client.paid[client.newest % SLICES] = 0", "pass", check_the_reserve),
        ("try_withdraw", "reserve < cost", "reserve <= cost", check_the_reserve),
    ],
)
def test_a_mutant_is_caught(function: str, right: str, wrong: str, check: Any) -> None:
    with planted(Mutant("sim.model.filters.budget_finagle", function, right, wrong)), pytest.raises(AssertionError):
        check()
