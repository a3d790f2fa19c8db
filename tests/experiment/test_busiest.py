"""The resource with the highest measured utilization."""

from __future__ import annotations

import sim
from sim.experiment.busiest import busiest_stations
from sim.scenario import load_text

OVERLOADED = """
scenario: flood
run: {duration: 20s, warmup: 10s, max_in_flight: 100, replications: 1}
services: {api: {cpu: 10ms}}
traffic: {users: {to: api, arrivals: poisson(500/s)}}
"""


def test_a_run_that_stops_in_its_warm_up_measures_nothing() -> None:
    scenario = load_text(OVERLOADED, "flood.yaml")
    assert busiest_stations(sim.run(scenario), "baseline", sim.explain(scenario).stations) is None
