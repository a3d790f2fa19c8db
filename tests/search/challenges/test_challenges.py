"""A lecturer's own challenge: its file, the rules for solutions, the grading of a folder, and predictions."""

import csv
import shlex
from pathlib import Path

import pytest

import sim
from sim.core.errors import DsimError
from sim.search.challenges import grading
from sim.search.challenges.class_results import escape_cell
from tests.platforms.features import needs_symlinks
from tests.ui.cli.command import Command

CHALLENGE = """\
title: Survive a crash
task: Keep serving when a server crashes
goal: errors < 1%
budget: cost < 25
may_change: [services.api.instances=1..9, traffic.users.retry, services.api.spare, traffic.users.health]
faults: [{kind: crash, for: 4s}]
hints: [Add a server, Retry on the other one]
prediction: {question: How long does a request take?, metric: p50, explanation: It only waits}
scenario: |
  run: {duration: 10s, warmup: 1s}
  prices: {core: 10/month}
  services:
    api: {instances: 1, cores: 1, io: 20ms}
  traffic:
    users: {to: api, arrivals: poisson(50/s)}
"""
SOLVED = {"services.api.instances": 2, "traffic.users.retry": "{attempts: 2, server: another}"}

dsim = Command("challenge")


@pytest.fixture
def challenge(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("crash.yaml").write_text(CHALLENGE)
    return sim.challenge("crash.yaml")


@pytest.mark.slow
def test_a_student_starts_fails_repeats_the_test_and_passes(challenge):
    assert "Goal: errors < 1%" in dsim("start", "crash.yaml").stdout
    assert "may hold your solution" in dsim.refused("start", "crash.yaml")
    failed = dsim("grade", "crash.yaml")
    assert failed.exit_code == 1 and failed.stdout.startswith("Failed 1 of 3 tests. When api-1 is down for 4 s: errors")
    _, name, *arguments = shlex.split(challenge.grade("my-crash.yaml").repeat_command)
    assert "(“crash”)" in " ".join(Command(name)(*arguments).stdout.split())
    assert dsim("hint", "crash.yaml", "2").stdout == "Hint 2 of 2: Retry on the other one\n"
    Path("my-crash.yaml").write_text(challenge.solution_text(SOLVED))
    assert dsim("grade", "crash.yaml").exit_code == 0


def test_more_machines_fail_the_budget(challenge):
    grade = challenge.grade(changes=SOLVED | {"services.api.instances": 3})
    assert [test.name for test in grade.failed_tests] == ["budget"] and "FAILED" in grade._repr_html_()


def test_own_faults_and_aliases_do_not_matter(challenge):
    text = challenge.solution_text(SOLVED | {"failures.mine": "{at: 2s, crash: [api-1, api-2]}"})
    Path("mine.yaml").write_text(text.replace("instances: 2", "replicas: 2"))
    assert challenge.grade("mine.yaml").is_passed


@pytest.mark.parametrize(
    "changes, problem",
    [
        ({"services.api.io": "1ms"}, "services.api.io: may not be changed in this challenge; set it back to 20ms"),
        ({"prices": "null"}, "prices.core: may not be changed"),
        ({"run.duration": "1000h"}, "run.duration: may not be changed"),
        ({"chaos": "{every: 1us, lasting: 1s}"}, "chaos.every: may not be changed"),
        ({"variants.easy": "{}"}, "variants.easy: may not be changed"),
        ({"services.api.instances": 10}, "got 10; must be in 1..9"),
        ({"services.api.instances": "null"}, "must be in 1..9"),
        ({"services.api.spare": "90k"}, "must be at most 200"),
        ({"include": "crash.yaml"}, "include"),
        ({"plugins": "[evil.py]"}, "plugins: may not be changed"),
        ({"traffic.users.retry": "{attempts: -1}"}, "attempts"),
        ({"title": "x" * 60_000}, "at most 50,000"),
    ],
)
def test_forbidden_solutions_are_rejected(challenge, changes, problem):
    grade = challenge.grade(changes=changes)
    assert grade.status == "rejected" and not grade.tests and problem in grade.problems[0]


def test_a_solution_cannot_name_a_file_even_under_an_allowed_key(challenge):
    Path("crash.yaml").write_text(CHALLENGE.replace("traffic.users.retry", "traffic.users.arrivals"))
    Path("times.csv").write_text("time\n1\n2\n")
    grade = sim.challenge("crash.yaml").grade(changes={"traffic.users.arrivals": "{trace: {file: times.csv}}"})
    assert grade.status == "rejected" and "file" in grade.problems[0]


def test_a_simulation_is_limited(challenge, monkeypatch):
    monkeypatch.setattr(grading, "MAX_EVENTS_PER_RUN", 100)
    assert "events" in challenge.grade(changes=SOLVED).problems[0]


def test_health_checks_are_limited(challenge, monkeypatch):
    monkeypatch.setattr("sim.search.challenges.control_limit.MAX_CONTROL_EVENTS", 1000)
    monkeypatch.setattr("sim.engine.control.quiescence.ENABLED", False)  # skipped checks need no limit
    grade = challenge.grade(changes={"traffic.users.health": "{haproxy: {interval: 1ms}}"})
    assert "control-plane events" in grade.problems[0]


@needs_symlinks
def test_a_folder_is_graded_into_a_safe_csv_file(challenge):
    Path("class/ada").mkdir(parents=True)
    Path("class/ada/mine.yaml").write_text(challenge.solution_text(SOLVED))
    Path("class/=1+1.yaml").write_text(challenge.starting_text)
    Path("class/binary.yaml").write_bytes(bytes(range(256)))
    Path("class/essay.pdf").write_text("")
    Path("class/link.yaml").symlink_to("ada/mine.yaml")
    assert dsim("grade", "crash.yaml", "class", "--out", "grades.csv").stdout.startswith("1 of 5 solutions passed")
    with open("grades.csv", encoding="utf-8-sig", newline="") as stream:
        statuses = {row["submission"]: row["status"] for row in csv.DictReader(stream)}
    rejected = dict.fromkeys(("binary.yaml", "essay.pdf", "link.yaml"), "rejected")
    assert statuses == {"'=1+1.yaml": "failed", "ada/mine.yaml": "passed"} | rejected


@pytest.mark.parametrize(
    "text, cell",
    [("@SUM(A1)", "'@SUM(A1)"), ("\t-2", "' -2"), ("a;=1", "a;'=1"), ("a\r+1", "a +1"), ("ada-1.yaml", "ada-1.yaml")],
)
def test_cells_cannot_be_formulas(text, cell):
    assert escape_cell(text) == cell


def test_predictions(challenge):
    assert challenge.check_prediction("22ms").sentences[1] == "It only waits"
    results = sim.run(challenge.load_scenario({"services.api.fail": "10%"}), workers=1)
    checks = [("p50", 0.02), ("p50", "10ms"), ("users.p50", "1s"), ("availability", 0.89), ("availability", "99%")]
    verdicts = [sim.check_prediction(results, *check).sentences[0].partition(":")[0] for check in checks]
    assert verdicts == ["Correct", "Too low", "Too high", "Correct", "Too high"]
    for metric, predicted in (("p50", None), ("p50", "soon"), ("p510", "1s"), ("nobody.p50", "1s"), ("recovery", "1s")):
        with pytest.raises(DsimError):
            sim.check_prediction(results, metric, predicted)


@pytest.mark.parametrize(
    "old, new, message",
    [
        ("goal:", "gaol:", "crash.yaml:3: gaol"),
        ("errors < 1%", "errors > 1%", "crash.yaml:3: goal: .*must limit"),
        ("kind: crash", "kind: crush", "crash.yaml:6: faults: .*crash"),
        ("kind: crash", "kind: zone_outage", "nothing that a fault"),
        ("kind: crash", "kind: spike", "level"),
        ("for: 4s", "target: db", "api"),
        ("for: 4s", "for: soon", "crash.yaml:6"),
        ("services.api.spare", "run.duration", "outside of run"),
        ("1..9", "9..1", "backwards"),
        ("io: 20ms", "io: -20ms", "crash.yaml:13"),
        ("metric: p50", "metric: speed", "speed"),
    ],
)
def test_mistakes_in_a_challenge_file(tmp_path, old, new, message):
    (tmp_path / "crash.yaml").write_text(CHALLENGE.replace(old, new))
    with pytest.raises(DsimError, match=message):
        sim.challenge(tmp_path / "crash.yaml")


@pytest.mark.parametrize(
    "arguments, message",
    [
        (["strat", "slow-server"], "start"),
        (["start"], "needs the name"),
        (["start", "slow-servr"], "slow-server"),
        (["hint", "crash.yaml", "3"], "from 1 to 2"),
        (["predict", "crash.yaml"], "How long"),
        (["start", "crash.yaml", "--seed", "1"], "no effect"),
        (["grade", "crash.yaml", "absent.yaml"], "no such file"),
        (["grade", "crash.yaml", ".", "--out", "crash.yaml"], "must end in .csv"),
    ],
)
def test_invalid_commands(challenge, arguments, message):
    assert message in dsim.refused(*arguments)
