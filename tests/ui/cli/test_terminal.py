"""Names and texts reach the terminal verbatim, and are never interpreted as markup or control sequences."""

import os
from pathlib import Path

import pytest

from sim.ui.cli import app
from tests.ui.cli.command import CachingRunner

STRANGE = """\
scenario: s
title: "[/x] :smile: [bold]"
run: {duration: 2s, warmup: 1s, replications: 2}
services:
  api: {cpu: 2ms}
traffic:
  users: {to: api, arrivals: poisson(100/s), slo: {availability: 99%}}
failures:
  "[/x] dies": {at: 1s, crash: {instance: api-1}, for: 500ms}
variants: {one: {}, two: {services: {api: {cpu: 3ms}}}}
"""
FILES = {"strange.yaml": STRANGE}
RED = "\x1b[31m"


def output(*arguments: str, status: int = 0) -> str:
    result = CachingRunner().invoke(app, arguments)
    assert result.exit_code == status, result.output
    return result.output


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run", "compare"])
@pytest.mark.usefixtures("unrendered_pictures")
def test_names_are_not_interpreted_as_markup(command: str) -> None:
    said = output(command, "strange.yaml", "--full", "--out", "[/results]")
    assert "[/x] dies" in said
    assert f"Results are in {Path('[/results]')}" in said


def test_titles_are_not_interpreted_as_markup() -> None:
    assert "[/x] :smile: [bold]" in output("explain", "strange.yaml")
    assert "[/x] :smile: [bold]" in output("compare", "strange.yaml")


def test_control_characters_of_texts_and_names_are_refused(folder: Path) -> None:
    for text in ('title: "\\e[31m"', '"\\e[31m": 5'):
        (folder / "red.yaml").write_text(STRANGE.replace("title:", f"{text}\ndescription:"))
        said = output("run", "red.yaml", status=2)
        assert "U+001B" in said
        assert RED not in said


@pytest.mark.skipif(os.name == "nt", reason="needs control characters in file names")
def test_control_characters_of_files_and_options_stay_off_the_terminal(folder: Path) -> None:
    (folder / f"{RED}.yaml").write_text(STRANGE)
    assert "\\x1b[31m.yaml" in output("list", ".")
    for arguments in (["run", f"{RED}"], ["run", "strange.yaml", "--set", f"{RED}=3"], ["list", "."]):
        assert RED not in CachingRunner().invoke(app, arguments).output
