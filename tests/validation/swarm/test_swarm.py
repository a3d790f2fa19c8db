"""Random scenarios keep every invariant (contract 1). The long run checks indices too, with a kernel of its own."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from sim.engine import Simulation, clock
from tests.validation.swarm.invariants import branches
from tests.validation.swarm.search import search
from tests.validation.swarm.snapshot import Snapshot
from tests.validation.swarm.swarm import Knobs, failures, model_of

ROOT = Path(__file__).resolve().parents[3]
OUT_OF_BOUNDS = """
from sim.engine import Simulation
from sim.kernel.state.tables import CAPACITY
from sim.scenario.loader import load_text
simulation = Simulation(load_text('''
scenario: small
run: {duration: 1s, warmup: 0s}
services: {api: {cpu: 1ms}}
traffic: {users: {to: api, arrivals: constant(10/s)}}
''', 'small.yaml').resolve('baseline'))
simulation.tables.state["source"][0]["targets"] = CAPACITY["branch"] + 5
simulation.run()
"""


def checked(*command: str) -> subprocess.CompletedProcess[str]:
    """Run Python with Numba's bounds checks on."""
    environment = os.environ | {"NUMBA_BOUNDSCHECK": "1", "PYTHONPATH": str(ROOT)}
    return subprocess.run(
        [sys.executable, *command], cwd=ROOT, env=environment, capture_output=True, text=True, check=False, timeout=3600
    )


@pytest.mark.slow
def test_random_scenarios_keep_every_invariant() -> None:
    search(10, derandomize=True)


def test_a_service_without_instances_has_no_localities() -> None:
    assert not failures(Knobs(151, regions=1))


def test_a_behaviour_may_end_with_work_left(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Seen only where one looks between its end and the task's next step, as the control plane may."""
    monkeypatch.setattr(clock, "LOOK_EVERY_S", 0.0)
    simulation = Simulation(model_of(Knobs(12844, behaviours=1)), requests_path=tmp_path / "rows")
    found: list[str] = []
    simulation.env.on_look = lambda: found.extend(branches(Snapshot(simulation.tables)))
    simulation.run()
    assert not found


@pytest.mark.slow
def test_many_random_scenarios_keep_every_invariant() -> None:
    """Other ones each time."""
    done = checked("-m", "tests.validation.swarm.search", "500", "--random")
    assert done.returncode == 0, done.stderr[-5000:]


@pytest.mark.slow
def test_indices_are_checked() -> None:
    """A planted index behind a table's end is noticed where it is used."""
    done = checked("-c", OUT_OF_BOUNDS)
    assert done.returncode == 1
    assert "IndexError" in done.stderr
