"""A handler that holds a lock when the run ends is closed silently."""

import gc
import sys
from typing import Any

import pytest

from sim.engine import simulate
from sim.scenario import load_text

SCENARIO = """
scenario: s
run: {duration: 5s, warmup: 0s, drain: 1s}
stores: {locks: etcd}
services: {worker: {steps: [{lock: {store: locks, key: orders, steps: [{io: 1min}]}}]}}
traffic: {jobs: {to: worker, arrivals: constant(1/s)}}
"""


def test_a_lock_held_at_the_end_of_the_run_is_closed_silently(monkeypatch: pytest.MonkeyPatch) -> None:
    said: list[Any] = []
    monkeypatch.setattr(sys, "unraisablehook", said.append)
    simulate(load_text(SCENARIO, "s.yaml").resolve("baseline"))
    gc.collect()
    assert said == []
