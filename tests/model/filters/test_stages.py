"""A built-in filter is one file: it declares its stage, and gets that key of call policies."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from sim.model.filters import FILTERS

ROOT = Path(__file__).resolve().parents[3]
FILTER = """
from sim.core.distributions import Parameter
from sim.model.filters import SEND, SHED, Filter, refuse, register

@register
class Fuse(Filter):
    name, stage = "wire@2.4", "breaker"
    parameters = {"calls": Parameter("integer", "calls that it lets pass", default=4, at_least=1)}

    def admit(client):
        return SEND if client.calls > 0 else refuse(SHED)

    def on_send(client):
        client.calls -= 1
"""
"""As it would stand in `sim/model/filters/fuse.py`."""
CHECKS = """
import json
import fuse
from sim.scenario.analysis import explain
from sim.engine import simulate
from sim.scenario import load_text
from sim.scenario.schema import schema

SCENARIO = '''
scenario: s
run: {duration: 1s, warmup: 0s}
services: {api: {io: 1ms}}
traffic: {users: {to: api, arrivals: constant(10/s), hedge: {}, breaker: WRITTEN}}
'''

def passed(written):
    scenario = load_text(SCENARIO.replace("WRITTEN", written), "s.yaml")
    model = scenario.resolve("baseline")
    return simulate(model).scope("source", "users").attempts["ok"], explain(model).calls[0].filters

def mistake(written):
    try:
        load_text(SCENARIO.replace("WRITTEN", written), "s.yaml")
    except Exception as error:
        return str(error)

written = ("wire", "wire@2.4", "{wire@2.4: {calls: 2}}", "none")
print(json.dumps([*map(passed, written), mistake("{wire@2.4: {calls: 0}}"), "Breaker" in schema()["$defs"]]))
"""


def test_defaults_can_be_saved_with_results() -> None:
    """A manifest is JSON, which knows no infinity."""
    for kinds in FILTERS.values():
        for kind in kinds.values():
            for rule in kind.parameters.values():
                json.dumps([rule.default, *rule.words.values()], allow_nan=False)


@pytest.mark.slow
def test_a_filter_that_declares_a_stage_has_a_key(tmp_path: Path) -> None:
    (tmp_path / "fuse.py").write_text(FILTER)
    paths = os.environ | {"PYTHONPATH": f"{ROOT}{os.pathsep}{tmp_path}"}
    done = subprocess.run([sys.executable, "-c", CHECKS], env=paths, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr[-3000:]
    plain, versioned, set_, without, mistake, is_in_schema = json.loads(done.stdout)
    both = ["hedge", "breaker: wire@2.4"]
    assert plain == versioned == [4, both]
    assert set_ == [2, both]
    assert without == [10, ["hedge"]]
    assert "traffic.users.breaker.wire@2.4.calls: got 0; must be an integer of at least 1" in mistake
    assert is_in_schema
