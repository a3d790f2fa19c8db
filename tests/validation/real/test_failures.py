"""The measured questions about dead machines and failing networks (failures/README.md)."""

import pytest

from tests.marks import slow_for
from tests.validation.real.failures.questions import QUESTIONS, forecast, real_means, score, scored_figures, verdict

KNOWN_MISSES = {("12-loss-grpc", "b", "p99_ms"), ("13-backlog", "b", "recovery_s")}


SLOW_QUESTIONS = [
    "21-consul-ttl-check", "22-consul-caller-cut-off", "23-etcd-leader-dies-too", "24-etcd-caller-cut-off",
    "25-go-on-a-subnet",
]  # fmt: skip


@pytest.mark.parametrize("question", slow_for(QUESTIONS, SLOW_QUESTIONS))
def test_the_verdict_and_the_figures_are_as_measured(question):
    simulated = forecast(question)
    assert verdict(simulated) == verdict(real_means(question))
    wrong = [figure for figure in scored_figures(question, simulated) if not figure.is_right]
    assert not [figure for figure in wrong if figure[:3] not in KNOWN_MISSES]


@pytest.mark.parametrize("sample, expected", [(1, (45, 56, 14)), (2, (27, 28, 8))])
def test_the_scores_of_the_first_forecasts(sample, expected):
    forecasts = {name: one["first_forecast"] for name, one in QUESTIONS.items() if one["sample"] == sample}
    assert score(forecasts) == expected
