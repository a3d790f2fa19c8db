"""The measured questions about dead machines and failing networks (failures/README.md)."""

import pytest

from tests.validation.real.failures.questions import QUESTIONS, forecast, real_means, score, scored_figures, verdict

KNOWN_MISSES = {("12-loss-grpc", "b", "p99_ms"), ("13-backlog", "b", "recovery_s")}


@pytest.mark.parametrize("question", QUESTIONS)
def test_the_verdict_and_the_figures_are_as_measured(question):
    simulated = forecast(question)
    assert verdict(simulated) == verdict(real_means(question))
    wrong = [figure for figure in scored_figures(question, simulated) if not figure.is_right]
    assert not [figure for figure in wrong if figure[:3] not in KNOWN_MISSES]


@pytest.mark.parametrize("sample, expected", [(1, (45, 56, 14)), (2, (27, 28, 8))])
def test_the_scores_of_the_first_forecasts(sample, expected):
    forecasts = {name: one["first_forecast"] for name, one in QUESTIONS.items() if one["sample"] == sample}
    assert score(forecasts) == expected
