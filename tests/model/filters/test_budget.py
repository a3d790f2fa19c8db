"""Envoy's retry budget: the rule of `RetryBudgetImpl::max`, and what counts as a retry (`RetryStateImpl`)."""

from collections.abc import Iterator
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from sim.core.traffic import Trace
from sim.engine import Run, Simulation
from sim.kernel.state.codes import ERROR
from sim.model.filters.budget import RetryBudget
from sim.scenario import load_text
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick

SCENARIO = """
scenario: s
run: {duration: 9s, warmup: 0s, drain: 30s, replications: 1}
services:
  shop: {instances: 2, steps: [{call: db}], calls: {db: HOW}}
  db: {steps: [{io: exponential(30ms)}, {fail: 30%}]}
  failing: {steps: [{io: 1s}, {fail: 100%}]}
traffic:
  user: {to: failing, arrivals: constant(1/s), retry: RETRY}
"""
RETRY = "{attempts: 2, backoff: {initial: 10ms, jitter: none}, budget: envoy}"
WAIT_S = 0.01


def check_the_rule() -> None:
    """At most 20 % of the active requests, rounded down; 3 in any case."""
    client = SimpleNamespace(share=0.2, at_least=3)
    for active, most in ((0, 3), (15, 3), (19, 3), (20, 4), (99, 19), (100, 20)):
        assert RetryBudget.next_attempt(client, ERROR, WAIT_S, active, most - 1) == WAIT_S, active
        assert RetryBudget.next_attempt(client, ERROR, WAIT_S, active, most) < 0.0, active


def test_a_fifth_of_the_active_requests_may_be_retries() -> None:
    check_the_rule()


@pytest.mark.parametrize(
    "right, wrong",
    [("retrying < ", "retrying <= "), ("max(", "min("), ("int(client.share * active)", "active")],
)
def test_a_mutant_is_caught(right: str, wrong: str) -> None:
    with (
        planted(Mutant("sim.model.filters.budget", "is_within_budget", right, wrong)),
        pytest.raises(AssertionError),
    ):
        check_the_rule()


def run(times_s: Any, how: str = "{}", retry: str = RETRY, to: str = "failing", more: str = "") -> tuple[Run, Any, int]:
    """A run with requests at these times, the clients' channels at its end, and the most retries at one time."""
    text = SCENARIO.replace("HOW", how).replace("RETRY", retry).replace("to: failing", f"to: {to}") + more
    model = load_text(text, "s.yaml").resolve("baseline")
    user = replace(model.sources[0], arrivals=Trace(np.asarray(times_s)))
    simulation = Simulation(replace(model, sources=(user,)))
    channels, most = simulation.tables.state["channel"], [0]
    channels = channels[: np.count_nonzero(channels["words"])]

    def look() -> Iterator[Any]:
        while True:
            yield simulation.env.timeout(0.005)
            most.append(int(channels["retrying"].max()))

    simulation.env.process(look())
    return simulation.run(), channels, max(most)


def test_retries_count_from_the_decision_on() -> None:
    """100 requests fail at one time. After k failures 100 - k are active: the 16th retry is the last one allowed, since
    15 < 84 / 5 and 16 = ⌊83 / 5⌋. All of them wait for their back-off at that time."""
    ran, _, most = run(np.zeros(100))
    assert ran.scope("source", "user").attempts["started"] == 116
    assert most == 16


def test_nothing_is_limited_without_a_budget() -> None:
    ran, _, _ = run(np.zeros(100), retry=RETRY.replace("budget: envoy", "budget: none"))
    assert ran.scope("source", "user").attempts["started"] == 200


@pytest.mark.parametrize("more", ["", "failures: {dies: {at: 1s, crash: shop-1, for: 100ms}}\n"])
def test_every_retry_is_released_from_the_budget(more: str) -> None:
    """Whether it was answered, its call's deadline came in the back-off, or its client died."""
    how = "{timeout: 40ms, deadline: 90ms, retry: {attempts: 5, backoff: {initial: 50ms}, budget: envoy}}"
    times_s = np.append(np.linspace(0.0, 2.0, 2000), 8.0)
    _, channels, most = run(times_s, how, "{attempts: 3}", "shop", more)
    assert most > 10
    assert not channels["active"].any()
    assert not channels["retrying"].any()
