"""An existing link, pipe or folder at an output path is written through or rejected, never replaced."""

import os
import subprocess
import sys
import threading
from pathlib import Path

import pytest
from typer.testing import Result

from sim.ui.cli import app
from tests.platforms.features import needs_symlinks
from tests.ui.cli.command import CachingRunner

ROOT = Path(__file__).resolve().parents[3]
SMALL = """\
scenario: small
run: {duration: 2s, warmup: 1s, replications: 1}
services: {api: {cpu: 2ms}}
traffic: {users: {to: api, arrivals: poisson(50/s)}}
"""
FILES = {"small.yaml": SMALL}
WRITES = [("schema", "--out", "x.json", b"{"), ("explain", "--picture", "x.png", b"\x89PNG")]


def dsim(command: str, *options: str) -> Result:
    return CachingRunner().invoke(app, [command, *(() if command == "schema" else ("small.yaml",)), *options])


@pytest.mark.parametrize("command, option, name, begins", WRITES)
@pytest.mark.parametrize("there", [True, False])
@needs_symlinks
def test_links_at_the_output_path_are_preserved(
    folder: Path, command: str, option: str, name: str, begins: bytes, there: bool
) -> None:
    if there:
        (folder / "real").write_text("old")
    (folder / name).symlink_to("real")
    assert dsim(command, option, name).exit_code == 0
    assert (folder / name).is_symlink()
    assert (folder / "real").read_bytes().startswith(begins)


@pytest.mark.parametrize("command, option, name, begins", WRITES)
@pytest.mark.skipif(not hasattr(os, "mkfifo"), reason="needs named pipes")
def test_pipes_are_written_to(folder: Path, command: str, option: str, name: str, begins: bytes) -> None:
    os.mkfifo(name)
    read: list[bytes] = []
    reader = threading.Thread(target=lambda: read.append((folder / name).read_bytes()), daemon=True)
    reader.start()
    assert dsim(command, option, name).exit_code == 0
    reader.join(10)
    assert read[0].startswith(begins)
    assert (folder / name).is_fifo()


@pytest.mark.parametrize("command, option, name, begins", WRITES)
def test_folders_are_refused(folder: Path, command: str, option: str, name: str, begins: bytes) -> None:
    (folder / name).mkdir()
    result = dsim(command, option, name)
    assert result.exit_code == 2
    assert f"{name}: " in result.stderr and "Traceback" not in result.stderr


@pytest.mark.parametrize("there", [True, False])
@needs_symlinks
def test_results_go_through_a_link(folder: Path, there: bool) -> None:
    if there:
        (folder / "real").mkdir()
    (folder / "out").symlink_to("real")
    assert dsim("run", "--out", "out").exit_code == 0
    assert (folder / "out").is_symlink()
    assert (folder / "real" / "manifest.json").exists()


@pytest.mark.slow
def test_results_on_a_file_system_of_their_own(folder: Path) -> None:
    """Its root cannot be renamed, nor anything from outside into it."""
    (folder / "out").mkdir()
    mount = "mount -t tmpfs none out"
    if subprocess.run(["unshare", "-rm", "sh", "-c", mount], capture_output=True).returncode:
        pytest.skip("nothing can be mounted here")
    line = f"{mount} && {sys.executable} -m sim run small.yaml --out out --quiet && ls -A out"
    done = subprocess.run(
        ["unshare", "-rm", "sh", "-c", line], capture_output=True, text=True, env=os.environ | {"PYTHONPATH": str(ROOT)}
    )
    assert "manifest.json" in done.stdout, done.stderr
    assert "partial" not in done.stdout
