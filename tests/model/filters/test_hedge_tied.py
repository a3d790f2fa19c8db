"""Tied requests (Dean & Barroso, "The Tail at Scale", 2013): the copy that starts first cancels the other."""

from types import SimpleNamespace
from typing import Any

import pytest

from sim.kernel.state.codes import CANCELLED, OK, RESET
from sim.model.filters import NO_OTHER, UNDER_WAY
from sim.model.filters.hedge_tied import TiedRequests
from tests.model.filters.test_hedge import Told
from tests.validation.reference.kernel_mutants import Mutant, planted

NETWORK = "network: {same_zone: {latency: 0.5ms}}\n"


def served(told: Told) -> list[dict[str, int]]:
    """What became of the attempts at both servers."""
    scopes: list[Any] = [scope for scope in told.run.scopes if scope.name in ("workers-1", "workers-2")]
    return [{name: count for name, count in scope.total.outcomes.items() if count} for scope in scopes]


def test_an_idle_server_gets_the_cancellation_before_the_copy() -> None:
    """The first server begins at 0.5 ms, its message is at the other at 1 ms, and the copy at 1.5 ms."""
    told = Told("from: {zone: default}, hedge: tied", 0.1, to="workers", more=NETWORK)
    assert told.present == [1]
    assert served(told) == [{"ok": 1}, {"cancelled": 1}]
    assert told.attempts == {"started": 2, "ok": 1, "cancelled": 1}
    assert told.row["latency_s"] == pytest.approx(1.001)


def test_copies_that_leave_together_meet_two_idle_servers() -> None:
    """ "There is a brief window of one average network message delay where both servers may start executing" """
    told = Told("from: {zone: default}, hedge: {tied: {after: 0s}}", 0.1, to="workers", more=NETWORK)
    assert told.present == [2]


def test_the_copy_that_waits_is_dropped_when_the_other_begins() -> None:
    """Both servers are busy until 1 s and 1.5 s. The third request waits at both, and begins at the first."""
    told = Told("balance: round_robin, hedge: tied", 0.6, 1.2, 1.6, to="workers", at_s=(0.0, 0.5, 0.55))
    assert told.present == [4, 2, 1]
    assert list(told.rows["latency_s"]) == pytest.approx([1.0, 1.001, 1.45])
    assert served(told)[1] == {"ok": 1, "cancelled": 2}


def test_a_copy_leaves_again_if_the_one_that_had_begun_fails() -> None:
    """The first server dies at 0.5 s, when the other has long dropped its copy. The balancer tries that one again."""
    crash = "failures: {dies: {at: 500ms, crash: workers-1, for: 10s}}\n"
    told = Told("hedge: tied", 0.4, 0.6, to="workers", more=crash)
    assert told.present == [1, 1]
    assert told.attempts == {"started": 4, "reset": 1, "refused": 1, "cancelled": 1, "ok": 1}
    assert told.row["latency_s"] == pytest.approx(1.5)


def check_the_rule() -> None:
    client: Any = SimpleNamespace(after=0.001)
    asked = {
        (1, UNDER_WAY, False): 0.001,
        (2, UNDER_WAY, True): NO_OTHER,
        (2, CANCELLED, True): NO_OTHER,
        (2, CANCELLED, False): 0.0,
        (2, OK, True): NO_OTHER,
        (1, RESET, False): 0.0,
        (4, RESET, False): NO_OTHER,
    }
    for question, answer in asked.items():
        assert TiedRequests.next_attempt(client, *question) == answer, question


def test_the_rule() -> None:
    check_the_rule()


@pytest.mark.parametrize(
    "right, wrong", [(" or others", ""), ("sent == 1", "True"), ("sent >= MAX_ATTEMPTS", "sent >= 2")]
)
def test_a_mutant_is_caught(right: str, wrong: str) -> None:
    with (
        planted(Mutant("sim.model.filters.hedge_tied", "TiedRequests.next_attempt", right, wrong)),
        pytest.raises(AssertionError),
    ):
        check_the_rule()
