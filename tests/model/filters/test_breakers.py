"""Breakers of Polly 8.7, gobreaker 2.4 and Hystrix 1.5, rule by rule of their sources."""

from collections.abc import Callable

import pytest

from sim.engine import simulate
from sim.kernel.state.codes import CANCELLED, ERROR
from sim.model.filters.gobreaker import Gobreaker
from sim.model.filters.hystrix import Hystrix
from sim.model.filters.polly import PollyBreaker
from sim.scenario import load_text
from tests.model.filters.by_hand import ByHand
from tests.validation.reference.kernel_mutants import Mutant, planted


def check_polly_needs_a_hundred_calls_and_a_tenth_of_failures() -> None:
    """A success never opens it, whatever the share."""
    polly = ByHand(PollyBreaker)
    polly.fails(50)
    polly.answers(50)
    assert polly.lets_pass(0.0)
    polly.fails(1)
    assert not polly.lets_pass(0.0)
    for failed, is_open in ((10, True), (9, False)):
        polly = ByHand(PollyBreaker)
        polly.answers(100 - failed)
        polly.fails(failed)
        assert polly.lets_pass(0.0) != is_open


def check_polly_forgets_a_tenth_of_its_window_at_a_time() -> None:
    """Calls of seconds 0 to 2.9 leave 30 s after the first of them."""
    for now, is_open in ((29.9, True), (30.0, False)):
        polly = ByHand(PollyBreaker)
        polly.fails(60, 0.0)
        polly.fails(39, 2.9)
        polly.fails(1, now)
        assert polly.lets_pass(now) != is_open


def check_polly_lets_one_call_pass_after_five_seconds() -> None:
    polly = ByHand(PollyBreaker)
    polly.fails(100)
    assert [polly.lets_pass(now) for now in (4.9, 5.0, 5.0, 500.0)] == [False, True, False, False]
    polly.fails(1, 500.0)
    assert [polly.lets_pass(now) for now in (504.9, 505.0)] == [False, True]
    polly.answers(1, now=506.0)
    polly.fails(99, 506.0)
    assert polly.lets_pass(506.0)


def check_late_and_cancelled_calls_close_polly() -> None:
    for outcome in (0, CANCELLED):
        polly = ByHand(PollyBreaker)
        polly.fails(100)
        assert polly.lets_pass(5.0)
        polly.answers(1, outcome, now=5.1, started=0.0)
        assert polly.lets_pass(5.1)


def check_gobreaker_opens_at_the_sixth_failure_in_a_row() -> None:
    breaker = ByHand(Gobreaker)
    breaker.fails(5)
    breaker.answers(1)
    breaker.fails(5)
    assert breaker.lets_pass(0.0)
    breaker.fails(1)
    assert [breaker.lets_pass(now) for now in (0.0, 60.0, 60.1, 60.1, 500.0)] == [False, False, True, False, False]


def check_one_trial_decides_for_gobreaker() -> None:
    for outcome, passes in ((0, True), (ERROR, False), (CANCELLED, False)):
        breaker = ByHand(Gobreaker)
        breaker.fails(6)
        assert breaker.lets_pass(60.1)
        breaker.answers(1, outcome, now=61.0)
        assert breaker.lets_pass(61.0) == passes
        assert breaker.lets_pass(121.1)


def check_gobreaker_ignores_answers_of_an_older_generation() -> None:
    breaker = ByHand(Gobreaker, trials=2)
    breaker.fails(6)
    assert [breaker.lets_pass(60.1) for _ in range(3)] == [True, True, False]
    breaker.answers(9, ERROR, now=61.0, started=0.0)
    breaker.answers(9, now=61.0, started=0.0)
    assert not breaker.lets_pass(61.0)
    breaker.answers(1, now=61.0, started=60.1)
    assert not breaker.lets_pass(61.0)
    breaker.answers(1, now=61.0, started=60.1)
    breaker.fails(5, 61.0)
    assert breaker.lets_pass(61.0)


