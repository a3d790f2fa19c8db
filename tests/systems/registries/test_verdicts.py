"""Health verdicts match the counter in HAProxy's source code, for every sequence of probe results."""

from collections.abc import Iterator
from itertools import product

import pytest

from sim.systems.registries.probing import HealthState

RISE, FALL = 2, 3
TOP = RISE + FALL - 1
RESULTS = list(product((True, False), repeat=9))


def by_counter(health: int, results: tuple[bool, ...]) -> Iterator[bool]:
    """`process_chk_conn` in check.c of 2.6: a server is in while its counter is at least RISE."""
    for success in results:
        health = health + 1 if success else health - 1
        health = TOP if success and health >= RISE else 0 if not success and health < RISE else health
        yield health >= RISE


def agrees(verdict: HealthState, health: int, results: tuple[bool, ...]) -> bool:
    seen = []
    for result in results:
        before = verdict.is_healthy
        assert verdict.record_result(result) == (verdict.is_healthy != before)
        seen.append(verdict.is_healthy)
    return seen == list(by_counter(health, results))


def test_verdicts_follow_the_counter() -> None:
    """A server that is new to HAProxy begins at RISE."""
    for results in RESULTS:
        assert agrees(HealthState(RISE, FALL), TOP, results)
        assert agrees(HealthState(RISE, FALL, is_healthy=False), 0, results)
        assert agrees(HealthState.initial_state(RISE, FALL, is_healthy=True), RISE, results)


def test_mutant_whose_results_need_not_be_in_a_row(monkeypatch: pytest.MonkeyPatch) -> None:
    def saw(self: HealthState, success: bool) -> bool:
        self.contrary_results += success != self.is_healthy
        if self.contrary_results < (FALL if self.is_healthy else RISE):
            return False
        self.is_healthy, self.contrary_results = not self.is_healthy, 0
        return True

    monkeypatch.setattr(HealthState, "record_result", saw)
    assert not all(agrees(HealthState(RISE, FALL), TOP, results) for results in RESULTS)
