"""The worked examples of the replicated log, channels and load reports, and the Python Raft, catch kernel mutants."""

import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("subject, least", [("log", 24), ("channel", 8), ("route", 4), ("report", 7)])
def test_every_mutant_is_caught(subject: str, least: int) -> None:
    environment = {**os.environ, "NUMBA_DISABLE_JIT": "1"}
    command = [sys.executable, "-m", f"tests.engine.{subject}_mutants"]
    done = subprocess.run(command, capture_output=True, text=True, env=environment, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert done.stdout.count(": test_") + done.stdout.count(": against_raft") >= least
