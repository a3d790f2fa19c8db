"""Envoy's hedging at the per-try timeout (HedgePolicy in route_components.proto)."""

from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from sim.kernel.rpc.filters import AS_PLANNED
from sim.kernel.state.codes import ERROR, OK, RESET
from sim.model.filters import CANCEL_OTHERS, NO_OTHER, UNDER_WAY
from sim.model.filters.hedge_envoy import EnvoyHedge
from tests.model.filters.test_hedge import Told
from tests.validation.reference.kernel_mutants import Mutant, planted


def test_a_late_attempt_is_repeated_and_not_cancelled() -> None:
    """ "A retry will be issued without resetting the original request, leaving multiple requests in flight." """
    told = Told("hedge: {envoy: {after: 100ms}}", 0.099, 0.126, 5.0, to="silent")
    assert told.present == [1, 2, 2]
    assert told.attempts == {"started": 2, "ok": 1, "cancelled": 1}
    assert told.row["latency_s"] == pytest.approx(20.0)


def test_the_first_success_wins() -> None:
    """The first server needs 1 s, the second 10 ms, after a back-off of up to 25 ms."""
    told = Told("hedge: {envoy: {after: 100ms}}", 0.05, 0.2)
    assert told.present == [1, 0]
    assert 0.11 < told.row["latency_s"] < 0.135


def test_a_failure_before_the_timeout_is_retried() -> None:
    told = Told("hedge: {envoy: {after: 100ms, attempts: 3}}", to="failing")
    assert told.attempts == {"started": 3, "error": 3}
    assert 0.03 < told.row["latency_s"] < 0.105


def test_a_failure_after_the_timeout_is_ignored() -> None:
    """ "After per-try timeout, an error response would be discarded, as a retry in the form of a hedged request is
    already in progress." """
    told = Told("hedge: {envoy: {after: 100ms, attempts: 3}}", 0.29, 0.31, to="late")
    assert told.present == [3, 2]
    assert told.attempts == {"started": 3, "error": 3}
    assert 0.5 < told.row["latency_s"] < 0.575


def test_other_failures_end_the_call() -> None:
    told = Told("hedge: {envoy: {after: 5ms, on: [refused]}}", 0.036, to="failing")
    assert told.row["outcome"] == "error"
    assert told.row["latency_s"] == pytest.approx(0.01)


def check_the_rule() -> None:
    """What a call does that may make three attempts: the first was sent at 0 s."""
    client: Any = SimpleNamespace(after=0.1, attempts=3, on=1 << ERROR, max_s=0.0, was_late=0)

    def ended(outcome: int, now: float, sent: int, others: bool) -> float:
        EnvoyHedge.on_response(client, now, 0.0)
        with np.errstate(over="ignore"):
            return float(EnvoyHedge.next_attempt(client, sent, outcome, others, np.uint64(5)))

    assert EnvoyHedge.next_attempt(client, 1, UNDER_WAY, True, np.uint64(5)) == 0.1
    assert EnvoyHedge.next_attempt(client, 3, UNDER_WAY, True, np.uint64(5)) == AS_PLANNED
    assert 0.0 < ended(ERROR, 0.05, 1, False) < 0.025
    assert 0.0 < ended(ERROR, 0.05, 2, True) < 0.05
    assert ended(ERROR, 0.2, 2, True) == AS_PLANNED
    assert ended(ERROR, 0.2, 3, False) == NO_OTHER
    assert ended(OK, 0.2, 2, True) == ended(RESET, 0.2, 2, True) == CANCEL_OTHERS


def test_the_rule() -> None:
    check_the_rule()


@pytest.mark.parametrize(
    "function, right, wrong",
    [
        ("next_attempt", " and client.was_late", ""),
        ("next_attempt", "sent >= ", "sent > "),
        ("next_attempt", "AS_PLANNED if others else NO_OTHER", "NO_OTHER"),
        ("on_response", "now - started", "now - now"),
    ],
)
def test_a_mutant_is_caught(function: str, right: str, wrong: str) -> None:
    mutant = Mutant("sim.model.filters.hedge_envoy", f"EnvoyHedge.{function}", right, wrong)
    with planted(mutant), pytest.raises(AssertionError):
        check_the_rule()
