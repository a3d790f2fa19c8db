"""`run` and `compare` print their verdict before they save or plot, and write their files even if nobody reads it."""

from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

from sim.ui.cli import app, compare, output

SCENARIO = """
run: {duration: 10s, warmup: 1s, replications: 2}
services: {api: {cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(50/s)}}
variants: {small: {}, large: {services.api.instances: 2}}
"""
pytestmark = pytest.mark.parametrize("command, steps", [("run", ["SAVE"]), ("compare", ["SAVE", "PLOT"])])


def invoke(command: str, folder: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Return the output of a command in which saving and plotting only print a mark."""

    def plot(*arguments: Any) -> list[Path]:
        print("PLOT")
        return []

    monkeypatch.setattr("sim.ui.cli.simulate.save_results", lambda *_: print("SAVE"))
    monkeypatch.setattr(compare, "_write_plots", plot)
    (folder / "shop.yaml").write_text(SCENARIO, "utf-8")
    result = CliRunner().invoke(app, [command, str(folder / "shop.yaml"), "--out", str(folder / "out")])
    assert result.exit_code == 0 and (folder / "out").is_dir(), result.output
    return result.stdout


def test_the_verdict_comes_first(
    command: str, steps: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = invoke(command, tmp_path, monkeypatch)
    positions = [text.index(mark) for mark in ("p99", *steps, "Results are in")]
    assert positions == sorted(positions) and text.count("SAVE") == 1


def test_a_closed_pipe_loses_no_file(
    command: str, steps: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def closed(*arguments: Any, **options: Any) -> None:
        raise BrokenPipeError

    monkeypatch.setattr(output, "print", closed, raising=False)
    assert invoke(command, tmp_path, monkeypatch).split() == steps
