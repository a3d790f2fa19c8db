"""Formatting of numbers for the terminal."""

import math

import pytest

from sim.core.numbers import Kind, format_estimate, format_quantity, format_range
from sim.core.statistics import Estimate, availability

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    "value, kind, text",
    [
        (0.00996, "time", "9.96 ms"),
        (1.2, "time", "1.20 s"),
        (4.2e-7, "time", "0.420 µs"),
        (0.9949, "share", "99.49 %"),
        (0.99975, "share", "99.975 %"),
        (0.4, "share", "40.0 %"),
        (4e-9, "share", "< 0.001 %"),
        (1.0 - 4e-9, "share", "> 99.999 %"),
        (1.0 - 1e-14, "share", "100 %"),
        (160.0, "rate", "160/s"),
        (89000.4, "count", "89,000"),
        (-3.25, "count", "−3.25"),
        (0.0, "time", "0 s"),
        (math.nan, "time", "–"),
        (math.inf, "time", "∞"),
    ],
)
def test_each_number_has_its_own_unit(value: float, kind: Kind, text: str) -> None:
    assert format_quantity(value, kind) == text


@pytest.mark.parametrize(
    "estimate, kind, text",
    [
        (Estimate(0.3134, 0.3048, 0.3220), "time", "313 ±9 ms"),
        (Estimate(0.0099561, 0.0099441, 0.0099681), "time", "9.96 ±0.01 ms"),
        (Estimate(0.99861, 0.99839, 0.99883), "share", "99.86 ±0.02 %"),
        (Estimate(0.53, 0.27, 0.79), "share", "53 ±26 %"),
        (Estimate(400.0, 399.9999, 400.0001), "rate", "400.0/s"),
        (Estimate(100.0, 100.0, 100.0), "rate", "100/s"),
        (Estimate(math.inf, 33.4, math.inf), "time", "> 33.4 s"),
        (Estimate(720.0, 33.4, math.inf), "time", "> 33.4 s"),
        (Estimate(0.5, reason="one run"), "time", "500 ms"),
    ],
)
def test_digits_end_where_the_interval_begins(estimate: Estimate, kind: Kind, text: str) -> None:
    assert format_estimate(estimate, kind) == text


def test_without_the_width_the_digits_stay() -> None:
    assert format_estimate(Estimate(0.3134, 0.3048, 0.3220), "time", spread=False) == "313 ms"


def test_zero_failures_are_shown_as_an_upper_bound() -> None:
    assert availability([5000, 5000], [5000, 5000]).low >= 0.9997
    assert format_estimate(availability([5000, 5000], [5000, 5000]), "share") == "> 99.97 %"
    assert availability([658], [658]).low == pytest.approx(0.995458, abs=1e-6)
    assert format_estimate(availability([658], [658]), "share") == "> 99.5 %"
    assert format_estimate(availability([0, 0], [500, 500]), "share") == "< 0.3 %"


@pytest.mark.parametrize(
    "low, high, kind, text",
    [
        (0.511, 0.532, "time", "511–532 ms"),
        (-0.532, -0.511, "time", "511–532 ms"),
        (-0.0012, 0.034, "time", "−1 to 34 ms"),
        (0.0164, 0.0176, "share", "1.6–1.8"),
        (15.0, 135.0, "rate", "15–135/s"),
    ],
)
def test_spans(low: float, high: float, kind: Kind, text: str) -> None:
    assert format_range(low, high, kind) == text
