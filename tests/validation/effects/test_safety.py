"""Under random faults, safe designs never violate their rules, and each unsafe one does."""

import os
import subprocess
import sys

import pytest

from sim.answer.why.violations import timeline_sentence
from sim.engine.observed.effects import effect_totals, mean_count
from tests.marks import slow_for
from tests.validation.effects.designs import SAFE, UNSAFE, under_random_faults


@pytest.mark.parametrize("count", [2, pytest.param(1000, marks=pytest.mark.slow)])
@pytest.mark.parametrize("name", SAFE)
def test_a_safe_design_never_violates_its_rules(name: str, count: int) -> None:
    effects = faults = pending = 0
    for seed in range(count):
        run = under_random_faults(SAFE[name], seed)
        assert not mean_count([run]), (seed, timeline_sentence([run]))
        effects += min(total.occurrences for total in effect_totals([run]).values())
        faults, pending = faults + len(run.faults), pending + mean_count([run], "pending")
    assert effects >= 30 * count and faults >= 5 * count and not pending


@pytest.mark.parametrize("name", slow_for(UNSAFE, ["asynchronous replica", "synchronous replica"]))
def test_an_unsafe_design_is_caught(name: str) -> None:
    design, kind = UNSAFE[name]
    assert any(mean_count([under_random_faults(design, seed)], kind) for seed in range(1000))


@pytest.mark.slow
def test_compiled_and_interpreted_runs_agree() -> None:
    script = (
        "from tests.validation.effects.designs import *\n"
        "for design in (SAFE['polled outbox'], SAFE['two-phase commit with locks'], saga(log='a-db', attempts=1)):\n"
        "    print(under_random_faults(design, 1).journal)"
    )
    compiled, interpreted = (
        subprocess.check_output([sys.executable, "-c", script], env=os.environ | {"NUMBA_DISABLE_JIT": flag})
        for flag in "01"
    )
    assert compiled == interpreted and compiled.count(b"effect_counts") == 3
