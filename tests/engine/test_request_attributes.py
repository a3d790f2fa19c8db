"""A behaviour can read the key and the priority of its request, also with a compiled kernel."""

from pathlib import Path

import sim
from sim.engine import Simulation

PLUGIN = """
def handle(request):
    request.cluster.record("test", "seen", str(request.key), str(request.priority))
    yield request.timeout(0.0)
"""
SCENARIO = """
scenario: attributes
run: {duration: 1s, warmup: 0s}
services: {api: {endpoints: {main: {behaviour: "attributes:handle"}}}}
traffic: {users: {to: api, arrivals: constant(200/s), key: uniform(3), priority: {0: 50%, 2: 50%}}}
"""


def test_a_behaviour_sees_every_key_and_priority(tmp_path: Path) -> None:
    (tmp_path / "attributes.py").write_text(PLUGIN)
    (tmp_path / "s.yaml").write_text(SCENARIO)
    scenario = sim.load(tmp_path / "s.yaml", plugins=[tmp_path / "attributes.py"])
    seen = Simulation(scenario.resolve("baseline")).run().logged("seen")
    assert len({line.subject for line in seen}) == 3
    assert {line.detail for line in seen} == {"0", "2"}
