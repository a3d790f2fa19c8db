"""What the loss of each role costs the clients of a real Patroni cluster; see the README beside this."""

import json
from pathlib import Path

import pytest

from tests.validation.real.patroni.questions import QUESTIONS, Question, forecast, means
from tests.validation.real.scoring import is_right

FOLDER = Path(__file__).parent / "patroni"
MEASURED = {name: means(trials) for name, trials in json.loads((FOLDER / "measured.json").read_text("utf-8")).items()}
FIRST_FORECASTS = json.loads((FOLDER / "forecast.json").read_text("utf-8"))
KNOWN_MISSES = {
    # 5.0 s against 3.9 s: the mean of twelve waits of 0 to 10 s for the next loop has a standard error of 0.8 s.
    ("standby process, 1 synchronous, ttl 30", "writes_fail_s"),
}


def wrong_figures(name: str, figures: dict[str, float]) -> set[tuple[str, str]]:
    return {(name, figure) for figure, real in MEASURED[name].items() if not is_right(figure, figures[figure], real)}


@pytest.mark.parametrize("question", QUESTIONS, ids=lambda question: question.name)
def test_the_simulation_agrees_with_the_measurement(question: Question) -> None:
    figures = forecast(question)
    assert wrong_figures(question.name, figures) == {miss for miss in KNOWN_MISSES if miss[0] == question.name}, figures


def test_the_manual_has_the_score_of_the_first_forecasts() -> None:
    count = sum(map(len, MEASURED.values()))
    wrong = sum(len(wrong_figures(name, figures)) for name, figures in FIRST_FORECASTS.items())
    manual = (Path(__file__).parents[3] / "docs/reference/accuracy.md").read_text("utf-8")
    assert f"{count - wrong} of {count} figures" in manual
