"""Run one replication: a `Model` goes in, and a `Run` comes out.

`simulation` is the entry point. `clock` merges the events of the `kernel_loop` (requests) with SimPy's
(`daemons`), which act through `cluster`. `observed` has the `Run` and its readers, and `measures` the numbers by
which runs are judged. `sampling` shortens long runs; `fault_free` runs a model without its faults.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from sim.engine.observed.run import Run
    from sim.engine.simulation import Simulation, prepare, simulate

__all__ = ["Run", "Simulation", "prepare", "simulate"]


def __getattr__(name: str) -> Any:
    """Import the simulation on first use: reading runs (`observed`, `measures`) does not need it."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module("sim.engine.simulation"), name)
