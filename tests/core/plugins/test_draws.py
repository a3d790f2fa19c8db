"""Each attempt has random numbers of its own, whichever hook asks for them."""

from pathlib import Path

from sim.core.plugins import load_plugin
from sim.engine import Simulation
from sim.scenario import load_text

PLUGIN = """
from sim.model.balancing import uniform
from sim.model.filters import SEND, SHED, Filter, refuse, register

@register
class Coin(Filter):
    name = "coin"

    def admit_to(client, seed):
        return SEND if uniform(seed, 0) < 0.5 else refuse(SHED)
"""
SCENARIO = """
scenario: s
run: {duration: 10s, warmup: 0s}
services: {api: {instances: 2, io: 1ms}}
traffic: {users: {to: api, arrivals: constant(40/s), filters: [coin]}}
"""


def test_filters_draw_anew_once_the_server_is_picked(tmp_path: Path) -> None:
    (tmp_path / "coins.py").write_text(PLUGIN)
    load_plugin(tmp_path / "coins.py")
    run = Simulation(load_text(SCENARIO, "s.yaml").resolve("baseline")).run()
    assert 150 < run.scope("source", "users").total.outcomes["ok"] < 250  # five standard deviations
