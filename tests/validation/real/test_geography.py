"""etcd's write latency by the position of its leader, and an origin's load behind Varnish (`measure_geography.py`)."""

import json

import pytest

from tests.validation.real.measure_geography import FORECAST, MEASURED, forecast


def assert_within_a_tenth(predicted: dict[str, dict[str, float]]) -> None:
    measured = json.loads(MEASURED.read_text("utf-8"))
    for quantity in ("write_p50_ms", "origin_requests"):
        assert predicted[quantity] == pytest.approx(measured[quantity], rel=0.1)


def test_the_forecast_that_was_written_first_holds() -> None:
    assert_within_a_tenth(json.loads(FORECAST.read_text("utf-8")))


def test_the_simulation_agrees_with_the_measurement() -> None:
    assert_within_a_tenth(forecast())
