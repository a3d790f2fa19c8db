"""Splitting into services adds a few milliseconds without faults, and multiplies the impact of a dead node."""

import pytest

from sim.core.statistics import mean_estimate
from tests.validation.gallery.gallery import longer_s, mean_of, results

SHORTER = ("run.duration=80s", "run.warmup=10s", "run.record=all")
BALANCED = ("traffic.shoppers.balance=power_of_two", "defaults.calls.balance=power_of_two")
DEAD_S = (60.5, 69.0)
"""Requests of this time met the node dead, and had no time to see it return."""


@pytest.mark.slow
@pytest.mark.parametrize("variant, tries", [("monolith", 1), ("microservices", 4)])
def test_a_quarter_of_the_first_tries_is_delayed(variant: str, tries: int) -> None:
    rows = results("quickstart", 4, *SHORTER).requests()
    rows = rows[(rows["variant"] == variant) & rows["intended_s"].between(*DEAD_S)]
    delayed = ~((rows["outcome"] == "ok") & (rows["latency_s"] < 0.2))
    estimate = mean_estimate(list(delayed.groupby(rows["replication"]).mean()))
    assert estimate.value == pytest.approx(1 - 0.75**tries, abs=0.02)


def test_the_calls_cost_some_milliseconds() -> None:
    longer = longer_s(results("quickstart", 4, *SHORTER), "microservices", "monolith", "shoppers", 0.5)
    assert longer.low > 2e-3
    assert longer.high < 6e-3


def test_without_a_crash_only_the_calls_remain() -> None:
    ran = results("quickstart", 2, "failures=null", "run.duration=30s", "run.warmup=5s")
    assert all(ran._estimates(variant, "shoppers")["answered_share"].value > 0.9999 for variant in ran.variants)
    longer = longer_s(ran, "microservices", "monolith", "shoppers", 0.99)
    assert 0 < longer.value < 10e-3


@pytest.mark.slow
def test_least_outstanding_callers_hardly_lose_a_request() -> None:
    ran = results("quickstart", 4, *SHORTER[:2], *BALANCED)
    assert all(ran._estimates(variant, "shoppers")["answered_share"].value > 0.999 for variant in ran.variants)
    assert mean_of(ran, "monolith", "shoppers", 0.99) < 0.1
    assert 0.2 < mean_of(ran, "microservices", "shoppers", 0.99) < 0.5
