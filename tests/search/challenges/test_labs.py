"""Coding labs: each passes its reference solution and fails tempting wrong ones, and code runs only on request."""

import re
import shlex
from pathlib import Path

import pytest
from typer.testing import CliRunner

import sim
from sim.engine.processes.operations import Operations
from sim.model.steps.process import PROCESSES
from sim.scenario.links import pack_link
from sim.search import step_limit
from sim.search.challenges import lab_grading, lab_search
from sim.search.challenges.definition import bundled_files, catalog_files
from sim.search.challenges.grading import Grade, grading_seed
from sim.search.challenges.lab_code import execute_solution
from sim.search.counterexamples.coverage import Probes, functions_of, sources_of
from sim.ui.cli import app
from sim.ui.site.challenges import scenario_file, scores
from sim.ui.site.exercise import Exercise
from sim.ui.site.pool import InProcessPool
from tests.search.challenges.solutions import lab_solution

LABS = [name for name in bundled_files() if name not in catalog_files()]
FILL = "await cache.register_script(fill)(keys, [cents, mark])"
MARK = "await cache.sadd(keys[1], mark := self.random.getrandbits(60))"
QUERY = 'row = await self.postgres("db").get("prices", key)'
TAKE = lab_solution("flash-sale").splitlines()[-1].strip()
READ_COMMITTED = """async with db.transaction() as transaction:
            left = (await transaction.get("stock", key))["left"]
            return left > 0 and await transaction.update("stock", key, {"left": left - 1})"""
SWAP_WITHOUT_RETRY = """left = (await db.get("stock", key))["left"]
        return left > 0 and await db.update("stock", key, {"left": left - 1}, where=lambda row: row["left"] == left)"""
MISTAKES = [
    ("unique-ids", "self.disk.sync()", "asyncio.sleep(0)", "unique fails"),
    ("unique-ids", 'self.disk["starts"], ', "", "down for 1 s: unique fails"),
    ("unique-ids", "await self.saved", "self.disk[0] = self.count; await self.disk.sync()", "no fault: p95"),
    ("reliable-broadcast", "every(0.2", "every(0.08", "no fault: messages_per_operation"),
    ("reliable-broadcast", "every(0.2", "every(0.7", "stable_p50"),
    ("reliable-broadcast", "await self.disk.sync()", "pass", "down for 1 s: no_lost_writes fails"),
    ("quorum-store", 'await self._majority("put", key, newest)', "pass", "linearizable fails"),
    ("quorum-store", "in self.peers]", "in self.peers[:1]]", "for 4 s: p50"),
    ("quorum-store", "await self.disk.sync()", "pass", "partition: linearizable fails"),
    ("etcd-discovery", ", lease=lease", "", "accurate_members fails"),
    ("etcd-discovery", "every(0.1, self._register", "after(0, self._register", "pause: accurate_members fails"),
    ("etcd-discovery", ", entries.revision + 1", "", "accurate_members fails"),
    ("fresh-cache", FILL, "await cache.set(keys[0], cents, nx=True)", "no_lost_writes fails"),
    ("fresh-cache", FILL, "await cache.set(keys[0], cents, px=150)", "no fault: p50"),
    ("fresh-cache", FILL, "if await cache.srem(keys[1], mark): await cache.set(keys[0], cents)", "no_lost_writes"),
    ("fresh-cache", f"{MARK}\n            {QUERY}", f"{QUERY}; {MARK}", "no_lost_writes fails"),
    ("flash-sale", TAKE, READ_COMMITTED, "no_overselling fails"),
    ("flash-sale", TAKE, SWAP_WITHOUT_RETRY, "no_underselling fails"),
    ("flash-sale", "self.sold_out.add(key)", "pass", "no fault: p50"),
]


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, without_plugins: None) -> None:
    monkeypatch.chdir(tmp_path)


def grade(name: str, code: str, seed: int | None = None) -> Grade:
    lab = sim.challenge(name).definition
    return lab_grading.grade_code(lab, code, "mine.py", grading_seed(lab, seed), lambda progress: None)


