"""Runs are added until everything is decided, and no longer."""

from collections.abc import Sequence

import pytest

from sim.experiment import Results
from sim.experiment.checking import check_scenario, replications_to_decide
from sim.experiment.running.budget import Budget
from sim.scenario import Scenario, load_text
from tests.experiment import fakes

pytestmark = pytest.mark.quick

TEXT = """
scenario: fake
services: {api: {cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
variants: {base: {}, other: {services: {api: {cpu: 4ms}}}}
expect:
  - {variant: base, that: users.p99 < 1s}
  - {variant: other, that: users.p99 < 46ms}
"""


class Runner:
    """Makes runs with known latencies, and notes what it was asked for."""

    def __init__(self) -> None:
        self.asked: list[tuple[list[str], int]] = []

    def __call__(self, scenario: Scenario | None, variants: Sequence[str], replications: int) -> Results:
        self.asked.append((list(variants), replications))
        runs = [fakes.run(variant, n) for variant in variants for n in range(replications)]
        return Results({variant: fakes.outlined(variant) for variant in variants}, runs, 0.1)


def test_each_interim_analysis_doubles_the_runs_and_shares_the_error_rate() -> None:
    looks = list(Budget().interim_analyses())
    assert [size for size, _ in looks] == [5, 10, 20, 40, 80, 160]
    assert sum(1.0 - confidence for _, confidence in looks) == pytest.approx(0.05)
    assert [size for size, _ in Budget(replications=3).interim_analyses()] == [3]


def test_an_interim_analysis_that_would_take_too_long_is_not_started() -> None:
    assert len(list(Budget(seconds=1e-9).interim_analyses())) == 1


def test_only_what_is_undecided_is_run_again() -> None:
    run = Runner()
    checked = check_scenario(load_text(TEXT, "fake.yaml"), run, Budget(replications=20))
    assert [judged.status for judged in checked.judged] == ["holds", "undecided"]
    assert run.asked == [(["base", "other"], 5), (["other"], 10), (["other"], 20)]
    assert [judged.runs for judged in checked.judged] == [5, 20]


def test_a_comparison_ends_when_its_verdict_is_known() -> None:
    run = Runner()

    def enough(margin: float, most: int) -> int:
        return replications_to_decide(
            lambda replications: run(None, ["base", "other"], replications), margin, Budget(replications=most)
        )[0]

    assert (enough(0.9, 160), enough(1e-4, 10)) == (5, 10)
    assert [number for _, number in run.asked] == [5, 5, 10]
