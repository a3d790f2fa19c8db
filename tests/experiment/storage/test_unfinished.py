"""Partial files left by killed processes are removed by the next write to the same folder."""

import os
import subprocess
import sys
import time
from pathlib import Path

import pytest

from sim.core.unfinished_folders import ABANDONED_S, ScratchFolder
from sim.experiment.storage.folder import atomic_output_folder
from tests.ui.cli.command import Command

ROOT = Path(__file__).resolve().parents[3]
WRITER = """
import sys, time
from pathlib import Path
from sim.experiment.storage.folder import atomic_output_folder
from sim.core.unfinished_folders import ScratchFolder
with atomic_output_folder(Path("out")) as folder, ScratchFolder() as scratch:
    (folder / "half").write_text("half")
    print("writes", flush=True)
    time.sleep(60)
"""


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (tmp_path / "tmp").mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "tmp"))
    monkeypatch.setenv("TMPDIR", str(tmp_path / "tmp"))
    monkeypatch.chdir(tmp_path)
    return tmp_path


def entries(folder: Path) -> list[str]:
    return sorted(str(path.relative_to(folder)) for path in (*folder.iterdir(), *(folder / "tmp").iterdir()))


def write() -> None:
    with atomic_output_folder(Path("another")) as another, ScratchFolder():
        (another / "whole").write_text("whole")


@pytest.mark.slow
def test_leftovers_of_dead_processes_are_removed_and_those_of_live_ones_stay(folder: Path) -> None:
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    process = subprocess.Popen([sys.executable, "-c", WRITER], stdout=subprocess.PIPE, env=environment)
    assert process.stdout and process.stdout.readline()
    time.sleep(1.1)
    write()
    assert len(entries(folder)) == 4  # the other's two beside `another` and `tmp`
    process.kill()
    process.wait()
    (folder / "another").rename(folder / "first")
    write()
    assert entries(folder) == ["another", "first", "tmp"]
    assert [path.name for path in (folder / "another").iterdir()] == ["whole"]


def test_leftovers_of_an_older_version(folder: Path) -> None:
    """They do not show whether somebody writes there, so only old ones of the same name go."""
    for name in (".another.partial-old", ".another.partial-new", ".others.partial-old"):
        (folder / name).mkdir()
        if name.endswith("old"):
            os.utime(folder / name, (time.time() - ABANDONED_S - 1,) * 2)
    write()
    assert entries(folder) == [".another.partial-new", ".others.partial-old", "another", "tmp"]


@pytest.mark.parametrize("command, option", [("report", "--out"), ("check", "--junit")])
def test_an_unwritable_file_is_reported_before_anything_runs(folder: Path, command: str, option: str) -> None:
    Path("small.yaml").write_text(
        "scenario: small\nrun: {duration: 2s}\nservices: {api: {cpu: 1ms}}\nexpect: [p99 < 1s]\n"
        "traffic: {users: {to: api, arrivals: poisson(9/s)}}\n"
    )
    sentence = Command(command).refused("small.yaml", option, str(folder / "tmp"))
    assert "cannot be written: Is a directory; choose another file" in sentence