@pytest.mark.slow
@pytest.mark.parametrize("name", LABS)
def test_the_reference_passes_and_the_starter_fails(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    assert grade(name, sim.challenge(name).starting_text).status == "failed"
    monkeypatch.setattr(lab_search, "MOST_RUNS", 20)  # the test with secret seeds has the whole search
    assert grade(name, lab_solution(name)).is_passed


@pytest.mark.slow
@pytest.mark.parametrize("name, right, wrong, reason", MISTAKES, ids=range(len(MISTAKES)))
def test_a_wrong_solution_fails_for_its_reason(name: str, right: str, wrong: str, reason: str) -> None:
    found = grade(name, lab_solution(name).replace(right, wrong))
    assert any(reason in f"{test.name}: {test.measured}" for test in found.failed_tests), found.sentences


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(101, 105))
@pytest.mark.parametrize("name", LABS)
def test_a_secret_seed_changes_no_grade(name: str, seed: int) -> None:
    assert grade(name, lab_solution(name), seed).is_passed
    for _, right, wrong, reason in (mistake for mistake in MISTAKES if mistake[0] == name):
        assert grade(name, lab_solution(name).replace(right, wrong), seed).status == "failed", reason


@pytest.mark.parametrize(
    "right, wrong, problem",
    [
        ("import sim", "import sim(", "mine.py:5: not valid Python"),
        ("import sim", "raise SystemExit", "mine.py:5: SystemExit"),
        ("Node", "Server", "must define class Node(sim.Process)"),
        ("generate", "make", "generate"),
        ("+= 1", "/= 0", "ZeroDivisionError"),
        ("self.count += 1", "raise SystemExit", "SystemExit"),
        ("self.count += 1", "Node.all = self.count = getattr(Node, 'all', 0) + 1", "does not repeat"),
    ],
)
def test_broken_code_is_rejected_with_its_cause(right: str, wrong: str, problem: str) -> None:
    assert problem in grade("unique-ids", lab_solution("unique-ids").replace(right, wrong)).problems[0]


def test_no_code_runs_without_the_flag(tmp_path: Path) -> None:
    code = f"open({str(tmp_path / 'ran')!r}, 'w')"
    Path("lab.yaml").write_text(bundled_files()["unique-ids"].read_text("utf-8").replace("import sim", code), "utf-8")
    assert CliRunner().invoke(app, ["challenge", "start", "lab.yaml"]).exit_code == 0
    for solution in ("my_lab.py", "."):
        result = CliRunner().invoke(app, ["challenge", "grade", "lab.yaml", solution])
        assert result.exit_code == 2 and "--run-code" in result.output
    with pytest.raises(sim.DsimError, match="the code of my_lab"), sim.confined(tmp_path):
        sim.challenge("lab.yaml").grade("my_lab.py", run_code=True)
    assert not Path("ran").exists() and "node" not in PROCESSES


@pytest.mark.parametrize(
    "right, wrong, problem",
    [
        ("difficulty: easy", "difficulty: 3", "3: difficulty: got 3; must be one of easy"),
        ("hints:", "may_change: [services]\nhints:", "cannot have may_change"),
        ("hints:", "search: [fire]\nhints:", "search: got 'fire'; must be none alone, or some of crash"),
    ],
)
def test_a_bad_lab_file(right: str, wrong: str, problem: str) -> None:
    Path("lab.yaml").write_text(bundled_files()["unique-ids"].read_text("utf-8").replace(right, wrong), "utf-8")
    with pytest.raises(sim.DsimError, match=problem):
        sim.challenge("lab.yaml")


@pytest.mark.slow
def test_the_printed_commands_grade_and_repeat_a_failure() -> None:
    output = CliRunner().invoke(app, ["challenge", "start", "unique-ids"]).output
    graded = CliRunner().invoke(app, shlex.split(output.splitlines()[-1])[1:])
    assert graded.exit_code == 1
    command = graded.output.partition("first failed test: dsim")[2].splitlines()[0]
    assert "repeats" in CliRunner().invoke(app, [*shlex.split(command), "--workers", "1"]).output


