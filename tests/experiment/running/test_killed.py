"""A killed sweep resumes: identical output, no stored run recomputed, no leftover files."""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import chdir
from pathlib import Path

import numpy as np
import pytest

from sim.experiment.running.run_store import PARTIAL
from tests.ui.cli.command import Command

pytestmark = pytest.mark.slow

ROOT = Path(__file__).resolve().parents[3]
SCENARIO = """\
scenario: killed
run: {duration: 20s, warmup: 1s, replications: 4, seed: 3}
services: {api: {instances: 4, cpu: exponential(2ms)}}
traffic: {users: {to: api, arrivals: poisson(1000/s)}}
"""
ARGUMENTS = "killed.yaml", "--json", "--quiet"
PATIENCE_S = 600


class Place:
    """A folder with a scenario and a store."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.store = folder, folder / "store"
        (folder / "killed.yaml").write_text(SCENARIO)
        self.environment = {
            **os.environ, "PYTHONPATH": str(ROOT), "DSIM_STORE": str(self.store), "TMPDIR": str(folder / "tmp"),
        }  # fmt: skip
        (folder / "tmp").mkdir()

    def start(self, *options: str, read: bool = False) -> subprocess.Popen[bytes]:
        """What it prints goes nowhere unless it is to be `read`: a full pipe would hold it up."""
        command = [sys.executable, "-m", "sim", "sweep", *ARGUMENTS, *options]
        to = subprocess.PIPE if read else subprocess.DEVNULL
        return subprocess.Popen(command, cwd=self.folder, env=self.environment, stdout=to, stderr=to)

    def result(self, *options: str) -> bytes:
        process = self.start(*options, read=True)
        out, errors = process.communicate(timeout=10 * PATIENCE_S)
        assert process.returncode == 0, errors.decode()
        return out

    def uninterrupted_result(self, *options: str) -> bytes:
        """Return the output of the same sweep in the test's own process, which uses no store."""
        with chdir(self.folder):
            result = Command("sweep")(*ARGUMENTS, *options)
        assert result.exit_code == 0, result.output
        return result.stdout_bytes

    def stored(self) -> dict[Path, int]:
        """The runs, with a number that changes when one is written again."""
        runs = (path for path in self.store.glob("?/*") if path.is_file())
        return {path: path.stat().st_ino for path in runs}


@pytest.fixture
def place(tmp_path: Path) -> Place:
    return Place(tmp_path)


def wait_for_more(place: Place, process: subprocess.Popen[bytes], than: int) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while len(place.stored()) <= than and process.poll() is None and time.monotonic() < deadline:
        time.sleep(0.01)


def kill(process: subprocess.Popen[bytes]) -> None:
    process.send_signal(signal.SIGKILL)
    process.communicate()


def check(place: Place, before: dict[Path, int], result: bytes, points: int) -> None:
    after = place.stored()
    assert before.items() <= after.items(), "a stored run was computed again"
    assert len(after) == 4 * points
    assert len(json.loads(result)["points"]) == points
    assert sorted(path.name for path in place.folder.iterdir()) == ["killed.yaml", "store", "tmp"]
    assert not [path for path in (place.folder / "tmp").iterdir() if path.name.startswith("dsim")]


def test_a_killed_sweep_resumes(place: Place) -> None:
    over = ("--over", "run.load=[50%, 60%, 70%]")
    process = place.start(*over)
    wait_for_more(place, process, 1)
    kill(process)
    before = place.stored()
    assert before
    result = place.result(*over)
    check(place, before, result, points=3)
    assert result == place.uninterrupted_result(*over)


def test_a_sweep_that_is_killed_a_dozen_times(place: Place) -> None:
    """At random moments: a third of them while Python starts, the others while runs are computed and written."""
    over = ("--over", "run.load=50%..150%:40", "--set", "run.duration=40s")
    moments = np.random.default_rng(12).uniform(0.0, 0.5, 12)
    seen: dict[Path, int] = {}
    for number, moment_s in enumerate(moments):
        process = place.start(*over)
        if number % 3:
            wait_for_more(place, process, len(seen))
            time.sleep(moment_s / 5)  # about as long as a few runs take
        else:
            time.sleep(moment_s)
        kill(process)
        now = place.stored()
        assert seen.items() <= now.items(), "a stored run was computed again"
        seen = now
    result = place.result(*over)
    check(place, seen, result, points=40)
    assert len(list((place.store / PARTIAL).iterdir())) <= len(moments)  # the next writer sweeps them, after a while
    assert result == place.uninterrupted_result(*over)


@pytest.fixture
def cluster(place: Place) -> Iterator[tuple[str, list[subprocess.Popen[bytes]]]]:
    """The address of a scheduler on this machine, and two workers."""
    pytest.importorskip("distributed")
    file = place.folder / "tmp" / "scheduler.json"

    def dask(*arguments: str) -> subprocess.Popen[bytes]:
        command = [sys.executable, "-m", "dask", *arguments, "--no-dashboard"]
        return subprocess.Popen(
            command,
            cwd=place.folder / "tmp",
            env=place.environment,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )

    started = [dask("scheduler", "--host", "127.0.0.1", "--port", "0", "--scheduler-file", str(file))]
    try:
        deadline = time.monotonic() + PATIENCE_S
        while not file.exists() and time.monotonic() < deadline:
            time.sleep(0.1)
        address = json.loads(file.read_text("utf-8"))["address"]
        started += [dask("worker", address, "--nthreads", "1", "--no-nanny") for _ in range(2)]
        yield address, started[1:]
    finally:
        for process in started:
            kill(process)


def test_a_cluster_that_loses_a_worker(place: Place, cluster: tuple[str, list[subprocess.Popen[bytes]]]) -> None:
    """And then the command that uses it."""
    address, workers = cluster
    over = ("--over", "run.load=50%..150%:10")
    process = place.start(*over, "--cluster", address)
    wait_for_more(place, process, 4)
    kill(workers[0])
    wait_for_more(place, process, 12)
    kill(process)
    before = place.stored()
    assert 12 < len(before) < 40
    result = place.result(*over, "--cluster", address)
    check(place, before, result, points=10)
    assert result == place.uninterrupted_result(*over)
