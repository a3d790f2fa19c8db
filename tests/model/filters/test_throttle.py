"""The client throttle of the SRE book: its formula, its window and its equilibrium."""

from types import SimpleNamespace

import numpy as np
import pytest

from sim.engine import simulate
from sim.model.filters import SEND
from sim.model.filters.throttle import SLOTS, AdaptiveThrottle, add_to_window
from sim.scenario import load_text
from tests.validation.reference.kernel_mutants import Mutant, planted

SCENARIO = """
scenario: s
run: {duration: 220s, warmup: 20s, drain: 1s, replications: 1}
services: {api: {concurrency: {threads: {workers: 1, queue: 20}}, io: 10ms}}
traffic: {user: {to: api, arrivals: poisson(400/s), limit: {adaptive_throttle: {k: K, window: 10s}}}}
"""


def client(requests: int = 0, accepts: int = 0) -> SimpleNamespace:
    slots = np.zeros(SLOTS, np.int64), np.zeros(SLOTS, np.int64)
    parts = dict(zip(("requests_in", "accepts_in"), slots, strict=True))
    one = SimpleNamespace(k=2.0, window=120.0, on=1, requests=0, accepts=0, head=0, **parts)
    add_to_window(one, 0.0, requests, accepts)
    return one


def check_the_formula() -> None:
    """100 requests, of which 30 were accepted: it refuses (100 - 2 · 30) / 101 = 39.6 % of the next ones."""
    with np.errstate(over="ignore"):
        answers = [AdaptiveThrottle.admit(client(100, 30), 0.0, np.uint64(seed)) for seed in range(4000)]
    refused = np.mean(np.array(answers) != SEND)
    assert refused == pytest.approx(40 / 101, abs=3.0 * (0.4 * 0.6 / 4000) ** 0.5)


def check_old_requests_are_forgotten() -> None:
    one = client(100, 30)
    add_to_window(one, 119.0, 1, 1)
    assert (one.requests, one.accepts) == (101, 31)
    add_to_window(one, 120.0, 0, 0)
    assert (one.requests, one.accepts) == (1, 1)


@pytest.mark.parametrize("check", [check_the_formula, check_old_requests_are_forgotten])
def test_its_rules(check: object) -> None:
    check()  # type: ignore[operator]


@pytest.mark.parametrize("k", [2.0, 1.1])
def test_an_overloaded_service_gets_k_requests_for_each_that_it_accepts(k: float) -> None:
    """A service that can do 100/s is asked for 400/s. At rest p = 1 - k · 100 / 400, so that k · 100/s are sent."""
    model = load_text(SCENARIO.replace("K", str(k)), "s.yaml").resolve("baseline")
    run = simulate(model)
    asked = run.scope("service", "api").cohort
    assert asked.offered / 200.0 == pytest.approx(k * asked.outcomes["ok"] / 200.0, rel=0.02)


@pytest.mark.parametrize(
    "right, wrong",
    [("client.k * client.accepts", "client.accepts"), ("client.requests + 1.0", "client.requests + 99.0")],
)
def test_mutants_are_caught(right: str, wrong: str) -> None:
    mutant = Mutant("sim.model.filters.throttle", "AdaptiveThrottle.admit", right, wrong)
    with planted(mutant), pytest.raises(AssertionError):
        check_the_formula()
