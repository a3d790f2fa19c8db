"""The measured questions about dead machines and failing networks (failures/README.md)."""

import pytest

from tests.validation.real.failures.questions import QUESTIONS, forecast, real_means, scored_figures, verdict

KNOWN_MISSES = {("12-loss-grpc", "b", "p99_ms"), ("13-backlog", "b", "recovery_s")}


@pytest.mark.parametrize("question", QUESTIONS)
def test_the_verdict_and_the_figures_are_as_measured(question):
    simulated = forecast(question)
    assert verdict(simulated) == verdict(real_means(question))
    wrong = [figure for figure in scored_figures(question, simulated) if not figure.is_right]
    assert not [figure for figure in wrong if figure[:3] not in KNOWN_MISSES]


def test_the_first_forecasts_had_45_of_56_figures_right():
    figures = [
        figure for name, question in QUESTIONS.items() for figure in scored_figures(name, question["first_forecast"])
    ]
    assert (sum(figure.is_right for figure in figures), len(figures)) == (45, 56)
