"""The quantile of a client's recent answers, against NumPy's."""

from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from sim.model.filters import response_times
from sim.model.filters.response_times import BINS, WINDOWS
from tests.validation.reference.kernel_mutants import Mutant, planted


def client() -> Any:
    return SimpleNamespace(window=0, times=[0] * (WINDOWS * BINS))


def check_quantiles() -> None:
    times, state = np.random.default_rng(1).lognormal(-5.0, 1.0, 20_000), client()
    for number, seconds in enumerate(times):
        response_times.record_response_time(state, 30.0 * number / len(times), seconds)
    for share in (0.5, 0.95, 0.98, 0.999):
        assert response_times.response_time_quantile(state, share, 100) == pytest.approx(
            np.quantile(times, share), rel=0.01
        )


def check_what_it_forgets() -> None:
    state = client()
    for _ in range(100):
        response_times.record_response_time(state, 5.0, 1.0)
    assert response_times.response_time_quantile(state, 0.5, 101) == 0.0
    for now, known in ((29.9, 101), (30.0, 2), (1000.0, 1)):
        response_times.record_response_time(state, now, 0.001)
        assert (
            response_times.response_time_quantile(state, 0.5, known)
            > 0.0
            == response_times.response_time_quantile(state, 0.5, known + 1)
        ), now
    assert response_times.response_time_quantile(state, 0.5, 1) == pytest.approx(0.001, rel=0.05)


def test_quantiles_are_within_one_percent() -> None:
    check_quantiles()


def test_old_responses_are_forgotten_and_too_few_give_no_quantile() -> None:
    check_what_it_forgets()


@pytest.mark.parametrize(
    "function, right, wrong, check",
    [
        ("response_time_quantile", "share * total", "0.5 * total", check_quantiles),
        ("response_time_quantile", " * min(rank / count, 1.0)", "", check_quantiles),
        ("record_response_time", "client.times[index] = 0", "pass", check_what_it_forgets),
        ("record_response_time", "window - WINDOWS", "window - 1", check_what_it_forgets),
    ],
)
def test_a_mutant_is_caught(function: str, right: str, wrong: str, check: Any) -> None:
    with planted(Mutant("sim.model.filters.response_times", function, right, wrong)), pytest.raises(AssertionError):
        check()
