"""Run one replication: a `Model` goes in, and a `Run` comes out.

`lower` writes the model into the kernel's tables. `clock` merges the kernel's events (requests) with SimPy's (the
control plane), which act on the simulation through `cluster`. `collect` reads the counters at the end. `observed` has
the `Run` and its readers, and `measures` the numbers by which runs are judged.
"""

from sim.engine.observed.run import Run
from sim.engine.simulation import Simulation, prepare, simulate

__all__ = ["Run", "Simulation", "prepare", "simulate"]
