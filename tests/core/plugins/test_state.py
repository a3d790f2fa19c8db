"""`request.state` lives as long as its process."""

from pathlib import Path

import pytest

import sim
from sim.core.plugins import load_plugin
from sim.engine import Simulation
from sim.scenario import load_text

pytestmark = pytest.mark.slow

PLUGIN = """
def handle(request):
    request.state["seen"] = request.state.get("seen", 0) + 1
    if request.state["seen"] > 5:
        request.fail()
    yield request.timeout(0.001)
"""
SCENARIO = """
scenario: s
run: {duration: 10s, warmup: 0s, replications: 4}
services: {api: {instances: 2, endpoints: {main: {behaviour: "remembers:handle"}}}}
traffic: {users: {to: api, arrivals: constant(10/s)}}
"""


def test_each_process_of_each_replication_begins_anew(tmp_path: Path) -> None:
    (tmp_path / "remembers.py").write_text(PLUGIN)
    load_plugin(tmp_path / "remembers.py")
    scenario = load_text(SCENARIO, "s.yaml")
    for workers in (1, 2):
        runs = sim.run(scenario, workers=workers).runs
        assert [run.scope("source", "users").cohort.outcomes["ok"] for run in runs] == [2 * 5] * 4
    crash = "failures: {one: {at: 5050ms, crash: api-1, for: 10ms}}\n"
    run = Simulation(load_text(SCENARIO + crash, "s.yaml").resolve("baseline")).run()
    assert run.scope("source", "users").cohort.outcomes["ok"] == 3 * 5
