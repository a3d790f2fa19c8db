"""The comparison with the reference simulator catches mutants of the kernel."""

import os
import subprocess
import sys

import pytest

from tests.validation.reference.kernel_mutants import MUTANTS

pytestmark = pytest.mark.slow


def test_every_kernel_mutant_is_caught() -> None:
    done = subprocess.run(
        [sys.executable, "-m", "tests.validation.reference.kernel_mutants"],
        capture_output=True,
        text=True,
        env={**os.environ, "NUMBA_DISABLE_JIT": "1"},
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert len(MUTANTS) >= 10 and done.stdout.count("seed") == len(MUTANTS)
