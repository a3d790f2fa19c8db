"""Transfers against Linux's TCP (docs/reference/accuracy.md). `links/measure.py` has the method."""

import json
from pathlib import Path
from statistics import median

import pytest

from tests.validation.real.links.scenarios import simulate

DATA = Path(__file__).with_name("data")
RECORDED, FORECAST = (json.loads((DATA / name).read_text("utf-8")) for name in ("links.json", "links-forecast.json"))
SEEDS = range(1, 6)


def simulated(case, transport="ideal"):
    """Return each measure. Where losses or the choice of paths are random, it is the median of five runs."""
    is_random = any(link["loss"] for link in case["links"]) or len(case["links"]) > len(vertices(case))
    runs = [simulate(case, transport, seed) for seed in (SEEDS if is_random else SEEDS[:1])]
    return {name: median(run[name] for run in runs) for name in case["measures"]}


def vertices(case):
    return {link[end] for link in case["links"] for end in "ab"}


def ratios(cases, transport):
    """Return each simulated measure, divided by the median of the real runs."""
    return [
        value / median(case["truth"][name]["cubic"])
        for case in cases.values()
        for name, value in simulated(case, transport).items()
    ]


@pytest.mark.slow
def test_most_recorded_measures_are_within_20_percent_and_none_is_off_by_a_factor_of_two():
    found = ratios(RECORDED["cases"], "ideal")
    assert len(found) == 54
    assert sum(abs(ratio - 1.0) <= 0.2 for ratio in found) >= 40
    assert min(found) > 0.5 and max(found) < 2.0


@pytest.mark.parametrize("name", ["slow-start", "window-limit", "loss-1pc", "reroute", "after-timeout"])
def test_tcp_is_within_20_percent(name):
    assert ratios({name: RECORDED["cases"][name]}, "tcp") == pytest.approx([1.0], abs=0.2)


def test_incast_with_tcp_has_timeouts_but_does_not_collapse():
    [ratio] = ratios({"incast": RECORDED["cases"]["incast-shallow"]}, "tcp")
    assert 0.8 < ratio < 2.0


@pytest.mark.parametrize("name", FORECAST["cases"])
def test_no_error_is_larger_than_that_of_the_published_forecast(name):
    case = FORECAST["cases"][name]
    for measure, value in simulated(case).items():
        real = median(case["truth"][measure]["cubic"])
        assert abs(value - real) <= abs(case["forecast"][measure] - real) + 0.02 * real
