"""Distributions defined by percentiles or histogram buckets reproduce the given values."""

import math
from typing import Any

import numpy as np
import pytest

from sim.core.distributions import Buckets, Percentiles, draw_many
from sim.core.errors import ScenarioErrors
from sim.scenario import load_text
from tests.core.distributions.cases import KEY

DRAWS = 20_000
SCENARIO = "scenario: s\nservices: {api: {io: IO}}\ntraffic: {users: {to: api, arrivals: poisson(9/s)}}\n"


def law_of(text: str) -> Any:
    [form] = load_text(SCENARIO.replace("IO", text), "f.yaml").forms.values()
    return form.services["api"].io


@pytest.mark.parametrize(
    "points",
    [
        {"p50": 0.18, "p99": 1.9},
        {"p10": 1.0, "p50": 2.0, "p90": 2.5, "p99.9": 90.0},
        {"p50": 3.0, "p75": 3.0, "p99": 4.0},
    ],
)
def test_draws_meet_every_percentile(points: dict[str, float]) -> None:
    """The share at or below a point is binomial."""
    draws = draw_many(Percentiles.build(**points), KEY, DRAWS)
    for name, value in points.items():
        share = float(name[1:]) / 100
        below = np.mean(draws <= value * (1 + 1e-12))
        assert below >= share - 4.5 * math.sqrt(share * (1 - share) / DRAWS)
        if list(points.values()).count(value) == 1:
            assert below <= share + 4.5 * math.sqrt(share * (1 - share) / DRAWS)


def test_draws_meet_every_bucket() -> None:
    counts = ((0.1, 240.0), (0.5, 280.0), (1.0, 300.0), (math.inf, 300.0))
    draws = draw_many(Buckets.build(counts=counts), KEY, DRAWS)
    assert draws.max() <= 1.0
    for bound, count in counts[:2]:
        share = count / 300
        assert abs(np.mean(draws <= bound) - share) < 4.5 * math.sqrt(share * (1 - share) / DRAWS)


@pytest.mark.parametrize(
    "text, same",
    [
        ("{p50: 180ms, p99: 1.9s}", Percentiles.build(p50=0.18, p99=1.9)),
        ("{P50: 0.18 s, P99: 1900 millis}", Percentiles.build(p50=0.18, p99=1.9)),
        ("{percentiles: {p50: 180ms, p99: 1.9s}}", Percentiles.build(p50=0.18, p99=1.9)),
        ("{buckets: {0.1s: 24, 500ms: 28, inf: 30}}", Buckets.build(counts=((0.1, 24), (0.5, 28), (math.inf, 30)))),
        ("{buckets: {0.1: 24, 0.5: 28, +Inf: 30}}", Buckets.build(counts=((0.1, 24), (0.5, 28), (math.inf, 30)))),
    ],
)
def test_accepted_notations(text: str, same: Any) -> None:
    assert law_of(text) == same


@pytest.mark.parametrize(
    "text, sentence",
    [
        ("{p50: 180ms}", "must have at least two values, such as p50 and p99"),
        ("{p50: 180ms, p99: 90ms}", "has 90ms for p99, below 180ms for p50; percentiles must not decrease"),
        ("{p50: 180ms, p99: 2}", "io.p99: got 2, which has no unit; write 2ms or 2s"),
        (
            "{buckets: {0.1s: 24, 0.5s: 8, inf: 30}}",
            "io.buckets.0.5s: got 8; bucket bounds must rise, and counts must not fall",
        ),
        ("{buckets: {0.1s: 24, inf: 30}}", "must have values in at least two buckets with a finite bound"),
    ],
)
def test_invalid_input_is_rejected(text: str, sentence: str) -> None:
    with pytest.raises(ScenarioErrors, match=sentence):
        law_of(text)
