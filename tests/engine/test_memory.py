"""A run releases its tables when it ends, without waiting for the garbage collector."""

from __future__ import annotations

import gc
import mmap
import sys
import weakref

import pytest

from sim.engine import Simulation, simulate
from sim.kernel.state.tables import STATE
from sim.scenario import load_text
from tests.engine.small import FILE


@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere the tables are an ordinary array")
def test_no_tables_outlive_their_run() -> None:
    gc.collect()
    gc.disable()
    try:
        simulate(load_text(FILE, "small.yaml").resolve("baseline"))
        left = [mapping for mapping in gc.get_objects() if isinstance(mapping, mmap.mmap) and not mapping.closed]
    finally:
        gc.enable()
    assert not [mapping for mapping in left if len(mapping) >= STATE.itemsize]


def test_runs_that_nobody_released_are_collected() -> None:
    """What refers to itself must not be frozen with the libraries."""
    model = load_text(FILE, "small.yaml").resolve("baseline")
    kept = weakref.ref(Simulation(model).env)
    Simulation(model)
    gc.collect()
    assert kept() is None
