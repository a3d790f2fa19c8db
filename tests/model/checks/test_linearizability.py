"""The linearizability search, checked against brute force on small histories and run alone on long ones."""

from collections.abc import Callable
from dataclasses import replace
from random import Random

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sim.model.checks import linearizability as module
from sim.model.checks.events import UNKNOWN, LockLease, Operation
from sim.model.checks.linearizability import LinearizableCheck, check_linearizability
from tests.model.checks.histories import locks, slowly_linearizable

SMALL = 6
Draw = Callable[[int, int], int]
"""Returns an integer between two bounds, inclusive."""


def small_history(draw: Draw) -> list[Operation]:
    """Up to three clients, each with one operation at a time; times are small integers, so that many fall together."""
    history = []
    for client in ("a", "b", "c"):
        now_s = draw(0, 3)
        for number in range(draw(0, SMALL // 2)):
            if len(history) == SMALL:
                break
            answer_s = now_s + draw(0, 4)
            operation = small_operation(draw, client, number, now_s)
            if draw(0, 3) == 0:
                history.append(replace(operation, output=UNKNOWN, returned_s=np.inf))
            else:
                history.append(replace(operation, returned_s=float(answer_s)))
            now_s = answer_s + draw(0, 2)
    return history


def small_operation(draw: Draw, client: str, number: int, now_s: int) -> Operation:
    name = ("acquire", "acquire", "renew", "release")[draw(0, 3)]
    lease = LockLease(f"{client}{draw(0, number)}", 3.0, float(now_s))
    answer = (draw(1, 3) if draw(0, 1) else None) if name == "acquire" else bool(draw(0, 1))
    return Operation(client, "x", name, lease, answer, float(now_s), float(now_s))


@st.composite
def small_histories(draw: st.DrawFn) -> list[Operation]:
    return small_history(lambda low, high: draw(st.integers(low, high)))


def agreed_verdict(history: list[Operation]) -> bool:
    expected = slowly_linearizable(history)
    assert check_linearizability(history).linearizable == expected, history
    return expected


@pytest.mark.slow
def test_the_search_agrees_with_brute_force() -> None:
    verdicts: set[bool] = set()

    @settings(max_examples=300, derandomize=True, database=None)
    @given(small_histories())
    def agree(history: list[Operation]) -> None:
        verdicts.add(agreed_verdict(history))

    agree()
    assert verdicts == {True, False}  # else the comparison shows nothing


@pytest.mark.slow
def test_the_search_agrees_with_brute_force_on_many_histories() -> None:
    """Other histories each time: a wrong reduction showed once in some thousands. Hypothesis would take far longer to
    generate them than the comparison takes."""
    random = Random()
    assert {agreed_verdict(small_history(random.randint)) for _ in range(10_000)} == {True, False}


def operation(
    kind: str, asked: object, answer: object, called_s: float, returned_s: float, client: str = ""
) -> Operation:
    return Operation(client or f"c{called_s}", "x", kind, asked, answer, called_s, returned_s)


class TestLeases:
    """A lease of 5 s, granted by a call at 0 s."""

    lease = LockLease("l1", 5.0, 0.0)
    grant = operation("acquire", lease, 1, 0.0, 0.5)

    def next_grant(self, called_s: float, token: int = 2) -> Operation:
        lease = LockLease(f"l{called_s}", 5.0, called_s)
        return operation("acquire", lease, token, called_s, called_s + 0.25)

    def test_handed_on_too_early(self) -> None:
        verdict = check_linearizability([self.grant, self.next_grant(4.0)])
        assert verdict.linearizable is False
        assert verdict.sentence == (
            "lock 'x' is not linearizable: acquire(l4.0) by c4.0 → 2, called 4 s, answered 4.25 s. No order of the 2 "
            "operations up to then allows this result; the possible results were held by l1 with token 1"
        )

    def test_handed_on_when_it_may_be_over(self) -> None:
        assert check_linearizability([self.grant, self.next_grant(4.9)]).linearizable is True  # answered after 5 s

    def test_a_renewal_counts_from_its_call(self) -> None:
        renewal = operation("renew", self.lease, True, 3.0, 4.5)
        assert check_linearizability([self.grant, renewal, self.next_grant(7.5)]).linearizable is False
        assert check_linearizability([self.grant, renewal, self.next_grant(8.0)]).linearizable is True

    def test_a_renewal_that_nobody_confirmed_promises_nothing(self) -> None:
        renewal = operation("renew", self.lease, UNKNOWN, 3.0, np.inf)
        assert check_linearizability([self.grant, renewal, self.next_grant(5.0)]).linearizable is True

    def test_it_may_be_handed_on_late(self) -> None:
        denied = operation("acquire", LockLease("l9", 5.0, 50.0), None, 50.0, 51.0)
        assert check_linearizability([self.grant, denied, self.next_grant(60.0)]).linearizable is True

    def test_released_and_then_denied(self) -> None:
        release = operation("release", self.lease, True, 1.0, 2.0)
        denied = operation("acquire", LockLease("l9", 5.0, 3.0), None, 3.0, 3.5)
        assert check_linearizability([self.grant, release, denied]).linearizable is False

    def test_a_token_that_is_not_larger(self) -> None:
        release = operation("release", self.lease, True, 1.0, 2.0)
        assert check_linearizability([self.grant, release, self.next_grant(3.0, token=1)]).linearizable is False

    def test_a_grant_that_was_not_heard_of_ends_too(self) -> None:
        lost = operation("acquire", LockLease("l0", 5.0, 0.0), UNKNOWN, 0.0, np.inf)
        denied = operation("acquire", LockLease("l9", 5.0, 1.0), None, 1.0, 1.5)
        assert check_linearizability([lost, denied, self.next_grant(6.0)]).linearizable is True
        assert check_linearizability([lost, denied, self.next_grant(2.0)]).linearizable is False


def test_long_histories_of_locks() -> None:
    assert check_linearizability(locks(1, 3000, 12, 0.1)).linearizable is True
    assert check_linearizability(locks(1, 3000, 12, 0.1, early_s=2.0)).linearizable is False


def test_a_search_that_is_too_long_says_so(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "CONFIGURATIONS_MAX", 100)
    verdict = check_linearizability(locks(1, 400, 8, 0.1))
    assert (
        verdict.linearizable is None
        and "the linearizability search reached its limit before it found a valid order" in verdict.sentence
    )


def test_the_check_reports_each_lock_that_fails() -> None:
    check = LinearizableCheck()
    for key in ("x", "y", "z"):
        for called_s in (0.0, 6.0 if key == "z" else 2.0):
            grant = operation(
                "acquire", LockLease(f"l{called_s}", 5.0, called_s), int(called_s) + 1, called_s, called_s + 1
            )
            check.observe(replace(grant, key=key))
    assert [sentence[:8] for sentence in check.violations()] == ["lock 'x'", "lock 'y'"]