def check_hystrix_looks_twice_a_second() -> None:
    """Half of at least 20 calls have failed; it sees that at its next look."""
    hystrix = ByHand(Hystrix)
    assert hystrix.lets_pass(0.0)
    hystrix.answers(10, now=0.1)
    hystrix.fails(9, 0.1)
    assert hystrix.lets_pass(0.5)
    hystrix.fails(1, 0.6)
    assert [hystrix.lets_pass(now) for now in (0.99, 1.0, 6.0, 6.1, 6.1, 99.0)] == [
        True,
        False,
        False,
        True,
        False,
        False,
    ]


def check_hystrix_forgets_after_ten_seconds() -> None:
    """The calls of the first half second leave with the look at 10.5 s."""
    for now, is_open in ((9.9, True), (10.1, False)):
        hystrix = ByHand(Hystrix)
        assert hystrix.lets_pass(0.0)
        hystrix.fails(10, 0.1)
        hystrix.fails(10, now)
        assert hystrix.lets_pass(now + 0.5) != is_open


def check_hystrix_begins_anew_when_it_closes() -> None:
    hystrix = ByHand(Hystrix)
    assert hystrix.lets_pass(0.0)
    hystrix.fails(30, 0.1)
    assert [hystrix.lets_pass(now) for now in (0.6, 5.6)] == [False, True]
    hystrix.answers(1, CANCELLED, now=6.0)
    assert [hystrix.lets_pass(now) for now in (10.9, 11.1)] == [False, True]
    hystrix.answers(1, now=12.0)
    hystrix.fails(18, 12.0)
    assert hystrix.lets_pass(13.0)
    hystrix.fails(1, 13.0)
    assert not hystrix.lets_pass(13.6)


CHECKS = [check for name, check in list(globals().items()) if name.startswith("check_")]


@pytest.mark.parametrize("check", CHECKS)
def test_rules(check: Callable[[], None]) -> None:
    check()


MUTANTS = [
    ("polly", "record_outcome", "is_failed and calls >=", "is_failed and calls >", CHECKS[0]),
    ("polly", "record_outcome", "if is_failed and", "if", CHECKS[0]),
    ("polly", "record_outcome", "now - client.began[slot] < client.window", "True", CHECKS[1]),
    ("polly", "PollyBreaker.admit", "now >= client.open_until", "now > client.open_until", CHECKS[2]),
    ("polly", "record_outcome", "(OK, CANCELLED)", "(OK,)", CHECKS[3]),
    ("gobreaker", "record_outcome", "client.in_a_row > client", "client.in_a_row >= client", CHECKS[4]),
    ("gobreaker", "record_outcome", "OPEN if is_failed else CLOSED", "CLOSED", CHECKS[5]),
    ("gobreaker", "record_outcome", "started < client.since or", "", CHECKS[6]),
    ("hystrix", "run_health_checks", "client.next <= now and", "", CHECKS[7]),
    ("hystrix", "run_health_checks", "- client.calls_in[slot]", "", CHECKS[8]),
    ("hystrix", "record_outcome", "client.calls = client.failed = ", "", CHECKS[9]),
]


@pytest.mark.parametrize("module, function, right, wrong, check", MUTANTS)
def test_mutants_are_caught(module: str, function: str, right: str, wrong: str, check: Callable[[], None]) -> None:
    with planted(Mutant(f"sim.model.filters.{module}", function, right, wrong)), pytest.raises(AssertionError):
        check()


SCENARIO = """
scenario: s
run: {duration: 5s, warmup: 0s, drain: 1s, replications: 1}
services:
  api: {instances: 2, io: 1s}
traffic:
  user:
    to: api
    arrivals: constant(20/s)
    breaker: {BREAKER: {VALUES open_for: 1min}}
    limit: {fixed: {concurrent: 2}}
"""


@pytest.mark.parametrize(
    "breaker, values",
    [("gobreaker", ""), ("polly", "minimum: 10,"), ("hystrix", "minimum: 10,"), ("resilience4j", "window: 10,")],
)
def test_a_call_rejected_by_a_limit_counts_as_a_failure_for_the_breaker(breaker: str, values: str) -> None:
    """Two calls are under way for the first second. 18 others are refused, and that opens the breaker."""
    model = load_text(SCENARIO.replace("BREAKER", breaker).replace("VALUES", values), "s.yaml").resolve("baseline")
    assert simulate(model).scope("source", "user").attempts["ok"] == 2
