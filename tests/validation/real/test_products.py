"""Design questions with profiles, against real proxies and servers (docs/reference/accuracy.md)."""

import json
from pathlib import Path

import pytest

from tests.validation.real.products.scoring import (
    is_share_right,
    read_measurements,
    read_questions,
    real_verdict,
    simulate,
)

QUESTIONS, MEASURED = read_questions("questions.yaml"), read_measurements("products.json")
NEW_QUESTIONS, NEW_MEASURED = read_questions("new-questions.yaml"), read_measurements("new-products.json")
FORECAST = json.loads((Path(__file__).with_name("data") / "new-products-forecast.json").read_text("utf-8"))


@pytest.mark.slow
@pytest.mark.parametrize("name", MEASURED)
def test_the_verdict_and_the_failed_shares_are_those_of_the_real_programs(name):
    verdict, designs = simulate(QUESTIONS[name])
    real = MEASURED[name]["designs"]
    assert verdict == real_verdict(real)
    for design, runs in real.items():
        assert is_share_right(designs[design]["failed_pct"], runs["failed_pct"]), design


@pytest.mark.slow
@pytest.mark.parametrize("name", NEW_MEASURED)
def test_the_forecast_questions_are_still_answered_as_well(name):
    verdict, designs = simulate(NEW_QUESTIONS[name])
    assert verdict == FORECAST[name]["verdict"]
    for design, runs in NEW_MEASURED[name]["designs"].items():
        assert is_share_right(designs[design]["failed_pct"], runs["failed_pct"]), design


def test_the_published_score_of_the_forecasts():
    pairs = [(FORECAST[name], real["designs"]) for name, real in NEW_MEASURED.items()]
    assert sum(forecast["verdict"] == real_verdict(real) for forecast, real in pairs) == 7
    shares = [(one["designs"][design], runs) for one, real in pairs for design, runs in real.items()]
    assert sum(is_share_right(one["failed_pct"], runs["failed_pct"]) for one, runs in shares) == len(shares) == 16
