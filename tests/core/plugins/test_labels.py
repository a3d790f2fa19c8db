"""A parameter of the kind `label` gives compiled code a label's bit."""

from pathlib import Path

import pytest

from sim.core.errors import ScenarioErrors
from sim.core.plugins import load_plugin
from sim.engine import Simulation
from sim.scenario import load_text

PLUGIN = """
from sim.model.balancing import Policy
from sim.model.balancing import register as register_policy
from sim.core.distributions import Parameter
from sim.model.filters import SEND, SHED, Filter, refuse, register

@register
class Only(Filter):
    name = "only"
    parameters = {"label": Parameter("label", "whose requests may leave")}

    def admit(client, labels, priority):
        return SEND if labels & client.label and priority > 0 else refuse(SHED)

@register_policy
class Canary(Policy):
    name = "canary"
    parameters = {"label": Parameter("label", "whose requests go to the last instance")}

    def pick(client, view, labels):
        return view[-1] if labels & client.label else view[0]
"""
SCENARIO = """
scenario: s
run: {duration: 10s, warmup: 0s}
services:
  api: {steps: [{call: db, balance: {canary: {label: beta}}, filters: [{only: {label: LABEL}}]}]}
  db: {instances: 2, io: 1ms}
traffic:
  new: {to: api, arrivals: constant(10/s), labels: [mobile, beta], priority: 1}
  old: {to: api, arrivals: constant(20/s), labels: [mobile], priority: 1}
  idle: {to: api, arrivals: constant(30/s), labels: [mobile]}
  other: {to: api, arrivals: constant(40/s), priority: 1}
"""


def test_labels_reach_policies_and_filters_through_calls(tmp_path: Path) -> None:
    (tmp_path / "labelled.py").write_text(PLUGIN)
    load_plugin(tmp_path / "labelled.py")
    run = Simulation(load_text(SCENARIO.replace("LABEL", "mobile"), "s.yaml").resolve("baseline")).run()
    ok = {name: run.scope("source", name).total.outcomes["ok"] for name in ("new", "old", "idle", "other")}
    assert ok == {"new": 100, "old": 200, "idle": 0, "other": 0}
    assert [run.scope("instance", f"db-{n}").total.offered for n in (1, 2)] == [200, 100]
    with pytest.raises(
        ScenarioErrors, match="got the unknown label mobil; must be one of beta or mobile; did you mean"
    ):
        load_text(SCENARIO.replace("LABEL", "mobil"), "s.yaml")
