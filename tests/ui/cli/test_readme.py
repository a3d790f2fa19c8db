"""The README's first commands and its Python example. `.ci/readme` runs the commands themselves."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.ui.cli.test_examples import ROOT, blocks
from tools import start

pytestmark = pytest.mark.quick

README = ROOT / "README.md"


def first_block(language: str) -> str:
    return next(text for kind, text in blocks(README) if kind == language)


def test_the_first_commands_are_the_demo_and_the_tests_with_and_without_make() -> None:
    lines = [line for kind, text in blocks(README) if kind == "sh" for line in text.splitlines()]
    expected = ["make demo", "make test", "python tools/start.py demo test"]
    assert [line.partition("#")[0].strip() for line in lines] == expected


@pytest.mark.skipif(not shutil.which("make"), reason="needs make")
@pytest.mark.parametrize("goal", ["demo", "test"])
def test_the_script_runs_what_make_runs(goal: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    steps: list[str] = []
    monkeypatch.setattr(start, "ROOT", tmp_path)
    monkeypatch.setattr(start, "install", lambda requirement: None)
    monkeypatch.setattr(start, "run_module", lambda *arguments: steps.append(" ".join(arguments)))
    monkeypatch.delenv("MAKEFLAGS", raising=False)
    getattr(start, goal)()
    recipe = subprocess.check_output(["make", "--dry-run", goal], cwd=ROOT, text=True)
    recipe = re.sub(r"(compile_all) \w+", r"\1", recipe.replace("/dsim ", "/python -m sim "))
    assert set(steps) == set(re.findall(r"/python -m (?!pip|venv)(.*)", recipe))


@pytest.mark.skipif(sys.platform == "win32", reason="needs bash")
def test_ci_runs_the_commands_in_one_shell_and_stops_at_a_failure(folder: Path) -> None:
    shutil.copytree(ROOT / ".ci", ".ci")
    assert "\n.ci/readme\n" in Path(".ci/run").read_text("utf-8")
    Path("README.md").write_text("```sh\na=1  # set\n```\necho prose\n```sh\necho $a\nfalse\necho late\n```\n")
    done = subprocess.run([folder / ".ci/readme"], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == (1, "1\n")


def test_the_python_example_prints_what_is_shown(capsys: pytest.CaptureFixture[str]) -> None:
    exec(first_block("python"), {})
    assert capsys.readouterr().out == first_block("text")
