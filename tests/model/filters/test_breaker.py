"""resilience4j's circuit breaker, sentence by sentence of its source (2.4: `CircuitBreakerStateMachine`)."""

from collections.abc import Callable
from types import SimpleNamespace

import pytest

from sim.engine import simulate
from sim.kernel.state.codes import CANCELLED, ERROR, OK
from sim.model.filters import SEND
from sim.model.filters.breaker import SLOTS, Resilience4j
from sim.scenario import load_text
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick


class Breaker:
    """A breaker with its defaults, or other values."""

    def __init__(self, **values: float) -> None:
        state = {
            name: [0] * SLOTS if word.startswith(str(SLOTS)) else 0 for name, word in Resilience4j.client_state.items()
        }
        defaults = {name: rule.default for name, rule in Resilience4j.parameters.items()}
        self.client = SimpleNamespace(**state | defaults | values)

    def lets_pass(self, now: float) -> bool:
        """Asks for a permission, and uses it."""
        if Resilience4j.admit(self.client, now) != SEND:
            return False
        Resilience4j.on_send(self.client)
        return True

    def answers(self, count: int, outcome: int = OK, now: float = 0.0, took_s: float = 0.0) -> None:
        for _ in range(count):
            Resilience4j.on_response(self.client, now, now - took_s, outcome)

    def opened(self, now: float = 0.0) -> Breaker:
        self.answers(100, ERROR, now)
        assert not self.lets_pass(now)
        return self


def check_it_judges_a_hundred_calls() -> None:
    breaker = Breaker()
    breaker.answers(99, ERROR)
    assert breaker.lets_pass(0.0)
    breaker.answers(1, ERROR)
    assert not breaker.lets_pass(0.0)


def check_the_window_slides() -> None:
    """Half of the last hundred have to fail, whatever happened before."""
    breaker = Breaker()
    breaker.answers(49, ERROR)
    breaker.answers(1000)
    breaker.answers(49, ERROR)
    assert breaker.lets_pass(0.0)
    breaker.answers(1, ERROR)
    assert not breaker.lets_pass(0.0)


def check_only_slower_calls_are_slow() -> None:
    breaker = Breaker(slow_after=1.0, slow_calls=0.3)
    breaker.answers(100, took_s=1.0)
    assert breaker.lets_pass(0.0)
    breaker.answers(30, took_s=1.001)
    assert not breaker.lets_pass(0.0)


def check_ten_trials_after_a_minute() -> None:
    """It is half-open after the minute, not at its end. The rest is refused until ten have been answered."""
    breaker = Breaker().opened()
    assert not breaker.lets_pass(60.0)
    assert [breaker.lets_pass(60.1) for _ in range(12)] == [True] * 10 + [False] * 2
    breaker.answers(9, now=61.0)
    assert not breaker.lets_pass(61.0)
    breaker.answers(1, now=61.0)
    assert breaker.lets_pass(61.0)


def check_half_of_the_trials_open_it_again() -> None:
    breaker = Breaker().opened()
    assert breaker.lets_pass(60.1)
    breaker.answers(5, OK, 61.0)
    breaker.answers(5, ERROR, 61.0)
    assert not breaker.lets_pass(121.0)
    assert breaker.lets_pass(121.1)


def check_the_minimum_holds_for_trials_too() -> None:
    breaker = Breaker(minimum=5).opened()
    assert breaker.lets_pass(60.1)
    breaker.answers(5, OK, 61.0)
    assert all(breaker.lets_pass(61.0) for _ in range(20))


def check_it_forgets_the_trials_when_it_closes() -> None:
    """All of ten calls fail then, and not only half of twenty."""
    breaker = Breaker(window=20, minimum=10, failures=0.6).opened()
    assert breaker.lets_pass(60.1)
    breaker.answers(10, OK, 61.0)
    assert breaker.lets_pass(61.0)
    breaker.answers(10, ERROR, 62.0)
    assert not breaker.lets_pass(62.0)


def check_late_answers_count_as_trials() -> None:
    """Calls that left before it opened fail after it has become half-open; no trial has been answered yet."""
    breaker = Breaker().opened()
    assert breaker.lets_pass(60.1)
    breaker.answers(10, ERROR, 60.2, took_s=70.0)
    assert not breaker.lets_pass(61.0)


