"""resilience4j's rate limiter (`AtomicRateLimiter`): worked examples."""

from collections.abc import Callable
from functools import partial

import numpy as np
import pytest

from sim.model.filters import SEND
from sim.model.filters.rate_limiter import Resilience4jRateLimiter
from tests.model.filters.by_hand import ByHand
from tests.model.filters.stories import WAYS, Told, client_of, plainly, simulated
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick

Tell = Callable[..., Told]
NAME = "resilience4j_rate@2.4"
TIMES_S = [0.01] * 6
OK_IN_THE_FIRST_TWO = [("ok", 100.0)] * 2 + [("ok", 190.0)] * 2


@pytest.fixture(autouse=True)
def periods_from_time_zero(monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace the random phase in the stories, whose times count from the start of a period."""
    monkeypatch.setattr(Resilience4jRateLimiter, "adapted", lambda params, *_: {**params, "begun": -1e-18})
    monkeypatch.setattr("tests.model.filters.stories.client_of", partial(client_of, begun=-1e-18))


def check_who_waits(told: Tell) -> None:
    """Two may start in each period of 100 ms. The last two would have to wait for 190 ms, and fail after 150 ms."""
    found = told(NAME, TIMES_S, calls=2, period=0.1, wait=0.15)
    assert found == [*OK_IN_THE_FIRST_TWO, *[("shed", 150.0)] * 2]


def check_the_third_period(told: Tell) -> None:
    found = told(NAME, TIMES_S, calls=2, period=0.1)
    assert found == [*OK_IN_THE_FIRST_TWO, *[("ok", 290.0)] * 2]


CHECKS = (check_who_waits, check_the_third_period)


@pytest.mark.parametrize("told", WAYS)
@pytest.mark.parametrize("check", CHECKS)
def test_rate_limiter(check: Callable[[Tell], None], told: Tell) -> None:
    check(told)


def test_its_defaults_limit_nothing() -> None:
    """50 calls every 500 ns: of a thousand calls at one moment the last starts 9.5 µs later."""
    found = simulated(NAME, [0.0] * 1000)
    assert {outcome for outcome, _ in found} == {"ok"}
    assert max(latency_ms for _, latency_ms in found) < 100.011


def test_instances_have_periods_of_their_own() -> None:
    """Each lets one call pass a second."""
    for number in range(4):
        client = ByHand(Resilience4jRateLimiter, calls=1, period=1.0)
        client.client_number, client.seed = number, np.uint64(number)
        assert client.ask("admit", now=0.0, waiting=0, waited_s=0.0) == SEND
        client.ask("on_send")
        wait_s = client.ask("admit", now=0.0, waiting=0, waited_s=0.0)
        assert 0.0 < wait_s < 1.0
        assert client.ask("admit", now=wait_s + 1e-8, waiting=0, waited_s=wait_s) == SEND


@pytest.mark.parametrize(
    "right, wrong, check",
    [
        ("waited_s >= client.wait", "False", check_who_waits),
        ("client.started < ", "client.started <= ", check_who_waits),
        ("client.number, client.started = number, 0", "pass", check_the_third_period),
    ],
)
def test_mutants_are_caught(right: str, wrong: str, check: Callable[[Tell], None]) -> None:
    mutant = Mutant("sim.model.filters.rate_limiter", "Resilience4jRateLimiter.admit", right, wrong)
    with planted(mutant), pytest.raises(AssertionError):
        check(plainly)
