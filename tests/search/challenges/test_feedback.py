"""What a student learns during the grading, and after it."""

import re
from pathlib import Path

import pytest
from typer.testing import CliRunner

import sim
from sim.ui.cli import app
from tests.search.challenges.solutions import REFERENCE, WRONG, lab_solution


def test_each_test_is_reported_before_the_next_one_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DSIM_STORE", "off")
    events: list[object] = []
    grade = sim.challenge("slow-server").grade(workers=1, progress=events.append, on_test=events.append)
    assert tuple(event for event in events if not isinstance(event, str)) == grade.tests
    assert all(isinstance(events[events.index(test) + 1], str) for test in grade.tests[1:-1])


@pytest.mark.slow
def test_the_process_of_a_lab_reports_its_tests(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text(lab_solution("unique-ids"))
    ended: list[object] = []
    grade = sim.challenge("unique-ids").grade(tmp_path / "mine.py", run_code=True, on_test=ended.append)
    search, *others = grade.tests
    assert ended == [*others, search] and "no coordination" in grade.explanation


@pytest.mark.parametrize("is_solved", [False, True])
def test_the_terminal_says_why_a_solution_fails_or_works(is_solved: bool, tmp_path: Path) -> None:
    file = tmp_path / "mine.yaml"
    file.write_text(sim.challenge("slow-server").solution_text(REFERENCE["slow-server"] if is_solved else {}))
    result = CliRunner().invoke(app, ["challenge", "grade", "slow-server", str(file), "--workers", "1"])
    assert ("The solution explained" in result.stdout, "Observed: " in result.stdout) == (is_solved, not is_solved)
    tables = "Why: where", "Resources", "CPU of api-1", "Where a request spends its time (at p99)", "waiting for a core"
    assert [text in result.stdout for text in tables] == [not is_solved] * len(tables)
    assert "not confirmed" not in result.stdout and "Bottleneck" not in result.stdout
    assert f"{'passed' if is_solved else 'FAILED'}: api-1 is 5 times slower" in result.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    "name, mistake, cause",
    [
        ("finish-the-saga", "retries only", "booking-1 crashes.*Missing at the end: charge"),
        ("ship-every-order", "slow polling", r"outbox → relay.* waiting in a queue .*2\.\d+ s"),
        ("no-lost-writes", "add machines", r"\d+ acknowledged writes are lost"),
        ("contain-the-tenant", "no retries", "refused after workers crashed"),
    ],
)
def test_the_cause_is_that_of_the_failed_claim(name: str, mistake: str, cause: str) -> None:
    grade = sim.challenge(name).grade(changes=WRONG[name][mistake][0], workers=1)
    assert re.search(cause, next(test.cause for test in grade.failed_tests if test.name != "budget"))


@pytest.mark.slow
def test_the_prediction_of_theory_is_not_refused_because_of_noise() -> None:
    assert sim.challenge("ship-every-order").check_prediction(100 * 0.2).is_correct
