"""Redundant requests: the latency gain for the caller, and the extra load on the servers."""

import math

import numpy as np
import pytest

from sim.engine import simulate
from sim.scenario import load_text
from tests.validation.theory import closed_forms as law
from tests.validation.theory.estimate import Comparison, Replications, jackknife, ratio
from tests.validation.theory.simulate import EFFORTS, Effort, hold, model_of


@pytest.mark.parametrize("effort", EFFORTS)
def test_copies_of_a_request(effort: Effort) -> None:
    """Redundancy-d: copies at d of k servers, of which the first to end cancels the others (Gardner et al., Operations
    Research 65, 2017). Tied copies at two servers are one queue before both. And a copy after the median of exponential
    times, without a queue: the rest of a slow request ends twice as fast."""
    median = math.log(2.0)

    def claims(runs: Replications, table: Comparison) -> None:
        table.hold("copies at 2 of 2", runs.mean("both"), law.redundancy_time(0.8, 2, 2))
        table.hold("copies at 2 of 10", runs.mean("two_of_ten"), law.redundancy_time(0.8, 10, 2))
        table.hold("tied copies", runs.mean("tied"), 1.0 + law.mmc_wait(2, 0.8))
        table.hold("after the median", runs.mean("free"), 0.75)
        table.hold("after the median p99", runs.quantile("free", 0.99), (math.log(100.0) + median) / 2.0, tail=True)
        scopes = [run.scope("source", "free") for run in runs.runs]
        counts = [(scope.attempts["started"], scope.total.offered) for scope in scopes]
        table.hold("attempts a request", jackknife(counts, ratio), 1.5)

    hold(model_of("copies"), effort, claims).close()


FAN_OUT = """
scenario: fan_out
run: {duration: 1000s, warmup: 0s, drain: 10s}
services:
  page:
    steps: [{parallel: {times: TIMES, of: [{choose: [{weight: SLOW, steps: [{io: 1s}]}, {weight: 1, steps: []}]}]}}]
traffic: {users: {to: page, arrivals: poisson(1/s), slo: {latency: 500ms}}}
"""


@pytest.mark.parametrize("times, slow, pages", [(100, 0.01, 0.63397), (1000, 1e-4, 0.09517)])
def test_a_request_is_as_slow_as_its_slowest_part(times: int, slow: float, pages: float) -> None:
    """Dean & Barroso 2013: with 100 servers that are slow in one of 100 cases, 63 % of the requests are slow. With
    1,000 that are slow in one of 10,000, it is 10 %."""
    text = FAN_OUT.replace("TIMES", str(times)).replace("SLOW", f"{slow / (1.0 - slow):.9f}")
    users = simulate(load_text(text, "s.yaml").resolve("baseline")).scope("source", "users").cohort
    share = 1.0 - users.good / users.offered
    assert share == pytest.approx(pages, abs=4.0 * np.sqrt(pages * (1.0 - pages) / users.offered))
