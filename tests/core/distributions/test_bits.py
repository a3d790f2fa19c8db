"""Interpreted and compiled draws are equal to the bit."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from sim.core.compiled.jit import INTERPRETED
from sim.core.distributions import draw_many
from tests.core.distributions.cases import CASES, KEY

pytestmark = pytest.mark.slow

DRAWS = 300
PROGRAM = "from tests.core.distributions.test_bits import show; show()"


def lines() -> list[str]:
    return [
        f"{name}: {' '.join(value.hex() for value in draw_many(case.distribution, KEY, DRAWS).tolist())}"
        for name, case in CASES.items()
    ]


def show() -> None:
    print("\n".join(lines()))


@pytest.mark.skipif(INTERPRETED, reason="needs the compiled draws")
def test_interpreted_draws_are_the_compiled_ones() -> None:
    run = subprocess.run(
        [sys.executable, "-W", "error::RuntimeWarning", "-c", PROGRAM],
        cwd=Path(__file__).parents[3],
        env={**os.environ, "NUMBA_DISABLE_JIT": "1"},
        capture_output=True,
        text=True,
        timeout=120,
    )
    assert run.returncode == 0, run.stderr
    interpreted = run.stdout.splitlines()
    assert len(interpreted) == len(CASES)
    for theirs, ours in zip(interpreted, lines(), strict=True):
        assert theirs == ours, f"{ours.partition(':')[0]} differs"
