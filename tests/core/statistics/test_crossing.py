"""The load at which an excess reaches 1, and its interval."""

import math

import numpy as np
import pytest

from sim.core.statistics.crossing import ObjectiveExcess, interpolate_crossing_load, max_load_meeting_objectives

pytestmark = pytest.mark.quick

LOADS = np.array([0.80, 0.88, 0.92, 1.0])
SERVED, LIMIT = 1.0, 50.0
TRUTH = SERVED - math.log(100.0) / LIMIT
"""Where 1 % of the requests of M/M/1 take longer than the limit."""


def mm1(loads: np.ndarray, luck: np.ndarray) -> ObjectiveExcess:
    """Shares of slow requests over 1 %; each replication has its own luck, the same at every load."""
    slow = np.exp(-(SERVED - loads[:, None] * luck) * LIMIT)
    return ObjectiveExcess(1e6 * slow / 0.01, np.full(slow.shape, 1e6))


def test_exact_for_mm1() -> None:
    found = max_load_meeting_objectives(LOADS, [mm1(LOADS, np.ones(5))])
    assert found.value == pytest.approx(TRUTH, rel=1e-9)


def test_the_condition_that_fails_first_counts() -> None:
    gentle = ObjectiveExcess(mm1(LOADS, np.ones(5)).amount / 2.0, mm1(LOADS, np.ones(5)).allowed)
    both = max_load_meeting_objectives(LOADS, [gentle, mm1(LOADS, np.ones(5))])
    assert both.value == pytest.approx(TRUTH, rel=1e-9)


def test_interval_covers_the_truth() -> None:
    """95 % of them; the bounds are those of 400 fair trials, at 1 in 1000."""
    draw = np.random.default_rng(5)
    loads = np.array([0.9, 0.915])
    hits = 0
    for _ in range(400):
        found = max_load_meeting_objectives(loads, [mm1(loads, 1.0 + 0.004 * draw.standard_normal(8))])
        hits += found.low <= TRUTH <= found.high
    assert 0.91 <= hits / 400 <= 0.985


def test_jump_is_known_to_its_neighbours_only() -> None:
    loads = np.array([0.9, 1.0])
    found = max_load_meeting_objectives(loads, [ObjectiveExcess(np.array([[0.0] * 4, [50.0] * 4]), np.ones((2, 4)))])
    assert (found.low, found.high) == (0.9, 1.0)


def test_the_first_of_several_crossings_counts() -> None:
    assert interpolate_crossing_load(np.arange(5.0), np.array([-1.0, 1.0, -1.0, 1.0, 2.0])) == 0.5


def test_the_line_is_extrapolated_beyond_the_measured_loads() -> None:
    assert interpolate_crossing_load(np.array([1.0, 2.0]), np.array([-3.0, -2.0])) == 4.0
    assert interpolate_crossing_load(np.array([1.0, 2.0]), np.array([-2.0, -3.0])) == math.inf


def test_one_replication_has_no_interval() -> None:
    found = max_load_meeting_objectives(LOADS, [mm1(LOADS, np.ones(1))])
    assert not found.has_interval and found.reason