@pytest.mark.slow
def test_one_solution_cannot_end_or_hang_the_grading_of_a_class(monkeypatch: pytest.MonkeyPatch) -> None:
    link = {"file": {"text": lab_solution("unique-ids"), "changes": []}, "state": {"variant": "", "set": {}}}
    Path("a.py").write_text("import os\nos._exit(3)")
    Path("b.txt").write_text(f"https://example.org/challenge.html#link={pack_link(link)}")
    Path("c.pdf").touch()
    lab = sim.challenge("unique-ids")
    ended, passed, other = lab.grade_folder(".", run_code=True).grades
    assert "exit status 3" in ended.problems[0] and passed.is_passed and "must end in .py" in other.problems[0]
    monkeypatch.setattr(lab_grading, "MAX_STALL_S", 0.2)
    Path("a.py").write_text("any(iter(int, 1))")
    assert "was stopped" in lab.grade("a.py", run_code=True).problems[0]


@pytest.mark.parametrize(
    "loop, problem",
    [
        ("while True: pass", "loop iterations"),
        ("[0 for _ in iter(int, 1)]", "loop iterations"),
        ("(f := lambda n: n and f(n - 1) + f(n - 1))(99)", "loop iterations"),
        ("while True:\n         try:\n          for _ in iter(int, 1): pass\n         except: pass", "loop iterations"),
        ("while True: await asyncio.sleep(1e-6)", "messages and timers"),
    ],
)
def test_an_endless_loop_ends_by_a_count(loop: str, problem: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in {"FREE_STEPS": 5000, "STEPS_PER_S": 0, "FREE_TURNS": 500, "TURNS_PER_S": 0}.items():
        monkeypatch.setattr(step_limit, name, value)
    (found,) = grade("unique-ids", lab_solution("unique-ids").replace("await self.saved", loop)).problems
    assert problem in found and re.search(r"mine.py:1[57], in", found)
    assert "endless loop" in grade("unique-ids", "while True: pass").problems[0]


def test_the_search_probes_counted_code() -> None:
    execute_solution(lab_solution("etcd-discovery"), "mine.py")
    functions = functions_of([PROCESSES["node"].user_class])
    probed = {block.function for block in Probes(functions, sources_of(functions)).blocks}
    assert probed == {"on_start", "_register", "_follow", "servers"}


@pytest.mark.slow
def test_the_page_replays_a_counterexample_with_its_prints() -> None:
    lab = sim.challenge("flash-sale")
    code = lab.starting_text.replace("return left", "print('left', left); return left")
    test = grade(lab.name, code).tests[0]
    assert 3 <= len(test._steps) <= 10
    file = scenario_file(lab, code, test._overrides)
    output = Exercise(lab, InProcessPool(), runs_code=True)._try_code(code, file, 0, lambda: True)["output"]
    assert re.fullmatch(r"(\d+\.\d{4} s  shop-\d: left \d\n){3,}", output)
    assert len(re.findall("left", output)) <= len(test._steps)


def test_the_editor_completes_every_member_of_a_process() -> None:
    source = (Path(__file__).parents[3] / "frontend/src/editor/python-editor.ts").read_text("utf-8")
    members = {name for name in (*dir(sim.Process), *Operations.__annotations__) if not name.startswith(("_", "on_"))}
    assert members == set(re.findall(r'^  (\w+): "', source, re.MULTILINE))


@pytest.mark.slow
def test_a_failure_can_be_repeated_from_the_handed_in_file_alone() -> None:
    Path("my_unique_ids.py").write_text(sim.challenge("unique-ids").starting_text)
    graded = CliRunner().invoke(app, ["challenge", "grade", "unique-ids", "my_unique_ids.py", "--run-code"])
    commands = re.findall("^To .*?: dsim (.*)", graded.output, re.MULTILINE)
    outputs = [CliRunner().invoke(app, shlex.split(command)).output for command in commands]
    assert "repeats" in outputs[-1]


def test_the_replay_of_a_counterexample_judges_only_the_guarantees() -> None:
    lab = sim.challenge("unique-ids")
    execute_solution(lab.starting_text, "my_lab.py")
    (test,) = lab_search.search_tests(lab.definition, "my_lab.yaml", 1, lambda text: None)
    results = sim.run(sim.load_text(scenario_file(lab, "", test._overrides).text, "my_lab.yaml"), workers=1)
    unique, *others = (score["is_met"] for score in scores(lab, results))
    assert unique is False and set(others) == {None}
