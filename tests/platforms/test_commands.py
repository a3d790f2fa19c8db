"""The main commands work as separate processes with two workers, in a folder with a space and an accent in its name.

These tests run on every platform. `make verify-windows` runs them under Wine.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import urllib.request
from pathlib import Path

import nbformat
import pytest
from nbclient import NotebookClient

import sim
from sim.core.shell import join_command

pytestmark = pytest.mark.slow

ROOT = Path(__file__).resolve().parents[2]
DSIM = [sys.executable, "-m", "sim"]
PATIENCE_S = 900
SCENARIO = """\
scenario: café
run: {duration: 10s, warmup: 1s, replications: 4}
services:
  ids: {instances: 2, cpu: 1ms, process: ids}
traffic:
  clients: {to: ids, arrivals: poisson(20/s), timeout: 1s, workload: unique_ids}
variants:
  fast: {}
  slow: {services.ids.cpu: 20ms}
expect:
  - unique
"""
PLUGIN = """\
import sim


class Ids(sim.Process):
    async def generate(self):
        self.disk["last"] = self.disk.get("last", 0) + 1  # never synced → lost in a crash
        return self.name, self.disk["last"]
"""
FILES = "my ids.yaml", "--plugin", "ids.py"


@pytest.fixture(autouse=True)
def _working_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (folder := tmp_path / "Zoë Łoś").mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    for variable in ("PYTHONUTF8", "PYTHONIOENCODING"):  # they would hide the code page of Windows
        monkeypatch.delenv(variable, raising=False)
    Path("my ids.yaml").write_text(SCENARIO, "utf-8")
    Path("ids.py").write_text(PLUGIN, "utf-8")


def paste(command: str, status: int = 0) -> str:
    """Run a `dsim` command in the system's shell, and return what it prints to a pipe."""
    line = "python -m sim" + command.removeprefix("dsim")
    done = subprocess.run(line, shell=True, capture_output=True, encoding="utf-8", timeout=PATIENCE_S)
    assert done.returncode == status and "Traceback" not in done.stderr, done.stdout + done.stderr
    return done.stdout


def dsim(*arguments: str, status: int = 0) -> str:
    return paste(join_command(["dsim", *arguments]), status)


def test_run_saves_into_an_empty_folder_and_prints_unicode() -> None:
    Path("empty").mkdir()
    assert "✓" in dsim("run", *FILES, "--workers", "2", "--out", "empty", "--set", "run.record=all")
    assert len(sim.load_results("empty").runs) == 8
    assert not list(Path().rglob(".*"))


def test_compare_prints_the_same_with_one_worker_and_with_two() -> None:
    one, two = (dsim("compare", *FILES, "--workers", workers) for workers in "12")
    assert one == two and re.search(r"worse +slow", two)


def test_a_comparison_can_be_written_as_json() -> None:
    """Since Python 3.12, a weighted `fmean` of NumPy numbers is one too, and `json` refuses its comparisons."""
    cells = json.loads(dsim("compare", *FILES, "--workers", "1", "--json"))["comparison"]["scorecard"]
    assert any(cell["metric"] == "latency_mean_s" and cell["is_large"] is True for cell in cells)


def test_break_prints_a_command_that_replays_its_finding() -> None:
    printed = dsim("break", *FILES, "--workers", "2", status=1)
    assert "✗" in paste(re.search(r"dsim run .*", printed)[0], status=1)


def test_a_lab_passes_its_solution_and_fails_its_starter() -> None:
    shutil.copy(ROOT / "tests/search/challenges/labs/unique_ids.py", "solved.py")
    dsim("challenge", "grade", "unique-ids", "solved.py", "--run-code", "--workers", "2")
    dsim("challenge", "start", "unique-ids", "--out", "starter.py")
    printed = dsim("challenge", "grade", "unique-ids", "starter.py", "--run-code", "--workers", "2", status=1)
    assert "repeats generate()" in paste(re.search(r"dsim run .*", printed)[0])


def test_play_serves_the_page_and_simulates() -> None:
    command = [*DSIM, "play", *FILES, "--no-browser"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, encoding="utf-8") as server:
        try:
            address = re.search(r"http://127\.0\.0\.1:\d+/\S+/", server.stdout.readline())[0]
            with urllib.request.urlopen(address, timeout=PATIENCE_S) as page:
                assert b"<script" in page.read()
            question = json.dumps({"state": {"variant": "fast", "set": {}, "acts": []}}).encode()
            with urllib.request.urlopen(f"{address}ask", question, PATIENCE_S) as lines:
                assert any(json.loads(line).get("runs", 0) >= 4 for line in lines)
        finally:
            server.kill()


@pytest.mark.skipif(not shutil.which("npm"), reason="needs npm")
def test_site_writes_the_pages_and_the_simulator() -> None:
    dsim("site", "public", "quickstart", "watch-raft")
    dsim("site", "public", "quickstart")  # replaces the first site
    assert Path("public/play.html").is_file() and list(Path("public").rglob("packages.bin"))
    assert list(Path("public").rglob("quickstart*")) and not list(Path("public").rglob("watch-raft*"))


def test_a_notebook_runs_its_own_class_in_two_workers() -> None:
    sources = PLUGIN, "results = sim.run('my ids.yaml', workers=2)\nresults.compare()", "results.select().plot()"
    notebook = nbformat.v4.new_notebook(cells=list(map(nbformat.v4.new_code_cell, sources)))
    NotebookClient(notebook, timeout=PATIENCE_S, kernel_name="python3").execute()
    _, comparison, plot = notebook.cells
    assert "worse" in comparison.outputs[-1].data["text/html"]
    assert "image/png" in plot.outputs[-1].data


def test_the_quickstart_needs_only_the_kernel_the_tracer_and_its_two_policies() -> None:
    """A unit is compiled when it is first loaded, so these are all that a first run compiles."""
    program = (
        "import sim\n"
        "from sim.core.compiled.jit import CompilationUnit\n"
        "load = CompilationUnit._load\n"
        "CompilationUnit._load = lambda unit: print(unit.name) or load(unit)\n"
        "sim.run('quickstart', replications=1, workers=1)"
    )
    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()
    assert sorted(loaded) == ["filter-retry-RetryFilter", "kernel", "policy-round_robin-RoundRobin", "tracer"]
