"""Two thousand more ordinary systems, with every index into a kernel table checked.

`make verify-bounds-1` to `make verify-bounds-4` each run a quarter of them.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.verification

ROOT = Path(__file__).resolve().parents[3]
SEEDS = range(1001, 3001)
PARTS = 4
SEEDS_PER_PROCESS = 50


def name_of(first: int) -> str:
    return f"part{SEEDS.index(first) * PARTS // len(SEEDS) + 1}-{first}"


@pytest.mark.parametrize("first", SEEDS[::SEEDS_PER_PROCESS], ids=name_of)
def test_many_ordinary_systems_pass_with_bounds_checking(first: int) -> None:
    environment = os.environ | {"NUMBA_BOUNDSCHECK": "1", "PYTHONPATH": str(ROOT)}
    last = first + SEEDS_PER_PROCESS - 1
    command = [sys.executable, "-m", "tests.validation.ordinary.truths", str(first), str(last)]
    done = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, timeout=3600, check=True)
    lines = done.stdout.splitlines()
    wrong = [f"{before}\n{line}" for before, line in zip(["", *lines], lines, strict=False) if line.startswith(" ")]
    assert not wrong, "\n".join(wrong)
