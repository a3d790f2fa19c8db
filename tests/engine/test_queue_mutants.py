"""The worked examples of message queues catch kernel mutants."""

import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow


def test_every_mutant_is_caught() -> None:
    environment = {**os.environ, "NUMBA_DISABLE_JIT": "1"}
    command = [sys.executable, "-m", "tests.engine.queue_mutants"]
    done = subprocess.run(command, capture_output=True, text=True, env=environment, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert done.stdout.count(": test_") >= 17


def test_every_mutant_of_sqs_is_caught() -> None:
    command = [sys.executable, "-m", "tests.systems.stores.sqs_mutants"]
    done = subprocess.run(command, capture_output=True, text=True, env=os.environ | {"NUMBA_DISABLE_JIT": "1"})
    assert done.returncode == 0, done.stdout + done.stderr
