"""The whole mechanism in a small project: pytest with two workers, git, the record and the table."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.tidy.sources import ROOT
from tests.tiers.changes import ages_of_changes
from tests.tiers.costs import Costs

TABLE = """
quick = ["tests/test_main.py"]
quick_at_any_cost = []
always = []
verify_only = ["*test_statistics"]
affected = {"ui.py" = {direct = "test_ui.py"}, "tests/tiers/" = {}}
"""
SECONDS = {
    "tests/test_main.py::test_quick": 0.5,
    "tests/test_ui.py::test_fast": 0.2,
    "tests/test_ui.py::test_slow": 5.0,
    "tests/test_ui.py::test_slowest": 15.0,
    "tests/test_ui.py::test_statistics": 1.0,
    "tests/test_kernel.py::test_unaffected": 2.0,
}
MEASURED = """
import subprocess, sys, time, pytest

BURN = "import time\\nend = time.process_time() + 0.4\\nwhile time.process_time() < end: pass"

@pytest.fixture(scope="module")
def simulated(): exec(BURN)

@pytest.mark.parametrize("number", range(2))
def test_fixture(simulated, number): pass
def test_subprocess(): subprocess.run([sys.executable, "-S", "-c", BURN])
def test_waiting(): time.sleep(0.4)
def test_skipped(): pytest.skip()
"""


def git(project: Path, *arguments: str) -> str:
    identity = "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"
    return subprocess.check_output(["git", *identity, *arguments], cwd=project, text=True).strip()


def commit(project: Path, *files: str) -> str:
    for file in files:
        with (project / file).open("a") as stream:
            stream.write("\n")
    git(project, "add", "--all")
    git(project, "commit", "--quiet", "--allow-empty", "--message=change")
    return git(project, "rev-parse", "HEAD")


@pytest.fixture
def project(tmp_path: Path) -> Path:
    (tmp_path / "tests/tiers").mkdir(parents=True)
    (tmp_path / "tests/tiers/paths.toml").write_text(TABLE)
    for file, _, function in (test.partition("::") for test in [*SECONDS, "tests/test_ui.py::test_new"]):
        with (tmp_path / file).open("a") as stream:
            stream.write(f"def {function}(): pass\n")
    (tmp_path / ".gitignore").write_text("__pycache__\n.pytest_cache\n")
    git(tmp_path, "init", "--quiet")
    Costs(commit(tmp_path, "ui.py"), SECONDS).write(tmp_path / "tests/tiers/costs.json")
    return tmp_path


def run_pytest(project: Path, *options: str) -> tuple[set[str], str]:
    """Return the functions that passed, and the output."""
    plugins = "--disable-plugin-autoload", "-p", "xdist", "-p", "tests.tiers.plugin"
    command = [sys.executable, "-m", "pytest", *plugins, "--rootdir=.", "-rp", *options]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    output = subprocess.check_output(command, cwd=project, env=environment, text=True)
    return set(re.findall(r"^PASSED \S+::test_(\w+)", output, re.MULTILINE)), output


@pytest.mark.parametrize("selection, expected", [("quick", "quick"), ("fast", "quick new fast"), ("new", "new")])
def test_a_selection_runs_its_tiers(project: Path, selection: str, expected: str) -> None:
    assert run_pytest(project, f"--select={selection}")[0] == set(expected.split())


def test_a_resumed_run_repeats_only_what_has_not_passed(project: Path) -> None:
    options = "-n", "2", "--resume=logs/outcomes.txt"
    (project / "tests/test_late.py").write_text("def test_late(): open('ready').close()\n")
    with pytest.raises(subprocess.CalledProcessError):
        run_pytest(project, *options, "--select=fast")
    (project / "ready").touch()
    assert run_pytest(project, *options)[0] == {"late", "slow", "slowest", "statistics", "unaffected"}
    assert run_pytest(project, *options)[0] == set()


def test_the_quick_selection_imports_only_listed_files_and_runs_their_new_tests(project: Path) -> None:
    (project / "tests/browser").mkdir()
    for file in ("tests/test_kernel.py", "tests/browser/conftest.py"):
        (project / file).write_text("import a_missing_package\n")
    with (project / "tests/test_main.py").open("a") as stream:
        stream.write("def test_added(): pass\n")
    assert run_pytest(project, "--select=quick")[0] == {"quick", "added"}


def test_ci_runs_the_affected_tests_and_prints_what_it_left_out(project: Path) -> None:
    commit(project, "ui.py")
    passed, output = run_pytest(project, "--select=ci", "--budget=10", "-n2")
    assert passed == {"new", "fast", "slow"}
    assert re.search(r"Left out.*\n +1 cases +15 CPU s  tests/test_ui.py\n", output), output
    assert re.search(r"1 cases +2 CPU s  slow, not affected", output), output


def test_without_history_every_test_counts_as_affected(project: Path) -> None:
    Costs("0" * 40, SECONDS).write(project / "tests/tiers/costs.json")
    passed, output = run_pytest(project, "--select=ci")
    assert passed == {"new", "fast", "slow", "slowest", "unaffected"} and "git does not know 00000000" in output


def test_the_age_of_a_change_counts_commits(project: Path) -> None:
    verified = commit(project, "before.py")
    commit(project, "old.py", "twice.py", "größe 1.py")
    commit(project)
    git(project, "mv", "ui.py", "renamed.py")
    commit(project, "twice.py")
    (project / "untracked.py").touch()
    (project / "tests/test_ui.py").unlink()
    assert ages_of_changes(project, verified) == {
        "untracked.py": 0,
        "tests/test_ui.py": 0,
        "twice.py": 1,
        "ui.py": 1,
        "renamed.py": 1,
        "old.py": 3,
        "größe 1.py": 3,
    }


@pytest.mark.skipif(sys.platform == "win32", reason="Windows does not report the CPU time of ended subprocesses")
@pytest.mark.parametrize("workers", ["0", "1"])
def test_recorded_costs_are_cpu_time_with_subprocesses_and_shares_of_fixtures(project: Path, workers: str) -> None:
    (project / "tests/test_measured.py").write_text(MEASURED)
    run_pytest(project, "--record-costs", "tests/test_measured.py", "-n", workers)
    costs = Costs.read(project / "tests/tiers/costs.json")
    test = "tests/test_measured.py::test_"
    # The loops run for a fixed CPU time, so load on the machine does not change these lower bounds.
    assert min(costs.cost_s(f"{test}fixture[{number}]") for number in range(2)) >= 0.19
    assert costs.cost_s(f"{test}subprocess") >= 0.38 > costs.cost_s(f"{test}waiting")
    assert not costs.is_known(f"{test}skipped") and costs.seconds.items() >= SECONDS.items()
