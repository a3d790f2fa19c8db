"""The plugin `tests.xdist_workers` hides no test and no failure."""

import os
import subprocess
import sys
from pathlib import Path

from tests.tidy.sources import ROOT

EVERY_OUTCOME = """
import os, pytest

with open(os.environ["PYTEST_XDIST_WORKER"], "a") as imports:
    print(__name__, file=imports)

@pytest.fixture
def broken_setup():
    raise RuntimeError

@pytest.fixture
def broken_teardown():
    yield
    raise RuntimeError

def test_pass(): pass
def test_failure(): assert False
def test_setup(broken_setup): pass
def test_teardown(broken_teardown): pass
@pytest.mark.skip
def test_skip(): pass
"""


def test_workers_collect_in_opposite_orders_and_report_every_outcome(tmp_path: Path) -> None:
    modules = ["test_a", "test_b"]
    for name in modules:
        (tmp_path / f"{name}.py").write_text(EVERY_OUTCOME)
    plugins = ["--disable-plugin-autoload", "-p", "xdist", "-p", "tests.xdist_workers"]
    command = [sys.executable, "-m", "pytest", *plugins, "-n", "2", "--tb=no"]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "2 failed, 4 passed, 2 skipped, 4 errors" in done.stdout, done.stdout
    assert [(tmp_path / worker).read_text("utf-8").split() for worker in ("gw0", "gw1")] == [modules, modules[::-1]]
