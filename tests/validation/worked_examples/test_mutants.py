"""The worked examples catch mutants of the transport code."""

import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow


def test_every_transport_mutant_is_caught() -> None:
    done = subprocess.run(
        [sys.executable, "-m", "tests.validation.worked_examples.mutants"],
        capture_output=True,
        text=True,
        env={**os.environ, "NUMBA_DISABLE_JIT": "1"},
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
