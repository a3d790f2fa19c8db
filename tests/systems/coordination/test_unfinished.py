"""Whoever holds a lock when the run ends is closed without a word."""

from __future__ import annotations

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


def test_nothing_is_said_after_the_end(monkeypatch: pytest.MonkeyPatch) -> None:
    said: list[Any] = []
    monkeypatch.setattr(sys, "unraisablehook", said.append)
    simulate(load_text(SCENARIO, "s.yaml").resolve("baseline"))
    gc.collect()
    assert said == []
