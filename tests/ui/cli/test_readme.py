"""The README's first commands and its Python example. `.ci/readme` runs the commands themselves."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from html import unescape
from pathlib import Path
from typing import Any

import pytest

from tests.ui.cli.test_examples import ROOT, blocks, commands

README = ROOT / "README.md"


def first_block(language: str) -> str:
    return next(text for kind, text in blocks(README) if kind == language)


def test_the_first_command_runs_the_comparison_whose_output_is_shown() -> None:
    assert [line.partition("#")[0].strip() for line in first_block("sh").splitlines()] == ["make demo", "make test"]
    [(command, _)] = commands(first_block("console"), "$ ")
    recipe = (ROOT / "Makefile").read_text("utf-8").partition("\ndemo:")[2].partition("\n\n")[0]
    assert recipe.endswith(f"$(BIN)/{command} --out runs/demo")


@pytest.mark.skipif(sys.platform == "win32", reason="needs bash")
def test_ci_runs_the_commands_in_one_shell_and_stops_at_a_failure(folder: Path) -> None:
    shutil.copytree(ROOT / ".ci", ".ci")
    assert "\n.ci/readme\n" in Path(".ci/run").read_text("utf-8")
    Path("README.md").write_text("```sh\na=1  # set\n```\necho prose\n```sh\necho $a\nfalse\necho late\n```\n")
    done = subprocess.run([folder / ".ci/readme"], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == (1, "1\n")


def test_the_python_example_shows_its_speed_and_its_violation() -> None:
    *program, last = first_block("python").splitlines()
    names: dict[str, Any] = {}
    exec("\n".join(program), names)
    html = eval(last, names)._repr_html_()
    printed = " ".join(unescape(re.sub(r"<[^<>]*>", " ", html)).split())
    shown = [" ".join(line.strip(" …").split()) for line in first_block("text").splitlines()]
    assert re.search(r"p50 [1-9].* ms, p99 [1-9].* ms.*is stale", " ".join(shown))
    assert not [line for line in shown if line not in printed], printed
