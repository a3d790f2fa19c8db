"""A plugin whose file lies on another machine: its contents are enough."""

from pathlib import Path

from sim.core.plugins import load_plugin, loaded_plugins
from sim.experiment import run_scenario
from sim.scenario import load_text

FASTEST = Path(__file__).resolve().parents[3] / "docs" / "extending" / "fastest.py"
SCENARIO = """\
scenario: far
run: {duration: 1s, warmup: 0s, replications: 1}
services: {api: {instances: 2, cpu: exponential(1ms)}}
traffic: {users: {to: api, arrivals: poisson(100/s), balance: fastest}}
"""


def test_contents_are_enough(tmp_path: Path) -> None:
    path = tmp_path / "gone" / "fastest.py"
    load_plugin(path, FASTEST.read_bytes())
    assert [plugin.path for plugin in loaded_plugins()][-1] == path
    run = run_scenario(load_text(SCENARIO, "far.yaml"), workers=1).runs[0]
    assert run.scope("source", "users").cohort.outcomes["ok"] > 50


def test_a_worker_runs_the_version_of_each_job(tmp_path: Path) -> None:
    assert load_plugin(tmp_path / "mine.py", b"A = 1\n") is load_plugin(tmp_path / "mine.py", b"A = 1\n")
    assert load_plugin(tmp_path / "mine.py", b"A = 2\n").A == 2
