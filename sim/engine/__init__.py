"""The engine: the joined clock, the cluster handle, one replication."""

from sim.engine.simulation import Simulation, prepare, simulate
from sim.observed.run import Run

__all__ = ["Run", "Simulation", "prepare", "simulate"]
