"""Go's scheduler, against what `measure_go.py` measured."""

import json
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

import sim
from sim.core.traffic import Trace
from sim.engine import simulate
from sim.model.machines import SCHEDULERS
from tests.validation.real.measure_go import AT_ONCE, BURSTS, EVERY_MS

REAL = json.loads((Path(__file__).parent / "data" / "go.json").read_text("utf-8"))


def mean_s(gomaxprocs: int, keys: str = "") -> float:
    """Half a core of two; five runs, since the real periods' phase is not known."""
    text = f"""
run: {{duration: {BURSTS * EVERY_MS + 1000}ms, warmup: 0s}}
nodes: {{host: {{cores: 2}}}}
services:
  api:
    nodes: host
    cores: {{limit: 500m}}
    cpu: {REAL["limited"][str(gomaxprocs)]["work_s"]:.6f}s
    scheduler: {{go: {{gomaxprocs: {gomaxprocs}, {keys}}}}}
traffic: {{users: {{to: api, arrivals: poisson(1/s)}}}}
"""
    model = sim.load_text(text, "go.yaml").resolve("baseline")
    arrivals_s = 0.5 + np.repeat(np.arange(BURSTS) * EVERY_MS / 1000, AT_ONCE)
    model = replace(model, sources=(replace(model.sources[0], arrivals=Trace(arrivals_s)),))
    return float(np.mean([simulate(model, run).scope("source", "users").latency.mean_s for run in range(5)]))


@pytest.mark.parametrize("gomaxprocs", [1, 2])
def test_latency_under_a_cpu_limit_lies_between_the_shortest_and_longest_time_slice(gomaxprocs: int) -> None:
    assert mean_s(gomaxprocs, "slice: 20ms") < REAL["limited"][str(gomaxprocs)]["mean_s"] < mean_s(gomaxprocs)


def test_a_second_thread_uses_the_quota_sooner() -> None:
    real = REAL["limited"]["2"]["mean_s"] / REAL["limited"]["1"]["mean_s"]
    assert mean_s(2) / mean_s(1) == pytest.approx(real, rel=0.15), "were GOMAXPROCS cut to the limit, this would be 1"


def test_a_busy_goroutine_keeps_its_core_for_two_slices() -> None:
    """The monitor looks every 10 ms: it sees a turn at one look, and ends it at the next."""
    assert REAL["turns"]["p50_s"] == pytest.approx(2 * SCHEDULERS["go@1.25"].slice_s, rel=0.05)
