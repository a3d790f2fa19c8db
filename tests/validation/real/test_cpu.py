"""A CPU limit and CPython's global interpreter lock, against the measurements of `measure_cpu.py`."""

import json
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

import sim
from sim.core.traffic import Trace
from sim.engine import simulate
from sim.model.machines import SCHEDULERS
from tests.validation.real.measure_cpu import PER_S, REQUESTS

REAL = json.loads((Path(__file__).parent / "data" / "cpu.json").read_text("utf-8"))


def with_a_limit(nodes: str, cores: str) -> dict[str, float]:
    """The same arrivals; ten runs, since the real periods' phase is not known."""
    arrivals_s = np.cumsum(np.random.default_rng(1).exponential(1.0 / PER_S, REQUESTS))
    text = f"""
run: {{duration: {arrivals_s[-1] + 0.1:.1f}s, warmup: 0s}}
nodes: {{host: {{cores: {nodes}}}}}
services: {{api: {{nodes: host, {cores} concurrency: event_loop, cpu: 30ms}}}}
traffic: {{users: {{to: api, arrivals: poisson(1/s)}}}}
"""
    model = sim.load_text(text, "limit.yaml").resolve("baseline")
    model = replace(model, sources=(replace(model.sources[0], arrivals=Trace(arrivals_s)),))
    runs = [simulate(model, replication) for replication in range(10)]
    latencies = [run.scope("source", "users").latency for run in runs]
    return {
        "mean_s": np.mean([latency.mean_s for latency in latencies]),
        **{f"p{q}_s": np.mean([latency.quantile_s(q / 100) for latency in latencies]) for q in (25, 50, 75, 95)},
        "throttled_share": np.mean([run.gauge_of["instance", "api-1"].throttled_share for run in runs]),
    }


def test_a_cgroup_limit_of_half_a_core_matches_the_measurement() -> None:
    assert with_a_limit("2", "cores: 500m,") == pytest.approx(REAL["limited"], rel=0.15)


def test_a_half_speed_core_differs_from_a_half_core_quota() -> None:
    assert with_a_limit("0.5", "")["p50_s"] > 2 * REAL["limited"]["p50_s"]


def eight_threads_per_s(scheduler: str, cpu: str = "2.74ms") -> float:
    text = f"""
run: {{duration: 20s}}
services: {{api: {{cpu: {cpu}, {scheduler}}}}}
traffic: {{users: {{to: api, arrivals: {{closed: {{users: 8, think: 20ms, convoy: true}}}}}}}}
"""
    return simulate(sim.load_text(text, "threads.yaml").resolve("baseline")).scope("source", "users").throughput_per_s


def test_threads_of_cpython_take_turns() -> None:
    assert eight_threads_per_s("scheduler: cpython") == pytest.approx(REAL["threads"]["per_s"], rel=0.02)
    assert eight_threads_per_s("") == pytest.approx(REAL["threads"]["per_s"], rel=0.02)
    assert eight_threads_per_s("scheduler: none") < 0.6 * REAL["threads"]["per_s"]
    assert SCHEDULERS["cpython@3.13"].slice_s == pytest.approx(REAL["threads"]["wait_for_the_lock_s"], rel=0.05)


def test_the_default_has_no_cliff_between_the_measured_threads_and_slightly_longer_bursts() -> None:
    """The real core is nearly saturated, so 13 % more work per request costs 13 % of the throughput at most."""
    expected_per_s = REAL["threads"]["per_s"] * 2.74 / 3.1
    assert expected_per_s <= eight_threads_per_s("", "3.1ms") <= 1.0 / 0.0031 + 1.0
