"""The resource with the highest measured utilization."""

from __future__ import annotations

import sim
from sim.experiment.busiest import busiest_stations
from sim.scenario import load_text
from sim.scenario.analysis.explanation import StationLoad

OVERLOADED = """
scenario: flood
run: {duration: 20s, warmup: 10s, max_in_flight: 100, replications: 1}
services: {api: {cpu: 10ms}}
traffic: {users: {to: api, arrivals: poisson(500/s)}}
"""


def test_a_run_that_stops_in_its_warm_up_measures_nothing() -> None:
    scenario = load_text(OVERLOADED, "flood.yaml")
    assert busiest_stations(sim.run(scenario), "baseline", sim.explain(scenario).stations) is None


def test_a_lock_is_not_taken_for_one_with_the_same_key_elsewhere():
    text = """
    run: {duration: 10s, warmup: 1s, replications: 1}
    stores: {db: {postgres: {replicas: 0}}}
    services:
      api: {steps: [{mutex: {key: at, steps: [{io: 1ms}]}}, {lock: {store: db, key: at, steps: [{io: 50ms}]}}]}
    traffic: {users: {to: api, arrivals: poisson(10/s)}}"""
    names = ["at at api", "the hottest row of at at db"]
    loads = [StationLoad("lock", name, 1.0, {}, 0.0, 0.0, False) for name in names]
    found = busiest_stations(sim.run(sim.load_text(text, "locks.yaml"), workers=1), "baseline", loads)
    assert [load.name for load in found.stations] == names[1:]
