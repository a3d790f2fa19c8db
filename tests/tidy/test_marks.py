"""The plugins `tests.marks` and `tests.resuming` select the right cases, and no mark hides a required check from CI."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.marks import slow_except, slow_for
from tests.tidy.sources import ROOT, name_of

ALWAYS_IN_CI = "compatibility/test_*.py", "tidy/test_*.py", "kernel/test_digests.py", "kernel/test_prebuilt.py"
EXCLUDING_MARK = re.compile(r"mark\.(slow|verification)\b|slow_(for|except)\(")
# The name of the mark is put together here, so that `make test` does not import this file.
MARKED_TESTS = """
import pytest
from tests.marks import slow_except, slow_for

@pytest.mark.{}
def test_marked(): pass

@pytest.mark.parametrize("name", slow_for("abc", "a"))
def test_most(name): pass

@pytest.mark.parametrize("seed", slow_except(range(3), [1]))
def test_few(seed): pass
""".format("quick")


def write_test_file(project: Path, name: str, text: str) -> None:
    file = project / "tests" / name
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text, "utf-8")


def passed_cases(project: Path, *options: str) -> set[str]:
    plugins = "--disable-plugin-autoload", "-p", "xdist", "-p", "tests.marks", "-p", "tests.resuming"
    command = [sys.executable, "-P", "-m", "pytest", *plugins, "--rootdir=.", "-rp", *options]
    output = subprocess.check_output(command, cwd=project, env=os.environ | {"PYTHONPATH": str(ROOT)}, text=True)
    return set(re.findall(r"^PASSED \S+::test_(\S+)", output, re.MULTILINE))


def test_the_quick_selection_imports_only_files_with_the_mark(tmp_path: Path) -> None:
    write_test_file(tmp_path, "engine/test_marked.py", MARKED_TESTS)
    for name in ("engine/test_other.py", "browser/conftest.py", "browser/test_page.py"):
        write_test_file(tmp_path, name, "import a_missing_package\n")
    assert passed_cases(tmp_path, "-m", "quick") == {"marked"}


def test_single_cases_are_slow(tmp_path: Path) -> None:
    write_test_file(tmp_path, "test_marked.py", MARKED_TESTS)
    assert passed_cases(tmp_path, "-m", "slow") == {"most[a]", "few[0]", "few[2]"}


def test_an_unknown_value_is_refused() -> None:
    for mark_values in (slow_for, slow_except):
        with pytest.raises(ValueError, match="renamed"):
            mark_values(["first", "second"], ["renamed"])


def test_stored_data_digests_and_catalogues_are_always_checked_in_ci() -> None:
    for pattern in ALWAYS_IN_CI:
        files = set((ROOT / "tests").glob(pattern)) - {Path(__file__).resolve()}
        assert files, f"no file matches tests/{pattern}"
        assert [name_of(file) for file in files if EXCLUDING_MARK.search(file.read_text("utf-8"))] == []


def test_a_resumed_run_repeats_only_what_has_not_passed(tmp_path: Path) -> None:
    options = "-n", "2", "--resume=logs/outcomes.txt"
    write_test_file(tmp_path, "test_both.py", "def test_early(): pass\ndef test_late(): open('ready').close()\n")
    with pytest.raises(subprocess.CalledProcessError):
        passed_cases(tmp_path, *options)
    (tmp_path / "ready").touch()
    assert passed_cases(tmp_path, *options) == {"late"}
    assert passed_cases(tmp_path, *options) == set()
