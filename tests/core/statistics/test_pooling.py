"""Ratios of runs that differ in size are pooled, and their intervals cover the long-run ratio."""

import math

import numpy as np
import pytest

from sim.core.statistics import Averages, Shares, mean_estimate, ratio_estimate
from sim.core.statistics.pooling import pooled_estimate


def test_equal_weights_give_the_plain_mean_with_its_interval() -> None:
    assert pooled_estimate([0.1, 0.4, 0.3], [7, 7, 7]) == mean_estimate([0.1, 0.4, 0.3])


def test_the_interval_is_that_of_the_jackknife() -> None:
    hits, trials = [30, 41, 290, 75], [100, 120, 900, 200]
    found, expected = Shares(hits, trials).estimate(), ratio_estimate(hits, trials, "")
    assert (found.value, found.low, found.high) == pytest.approx((expected.value, expected.low, expected.high))


def test_a_run_without_items_does_not_count() -> None:
    found = Averages([math.nan, 2.0, 4.0], [0, 1, 3]).estimate()
    assert (found.value, found.reason) == (3.5, "measured in only 2 of 3 runs")
    assert math.isnan(Averages([math.nan], [0]).estimate().value)


def test_a_difference_is_that_of_the_pooled_values() -> None:
    base, other = Shares([50, 100, 20], [100, 1000, 50]), Shares([90, 100, 45], [100, 200, 300])
    assert other.difference_from(base).value == pytest.approx(other.estimate().value - base.estimate().value)
    assert base.difference_from(base).interval().half_width == 0.0


def test_intervals_cover_the_long_run_share_of_a_closed_loop() -> None:
    """Users send 10 times as many requests while they fail, and runs are down for 0 to 40 % of their time."""
    random, trials, runs = np.random.default_rng(1), 400, 20
    true_share = 10 * 0.2 / (10 * 0.2 + 0.8)
    pooled = plain = 0
    for down in random.uniform(0.0, 0.4, (trials, runs)):
        failed, requests = 10_000 * down, 10_000 * down + 1000 * (1.0 - down)
        by_size, by_run = pooled_estimate(failed / requests, requests), mean_estimate(failed / requests)
        pooled += by_size.low <= true_share <= by_size.high
        plain += by_run.low <= true_share <= by_run.high
    three_errors = 3 * math.sqrt(0.95 * 0.05 / trials)
    assert pooled / trials > 0.95 - three_errors > plain / trials
