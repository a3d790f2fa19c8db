"""What was written for the releases (40521cba to 0.8.0): scenario files, and the processes that they name."""

import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from sim.core.plugins import load_plugin
from sim.engine import simulate
from sim.engine.observed.processes import RAISED
from sim.scenario import load_text

HERE = Path(__file__).parent
SCENARIOS = [text.partition("\n") for text in (HERE / "scenarios.yaml").read_text("utf-8").split("\n---\n")]


@pytest.mark.parametrize("text", [text for _, _, text in SCENARIOS], ids=[name[2:] for name, _, _ in SCENARIOS])
def test_scenario_files(text: str) -> None:
    """They use most keys of the language, and resolve."""
    scenario = load_text(text, "released.yaml")
    assert set(scenario.models) == set(scenario.variants)


@pytest.mark.parametrize("file", sorted((HERE / "programs").glob("*.py")), ids=lambda file: file.stem)
def test_programs_with_store_clients_run(file: Path) -> None:
    """These are from the gallery of 30509f43."""
    load_plugin(file)
    scenario = load_text(file.with_suffix(".yaml").read_text("utf-8"), "released.yaml")
    for model in scenario.models.values():
        run = simulate(replace(model, run=replace(model.run, duration_s=2.0, warmup_s=0.0, drain_s=1.0, spans=())))
        assert any(scope.total.outcomes["ok"] for scope in run.scopes if scope.kind == "source")
        assert not run.logged(RAISED)


PLUGIN_WITH_LATER_NAMES = """
from sim.model.steps import HookedStep, register

for step in "purge", "scatter", "broadcast", "read_model":
    @register
    class Waits(HookedStep):
        name = step

        def enter(now):
            return 0.25
"""


def test_a_step_of_a_plugin_replaces_the_built_in_step_of_its_name(tmp_path):
    (tmp_path / "mine.py").write_text(PLUGIN_WITH_LATER_NAMES)
    (tmp_path / "s.yaml").write_text("""
    run: {duration: 20s, replications: 2}
    services: {a: {steps: [{purge: {}}, {scatter: {}}, {broadcast: {}}, {read_model: {}}, {fail: 10%}]}}
    traffic: {u: {to: a, arrivals: poisson(50/s)}}
    expect: [p50 > 990ms, p50 < 1010ms]
    """)
    for command in "run", "check":
        arguments = [sys.executable, "-m", "sim", command, "s.yaml", "--plugin", "mine.py", "--workers", "1"]
        done = subprocess.run(arguments, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
