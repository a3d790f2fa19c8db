"""Scheduled arrivals: a fixed number per period, with uniform random delays as in systemd.timer(5)."""

import numpy as np
import pytest
from scipy import stats

from sim.core.errors import DsimError
from sim.core.traffic import Every
from sim.engine import simulate
from sim.scenario import load_text
from tests.core.traffic.arrivals import arrival_times
from tests.core.traffic.cases import KEY
from tests.validation.reference.kernel_mutants import Mutant, planted


def test_rounds_begin_by_the_clock() -> None:
    assert arrival_times(Every(60.0, 2), KEY, until_s=130.0).tolist() == [60.0, 60.0, 120.0, 120.0]
    assert arrival_times(Every(60.0, at_s=5.0), KEY, until_s=130.0).tolist() == [5.0, 65.0, 125.0]


def test_each_job_is_late_by_a_uniform_time() -> None:
    """Then the k-th of n is Beta(k, n + 1 - k)."""
    rounds = arrival_times(Every(60.0, 5, 2.0), KEY, count=5 * 2000).reshape(2000, 5)
    late = (rounds - 60.0 * np.arange(1, 2001)[:, None]) / 2.0
    for k in range(1, 6):
        assert stats.kstest(late[:, k - 1], stats.beta(k, 6 - k).cdf).pvalue > 1e-3


@pytest.mark.parametrize("load", [0.1, 0.7, 1.0, 2.5])
def test_load_changes_the_size_of_rounds(load: float) -> None:
    arrivals = Every(10.0, 3, 1.0).scaled(load)
    count = len(arrival_times(arrivals, KEY, until_s=1005.0))
    assert count == round(300 * load) == pytest.approx(1005.0 * arrivals.mean_rate(1005.0))


def test_rounds_do_not_overlap() -> None:
    with pytest.raises(DsimError, match="at most the period"):
        Every(1.0, within_s=2.0)


def test_a_mutant_is_caught() -> None:
    mutant = Mutant("sim.core.traffic.every", "Every.lower", "d=self.within_s", "d=0.8 * self.within_s")
    with planted(mutant), pytest.raises(AssertionError):
        test_each_job_is_late_by_a_uniform_time()


def test_entries_cached_together_expire_together() -> None:
    """All 50 keys are asked for in the first seconds, and again after each `ttl`; in between the server has nothing."""
    text = """
scenario: s
run: {duration: 25s, warmup: 0s, window: 5s, replications: 1}
stores: {hot: {redis: {}}}
services:
  web: {steps: [{call: db}], calls: {db: {cache: {shared: {in: hot, ttl: 10s}}}}}
  db: {io: 1ms}
traffic: {users: {to: web, arrivals: constant(300/s), key: {uniform: 50}}}
"""
    windows = dict(simulate(load_text(text, "s.yaml").resolve("baseline")).windows.columns_of_kind("service"))
    assert windows["db"]["offered"][:5].tolist() == [50, 0, 50, 0, 50]