def check_a_cancelled_trial_gives_its_permission_back() -> None:
    breaker = Breaker().opened()
    assert [breaker.lets_pass(60.1) for _ in range(11)] == [True] * 10 + [False]
    breaker.answers(1, CANCELLED, 60.2)
    assert [breaker.lets_pass(60.3) for _ in range(2)] == [True, False]


def check_it_waits_for_trials_only_so_long() -> None:
    """No trial is answered within 5 s. It opens then, refuses for a minute more, and ignores late answers. Without a
    limit it waits for ever (`maxWaitDurationInHalfOpenState`)."""
    patient, hasty = Breaker().opened(), Breaker(trials_for=5.0).opened()
    for breaker in (patient, hasty):
        assert [breaker.lets_pass(61.0) for _ in range(11)] == [True] * 10 + [False]
    hasty.answers(10, OK, 66.0)
    assert [hasty.lets_pass(now) for now in (66.0, 126.0, 126.1)] == [False, False, True]
    assert not patient.lets_pass(1000.0)


def check_seconds_leave_as_a_whole() -> None:
    """With a window of ten seconds, the failures of second 0 count until second 9 ends."""
    for now, is_open in ((9.9, True), (10.0, False)):
        breaker = Breaker(seconds=10, minimum=60)
        breaker.answers(50, ERROR, 0.9)
        breaker.answers(50, OK, now)
        assert breaker.lets_pass(now) != is_open


CHECKS = [check for name, check in list(globals().items()) if name.startswith("check_")]


@pytest.mark.parametrize("check", CHECKS)
def test_rules(check: Callable[[], None]) -> None:
    check()


MUTANTS = [
    ("record_outcome", "client.calls < ", "client.calls <= ", check_it_judges_a_hundred_calls),
    ("record_outcome", "client.failed -= client.failed_in[slot]", "pass", check_the_window_slides),
    ("record_outcome", "> client.slow_after", ">= client.slow_after", check_only_slower_calls_are_slow),
    ("Resilience4j.admit", "now > client.open_until", "now >= client.open_until", check_ten_trials_after_a_minute),
    ("record_outcome", ">= client.failures", "> client.failures", check_half_of_the_trials_open_it_again),
    ("record_outcome", "min(client.minimum, size)", "size", check_the_minimum_holds_for_trials_too),
    (
        "record_outcome",
        "clear_window(client, now)",
        "pass",
        check_it_forgets_the_trials_when_it_closes,
    ),
    ("record_outcome", "if client.state == OPEN:", "if client.state != CLOSED:", check_late_answers_count_as_trials),
    ("record_outcome", "client.permits += 1", "pass", check_a_cancelled_trial_gives_its_permission_back),
    ("record_outcome", "expire_half_open(client, now)", "pass", check_it_waits_for_trials_only_so_long),
    ("record_outcome", "newest - size", "newest", check_seconds_leave_as_a_whole),
]


@pytest.mark.parametrize("function, right, wrong, check", MUTANTS)
def test_mutants_are_caught(function: str, right: str, wrong: str, check: Callable[[], None]) -> None:
    mutant = Mutant("sim.model.filters.breaker", function, right, wrong)
    with planted(mutant), pytest.raises(AssertionError):
        check()


SCENARIO = """
scenario: s
run: {duration: 25s, warmup: 0s, drain: 1s, replications: 1}
services:
  api: {instances: 2, io: 10ms}
traffic:
  user:
    to: api
    arrivals: constant(100/s)
    breaker: {resilience4j: {window: 20, open_for: 4s}}
failures:
  dies: {at: 4995ms, crash: [api-1, api-2], for: 10s}
"""


def test_each_client_learns_from_its_own_calls() -> None:
    """At 5 s one call is reset, and later ones are refused. After 10 failures among 20 the breaker opens. Ten trials at
    9.1 s and ten at 13.2 s fail too. Those at 17.3 s succeed."""
    attempts = simulate(load_text(SCENARIO, "s.yaml").resolve("baseline")).scope("source", "user").attempts
    assert (attempts["reset"], attempts["refused"]) == (1, 29)
    assert attempts["shed"] == pytest.approx(1200, abs=35)
